/** What clients can make the xDS server hold or do. A source is the IP address of a client. */
export interface XdsLimits {
  /** Also the maximum number of connections. */
  readonly maxStreams: number;
  /** Also the maximum number of connections of a source. Some gRPC libraries open a stream for each target. */
  readonly maxStreamsPerSource: number;
  /** For each type of resource. */
  readonly maxNamesPerStream: number;
  /** Sum over streams and types. A target needs three names. */
  readonly maxNamesPerSource: number;
  readonly maxNames: number;
  /** Different names for which clients request endpoints. Both threads hold them. */
  readonly maxTargets: number;
  readonly maxNameLength: number;
  readonly maxRequestBytes: number;
  /** Node keeps an object for each piece of HTTP/2 data until the request is complete. */
  readonly maxPiecesPerRequest: number;
  /** Rate and burst of the requests of a source. A request and a new name also count as some bytes. */
  readonly requestBytesPerSecond: number;
  readonly requestBurstBytes: number;
  /** A response with endpoints takes no further resource once it has this size. */
  readonly responseBytes: number;
  /** While the responses that a source has not read have this size, it receives no further ones. */
  readonly maxUnsentBytesPerSource: number;
  /** The same for all sources together. While it is reached, `crowdedSendTimeoutMs` applies. */
  readonly maxUnsentBytes: number;
  readonly crowdedSendTimeoutMs: number;
  /** A connection is closed if a response cannot be sent within this time. */
  readonly sendTimeoutMs: number;
}

const KIB = 1_024;
const MIB = 1_024 * KIB;

/** `maxStreams` is a setting. */
export const XDS_LIMITS: Omit<XdsLimits, "maxStreams"> = {
  maxStreamsPerSource: 500,
  maxNamesPerStream: 500,
  maxNamesPerSource: 6_000,
  maxNames: 180_000,
  maxTargets: 30_000,
  maxNameLength: 300,
  maxRequestBytes: 64 * KIB,
  maxPiecesPerRequest: 256,
  requestBytesPerSecond: 4 * MIB,
  requestBurstBytes: 64 * MIB,
  responseBytes: 64 * KIB,
  maxUnsentBytesPerSource: 2 * MIB,
  maxUnsentBytes: 64 * MIB,
  crowdedSendTimeoutMs: 3_000,
  sendTimeoutMs: 60_000,
};

/** Keeps a resource far below the 4 MiB that gRPC clients accept. */
export const MAX_ENDPOINTS_PER_TARGET = 10_000;
