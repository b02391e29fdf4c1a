import { type Client, familyOf, listClients, lookUpPod, type Outputs } from "./clients.ts";
import { isFrozen, isTakenOut, maxLeftOut, tierOf } from "./policy.ts";
import { hasFailed, listPods, listTargets, type Target } from "./targets.ts";
import type { Export, Truth } from "./truth.ts";

export const RULES = {
  guarantee: "no client is sent to a failed endpoint while a working one is allowed",
  flows: "no UDP flow stays on a dead cluster while a working endpoint is allowed",
  served: "a client has an endpoint while a working one is allowed",
  exists: "a client is sent only to addresses and ports that exist",
  allowed: "no client is sent to a cluster that is not allowed",
  term: "no client has an endpoint or a reserve in another cluster than the primary",
  panic: "a proxy in panic mode finds no standby, and no cluster that is not allowed",
  podNames: "each ready pod of a headless service keeps its own name",
  preferred: "no client is sent to a passive or drained cluster while a preferred one can serve",
  capacity: "traffic returns only as capacity returns",
  ports: "no outside client is sent to a cluster that lacks its port while one with all ports gets traffic",
  reported: "a failed endpoint that gets traffic is reported, as critical unless the user has asked for it",
  outage: "a service without any endpoint is reported as critical",
  quiet: "no problem is critical while all clients work",
  paused: "during a pause, no working pod of a cluster in use is left out",
  portReported: "a port that leads nowhere is named: in a warning if pods have it, and otherwise as info",
  portForecast: "a forecast names a port that depends on one cluster, and no other",
  shares: "Istio and xDS give each cluster the same share",
} as const;
export type Rule = keyof typeof RULES;

export interface Violation {
  readonly rule: Rule;
  readonly message: string;
}

/** Istio's weights are rounded. */
const MAX_SHARE_DIFFERENCE = 0.02;

/** A client, with the truth about the addresses that it could use. */
export interface Case {
  readonly truth: Truth;
  readonly client: Client;
  /** The targets that the policy and the annotations allow, and that have the client's port. */
  readonly allowed: readonly Target[];
  /** The targets that get its connections. */
  readonly used: readonly Target[];
  /** The targets that take over if those fail. */
  readonly reserve: readonly Target[];
  /** Its destinations that are no target. */
  readonly unknown: readonly string[];
}

/**
 * Judges what the daemon gives to the clients of a service, by the promises of the manual. Call it when the daemon has had the time to
 * write everything, and no write is refused.
 */
export function judge(truth: Truth, outputs: Outputs): readonly Violation[] {
  const cases = listClients(truth, outputs).map((client) => caseOf(truth, client));
  const found: Violation[] = [];
  const add = (rule: Rule, who: string, what: readonly string[]) => {
    if (what.length > 0) found.push({ rule, message: `${RULES[rule]}: ${who}: ${what.join(", ")}` });
  };
  for (const each of cases) {
    const { client, allowed, used, reserve, unknown } = each;
    const who = `${truth.service}, ${client.kind} (${client.detail}), port ${client.port.name}`;
    const working = allowed.filter(({ outcome }) => outcome === "works");
    if (working.length > 0) add("guarantee", who, findUnexcused(each).map(describe));
    if (working.length > 0) add("flows", who, findDeadFlows(each).map(describe));
    if (client.destinations.length === 0) add("served", who, working.map(describe));
    if (!truth.exports.some(({ isOutdated }) => isOutdated)) add("exists", who, unknown);
    add(
      "allowed",
      who,
      used.filter((target) => !isAllowed(each, target.of) && !isOwnPod(each, target)).map(describe),
    );
    add("preferred", who, used.filter((target) => isPassedOver(each, target)).map(describe));
    add("capacity", who, findOverloads(each));
    add(
      "term",
      who,
      [...used, ...reserve]
        .filter((target) => !mayBePrimary(truth, target.of) && !isOwnPod(each, target))
        .map(describe),
    );
    add("panic", who, findExcludedInPanic(each).map(describe));
    if (truth.isPaused && client.kind === "xDS" && !truth.isHeadless)
      add("paused", who, findLeftOut(each).map(describe));
    if (client.kind === "outside") add("ports", who, findWithoutPort(each).map(describe));
    if (!isReported(each, outputs) && !warnsOfLocalTimeouts(each, outputs))
      add("reported", who, used.filter(hasFailed).map(describe));
    add("reported", who, findSilentlyFrozen(each, outputs).map(describe));
  }
  add("podNames", truth.service, findNamelessPods(truth, outputs));
  if (isUnreportedOutage(cases, outputs)) add("outage", truth.service, ["no client has an endpoint"]);
  add("quiet", truth.service, findFalseAlarms(truth, cases, outputs));
  add("shares", truth.service, findUnequalShares(cases));
  return found;
}

