import { listOutlines, type StatusSummary, withSummary } from "../../../http/status/status-summary.ts";
import { attemptsText, type StatusDocument } from "../../../http/status/status-text.ts";
import { type DataPlaneStatus, rowOf } from "../../../model/data-plane.ts";
import { isInContact, isMember } from "../../../model/member.ts";
import { PATH_TEXTS } from "../../../model/path.ts";
import { drainText } from "../../../model/restriction.ts";
import { movedText } from "../../../problems/incident-text.ts";
import { findMoves, type Moves } from "../../../problems/moves.ts";
import { isRelevantTo } from "../../../problems/problem.ts";
import { findWriteOutage } from "../../../problems/unwritten-text.ts";
import { type Load, loadText } from "../../../resolve/forecast/load.ts";
import { attachmentCells } from "../../../resolve/report/attachment-report.ts";
import { RESERVE_LIMITS } from "../../../resolve/report/explain/reserve-limits.ts";
import { splitText } from "../../../resolve/traffic/shares.ts";
import { durationText } from "../../../runtime/format-time.ts";
import { listText } from "../../../text/printable.ts";
import type { AnyStatus } from "../../common/daemon-client.ts";
import type { Result } from "../../common/equal-results.ts";
import { type Health, healthOf, worstOf } from "../../common/health.ts";
import type { Line } from "../../common/printer.ts";
import type { Session } from "../../common/session.ts";
import { countText, MARKS, shorten } from "../../common/text.ts";
import {
  allPrimaryLines,
  listIncidents,
  MAX_LINES_PER_KIND,
  problemLines,
  worstEffect,
} from "./problem-lines.ts";

export type Peer = StatusDocument["peers"][number];
export type Restriction = Peer["restriction"];
export type Problem = StatusDocument["problems"][number];

/** The part of a daemon's status that `causeway status` prints. The field names are a public interface. */
export interface StatusReport
  extends Pick<StatusDocument, "self" | "peers" | "neverConnected" | "problems" | "dataPlane" | "podRanges">,
    Partial<Pick<StatusDocument, "exports" | "imports" | "attached">>,
    Moves {
  /** The addresses that the daemon is still dialing for the first time, with no success or error yet. Absent if there are none. */
  readonly firstDials?: readonly string[];
  readonly health: Health;
  readonly exported: number;
  readonly imported: number;
  /** The imports without a policy whose traffic goes to another region, although own pods are ready. Empty if `summary` has no groups. */
  readonly leavingRegion: readonly string[];
  /** The imports whose primary has failed, with each standby that could be promoted. */
  readonly promotable: readonly Readonly<Record<"service" | "primary" | "standby", string>>[];
  /** The exports that are drained by their annotation. */
  readonly drains: readonly {
    readonly service: string;
    readonly cluster: string;
    readonly restriction: Restriction;
  }[];
  /** The imports whose traffic is returning to a tier. */
  readonly returns: readonly Readonly<Record<"service" | "message", string>>[];
  /** The imports with endpoints that are left out, the highest load first. */
  readonly loads: readonly (Load & { readonly service: string })[];
  /** Of the selected services. It is not part of the output. */
  readonly summary: StatusSummary;
}

export interface StatusFilter {
  /** Omits the services and policies of other namespaces, and their problems. */
  readonly namespace?: string | undefined;
  readonly listsServices: boolean;
}

const AMBIENT_NOTE =
  "Mesh: Istio's ambient mode; STRICT refuses other clusters, and a reserve needs a running daemon";
const LINKERD_NOTE = "Mesh: Linkerd; other clusters get plain text, and a reserve needs a running daemon";

