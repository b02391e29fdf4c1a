import type { MemberView } from "../../model/member.ts";
import { namespaceOf, type ServiceName } from "../../model/names.ts";
import { importedCondition } from "../../resolve/report/imported-condition.ts";
import type { DesiredCondition } from "../objects/conditions.ts";
import { keyOf } from "../objects/resources.ts";
import type { Condition } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { Importers } from "./importers.ts";

/** All reachable clusters have reported on a new export after this time, unless their imports are queued. */
const REPORTED_WITHIN_MS = 20_000;

/** Computes the condition `Imported` of ServiceExports, and enqueues those for which it may have changed. */
export class ImportedConditions {
  readonly #context: ControllerContext;
  readonly #queue: Pick<WorkQueue, "add">;
  readonly #importers: Importers;
  /** Exports that some cluster has not reported on yet, with the time at which they were published (wall clock). */
  readonly #pending = new Map<string, number>();

  constructor(context: ControllerContext, queue: Pick<WorkQueue, "add">) {
    this.#context = context;
    this.#queue = queue;
    this.#importers = new Importers(context.importReports, context.clock);
  }

  membersChanged(members: readonly MemberView[]): void {
    const { isAll, namespaces, exportedAfterMs } = this.#importers.update(members);
    const enqueue = (key: string) => this.#queue.add(key, { priority: "background" });
    for (const [key, exportedAtMs] of this.#pending) if (exportedAtMs > exportedAfterMs) enqueue(key);
    if (!isAll && namespaces.size === 0) return;
    for (const { meta } of this.#context.informers.exports.values())
      if (isAll || namespaces.has(meta.namespace)) enqueue(keyOf(meta));
  }

  clear(key: string): void {
    this.#pending.delete(key);
  }

  /**
   * @param observed conditions of the ServiceExport
   * @returns undefined if the members are not known yet
   */
  next(service: ServiceName, observed: readonly Condition[]): DesiredCondition | undefined {
    const before = observed.find(({ type }) => type === "Imported");
    // After a restart or a join, wait for all reports, so that each status is written once at most.
    const hasResult = before !== undefined && before.reason !== "Pending" && before.reason !== "NotExported";
    if (hasResult && !this.#importers.isSettled) return before;
    const exportedAtMs = this.#exportedAtMs(observed);
    const outcomes = this.#importers.outcomesOf(service, exportedAtMs);
    if (outcomes.some(({ kind }) => kind === "pending")) this.#pending.set(service, exportedAtMs);
    else this.#pending.delete(service);
    if (outcomes.length === 0) return undefined;
    const wanted = importedCondition(outcomes);
    const isStillPending = before?.reason === "Pending" && wanted.reason === "Pending";
    return isStillPending && this.#expectsReports(service, exportedAtMs) ? before : wanted;
  }

  /** Whether more reports are about to arrive. Writing the condition for each would cost a write per cluster and export. */
  #expectsReports(service: ServiceName, exportedAtMs: number): boolean {
    const afterMs = exportedAtMs + REPORTED_WITHIN_MS - this.#context.clock.wall();
    if (afterMs > 0) this.#queue.add(service, { afterMs, priority: "background" });
    return afterMs > 0 || this.#importers.hasQueued(namespaceOf(service));
  }

  #exportedAtMs(observed: readonly Condition[]): number {
    const ready = observed.find(({ type, status }) => type === "Ready" && status === "True");
    const nowMs = this.#context.clock.wall();
    const sinceMs = Date.parse(ready?.lastTransitionTime ?? "");
    return Number.isNaN(sinceMs) ? nowMs : sinceMs;
  }
}