export function caseOf(truth: Truth, client: Client): Case {
  const targets = truth.exports.flatMap((of) => listTargets(truth, client, of));
  const used: Target[] = [];
  const unknown: string[] = [];
  for (const { address, port } of client.destinations) {
    if (client.attached?.hasOwnPods && truth.unexportedPods?.includes(address)) continue;
    const target = targets.find((each) => each.address === address);
    if (target !== undefined && (port === undefined || port === target.port || target.of.isOutdated))
      used.push(target);
    else unknown.push(port === undefined ? address : `${address} port ${port}`);
  }
  const allowed = targets.filter(
    ({ of, port }) => port !== undefined && isAllowed({ truth, client }, of) && mayBePrimary(truth, of),
  );
  const reserve = targets.filter(({ address }) => client.reserve?.includes(address));
  return { truth, client, allowed, used, reserve, unknown };
}

function isAllowed({ truth, client }: Pick<Case, "truth" | "client">, of: Export): boolean {
  return tierOf(truth, of) !== undefined && (client.attached?.clusters?.includes(of.cluster) ?? true);
}

function mayBePrimary({ primaries }: Truth, { cluster }: Export): boolean {
  return primaries?.includes(cluster) ?? true;
}

/** Kubernetes lists the own pods of an attached Service, and Causeway cannot take them out of use. */
function isOwnPod({ truth, client }: Case, { of }: Pick<Target, "of">): boolean {
  return client.attached?.hasOwnPods === true && of.cluster === truth.self.cluster;
}

/** Finds the failed targets in use, except own pods and those beyond the cap on endpoints that checks leave out. */
function findUnexcused(each: Case): readonly Target[] {
  const { truth, client, used } = each;
  const isBeyondCap = ({ of, address }: Target): boolean => {
    const isPeer = (other: Target) => other.of === of && familyOf(other.address) === familyOf(address);
    const ready = listPods(truth, client, of).filter(
      (other, at) =>
        isPeer(other) &&
        of.pods[at]!.state === "ready" &&
        other.outcome !== "nodeDown" &&
        other.port !== undefined,
    );
    const countFailed = (some: readonly Target[]) =>
      some.filter(({ outcome }) => outcome === "endpointFailed").length;
    return countFailed(ready) - countFailed(used.filter(isPeer)) >= maxLeftOut(truth, ready.length);
  };
  return used
    .filter((target) => hasFailed(target) && !isOwnPod(each, target))
    .filter((target) => target.outcome !== "endpointFailed" || !isBeyondCap(target));
}

/** Only for clients with weights: the others, and all clients of a headless service, get a sample of the pods. */
function findLeftOut({ allowed, used }: Case): readonly Target[] {
  const isBesideUsed = ({ of, address }: Target) =>
    used.some((other) => other.of === of && familyOf(other.address) === familyOf(address));
  return allowed.filter(
    (target) => target.outcome === "works" && isBesideUsed(target) && !used.includes(target),
  );
}

function findExcludedInPanic(each: Case): readonly Target[] {
  const { truth, client } = each;
  return truth.exports
    .filter((of) => !(isAllowed(each, of) && mayBePrimary(truth, of)) && !isOwnPod(each, { of }))
    .flatMap((of) => listTargets(truth, client, of))
    .filter(({ address }) => client.inPanic?.includes(address));
}

function findDeadFlows({ truth, client }: Case): readonly Target[] {
  return truth.exports
    .flatMap((of) => listTargets(truth, client, of))
    .filter(({ outcome }) => outcome === "clusterDown")
    .filter(({ address, port }) =>
      client.kept?.some((each) => each.address === address && each.port === port),
    );
}

