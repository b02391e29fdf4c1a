import { CRD_REMOVAL_GRACE_MS } from "../../model/limits.ts";
import { isOver, isRecent, type MemberView, type PeerState, type Refusal } from "../../model/member.ts";
import {
  bySeverity,
  kindOf,
  type ProblemCode,
  type ProblemCodes,
  type Severity,
} from "../../model/problems.ts";
import { endpointsCondition } from "../../resolve/report/endpoints-condition.ts";
import { findFailedInUse, usesOnlyFailedEndpoints } from "../../resolve/report/failed-in-use.ts";
import { shareWarning } from "../../resolve/report/share-warning.ts";
import { termProblems } from "../../resolve/report/term-report.ts";
import { hasFailed } from "../../resolve/selection/cluster-eligibility.ts";
import { hasFailure } from "../../resolve/selection/endpoint-failures.ts";
import { samplesOf } from "../../resolve/table/compact-endpoints.ts";
import { listText } from "../../text/printable.ts";
import { UNVERIFIED_CLUSTER } from "./causes.ts";
import { dnsProblems, forwardingProblems } from "./dns-problems.ts";
import { nodeProblems } from "./node-problems.ts";
import { outsideNameProblems, outsideServerProblems } from "./outside.ts";
import { pathProblems } from "./path-problems.ts";
import type {
  ExportFacts,
  ImportFacts,
  KindFacts,
  SeedFacts,
  StatusFacts,
  WithdrawnImport,
} from "./status.ts";
import { showTime } from "./time.ts";
import { xdsProblems } from "./xds-status.ts";

export interface Problem {
  readonly severity: Severity;
  /** A constant that alerts and scripts can rely on. */
  readonly code: ProblemCodes;
  /** A cluster, service, kind or address. */
  readonly object: string;
  readonly message: string;
  /** For a service: some of its clusters that have failed, or whose exports are refused here. Absent if there are none. */
  readonly clusters?: readonly string[];
}

const SILENT: ReadonlySet<PeerState> = new Set(["suspect", "unreachable"]);
/** The alert CausewayPeerLags has the same threshold. */
const MAX_LAG_MS = 30_000;
/** A failed handshake is reported only for this time. Peers retry sooner, so a lasting problem stays visible. */
const HANDSHAKE_REPEAT_MS = 60_000;
const DAY_MS = 86_400_000;
/** With the default settings, a leader is elected within this time. */
const ELECTION_TIMEOUT_MS = 15_000;
/** A busy machine can delay a response by some seconds, so a shorter failure of the API or of DNS is no problem. */
const MIN_API_OUTAGE_SECONDS = 5;
const MIN_FAILED_SELF_CHECKS = 3;
const MAX_CAUSING_CLUSTERS = 5;
/** A start without errors counts as slow, not as failed, for this time. */
const START_TIMEOUT_MS = 300_000;

/** @param ofImports results of {@link importProblems}. The caller provides them, so that it can cache them */
export function findProblems(
  facts: Omit<StatusFacts, "imports" | "objectsOf">,
  ofImports: readonly Problem[],
): readonly Problem[] {
  const problems = [
    ...findOwnProblems(facts),
    ...facts.members.filter(({ self }) => !self).flatMap((member) => memberProblems(member, facts)),
    ...facts.members.flatMap(pathProblems),
    ...nodeProblems(facts.nodes, facts.refusingNodes),
    ...facts.seeds.flatMap((seed) => seedProblems(seed, facts.members)),
    ...(facts.clusterWarnings ?? []).map(({ reason, object, message }) => problemOf(reason, object, message)),
    ...facts.defaultPolicyWarnings.map(({ reason, message }) =>
      problemOf(reason, "failover.default", message),
    ),
    ...(facts.policies.warnings ?? []).map(({ policy, reason, message }) =>
      problemOf(reason, `FailoverPolicy ${policy}`, message),
    ),
    ...refusalProblems(UNVERIFIED_CLUSTER, lastUnverifiedRefusal(facts), facts.nowMs),
    ...dnsProblems(facts.dns.omissions),
    ...(facts.dns.forwarding ?? []).flatMap(forwardingProblems),
    ...outsideServerProblems(facts.outside),
    ...xdsProblems(facts.xds, facts.nowMs),
    ...facts.exports.flatMap(exportProblems),
    ...(facts.withdrawnImports ?? []).map((withdrawn) => withdrawnProblem(withdrawn, facts.members)),
    ...ofImports,
    ...facts.api.kinds.flatMap((kind) => kindProblems(kind, facts.api.available)),
    ...facts.api.kinds.flatMap((kind) => watchFaultProblems(kind, facts.nowMs)),
  ];
  return problems.sort(bySeverity);
}

