import { severityOf } from "./severities.ts";

/** Runbooks of the problem codes that have their own alert. Each runbook is named after the alert. */
export const ALERT_RUNBOOKS: ReadonlyMap<string, string> = new Map([
  ["NothingReady", "services/CausewayServiceHasNobody"],
  ["LastResort", "services/CausewayOnLastResort"],
  ["OnlyTerminating", "services/CausewayOnLastResort"],
  ["Isolated", "peers/CausewayIsolated"],
  ["PeerSilent", "peers/CausewayPeerSilent"],
  ["PeerLags", "peers/CausewayPeerLags"],
  ["NoSequencer", "daemon/CausewayNoSequencer"],
  ["DnsSelfCheckFailed", "dns/CausewayDnsDown"],
  ["CertificateExpires", "certificates/CausewayCertificateEnds"],
]);

/** Returns the path of the runbook for a problem code, from the root of the repository. */
export function runbookOf(code: string): string {
  const name = severityOf(code) === "critical" ? code : "CausewayWarning";
  return `deploy/runbooks/${ALERT_RUNBOOKS.get(code) ?? `problems/${name}`}.md`;
}
