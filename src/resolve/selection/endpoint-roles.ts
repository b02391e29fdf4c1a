import type { ActiveTier, FailoverRules, TierState } from "../../model/failover.ts";
import type {
  Eligibility,
  EndpointRole,
  ImportedCluster,
  ImportedEndpoint,
  PolicyTier,
} from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import { hasFailed, isEligible } from "./cluster-eligibility.ts";
import type { EndpointPool } from "./port-groups.ts";
import { findHeld } from "./small-shares.ts";
import { activePassiveLoads, spillLoads, type TierLoad } from "./tier-loads.ts";
import { pickSome } from "./weighted-sample.ts";

/** A cluster that exports the service, with everything that decides whether its endpoints are used. */
export interface Candidate {
  readonly imported: ImportedCluster;
  readonly eligibility: Eligibility;
  /** The tier (preference level) of the cluster in the failover policy. Undefined if no tier matches the cluster. */
  readonly policyTier: PolicyTier | undefined;
  /** A cluster with weight 0 is used only if no other is left. */
  readonly weight: number;
}

export interface RoleContext {
  readonly rules: FailoverRules;
  readonly importer: ClusterId;
  readonly service: ServiceName;
  /** Whether no other cluster is reachable. */
  readonly isAlone: boolean;
  /** Whether endpoints may be held in reserve because they would receive far more than their share: see {@link findHeld}. */
  readonly mayHold?: boolean;
}

/** What the ready endpoints of one cluster are used for. */
export interface PoolRoles {
  readonly chosen: "all" | "none" | ReadonlySet<ImportedEndpoint>;
  /** Role of the ready endpoints that are not chosen for traffic. Undefined if all of them are chosen, or if no cluster's are. */
  readonly unchosenRole: EndpointRole | undefined;
  /** Role of the ready endpoints that do not respond ({@link EndpointPool.leftOut}). */
  readonly leftOut: EndpointRole;
}

export interface RoleAssignment {
  /** One item for each candidate, in the same order. */
  readonly roles: readonly PoolRoles[];
  readonly tiers: readonly TierState[];
  readonly active: ActiveTier;
}

/** Groups of clusters that are used only after all tiers, in order of preference. The values are their titles in reports. */
const FALLBACKS = {
  weightless: "weight 0",
  recovering: "recent failures",
  draining: "draining",
  maintenance: "in maintenance",
  unreachable: "unreachable",
  unresponsive: "endpoints do not respond",
} as const;
type FallbackKind = keyof typeof FALLBACKS;
const FALLBACK_KINDS = Object.keys(FALLBACKS) as readonly FallbackKind[];

/** Clusters with the same preference. */
interface Group {
  readonly kind: "tier" | FallbackKind;
  /** Index of the tier. */
  readonly index: number;
  readonly title: string;
  /** Indexes of candidates. */
  readonly members: number[];
}

/**
 * Chooses the ready endpoints that receive traffic, and gives the other ready endpoints an {@link EndpointRole}. If any cluster
 * in a tier has a ready endpoint, at least one endpoint is chosen, even if that cluster is unreachable or in maintenance.
 * @param pools the endpoints of each candidate for one group of ports, in the order of the candidates
 */
export function assignRoles(
  pools: readonly (EndpointPool | undefined)[],
  candidates: readonly Candidate[],
  context: RoleContext,
): RoleAssignment {
  return new RoleAssigner(pools, candidates, context).assign();
}

class RoleAssigner {
  readonly #pools: readonly (EndpointPool | undefined)[];
  readonly #candidates: readonly Candidate[];
  readonly #context: RoleContext;
  /** Chosen endpoints by index of the candidate. */
  readonly #chosen = new Map<number, Exclude<PoolRoles["chosen"], "none">>();
  /** Part of all traffic that each candidate should receive, by its index. */
  readonly #meantRatios = new Map<number, number>();
  /** Indexes of the candidates whose share is too small for their endpoints. */
  readonly #held = new Set<number>();

  constructor(
    pools: readonly (EndpointPool | undefined)[],
    candidates: readonly Candidate[],
    context: RoleContext,
  ) {
    this.#pools = pools;
    this.#candidates = candidates;
    this.#context = context;
  }

