import { isServiceName } from "../../model/names.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import type { Clock } from "../../runtime/clock.ts";
import { type KindRef, SERVICE_IMPORTS } from "../objects/resources.ts";

/** While an edit war lasts, the work queue tries the write about once a minute, and is throttled again. */
const ENDS_AFTER_MS = 120_000;
/** One controller can contest every import. A few examples are enough to find it. */
const MAX_REPORTED = 20;

/** The objects whose writes were recently throttled, because another client undoes them. */
export class EditConflicts {
  readonly #clock: Clock;
  /** By object, in the order of the last throttled write. */
  readonly #conflicts = new Map<string, { readonly warning: ClusterWarning; readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(kind: KindRef, key: string, message: string): void {
    const object = `${kind.kind} ${key}`;
    const service = kind === SERVICE_IMPORTS && isServiceName(key) && { service: key };
    this.#conflicts.delete(object);
    this.#conflicts.set(object, {
      warning: { reason: "Contested", object, message, ...service },
      atMs: this.#clock.now(),
    });
    const [oldest = ""] = this.#conflicts.keys();
    if (this.#conflicts.size > MAX_REPORTED) this.#conflicts.delete(oldest);
  }

  warnings(): readonly ClusterWarning[] {
    const sinceMs = this.#clock.now() - ENDS_AFTER_MS;
    return [...this.#conflicts.values()].filter(({ atMs }) => atMs > sinceMs).map(({ warning }) => warning);
  }
}
