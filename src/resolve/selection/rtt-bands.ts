/**
 * Round trip times are grouped into ranges, called bands. These are their upper limits in ms. Clusters in one band count as
 * equally near. Differences below 5 ms come from the load of a machine more than from distance.
 */
const UPPER_MS = [5, 10, 20, 50, 100, 200, 500] as const;
/** A cluster changes its band only if its round trip is this far outside the band, so that small variations move no traffic. */
const MARGIN_RATIO = 0.2;
const MARGIN_MS = 2;

/** Band of clusters whose round trip is not measured. It comes after all other bands. */
export const UNKNOWN_BAND = UPPER_MS.length + 1;

/** @param before the current band. The result differs only if the round trip is outside this band by more than the margin */
export function rttBandOf(rttMs: number | undefined, before?: number): number {
  if (rttMs === undefined || !(rttMs >= 0)) return before ?? UNKNOWN_BAND;
  if (before !== undefined && before !== UNKNOWN_BAND && isWithinMargin(rttMs, before)) return before;
  const band = UPPER_MS.findIndex((upperMs) => rttMs <= upperMs);
  return band < 0 ? UPPER_MS.length : band;
}

const SAMPLE_INTERVAL_MS = 5_000;
const MAX_SAMPLES = 12;

/** The shortest round trip of the last minute: load only makes a round trip longer, so the shortest shows the distance. */
export class ShortestRtt {
  readonly #samples: { readonly atMs: number; rttMs: number }[] = [];

  /** @returns the shortest round trip, including this one */
  add(rttMs: number, nowMs: number): number {
    const last = this.#samples.at(-1);
    if (last !== undefined && Math.abs(nowMs - last.atMs) < SAMPLE_INTERVAL_MS) {
      last.rttMs = Math.min(last.rttMs, rttMs);
    } else {
      this.#samples.push({ atMs: nowMs, rttMs });
      if (this.#samples.length > MAX_SAMPLES) this.#samples.shift();
    }
    return Math.min(...this.#samples.map((sample) => sample.rttMs));
  }
}

function isWithinMargin(rttMs: number, band: number): boolean {
  const lowerMs = band === 0 ? 0 : UPPER_MS[band - 1]!;
  const upperMs = UPPER_MS[band] ?? Number.POSITIVE_INFINITY;
  return rttMs >= lowerMs - marginOf(lowerMs) && rttMs <= upperMs + marginOf(upperMs);
}

function marginOf(limitMs: number): number {
  return Math.max(limitMs * MARGIN_RATIO, MARGIN_MS);
}

/** For example `20 to 50 ms away`. */
export function bandText(band: number): string {
  if (band >= UNKNOWN_BAND) return "distance not measured";
  if (band >= UPPER_MS.length) return `over ${UPPER_MS.at(-1)} ms away`;
  return band === 0 ? `up to ${UPPER_MS[0]} ms away` : `${UPPER_MS[band - 1]} to ${UPPER_MS[band]} ms away`;
}
