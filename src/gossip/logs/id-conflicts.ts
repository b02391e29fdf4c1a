import type { Context } from "../context/context.ts";

const MAX_PAUSE_MS = 3_600_000;

interface Pause {
  /** The other cluster. */
  readonly instanceUid: string;
  readonly startMs: number;
  readonly maxMs: number;
  /** The pause ends after this time without a sign of the other cluster. */
  readonly quietMs: number;
  lastSignMs: number;
}

/**
 * Limits the epochs that this cluster claims because another cluster signs with the same id. After a few claims it pauses, each time
 * up to twice as long, and at most for an hour. A pause ends early when the other cluster is gone.
 */
export class IdConflicts {
  readonly #context: Context;
  #claimsAtMs: number[] = [];
  #pause: Pause | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** @returns whether this cluster may claim an epoch at once */
  takeClaim(): boolean {
    const { limits, nowMs } = this.#context;
    this.#claimsAtMs = this.#claimsAtMs.filter((atMs) => nowMs - atMs < limits.idConflictWindowMs);
    if (this.#claimsAtMs.length >= limits.idConflictsMax) return false;
    this.#claimsAtMs.push(nowMs);
    return true;
  }

  /** @returns the length of the pause, unless {@link extendPause} is called */
  startPause(instanceUid: string): number {
    const { limits, nowMs } = this.#context;
    const previous = this.#pause;
    const isRepeated = previous !== undefined && nowMs - endOf(previous) < limits.idConflictWindowMs;
    const maxMs = isRepeated ? Math.min(2 * previous.maxMs, MAX_PAUSE_MS) : limits.idConflictWindowMs / 10;
    // Peers reserve the id for `ownerHeardMs`, and refuse this cluster several times in twice that time if the other one has it.
    let quietMs = 2 * limits.ownerHeardMs;
    if (isRepeated && previous.instanceUid === instanceUid) {
      // If the previous pause ended early, the other cluster was only out of sight.
      const hasEndedEarly = endOf(previous) < previous.startMs + previous.maxMs;
      quietMs = previous.quietMs * (hasEndedEarly ? 2 : 1);
    }
    this.#pause = { instanceUid, startMs: nowMs, maxMs, quietMs, lastSignMs: nowMs };
    return endOf(this.#pause) - nowMs;
  }

  /**
   * Records a sign that the other cluster still exists.
   * @returns the rest of the pause; undefined if that has not changed
   */
  extendPause(): number | undefined {
    const { nowMs } = this.#context;
    const pause = this.#pause;
    if (pause === undefined) return undefined;
    const endMs = endOf(pause);
    if (endMs <= nowMs) return undefined;
    pause.lastSignMs = nowMs;
    return endOf(pause) > endMs ? endOf(pause) - nowMs : undefined;
  }
}

function endOf({ startMs, maxMs, quietMs, lastSignMs }: Pause): number {
  return Math.min(startMs + maxMs, lastSignMs + quietMs);
}
