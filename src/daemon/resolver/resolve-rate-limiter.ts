import type { ServiceName } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";
import { Timers } from "../../runtime/timers.ts";
import { TokenBucket } from "../../runtime/token-bucket.ts";

/** Rate limit for a service with at least `LARGE_COUNT` endpoints. It is high enough: kube-proxy syncs only once a second. */
const RATE = { perSecond: 4, burst: 8 } as const;
/** A service with fewer endpoints may be resolved proportionally more often, because it costs less. */
const LARGE_COUNT = 100;
/** Interval at which all token buckets are deleted. This is cheaper than a timer for each bucket. */
const RESET_INTERVAL_MS = 10_000;

/** Limits how often the import of a large service is computed again ("resolved"). The last change is delayed, but never lost. */
export class ResolveRateLimiter implements Disposable {
  readonly #clock: Clock;
  readonly #timers: Timers<ServiceName>;
  readonly #buckets = new Map<ServiceName, TokenBucket>();
  #resetMs = 0;

  /** @param onAllowed called with the services whose wait is over */
  constructor(clock: Clock, onAllowed: (services: readonly ServiceName[]) => void) {
    this.#clock = clock;
    this.#timers = new Timers(clock, onAllowed, "now");
  }

  /** @returns false if the service has to wait; `onAllowed` is called when the wait is over */
  isAllowed(service: ServiceName): boolean {
    const nowMs = this.#clock.now();
    if (nowMs - this.#resetMs >= RESET_INTERVAL_MS) {
      this.#buckets.clear();
      this.#resetMs = nowMs;
    }
    const bucket = this.#buckets.get(service);
    const isAllowed = bucket === undefined || bucket.hasSome(nowMs);
    this.#timers.set(service, isAllowed ? undefined : bucket.nextMs);
    return isAllowed;
  }

  isWaiting(service: ServiceName): boolean {
    return this.#timers.has(service);
  }

  record(service: ServiceName, endpointCount: number): void {
    const nowMs = this.#clock.now();
    const bucket = this.#buckets.getOrInsertComputed(
      service,
      () => new TokenBucket(RATE.perSecond, RATE.burst, nowMs),
    );
    bucket.spend(nowMs, Math.min(endpointCount / LARGE_COUNT, 1));
  }

  [Symbol.dispose](): void {
    this.#timers[Symbol.dispose]();
  }
}
