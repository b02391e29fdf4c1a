import { TokenBucket } from "../../runtime/token-bucket.ts";
import { type Ack, type Held, type LogId, logKey, type Nack, NO_WANT, type Want } from "../../wire/frames.ts";
import type { Context } from "../context/context.ts";
import type { ReplicatedLogs } from "../logs/replicated-logs.ts";

/** Acks, nacks and requests may use this part of the peer's frame rate limit. The rest is for urgent frames like heartbeats. */
const FRAMES_SHARE = 0.4;
export const LOGS_PER_FRAME = 256;

/** Acks, nacks and requests that wait to be sent to one peer. Many acks or requests share a frame. */
export class PendingAcks {
  readonly #logs: ReplicatedLogs;
  readonly #rate: TokenBucket;
  readonly #replies = new Map<string, Nack | Want>();
  readonly #requestedHeads = new Map<string, LogId>();
  readonly #acks = new Map<string, Held>();
  #isDigestPending = false;
  #isFullAckPending = false;

  constructor({ limits, nowMs }: Context, logs: ReplicatedLogs) {
    const { controlFramesPerSecond, controlFramesBurst } = limits;
    this.#logs = logs;
    this.#rate = new TokenBucket(
      controlFramesPerSecond * FRAMES_SHARE,
      controlFramesBurst * FRAMES_SHARE,
      nowMs,
    );
  }

  /** Queues a reply. It replaces an unsent reply of the same kind about the same log. */
  send(reply: Nack | Want, log: LogId, kind: string = reply.kind): void {
    this.#replies.set(`${kind} ${logKey(log)}`, reply);
  }

  requestHead(log: LogId): void {
    this.#requestedHeads.set(logKey(log), log);
  }

  acknowledge(held: Held): void {
    this.#acks.set(logKey(held.log), held);
  }

  /** Queues a hash of all stored logs. If the peer has a different hash, it answers with a list of its logs. */
  sendDigest(): void {
    this.#isDigestPending = true;
  }

  acknowledgeAll(): void {
    this.#isFullAckPending = true;
  }

  /** When the next frame may be sent; undefined if no frame is waiting. */
  get nextMs(): number | undefined {
    return this.#count > 0 ? this.#rate.nextMs : undefined;
  }

  next(nowMs: number): Nack | Want | Ack | undefined {
    const isEmpty = this.#count === 0 && !this.#isFullAckPending && !this.#isDigestPending;
    if (isEmpty || !this.#rate.take(nowMs)) return undefined;
    for (const [key, reply] of this.#replies) {
      this.#replies.delete(key);
      return reply;
    }
    if (this.#requestedHeads.size > 0) return this.#nextHeadRequest();
    if (this.#isFullAckPending) {
      this.#isFullAckPending = false;
      return { kind: "ack", held: this.#logs.held() };
    }
    return this.#nextAck();
  }

  get #count(): number {
    return this.#replies.size + this.#acks.size + this.#requestedHeads.size;
  }

  #nextHeadRequest(): Want {
    const heads = [...this.#requestedHeads.values()].slice(0, LOGS_PER_FRAME);
    for (const log of heads) this.#requestedHeads.delete(logKey(log));
    return { ...NO_WANT, heads };
  }

  #nextAck(): Ack {
    const held = [...this.#acks.values()];
    const digest = this.#isDigestPending && { digest: this.#logs.digest() };
    this.#acks.clear();
    this.#isDigestPending = false;
    return { kind: "ack", held, ...digest };
  }
}
