import { isProblemCode } from "../model/problems.ts";
import type { KindFacts, PolicyFacts, QueueFacts, RetainedSummary } from "../problems/facts.ts";
import type { ControllerManager } from "./controller-manager.ts";
import type { RetainedKinds } from "./crd-removal/retained-kinds.ts";
import type { Lister } from "./informer/lister.ts";
import type { WatchStats } from "./informer/watch-stats.ts";
import { resourceName } from "./objects/resources.ts";
import type { Condition, FailoverPolicyObject } from "./objects/types.ts";
import type { ApiContext } from "./reconcile/controller-context.ts";
import type { EventRecorder } from "./reconcile/event-recorder.ts";

export interface KubernetesStatus {
  readonly kinds: readonly KindStatus[];
  readonly queues: readonly QueueFacts[];
  /** Number of writes by `verb resource code`. */
  readonly writes: ReadonlyMap<string, number>;
  readonly droppedEvents: number;
}

interface KindStatus extends Pick<KindFacts, "kind" | "state" | "optional" | "objects"> {
  readonly held: RetainedSummary;
  readonly stats: WatchStats;
}

export function kubernetesStatus(
  { informers, writer }: ApiContext,
  retained: RetainedKinds,
  recorder: EventRecorder,
  controllers: ControllerManager | undefined,
): KubernetesStatus {
  return {
    kinds: informers.all.map(({ kind, state, size, stats }) => ({
      kind: resourceName(kind),
      state,
      optional: kind.optional === true,
      objects: size,
      held: retained.summaryOf(kind),
      stats,
    })),
    queues: Object.entries(controllers?.queues ?? {}).map(([name, { depth, oldestAgeMs, stats }]) => ({
      name,
      depth,
      oldestSeconds: oldestAgeMs / 1_000,
      runs: stats.runs,
      retries: stats.retries,
      refusals: stats.refusals,
    })),
    writes: writer.counts,
    droppedEvents: recorder.dropped,
  };
}

/** Counts and warnings of the FailoverPolicies, taken from their status conditions. */
export function countPolicies(policies: Lister<FailoverPolicyObject>): Required<PolicyFacts> {
  const isInEffect = ({ type, status }: Condition) => type === "InEffect" && status === "True";
  const all = [...policies.values()];
  const inEffect = all.filter(({ conditions }) => conditions.some(isInEffect)).length;
  return { inEffect, idle: all.length - inEffect, warnings: all.flatMap(warningsOf) };
}

function warningsOf({ meta, conditions }: FailoverPolicyObject): NonNullable<PolicyFacts["warnings"]> {
  const policy = `${meta.namespace}/${meta.name}`;
  return conditions.flatMap(({ type, reason, message }) =>
    (type === "Accepted" || reason === "NoServiceImport") && isProblemCode(reason)
      ? { policy, reason, message }
      : [],
  );
}
