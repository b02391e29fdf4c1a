import type { ServiceName } from "../../model/names.ts";

/** If clients use a name when it disappears, `ImportWithdrawn` is detected within this time. */
const DETECTION_MS = 20_000;

/** The imports that have just ended, so that `ImportWithdrawn` can be dated from that time. All times are wall clock. */
export class RecentWithdrawals {
  /** The oldest first. */
  readonly #timesMs = new Map<ServiceName, number>();

  get oldestMs(): number {
    return this.#timesMs.values().next().value ?? Infinity;
  }

  add(service: ServiceName, atMs: number): void {
    this.#timesMs.delete(service);
    this.#timesMs.set(service, atMs);
  }

  /** Call it also when the problem ends, so that the next one is not dated before that end. */
  take(service: ServiceName): number | undefined {
    const atMs = this.#timesMs.get(service);
    this.#timesMs.delete(service);
    return atMs;
  }

  forgetOld(nowMs: number): void {
    for (const [service, atMs] of this.#timesMs)
      if (nowMs - atMs > DETECTION_MS) this.#timesMs.delete(service);
  }
}
