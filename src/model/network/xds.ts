/** Default port of `xds.listen` in the manifests and in the bootstrap configuration of clients. */
export const XDS_PORT = 7_302;

/** What the endpoints of a priority are for. A gRPC client uses the first priority in which it can connect to an endpoint. */
export const PRIORITY_USES = ["chosen", "reserve", "last resort"] as const;
export type PriorityUse = (typeof PRIORITY_USES)[number];

/** Why a connection or a stream was refused or closed. */
export type XdsRefusalReason =
  | "notAllowed"
  | "tooManyConnections"
  | "tooManyStreams"
  | "tooManyNames"
  | "tooManyRequests"
  | "invalidRequest"
  | "notReading";

/** A stream of a client. Its texts come from the client, and are shortened and printable. */
export interface XdsClient {
  readonly address: string;
  /** `node.id` of its bootstrap configuration. */
  readonly node: string;
  readonly userAgent: string;
  readonly sinceMs: number;
  readonly targetCount: number;
  /** The first of its targets. */
  readonly targets: readonly string[];
  /** Present until the client accepts a later response of the same type. */
  readonly rejection?: { readonly type: string; readonly message: string; readonly atMs: number };
}

/** What the thread that serves the streams reports. Times are wall clock. */
export interface XdsReport {
  readonly streams: number;
  /** Number of streams that have a rejection. */
  readonly rejecting: number;
  /** Some of the streams; those with a rejection come first. */
  readonly clients: readonly XdsClient[];
  readonly responses: number;
  readonly rejections: number;
  readonly refused: Readonly<Partial<Record<XdsRefusalReason, number>>>;
  readonly lastRefusal?: {
    readonly reason: XdsRefusalReason;
    readonly address: string;
    readonly message: string;
    readonly atMs: number;
  };
}

export interface XdsFacts extends XdsReport {
  /** Empty while the daemon does not listen. */
  readonly listening: string;
  /** Why the daemon has stopped listening. */
  readonly error?: string;
  /** Number of different targets that clients request. */
  readonly targets: number;
  /** Some of the requested targets that name no usable port of an imported service. */
  readonly unknownTargets: readonly { readonly target: string; readonly because: string }[];
}

/** What gRPC clients receive for one port of a service. Names of fields are a public interface. */
export interface ExplainedTarget {
  readonly target: string;
  /** Whether a client of this replica requests the target. */
  readonly isRequested: boolean;
  readonly priorities: readonly {
    readonly use: PriorityUse;
    readonly clusters: readonly {
      readonly cluster: string;
      readonly endpoints: number;
      /** Number of further endpoints for which the list has no room. Absent if there are none. */
      readonly omitted?: number;
      /** Part of the calls while the priority is in use. */
      readonly percent: number;
    }[];
  }[];
  /** Why the target is not served. */
  readonly because?: string;
}
