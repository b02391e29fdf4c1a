import type { Link } from "../../../src/gossip/context/transport.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { type LogRecord, logRecord } from "../../../src/store/hash-tree.ts";
import type { LogState } from "../../../src/store/log-state.ts";
import type { Store } from "../../../src/store/store.ts";
import type { OwnIdentity } from "../../../src/trust/identity.ts";
import { signHead } from "../../../src/trust/signatures.ts";
import { toBinary } from "../../../src/wire/binary.ts";
import { decodeFrame } from "../../../src/wire/decode-frame.ts";
import { encodeFrame } from "../../../src/wire/encode-frame.ts";
import type { Frame, SignedHead } from "../../../src/wire/frames.ts";
import { encodeHead, type Head } from "../../../src/wire/heads.ts";
import { signReport } from "../../gossip/reports.ts";
import { pick } from "../world/random.ts";

/**
 * Attacks by a member that an attacker controls. The attacker has a valid certificate and the state of the daemon, and changes
 * the frames that the daemon sends.
 */
export const LIES = [
  /** Drops frames other than heartbeats. */
  "withhold",
  /** Sends an old frame again. */
  "replay",
  /** Removes a record, or the end of a frame. */
  "truncate",
  "reorder",
  /** Signs different logs with the same version, and sends each to another peer. */
  "equivocate",
  /** Sends forged heads of other clusters. */
  "forge",
  /** Reports that all other clusters have failed, and answers probes as if they had been silent for a long time. */
  "slander",
  "flood",
] as const;

export type Lie = (typeof LIES)[number];

const LIES_RATIO = 0.3;
const REMEMBERED_COUNT = 200;
const FLOOD_COUNT = 300;
const LONG_AGO_MS = 3_600_000;

export class MaliciousMember {
  readonly #random: Random;
  readonly #identity: () => OwnIdentity;
  readonly #lies: readonly Lie[];
  readonly #ratio: number;
  readonly #past: Uint8Array[] = [];
  /** Delayed frames. Each is sent after the next frame of its link. */
  readonly #late = new Map<Link, Uint8Array>();
  #count = 0;

  /** @param ratio share of the frames that are changed */
  constructor(random: Random, identity: () => OwnIdentity, lies: readonly Lie[], ratio = LIES_RATIO) {
    this.#random = random;
    this.#identity = identity;
    this.#lies = lies;
    this.#ratio = ratio;
  }

  /** @returns the frames that are sent instead of this one */
  distort(bytes: Uint8Array, link: Link, store: Store): readonly Uint8Array[] {
    const late = this.#late.get(link);
    this.#late.delete(link);
    const frame = decodeFrame(bytes);
    if (frame.kind === "heads" || frame.kind === "delta" || frame.kind === "beacons") this.#remember(bytes);
    // The handshake remains correct, because peers would otherwise refuse the session.
    const isUnchanged = frame.kind === "hello" || frame.kind === "helloAck" || this.#random() >= this.#ratio;
    const frames = isUnchanged
      ? [bytes]
      : this.#lie(pick(this.#random, this.#lies), frame, bytes, link, store);
    return late === undefined ? frames : [...frames, late];
  }

  #lie(lie: Lie, frame: Frame, bytes: Uint8Array, link: Link, store: Store): readonly Uint8Array[] {
    switch (lie) {
      case "withhold":
        return frame.kind === "heartbeat" ? [bytes] : [];
      case "replay":
        return this.#past.length === 0 ? [bytes] : [bytes, pick(this.#random, this.#past)];
      case "truncate":
        return [this.#truncate(frame, bytes)];
      case "reorder":
        this.#late.set(link, bytes);
        return [];
      case "equivocate":
        return [this.#equivocate(frame, store) ?? bytes];
      case "forge":
        return [bytes, ...this.#forge(store)];
      case "slander":
        if (frame.kind === "heartbeat") return [bytes, ...this.#reportAll(store)];
        return [frame.kind === "probeReply" ? slander(frame) : bytes];
      case "flood":
        return this.#random() < 0.1 ? Array.from({ length: FLOOD_COUNT }, () => bytes) : [bytes];
    }
  }

  #remember(bytes: Uint8Array): void {
    this.#past[this.#count % REMEMBERED_COUNT] = bytes;
    this.#count += 1;
  }

  #truncate(frame: Frame, bytes: Uint8Array): Uint8Array {
    if (frame.kind === "delta" && frame.records.length > 0)
      return encodeFrame({ ...frame, records: frame.records.slice(1) });
    return this.#random() < 0.1 ? bytes.subarray(0, bytes.length >> 1) : bytes;
  }

  /**
   * Returns a delta of the attacker's own log with a valid signature and one more record, which is different for each peer.
   */
  #equivocate(frame: Frame, store: Store): Uint8Array | undefined {
    const own = store.logOf(store.self);
    if (frame.kind !== "delta" || frame.head === undefined || frame.repair || own === undefined)
      return undefined;
    if (frame.log.origin !== store.self || frame.to.seq !== own.head.head.mark.seq) return undefined;
    const other = this.#otherRecord(own);
    if (other === undefined) return undefined;
    const tree = own.tree.with([other]);
    const { signed } = this.#sign({ ...own.head.head, count: tree.live, root: tree.root() });
    return encodeFrame({ ...frame, records: [...frame.records, other], head: signed });
  }

  /** Returns a record of an unknown kind. Peers store it and include it in the root, but do not use it. */
  #otherRecord({ tree, head }: LogState): LogRecord | undefined {
    const [first] = tree.records();
    if (first === undefined) return undefined;
    const key = `\x2a${first.key.slice(1)}` as LogRecord["key"];
    return logRecord({ key, payload: toBinary(Buffer.from(String(this.#random()))) }, head.head.mark);
  }

  /** Forges a head of another cluster, with a much later epoch than that cluster has signed. */
  #forge(store: Store): readonly Uint8Array[] {
    const victims = [...store.origins()].filter((origin: ClusterId) => origin !== store.self);
    if (victims.length === 0) return [];
    const { head, signed } = store.logOf(pick(this.#random, victims))!.head;
    const later = { ...head, mark: { ...head.mark, epoch: head.mark.epoch + 5n } };
    const altered: SignedHead = { head: encodeHead(later), signature: signed.signature };
    const heads = [this.#random() < 0.5 ? this.#sign(later).signed : altered];
    return [encodeFrame({ kind: "heads", heads })];
  }

  #reportAll(store: Store): readonly Uint8Array[] {
    const victims = [...store.origins()].filter((origin: ClusterId) => origin !== store.self);
    return (["failedHosts", "losses"] as const).map((kind) => {
      const losses = victims.map((cluster) =>
        signReport(kind, this.#identity(), cluster, store.logOf(cluster)!.head.head.mark),
      );
      return encodeFrame({ kind, losses });
    });
  }

  #sign(head: Head) {
    return signHead(this.#identity(), head);
  }
}

function slander(frame: Extract<Frame, { kind: "probeReply" }>): Uint8Array {
  const nothing = new Uint8Array(0);
  return encodeFrame({ ...frame, heardMsAgo: LONG_AGO_MS, signature: nothing, leafSha256: nothing });
}