  assign(): RoleAssignment {
    const tiers = this.#groupBy(() => "tier");
    const fallbacks = this.#groupBy(fallbackKindOf);
    const loads = this.#calculateLoads(tiers);
    const firstAt = loads.findIndex(({ loadRatio }) => loadRatio > 0);
    let active: ActiveTier = { kind: "none" };
    if (firstAt >= 0) {
      this.#chooseByLoad(tiers, loads, firstAt);
      const { index, title } = tiers.find(({ members }) => members.some((at) => this.#chosen.has(at)))!;
      active = { kind: "tier", index, title };
    } else {
      const lastResort = fallbacks.find(({ members }) => members.some((at) => this.#readyOf(at).length > 0));
      for (const at of lastResort?.members ?? []) this.#chosen.set(at, "all");
      if (lastResort !== undefined) active = { kind: "lastResort", title: lastResort.title };
    }
    const roles = this.#assignRoles([...tiers, ...fallbacks]);
    return { roles, tiers: tiers.map((tier, at) => this.#describeTier(tier, loads[at]!, roles)), active };
  }

  #readyOf(at: number): readonly ImportedEndpoint[] {
    return this.#pools[at]?.ready ?? [];
  }

  #countChosen(at: number): number {
    const chosen = this.#chosen.get(at);
    if (chosen === undefined) return 0;
    return chosen === "all" ? this.#readyOf(at).length : chosen.size;
  }

  /** Groups clusters of the same kind and tier, in order of preference. */
  #groupBy(kindOf: (candidate: Candidate) => Group["kind"] | undefined): readonly Group[] {
    const groups = new Map<string, Group>();
    this.#candidates.forEach((candidate, at) => {
      const kind = kindOf(candidate);
      const { policyTier } = candidate;
      if (kind === undefined || policyTier === undefined || this.#pools[at] === undefined) return;
      // Ignore the tiers of unreachable clusters, and likewise of unresponsive ones: it is not known which of them still work.
      const index = kind === "unreachable" || kind === "unresponsive" ? 0 : policyTier.index;
      const title = kind === "tier" ? policyTier.title : FALLBACKS[kind];
      groups.getOrInsert(`${kind} ${index}`, { kind, index, title, members: [] }).members.push(at);
    });
    const rankOf = ({ kind }: Group) => (kind === "tier" ? 0 : FALLBACK_KINDS.indexOf(kind));
    return [...groups.values()].sort((a, b) => rankOf(a) - rankOf(b) || a.index - b.index);
  }

  #calculateLoads(tiers: readonly Group[]): readonly TierLoad[] {
    const { rules } = this.#context;
    const sums = tiers.map(({ members }) => {
      const sum = { total: 0, ready: 0, count: 0 };
      for (const at of members) {
        const candidate = this.#candidates[at]!;
        if (!isExpected(candidate)) continue;
        const { ready, total } = this.#countPods(at);
        sum.total += candidate.weight * total;
        if (!isUsable(candidate)) continue;
        sum.ready += candidate.weight * ready;
        sum.count += ready;
      }
      return sum;
    });
    // If no tier reaches minReady, ignore minReady: some traffic is better than none.
    const minReady = sums.some(({ count }) => count >= rules.minReady) ? rules.minReady : 0;
    const healths = sums.map(({ total, ready, count }) => ({ total, ready, isEnough: count >= minReady }));
    return rules.mode === "spill" ? spillLoads(healths, rules) : activePassiveLoads(healths);
  }

  /** Counts the endpoints of a cluster. If these are external addresses, the pods behind them are counted instead. */
  #countPods(at: number): { readonly ready: number; readonly total: number } {
    const { ready, total } = this.#pools[at]!;
    const { backingPods } = this.#candidates[at]!.imported;
    return backingPods !== undefined && ready.length > 0 ? backingPods : { ready: ready.length, total };
  }

