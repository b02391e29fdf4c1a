import {
  DEFAULT_WEIGHT,
  type Failover,
  type FailoverRules,
  type FailoverSource,
} from "../../model/failover.ts";
import type {
  Demotion,
  EndpointRole,
  ImportedCluster,
  ImportedEndpoint,
} from "../../model/imported-service.ts";
import type { IpFamily, ServiceType } from "../../model/record.ts";
import { isEligible } from "../selection/cluster-eligibility.ts";
import type { EffectivePolicy } from "../selection/effective-policy.ts";
import { routeWithinNode } from "../selection/node-local.ts";
import type { Candidate } from "../selection/plan.ts";
import { type PlanContext, planTraffic } from "../selection/plan-traffic.ts";
import { isOnDownNode } from "../selection/port-groups.ts";
import { assignRoles, type RoleAssignment, type SampleContext } from "./endpoint-roles.ts";
import { selectHeadless } from "./select-headless.ts";

interface SelectionContext extends EffectivePolicy, PlanContext, SampleContext {
  /** Families of the import's ClusterSet IPs. */
  readonly ipFamilies: readonly IpFamily[];
}

export interface Selection {
  /** In the order of the candidates. */
  readonly clusters: readonly ImportedCluster[];
  /** Absent if no policy applies, and no cluster has a weight, a restriction or recent failures. */
  readonly failover?: Failover;
}

/** Plans the traffic, and records in each cluster what its endpoints are used for. Their reported conditions are not changed. */
export function selectEndpoints(candidates: readonly Candidate[], context: SelectionContext): Selection {
  const { source, rules, type } = context;
  const isPlain = source.kind === "members" && candidates.every(isPlainCandidate);
  const endpoints = candidates.map(({ imported }) => imported.endpoints);
  const isServing = candidates.every(({ eligibility }) => eligibility.kind === "serving");
  if (isPlain && isServing && !endpoints.some((each) => each.some(isOnDownNode)))
    return { clusters: candidates.map(({ imported }) => imported) };
  // Without a policy, every ready endpoint is used (KEP-1645). DNS has no reserve for a headless service.
  const sampling = { ...context, dropsSmallShares: source.kind !== "members" && type === "ClusterSetIP" };
  const groups = planTraffic(candidates, context).map((plan) => assignRoles(plan, sampling));
  const clusters = candidates.map((candidate, at) => {
    const { imported, eligibility, policyTier, weight } = candidate;
    const selected =
      type === "Headless" ? selectHeadless(imported, at, groups, rules.dns) : demote(imported, at, groups);
    return {
      // With `internalTrafficPolicy: Local`, the local endpoints always stay in use: no other cluster can replace them.
      ...(context.isNodeLocal && imported.own ? imported : selected),
      ...(eligibility.kind !== "serving" && { eligibility }),
      ...(!isPlain && { policyTier, weight }),
    };
  });
  return isPlain ? { clusters } : { clusters, failover: describeFailover(candidates, groups, context) };
}

function isPlainCandidate({ eligibility: { kind }, weight }: Candidate): boolean {
  return (kind === "serving" || kind === "unreachable" || kind === "expired") && weight === DEFAULT_WEIGHT;
}

/** Some endpoints of a cluster, and their own demotions. A demotion makes an endpoint a fallback, or takes it out of use. */
interface DemotedPart {
  readonly endpoints: readonly ImportedEndpoint[];
  readonly demotions: readonly Demotion[];
}

