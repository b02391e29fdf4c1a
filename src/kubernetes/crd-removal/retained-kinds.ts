import type { RetainedSummary } from "../../problems/facts.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { Crds } from "../informer/crds.ts";
import type { Informers } from "../informer/informers.ts";
import { CLUSTERSET_MEMBERS, FAILOVER_POLICIES, type KindRef } from "../objects/resources.ts";
import type { ClusterSetMemberObject, FailoverPolicyObject } from "../objects/types.ts";
import type { GroupedLog } from "../reconcile/grouped-log.ts";
import { CHECK_MS, RemovalGuard, type RemovalResult, type Retained, removalCause } from "./removal-guard.ts";
import { RetainedObjects } from "./retained-objects.ts";

interface RetainedKindsOptions {
  readonly informers: Informers;
  readonly crds: Crds;
  readonly clock: Clock;
  readonly groupedLog: GroupedLog;
}

/** Keeps ClusterSetMembers and FailoverPolicies in effect ("retains" them) after they were deleted together with their CRD. */
export class RetainedKinds implements Disposable {
  readonly members: RetainedObjects<ClusterSetMemberObject>;
  readonly policies: RetainedObjects<FailoverPolicyObject>;

  constructor(options: RetainedKindsOptions) {
    this.members = retainMembers(options);
    this.policies = retainPolicies(options);
    options.informers.crds.onChange(() => {
      this.members.checkNow();
      this.policies.checkNow();
    });
  }

  summaryOf(kind: KindRef): RetainedSummary {
    if (kind === CLUSTERSET_MEMBERS) return { ...summarize([...this.members.retained()]), remade: true };
    return kind === FAILOVER_POLICIES ? summarize([...this.policies.retained()]) : { count: 0 };
  }

  [Symbol.dispose](): void {
    this.members[Symbol.dispose]();
    this.policies[Symbol.dispose]();
  }
}

function summarize(retained: readonly Retained[]): RetainedSummary {
  const ends = retained.flatMap(({ endsAtMs }) => endsAtMs ?? []).filter(Number.isFinite);
  return { count: retained.length, ...(ends.length > 0 && { endsAtMs: Math.min(...ends) }) };
}

/** Retains ClusterSetMembers without a time limit, because the daemon creates them again. */
function retainMembers({ informers, crds, clock, groupedLog }: RetainedKindsOptions) {
  const informer = informers.members;
  async function checkRemoval(createdAtMs: number): Promise<RemovalResult> {
    const cause = removalCause(await crds.readState(CLUSTERSET_MEMBERS), informer.state, createdAtMs);
    if (cause === "deleted") return { kind: "deleted" };
    const isInstalled = cause === "kindReplaced";
    return {
      kind: "retained",
      afterMs: CHECK_MS,
      ...(isInstalled && { endsAtMs: Number.POSITIVE_INFINITY }),
    };
  }
  const members = new RetainedObjects({ informer, checkRemoval, clock });
  members.onRetained((cluster, { endsAtMs }) => {
    if (endsAtMs === undefined)
      groupedLog.log("warn", "ClusterSetMember CRD deleted; the members' specs stay in effect", cluster);
  });
  return members;
}

function retainPolicies({ informers, crds, clock, groupedLog }: RetainedKindsOptions) {
  const informer = informers.policies;
  const guard = new RemovalGuard(crds, informer, clock);
  const policies = new RetainedObjects({
    informer,
    checkRemoval: (createdAtMs) => guard.check(createdAtMs),
    clock,
    onGone: (key, cause) => {
      if (cause === "deleted") groupedLog.log("info", "FailoverPolicies deleted", key);
      else
        groupedLog.log(
          "warn",
          "FailoverPolicies no longer in effect: not created again after their CRD",
          key,
        );
    },
  });
  policies.onRetained((key, { endsAtMs }) => {
    const message =
      endsAtMs === undefined
        ? "FailoverPolicy CRD deleted; the policies stay in effect"
        : "FailoverPolicy CRD installed without its policies: apply them again to keep them";
    groupedLog.log("warn", message, key);
  });
  return policies;
}