  /**
   * Chooses endpoints so that each tier gets its share of the traffic (`loadRatio`). kube-proxy sends each endpoint the same
   * traffic, so the number of chosen endpoints sets the share. In the first tier with a share, all endpoints are chosen, or fewer
   * if cluster weights differ. For each later tier, that number is scaled by the ratio of the two shares.
   */
  #chooseByLoad(tiers: readonly Group[], loads: readonly TierLoad[], firstAt: number): void {
    const first = this.#usedMembers(tiers[firstAt]!, loads[firstAt]!);
    this.#chooseByWeight(first);
    // A later tier has one share for all its clusters, because it gets one sample of their endpoints.
    const sharers: (readonly number[])[] = this.#divideLoad(first, loads[firstAt]!).map((at) => [at]);
    const firstCount = first.reduce((sum, at) => sum + this.#countChosen(at), 0);
    tiers.forEach((tier, position) => {
      const load = loads[position]!;
      if (position <= firstAt || load.loadRatio === 0) return;
      const count = Math.max(1, Math.round((firstCount * load.loadRatio) / loads[firstAt]!.loadRatio));
      const members = this.#usedMembers(tier, load);
      this.#chooseSome(members, count);
      sharers.push(this.#divideLoad(members, load));
    });
    // In panic mode, the endpoints that would take over may be dead.
    if (this.#context.mayHold && !loads.some(({ panic, loadRatio }) => panic && loadRatio > 0))
      this.#holdSmallShares(sharers);
  }

  /**
   * Divides the share of a tier among its clusters, by weight and ready pods.
   * @returns the clusters that get a part
   */
  #divideLoad(members: readonly number[], { loadRatio }: TierLoad): readonly number[] {
    const sizeOf = (at: number) => this.#candidates[at]!.weight * this.#countPods(at).ready;
    const withReadyEndpoints = members.filter((at) => sizeOf(at) > 0);
    const total = withReadyEndpoints.reduce((sum, at) => sum + sizeOf(at), 0);
    for (const at of withReadyEndpoints) this.#meantRatios.set(at, (loadRatio * sizeOf(at)) / total);
    return withReadyEndpoints;
  }

  /** @param sharers the clusters of each share */
  #holdSmallShares(sharers: readonly (readonly number[])[]): void {
    const shares = sharers.map((members) => ({
      members,
      meantRatio: members.reduce((sum, at) => sum + this.#meantRatios.get(at)!, 0),
      chosen: members.reduce((sum, at) => sum + this.#countChosen(at), 0),
      mayBeReserve: members.every((at) => mayBeReserve(this.#candidates[at]!, this.#context.rules)),
    }));
    for (const at of findHeld(shares).flatMap(({ members }) => members)) {
      this.#chosen.delete(at);
      this.#held.add(at);
    }
  }

  /**
   * Returns the clusters of a tier that may receive traffic. If too few endpoints are ready ({@link TierLoad.panic}), the result
   * includes clusters that are unreachable, unresponsive or failed recently. With `onIsolation: PreferLocal`, unreachable
   * clusters stay excluded while no other cluster is reachable.
   */
  #usedMembers({ members }: Group, { panic }: TierLoad): readonly number[] {
    const { isAlone, rules } = this.#context;
    const skipsUnreachable = isAlone && rules.onIsolation === "preferLocal";
    return members.filter((at) => {
      const candidate = this.#candidates[at]!;
      if (isUsable(candidate)) return true;
      return (
        panic && isExpected(candidate) && !(skipsUnreachable && candidate.eligibility.kind === "unreachable")
      );
    });
  }

  /** Chooses all endpoints of the cluster with the highest weight, and fewer of the others, in proportion to their weights. */
  #chooseByWeight(members: readonly number[]): void {
    const withReadyEndpoints = members.filter((at) => this.#readyOf(at).length > 0);
    const highest = Math.max(0, ...withReadyEndpoints.map((at) => this.#candidates[at]!.weight));
    for (const at of withReadyEndpoints) {
      const ratio = this.#candidates[at]!.weight / highest;
      this.#chooseSome([at], Math.max(1, Math.round(this.#readyOf(at).length * ratio)));
    }
  }

  /** Chooses `count` endpoints of all `members` together, by weight. */
  #chooseSome(members: readonly number[], count: number): void {
    const withReadyEndpoints = members.filter((at) => this.#readyOf(at).length > 0);
    if (count >= withReadyEndpoints.reduce((sum, at) => sum + this.#readyOf(at).length, 0)) {
      for (const at of withReadyEndpoints) this.#chosen.set(at, "all");
      return;
    }
    const { importer, service } = this.#context;
    const pool = withReadyEndpoints.flatMap((at) =>
      this.#readyOf(at).map((item) => {
        return { at, item, address: item.endpoint.address, weight: this.#candidates[at]!.weight };
      }),
    );
    const picked = Map.groupBy(pickSome(pool, count, importer, service), ({ at }) => at);
    for (const [at, some] of picked) {
      const isAll = some.length === this.#readyOf(at).length;
      this.#chosen.set(at, isAll ? "all" : new Set(some.map(({ item }) => item)));
    }
  }

  #assignRoles(groups: readonly Group[]): readonly PoolRoles[] {
    const reserve = this.#findReserve(groups);
    return this.#candidates.map((candidate, at) => {
      const chosen = this.#chosen.get(at) ?? "none";
      const nothingIsChosen = this.#chosen.size === 0 && candidate.policyTier !== undefined;
      const hasUnchosen = chosen !== "all" && this.#pools[at] !== undefined && !nothingIsChosen;
      const unchosenRole = hasUnchosen
        ? demotionOf(candidate, reserve.includes(at), this.#context.rules)
        : undefined;
      // Unresponsive endpoints become a last resort only if there are no healthy reserve endpoints. EndpointSlices mark both
      // kinds as terminating (see endpoint-conditions.ts), so kube-proxy could not prefer the healthy ones.
      const unresponsiveMayServe = chosen !== "none" && reserve.length === 0;
      const leftOut =
        unchosenRole === "removed" ? unchosenRole : unresponsiveMayServe ? "lastResort" : "idle";
      return { chosen, unchosenRole, leftOut };
    });
  }

  /** Finds the clusters that take over if all chosen endpoints fail: the first group with ready endpoints that are not chosen. */
  #findReserve(groups: readonly Group[]): readonly number[] {
    for (const { kind, members } of groups) {
      if (kind === "maintenance") continue;
      const reserve = members.filter((at) => {
        const candidate = this.#candidates[at]!;
        if (kind === "tier" && !isUsable(candidate)) return false;
        if ((kind === "tier" || kind === "weightless") && !mayBeReserve(candidate, this.#context.rules))
          return false;
        return this.#countChosen(at) < this.#readyOf(at).length;
      });
      if (reserve.length > 0) return reserve;
    }
    return [];
  }

  #describeTier(
    { index, title, members }: Group,
    { loadRatio, panic }: TierLoad,
    roles: readonly PoolRoles[],
  ): TierState {
    const chosenCount = roles.reduce((sum, _, at) => sum + this.#countChosen(at), 0);
    const clusters = members.map((at) => {
      const { imported, weight } = this.#candidates[at]!;
      const { total, ready, leftOut, onDownNodes } = this.#pools[at]!;
      const chosen = this.#countChosen(at);
      const meantRatio = this.#meantRatios.get(at);
      return {
        cluster: imported.cluster,
        total,
        ready: ready.length,
        weight,
        chosen,
        ...(meantRatio !== undefined && { meantRatio }),
        ...(this.#held.has(at) && { isHeld: true as const }),
        reachedRatio: chosenCount === 0 ? 0 : chosen / chosenCount,
        leftOut: leftOut.length,
        ...(onDownNodes > 0 && { onDownNodes }),
        reserve: roles[at]!.unchosenRole === "reserve" ? ready.length - chosen : 0,
      };
    });
    const reachedRatio = clusters.reduce((sum, each) => sum + each.reachedRatio, 0);
    return { index, title, clusters, loadRatio, reachedRatio, panic };
  }
}

function fallbackKindOf({ eligibility, weight }: Candidate): FallbackKind | undefined {
  if (isEligible(eligibility)) return weight === 0 ? "weightless" : undefined;
  return eligibility.kind === "expired" ? "unreachable" : eligibility.kind;
}

/** Whether the cluster may receive traffic in normal operation. */
export function isUsable({ eligibility, weight }: Candidate): boolean {
  return isEligible(eligibility) && weight > 0;
}

/** Whether the cluster is a better choice than endpoints whose nodes are down: it may be used, and is not known to have failed. */
export function mayTakeOver({ eligibility, policyTier }: Candidate): boolean {
  return policyTier !== undefined && !hasFailed(eligibility);
}

/**
 * Whether the cluster's endpoints count in the total of its tier. A cluster that is out of use on purpose, or has been
 * unreachable for too long (`expired`), must not make its tier look unhealthy.
 */
function isExpected({ eligibility: { kind }, weight }: Candidate): boolean {
  return weight > 0 && kind !== "draining" && kind !== "maintenance" && kind !== "expired";
}

function mayBeReserve({ imported }: Candidate, { reserve }: FailoverRules): boolean {
  return reserve.from !== "none" && (reserve.clusters?.includes(imported.cluster) ?? true);
}

function demotionOf(candidate: Candidate, isNext: boolean, rules: FailoverRules): EndpointRole {
  const { eligibility, policyTier } = candidate;
  if (policyTier === undefined || eligibility.kind === "maintenance") return "idle";
  if (eligibility.kind === "expired") return "removed";
  if (rules.reserve.from === "nextTier" && !isNext) return "idle";
  if (!isEligible(eligibility)) return "lastResort";
  return mayBeReserve(candidate, rules) ? "reserve" : "idle";
}
