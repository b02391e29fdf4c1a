import type { Heartbeat } from "../../wire/frames.ts";

/** Number of heartbeats whose sending time is kept, to measure the round trip. */
const REMEMBERED_COUNT = 16;
/** Assumed heartbeat interval until the peer has announced its own. It is the longest interval that `heartbeatMs` returns. */
const FIRST_INTERVAL_MS = 2_500;
const INTERVAL_MIN_MS = 10;
const INTERVAL_MAX_MS = 5_000;
/** Number of heartbeat intervals without a frame after which a peer is silent. */
export const MISSED_BEATS = 3;
/** The sender's jitter lengthens an interval by at most this factor. */
const JITTER_FACTOR = 1.1;
const RETRANSMISSION_MIN_MS = 250;
/** A round trip counts as delayed if it takes twice as long as the shortest one, and at least this much longer. */
const DELAY_MIN_MS = 150;
/** One delayed round trip exceeds this share for two heartbeats, and constant loss all the time. */
const LOSSY_SHARE = 0.1;
/** A gap between heartbeats is tolerated up to this many standard deviations above the mean gap. */
const SIGMAS = 8;
/** Weight of a new sample in a moving average. */
const WEIGHT = 1 / 8;
const MICROSECONDS = 1_000;
/**
 * Maximum of `echoAgeUs`, the time between receiving a heartbeat and echoing its number: 72 minutes. This value can stand for any
 * longer time, so no round-trip time is computed from it.
 */
const ECHO_AGE_MAX_US = 0xffff_ffff;

/**
 * Decides from the heartbeats of one session when its peer counts as silent, and measures the round trip. The peer is silent
 * after three of its heartbeat intervals, or later if its heartbeats arrive irregularly.
 */
export class SilenceDetector {
  readonly #silenceMaxMs: number;
  readonly #sentAtMs = new Map<bigint, number>();
  #sent = 0n;
  #highest = 0n;
  #received = 0n;
  #lastBeatMs: number | undefined;
  #lastHeardMs: number;
  /** Like `#lastHeardMs`, but not changed by {@link resetAfterPause}. */
  #lastReceivedMs: number;
  #intervalMs = FIRST_INTERVAL_MS;
  #gapMeanMs: number | undefined;
  #gapVariance = 0;
  #rttMs: number | undefined;
  /** The shortest round trip. Unlike the average, it does not grow when packets are lost. */
  #rttMinMs: number | undefined;
  /** Moving average of the share of round trips that were delayed. */
  #delayedShare = 0;

  constructor(silenceMaxMs: number, nowMs: number) {
    this.#silenceMaxMs = silenceMaxMs;
    this.#lastHeardMs = nowMs;
    this.#lastReceivedMs = nowMs;
  }

  get lastFrameMs(): number {
    return this.#lastHeardMs;
  }

  get hasHeartbeat(): boolean {
    return this.#lastBeatMs !== undefined;
  }

  get rttMs(): number | undefined {
    return this.#rttMs;
  }

  /** Whether recent round trips were so long that packets were probably lost. */
  get isLossy(): boolean {
    return this.#delayedShare > LOSSY_SHARE;
  }

  /** When the next heartbeat counts as late. The time allows for one TCP retransmission, which takes two round trips. */
  get lateAtMs(): number {
    const retransmissionMs = Math.max(2.5 * (this.#rttMinMs ?? 0), RETRANSMISSION_MIN_MS);
    return Math.min(
      this.#lastReceivedMs + JITTER_FACTOR * this.#intervalMs + retransmissionMs,
      this.silentAtMs,
    );
  }

  /** When the peer counts as silent if nothing is received until then. */
  get silentAtMs(): number {
    const likelyMs = (this.#gapMeanMs ?? 0) + SIGMAS * Math.sqrt(this.#gapVariance);
    return (
      this.#lastHeardMs + Math.min(Math.max(MISSED_BEATS * this.#intervalMs, likelyMs), this.#silenceMaxMs)
    );
  }

  frameReceived(nowMs: number): void {
    this.#lastHeardMs = nowMs;
    this.#lastReceivedMs = nowMs;
  }

  /** Restarts the time until the peer counts as silent. A late heartbeat stays late: it only starts a host check. */
  resetAfterPause(nowMs: number): void {
    this.#lastHeardMs = nowMs;
  }

  /** The next heartbeat to send. @param intervalMs time until the following heartbeat */
  beat(intervalMs: number, nowMs: number): Heartbeat {
    this.#sent += 1n;
    this.#sentAtMs.set(this.#sent, nowMs);
    this.#sentAtMs.delete(this.#sent - BigInt(REMEMBERED_COUNT));
    const echoAgeUs = Math.trunc((nowMs - (this.#lastBeatMs ?? nowMs)) * MICROSECONDS);
    return {
      kind: "heartbeat",
      number: this.#sent,
      echo: this.#highest,
      received: this.#received,
      echoAgeUs: Math.min(echoAgeUs, ECHO_AGE_MAX_US),
      intervalMs: Math.trunc(intervalMs),
    };
  }

  receive({ number, echo, echoAgeUs, intervalMs }: Heartbeat, nowMs: number): void {
    this.#received += 1n;
    if (number > this.#highest) this.#highest = number;
    this.#intervalMs = Math.min(Math.max(intervalMs, INTERVAL_MIN_MS), INTERVAL_MAX_MS);
    if (this.#lastBeatMs !== undefined) this.#addGap(nowMs - this.#lastBeatMs);
    this.#lastBeatMs = nowMs;
    const sentAtMs = this.#sentAtMs.get(echo);
    if (sentAtMs !== undefined && echoAgeUs < ECHO_AGE_MAX_US)
      this.#addRtt(nowMs - sentAtMs - echoAgeUs / MICROSECONDS);
  }

  #addGap(gapMs: number): void {
    const meanMs = this.#gapMeanMs ?? gapMs;
    this.#gapMeanMs = meanMs + WEIGHT * (gapMs - meanMs);
    this.#gapVariance += WEIGHT * ((gapMs - meanMs) ** 2 - this.#gapVariance);
  }

  #addRtt(rttMs: number): void {
    if (rttMs < 0) return; // The peer reported a wrong `echoAgeUs`.
    this.#rttMinMs = Math.min(this.#rttMinMs ?? rttMs, rttMs);
    const isDelayed = rttMs - this.#rttMinMs > Math.max(this.#rttMinMs, DELAY_MIN_MS);
    this.#delayedShare += WEIGHT * (Number(isDelayed) - this.#delayedShare);
    this.#rttMs = (this.#rttMs ?? rttMs) + WEIGHT * (rttMs - (this.#rttMs ?? rttMs));
  }
}