export function reportStatus(status: AnyStatus, { namespace, listsServices }: StatusFilter): StatusReport {
  const isSelected = (service: string) => namespace === undefined || service.startsWith(`${namespace}/`);
  const problems = status.problems.filter((each) => namespace === undefined || isRelevantTo(namespace, each));
  const exports = status.exports.filter(({ service }) => isSelected(service));
  const imports = status.imports.filter(({ service }) => isSelected(service));
  const attached = status.attached.filter(({ service }) => isSelected(service));
  const { summary } = withSummary({ ...status, exports, imports, attached });
  const failed = new Set(
    problems.flatMap(({ code, object }) =>
      code === "NothingReady" || code === "NoReachableEndpoint" ? object : [],
    ),
  );
  const firstDials = listFirstDials(status);
  return {
    health: worstOf(problems.map(healthOf)),
    exported: summary.counts.validExports,
    imported: summary.counts.importsWithNamespace,
    ...findMoves(
      imports.flatMap(({ service, hasMoved }) => (hasMoved ? service : [])),
      attached,
      status.self.cluster,
    ),
    leavingRegion: listLeavingRegion(summary),
    promotable: imports.flatMap(({ service, primary, readyStandbys = [] }) =>
      primary && failed.has(service) ? readyStandbys.map((standby) => ({ service, primary, standby })) : [],
    ),
    drains: imports.flatMap(({ service, drains = [] }) => drains.map((drain) => ({ service, ...drain }))),
    returns: imports.flatMap(({ service, returning }) => (returning ? { service, message: returning } : [])),
    loads: imports
      .flatMap(({ service, load }) => (load ? { service, ...load } : []))
      .sort((a, b) => b.factor! - a.factor!),
    problems,
    self: status.self,
    podRanges: status.podRanges,
    ...(status.dataPlane && { dataPlane: status.dataPlane }),
    peers: status.peers,
    ...(status.neverConnected && { neverConnected: status.neverConnected }),
    ...(firstDials.length > 0 && { firstDials }),
    ...(listsServices && { exports, imports, attached }),
    summary,
  };
}

export function listLeavingRegion(summary: StatusSummary): readonly string[] {
  return listOutlines(summary).flatMap(({ service, leavesRegion }) => (leavesRegion ? service : []));
}

function listFirstDials({ peers, seeds, neverConnected = [] }: StatusDocument): readonly string[] {
  const ofPeers = new Set(peers.flatMap(({ addresses }) => addresses));
  const withResult = seeds.flatMap(({ address, cluster, lastError }) =>
    cluster || lastError ? address : [],
  );
  // `seeds` lists the addresses that the daemon dials. During startup it can be incomplete, so add those of `neverConnected`.
  const all = new Set([
    ...seeds.map(({ address }) => address),
    ...neverConnected.flatMap(({ addresses }) => addresses),
  ]);
  return [...all.difference(ofPeers).difference(new Set(withResult))];
}

export function restrictionText(restriction: Restriction): string {
  if (restriction === undefined) return "is not drained";
  return `is ${drainText({ ...restriction, by: restriction.onlyHere ? "us" : "itself" })}`;
}

/** Returns the daemon's time, so that ages are right even if the clock of this machine is not. */
export function daemonTimeMs({ startedAt = "", uptimeSeconds }: StatusDocument["self"]): number {
  return Date.parse(startedAt) + uptimeSeconds * 1_000;
}

export function rttText({ rttMs }: Peer): string {
  return rttMs === undefined ? "-" : `${Math.ceil(rttMs)}ms`;
}

export function countOtherMembers({
  peers,
  neverConnected = [],
}: Pick<StatusReport, "peers" | "neverConnected">): number {
  return peers.filter(isMember).length + neverConnected.length;
}

/** A peer that has announced a restart counts neither as reachable nor as missing. */
export function reachableText(report: Pick<StatusReport, "peers" | "neverConnected">): string {
  const { peers } = report;
  if (countOtherMembers(report) === 0) return "no other members";
  const restarting = peers.filter(({ verdict }) => verdict === "restarting").length;
  const expected = countOtherMembers(report) - restarting;
  const reachable = `${peers.filter(isInContact).length} of ${countText(expected, "peer")} reachable`;
  if (restarting === 0) return reachable;
  return `${expected === 0 ? "" : `${reachable}, `}${countText(restarting, "peer")} restarting`;
}

