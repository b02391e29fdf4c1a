import type { Conflict, ConflictReason } from "../../model/imported-service.ts";
import type { Port, ServiceRecord } from "../../model/record.ts";
import { OUTSIDE_ANNOTATION, SERVICE_ACCOUNT_ANNOTATION } from "../../model/well-known-labels.ts";
import { timeText } from "../../runtime/format-time.ts";
import { clip, escapeText } from "../../text/printable.ts";
import { hasSameFamilies } from "./ip-families.ts";
import { type DroppedPort, portsKey } from "./merge-ports.ts";
import type { Exporter } from "./precedence.ts";

const MAX_VALUE_LENGTH = 200;
const MAX_DROPPED_PORTS = 5;
/** These annotations describe only the endpoints of the exporting cluster, so they may differ. */
const PER_CLUSTER_ANNOTATIONS: ReadonlySet<string> = new Set([
  OUTSIDE_ANNOTATION,
  SERVICE_ACCOUNT_ANNOTATION,
]);

interface Property {
  readonly reason: ConflictReason;
  /** Name of the field in the Service or ServiceExport. */
  readonly field: string;
  readonly isSame: (a: ServiceRecord, b: ServiceRecord) => boolean;
  readonly text: (record: ServiceRecord) => string;
}

/** Fields that must be equal in all exports of a service. */
const PROPERTIES: readonly Property[] = [
  { reason: "PortConflict", field: "ports", isSame: isSamePorts, text: (record) => portsText(record.ports) },
  {
    reason: "TypeConflict",
    field: "type",
    isSame: (a, b) => a.type === b.type,
    text: (record) => record.type,
  },
  {
    reason: "SessionAffinityConflict",
    field: "sessionAffinity",
    isSame: (a, b) => a.sessionAffinity === b.sessionAffinity,
    text: (record) => record.sessionAffinity,
  },
  {
    reason: "SessionAffinityConfigConflict",
    field: "sessionAffinityConfig.clientIP.timeoutSeconds",
    // If sessionAffinity differs, only SessionAffinityConflict is reported.
    isSame: (a, b) =>
      a.sessionAffinity !== b.sessionAffinity ||
      a.sessionAffinityTimeoutSeconds === b.sessionAffinityTimeoutSeconds,
    text: (record) => String(record.sessionAffinityTimeoutSeconds ?? "unset"),
  },
  {
    reason: "LabelsConflict",
    field: "exportedLabels",
    isSame: (a, b) => isSameEntries(a.labels, b.labels),
    text: (record) => entriesText(record.labels),
  },
  {
    reason: "AnnotationsConflict",
    field: "exportedAnnotations",
    isSame: (a, b) => isSameEntries(sharedAnnotations(a), sharedAnnotations(b)),
    text: (record) => entriesText(sharedAnnotations(record)),
  },
  {
    reason: "InternalTrafficPolicyConflict",
    field: "internalTrafficPolicy",
    isSame: (a, b) => a.internalTrafficPolicy === b.internalTrafficPolicy,
    text: (record) => record.internalTrafficPolicy,
  },
  {
    reason: "TrafficDistributionConflict",
    field: "trafficDistribution",
    isSame: (a, b) => distributionOf(a) === distributionOf(b),
    text: (record) => record.trafficDistribution ?? "unset",
  },
];

/** The IP families of the exports are compared only if {@link mergeFamilies} reports a conflict. */
const FAMILIES: Property = {
  reason: "IPFamilyConflict",
  field: "ipFamilies",
  isSame: (winner, other) =>
    winner.type === "Headless"
      ? hasSameFamilies(winner, other)
      : winner.ipFamilies.every((family) => other.ipFamilies.includes(family)),
  text: (record) => record.ipFamilies.join(", "),
};

/**
 * Finds differences between the exports of a service, for the condition `Conflict` of its ServiceExports.
 * @param exporters in order of precedence
 * @param dropped the ports that {@link mergePorts} left out
 * @param isFamilyConflict whether {@link mergeFamilies} found a conflict
 * @see KEP-1645, "Constraints and Conflict Resolution"; reasons in kubernetes-sigs/mcs-api serviceexport.go
 */
export function findConflicts(
  exporters: readonly Exporter[],
  dropped: readonly DroppedPort[],
  isFamilyConflict: boolean,
): readonly Conflict[] {
  if (exporters.length === 1) return [];
  const properties = isFamilyConflict ? [...PROPERTIES, FAMILIES] : PROPERTIES;
  const conflicts: Conflict[] = [];
  for (const property of properties) {
    const message = describe(property, exporters, dropped);
    if (message !== undefined) conflicts.push({ reason: property.reason, message });
  }
  return conflicts;
}

