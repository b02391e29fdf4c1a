import { compareVersions } from "../../model/record.ts";
import { type LogId, logKey } from "../../wire/frames.ts";
import type { VerifiedHead } from "../../wire/heads.ts";
import type { IncomingLogs } from "./incoming-logs.ts";
import type { SendScheduler } from "./send-scheduler.ts";

/**
 * Heads that wait to be sent to one peer without their records. A log holds all records of one cluster, the log's origin. A head
 * is a summary of a log, signed by the origin.
 */
export class PendingHeads {
  readonly #incoming: IncomingLogs;
  readonly #scheduler: SendScheduler;
  readonly #announced = new Map<string, VerifiedHead>();
  /** Logs whose heads the peer requested. These heads are sent even if the peer has them. */
  readonly #requested = new Map<string, LogId>();
  /** A head to send to its origin, because the origin seems to have lost it. */
  #returned: VerifiedHead | undefined;
  #lastReturned: VerifiedHead | undefined;
  #lastSignOfLife: VerifiedHead | undefined;

  constructor(incoming: IncomingLogs, scheduler: SendScheduler) {
    this.#incoming = incoming;
    this.#scheduler = scheduler;
  }

  /** Queues a head for the peer. If the peer reports the same head first, the queued head is dropped. */
  announce(log: LogId, head: VerifiedHead): void {
    this.#announced.set(logKey(log), head);
  }

  request(log: LogId): void {
    if (this.#incoming.logs.get(log) !== undefined) this.#requested.set(logKey(log), log);
  }

  /**
   * Sends a head back to its origin, directly or through this peer. The same head is not sent twice in a row, which prevents
   * loops.
   */
  return(head: VerifiedHead): void {
    if (head !== this.#lastReturned) this.#returned = head;
    this.#lastReturned = head;
  }

  /** Sends the newest head of the peer's log back to the peer, if the peer reports an earlier epoch than this head has. */
  returnLaterEpoch(): void {
    const log = { origin: this.#incoming.session.cluster, scope: "" };
    const reported = this.#scheduler.heldOf(log)?.mark;
    const newest = this.#incoming.logs.get(log)?.head;
    if (reported !== undefined && newest !== undefined && newest.head.mark.epoch > reported.epoch)
      this.return(newest);
  }

  /** If the peer is the origin of the log, queues the log's newest head for the peer. */
  returnToOrigin({ origin, scope }: LogId): void {
    if (origin !== this.#incoming.session.cluster) return;
    this.#returned = scope === "" ? this.#incoming.logs.newestHeadOf(origin) : undefined;
  }

  take(): VerifiedHead[] {
    const taken = new Set([...this.#announced.values()].filter((head) => this.isNewer(head)));
    for (const log of this.#requested.values()) {
      const head = this.#incoming.logs.get(log)?.head;
      if (head !== undefined) taken.add(head);
    }
    const heads = [...taken];
    this.#announced.clear();
    this.#requested.clear();
    if (this.#returned !== undefined) heads.push(this.#returned);
    this.#returned = undefined;
    const { signOfLife } = this.#incoming;
    if (signOfLife !== undefined && signOfLife !== this.#lastSignOfLife) heads.push(signOfLife);
    this.#lastSignOfLife = signOfLife;
    return heads;
  }

  /** Whether the head has a later version than the peer has reported. */
  isNewer({ head: { cluster: origin, scope, mark } }: VerifiedHead): boolean {
    const held = this.#scheduler.heldOf({ origin, scope })?.mark;
    return held === undefined || compareVersions(mark, held) > 0;
  }
}
