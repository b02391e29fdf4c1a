import type { ConflictReason } from "../../model/imported-service.ts";

export type Severity = "critical" | "warning" | "info";

/**
 * Severities of problem codes, in /status, `causeway_problems` and the alerts. /status lists problems in this order:
 * within a severity, those with the largest effect on clients come first.
 */
export const CODES: Readonly<Record<Severity, readonly string[]>> = {
  critical: [
    "NothingReady",
    "DnsSelfCheckFailed",
    "DnsNotSynced",
    "DnsTableFull",
    "Isolated",
    "ApiUnavailable",
    "NoSequencer",
    "NotNumbered",
    "DuplicateClusterId",
    "RevocationsLost",
    "CertificateExpires",
  ],
  warning: [
    "ClusterDnsNotForwarding",
    "LastResort",
    "OnlyTerminating",
    "ImportRefused",
    "ServiceEntryNotWritten",
    "Pending",
    "IPFamilyNotSupported",
    "PeerSilent",
    "PeerNotConnected",
    "PeerLags",
    "PeerNotFound",
    "ExportHeld",
    "ObjectsHeld",
    "KindForbidden",
    "KindAbsent",
    "KindUnknown",
    "KindNotWatched",
    "WatchUnreliable",
    "ObjectDeleted",
    "CertificateProblem",
    "ClusterIdChanged",
    "OtherController",
  ],
  info: ["NodeLocalElsewhere", "NamespaceMissing", "DnsRecordsOmitted", "OptionalKindAbsent"],
};

const CONFLICTS: readonly ConflictReason[] = [
  "PortConflict",
  "TypeConflict",
  "SessionAffinityConflict",
  "SessionAffinityConfigConflict",
  "LabelsConflict",
  "AnnotationsConflict",
  "InternalTrafficPolicyConflict",
  "TrafficDistributionConflict",
  "IPFamilyConflict",
];

const ORDER: readonly Severity[] = ["critical", "warning", "info"];
const RANKS = new Map<string, number>();
const SEVERITIES = new Map<string, Severity>(CONFLICTS.map((reason) => [reason, "info"]));
for (const severity of ORDER) {
  for (const code of CODES[severity]) {
    RANKS.set(code, RANKS.size);
    SEVERITIES.set(code, severity);
  }
}

/** The default is `warning`: the codes that are not listed above report that something was refused or has no effect. */
export function severityOf(code: string): Severity {
  // The code of an export with several conflicts is a list with commas.
  return SEVERITIES.get(code.split(",", 1)[0]!) ?? "warning";
}

export function bySeverity(a: { readonly code: string }, b: { readonly code: string }): number {
  const severities = ORDER.indexOf(severityOf(a.code)) - ORDER.indexOf(severityOf(b.code));
  return severities || rankOf(a.code) - rankOf(b.code);
}

function rankOf(code: string): number {
  return RANKS.get(code) ?? RANKS.size;
}
