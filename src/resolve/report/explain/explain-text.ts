import type { OutsideName } from "../../../model/outside.ts";
import { PATH_TEXTS } from "../../../model/path.ts";
import { listText } from "../../../text/printable.ts";
import { ONE_TIER } from "../../selection/effective-policy.ts";
import { type AttachmentReport, attachmentLine, unattachedLine } from "../attachment-report.ts";
import { termLines } from "../term-report.ts";
import { joinEndpoints, joinRoutes } from "./dual-stack-text.ts";
import type { ExplainedCluster, ExplainedRoute, Explanation } from "./explain.ts";
import type { ExplainedEndpoint } from "./explain-endpoint.ts";
import { namedPodLines } from "./named-pods.ts";
import { targetText } from "./xds-text.ts";

/** @param shown the messages that the caller prints itself. The text does not repeat them, or a cause that they contain */
export function explanationText(explained: Explanation, shown: readonly string[] = []): string {
  const isNew = (text: string): boolean => !shown.some((message) => message.includes(text));
  const linesOf = (report: AttachmentReport): readonly string[] =>
    attachedLines({ ...report, problems: report.problems.filter(({ message }) => isNew(message)) });
  const { service, type, ips, rule, passedOver, places, clusters, notGranted, conflicts, problems } =
    explained;
  const { terms, unwritten, sidecarsMayStay = false } = explained;
  const first = findDifferentService(explained);
  const condition = `${first ? "under the clusterset name, " : ""}${sidecarsMayStay ? "without a sidecar, " : ""}`;
  return [
    `${service} (${type}${ips.length > 0 ? ` ${ips.join(", ")}` : ""})`,
    ...[...problems, ...(unwritten ? [unwritten] : [])].filter(isNew).map((problem) => `PROBLEM: ${problem}`),
    ...(first ? linesOf(first).slice(1) : []),
    ...(ips.length === 0 && (type === "ClusterSetIP" || problems.length > 0)
      ? []
      : joinRoutes(places.map((route) => withShares(route, clusters))).map(
          ({ because, ...route }) =>
            condition +
            routeText({ ...route, because: isNew(because) ? because : "" }, unwritten ? "should go" : "goes"),
        )),
    ...(explained.xds ?? []).map(targetText),
    ...(explained.warnings ?? []).filter(isNew).map((warning) => `warning: ${warning}`),
    `rule: ${rule}`,
    ...(terms ? termLines(terms, sidecarsMayStay) : []),
    ...passedOver.map((other) => `not applied: ${other}`),
    ...(explained.hasUnattachedService ? ["", unattachedLine(service)] : []),
    ...(explained.attached ?? []).filter((each) => each !== first).flatMap(linesOf),
    ...namedPodLines(explained),
    ...clusters.flatMap(clusterLines),
    ...(explained.outside ? outsideLines(explained.outside) : []),
    ...notGranted.flatMap((line) => ["", line]),
    ...conflicts.map((conflict) => `conflict: ${conflict}`),
    "",
  ].join("\n");
}

/** The attached Service with the name of the import, if its traffic goes to other clusters than that of the import. */
function findDifferentService({ service, places, attached = [] }: Explanation): AttachmentReport | undefined {
  const report = attached.find(
    (each) => each.attached && each.service === service && each.mode !== "all-pods",
  );
  const ofImport = new Set<string>(
    places.flatMap(({ shares }) => shares.flatMap((each) => (each.reachedPercent > 0 ? each.cluster : []))),
  );
  const ofService = new Set(report?.shares.map(({ cluster }) => cluster));
  return ofImport.symmetricDifference(ofService).size > 0 ? report : undefined;
}

/** For the name of one pod, to which the routes of the service do not apply. */
export function podExplanationLines(explained: Explanation): readonly string[] {
  return [
    `${explained.service} (${explained.type}), one pod`,
    "Clients that use this name reach only this pod: no policy, drain or failover moves them",
    ...(explained.attached ?? []).flatMap(attachedLines),
    ...namedPodLines(explained),
  ];
}