function problemOf(
  code: ProblemCodes,
  object: string,
  message: string,
  clusters: readonly string[] = [],
): Problem {
  const causing = clusters.length > 0 && { clusters: clusters.slice(0, MAX_CAUSING_CLUSTERS) };
  return { severity: kindOf(code).severity, code, object, message, ...causing };
}

interface OwnFacts extends Pick<StatusFacts, "self" | "members" | "api" | "nowMs"> {
  readonly dns: Pick<StatusFacts["dns"], "synced" | "selfCheck">;
}

/** Problems of this daemon itself, not of its peers or services. */
export function findOwnProblems({ self, members, dns, api, nowMs }: OwnFacts): readonly Problem[] {
  const found: Problem[] = [];
  const add = (code: ProblemCode, message: string) => found.push(problemOf(code, self.cluster, message));
  const isBrief = dns.synced && (api.downSeconds ?? Number.POSITIVE_INFINITY) < MIN_API_OUTAGE_SECONDS;
  // Without a server, no request has been sent yet.
  const hasApiFailed = !api.available && api.server !== "" && !isBrief;
  const isStarting =
    nowMs - self.startedAtMs < START_TIMEOUT_MS &&
    !hasApiFailed &&
    api.kinds.every(({ state, problem }) => state !== "unknown" || problem === undefined);
  if (hasApiFailed) {
    add(
      "ApiUnavailable",
      `The Kubernetes API does not answer: ${api.lastError}. DNS still answers; objects and exports of this cluster are updated when the API is back`,
    );
  }
  if (!dns.synced)
    add(
      isStarting ? "Starting" : "DnsNotSynced",
      "DNS answers SERVFAIL until the first lists from the Kubernetes API are complete",
    );
  if (
    dns.synced &&
    !dns.selfCheck.ok &&
    (dns.selfCheck.failures ?? Number.POSITIVE_INFINITY) >= MIN_FAILED_SELF_CHECKS
  )
    add("DnsSelfCheckFailed", dns.selfCheck.message);
  if (self.isolated) {
    add(
      "Isolated",
      "At most half of the members are reachable: until that changes, no endpoints expire and nothing is deleted because of silence",
    );
  }
  const own = members.find((each) => each.self);
  const state = own?.record?.state ?? "alive";
  if (state !== "alive") {
    const undo = `kubectl patch csm ${self.cluster} --type merge -p '{"spec":{"leave":null}}'`;
    if (state === "left")
      add(
        "ClusterLeft",
        `This cluster has left the clusterset, and no other cluster imports its exports. To join again: ${undo}`,
      );
    else
      add(
        "ClusterLeaving",
        `This cluster is leaving the clusterset, and other clusters will stop importing its exports. To stay: ${undo}`,
      );
  }
  const { holder, cause, sinceMs, isCandidate = true } = self.replica;
  const isElectionOverdue = (isCandidate || !isStarting) && nowMs - sinceMs > ELECTION_TIMEOUT_MS;
  if (holder === undefined && api.available && isElectionOverdue) {
    add("NoSequencer", `No replica publishes changes or writes to the Kubernetes API: ${cause}`);
  }
  if (self.numberingProblem !== undefined) {
    add("NotNumbered", `Other clusters get no changes from here: ${self.numberingProblem}`);
  }
  if (self.memberPoliciesLost) {
    add(
      "RevocationsLost",
      "The CRD of ClusterSetMember was missing when the daemon started, so revocations and limits of clusters are unknown and not applied: " +
        "apply deploy/crds, then revoke the clusters again",
    );
  }
  for (const { reason, message, atMs } of own?.latestRefusals?.values() ?? [])
    if (isRecent(atMs, nowMs)) add(reason, message);
  const leftMs = (self.certificateNotAfterMs ?? Number.POSITIVE_INFINITY) - nowMs;
  if (leftMs < DAY_MS)
    add(
      "CertificateExpires",
      `The certificate of this cluster expires ${showTime(self.certificateNotAfterMs)}`,
    );
  for (const problem of self.certificateProblems) add("CertificateProblem", problem);
  return found;
}

