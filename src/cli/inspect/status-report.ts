import type { StatusDocument } from "../../http/status/status-text.ts";
import type { DataPlane } from "../../model/data-plane.ts";
import { decodeReason } from "../../model/drain-reason.ts";
import { notChecked, PATH_TEXTS, type PathView } from "../../model/path.ts";
import { foldProblems, type Incident, UNVERIFIED_CLUSTER } from "../../problems/causes.ts";
import { listEffects, movedText, objectsText } from "../../problems/incident-text.ts";
import { nextStepOf } from "../../problems/next-step.ts";
import { isRelevantTo } from "../../problems/problem.ts";
import { type Load, loadText } from "../../resolve/load.ts";
import { attachmentCells } from "../../resolve/report/attachment-report.ts";
import { splitText } from "../../resolve/traffic/shares.ts";
import { listText } from "../../text/printable.ts";
import { isMember } from "../operate/clusterset.ts";
import { type Health, healthOf, worstOf } from "../operate/health.ts";
import { fitTable } from "../operate/layout.ts";
import type { Session } from "../operate/session.ts";
import { countText, durationText, MARKS, shorten } from "../operate/text.ts";

export type Peer = StatusDocument["peers"][number];
export type Restriction = Peer["restriction"];
export type Problem = StatusDocument["problems"][number];

/** The part of a daemon's status that `causeway status` prints. The field names are a public interface. */
export interface StatusReport
  extends Pick<StatusDocument, "self" | "peers" | "problems" | "dataPlane">,
    Partial<Pick<StatusDocument, "exports" | "imports" | "attached">> {
  /** Undefined for daemons before 0.2.0. */
  readonly podRanges: readonly string[] | undefined;
  readonly health: Health;
  readonly exported: number;
  readonly imported: number;
  /** The imports whose traffic has left some clusters or pods. */
  readonly moved: readonly string[];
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
}

export interface StatusFilter {
  /** Omits the services and policies of other namespaces, and their problems. */
  readonly namespace?: string | undefined;
  readonly listsServices: boolean;
}

/** Limits the output: one failure can affect thousands of services, and their problems would push the cause off the screen. */
const MAX_PROBLEMS_PER_CODE = 5;

const RESERVE_LIMITS: Readonly<Partial<Record<DataPlane, string>>> = {
  "ovn-kubernetes": "; a reserve with another target port needs a running daemon",
  "kube-router": "; a reserve needs a running daemon",
};

export function reportStatus(
  status: StatusDocument,
  { namespace, listsServices }: StatusFilter,
): StatusReport {
  const isSelected = (service: string) => namespace === undefined || service.startsWith(`${namespace}/`);
  const problems = status.problems.filter((each) => namespace === undefined || isRelevantTo(namespace, each));
  const exports = status.exports.filter(({ service }) => isSelected(service));
  const imports = status.imports.filter(({ service }) => isSelected(service));
  // Older daemons do not have this field.
  const attached = (status.attached ?? []).filter(({ service }) => isSelected(service));
  const failed = new Set(
    problems.flatMap(({ code, object }) =>
      code === "NothingReady" || code === "NoReachableEndpoint" ? object : [],
    ),
  );
  return {
    health: worstOf(problems.map(healthOf)),
    exported: exports.filter(({ valid }) => valid).length,
    imported: imports.filter(({ namespaceExists }) => namespaceExists).length,
    moved: imports.flatMap(({ service, hasMoved }) => (hasMoved ? service : [])),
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
    ...(listsServices && { exports, imports, attached }),
  };
}

export function isReachable({ verdict }: Pick<Peer, "verdict">): boolean {
  return verdict === "connected" || verdict === "relayed";
}