const MAX_LISTED_ADDRESSES = 8;

function outsideLines({ name, exists, clusters }: OutsideName): readonly string[] {
  return [
    "",
    `outside clients: ${name}${exists ? "" : " does not exist, because the setting outside.namespaces lacks its namespace"}`,
    ...clusters.map(({ cluster, addresses, because }) => {
      return `  ${cluster}  ${listText(addresses, MAX_LISTED_ADDRESSES) || "left out"}: ${because}`;
    }),
  ];
}

function attachedLines(report: AttachmentReport): readonly string[] {
  const { attached, rule, problems, notes = [] } = report;
  return [
    "",
    attachmentLine(report),
    ...(attached ? [`  it uses ${rule}`] : []),
    ...[...problems.map(({ message }) => message), ...notes].map((line) => `  ${line}`),
  ];
}

/** `active` has the shares of tiers. Weights also divide the traffic within a tier, and only approximately. */
function withShares(route: ExplainedRoute, clusters: readonly ExplainedCluster[]): ExplainedRoute {
  const isWeighted = new Set(clusters.map(({ weight }) => weight)).size > 1;
  const tiersInUse = route.tiers.filter(({ meantPercent }) => meantPercent > 0).length;
  if (!isWeighted || route.shares.length <= Math.max(1, tiersInUse)) return route;
  const shares = route.shares.map(
    ({ cluster, reachedPercent, meantPercent }) =>
      `${cluster} ${reachedPercent} %${reachedPercent === meantPercent ? "" : ` instead of ${meantPercent} %`}`,
  );
  return { ...route, active: `${route.active}; by cluster: ${shares.join(", ")}` };
}

function routeText({ family, ports, active, because }: ExplainedRoute, verb: string): string {
  const names = ports.map((port) => port || "unnamed port").join(", ");
  const where = ports.length === 0 ? family : `${family} ${names}`;
  return `a new connection over ${where} ${verb} to ${active}${because === "" ? "" : `, because ${because}`}`;
}

function addressText({
  address,
  originalAddress,
}: Pick<ExplainedEndpoint, "address" | "originalAddress">): string {
  return originalAddress === undefined ? address : `${address} translated from ${originalAddress}`;
}

function clusterLines({
  cluster,
  verdict,
  tier,
  weight,
  endpoints,
  refused,
  through,
  path,
  checked,
}: ExplainedCluster): readonly string[] {
  const { listed, alike } = joinEndpoints(endpoints);
  const pathNote = path?.state === "working" ? path.interruption : path?.message;
  const weightText = weight === undefined ? "" : `, weight ${weight}`;
  return [
    "",
    `${cluster}: ${verdict}${tier === ONE_TIER.title ? "" : `, ${tier}`}${weightText}${endpoints.length === 0 ? ", no endpoints" : ""}`,
    ...(path === undefined ? [] : [`  path: ${PATH_TEXTS[path.state]}${pathNote ? `. ${pathNote}` : ""}`]),
    ...(checked === undefined || (!checked.isChecked && checked.message === path?.message)
      ? []
      : [`  endpoints: ${checked.isChecked ? "checked" : "not checked"}. ${checked.message}`]),
    ...(through === undefined ? [] : [`  reached through the ${through}`]),
    ...listed.map(({ ports, zone, decision, because, ...endpoint }) => {
      const port = ports === undefined ? "" : ` port ${ports.join(", ")}`;
      return `  ${addressText(endpoint)}${port}${zone === undefined ? "" : ` (${zone})`}  ${decision}: ${because}`;
    }),
    ...(alike.length === 0 ? [] : [`  the same over IPv6: ${alike.map(addressText).join(", ")}`]),
    ...(refused === undefined ? [] : [`  refused: ${refused}`]),
  ];
}
