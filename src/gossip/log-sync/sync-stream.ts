import { sizeOf } from "../../store/hash-tree.ts";
import type { BinaryText } from "../../wire/binary.ts";
import type { Delta, Frame, ReceiveLimits } from "../../wire/frames.ts";
import type { VerifiedHead } from "../../wire/heads.ts";
import type { Context } from "../context/context.ts";
import type { CpuQuota } from "../context/cpu-quotas.ts";
import type { Session } from "../session/session.ts";
import { Credit, Window } from "./flow-control.ts";
import type { SendLimits } from "./log-sender.ts";

const SYNC_KINDS = [
  "heads",
  "beacons",
  "delta",
  "ack",
  "nack",
  "want",
  "bucketHashes",
  "trust",
  "credit",
] as const;

export type SyncFrame = Extract<Frame, { kind: (typeof SYNC_KINDS)[number] }>;

export function isSyncFrame(frame: Frame): frame is SyncFrame {
  return SYNC_KINDS.some((kind) => kind === frame.kind);
}

/**
 * A delta (frame of records) uses flow-control credit of at least 1/32 of its decompressed size, because decompression takes CPU
 * time. Real records have a compression ratio of at most 15, so they are not affected.
 */
const COMPRESSION_RATIO_MAX = 32;

/** Minimum cost of a delta in the CPU quota. Decoding an empty delta takes as long as decoding this many bytes of records. */
const DELTA_MIN_BYTES = 4 * 1024;

/** Maximum number of certificates in one frame. Each certificate has at most 8 KiB. */
const CERTIFICATES_PER_FRAME = 32;

/** One stream of a session: its flow control, and the frames that are sent next. */
export class SyncStream {
  readonly credit: Credit;
  /** The next frames, in this order: certificates, heads, and at most one frame of records. */
  readonly queue: SyncFrame[] = [];
  readonly #window: Window;
  readonly #quota: CpuQuota;
  /**
   * Hashes of the leaf certificates sent on this stream. Each stream sends the certificates that its heads need, because a
   * certificate sent on the session's other stream may arrive after the head.
   */
  readonly #sentLeaves: Set<BinaryText | undefined>;

  constructor({ limits, nowMs }: Context, { quota, ownLeaf }: Session, peer: ReceiveLimits) {
    const { creditBytes, creditMaxBytes, frameBytes } = limits;
    this.credit = new Credit(peer.creditBytes);
    this.#window = new Window(creditBytes, creditMaxBytes, frameBytes, nowMs);
    this.#quota = quota;
    this.#sentLeaves = new Set([ownLeaf]);
  }

  receive(delta: Delta, sizeBytes: number, nowMs: number): boolean {
    this.#quota.receivedRecords.spend(nowMs, Math.max(DELTA_MIN_BYTES, sizeBytes, sizeOf(delta.records)));
    return this.#window.receive(chargedBytes(delta, sizeBytes));
  }

  /** @returns bytes of credit to grant the peer now; 0 if none, or if the peer has used up its CPU quota */
  grant(rttMs: number, nowMs: number): number {
    return this.#quota.receivedRecords.hasSome(nowMs) ? this.#window.grant(rttMs, nowMs) : 0;
  }

  sendLimits(nowMs: number): Omit<SendLimits, "maxBytes"> {
    return {
      hasCredit: this.credit.hasLeft && this.#quota.sentRecords.hasSome(nowMs),
      spend: (sizeBytes) => this.#quota.sentRecords.spend(nowMs, sizeBytes),
    };
  }

  sent(delta: Delta, sizeBytes: number): void {
    this.credit.spend(chargedBytes(delta, sizeBytes));
  }

  /**
   * Queues the certificates that these heads need and the peer has not received.
   * @param upcoming heads that follow soon; their certificates are added while the last frame has room
   */
  queueCertificates(heads: readonly VerifiedHead[], upcoming: Iterable<VerifiedHead>): void {
    const missing = new Map(heads.map(({ head, certificate }) => [head.leafSha256, certificate]));
    for (const leaf of missing.keys()) if (this.#sentLeaves.has(leaf)) missing.delete(leaf);
    for (const { head, certificate } of upcoming) {
      if (missing.size % CERTIFICATES_PER_FRAME === 0) break; // No certificate is missing, or the last frame is full.
      if (!this.#sentLeaves.has(head.leafSha256)) missing.set(head.leafSha256, certificate);
    }
    for (const leaf of missing.keys()) this.#sentLeaves.add(leaf);
    const certificates = [...missing.values()];
    for (let at = 0; at < certificates.length; at += CERTIFICATES_PER_FRAME)
      this.queue.push({ kind: "trust", certificates: certificates.slice(at, at + CERTIFICATES_PER_FRAME) });
  }

  /** Marks a certificate as not sent, so that it is sent again with its next head. The peer may have refused it earlier. */
  repeatCertificate(leaf: BinaryText): void {
    this.#sentLeaves.delete(leaf);
  }
}

/** The credit that a delta uses. Sender and receiver must compute the same number. */
function chargedBytes({ records }: Delta, sizeBytes: number): number {
  return Math.max(sizeBytes, Math.ceil(sizeOf(records) / COMPRESSION_RATIO_MAX));
}