/** Whether the policy wants no traffic at a target, because other clusters can carry all of it. */
function isPassedOver(each: Case, target: Target): boolean {
  const { truth, client } = each;
  if (isOwnPod(each, target)) return false;
  const candidates = listServing(each).filter((of) => client.kind !== "outside" || hasAllPorts(truth, of));
  if (isTakenOut(truth, target.of)) return candidates.length > 0;
  const { rules, isHeadless } = truth;
  const ignoresTiers =
    (isHeadless && rules?.dns.headless === "all") || client.attached?.clusters !== undefined;
  if (rules === undefined || ignoresTiers) return false;
  const tier = tierOf(truth, target.of) ?? 0;
  return candidates.some(
    (of) => tierOf(truth, of)! < tier && canCarryAll(each, candidates, tierOf(truth, of)!),
  );
}

/** The exports that certainly are in normal use if their tier is. */
function listServing({ truth, allowed }: Case): readonly Export[] {
  const working = new Set(allowed.filter(({ outcome }) => outcome === "works").map(({ of }) => of));
  return [...working].filter((of) => !of.mayBeHeld && !isTakenOut(truth, of));
}

/** A tier needs `minReady` working pods. In the mode `Spill`, it is certain to keep all traffic only if none of its pods fails. */
function canCarryAll(each: Case, serving: readonly Export[], tier: number): boolean {
  const { truth, client } = each;
  const { mode, minReady, overprovisioning } = truth.rules!;
  const members = truth.exports.filter(
    (of) => tierOf(truth, of) === tier && (!isTakenOut(truth, of) || isOwnPod(each, { of })),
  );
  const pods = members.flatMap((of) => listPods(truth, client, of));
  const isWorking = ({ of, outcome, port }: Target) =>
    serving.includes(of) && outcome === "works" && port !== undefined;
  const mayBeTooSmall = (of: Export) =>
    of.isOutdated || countReady(of) * overprovisioning < (of.mostPods ?? 0);
  if (mode === "spill" && (!pods.every(isWorking) || members.some(mayBeTooSmall))) return false;
  // Every cluster is counted with the family of its working targets, so that a dual-stack pod counts once.
  return client.families.some((family) => {
    const offering = new Set(
      each.allowed.filter(({ address }) => familyOf(address) === family).map(({ of }) => of),
    );
    const counted = pods.filter(
      (pod) => isWorking(pod) && offering.has(pod.of) && familyOf(pod.address) === family,
    );
    return counted.length >= minReady;
  });
}

/** A returning pod may get no more than its share among as many pods as its tier had, or as all that work. */
function findOverloads(each: Case): readonly string[] {
  const { truth, allowed, used } = each;
  const workingCount = allowed.filter(({ outcome }) => outcome === "works").length;
  return truth.exports.flatMap((of) => {
    const { rememberedPods = 0 } = of;
    if (truth.rules?.mode !== "spill" || countReady(of) * truth.rules.overprovisioning >= rememberedPods)
      return [];
    const usedCount = used.filter((target) => target.of === of).length;
    const [share, maxShare] = [shareOf(each, of), usedCount / Math.min(rememberedPods, workingCount)];
    if (share <= maxShare + MAX_SHARE_DIFFERENCE) return [];
    return `${usedCount} of ${rememberedPods} pods of ${of.cluster} get ${share.toFixed(2)} of the traffic`;
  });
}

/** Every pod has an IPv4 address. */
function countReady({ pods }: Export): number {
  return pods.filter(({ address, state }) => state === "ready" && familyOf(address) === "IPv4").length;
}

function hasAllPorts({ exports }: Truth, of: Export): boolean {
  const published = exports.filter(({ outside }) => outside !== undefined).flatMap(({ ports }) => ports);
  return published.every(({ name }) => of.ports.some((port) => port.name === name));
}

function findWithoutPort(each: Case): readonly Target[] {
  const { truth, used } = each;
  // The port may exist only in clusters that are not published.
  const complete = used.filter(({ of, port }) => port !== undefined && hasAllPorts(truth, of));
  return complete.length > 0 ? used.filter(({ port }) => port === undefined) : [];
}

