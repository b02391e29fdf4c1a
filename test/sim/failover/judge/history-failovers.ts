/** Compares the ongoing failovers of a history with the state of a scene that has been stable for {@link STABLE_MS}. */
import type { ReportedEntry } from "../../../../src/history/entry.ts";
import { type Client, listClients, type Outputs } from "./clients.ts";
import { type Case, caseOf } from "./judge.ts";
import { isTakenOut, tierOf } from "./policy.ts";
import type { Script } from "./script.ts";
import { hasFailed, listTargets } from "./targets.ts";
import type { Export, Truth } from "./truth.ts";

export const STABLE_MS = 60_000;
/** The history follows only these clients. */
const KINDS: readonly Client["kind"][] = ["ClusterSet IP", "headless DNS", "attached Service"];

/** Whether a fault keeps the clients of a port from a cluster. `unclear`: the script cannot tell, or the manual allows both. */
type Finding =
  | { readonly kind: "none" | "unclear" }
  | { readonly kind: "fault"; readonly port: string; readonly text: string };

/**
 * A service must have an ongoing failover if, and only if, a fault keeps its clients from a cluster. The truth must have only the faults
 * that the checks can see.
 * @returns a message for each violation
 */
export function judgeFailovers(
  script: Script,
  truth: Truth,
  outputs: Outputs,
  entries: readonly ReportedEntry[],
): readonly string[] {
  const clients = listClients(truth, outputs).filter(
    ({ kind, detail }) => KINDS.includes(kind) && !detail.endsWith("only ready endpoints"),
  );
  const byObject = Map.groupBy(clients, ({ attached }) => attached?.object ?? truth.service);
  return [...byObject].flatMap(([object, all]) => {
    const findings = all.flatMap((client) => findFaults(caseOf(truth, client), script));
    // An entry is marked as ongoing while it lasts for any of its services.
    const last = entries.findLast((entry) => isMoveOf(entry, object));
    const violation = compare(findings, last?.lasting ? last.message : undefined, all);
    return violation === undefined ? [] : `${object} ${violation}`;
  });
}

function isMoveOf({ kind, attached, services }: ReportedEntry, object: string): boolean {
  const objects = services.map((service) => (attached ? `Service ${service}` : service));
  return kind === "move" && objects.includes(object);
}

/** @param ongoing the message of the ongoing failover */
function compare(
  findings: readonly Finding[],
  ongoing: string | undefined,
  clients: readonly Client[],
): string | undefined {
  const faults = findings.filter((each) => each.kind === "fault");
  const isClear = findings.every(({ kind }) => kind !== "unclear");
  const [fault] = faults;
  if (fault === undefined)
    return isClear && ongoing ? `has an ongoing failover without a fault: ${ongoing}` : undefined;
  if (ongoing === undefined) return `has no ongoing failover, although ${fault.text}`;
  const isOfOnePort =
    isClear &&
    faults.every(({ port }) => port === fault.port) &&
    clients.some(({ port }) => port.name !== fault.port);
  if (isOfOnePort && !new RegExp(`\\b${fault.port}\\b`).test(ongoing))
    return `has an ongoing failover that does not name its only port, ${fault.port}: ${ongoing}`;
  return undefined;
}