function memberProblems(
  member: MemberView,
  { members, nowMs }: Pick<StatusFacts, "members" | "nowMs">,
): readonly Problem[] {
  const found: Problem[] = [];
  if (SILENT.has(member.verdict)) {
    const { dialProblem: problem } = member;
    const because = problem === undefined ? "" : `. Last attempt: ${withAddress(problem)}`;
    const message = `${member.verdict} since ${showTime(member.sinceMs)}. Changes of its exports do not arrive here. Cause: ${member.cause}${because}`;
    found.push(problemOf("PeerSilent", member.cluster, message));
  } else if (member.verdict === "unknown" && member.dialProblem !== undefined) {
    const message = `Not connected since this daemon started; its last known services stay in use. ${withAddress(member.dialProblem)}`;
    found.push(problemOf("PeerNotConnected", member.cluster, message));
  } else if (member.changesRefused !== undefined) {
    found.push(problemOf("ChangesRefused", member.cluster, member.changesRefused));
  } else if (member.lagMs > MAX_LAG_MS) {
    const message = `Connected, but has not acknowledged this cluster's changes for ${Math.floor(member.lagMs / 1_000)} s, and routes by old data; check the status and the CPU of its daemon`;
    found.push(problemOf("PeerLags", member.cluster, message));
  }
  for (const { reason, message } of [...(member.withheld ?? []), ...(member.notices ?? [])])
    found.push(problemOf(reason, member.cluster, message));
  const isReported = found.some(({ code }) => code === member.lastRefusal?.reason);
  if (isReported || isOriginTrustedNow(member.lastRefusal, members)) return found;
  return [...found, ...refusalProblems(member.cluster, member.lastRefusal, nowMs)];
}

/**
 * Whether a refusal is outdated: its message names a cluster with an unknown certificate, and that cluster is now connected. This
 * happens while clusters join: a peer can relay data of a new cluster just before this cluster trusts the new one.
 */
function isOriginTrustedNow(refusal: Refusal | undefined, members: readonly MemberView[]): boolean {
  return (
    refusal?.reason === "CertificateUnknown" &&
    members.some(
      ({ cluster, verdict }) => verdict === "connected" && refusal.message.includes(`"${cluster}"`),
    )
  );
}

function withAddress({ address, message }: NonNullable<MemberView["dialProblem"]>): string {
  return message.includes(address) ? message : `${address}: ${message}`;
}

function seedProblems({ address, problem }: SeedFacts, members: readonly MemberView[]): readonly Problem[] {
  if (problem === undefined) return [];
  // PeerSilent reports the same error with the name of the cluster.
  if (members.some(({ verdict, addresses }) => SILENT.has(verdict) && addresses.includes(address))) return [];
  const message = `No cluster was found at this configured address: ${problem.message}`;
  return [problemOf("PeerNotFound", address, message)];
}