/** @param outdated the clusters whose version ignores the restriction */
export function restrictionText(restriction: Restriction, outdated: readonly string[] = []): string {
  if (restriction === undefined) return "is not drained";
  const { kind, endsAt, onlyHere, reason } = restriction;
  const state = `${kind === "draining" ? kind : "in maintenance"}${endsAt ? ` until ${endsAt}` : ""}`;
  const except = outdated.length === 0 ? "" : ` except ${listText(outdated)}`;
  return `is ${state} (${onlyHere ? "only for this cluster" : `for all clusters${except}`})${reason && `: ${decodeReason(reason)}`}`;
}

/** Lists the members whose version ignores the drain of an export. */
export function listIgnoringExportDrains(peers: readonly Peer[]): readonly string[] {
  return peers.flatMap((peer) => (isMember(peer) && peer.followsExportDrains === false ? peer.cluster : []));
}

/** Returns the daemon's time, so that ages are right even if the clock of this machine is not. */
export function daemonTimeMs({ startedAt = "", uptimeSeconds }: StatusDocument["self"]): number {
  return Date.parse(startedAt) + uptimeSeconds * 1_000;
}

export function pathOf({ path }: Pick<Peer, "path">): Pick<PathView, "state" | "message"> {
  return path ?? notChecked("The version of this cluster's daemon has no path check");
}

export function rttText({ rttMs }: Peer): string {
  return rttMs === undefined ? "-" : `${Math.ceil(rttMs)}ms`;
}

/** A peer that has announced a restart counts neither as reachable nor as missing. */
export function reachableText(peers: readonly Peer[]): string {
  if (!peers.some(isMember)) return "no other members";
  const restarting = peers.filter(({ verdict }) => verdict === "restarting").length;
  const expected = peers.filter(isMember).length - restarting;
  const reachable = `${peers.filter(isReachable).length} of ${countText(expected, "peer")} reachable`;
  if (restarting === 0) return reachable;
  return `${expected === 0 ? "" : `${reachable}, `}${countText(restarting, "peer")} restarting`;
}

export function statusLines(
  report: StatusReport & { readonly context: string },
  session: Session,
): readonly string[] {
  const { context, self, peers, health, exported, imported, moved, dataPlane } = report;
  const origin = `${context === self.cluster ? "" : `context ${context}, `}clusterset ${self.clusterset}`;
  const counts = `${reachableText(peers)}, ${countText(exported, "service")} exported, ${imported} imported`;
  const incidents = foldProblems(report.problems, self.cluster);
  const problems = incidents.flatMap((incident) => incidentLines(incident, context, session));
  const [effect] = incidents.flatMap((each) => listEffects(each, self.cluster));
  const outdated = listIgnoringExportDrains(peers);
  const move = moved.length === 0 ? [] : [movedText(moved)];
  const headline = [...(effect === undefined ? [] : [effect]), ...move].join(". ");
  return [
    ...(health === "ok"
      ? [[`${MARKS.ok} ${self.cluster} (${origin}): ${counts}`, ...move].join(". "), ...problems]
      : [
          `${MARKS[health]} ${self.cluster}: ${headline || "No effect on clients is known"}`,
          ...problems,
          ...promotionLines(report, context, session),
          "",
          `  ${self.cluster} (${origin}): ${counts}`,
        ]),
    ...shorten(
      [
        ...report.loads.map((load) => `- ${load.service}: ${loadText(load)}`),
        ...report.returns.map(({ service, message }) => `- ${service}: ${message}`),
      ],
      session.output.isWide,
      MAX_PROBLEMS_PER_CODE,
    ).map((line) => `  ${line}`),
    ...[self, ...peers].flatMap(({ cluster, restriction }) =>
      restriction ? `  - ${cluster} ${restrictionText(restriction)}` : [],
    ),
    ...(self.location ? [`  Location: ${self.location}`] : []),
    ...shorten(
      report.drains.map(
        ({ service, cluster, restriction }) =>
          `- ${service} in ${cluster} ${restrictionText(restriction, outdated)}`,
      ),
      session.output.isWide,
      MAX_PROBLEMS_PER_CODE,
    ).map((line) => `  ${line}`),
    ...(dataPlane
      ? [`  Data plane: ${dataPlane.name} (${dataPlane.basis})${RESERVE_LIMITS[dataPlane.name] ?? ""}`]
      : []),
    ...[
      peerRows(report, session.output.isWide),
      exportRows(report),
      importRows(report),
      attachedRows(report),
    ].flatMap((rows) => (rows.length > 1 ? ["", ...fitTable(rows, "  ")] : [])),
  ];
}

