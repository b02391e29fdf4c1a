import type { JsonObject } from "../objects.ts";

export type Verb =
  "get" | "list" | "watch" | "create" | "update" | "patch" | "delete" | "deletecollection" | "apply";

/** Requests to which a fault applies. An absent property matches everything. */
export interface FaultMatch {
  readonly verbs?: readonly Verb[];
  /** A resource such as `services` or `endpointslices.discovery.k8s.io`. */
  readonly resource?: string;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
  /** Pattern for the path and query, to match documents such as `/openapi/v3` and `/readyz`. */
  readonly path?: RegExp;
  /** Matches the header `User-Agent`. For example, `causeway` applies the fault to the daemon but not to kubectl. */
  readonly userAgent?: string;
  /** Maximum number of requests; default: unlimited. */
  readonly times?: number;
}

export interface WatchEventFrame {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: JsonObject;
}

export type FaultEffect =
  /** Closes the connection without a response. */
  | { readonly kind: "drop" }
  /** Never responds. */
  | { readonly kind: "stall" }
  | { readonly kind: "slow"; readonly delayMs: number }
  /** Responds with a Status of this code. */
  | {
      readonly kind: "answer";
      readonly code: 403 | 404 | 409 | 410 | 429 | 500 | 503 | 504;
      readonly message?: string;
      readonly retryAfterSeconds?: number;
    }
  /** Rejects a valid write as an admission webhook does. */
  | { readonly kind: "deny"; readonly webhook: string; readonly message: string }
  /** Closes the connection in the middle of the response. */
  | { readonly kind: "cut"; readonly afterBytes: number }
  /** Stops the events of new and open watches without closing them. These watches stay silent after the fault ends. */
  | { readonly kind: "mute" }
  /** Replaces each event of new and open watches. An empty list drops the event. */
  | { readonly kind: "rewrite"; readonly events: (event: WatchEventFrame) => readonly WatchEventFrame[] };

export interface Fault extends Disposable {
  /** Number of requests or watches to which the fault applied. */
  readonly hits: number;
  /** Ends the fault, and closes connections that stalled because of it. */
  lift(): void;
}