/** Without any fault, the clients would use the nearest tier that no decision has taken out of use. So only its faults count. */
function findFaults(each: Case, script: Script): readonly Finding[] {
  const { truth, client } = each;
  const hasOwnPods = client.attached?.hasOwnPods === true;
  const own = truth.exports.find(({ cluster }) => hasOwnPods && cluster === truth.self.cluster);
  // Own pods that are not exported come before all tiers.
  if (hasOwnPods && own === undefined) return [{ kind: truth.unexportedPods?.length ? "none" : "unclear" }];
  // Own pods keep their tier despite any decision.
  const wanted = truth.exports.filter((of) => of === own || isWanted(truth, of));
  const nearestRank = Math.min(...wanted.map((of) => rankOf(each, of)));
  const nearest = wanted.filter((of) => rankOf(each, of) === nearestRank);
  const findAt = (of: Export): Finding => findFault(each, of, nearest, script);
  const counted = nearest.filter((of) => isWanted(truth, of));
  // The faults of own pods, and of a last resort, can move traffic although they are settled.
  const settled = truth.exports.filter((of) => nearest.length === 0 || (of === own && !counted.includes(of)));
  // If the nearest tier lacks pods, the fault of a standby may be what prevents a spill.
  const standbys = nearest.every((of) => isWhole(each, of))
    ? []
    : wanted.filter((of) => !nearest.includes(of));
  const isUnclear =
    truth.primaries?.length === 0 || [...settled, ...standbys].some((of) => findAt(of).kind !== "none");
  return [...counted.map(findAt), { kind: isUnclear ? "unclear" : "none" }];
}

/** Whether all pods of a cluster work, and it has as many as it ever had. */
function isWhole({ truth, client }: Case, of: Export): boolean {
  const targets = listTargets(truth, client, of);
  const isWorking = targets.every(({ outcome, port }) => outcome === "works" && port !== undefined);
  return isWorking && targets.length >= (of.mostPods ?? 0);
}

function isWanted(truth: Truth, of: Export): boolean {
  const isPrimary = truth.primaries?.includes(of.cluster) ?? true;
  return isPrimary && !isTakenOut(truth, of) && tierOf(truth, of) !== undefined;
}

/** @returns a lower number for a nearer tier */
function rankOf({ truth, client }: Case, of: Export): number {
  if (truth.isHeadless && truth.rules?.dns.headless !== "nearest") return 0;
  const prefersOwnPods = truth.rules === undefined && client.attached?.hasOwnPods;
  return prefersOwnPods && of.cluster === truth.self.cluster ? -1 : tierOf(truth, of)!;
}

/** @param nearest the clusters that should have all traffic */
function findFault(each: Case, of: Export, nearest: readonly Export[], script: Script): Finding {
  const { truth, client, used } = each;
  const port = client.port.name;
  const targets = listTargets(truth, client, of);
  const failed = targets.filter((target) => hasFailed(target) || target.port === undefined);
  const reasons = new Set(
    failed.map((target) => (target.port === undefined ? "no such port" : target.outcome)),
  );
  const count = `${targets.length - failed.length} of ${targets.length} pods`;
  const text = `${count} of ${of.cluster} work at port ${port} (${[...reasons].join() || "none exists"})`;
  const fault = { kind: "fault", port, text } as const;
  // Kubernetes keeps the traffic on own pods that fail a check, which is a problem with an entry of its own.
  if (isOwnPod(client, truth, of) && used.some((target) => target.of === of && hasFailed(target)))
    return { kind: "unclear" };
  // Pods that were removed from a standby count as scaled to zero.
  if (targets.length === 0 && script.hasDecidedSinceLoss(of.cluster)) return { kind: "unclear" };
  // The manual omits a cluster in which this daemon has never seen a pod with the port.
  const hasNoPods = targets.every((target) => target.port === undefined);
  if (hasNoPods) return script.hasSeenLoss(of.cluster) ? fault : { kind: "unclear" };
  if (failed.length === targets.length) return fault;
  if (targets.some(({ outcome }) => outcome === "uncertain")) return { kind: "unclear" };
  // Some failed pods are a failure only if their tier spills.
  const beyond = used.filter((target) => !nearest.includes(target.of));
  if (beyond.length === 0) return { kind: "none" };
  if (failed.length > 0 && beyond.some((target) => !isOwnPod(client, truth, target.of))) return fault;
  // Own pods have traffic without a spill too. Missing pods can be those of a failback, or of scaling.
  return { kind: isWhole(each, of) ? "none" : "unclear" };
}

function isOwnPod({ attached }: Client, { self }: Truth, { cluster }: Export): boolean {
  return attached?.hasOwnPods === true && cluster === self.cluster;
}
