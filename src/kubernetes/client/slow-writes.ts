import type { Clock } from "../../runtime/clock.ts";
import type { HealthMonitor } from "./api-health.ts";

interface SlowWritesOptions {
  readonly clock: Clock;
  readonly health: HealthMonitor;
  /** How long a write may take before the first probe, and the interval between probes. */
  readonly slowMs: number;
}

interface SlowWrite {
  readonly startedMs: number;
  readonly abort: (waitedMs: number) => void;
}

/**
 * Distinguishes a write that an admission webhook delays from a write to a failed server. A slow write is reported to
 * the `HealthMonitor`, which then probes the server. If the probe fails, the write is aborted.
 */
export class SlowWrites {
  readonly #options: SlowWritesOptions;
  readonly #slowWrites = new Set<SlowWrite>();

  constructor(options: SlowWritesOptions) {
    this.#options = options;
  }

  /**
   * @param request describes the request in the log
   * @returns must be disposed of when the request has ended
   */
  watch(request: string, abort: SlowWrite["abort"]): Disposable {
    const { clock, health, slowMs } = this.#options;
    const write = { startedMs: clock.now(), abort };
    const probe = (): void => {
      timer = clock.setTimer(slowMs, probe);
      this.#slowWrites.add(write);
      if (health.isDown) this.#abort(write);
      else health.failed(`${request}: no response for ${this.#waitedMs(write)} ms`);
    };
    let timer = clock.setTimer(slowMs, probe);
    return {
      [Symbol.dispose]: () => {
        timer[Symbol.dispose]();
        this.#slowWrites.delete(write);
      },
    };
  }

  /** Aborts all slow writes. Must be called when a probe has failed. */
  abort(): void {
    for (const write of this.#slowWrites) this.#abort(write);
  }

  #abort(write: SlowWrite): void {
    write.abort(this.#waitedMs(write));
  }

  #waitedMs({ startedMs }: SlowWrite): number {
    return Math.round(this.#options.clock.now() - startedMs);
  }
}
