import { isDeepStrictEqual } from "node:util";
import type { ServiceName } from "../../model/names.ts";
import { moreUrgent, type Priority } from "../reconcile/concurrency-limiter.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import {
  DONE,
  ReconcileOutcome,
  type ReconcileResult,
  STALE,
  type WriteRefusal,
} from "../reconcile/reconcile-result.ts";
import { WorkQueue } from "../reconcile/workqueue.ts";
import type { ServiceGoal, ServiceWriter } from "./service-writer.ts";

/** A write of a Service that has not succeeded yet. */
export interface PendingWrite {
  /** The import that has requested the write. */
  readonly service: ServiceName;
  goal: ServiceGoal;
  /** The goal of the request that awaits its response. */
  sent?: ServiceGoal | undefined;
  priority: Priority;
  hasFailed: boolean;
  refusal: WriteRefusal | undefined;
}

/**
 * Writes Services in the background, and then enqueues their import again. Admission webhooks for Services are common, and one
 * that fails with its node delays each write by up to 30 s. The EndpointSlices, which move the traffic, must not wait for that.
 */
export class ServiceWriteQueue {
  readonly queue: WorkQueue;
  readonly #context: ControllerContext;
  readonly #writer: ServiceWriter;
  readonly #imports: WorkQueue;
  /** By the key of the Service. */
  readonly #pending = new Map<string, PendingWrite>();

  constructor(context: ControllerContext, writer: ServiceWriter, imports: WorkQueue) {
    this.#context = context;
    this.#writer = writer;
    this.#imports = imports;
    this.queue = new WorkQueue({
      ...context,
      name: "derivedServices",
      hasOwnCapacity: true,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
    context.informers.services.onChange((key, _next, previous) => {
      const pending = this.#pending.get(key);
      if (pending === undefined) return;
      this.#resumeImport(pending, previous === undefined);
      if (pending.hasFailed) this.#enqueue(key, pending.priority);
    });
  }

  pending(key: string): Readonly<PendingWrite> | undefined {
    return this.#pending.get(key);
  }

  /** Replaces the goal for a Service. Repeating a goal does not shorten the back-off of a failed write. */
  request(key: string, service: ServiceName, goal: ServiceGoal, priority: Priority = "default"): void {
    const before = this.#pending.get(key);
    const isKnown = before?.sent === undefined && this.#writer.isCached(key);
    if (isKnown && !this.#writer.needsWrite(key, service, goal)) {
      this.cancel(key);
      return;
    }
    if (before === undefined)
      this.#pending.set(key, { service, goal, priority, hasFailed: false, refusal: undefined });
    else if (!isDeepStrictEqual(before.goal, goal)) Object.assign(before, { goal, priority });
    else if (before.hasFailed || moreUrgent(before.priority, priority) === before.priority) return;
    else before.priority = priority;
    this.#enqueue(key, priority);
  }

  /** A write that was already sent can still succeed. Its watch event then enqueues the import. */
  cancel(key: string): void {
    // The run without a goal ends the back-off.
    if (this.#pending.delete(key)) this.queue.add(key, { priority: "background", skipsRateLimit: true });
  }

  #enqueue(key: string, priority: Priority): void {
    this.queue.add(key, {
      priority,
      skipsRateLimit: this.#context.informers.services.get(key) === undefined,
    });
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { isLeader, informers, changes } = this.#context;
    if (!isLeader()) this.#pending.delete(key);
    const pending = this.#pending.get(key);
    if (pending === undefined) return DONE;
    if (!this.#writer.isCached(key)) return STALE;
    const { service, goal } = pending;
    const isMissing = informers.services.get(key) === undefined;
    const outcome = new ReconcileOutcome((_object, write) =>
      changes?.step(service, "write Service", write.kind === "written" ? undefined : write.message),
    );
    pending.sent = goal;
    await this.#writer.write(key, service, goal, outcome, signal);
    pending.sent = undefined;
    const result = outcome.toResult();
    pending.hasFailed = result.kind !== "done";
    if (result.kind !== "retry") pending.refusal = outcome.refusal;
    if (result.kind === "done" && this.#pending.get(key)?.goal === goal) this.#pending.delete(key);
    if (result.kind !== "done" || result.wrote) this.#resumeImport(pending, isMissing);
    return result;
  }

  /** @param isNew whether the import has waited for the creation of its Service */
  #resumeImport({ service, priority }: PendingWrite, isNew: boolean): void {
    this.#imports.add(service, { priority, continuation: isNew, skipsRateLimit: isNew });
  }
}