/**
 * Returns the last connection that failed before its cluster id was verified. Returns undefined if a member has connected since
 * then, because the failed connection was probably from that member. Any other cluster retries, and is reported again.
 * An interrupted handshake counts only while a cluster is missing: a cut link or a busy machine causes it, and it needs no repair.
 */
function lastUnverifiedRefusal({
  strangers,
  members,
  seeds,
}: Pick<StatusFacts, "strangers" | "members" | "seeds">): Refusal | undefined {
  const { last } = strangers;
  if (last === undefined) return undefined;
  const peers = members.filter(({ self }) => !self);
  if (kindOf(last.reason).endsWith !== "contact")
    return peers.some((peer) => isOver(last, peer)) ? undefined : last;
  const isMissing =
    peers.some(({ verdict }) => SILENT.has(verdict) || verdict === "unknown") ||
    seeds.some(({ problem }) => problem !== undefined);
  return isMissing || peers.length === 0 ? last : undefined;
}

function refusalProblems(object: string, last: Refusal | undefined, nowMs: number): readonly Problem[] {
  if (last === undefined || !isRecent(last.atMs, nowMs)) return [];
  if (last.reason.startsWith("Handshake") && nowMs - last.atMs > HANDSHAKE_REPEAT_MS) return [];
  const message = `${last.message} (${showTime(last.atMs)})`;
  return [problemOf(last.reason, object, message)];
}

function exportProblems(fact: ExportFacts): readonly Problem[] {
  if (fact.held) {
    const message = `Its ServiceExport was deleted with its CRD and stays in force until ${endOfRetention(fact.heldUntilMs)}; apply it again`;
    return [problemOf("ExportHeld", fact.service, message)];
  }
  return fact.reason === "" ? [] : [problemOf(fact.reason, fact.service, fact.message)];
}

function endOfRetention(endsAtMs: number | undefined): string {
  return showTime(endsAtMs) ?? `${CRD_REMOVAL_GRACE_MS / 60_000} minutes after the CRD is back`;
}

export function importProblems(facts: ImportFacts): readonly Problem[] {
  const { imported } = facts;
  // If pods and outside clients have the same problem, it is listed once, with both messages.
  const byCode = Map.groupBy(
    [...inClusterProblems(facts), ...outsideNameProblems(imported)],
    ({ code }) => code,
  );
  return [
    ...byCode
      .values()
      .map((same) => ({ ...same[0]!, message: same.map(({ message }) => message).join(". ") })),
    ...termProblems(imported).map(({ code, message }) => problemOf(code, imported.service, message)),
  ];
}

function inClusterProblems({ imported, refusal }: ImportFacts): readonly Problem[] {
  const object = imported.service;
  if (!imported.namespaceExists) {
    const message =
      "The namespace does not exist here, so the service is not imported; create it to import it";
    return [problemOf("NamespaceMissing", object, message)];
  }
  if (refusal !== undefined) return [problemOf("ImportRefused", object, refusal)];
  const { problem } = imported;
  if (problem !== undefined) return [problemOf(problem.reason, object, problem.message)];
  const { reason, message } = endpointsCondition(imported);
  if ((reason === "LastResort" || reason === "OnlyTerminating") && usesOnlyFailedEndpoints(imported))
    return [problemOf("NoReachableEndpoint", object, message, listCausingClusters(imported))];
  const found = findFailedInUse(imported) ?? (reason === "EndpointsReady" ? undefined : { reason, message });
  if (found === undefined) return shareProblems(imported);
  return [problemOf(found.reason, object, found.message, listCausingClusters(imported))];
}

function listCausingClusters({ clusters }: ImportFacts["imported"]): readonly string[] {
  const causing = clusters.filter((exporter) => {
    const { eligibility, refused } = exporter;
    if (refused !== undefined || (eligibility !== undefined && hasFailed(eligibility))) return true;
    return samplesOf(exporter).some(hasFailure);
  });
  return causing.map(({ cluster }) => cluster);
}

