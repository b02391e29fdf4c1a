import type { Clock } from "../../runtime/clock.ts";
import type { Random } from "../../runtime/random.ts";
import { backoffMs } from "../client/backoff.ts";
import { Pacer } from "./pacer.ts";
import type { WatchLimits } from "./watch-limits.ts";

/**
 * - `required`: no watch can run without this list.
 * - `away`: an outage has ended, during which etcd may have been restored.
 * - `periodic`: the list finds events that the watch has missed.
 */
export type ListCause = "required" | "away" | "periodic";

/** Pauses between the lists after outages that follow each other. Lists would keep an overloaded server from recovering. */
const OUTAGE_PAUSES = { initialMs: 10_000, maxMs: 60_000 };

/** Decides when an informer lists all objects of its kind. */
export class ListSchedule {
  isRequired = true;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #limits: WatchLimits;
  readonly #outages = new Pacer(OUTAGE_PAUSES);
  /** When each list is due (monotonic). */
  readonly #dueMs = { away: Number.POSITIVE_INFINITY, periodic: Number.POSITIVE_INFINITY };
  #failures = 0;

  constructor(clock: Clock, random: Random, limits: WatchLimits) {
    this.#clock = clock;
    this.#random = random;
    this.#limits = limits;
  }

  /** The next list for which a watch must stop. */
  get next(): { readonly cause: "away" | "periodic"; readonly inMs: number } {
    const nowMs = this.#clock.now();
    const cause = this.#dueMs.away <= Math.max(this.#dueMs.periodic, nowMs) ? "away" : "periodic";
    return { cause, inMs: this.#dueMs[cause] - nowMs };
  }

  /** Returns the list that is due now. The caller must run it. */
  take(): ListCause | undefined {
    const { cause, inMs } = this.next;
    if (!this.isRequired && inMs > 0) return undefined;
    const taken = this.isRequired ? "required" : cause;
    this.isRequired = false;
    if (taken !== "periodic" && Number.isFinite(this.#dueMs.away)) {
      this.#dueMs.away = Number.POSITIVE_INFINITY;
      if (this.#failures === 0) this.#outages.record(this.#clock.now());
    }
    return taken;
  }

  outageEnded(): void {
    if (!Number.isFinite(this.#dueMs.away))
      this.#dueMs.away = Math.max(this.#outages.nextMs, this.#clock.now());
  }

  listed(): void {
    this.#failures = 0;
    this.#schedulePeriodic();
  }

  failed(cause: "away" | "periodic", retryAfterMs = 0): void {
    this.#schedulePeriodic();
    if (cause === "periodic") return;
    const { initialBackoffMs: initialMs, maxBackoffMs: maxMs } = this.#limits;
    const delayMs = backoffMs(this.#failures, { initialMs, maxMs }, this.#random);
    this.#dueMs.away = this.#clock.now() + Math.max(delayMs, retryAfterMs);
    this.#failures += 1;
  }

  /** The interval varies by 10 %, so that the lists of different kinds do not coincide. */
  #schedulePeriodic(): void {
    this.#dueMs.periodic = this.#clock.now() + this.#limits.relistMs * (0.9 + 0.2 * this.#random());
  }
}