/** Whether a critical problem concerns the client. */
function isReported({ truth, client }: Case, { problems }: Outputs): boolean {
  return problems.some(
    ({ severity, code, object }) =>
      severity === "critical" &&
      (object === truth.service || object === client.attached?.object) &&
      code.startsWith("Outside") === (client.kind === "outside"),
  );
}

/** The pods of a broken local node only time out, as they do under a NetworkPolicy. So a warning for their attached Service is enough. */
function warnsOfLocalTimeouts({ truth, client, used }: Case, { problems }: Outputs): boolean {
  const isOnLocalNode = ({ of, outcome }: Target) =>
    of.cluster === truth.self.cluster && outcome === "nodeDown";
  return (
    used.filter(hasFailed).every(isOnLocalNode) &&
    problems.some(({ code, object }) => code === "EndpointsSilent" && object === client.attached?.object)
  );
}

/** The user has asked for the traffic to a frozen cluster, so a problem of any severity is enough. */
function findSilentlyFrozen({ truth, client, used }: Case, { problems }: Outputs): readonly Target[] {
  if (problems.some(({ object }) => object === truth.service || object === client.attached?.object))
    return [];
  return used.filter(
    ({ of }) => isFrozen(truth, of) && of.faults?.some(({ kind }) => kind === "clusterDown"),
  );
}

function isUnreportedOutage(cases: readonly Case[], outputs: Outputs): boolean {
  const byName = cases.filter(
    ({ client }) => client.kind === "ClusterSet IP" || client.kind === "headless DNS",
  );
  const [first] = byName;
  return (
    first !== undefined &&
    byName.every(({ client }) => client.destinations.length === 0) &&
    !isReported(first, outputs)
  );
}

function findNamelessPods(truth: Truth, outputs: Outputs): readonly string[] {
  const near = truth.exports.filter(
    ({ network, isOutdated }) => truth.isHeadless && network === truth.self.network && !isOutdated,
  );
  return near.flatMap(({ cluster, pods }) =>
    pods.flatMap(({ address, state }) =>
      state !== "ready" || lookUpPod(truth, outputs, cluster, address).includes(address) ? [] : address,
    ),
  );
}

function findFalseAlarms(
  { service }: Truth,
  cases: readonly Case[],
  { problems }: Outputs,
): readonly string[] {
  const isFine = ({ used, unknown }: Case) =>
    used.length > 0 &&
    unknown.length === 0 &&
    used.every(({ outcome, port }) => outcome === "works" && port !== undefined);
  if (!cases.every(isFine)) return [];
  const isJudged = (code: string) =>
    !code.startsWith("Outside") || cases.some(({ client }) => client.kind === "outside");
  return problems.flatMap(({ severity, code, object }) =>
    severity === "critical" && object === service && isJudged(code) ? code : [],
  );
}

function findUnequalShares(cases: readonly Case[]): readonly string[] {
  return cases.flatMap((istio) => {
    const { kind, port } = istio.client;
    const xds = cases.find(({ client }) => client.kind === "xDS" && client.port === port);
    if (kind !== "Istio" || xds === undefined) return [];
    return istio.truth.exports.flatMap((of) => {
      const [ofIstio, ofXds] = [shareOf(istio, of), shareOf(xds, of)];
      if (Math.abs(ofIstio - ofXds) <= MAX_SHARE_DIFFERENCE) return [];
      return `${of.cluster} gets ${ofIstio.toFixed(2)} and ${ofXds.toFixed(2)} of port ${port.name}`;
    });
  });
}

function shareOf({ client, used }: Case, of: Export): number {
  const addresses = new Set(used.filter((target) => target.of === of).map(({ address }) => address));
  const sum = (some: Client["destinations"]) => some.reduce((total, { weight = 1 }) => total + weight, 0);
  return (
    sum(client.destinations.filter(({ address }) => addresses.has(address))) / (sum(client.destinations) || 1)
  );
}

function describe({ address, of, outcome }: Target): string {
  return `${address} of ${of.cluster} (${outcome})`;
}