/** The cause, the next step, and then further objects with that cause, and the consequences. */
function incidentLines(
  { severity, causes, consequences }: Incident,
  context: string,
  session: Session,
): readonly string[] {
  const { isWide } = session.output;
  const mark = severity === "info" ? "-" : MARKS[severity];
  const describe = (problem: Problem) =>
    `${problem.code} ${problem.object}: ${isWide ? problem.message : (problem.brief ?? problem.message)}`;
  const [first, ...others] = shorten(
    causes.map((problem) => `${mark} ${describe(problem)}`),
    isWide,
    MAX_PROBLEMS_PER_CODE,
  );
  const { advice, words } = nextStepOf(causes[0]!);
  const folded = Array.from(
    Map.groupBy(consequences, ({ code }) => code),
    // The cause names the cluster. "unverified cluster" would read like an attacker.
    ([code, same]) =>
      `${code} ${objectsText(same.filter(({ object }) => object !== UNVERIFIED_CLUSTER))}`.trimEnd(),
  );
  const results =
    isWide || folded.length === 0
      ? consequences.map(describe)
      : [`${folded.join("; ")} (-o wide has details)`];
  return [
    `  ${first}`,
    ...(severity === "info" ? [] : [`    Next, ${advice}: ${session.suggest(context, ...words)}`]),
    ...others.map((line) => `  ${line}`),
    ...results.map((text) => `    As a result: ${text}`),
  ];
}

/** A promotion needs the context of the standby. If that is another cluster, its id is the best guess for the name. */
function promotionLines(
  { promotable, self }: StatusReport,
  context: string,
  session: Session,
): readonly string[] {
  const lines = promotable.map(({ service, primary, standby }) => {
    const command = session.suggest(
      standby === self.cluster ? context : standby,
      "promote",
      service,
      "--to",
      standby,
    );
    return `${service} does not leave its primary ${primary} by itself. To fail over, make sure that ${primary} accepts no writes, make the copy in ${standby} writable, and run: ${command}`;
  });
  return shorten(lines, session.output.isWide, MAX_PROBLEMS_PER_CODE).map((line) => `  ${line}`);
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
      ...(isReachable(peer) ? [rttText(peer), durationText(peer.lagSeconds * 1_000)] : ["-", "-"]),
      String(peer.services),
      // Older daemons count only addresses.
      String(peer.pods ?? peer.endpoints),
      validMs < 0 ? "expired" : durationText(validMs),
      peer.version,
      PATH_TEXTS[pathOf(peer).state],
      ...(isWide ? [peer.region, peer.zone, peer.addresses.join(","), peer.cause] : []),
    ].map((cell) => cell || "-");
  });
  return [[...heading, ...(isWide ? ["REGION", "ZONE", "ADDRESSES", "CAUSE"] : [])], ...rows];
}

function exportRows({ exports = [] }: StatusReport): readonly string[][] {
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

function importRows({ imports = [] }: StatusReport): readonly string[][] {
  return [
    ["IMPORT", "TYPE", "IP", "READY", "TRAFFIC", "STANDBY"],
    ...imports.map(({ service, type, ips, clusters, traffic, hasStandby, readyStandbys }) => [
      service,
      type,
      ips.join(",") || "-",
      clusters.map(({ cluster, ready, endpoints }) => `${cluster} ${ready}/${endpoints}`).join(", "),
      traffic?.shares.length ? splitText(traffic, " 100 %") : "-",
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

function attachedRows({ attached = [] }: StatusReport): readonly string[][] {
  return [["ATTACHED SERVICE", "IMPORT", "STATE"], ...attached.map(attachmentCells)];
}