export function statusLines(
  report: StatusReport & { readonly context: string },
  session: Session,
): readonly Line[] {
  const { context, self, health, exported, imported } = report;
  const limit = (lines: readonly string[]) => shorten(lines, session.output.isWide, MAX_LINES_PER_KIND);
  const origin = `${context === self.cluster ? "" : `context ${context}, `}clusterset ${self.clusterset}`;
  const counts = `${reachableText(report)}, ${countText(exported, "service")} exported, ${imported} imported`;
  const incidents = listIncidents([{ ...report, source: self.cluster }]);
  const problems = problemLines(incidents, 1, session);
  const move = [movedText([report])].filter(Boolean);
  const headline = [worstEffect(incidents) ?? [], move].flat().join(". ");
  const location = self.location ? [{ kind: "place", text: `Location: ${self.location}` }] : [];
  const notes = Map.groupBy([...location, ...listNotes(report)], ({ kind }) => kind);
  return [
    ...(health === "ok"
      ? [[`${MARKS.ok} ${self.cluster} (${origin}): ${counts}`, ...move].join(". "), ...problems]
      : [
          `${MARKS[health]} ${self.cluster}: ${headline || "No effect on clients is known"}`,
          ...problems,
          ...allPrimaryLines([report], session).map((line) => `  ${line}`),
          "",
          `  ${self.cluster} (${origin}): ${counts}`,
        ]),
    ...[
      ...NOTE_KINDS.flatMap((kind) => limit(notes.get(kind)?.map(({ text }) => text) ?? [])),
      ...regionLines([report]),
    ].map((line) => `  ${line}`),
    ...[
      peerRows(report, session.output.isWide),
      exportRows(report),
      importRows(report),
      attachedRows(report),
    ].flatMap((rows) => (rows.length > 1 ? ["", { rows, indent: "  " }] : [])),
  ];
}

const NOTE_KINDS = ["member", "traffic", "clusterDrain", "exportDrain", "place"] as const;

/** A line about a state that is no problem. */
interface Note extends Omit<Result, "source"> {
  readonly kind: (typeof NOTE_KINDS)[number];
}

export function listNotes(report: StatusReport): readonly Note[] {
  const { self, peers, loads, returns, drains, dataPlane } = report;
  const note = (kind: Note["kind"], text: string, object = text): Note => ({ kind, object, text });
  return [
    ...notConnectedLines(report).map((text) => note("member", text)),
    ...loads.map((load) => note("traffic", `- ${load.service}: ${loadText(load)}`, load.service)),
    ...returns.map(({ service, message }) => note("traffic", `- ${service}: ${message}`)),
    ...[self, ...peers].flatMap(({ cluster, restriction }) =>
      restriction ? note("clusterDrain", `- ${cluster} ${restrictionText(restriction)}`) : [],
    ),
    ...drains.map(({ service, cluster, restriction }) =>
      note("exportDrain", `- ${service} in ${cluster} ${restrictionText(restriction)}`),
    ),
    ...(dataPlane ? [note("place", dataPlaneText(dataPlane))] : []),
    ...(dataPlane?.ambient ? [note("place", AMBIENT_NOTE)] : []),
    ...(dataPlane?.linkerd ? [note("place", LINKERD_NOTE)] : []),
  ];
}

/** Describes the connections that are still pending. Failed attempts are omitted, because the problem PeerNotFound reports them. */
function notConnectedLines({ neverConnected = [], firstDials = [] }: StatusReport): readonly string[] {
  const ofMembers = new Set(neverConnected.flatMap(({ addresses }) => addresses));
  return [
    ...neverConnected.flatMap((member) =>
      member.lastError ? [] : `- ${member.cluster} has never connected. ${attemptsText(member)}`,
    ),
    ...firstDials.flatMap((address) =>
      ofMembers.has(address) ? [] : `- The first attempt to connect to ${address} has no result yet`,
    ),
  ];
}

function dataPlaneText({ name, basis }: DataPlaneStatus): string {
  const limit = RESERVE_LIMITS[rowOf(name).usesServing];
  return `Data plane: ${name} (${basis})${limit === undefined ? "" : `; ${limit}`}`;
}

