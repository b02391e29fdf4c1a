import type { MemberView } from "../../model/member.ts";
import type { ServiceName } from "../../model/names.ts";
import { importedCondition } from "../../resolve/report/imported-condition.ts";
import type { DesiredCondition } from "../objects/conditions.ts";
import { keyOf } from "../objects/resources.ts";
import type { Condition } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { Importers } from "./importers.ts";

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
    return outcomes.length === 0 ? undefined : importedCondition(outcomes);
  }

  #exportedAtMs(observed: readonly Condition[]): number {
    const ready = observed.find(({ type, status }) => type === "Ready" && status === "True");
    const nowMs = this.#context.clock.wall();
    const sinceMs = Date.parse(ready?.lastTransitionTime ?? "");
    return Number.isNaN(sinceMs) ? nowMs : sinceMs;
  }
}
