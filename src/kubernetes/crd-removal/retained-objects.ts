import { DaemonError } from "../../model/errors.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { ChangeHandler, Informer } from "../informer/informer.ts";
import type { ObjectMeta } from "../objects/types.ts";
import type { RemovalResult, Retained } from "./removal-guard.ts";

interface RetainedObjectsOptions<T> {
  readonly informer: Informer<T>;
  /** Decides whether an object that is gone stays in effect. */
  readonly checkRemoval: (createdAtMs: number) => Promise<RemovalResult>;
  readonly clock: Clock;
  /** Called when a retained object is no longer in effect. */
  readonly onGone?: (key: string, cause: "deleted" | "lapsed") => void;
}

interface Missing<T> {
  readonly last: T;
  /** Absent until `checkRemoval` has found that the object was deleted together with its CRD. */
  retained?: Retained;
}

type RetainedHandler = (key: string, retained: Retained) => void;

/** Delay after a failure to read the CRD. */
const RETRY_MS = 2_000;

/**
 * Provides the objects of an informer, plus the "retained" objects: those that were deleted together with their CRD. A retained
 * object stays in effect. For example, a revoked cluster stays revoked.
 */
export class RetainedObjects<T extends { readonly meta: ObjectMeta }> implements Disposable {
  readonly #options: RetainedObjectsOptions<T>;
  readonly #missing = new Map<string, Missing<T>>();
  readonly #changeHandlers: ChangeHandler<T>[] = [];
  readonly #retainedHandlers: RetainedHandler[] = [];
  #checkTimer = new AbortController();
  #isClosed = false;

  constructor(options: RetainedObjectsOptions<T>) {
    this.#options = options;
    options.informer.onChange((key, next, previous) => this.#onInformerChange(key, next, previous));
    options.informer.onState((state) => {
      if (state === "synced") this.checkNow();
    });
  }

  /**
   * Adds a handler for changes of the objects in effect. For a retained object, the handler is called only when the retention
   * ends.
   */
  onChange(handler: ChangeHandler<T>): void {
    this.#changeHandlers.push(handler);
  }

  /** Adds a handler that is called when an object becomes retained. It is called again if the CRD returns without the object. */
  onRetained(handler: RetainedHandler): void {
    this.#retainedHandlers.push(handler);
  }

  get(key: string): T | undefined {
    return this.#options.informer.get(key) ?? this.#missing.get(key)?.last;
  }

  *values(): IterableIterator<T> {
    yield* this.#options.informer.values();
    for (const { last } of this.#missing.values()) yield last;
  }

  /** Returns the last state of a deleted object that is still in effect; undefined for any other object. */
  missing(key: string): Readonly<Missing<T>> | undefined {
    return this.#missing.get(key);
  }

  missingKeys(): Iterable<string> {
    return this.#missing.keys();
  }

  *retained(): IterableIterator<Retained> {
    for (const { retained } of this.#missing.values()) if (retained !== undefined) yield retained;
  }

  /** Must be called when the CRD has changed. */
  checkNow(): void {
    this.#checkTimer.abort();
    this.#checkTimer = new AbortController();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#checkTimer.abort();
  }

  #onInformerChange(key: string, next: T | undefined, previous: T | undefined): void {
    const last = previous ?? this.#missing.get(key)?.last;
    this.#missing.delete(key);
    if (next !== undefined) {
      for (const handler of this.#changeHandlers) handler(key, next, last);
    } else if (last !== undefined) {
      const missing = { last };
      this.#missing.set(key, missing);
      void this.#checkUntilGone(key, missing);
    }
  }

  async #checkUntilGone(key: string, missing: Missing<T>): Promise<void> {
    const { clock, onGone } = this.#options;
    const isOver = () => this.#isClosed || this.#missing.get(key) !== missing;
    while (!isOver()) {
      const { signal } = this.#checkTimer;
      const result = await this.#check(missing.last);
      if (isOver()) return;
      if (result?.kind === "deleted" || result?.kind === "lapsed") {
        this.#missing.delete(key);
        onGone?.(key, result.kind);
        for (const handler of this.#changeHandlers) handler(key, undefined, missing.last);
        return;
      }
      if (result !== undefined) {
        const hasChanged = missing.retained === undefined || hasEnd(missing.retained) !== hasEnd(result);
        missing.retained = result;
        if (hasChanged) for (const handler of this.#retainedHandlers) handler(key, result);
      }
      await clock.sleep(result?.afterMs ?? RETRY_MS, signal);
    }
  }

  /** @returns undefined if the CRD cannot be read */
  async #check({ meta }: T): Promise<RemovalResult | undefined> {
    try {
      return await this.#options.checkRemoval(meta.createdAtMs ?? 0);
    } catch (cause) {
      if (!(cause instanceof DaemonError)) throw cause;
      return undefined;
    }
  }
}

function hasEnd({ endsAtMs }: Retained): boolean {
  return endsAtMs !== undefined;
}
