import { MAX_HOLD_SECONDS, type RecoveryDelay } from "../../model/failover.ts";
import type { ClusterId } from "../../model/names.ts";
import type { StoredFailure } from "../../model/recovery.ts";

/** Recent failures of a cluster, or of one service in a cluster. */
export interface Flaps {
  /** Number of recent failures. Each full minute between two failures cancels one earlier failure. */
  readonly count: number;
  /** End of the last failure, ms. */
  readonly lastFailureMs: number;
  /** The failures are those of a service's pods, which cause a hold only under a policy. */
  readonly isOfPods?: true;
  /** The last failure was part of a total outage, which causes no hold under `onIsolation: Freeze`. */
  readonly isOfTotalOutage?: true;
}

/** Failures within this time lengthen the next hold. */
export const FLAP_WINDOW_MS = 600_000;
const QUIET_MS = 60_000;
/** Maximum number of failures that are counted. Further failures do not increase the delay. */
const MAX_COUNT = 16;
/** Beyond this number of entries, those without a recent failure are deleted, which can end a long hold early. */
const MAX_KEPT = 4_096;

/**
 * Returns the time at which traffic may return after failures. The delay doubles with each recent failure, as Envoy's ejection
 * time does (envoyproxy/envoy docs/root/intro/arch_overview/upstream/outlier.rst).
 */
export function recoveryEndMs({ count, lastFailureMs }: Flaps, delay: RecoveryDelay): number {
  if (count < 1) return lastFailureMs;
  return lastFailureMs + Math.min(delay.initialMs * 2 ** (count - 1), delay.maxMs);
}

interface Entry {
  isFailing: boolean;
  /** Start of each recent failure, oldest first. */
  failedAtMs: readonly number[];
  lastFailureMs: number;
}

/** Counts recent failures by key. */
export class FlapDamping {
  readonly #entries = new Map<string, Entry>();

  recordFailure(key: string, nowMs: number): void {
    const entry = this.#entries.get(key);
    if (entry?.isFailing === true) return;
    const recent = entry === undefined ? [] : recentFailures(entry, nowMs);
    const failedAtMs = [...recent, nowMs].slice(-MAX_COUNT);
    this.#entries.set(key, { isFailing: true, failedAtMs, lastFailureMs: nowMs });
  }

  recordRecovery(key: string, nowMs: number): void {
    const entry = this.#entries.get(key);
    if (entry?.isFailing !== true) return;
    entry.isFailing = false;
    entry.lastFailureMs = nowMs;
  }

  isFailing(key: string): boolean {
    return this.#entries.get(key)?.isFailing ?? false;
  }

  /**
   * @param sinceMs failures that ended before this time do not count
   * @returns undefined while the key is failing, and if no failure is recorded
   */
  flapsOf(key: string, nowMs: number, sinceMs = Number.NEGATIVE_INFINITY): Flaps | undefined {
    const entry = this.#entries.get(key);
    // Limit the time to now. If the clock was set back, the failure would be in the future, and the delay too long.
    if (entry !== undefined) entry.lastFailureMs = Math.min(entry.lastFailureMs, nowMs);
    if (entry === undefined || entry.isFailing) return undefined;
    const { failedAtMs, lastFailureMs } = entry;
    if (lastFailureMs < sinceMs) return undefined;
    return { count: Math.max(1, failedAtMs.filter((atMs) => atMs >= sinceMs).length), lastFailureMs };
  }

  /** Only for keys of the form `CLUSTER` or `CLUSTER CAUSE`. */
  list(): readonly StoredFailure[] {
    return Array.from(this.#entries, ([key, { isFailing, failedAtMs, lastFailureMs }]) => {
      const [cluster, cause] = key.split(" ");
      return { cluster: cluster as ClusterId, cause, count: failedAtMs.length, isFailing, lastFailureMs };
    });
  }

  /** Adds an item of {@link list} from another process. @returns false if its key has an entry already */
  adopt({ cluster, cause, count, isFailing, lastFailureMs }: StoredFailure): boolean {
    const key = flapKeyOf({ cluster, cause });
    if (this.#entries.has(key)) return false;
    this.#entries.set(key, {
      isFailing,
      failedAtMs: Array<number>(count).fill(lastFailureMs),
      lastFailureMs,
    });
    return true;
  }

  copy(): FlapDamping {
    const copy = new FlapDamping();
    for (const [key, entry] of this.#entries) copy.#entries.set(key, { ...entry });
    return copy;
  }

  forget(key: string): void {
    this.#entries.delete(key);
  }

  /** Deletes the entries that no hold can need any more. */
  sweep(nowMs: number): void {
    for (const [key, { isFailing, lastFailureMs }] of this.#entries) {
      const keepMs = this.#entries.size > MAX_KEPT ? FLAP_WINDOW_MS : MAX_HOLD_SECONDS * 1_000;
      if (!isFailing && nowMs - lastFailureMs >= keepMs) this.#entries.delete(key);
    }
  }

  get size(): number {
    return this.#entries.size;
  }
}

export function flapKeyOf({ cluster, cause }: Pick<StoredFailure, "cluster" | "cause">): string {
  return cause === undefined ? cluster : `${cluster} ${cause}`;
}

function recentFailures({ failedAtMs, lastFailureMs }: Entry, nowMs: number): readonly number[] {
  const quietCount = Math.floor((nowMs - lastFailureMs) / QUIET_MS);
  return failedAtMs.filter((atMs) => nowMs - atMs < FLAP_WINDOW_MS).slice(quietCount);
}
