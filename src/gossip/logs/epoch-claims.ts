import type { Context } from "../context/context.ts";
import type { EpochClaim } from "../context/effects.ts";
import type { Timer } from "../context/timer-queue.ts";

/**
 * Claims epochs in the Kubernetes API, one at a time, and retries after a failure. An epoch is a generation number of this
 * cluster's log. A leader needs a new epoch before it can publish changes.
 */
export class EpochClaims {
  readonly #context: Context;
  readonly #nextClaim: Timer;
  /** The lowest acceptable epoch, and why it is needed. Cleared when a claim succeeds. */
  #wanted: { readonly atLeast: bigint; readonly cause: string } | undefined;
  #isClaiming = false;
  /** Whether the next claim is that of {@link startAfter}. */
  #isDelayed = false;
  /** Whether the leader changed since the claim began. Then another replica may have taken a later epoch. */
  #isOutdated = false;
  #overtookAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: Context) {
    this.#context = context;
    this.#nextClaim = context.timers.create(() => this.#claim());
  }

  get wantedEpoch(): bigint | undefined {
    return this.#wanted?.atLeast;
  }

  start(atLeast: bigint, cause: string): void {
    this.#wanted = { atLeast, cause };
    this.#claim();
  }

  startAfter(delayMs: number, atLeast: bigint, cause: string): void {
    this.#wanted = { atLeast, cause };
    this.#isDelayed = true;
    this.postpone(delayMs);
  }

  /** Changes the delay of {@link startAfter}. It has no effect if that claim has begun. */
  postpone(delayMs: number): void {
    if (this.#isDelayed) this.#nextClaim.set(this.#context.nowMs + this.#context.jitter(delayMs));
  }

  /**
   * Claims a higher epoch than another replica has. These claims are rate-limited, because two replicas that both act as the
   * leader would otherwise claim epochs without pause.
   */
  overtake(atLeast: bigint, cause: string): void {
    const { nowMs, limits } = this.#context;
    const isTooSoon = nowMs - this.#overtookAtMs < limits.claimRetryMs;
    this.#wanted = { atLeast, cause };
    this.#overtookAtMs = isTooSoon ? this.#retryLater() : nowMs;
    if (!isTooSoon) this.#claim();
  }

  leaderChanged(isLeader: boolean): void {
    this.#isOutdated = this.#isClaiming;
    if (isLeader) return;
    this.#wanted = undefined;
    this.#nextClaim.clear();
  }

  /**
   * Handles the result of a claim.
   * @returns the cause of the claim, or undefined if the epoch must not be used. The claim is then repeated if it is still needed
   */
  receive(claim: EpochClaim, isLeader: boolean): string | undefined {
    const isOutdated = this.#isOutdated;
    this.#isClaiming = false;
    this.#isOutdated = false;
    if (!isLeader) {
      this.#retryLater(); // This replica may renew its expired Lease and lead again, without a call of leaderChanged().
      return undefined;
    }
    const { atLeast, cause } = this.#wanted ?? { atLeast: 0n, cause: "" };
    if (claim.epoch < atLeast || isOutdated) {
      this.#claim();
      return undefined;
    }
    this.#wanted = undefined;
    return cause;
  }

  failed(): void {
    this.#isClaiming = false;
    this.#isOutdated = false;
    this.#retryLater();
  }

  #claim(): void {
    if (this.#wanted === undefined || this.#isClaiming) return;
    this.#isClaiming = true;
    this.#isDelayed = false;
    this.#nextClaim.clear();
    this.#context.outbox.add({ kind: "claim", atLeast: this.#wanted.atLeast });
  }

  /** @returns when the next claim follows */
  #retryLater(): number {
    const atMs = this.#context.nowMs + this.#context.jitter(this.#context.limits.claimRetryMs);
    this.#nextClaim.set(atMs);
    return atMs;
  }
}
