import { compareVersions, type Version } from "../../model/record.ts";

/** Minimum number of flushes that are kept: 50 seconds at 20 flushes a second. */
const ENTRIES_MIN_COUNT = 1_024;

interface Flush {
  readonly version: Version;
  readonly atMs: number;
}

/** Stores the time of each flush, oldest first. In a flush, this cluster signs a new version of its own records. */
export class FlushHistory {
  readonly #minIntervalMs: number;
  #flushes: Flush[] = [];

  /** @param minIntervalMs minimum time between two stored flushes; flushes in between are ignored */
  constructor(minIntervalMs = 0) {
    this.#minIntervalMs = minIntervalMs;
  }

  get newest(): Version | undefined {
    return this.#flushes.at(-1)?.version;
  }

  add(version: Version, atMs: number): void {
    const last = this.#flushes.at(-1);
    if (last !== undefined && atMs - last.atMs < this.#minIntervalMs) return;
    if (this.#flushes.length >= 2 * ENTRIES_MIN_COUNT) this.#flushes = this.#flushes.slice(ENTRIES_MIN_COUNT);
    this.#flushes.push({ version, atMs });
  }

  newestBefore(atMs: number): Version | undefined {
    return this.#flushes.findLast((flush) => flush.atMs < atMs)?.version;
  }

  /** Time since the signing of the oldest version that the peer has not acknowledged; 0 if it has acknowledged all. */
  lagMs(acked: Version | undefined, nowMs: number): number {
    const first = this.#firstAfter(acked);
    return first === undefined ? 0 : nowMs - first.atMs;
  }

  #firstAfter(acked: Version | undefined): Flush | undefined {
    if (acked === undefined) return this.#flushes[0];
    let [from, to] = [0, this.#flushes.length];
    while (from < to) {
      const middle = (from + to) >> 1;
      if (compareVersions(this.#flushes[middle]!.version, acked) > 0) to = middle;
      else from = middle + 1;
    }
    return this.#flushes[from];
  }
}
