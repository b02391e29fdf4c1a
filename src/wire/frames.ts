import type { HeadMark, MemberRecord } from "../model/member.ts";
import type { ClusterId, ServiceName } from "../model/names.ts";
import type { Version } from "../model/record.ts";
import type { BinaryText } from "./binary.ts";
import type { KeyBinary } from "./keys.ts";

export interface LogId {
  readonly origin: ClusterId;
  /** Clusters that may read the log. Empty: all clusters of the clusterset. */
  readonly scope: string;
}

/** The state of a log that a cluster has stored. */
export interface Held {
  readonly log: LogId;
  readonly mark: HeadMark;
  /** First 8 bytes of the root hash. */
  readonly rootPrefix: BinaryText;
}

/** A head is the summary of a log: its version and root hash. The origin, the cluster that writes the log, signs these bytes. */
export interface SignedHead {
  readonly head: Uint8Array;
  readonly signature: Uint8Array;
}

export interface CertificateChain {
  readonly leaf: Uint8Array;
  /** Starts with the issuer of the leaf. In this version, it has at most one certificate. */
  readonly intermediates: readonly Uint8Array[];
}

/**
 * Proves that the origin is alive. The origin has increased the counter `beacon` in a head, and has signed the head again. The
 * receiver already has the rest of this head.
 */
export interface Beacon {
  readonly log: LogId;
  readonly version: Version;
  readonly beacon: bigint;
  readonly signature: Uint8Array;
  /** First 4 bytes of the hash of the head without its beacon. */
  readonly base: BinaryText;
}

export interface WireRecord {
  readonly key: KeyBinary;
  /** Absent: the record is deleted. */
  readonly payload?: BinaryText;
}

export interface ReceiveLimits {
  readonly frameBytes: number;
  /** Maximum size of a {@link Delta} with all its chunks. The receiver buffers the chunks until the last one has arrived. */
  readonly stagingBytes: number;
  /** Maximum size of the delta frames that may be sent on each stream without waiting for a credit. */
  readonly creditBytes: number;
}

export interface Hello {
  readonly kind: "hello";
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly features: readonly string[];
  readonly clusterset: string;
  readonly cluster: ClusterId;
  readonly instanceUid: string;
  /** Random id of the process. */
  readonly replica: string;
  readonly limits: ReceiveLimits;
  readonly certificate: CertificateChain;
  readonly member: MemberRecord;
  readonly held: readonly Held[];
  /** The newest head of the receiver's own log that the sender has verified. */
  readonly yourHead?: SignedHead;
  readonly yourCertificate?: CertificateChain;
  /**
   * Whether the receiver joins an existing clusterset. If so, its exports count as created now, so that they do not win conflicts
   * against existing exports.
   */
  readonly isNewMember?: true;
}

export interface BulkHello {
  readonly kind: "bulkHello";
  readonly cluster: ClusterId;
  readonly replica: string;
}

export interface Delta {
  readonly kind: "delta";
  readonly log: LogId;
  /** Absent: the delta contains the complete log. */
  readonly from?: Version & { readonly nonce: string };
  readonly to: Version;
  readonly chunk: number;
  readonly records: readonly WireRecord[];
  /** In a repair (a sync by comparing hash trees): the records to delete, as the first 8 bytes of their key hashes. */
  readonly dropped: readonly BinaryText[];
  readonly repair: boolean;
  /** In a repair: buckets (leaves of the hash tree) that are complete after this chunk. */
  readonly completedBuckets: readonly number[];
  readonly head?: SignedHead;
}

export interface Nack {
  readonly kind: "nack";
  readonly log: LogId;
  readonly to: Version;
  readonly reason: NackReason;
  readonly message: string;
  readonly held?: Held;
}

/** Why a delta or a repair was refused: see `proto/gossip.proto`. */
export type NackReason =
  | "other"
  | "gap"
  | "rootMismatch"
  | "headInvalid"
  | "certificateUnknown"
  | "rollback"
  | "overQuota"
  | "stagingFull"
  | "notAdmitted"
  | "equivocation";

export interface WantedBucket {
  readonly bucket: number;
  /**
   * For each record that the requester has in the bucket: 8 bytes of the key hash, then 8 bytes of the content hash. If absent,
   * the whole bucket is requested.
   */
  readonly held?: BinaryText;
}

export interface Want {
  readonly kind: "want";
  readonly log?: LogId;
  readonly held?: Held;
  /** In a repair: version of the head that is being synchronised. */
  readonly version?: Version;
  readonly inner: readonly number[];
  readonly buckets: readonly WantedBucket[];
  readonly bulk: boolean;
  /** Also send all later changes. */
  readonly follow?: true;
  /** Stop sending changes. */
  readonly stop?: true;
  /** Logs of which only the newest heads are requested. */
  readonly heads: readonly LogId[];
}

export const NO_WANT = {
  kind: "want",
  inner: [],
  buckets: [],
  bulk: false,
  heads: [],
} as const satisfies Want;

