import { isProblemCode, type ProblemCode } from "../model/problems.ts";
import type { ControllerManager } from "./controller-manager.ts";
import type { RetainedKinds, RetainedSummary } from "./crd-removal/retained-kinds.ts";
import type { InformerState, Lister } from "./informer/lister.ts";
import type { WatchStats } from "./informer/watch-stats.ts";
import { resourceName } from "./objects/resources.ts";
import type { Condition, FailoverPolicyObject } from "./objects/types.ts";
import type { ApiContext } from "./reconcile/controller-context.ts";
import type { EventRecorder } from "./reconcile/event-recorder.ts";

export interface KubernetesStatus {
  readonly kinds: readonly KindStatus[];
  readonly queues: readonly QueueStatus[];
  /** Number of writes by `verb resource code`. */
  readonly writes: ReadonlyMap<string, number>;
  readonly droppedEvents: number;
}

interface KindStatus {
  readonly kind: string;
  readonly state: InformerState;
  /** Whether the daemon works without this kind. */
  readonly optional: boolean;
  readonly objects: number;
  /** Objects that were deleted together with their CRD, and that the daemon still uses. */
  readonly held: RetainedSummary;
  readonly stats: WatchStats;
}

interface QueueStatus {
  readonly name: string;
  readonly depth: number;
  readonly oldestAgeMs: number;
  readonly runs: number;
  readonly retries: number;
  readonly refusals: number;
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
      oldestAgeMs,
      ...stats,
    })),
    writes: writer.counts,
    droppedEvents: recorder.dropped,
  };
}

/** Counts and warnings of the FailoverPolicies, taken from their status conditions. */
export interface PolicyCounts {
  /** Policies that apply to at least one service. */
  readonly inEffect: number;
  readonly idle: number;
  /** Why a policy is rejected, or which part of it has no effect. */
  readonly warnings: readonly PolicyWarning[];
}

interface PolicyWarning {
  /** `<namespace>/<name>` */
  readonly policy: string;
  readonly reason: ProblemCode;
  readonly message: string;
}

export function countPolicies(policies: Lister<FailoverPolicyObject>): PolicyCounts {
  const isInEffect = ({ type, status }: Condition) => type === "InEffect" && status === "True";
  const all = [...policies.values()];
  const inEffect = all.filter(({ conditions }) => conditions.some(isInEffect)).length;
  return { inEffect, idle: all.length - inEffect, warnings: all.flatMap(warningsOf) };
}

function warningsOf({
  meta: { namespace, name },
  conditions,
}: FailoverPolicyObject): readonly PolicyWarning[] {
  return conditions.flatMap(({ type, reason, message }) =>
    type === "Accepted" && isProblemCode(reason) ? { policy: `${namespace}/${name}`, reason, message } : [],
  );
}
