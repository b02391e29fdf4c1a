/** Limits of the connections between clusters. A link is one gRPC stream, and a frame is one message in it. */
export const GRPC_LIMITS = {
  /** Maximum size of a frame. A larger one ends its stream. */
  maxFrameBytes: 1_048_576,
  /** Receive window of a stream and of its connection. It limits throughput: 42 MB/s at a round trip of 100 ms. */
  windowBytes: 4_194_304,
  /** Size of a link's send queue above which `send` returns false. `drained` is called at half of this size. */
  queueMarkBytes: 262_144,
  /** Maximum size of a link's send queue. A link that exceeds it is ended. */
  maxQueuedBytes: 8_388_608,
  /** Maximum number of HTTP/2 data chunks in which one frame may arrive. Each chunk uses memory until the frame is complete. */
  maxPiecesPerFrame: 4_096,
  /** Time limit from the start of a dial until the peer accepts the stream. It includes the DNS lookup. */
  dialTimeoutMs: 5_000,
  /** Time limit from an accepted TCP connection to a verified identity. */
  handshakeTimeoutMs: 5_000,
  /** Maximum number of open handshakes. The same limit applies to connections that wait for their handshake. */
  maxHandshakes: 64,
  /** An address (IPv6: a /64) with this many failed handshakes in a minute is slowed down: see `slowedHandshakeMs`. */
  maxFailuresPerMinute: 30,
  /** Minimum time between two handshakes of a slowed address. */
  slowedHandshakeMs: 10,
  /** Maximum number of connections with a verified identity. */
  maxConnections: 1_024,
  /** Maximum number of connections of one cluster; each replica needs two. Above the limit, the oldest one is closed. */
  maxConnectionsPerCluster: 16,
  /** Maximum number of successive streams in one connection. A dialer needs one. */
  maxStreamsPerConnection: 16,
  /** Time after which a connection without a stream is closed. */
  idleMs: 10_000,
  /** Maximum time to send the queued frames after a link is closed. */
  lingerMs: 2_000,
  /** Interval at which credential files are read and open links are verified again. */
  pollMs: 10_000,
};

export type GrpcLimits = Readonly<typeof GRPC_LIMITS>;