export interface TreeNode {
  /** 16 for the root, 0 to 15 for an inner node. */
  readonly index: number;
  /** 16 hashes of 32 bytes. */
  readonly children: readonly BinaryText[];
}

export interface BucketHashes {
  readonly kind: "bucketHashes";
  readonly log: LogId;
  readonly version: Version;
  readonly head?: SignedHead;
  readonly nodes: readonly TreeNode[];
}

/** A signed report that the reporter has lost its connection to a cluster. */
export interface Loss {
  readonly cluster: ClusterId;
  /** Epoch and beacon of the newest head that the reporter has. */
  readonly epoch: bigint;
  readonly beacon: bigint;
  readonly reporter: ClusterId;
  readonly signature: Uint8Array;
  readonly leafSha256: Uint8Array;
}

/** `losses`: the reporters have found the clusters unreachable. `failedHosts`: the clusters' hosts acknowledge no data. */
export type ReportKind = "losses" | "failedHosts";

export interface Reports {
  readonly kind: ReportKind;
  readonly losses: readonly Loss[];
}

/** Why a session ends: see `proto/gossip.proto`. */
export type GoAwayReason =
  | "other"
  | "restarting"
  | "duplicateSession"
  | "duplicateClusterId"
  | "notAdmitted"
  | "protocol"
  | "violation"
  | "linkNotWanted"
  | "busy"
  | "certificate";

export type Frame =
  | Hello
  | BulkHello
  | { readonly kind: "helloAck"; readonly protocol: number; readonly features: readonly string[] }
  | Heads
  | Delta
  | Ack
  | Nack
  | { readonly kind: "credit"; readonly bytes: number }
  | Want
  | BucketHashes
  | Heartbeat
  | ProbeRequest
  | ProbeReply
  | Reports
  | { readonly kind: "trust"; readonly certificates: readonly CertificateChain[] }
  | GoAway
  | { readonly kind: "beacons"; readonly beacons: readonly Beacon[] }
  | Heard
  /** A frame of a kind that only later versions define. It is counted and ignored. */
  | { readonly kind: "unknown" };

/** Between replicas of one cluster: clusters with a direct connection to the sender. */
export interface Heard {
  readonly kind: "heard";
  readonly clusters: readonly ClusterId[];
  readonly missedServices?: readonly ServiceName[];
  readonly restarting?: readonly ClusterId[];
  readonly apiDown?: readonly ClusterId[];
}

export interface Heads {
  readonly kind: "heads";
  readonly heads: readonly SignedHead[];
  /** Clusters that have not acknowledged the sender's newest head in time. The receiver forwards that head to them. */
  readonly forwardTo?: readonly ClusterId[];
}

export interface Ack {
  readonly kind: "ack";
  readonly held: readonly Held[];
  readonly digest?: Uint8Array;
}

export interface Heartbeat {
  readonly kind: "heartbeat";
  readonly number: bigint;
  /** The highest number received from the peer, or 0. */
  readonly echo: bigint;
  readonly received: bigint;
  /** Time since the sender received the last heartbeat. The receiver subtracts it from the measured round trip. */
  readonly echoAgeUs: number;
  /** Approximate time until the next heartbeat. */
  readonly intervalMs: number;
  /** Whether the sender reports an outage of its Kubernetes API server. */
  readonly isApiDown?: true;
}

export interface ProbeRequest {
  readonly kind: "probeRequest";
  readonly nonce: Uint8Array;
  readonly target: ClusterId;
  readonly asker: ClusterId;
  /** How many more relays without a direct connection to the target may forward the request. */
  readonly hops: number;
}

export interface ProbeReply {
  readonly kind: "probeReply";
  readonly nonce: Uint8Array;
  readonly target: ClusterId;
  /** Absent: the replying cluster never had a direct connection to the target. */
  readonly heardMsAgo?: number;
  /** The target's signature over asker and nonce. Empty if the relay got no answer from the target. */
  readonly signature: Uint8Array;
  readonly leafSha256: Uint8Array;
}

export interface GoAway {
  readonly kind: "goAway";
  readonly reason: GoAwayReason;
  readonly message: string;
  readonly withinMs: number;
  readonly retryAfterMs: number;
}

/** Number of children of each node in the hash tree of a log. */
export const FANOUT = 16;
/** Index of the root among the nodes of the hash tree. The inner nodes are 0 to 15. */
export const ROOT_INDEX = 16;
/** Hashes are shortened to this length where they only help to find differences. */
export const PREFIX_BYTES = 8;
/** Length of {@link Ack.digest}. Half of a SHA-256 hash is enough to find accidental differences. */
export const HELD_DIGEST_BYTES = 16;

export const FRAME_MAX_BYTES = 1024 * 1024;

/** Maximum total size of the {@link WantedBucket.held} fields in one Want. Above it, buckets are requested without `held`. */
export const WANT_LISTS_MAX_BYTES = 64 * 1024;

export function logKey({ origin, scope }: LogId): string {
  return scope === "" ? origin : `${origin}/${scope}`;
}
