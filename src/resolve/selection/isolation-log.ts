interface Interval {
  readonly fromMs: number;
  /** Absent while the isolation lasts. */
  toMs?: number;
}

/**
 * Above this number, the two oldest intervals are merged. The time between them then also counts as isolation. This is safe: it
 * can only delay the removal of an unreachable cluster's endpoints.
 */
const MAX_INTERVALS = 64;

/**
 * Records when this cluster was isolated: when it could reach at most half of the members. The endpoints of an unreachable
 * cluster are removed after a timeout. Time in isolation does not count towards it, because that cluster may be healthy.
 */
export class IsolationLog {
  readonly #intervals: Interval[] = [];

  update(isolated: boolean, nowMs: number): void {
    const last = this.#intervals.at(-1);
    const isOpen = last !== undefined && last.toMs === undefined;
    if (isolated === isOpen) return;
    if (isOpen) {
      last.toMs = nowMs;
      return;
    }
    this.#intervals.push({ fromMs: nowMs });
    if (this.#intervals.length > MAX_INTERVALS) this.#mergeOldest();
  }

  isolatedMs(sinceMs: number, nowMs: number): number {
    let sum = 0;
    for (const { fromMs, toMs = nowMs } of this.#intervals)
      sum += Math.max(0, toMs - Math.max(fromMs, sinceMs));
    return sum;
  }

  #mergeOldest(): void {
    const [first, second] = this.#intervals.splice(0, 2);
    if (first !== undefined && second !== undefined)
      this.#intervals.unshift({ ...second, fromMs: first.fromMs });
  }
}