/** Whether {@link regionLines} needs the groups of the summaries, because it counts each service once. */
export function haveOtherServicesLeavingRegion(reports: readonly StatusReport[]): boolean {
  const leaving = reports.filter(({ summary }) => summary.counts.leavingRegion > 0);
  return new Set(leaving.map(({ summary }) => summary.digests.leavingRegion)).size > 1;
}

/** The default of the specification surprises users that expect local traffic, but it is no fault. */
export function regionLines(reports: readonly StatusReport[]): readonly string[] {
  const size = haveOtherServicesLeavingRegion(reports)
    ? new Set(reports.flatMap(({ leavingRegion }) => leavingRegion)).size
    : Math.max(0, ...reports.map(({ summary }) => summary.counts.leavingRegion));
  if (size === 0) return [];
  return [
    `- ${countText(size, "service")} without a policy ${size === 1 ? "sends" : "send"} traffic to other regions under the clusterset name, while local pods are ready. To prefer near pods, set "failover: {default: {}}" in the configuration`,
  ];
}

function peerRows({ self, peers }: StatusReport, isWide: boolean): readonly string[][] {
  const nowMs = daemonTimeMs(self);
  const heading = [
    "CLUSTER",
    "VERDICT",
    "SINCE",
    "RTT",
    "LAG",
    "EXPORTS",
    "PODS",
    "CERTIFICATE",
    "VERSION",
    "PATH",
  ];
  const rows = peers.map((peer) => {
    const validMs = Date.parse(peer.certificateNotAfter ?? "") - nowMs;
    return [
      peer.cluster,
      peer.verdict,
      durationText(nowMs - Date.parse(peer.since ?? "")),
      ...(isInContact(peer) ? [rttText(peer), durationText(peer.lagSeconds * 1_000)] : ["-", "-"]),
      String(peer.services),
      String(peer.pods),
      validMs < 0 ? "expired" : durationText(validMs),
      peer.version,
      PATH_TEXTS[peer.path.state],
      ...(isWide ? [peer.region, peer.zone, peer.addresses.join(","), peer.cause] : []),
    ].map((cell) => cell || "-");
  });
  return [[...heading, ...(isWide ? ["REGION", "ZONE", "ADDRESSES", "CAUSE"] : [])], ...rows];
}

export function exportRows({ exports = [] }: StatusReport): readonly string[][] {
  return [
    ["EXPORT", "STATE", "ACKNOWLEDGED", "OTHER CLUSTERS"],
    ...exports.map(({ service, reason, ackedBy, peers, imported }) => [
      service,
      reason || "exported",
      `${ackedBy}/${peers}`,
      imported?.message || "-",
    ]),
  ];
}

/** Returns a suffix which shows that the daemon cannot write now, so the EndpointSlices may differ from what it has chosen. */
function unconfirmedSuffix({ problems }: StatusReport): string {
  return findWriteOutage(problems) ? " (not confirmed)" : "";
}

export function importRows(report: StatusReport): readonly string[][] {
  const { imports = [] } = report;
  const suffix = unconfirmedSuffix(report);
  return [
    ["IMPORT", "TYPE", "IP", "READY", "NEW CONNECTIONS", "STANDBY"],
    ...imports.map(({ service, type, ips, clusters, traffic, hasStandby, readyStandbys }) => [
      service,
      type,
      ips.join(",") || "-",
      clusters.map(({ cluster, ready, endpoints }) => `${cluster} ${ready}/${endpoints}`).join(", "),
      traffic?.shares.length ? splitText(traffic, " 100 %") + suffix : "-",
      readyStandbys?.length
        ? `${listText(readyStandbys)} (by promote)`
        : hasStandby === undefined
          ? "-"
          : hasStandby
            ? "yes"
            : "none",
    ]),
  ];
}

export function attachedRows(report: StatusReport): readonly string[][] {
  const suffix = unconfirmedSuffix(report);
  const rows = (report.attached ?? [])
    .map(attachmentCells)
    .map((cells) => [...cells.slice(0, -1), cells.at(-1) + suffix]);
  return [["ATTACHED SERVICE", "IMPORT", "STATE"], ...rows];
}
