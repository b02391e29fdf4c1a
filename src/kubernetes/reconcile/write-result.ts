import { fields, items, text } from "../../text/json.ts";
import { type ApiResponse, isTransient } from "../client/response.ts";

export type WriteResult =
  /** `object` is the object as the server stored it, or undefined if the object no longer exists. */
  | { readonly kind: "written"; readonly object: unknown }
  /** The object changed, was replaced by another with the same name, or exists already. */
  | { readonly kind: "conflict"; readonly message: string }
  /** The object does not exist. For a creation: its namespace or its kind does not exist. */
  | { readonly kind: "gone"; readonly message: string }
  | {
      readonly kind: "refused";
      readonly status: number;
      /** Reason of the metav1.Status: `Forbidden` or `Invalid`, for example. */
      readonly reason: string;
      readonly message: string;
      /** The namespace is being deleted: a retry has no use. */
      readonly terminal: boolean;
      /** Paths of the invalid fields: `spec.trafficDistribution`. */
      readonly fields: readonly string[];
    }
  /** The write was not sent, because another controller keeps overwriting this daemon's changes to the object. */
  | { readonly kind: "editConflict"; readonly message: string }
  /** No response, an internal error of the server, or too many requests. */
  | { readonly kind: "unavailable"; readonly message: string; readonly retryAfterMs?: number };

export function readFailure({
  status,
  body,
  retryAfterMs,
}: ApiResponse): Exclude<WriteResult, { kind: "written" }> {
  const response = fields(body);
  const message = text(response.message) || text(body) || `HTTP ${status}`;
  const causes = items(fields(response.details).causes).map(fields);
  if (status === 404) return { kind: "gone", message };
  if (status === 409) return { kind: "conflict", message };
  if (isTransient(status) && !isPermanent(message)) {
    return { kind: "unavailable", message, ...(retryAfterMs !== undefined && { retryAfterMs }) };
  }
  return {
    kind: "refused",
    status,
    reason: text(response.reason) || `HTTP${status}`,
    message,
    terminal: status === 403 && causes.some(({ reason }) => reason === "NamespaceTerminating"),
    fields: causes.map(({ field }) => text(field)).filter((field) => field !== ""),
  };
}

/**
 * Whether an error with status 500 is permanent: the ClusterIP range is exhausted, or a webhook is unreachable. These responses
 * have no specific `reason`, so only the message distinguishes them from a transient error (kubernetes/kubernetes:
 * pkg/registry/core/service/ipallocator and staging/src/k8s.io/apiserver/pkg/admission/plugin/webhook).
 */
function isPermanent(message: string): boolean {
  return /range is full|failed calling webhook/.test(message);
}