/** A FailoverPolicy reports this in its own status. Weights of members and the default policy have no such place. */
function shareProblems(imported: ImportFacts["imported"]): readonly Problem[] {
  const warning = imported.failover?.source.kind === "policy" ? undefined : shareWarning(imported);
  return warning === undefined ? [] : [problemOf("SharesFarOff", imported.service, warning)];
}

function withdrawnProblem(
  { service, atMs, exporters, isNamespaceDeleted }: WithdrawnImport,
  members: readonly MemberView[],
): Problem {
  const causeOf = (exporter: string): string => {
    const member = members.find(({ cluster }) => cluster === exporter);
    if (member === undefined) return `${exporter} is no longer a member`;
    if (member.verdict === "left") return `${exporter} has left the clusterset`;
    if (member.verdict === "revoked") return `${exporter} is revoked here`;
    return `${exporter} no longer exports it${member.withheld?.length ? ", or may not export it here" : ""}`;
  };
  const cause = isNamespaceDeleted ? "its namespace was deleted here" : listText(exporters.map(causeOf), 3);
  const message = `Clients still look up its name, which has not existed since ${showTime(atMs)}: ${cause}`;
  const refused = members.filter(
    ({ cluster, verdict, withheld }) =>
      exporters.includes(cluster) && (verdict === "revoked" || withheld?.length),
  );
  return problemOf(
    "ImportWithdrawn",
    service,
    message,
    refused.map(({ cluster }) => cluster),
  );
}

function kindProblems(kind: KindFacts, isAvailable: boolean): readonly Problem[] {
  return [...stateProblems(kind, isAvailable), ...retentionProblems(kind)];
}

function retentionProblems({ kind, held }: KindFacts): readonly Problem[] {
  if (held === undefined) return [];
  const { count, remade, endsAtMs } = held;
  const message = remade
    ? `${count} were deleted with their CRD. Their settings stay in force, and the objects are created again when the CRD is back`
    : `${count} were deleted with their CRD and stay in force until ${endOfRetention(endsAtMs)}; apply them again`;
  return [problemOf("ObjectsHeld", kind, message)];
}

/** While the API does not answer, the problem ApiUnavailable covers all kinds. */
function stateProblems(kind: KindFacts, isAvailable: boolean): readonly Problem[] {
  if (kind.state === "synced") return isAvailable ? watchProblems(kind) : [];
  if (kind.state === "unknown" && !isAvailable) return [];
  const { code, message } = MISSING[kind.state];
  const because = kind.state === "absent" || kind.problem === undefined ? "" : `: ${kind.problem}`;
  const isExpected = kind.optional && kind.state === "absent";
  return [problemOf(isExpected ? "OptionalKindAbsent" : code, kind.kind, `${message}${because}`)];
}

const MISSING = {
  absent: {
    code: "KindAbsent",
    message: "The Kubernetes API does not have this kind; it is requested again every 10 s",
  },
  forbidden: {
    code: "KindForbidden",
    message:
      "The daemon may not list this kind and treats it as missing; apply deploy/rbac.yaml of this version",
  },
  unknown: { code: "KindUnknown", message: "The first list of this kind is not complete yet" },
} as const;

/** Reports a kind that the daemon can list but not watch. The daemon then lists it periodically. */
function watchProblems({ kind, problem }: KindFacts): readonly Problem[] {
  if (problem === undefined) return [];
  const message = `Changes of this kind are noticed late, because it cannot be watched: ${problem}`;
  return [problemOf("KindNotWatched", kind, message)];
}

function watchFaultProblems({ kind, lastFault }: KindFacts, nowMs: number): readonly Problem[] {
  if (lastFault === undefined || !isRecent(lastFault.atMs, nowMs)) return [];
  const message = `A watch of the Kubernetes API failed at ${showTime(lastFault.atMs)}: ${lastFault.message}`;
  return [problemOf("WatchUnreliable", kind, message)];
}
