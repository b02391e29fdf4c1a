/** @import { PeerState } from "../../../model/member.ts" */
/** @import { PathState } from "../../../model/path.ts" */
/** @import { Level } from "../headline.ts" */
/** @import { Overview } from "../overview.ts" */
/** @import { View } from "../../ui/views.ts" */
import { h } from "preact";
import { badge, byLevel, Card, durationText, icon, note, numberText, tableHead } from "./elements.js";

/**
 * A lost cluster is a warning, as its problem and its entry in the history are. Only the effect on clients is critical.
 * @type {Record<PeerState, Level>}
 */
const LEVELS = {
  unreachable: "warning",
  suspect: "warning",
  relayed: "info",
  restarting: "info",
  connected: "ok",
  unknown: "unknown",
  left: "unknown",
  revoked: "unknown",
};
/** @type {Record<PathState, readonly [Level, string]>} */
const PATHS = {
  working: ["ok", "working"],
  broken: ["critical", "broken"],
  notVerified: ["warning", "not verified"],
  checking: ["unknown", "checking"],
  notChecked: ["unknown", "not checked"],
};
/** The alert CausewayCertificateNotRenewed has the same threshold. */
const CERTIFICATE_WARNING_MS = 7 * 86_400_000;
/** With more clusters than this, the table of connections shows icons without text. */
const MAX_COLUMNS_WITH_TEXT = 3;

/** @param {{ overview: Overview }} props */
export function Clusters({ overview: { self, peers, neverConnected = [], nowMs } }) {
  const rows = peers.map((peer) => ({ ...peer, level: LEVELS[peer.verdict] })).sort(byLevel);
  const reachable = peers.filter(({ verdict }) => verdict === "connected" || verdict === "relayed");
  const members = peers.filter(({ verdict }) => verdict !== "left" && verdict !== "revoked");
  const count = members.length + neverConnected.length;
  return h(
    Card,
    {
      id: "clusters",
      title: "Clusters",
      aside: note(
        count === 0
          ? "no other members"
          : `${reachable.length} of ${count} ${count === 1 ? "peer" : "peers"} reachable`,
      ),
    },
    h(
      "div",
      { class: "scroll", tabIndex: 0 },
      h(
        "table",
        null,
        tableHead(["Cluster", "Connection", "Path to pods", "Exports", "Certificate"]),
        h(
          "tbody",
          null,
          [self, ...rows].map((member) => clusterRow(member, nowMs)),
          neverConnected.map(neverConnectedRow),
        ),
      ),
    ),
  );
}

/**
 * @param {Overview["self"] | Overview["peers"][number]} member
 * @param {number} nowMs
 */
function clusterRow(member, nowMs) {
  const { cluster, region, version, services, certificateNotAfter, restriction } = member;
  return h(
    "tr",
    { key: cluster },
    h("th", { scope: "row" }, cluster, note([region, version].filter(Boolean).join(" · "))),
    h(
      "td",
      null,
      "verdict" in member ? connection(member, nowMs) : ["this cluster", note(member.replica.name)],
      restriction && [badge("info", restriction.kind), note(restriction.reason)],
    ),
    "verdict" in member
      ? h("td", { title: member.path?.message, "data-label": "Path" }, badge(...describePath(member.path)))
      : h("td", { "data-label": "Path" }, "–"),
    h("td", { "data-label": "Exports" }, numberText(services)),
    h(
      "td",
      { "data-label": "Certificate" },
      certificateNotAfter === undefined ? "–" : timeLeft(Date.parse(certificateNotAfter) - nowMs),
    ),
  );
}

/** @param {NonNullable<Overview["neverConnected"]>[number]} member */
function neverConnectedRow({ cluster, lastError }) {
  const state = badge(lastError ? "warning" : "info", "never connected");
  return h(
    "tr",
    { key: cluster },
    h("th", { scope: "row" }, cluster),
    h("td", { colSpan: 4 }, state, lastError && note(lastError.message)),
  );
}

/**
 * @param {Overview["peers"][number]} peer
 * @param {number} nowMs
 */
function connection({ verdict, since, rttMs, lagSeconds }, nowMs) {
  const details = [
    since !== undefined && `for ${durationText(nowMs - Date.parse(since))}`,
    verdict === "connected" && rttMs !== undefined && `round trip ${rttText(rttMs)}`,
    lagSeconds >= 1 && `${durationText(lagSeconds * 1_000)} behind`,
  ];
  return [badge(LEVELS[verdict], verdict), note(details.filter(Boolean).join(" · "))];
}

/** @param {number} leftMs */
function timeLeft(leftMs) {
  if (leftMs <= 0) return badge("critical", "expired");
  return leftMs < CERTIFICATE_WARNING_MS ? badge("warning", durationText(leftMs)) : durationText(leftMs);
}

/** @param {number | undefined} rttMs */
function rttText(rttMs) {
  return rttMs === undefined ? undefined : `${Math.ceil(rttMs)} ms`;
}

/** @param {{ views: readonly View[] }} props */
export function Connections({ views }) {
  const names = views.flatMap(({ cluster }) => cluster ?? []);
  const clusters = [
    ...new Set([...names, ...views.flatMap(({ peers }) => peers.map(({ cluster }) => cluster))]),
  ].sort();
  const isDense = clusters.length > MAX_COLUMNS_WITH_TEXT;
  const rows = views
    .toSorted((a, b) => nameOf(a).localeCompare(nameOf(b)))
    .map((view) =>
      h(
        "tr",
        { key: view.context },
        h("th", { scope: "row" }, nameOf(view)),
        view.cluster === undefined
          ? h("td", { colSpan: clusters.length }, badge("unknown", "no answer"), note(view.title))
          : clusters.map((cluster) => connectionCell(view, cluster, isDense)),
      ),
    );
  const legend = h(
    "p",
    { class: "legend" },
    badge("ok", "connected"),
    badge("info", "relayed"),
    badge(LEVELS.unreachable, "unreachable"),
  );
  return h(
    Card,
    { id: "connections", title: "Connections", aside: isDense && legend },
    h(
      "div",
      { class: "scroll", tabIndex: 0 },
      h("table", { class: isDense ? "dense" : "" }, tableHead(["From", ...clusters]), h("tbody", null, rows)),
    ),
  );
}

/** @param {View} view */
export function nameOf({ cluster, lastCluster, context }) {
  return cluster ?? lastCluster ?? context;
}

/**
 * @param {View} view
 * @param {string} cluster
 * @param {boolean} isDense
 */
function connectionCell(view, cluster, isDense) {
  if (cluster === view.cluster) return h("td", { class: "note" }, "–");
  const { verdict = "unknown", rttMs, path } = view.peers.find((peer) => peer.cluster === cluster) ?? {};
  const [pathLevel, pathText] = describePath(path);
  const isPathAtFault = verdict === "connected" && (pathLevel === "critical" || pathLevel === "warning");
  const level = isPathAtFault ? pathLevel : LEVELS[verdict];
  const text = isPathAtFault ? `path ${pathText}` : (verdict === "connected" && rttText(rttMs)) || verdict;
  return h(
    "td",
    { title: `${view.cluster} to ${cluster}: ${verdict}, path ${pathText}` },
    isDense ? icon(level) : badge(level, text),
  );
}

/**
 * A broken path is critical only while it receives traffic.
 * @param {{ readonly state: PathState, readonly servicesInUse?: number } | undefined} path
 * @returns {readonly [Level, string]}
 */
function describePath(path) {
  if (path?.state === "broken" && path.servicesInUse === 0) return ["warning", "broken, not in use"];
  return PATHS[path?.state ?? "notChecked"];
}
