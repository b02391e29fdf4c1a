import { TokenBucket } from "../../runtime/token-bucket.ts";
import { NO_WANT } from "../../wire/frames.ts";
import type { Links } from "../connections/links.ts";
import type { Context } from "../context/context.ts";
import type { LinkId } from "../context/effects.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Session } from "./session.ts";

const ATTEMPTS_PER_SECOND = 0.2;
const ATTEMPTS_BURST = 4;

/** Manages the bulk stream, a session's second connection for large records. Opens it on demand, and closes it when idle. */
export class BulkStreamOpener {
  readonly #context: Context;
  readonly #session: Session;
  readonly #links: Links;
  readonly #idle: Timer;
  readonly #timeout: Timer;
  readonly #attempts: TokenBucket;
  #link: LinkId | undefined;
  isWritable = false;

  constructor(context: Context, session: Session, links: Links) {
    this.#context = context;
    this.#session = session;
    this.#links = links;
    this.#idle = context.timers.create(() => this.#close("Idle"));
    this.#timeout = context.timers.create(() => this.failed());
    this.#attempts = new TokenBucket(ATTEMPTS_PER_SECOND, ATTEMPTS_BURST, context.nowMs);
  }

  get link(): LinkId | undefined {
    return this.#link;
  }

  /**
   * Opens the bulk stream. Only the side that dialed the session can dial the stream, so the other side sends a request. If the
   * stream is not open before the timeout, the session stream is used instead.
   */
  open(): void {
    if (this.#link !== undefined || this.#timeout.isSet) return;
    const { nowMs, limits } = this.#context;
    this.#timeout.set(nowMs + limits.handshakeMs);
    if (!this.#attempts.take(nowMs)) return;
    if (this.#session.isDialed) this.#links.dialBulk(this.#session);
    else this.#session.send({ ...NO_WANT, bulk: true });
  }

  /** Handles the peer's request to open the stream. */
  requested(): void {
    if (this.#session.isDialed) this.open();
  }

  opened(link: LinkId): void {
    this.#close("Replaced by a newer stream");
    this.#link = link;
    this.isWritable = true;
    this.#timeout.clear();
    this.used();
    this.#session.withLogs((logs) => logs.bulkOpened());
  }

  used(): void {
    this.#idle.set(this.#context.nowMs + this.#context.limits.bulkIdleMs);
  }

  closed(link: LinkId): void {
    if (this.#link !== link) return;
    this.#link = undefined;
    this.isWritable = false;
    this.#idle.clear();
    this.#session.withLogs((logs) => logs.bulkClosed());
  }

  failed(): void {
    this.#timeout.clear();
    this.#session.withLogs((logs) => logs.scheduler.bulkFailed());
  }

  stop(): void {
    this.#close("The session has ended");
    this.#timeout.clear();
  }

  #close(reason: string): void {
    const link = this.#link;
    if (link === undefined) return;
    this.closed(link);
    this.#links.close(link, reason);
  }
}
