import { FRAME_MAX_BYTES } from "../../wire/frames.ts";

/**
 * The constants of the gossip protocol. Many intervals get a jitter of 10 %, so that peers do not act at the same time.
 * Terms (see proto/README.md):
 * - log: all records that one cluster publishes.
 * - flush: a cluster signs the latest changes of its log. The signed summary of the log is the head.
 * - beacon: a signed counter that proves that a cluster is alive.
 * - epoch: a number that rises when another process begins to write a log.
 * - overlay: replaces the full mesh in a large clusterset. Each cluster has sessions with only a few neighbours.
 */
export const GOSSIP_LIMITS = {
  /** Interval of heartbeats with up to 16 sessions, see {@link heartbeatMs}. */
  heartbeatMs: 1_000,
  /** Maximum time without a frame before a peer counts as silent, see `SilenceDetector`. */
  silenceMaxMs: 15_000,
  /** Time for a silent or disconnected peer to answer a new dial or an indirect probe before it is suspected. */
  probeMs: 1_500,
  /** In an indirect probe, another cluster (the relay) probes the target. After this time, it reports that it got no answer. */
  relayTimeoutMs: 1_050,
  /** Time that this cluster waits for the relay. It must exceed `relayTimeoutMs` of every daemon version by a round trip. */
  indirectProbeMs: 1_500,
  /** Whether evidence other than silence shortens the detection of failures, see `HostChecks` and `RelayChecks`. */
  hasFastDetection: true,
  /** Minimum time for a peer to answer the probes of a host check. */
  earlyProbeMs: 500,
  /** Time from `suspect` to `unreachable`. It shrinks to the minimum as other clusters confirm the suspicion. */
  suspicionTimeoutMs: 1_500,
  suspicionTimeoutMinMs: 500,
  /** Interval at which a suspect peer is dialed and probed again, if it was suspected early or its path loses packets. */
  suspectRetryMs: 250,
  /** Number of other clusters through which a suspected peer is probed. */
  probeRelays: 3,
  /** Interval at which one random unreachable cluster is probed through other clusters. */
  searchMs: 5_000,
  /** Number of peers that relay the log of a cluster that has no session with this one. */
  followRelays: 2,
  /** Time for which a relay collects changes before it forwards them. */
  relayMs: 10,
  /** Time for which beacons are collected in one batch, in an overlay. */
  beaconBatchMs: 5_000,
  /** Minimum time between two batches of failure reports, and between two batches of the beacons that refute them. */
  urgentBatchMs: 25,
  /** Delay before a newer version of a log is requested from a peer. In this time, the version may arrive without a request. */
  meshFetchDelayMs: 2_000,
  overlayFetchDelayMs: 50,
  /** Interval in which all logs are compared with those of one random peer. */
  compareMs: 30_000,
  /** Maximum time from the opening of a link until both sides have sent hello. */
  handshakeMs: 5_000,
  /** Time after which a peer without contact changes from `unknown` to `unreachable`. `PeerTimeouts` raises it in an overlay. */
  unknownMs: 30_000,
  /** Maximum time of absence that a restarting peer can announce. */
  restartMaxMs: 60_000,
  /** If a timer is late by more than this time, the process has stalled, and may have read heartbeats late too. */
  stallMinMs: 100,
  /** If a timer is late by more than this time, the process counts as paused, and the timeouts of peers restart. */
  wakeDelayMaxMs: 500,
  /** Range of the random delay before a peer is dialed again. */
  reconnectMinMs: 200,
  reconnectMaxMs: 3_000,
  /** Replaces `reconnectMaxMs` while at least `manyPeersAway` peers are disconnected. */
  reconnectManyMaxMs: 30_000,
  manyPeersAway: 16,
  /** Maximum delay before a cluster that has left is dialed again. */
  returnMaxMs: 120_000,
  /** The cluster with the smaller id dials first. The other one dials after this time without a session. */
  reverseDialMs: 2_000,
  /** Minimum time between two flushes of this cluster's own log. */
  flushMs: 50,
  /** Rate limit for flushes that change several services, see `FlushRate`. */
  fullFlushesPerSecond: 2,
  fullFlushesBurst: 100,
  /** Interval of beacons with up to 64 clusters, see {@link beaconMs}. */
  beaconMs: 15_000,
  /** Time between two attempts to claim an epoch. */
  claimRetryMs: 2_000,
  /** If another cluster uses the same id, this one claims at most this many epochs per window, and then pauses signing. */
  idConflictsMax: 3,
  idConflictWindowMs: 600_000,
  /** A cluster id stays reserved for this time after the last sign of life of the cluster that uses it. */
  ownerHeardMs: 60_000,
  /** Time for which a log is not sent to a peer that has refused it. */
  pauseMs: 30_000,
  /** A tree sync receives a log by comparing hash trees. It is started again after this time without progress. */
  treeSyncIdleMs: 30_000,
  /** Tombstones older than this are removed, even if a peer has not seen them. */
  tombstoneMs: 3_600_000,

  frameBytes: FRAME_MAX_BYTES,
  /** Target size of the records in one chunk of a delta. The last record may make the chunk larger. */
  chunkBytes: 64 * 1024,
  /** Maximum size of the records of one delta or tree sync that are not verified yet. */
  stagingBytes: 8 * 1024 * 1024,
  /** Maximum size of received records that are not stored yet, on all sessions with one cluster together. */
  pendingBytes: 72 * 1024 * 1024, // The size of the largest log plus `stagingBytes`.
  /** Initial and maximum size of the flow control window of a stream. */
  creditBytes: 256 * 1024,
  creditMaxBytes: 4 * 1024 * 1024,
  /** Rate limit for records received from one cluster. The same limit applies separately to records sent to the cluster. */
  recordBytesPerSecond: 16 * 1024 * 1024,
  recordBytesBurst: 128 * 1024 * 1024, // Twice the largest log.
  /** More than `bulkBytes` of records are sent on the bulk stream. The stream is closed after `bulkIdleMs` without use. */
  bulkBytes: 256 * 1024,
  bulkIdleMs: 60_000,
  /** If the bulk stream cannot be opened, the session stream is used for this time. */
  bulkRetryMs: 30_000,
  /** Maximum number of known clusters, including this one. */
  members: 2_000,
  /** Maximum number of addresses that are dialed for one peer. */
  addresses: 8,
  /** Rate limit for frames without records, on one session. */
  controlFramesPerSecond: 200,
  controlFramesBurst: 1_000,
  /** Maximum number of addresses of replicas of this cluster. */
  replicas: 16,
  /** Time that a new replica waits for a session with another replica, before it dials other clusters. */
  replicaConnectMs: 1_000,
  /** Time that a new replica waits for the logs of another replica, after their session has opened. */
  replicaSyncMs: 10_000,
  /** Rate limit for the bytes of frames without records, on all sessions with one cluster together. */
  controlBytesPerSecond: 4 * 1024 * 1024,
  controlBytesBurst: 16 * 1024 * 1024,
  /** Rate limit for verifying signatures and certificates from one cluster. Any that exceed the limit are dropped. */
  checksPerSecond: 500,
  checksBurst: 4_000, // A certificate and a head of each of 2,000 clusters.
  /** Rate limit for reports of failed hosts from one cluster. Each report can cause probes. */
  failureReportsPerSecond: 0.2,
  failureReportsBurst: 64,
  /** Rate limit for accepting the heads of one cluster's log. Above the limit, the newest head is accepted a little later. */
  headsPerSecond: 25, // A cluster flushes 20 times a second at most.
  headsBurst: 100,
  /** Maximum number of refusal reasons that are remembered for one member. */
  refusalKinds: 32,

  /** Above `meshMax` clusters, the full mesh becomes an overlay. Below `meshAgain` clusters, it becomes a full mesh again. */
  meshMax: 64,
  meshAgain: 48,
  /** Number of neighbours that this cluster chooses by round-trip time (near), and by hash (far). */
  nearLinks: 4,
  farLinks: 3,
  /**
   * Number of open sessions at which new ones are rejected, in an overlay. `Topology` raises the limit if some clusters cannot be
   * dialed, because then fewer clusters accept sessions.
   */
  linksMax: 24,
  /** Minimum time between two replacements of a near neighbour. */
  swapMs: 60_000,
  /** A cluster replaces a near neighbour only if its round-trip time is below this fraction of the neighbour's time. */
  swapRatio: 0.8,
  /** Time for which a cluster is not chosen as a neighbour after it reported that it has too many sessions. */
  busyMs: 60_000,

  /** A peer is banned after this many protocol violations within the window. */
  violationsMax: 3,
  violationWindowMs: 60_000,
  /** Length of the first ban. A ban that begins within `banMaxMs` after the previous one is twice as long, up to `banMaxMs`. */
  banMs: 60_000,
  banMaxMs: 1_800_000,
};

export type GossipLimits = Readonly<typeof GOSSIP_LIMITS>;

/** Heartbeats are less frequent with more sessions, which limits the cost of a large mesh. */
export function heartbeatMs(limits: GossipLimits, sessionCount: number, isMesh: boolean): number {
  if (!isMesh) return 2 * limits.heartbeatMs;
  if (sessionCount <= 16) return limits.heartbeatMs;
  return limits.heartbeatMs * (sessionCount <= 32 ? 2 : 2.5);
}

/** The interval of beacons grows with the number of members. */
export function beaconMs(limits: GossipLimits, memberCount: number): number {
  if (memberCount <= 64) return limits.beaconMs;
  return limits.beaconMs * (memberCount <= 256 ? 2 : 4);
}

/** How long a cluster counts as alive after a peer has relayed its beacon. */
export function relayedMs(limits: GossipLimits, memberCount: number): number {
  return 3 * beaconMs(limits, memberCount);
}
