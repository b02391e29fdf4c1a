import { namespaceOf, type ServiceName } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";
import { Timers } from "../../runtime/timers.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";

/** Kubernetes writes three slices for each new selector and IP family. By default, it writes 20 a second. */
const TURN_INTERVAL_MS = 500;
/** More turns would pile up while the API server or the controller manager stalls, and then take effect together. */
const MAX_OPEN_TURNS = 4;
/** After this time, an open turn no longer counts, because the API server may refuse only that Service. */
const OPEN_TURN_MS = 30_000;

/**
 * Lets derived Services get their selectors one after the other. With a new selector, the clients of Cilium and Linkerd lack the local
 * pods until Kubernetes rewrites its slice, so a backlog in kube-controller-manager would fail their requests.
 */
export class SelectorTurns implements Disposable {
  readonly #clock: Clock;
  readonly #imports: WorkQueue;
  readonly #timer: Timers<"next">;
  /** By namespace. Namespaces take turns, so that one with many services does not delay the others. */
  readonly #waiting = new Map<string, Set<ServiceName>>();
  /** When each turn began that has not ended, oldest first. */
  readonly #open = new Map<ServiceName, number>();
  #lastTurnMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, imports: WorkQueue) {
    this.#clock = clock;
    this.#imports = imports;
    this.#timer = new Timers(clock, () => this.#advance(), "now");
  }

  /** Whether a service may get its selector now. If not, it waits, and is enqueued when its turn begins. */
  request(service: ServiceName): boolean {
    if (this.#open.has(service)) return true;
    this.#waiting.getOrInsert(namespaceOf(service), new Set()).add(service);
    this.#advance();
    return this.#open.has(service);
  }

  /** Must be called once Kubernetes has written a slice for the selector, or the service no longer needs one. */
  end(service: ServiceName): void {
    const namespace = namespaceOf(service);
    const waiting = this.#waiting.get(namespace);
    if (waiting?.delete(service) && waiting.size === 0) this.#waiting.delete(namespace);
    if (this.#open.delete(service)) this.#advance();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #advance(): void {
    const [first] = this.#waiting;
    const nowMs = this.#clock.now();
    if (first !== undefined && this.#nextTurnMs() <= nowMs) {
      const [namespace, services] = first;
      const service = services.values().next().value!;
      services.delete(service);
      this.#waiting.delete(namespace);
      if (services.size > 0) this.#waiting.set(namespace, services);
      this.#open.set(service, nowMs);
      this.#lastTurnMs = nowMs;
      this.#imports.add(service);
    }
    this.#timer.set("next", this.#waiting.size > 0 ? this.#nextTurnMs() : undefined);
  }

  #nextTurnMs(): number {
    const limitingMs = [...this.#open.values()].at(-MAX_OPEN_TURNS) ?? Number.NEGATIVE_INFINITY;
    return Math.max(this.#lastTurnMs + TURN_INTERVAL_MS, limitingMs + OPEN_TURN_MS);
  }
}