function demote(imported: ImportedCluster, at: number, groups: readonly RoleAssignment[]): ImportedCluster {
  const demotions: Demotion[] = [];
  const parts: DemotedPart[] = [];
  for (const { plan, roles } of groups) {
    const { family, ports } = plan;
    const { pool } = plan.clusters[at]!;
    if (pool === undefined) continue;
    const { chosen, unchosenRole, leftOut } = roles[at]!;
    const forPorts = (role: EndpointRole) => ports.map((port): Demotion => ({ role, family, port }));
    if (unchosenRole !== undefined && typeof chosen !== "string") {
      const endpoints = pool.ready.filter((each) => !chosen.has(each));
      parts.push({ endpoints, demotions: forPorts(unchosenRole) });
    } else if (unchosenRole !== undefined && chosen === "none") {
      // Demotions apply to ready endpoints. `lastResort` and `removed` also apply to terminating endpoints that still serve,
      // so these two are needed even if no endpoint is ready.
      const affectsTerminating = unchosenRole === "lastResort" || unchosenRole === "removed";
      if (pool.ready.length > 0 || affectsTerminating) demotions.push(...forPorts(unchosenRole));
    }
    if (pool.leftOut.length > 0) parts.push({ endpoints: pool.leftOut, demotions: forPorts(leftOut) });
  }
  if (parts.length > 0) return { ...imported, endpoints: demoteParts(imported.endpoints, parts, demotions) };
  return demotions.length > 0 ? { ...imported, demotions } : imported;
}

/** Sets the demotions of each endpoint. Equal lists share one array, which {@link portSplitter} uses as a cache key. */
function demoteParts(
  endpoints: readonly ImportedEndpoint[],
  parts: readonly DemotedPart[],
  ofAll: readonly Demotion[],
): readonly ImportedEndpoint[] {
  const partsOf = new Map<ImportedEndpoint, number[]>();
  parts.forEach((part, index) => {
    for (const endpoint of part.endpoints) partsOf.getOrInsert(endpoint, []).push(index);
  });
  const lists = new Map<string, readonly Demotion[]>();
  return endpoints.map((endpoint) => {
    const indexes = partsOf.get(endpoint) ?? [];
    const key = indexes.join();
    const demotions = lists.get(key) ?? [...ofAll, ...indexes.flatMap((index) => parts[index]!.demotions)];
    lists.set(key, demotions);
    return { ...endpoint, demotions };
  });
}

function describeFailover(
  candidates: readonly Candidate[],
  groups: readonly RoleAssignment[],
  context: SelectionContext,
): Failover {
  const { source, rules, passedOver, type, ipFamilies } = context;
  const ownAt = candidates.findIndex(({ imported }) => imported.own);
  const own = candidates[ownAt];
  const routes = groups
    .filter(({ plan }) => type === "Headless" || ipFamilies.includes(plan.family))
    .map(({ plan, route }) => (context.isNodeLocal ? routeWithinNode(route, plan.clusters[ownAt]) : route));
  const isOwnDropped = routes.some(({ tiers }) =>
    tiers.some(({ clusters }) =>
      clusters.some(({ cluster, because }) => because === "shareTooSmall" && cluster === context.importer),
    ),
  );
  const keepsOwn =
    own !== undefined &&
    isEligible(own.eligibility) &&
    !isOwnDropped &&
    prefersOwn(candidates, type, context);
  return { source, rules, passedOver, routes, keepsOwn };
}

/**
 * Whether the policy sends traffic to all ready endpoints of this cluster, regardless of the state of other clusters. If so, the
 * Service that Causeway creates for the import can select the local pods directly.
 */
export function prefersOwn(
  candidates: readonly Pick<Candidate, "imported" | "policyTier" | "weight">[],
  type: ServiceType,
  { source, rules }: { readonly source: FailoverSource; readonly rules: FailoverRules },
): boolean {
  if (type === "Headless" || source.kind === "members" || rules.minReady > 1) return false;
  const own = candidates.find(({ imported }) => imported.own);
  if (own?.policyTier === undefined || own.weight === 0) return false;
  const first = own.policyTier.index;
  return candidates.every(
    ({ policyTier, weight }) =>
      policyTier === undefined ||
      policyTier.index > first ||
      (policyTier.index === first && weight <= own.weight),
  );
}
