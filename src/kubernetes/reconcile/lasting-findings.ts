import type { ServiceName } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";

/** Delays the report of a finding until a Service has had it for some time without a break. */
export class LastingFindings {
  readonly #clock: Clock;
  readonly #delayMs: number;
  /** When each finding is reported (monotonic). */
  readonly #dueMs = new Map<ServiceName, ReadonlyMap<string, number>>();

  constructor(clock: Clock, delayMs: number) {
    this.#clock = clock;
    this.#delayMs = delayMs;
  }

  /**
   * Replaces the findings of a Service.
   * @returns when the next one is due (monotonic); Infinity if none is waiting
   */
  record(service: ServiceName, findings: Iterable<string>): number {
    const nowMs = this.#clock.now();
    const before = this.#dueMs.get(service);
    const after = new Map(Array.from(findings, (each) => [each, before?.get(each) ?? nowMs + this.#delayMs]));
    if (after.size === 0) this.#dueMs.delete(service);
    else this.#dueMs.set(service, after);
    return after.values().reduce((next, dueMs) => (dueMs > nowMs ? Math.min(next, dueMs) : next), Infinity);
  }

  forget(service: ServiceName): void {
    this.#dueMs.delete(service);
  }

  /** When the oldest finding of a Service is or was due (monotonic); Infinity without findings. */
  firstDueMs(service: ServiceName): number {
    return (
      this.#dueMs
        .get(service)
        ?.values()
        .reduce((a, b) => Math.min(a, b)) ?? Infinity
    );
  }

  isDue(service: ServiceName, finding: string): boolean {
    return this.#clock.now() >= (this.#dueMs.get(service)?.get(finding) ?? Infinity);
  }
}