/** Describes a conflict. Only one of the clusters that differ is named, so that the message stays short. */
function describe(
  { reason, field, isSame, text }: Property,
  exporters: readonly Exporter[],
  dropped: readonly DroppedPort[],
): string | undefined {
  const winner = exporters[0]!;
  const different = exporters.filter(({ state }) => !isSame(winner.state.record, state.record));
  const [other] = different;
  if (other === undefined) return undefined;
  const values = [winner, other].map(
    ({ state }) => `cluster "${state.cluster}" has ${escapeText(clip(text(state.record), MAX_VALUE_LENGTH))}`,
  );
  const oldest = whyOldest(winner, other);
  const disputed = disputeText([winner, ...different]);
  const outcome =
    reason === "PortConflict"
      ? `the import has the ports of all exports, and where they clash it follows ${oldest}${droppedText(dropped)}`
      : `the import follows ${oldest}${reason === "IPFamilyConflict" ? familyExceptionText(winner) : ""}`;
  return `${field}: ${values.join(", ")}; ${different.length}/${exporters.length} clusters disagree; ${outcome}${disputed}`;
}

function whyOldest(winner: Exporter, other: Exporter): string {
  const age = `"${winner.state.cluster}", the oldest export (${timeText(winner.exportedAtMs)})`;
  if (winner.exportedAtMs === other.exportedAtMs) return `${age}, first by cluster id among equals`;
  const claimedMs = other.state.record.exportedAtMs;
  const isLimitedByAdmission = claimedMs < winner.exportedAtMs && other.state.countsFromMs === undefined;
  return isLimitedByAdmission ? `${age}; ${raisedDateText(other)}` : age;
}

/**
 * Each cluster raises an implausible date by itself, so other clusters may choose another winner. This happens when two
 * clustersets merge: each counts the exports of the other as new.
 */
function disputeText(exporters: readonly Exporter[]): string {
  const raised = exporters.find(({ state }) => state.countsFromMs !== undefined);
  if (raised === undefined) return "";
  return `; ${raisedDateText(raised)}; clusters may disagree about the oldest export and use different values: make the exports equal`;
}

function raisedDateText({ state, exportedAtMs }: Exporter): string {
  const counted = `it counts from ${timeText(exportedAtMs)}, because it arrived here only then`;
  return `"${state.cluster}" dates its export ${timeText(state.record.exportedAtMs)}, but ${counted}`;
}

function familyExceptionText({ state }: Exporter): string {
  return state.record.type === "Headless"
    ? ""
    : ", and in a cluster without its families the oldest that can be reached there";
}

function droppedText(dropped: readonly DroppedPort[]): string {
  const texts = dropped
    .slice(0, MAX_DROPPED_PORTS)
    .map(({ cluster, port, because }) => `${portText(port)} of "${cluster}" is left out: ${because}`);
  if (dropped.length > texts.length) texts.push(`${dropped.length - texts.length} more are left out`);
  return texts.map((text) => `; ${text}`).join("");
}

/** Treats PreferClose as PreferSameZone: it is the former name of the same value (KEP-3015). */
function distributionOf({ trafficDistribution }: ServiceRecord): string | undefined {
  return trafficDistribution === "PreferClose" ? "PreferSameZone" : trafficDistribution;
}

function isSamePorts(a: ServiceRecord, b: ServiceRecord): boolean {
  if (a.ports.length !== b.ports.length) return false;
  const texts = new Set(a.ports.map((port) => portsKey([port])));
  return b.ports.every((port) => texts.has(portsKey([port])));
}

function portsText(ports: readonly Port[]): string {
  return ports.length === 0 ? "none" : ports.map(portText).join(" ");
}

function portText({ name, protocol, port, appProtocol }: Port): string {
  const number = `${port}/${protocol}${appProtocol === undefined ? "" : ` (${appProtocol})`}`;
  return name === "" ? number : `${name}:${number}`;
}

type Entries = ServiceRecord["labels"];

function sharedAnnotations({ annotations }: ServiceRecord): Entries {
  return annotations.filter(([key]) => !PER_CLUSTER_ANNOTATIONS.has(key));
}

/** Compares two lists that are sorted by key. */
function isSameEntries(a: Entries, b: Entries): boolean {
  return a.length === b.length && a.every(([key, value], at) => key === b[at]?.[0] && value === b[at][1]);
}

function entriesText(entries: Entries): string {
  return entries.length === 0 ? "none" : entries.map(([key, value]) => `${key}=${value}`).join(",");
}
