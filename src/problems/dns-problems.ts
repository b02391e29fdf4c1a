import type { ZoneForwarding } from "../model/network/zone-forwarding.ts";
import { type Problem, problemOf } from "./problem.ts";

/** A service with records that DNS omits. */
export interface DnsOmissionFacts {
  readonly service: string;
  readonly recordCount: number;
  /** Whether names of the service are missing because the DNS table is full. */
  readonly isTableFull: boolean;
}

export function dnsProblems(omissions: readonly DnsOmissionFacts[]): readonly Problem[] {
  return omissions.map(({ service, recordCount, isTableFull }) => {
    const code = isTableFull ? "DnsTableFull" : "DnsRecordsOmitted";
    const message = isTableFull
      ? "DNS has no room for all names of this service, and answers unknown names with SERVFAIL: import fewer services, or headless " +
        "ones with fewer pods"
      : `DNS omits ${recordCount} records of this service: a name has at most 1,000 addresses, and an answer 64 KiB. The preferred ` +
        "endpoints are kept, and each pod keeps its own name";
    return problemOf(code, service, message);
  });
}

export function forwardingProblems({ zone, state, reason, lacksDnsPod }: ZoneForwarding): readonly Problem[] {
  if (state === "pending" || state === "verified") return [];
  const code = state === "broken" ? "ClusterDnsNotForwarding" : "ClusterDnsNotVerified";
  const message =
    state === "broken"
      ? `Pods cannot resolve names in ${zone}, because the cluster's DNS does not reach the daemon for this zone: ${reason}`
      : `Queries for ${zone} through the cluster's DNS do not reach the daemon yet: ${reason}. CoreDNS can take two minutes to load a change`;
  return [problemOf(code, zone, message, lacksDnsPod && { lacksDnsPod })];
}
