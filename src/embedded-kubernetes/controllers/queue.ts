import type { Clock } from "../../runtime/clock.ts";
import { Timers } from "../../runtime/timers.ts";
import { StatusError } from "../api/status-error.ts";

/**
 * Reconciles the object with this key. It is called again after a StatusError. Any other exception is a bug, and ends the process.
 * @returns time in ms after which to reconcile again even if nothing changes
 */
type Reconcile = (key: string) => number | undefined;

interface Task {
  readonly id: string;
  readonly key: string;
  readonly reconcile: Reconcile;
}

const FIRST_RETRY_MS = 100;
const MAX_RETRY_MS = 30_000;
/** Maximum number of keys that are reconciled in one turn of the event loop. */
const KEYS_PER_TURN = 200;

/** Keys that wait to be reconciled. Each key is queued at most once per controller, so the queue needs no size limit. */
export class WorkQueue implements Disposable {
  readonly #clock: Clock;
  readonly #ready = new Map<string, Task>();
  readonly #delayed = new Map<string, Task>();
  readonly #timers: Timers<string>;
  readonly #failures = new Map<string, number>();
  #immediate: NodeJS.Immediate | undefined;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#timers = new Timers(clock, (ids) => this.#enqueueDelayed(ids), "now");
  }

  /**
   * @param name unique name of the controller
   * @returns a function that enqueues a key
   */
  register(name: string, reconcile: Reconcile): (key: string) => void {
    return (key) => this.#add({ id: `${name} ${key}`, key, reconcile });
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timers[Symbol.dispose]();
    if (this.#immediate) clearImmediate(this.#immediate);
    this.#ready.clear();
  }

  #add(task: Task): void {
    if (this.#isClosed) return;
    this.#ready.set(task.id, task);
    this.#immediate ??= setImmediate(() => this.#reconcileReady());
  }

  #reconcileReady(): void {
    this.#immediate = undefined;
    let count = 0;
    for (const task of this.#ready.values()) {
      if (count === KEYS_PER_TURN) break;
      count += 1;
      this.#ready.delete(task.id);
      this.#timers.set(task.id, undefined);
      this.#delayed.delete(task.id);
      this.#run(task);
    }
    if (this.#ready.size > 0) this.#immediate ??= setImmediate(() => this.#reconcileReady());
  }

  #run(task: Task): void {
    try {
      const requeueMs = task.reconcile(task.key);
      this.#failures.delete(task.id);
      if (requeueMs !== undefined) this.#addAfter(task, requeueMs);
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      if (isFinal(error)) this.#failures.delete(task.id);
      else this.#retry(task);
    }
  }

  #retry(task: Task): void {
    const failures = (this.#failures.get(task.id) ?? 0) + 1;
    this.#failures.set(task.id, failures);
    this.#addAfter(task, Math.min(FIRST_RETRY_MS * 2 ** (failures - 1), MAX_RETRY_MS));
  }

  #addAfter(task: Task, ms: number): void {
    this.#delayed.set(task.id, task);
    this.#timers.set(task.id, this.#clock.now() + Math.max(ms, 0));
  }

  #enqueueDelayed(ids: readonly string[]): void {
    for (const id of ids) this.#add(this.#delayed.get(id)!);
  }
}

/** Whether a retry is useless, because the namespace is terminating and accepts no new objects. */
function isFinal(error: StatusError): boolean {
  return error.status.details?.causes?.some((cause) => cause.reason === "NamespaceTerminating") ?? false;
}
