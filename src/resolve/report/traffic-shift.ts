import {
  type ActiveTier,
  hasPolicy,
  type Reason,
  type TierCluster,
  type TrafficRoute,
} from "../../model/failover.ts";
import type { ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { samplesOf } from "../table/compact-endpoints.ts";
import { activeText, listCauses, percentText, reasonText } from "../traffic/failover-text.ts";
import { isUsed, partOf, partsOf, routesOf } from "../traffic/routes.ts";
import { isServed, isTerminating, whyNotServed, whyUnused } from "./availability.ts";
import {
  findPolicyChanges,
  hasTierChanged,
  isRelearnedAfterRestart,
  type PolicyChange,
} from "./policy-changes.ts";

/** A change of where the traffic of a service goes: to other clusters, or to a last resort such as terminating endpoints. */
export interface Shift {
  /** `away`: to fewer or more distant clusters. `back`: to more or nearer clusters. `nothing`: no endpoint is left. */
  readonly direction: "away" | "back" | "nothing";
  readonly from: string;
  readonly to: string;
  readonly cause: string;
}

interface Moment {
  readonly imported: ImportedService;
  readonly routes: readonly TrafficRoute[];
}

const NOTHING = "nothing";
const RECOVERED = "enough of its endpoints are ready again";

/** Finds out whether the traffic of a service has moved. Also works for a service without a failover policy. */
export function findShift(before: ImportedService, after: ImportedService): Shift | undefined {
  if (isSameOutline(before, after)) return undefined;
  const wasServed = isServed(before);
  if (!isServed(after)) {
    if (!wasServed) return undefined;
    // For a lost primary, `whyNotServed` already names the missing export.
    const ended = after.terms?.loss ? [] : listEndedExports(momentOf(before), after);
    const cause = joinCauses(ended, whyNotServed(after));
    return { direction: "nothing", from: routeText(before), to: NOTHING, cause };
  }
  if (!wasServed) {
    const cause =
      joinCauses(listOrderChanges(before, after), listRouteCauses(after)) || "endpoints are ready";
    return { direction: "back", from: NOTHING, to: routeText(after), cause };
  }
  if (isRelearnedAfterRestart(before, after)) return undefined;
  const [was, is] = [momentOf(before), momentOf(after)];
  return findShiftByPolicy(was, is) ?? findShiftByPort(was, is);
}

function momentOf(imported: ImportedService): Moment {
  return { imported, routes: routesOf(imported) };
}

/** Quick check for a service without a policy: true means that its traffic has not moved. Reads only samples of the endpoints. */
function isSameOutline(before: ImportedService, after: ImportedService): boolean {
  if (before.failover !== undefined || after.failover !== undefined) return false;
  return outlineOf(before) === outlineOf(after);
}

function outlineOf(imported: ImportedService): string {
  const { type, clusters, ipFamilies, trafficDistribution = "", internalTrafficPolicy } = imported;
  const outlines = clusters.map((exporter) => {
    const names = new Map<ImportedEndpoint["ports"], string>();
    const usable = samplesOf(exporter).filter(({ endpoint }) => endpoint.ready || endpoint.serving);
    const kinds = usable.map(({ endpoint, ports }) => {
      const list = names.get(ports) ?? ports.map(({ name }) => name).join();
      names.set(ports, list);
      return `${endpoint.family} ${endpoint.ready} ${endpoint.serving && endpoint.terminating} ${list}`;
    });
    return `${exporter.cluster} ${exporter.eligibility?.kind ?? ""} ${[...new Set(kinds)].sort().join("|")}`;
  });
  return [type, ipFamilies.join(), trafficDistribution, internalTrafficPolicy, ...outlines].join("\n");
}

/** Finds a port whose clusters in use were changed by a policy, drain or weight. A port without endpoints comes first. */
function findShiftByPolicy(before: Moment, after: Moment): Shift | undefined {
  const changes = findPolicyChanges(before.imported, after.imported);
  if (changes.length === 0) return undefined;
  const shifts = commonPorts(before.imported, after.imported).flatMap((port): Shift | [] => {
    const [oldRoutes, routes] = [usedRoutes(before, port), usedRoutes(after, port)];
    const [was, is] = [usedBy(...oldRoutes), usedBy(...routes)];
    if (isSameSet(was, is)) return [];
    const [route] = routes;
    const causes = route ? listCauses(after.imported, route) : [];
    return {
      direction: route ? (directionOf(changes) ?? compareDistance(after.imported, was, is)) : "nothing",
      from: textOf(oldRoutes[0]),
      to: textOf(route),
      cause: joinCauses(...changes.map(({ text }) => text), causes),
    };
  });
  return shifts.find(({ direction }) => direction === "nothing") ?? shifts[0];
}

function usedRoutes({ routes }: Moment, port: string | undefined): readonly TrafficRoute[] {
  return routes.filter((route) => hasPort(route, port) && isUsed(route));
}

function directionOf(changes: readonly PolicyChange[]): Shift["direction"] | undefined {
  if (changes.every(({ effect }) => effect === "returns")) return "back";
  return changes.every(({ effect }) => effect === "leaves") ? "away" : undefined;
}

/** @returns `back` if traffic goes to nearer clusters than before, or to more clusters at the same distance; otherwise `away` */
function compareDistance(
  after: ImportedService,
  was: ReadonlySet<ClusterId>,
  is: ReadonlySet<ClusterId>,
): Shift["direction"] {
  const [before, now] = [averageTier(after, was), averageTier(after, is)];
  return now < before || (now === before && is.size > was.size) ? "back" : "away";
}

function averageTier({ clusters, failover }: ImportedService, used: ReadonlySet<ClusterId>): number {
  const found = clusters.filter(({ cluster }) => used.has(cluster));
  const withoutTier = failover === undefined ? 0 : Number.MAX_SAFE_INTEGER;
  const sum = found.reduce((total, { policyTier }) => total + (policyTier?.index ?? withoutTier), 0);
  return found.length === 0 ? Number.POSITIVE_INFINITY : sum / found.length;
}

/**
 * Describes a spill: several tiers (groups of clusters, nearest first) share the traffic. Every rollout causes a short spill, so
 * callers report only long ones.
 */
export function describeSharing(before: ImportedService, after: ImportedService): Shift {
  const changes = listOrderChanges(before, after);
  const cause = joinCauses(changes, listRouteCauses(after)) || "nearer clusters have too few ready endpoints";
  return { direction: "away", from: routeText(before), to: routeText(after), cause };
}

/** Detects the end of a spill (see {@link describeSharing}). Callers report the end only if they reported the spill. */
export function findRecovery(before: ImportedService, after: ImportedService): Shift | undefined {
  if (!isShared(before) || isShared(after)) return undefined;
  const [from, to] = [routeText(before), routeText(after)];
  if (from === to) return undefined;
  const changes = listOrderChanges(before, after);
  const losses = listLosses(momentOf(before), momentOf(after));
  return {
    direction: "back",
    from,
    to,
    cause: joinCauses(changes, losses, listRouteCauses(after)) || RECOVERED,
  };
}

export function isShared(imported: ImportedService): boolean {
  return imported.failover !== undefined && routesOf(imported).some(isSharedAt);
}

/** Whether several tiers receive traffic. */
export function isSharedAt({ active, tiers }: TrafficRoute): boolean {
  return active.kind === "tier" && tiers.filter(({ reachedRatio }) => reachedRatio > 0).length > 1;
}

/** Finds the first port whose traffic moved. */
function findShiftByPort(before: Moment, after: Moment): Shift | undefined {
  // A policy that begins or ends replaces all tiers.
  const isReordered =
    hasTierChanged(before.imported, after.imported) ||
    hasPolicy(before.imported.failover) !== hasPolicy(after.imported.failover);
  for (const port of commonPorts(before.imported, after.imported)) {
    const [old, route] = [nearestRoute(before.routes, port), nearestRoute(after.routes, port)];
    const [from, to] = [textOf(old), textOf(route)];
    if (route === undefined || route.active.kind === "none") {
      if (old === undefined || old.active.kind === "none") continue;
      const cause = `no cluster has a ready endpoint for port ${port}`;
      return { direction: "nothing", from, to: NOTHING, cause };
    }
    const isOtherTier = old === undefined || rankOf(old.active) !== rankOf(route.active);
    if (isOtherTier ? !isSameUse(old, route) : isReordered && usedBy(old).isDisjointFrom(usedBy(route)))
      return { ...explainOtherTier(before, after, old, route, isReordered), from, to };
    if (isOtherTier || isReordered) continue;
    const change = findChangeInTier(before, after, port);
    if (change !== undefined) return { ...change, from, to };
  }
  return undefined;
}

function explainOtherTier(
  before: Moment,
  after: Moment,
  old: TrafficRoute | undefined,
  route: TrafficRoute,
  isReordered: boolean,
): Pick<Shift, "direction" | "cause"> {
  const [was, is] = [rankOf(old?.active), rankOf(route.active)];
  const direction =
    isReordered && old !== undefined
      ? compareDistance(after.imported, usedBy(old), usedBy(route))
      : is > was
        ? "away"
        : "back";
  // `listCauses` covers the exporters up to the active tier. After a move back, the lost clusters are farther than that.
  const losses = direction === "back" ? listLosses(before, after) : listEndedExports(before, after.imported);
  const known = joinCauses(losses, listCauses(after.imported, route));
  if (known !== "") return { direction, cause: known };
  if (isReordered) return { direction, cause: "the order of clusters changed" };
  const returned = findPolicyChanges(before.imported, after.imported).find(
    ({ effect }) => effect === "returns",
  );
  if (direction === "back" && returned !== undefined) return { direction, cause: returned.text };
  const added = usedBy(route).difference(new Set(before.imported.clusters.map(({ cluster }) => cluster)));
  if (added.size > 0) return { direction, cause: `${[...added].join(", ")} began to export it` };
  const cause =
    direction === "back"
      ? whyReturned(before, after, [...usedBy(route)])
      : "nearer clusters have no ready endpoint";
  return { direction, cause };
}

/** Finds clusters of the active tier that stopped or resumed receiving traffic. Ignores exports that were added or deleted. */
function findChangeInTier(
  before: Moment,
  after: Moment,
  port: string | undefined,
): Pick<Shift, "direction" | "cause"> | undefined {
  const [was, is] = [receiversOf(before.routes, port), receiversOf(after.routes, port)];
  const lost = after.imported.clusters.filter(({ cluster }) => was.has(cluster) && !is.has(cluster));
  if (lost.length > 0) {
    const causes = lost.map((exporter) => {
      const part = partOf(
        after.routes.filter((route) => hasPort(route, port)),
        exporter.cluster,
      );
      const hasReason = part !== undefined && part.because !== "noEndpoints";
      return hasReason ? reasonText(after.imported, part) : whyUnused(after.imported, exporter, port);
    });
    return { direction: "away", cause: causes.join("; ") };
  }
  const returned = before.imported.clusters.flatMap(({ cluster }) =>
    is.has(cluster) && !was.has(cluster) ? cluster : [],
  );
  return returned.length > 0 ? { direction: "back", cause: whyReturned(before, after, returned) } : undefined;
}

/** A cluster has recovered only if it was the cause itself. One that worked all the time returns because of the others. */
function whyReturned(before: Moment, after: Moment, clusters: readonly ClusterId[]): string {
  if (clusters.length > 0 && clusters.every((each) => partOf(before.routes, each)?.because === "noRoom"))
    return `the name has room for addresses of ${clusters.join(", ")} again`;
  const recovered = clusters.filter((cluster) => {
    const [was, is] = [partOf(before.routes, cluster), partOf(after.routes, cluster)];
    return was?.because === "belowMinReady" ? (is?.ready ?? 0) > was.ready : !WORKING.has(was?.because);
  });
  const [first] = clusters;
  if (first === undefined) return RECOVERED;
  if (recovered.length > 0)
    return `${recovered.join(", ")} ${recovered.length === 1 ? "has" : "have"} recovered`;
  const share = percentText(partOf(after.routes, first)?.meantRatio ?? 0);
  return (
    joinCauses(listLosses(before, after)) ||
    `the ready pods have changed, so ${first} should now receive ${share} of the traffic`
  );
}

/**
 * Returns a message for each cluster that has lost its traffic by a change of its own, such as a failure.
 * Returns none if a cluster in use has gained ready endpoints, because that recovery explains the move.
 */
function listLosses(before: Moment, after: Moment): readonly string[] {
  const readyIn = ({ routes }: Moment, cluster: ClusterId) => partOf(routes, cluster)?.ready ?? 0;
  const used = usedBy(...after.routes);
  if (used.values().some((cluster) => readyIn(after, cluster) > readyIn(before, cluster))) return [];
  const lost = usedBy(...before.routes).difference(used);
  const failures = after.imported.clusters.flatMap((exporter) => {
    if (!lost.has(exporter.cluster)) return [];
    const [was, is] = [partOf(before.routes, exporter.cluster)!, partOf(after.routes, exporter.cluster)];
    // A route omits the clusters that have no endpoints.
    if (is === undefined) return whyUnused(after.imported, exporter);
    return hasWorsened(was, is) ? reasonText(after.imported, is) : [];
  });
  return [...listEndedExports(before, after.imported), ...failures];
}

/** `belowMinReady` counts only if the cluster has lost ready endpoints: it can also appear when another cluster recovers. */
function hasWorsened(was: TierCluster, is: TierCluster): boolean {
  if (is.because === "belowMinReady") return is.ready < was.ready;
  return is.because !== was.because && !WORKING.has(is.because);
}

const WORKING: ReadonlySet<Reason | undefined> = new Set([
  "preferred",
  "othersPreferred",
  "shareTooSmall",
  "noRoom",
]);

/** Clusters of the active tier that receive traffic for a port, in any IP family. */
function receiversOf(routes: readonly TrafficRoute[], port: string | undefined): ReadonlySet<ClusterId> {
  const best = rankOf(nearestRoute(routes, port)?.active);
  const nearest = routes.filter((route) => hasPort(route, port) && rankOf(route.active) === best);
  const inActiveTier = ({ active, tiers, ...route }: TrafficRoute) => ({
    ...route,
    active,
    tiers: tiers.filter(({ index }) => active.kind !== "tier" || active.index === index),
  });
  return usedBy(...nearest.map(inActiveTier));
}

/** Whether both routes use the same clusters. Always false if a route falls back to unreachable or restricted clusters. */
function isSameUse(a: TrafficRoute | undefined, b: TrafficRoute): boolean {
  return a !== undefined && isTrusted(a) && isTrusted(b) && isSameSet(usedBy(a), usedBy(b));
}

function isTrusted(route: TrafficRoute): boolean {
  return route.active.kind === "tier" || isTerminating(route);
}

function isSameSet(a: ReadonlySet<ClusterId>, b: ReadonlySet<ClusterId>): boolean {
  return a.size === b.size && a.isSubsetOf(b);
}

function usedBy(...routes: readonly TrafficRoute[]): ReadonlySet<ClusterId> {
  const clusters = routes.flatMap(partsOf);
  return new Set(clusters.flatMap(({ cluster, reachedRatio }) => (reachedRatio > 0 ? cluster : [])));
}

/** Returns a message for each cluster that had traffic, and no longer exports the service. */
function listEndedExports(before: Moment, after: ImportedService): readonly string[] {
  const exporters = new Set(after.clusters.map(({ cluster }) => cluster));
  return Array.from(usedBy(...before.routes).difference(exporters), (id) => `${id} no longer exports it`);
}

/** Lists the ports that both versions have. Returns `[undefined]` for a headless service, whose routes have no ports. */
function commonPorts(before: ImportedService, after: ImportedService): readonly (string | undefined)[] {
  if (after.type === "Headless" || before.type === "Headless") return [undefined];
  const known = new Set(before.ports.map(({ name }) => name));
  return after.ports.flatMap(({ name }) => (known.has(name) ? name : []));
}

/**
 * A port has one route for each IP family. Selects the route with the nearest active tier, then the one with the most clusters.
 * Only one route is compared, because a pod failure changes the routes at different times, and must be reported only once.
 */
function nearestRoute(routes: readonly TrafficRoute[], port: string | undefined): TrafficRoute | undefined {
  const [nearest] = routes
    .filter((route) => hasPort(route, port))
    .map((route) => ({ route, rank: rankOf(route.active), count: usedBy(route).size }))
    .sort((a, b) => (a.rank === b.rank ? b.count - a.count : a.rank - b.rank));
  return nearest?.route;
}

function hasPort({ ports }: TrafficRoute, port: string | undefined): boolean {
  return port === undefined || ports.includes(port);
}

/** @returns a lower number for a nearer tier */
function rankOf(active: ActiveTier | undefined): number {
  if (active === undefined || active.kind === "none") return Number.POSITIVE_INFINITY;
  return active.kind === "tier" ? active.index : Number.MAX_SAFE_INTEGER;
}

function textOf(route: TrafficRoute | undefined): string {
  return route === undefined ? NOTHING : activeText(route);
}

function routeText(imported: ImportedService): string {
  return textOf(routesOf(imported).find(isUsed));
}

function listRouteCauses(imported: ImportedService): readonly string[] {
  const route = routesOf(imported).find(isUsed);
  return route === undefined ? [] : listCauses(imported, route);
}

/** Describes a change of the policy or the primary. Omits drains and weights of 0, which `findShift` reports. */
function listOrderChanges(before: ImportedService, after: ImportedService): readonly string[] {
  return findPolicyChanges(before, after).flatMap(({ effect, text }) => (effect === "order" ? text : []));
}

function joinCauses(...causes: readonly (string | readonly string[])[]): string {
  return [...new Set(causes.flat())].join("; ");
}
