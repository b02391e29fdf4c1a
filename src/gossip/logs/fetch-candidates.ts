import type { HeadMark } from "../../model/member.ts";
import { compareVersions } from "../../model/record.ts";
import type { Held } from "../../wire/frames.ts";
import type { Session } from "../session/session.ts";

/** A peer may report a state of a log and then not send it. It gets the next request only after this time. */
const RETRY_MS = 10_000;

interface Request {
  /** The state that the peer reported. */
  readonly expected: HeadMark;
  readonly untilMs: number;
}

/**
 * Chooses the peer from which to request one log. The peer that reports the latest state is tried first, then the others. A false
 * report therefore only delays the log.
 */
export class FetchCandidates {
  readonly #reported = new Map<Session, Held>();
  readonly #requests = new Map<Session, Request>();
  /** The state that was requested last, until it arrives. */
  #expected: HeadMark | undefined;
  #nextRequestMs = Number.POSITIVE_INFINITY;

  /** When to call {@link next}. */
  get nextRequestMs(): number {
    return this.#nextRequestMs;
  }

  get isEmpty(): boolean {
    return this.#reported.size === 0;
  }

  /**
   * @param mark the stored state of the log
   * @param requestAtMs when to request the log; before that time, it may arrive without a request
   */
  add(session: Session, held: Held, mark: HeadMark | undefined, requestAtMs: number): void {
    this.#reported.set(session, held);
    this.#removeOutdated(mark);
    const isExpected = this.#expected !== undefined && !isLater(held.mark, this.#expected);
    if (!isExpected && !this.#requests.has(session))
      this.#nextRequestMs = Math.min(this.#nextRequestMs, requestAtMs);
  }

  /**
   * @param mark the stored state of the log
   * @param timeoutMs after this time, the next peer is chosen
   * @returns the peer to request the log from now, if there is one
   */
  next(mark: HeadMark | undefined, timeoutMs: number, nowMs: number): Session | undefined {
    this.#removeOutdated(mark);
    for (const [session, { untilMs }] of this.#requests) if (untilMs <= nowMs) this.#requests.delete(session);
    let next: { readonly session: Session; readonly expected: HeadMark } | undefined;
    for (const [session, { mark: reported }] of this.#reported) {
      if (!this.#requests.has(session) && isLater(reported, next?.expected))
        next = { session, expected: reported };
    }
    this.#expected = next?.expected;
    if (next === undefined) {
      this.#nextRequestMs = Math.min(...[...this.#requests.values()].map(({ untilMs }) => untilMs));
      return undefined;
    }
    this.#nextRequestMs = nowMs + timeoutMs;
    this.#requests.set(next.session, { expected: next.expected, untilMs: nowMs + RETRY_MS });
    return next.session;
  }

  remove(session: Session): void {
    this.#reported.delete(session);
    this.#requests.delete(session);
  }

  /** Removes reports and requests of states that are not later than the stored one. */
  #removeOutdated(mark: HeadMark | undefined): void {
    for (const [session, { mark: reported }] of this.#reported)
      if (!isLater(reported, mark)) this.#reported.delete(session);
    for (const [session, { expected }] of this.#requests)
      if (!isLater(expected, mark)) this.#requests.delete(session);
    if (this.#expected !== undefined && !isLater(this.#expected, mark)) this.#expected = undefined;
  }
}

function isLater(mark: HeadMark, other: HeadMark | undefined): boolean {
  return other === undefined || compareVersions(mark, other) > 0;
}
