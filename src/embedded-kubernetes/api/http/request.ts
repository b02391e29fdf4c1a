import type { IncomingMessage } from "node:http";
import type { Verb } from "../faults/faults.ts";

/** A request for a resource. Its kind may be unknown to the server. */
export interface ResourceRequest {
  readonly verb: Verb;
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

export interface ApiRequest {
  /** Path without a trailing slash. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** Undefined if the path names no resource, such as `/version` or a discovery path. */
  readonly target: ResourceRequest | undefined;
  readonly message: IncomingMessage;
}

/** @returns undefined for an invalid URL */
export function readRequest(message: IncomingMessage): ApiRequest | undefined {
  const [path = "", search = ""] = (message.url ?? "/").split("?", 2);
  const query = new URLSearchParams(search);
  try {
    const parts = path.split("/").filter((part) => part !== "");
    const target = targetOf(parts.map(decodeURIComponent), query, message);
    return { path: `/${parts.join("/")}`, query, target, message };
  } catch {
    return undefined;
  }
}

function targetOf(
  [root, ...rest]: readonly string[],
  query: URLSearchParams,
  message: IncomingMessage,
): ResourceRequest | undefined {
  if (root !== "api" && root !== "apis") return undefined;
  const [group = "", version = "", ...below] = root === "api" ? ["", ...rest] : rest;
  if (below.length === 0) return undefined;
  // `namespaces/shop` and `namespaces/shop/status` address the Namespace. Longer paths address objects in the namespace.
  const isNamespaced = below[0] === "namespaces" && below.length > 2 && below[2] !== "status";
  const [plural = "", name, subresource] = isNamespaced ? below.slice(2) : below;
  const namespace = isNamespaced ? below[1] : undefined;
  return { verb: verbOf(name, query, message), group, version, plural, namespace, name, subresource };
}

function verbOf(
  name: string | undefined,
  query: URLSearchParams,
  { method, headers }: IncomingMessage,
): Verb {
  switch (method) {
    case "POST":
      return "create";
    case "PUT":
      return "update";
    case "PATCH":
      return headers["content-type"]?.startsWith("application/apply-patch") ? "apply" : "patch";
    case "DELETE":
      return name === undefined ? "deletecollection" : "delete";
    default:
      if (name !== undefined) return "get";
      return isTrue(query.get("watch")) ? "watch" : "list";
  }
}

export function isTrue(text: string | null): boolean {
  return text === "true" || text === "1";
}
