import type { ZoneForwarding } from "../model/network/zone-forwarding.ts";
import { type Problem, problemOf } from "./problem.ts";

/** A service with records that DNS omits. */
export interface DnsOmissionFacts {
  readonly service: string;
  readonly recordCount: number;
  /** How many of these are omitted because a name is too long for DNS. Default: 0. */
  readonly longNameCount?: number;
  /** Whether names of the service are missing because the DNS table is full. */
  readonly isTableFull: boolean;
}

const TABLE_FULL =
  "DNS has no room for all names of this service, and answers unknown names with SERVFAIL: import fewer services, or headless ones with fewer pods";
const OVER_LIMIT =
  "a name has at most 1,000 addresses, and an answer 64 KiB. Preferred tiers are kept first, clusters share the room in proportion to their pods, and each pod keeps its own name";
const NAME_TOO_LONG =
  "a port name of 63 characters is too long for an SRV record, and a whole name may have 253. Shorten the name of the port or the pod";

export function dnsProblems(omissions: readonly DnsOmissionFacts[]): readonly Problem[] {
  return omissions.map(({ service, recordCount, longNameCount = 0, isTableFull }) => {
    if (isTableFull) return problemOf("DnsTableFull", service, TABLE_FULL);
    const sentence = (count: number, cause: string) =>
      count === 0 ? [] : `DNS omits ${count} ${count === 1 ? "record" : "records"} of this service: ${cause}`;
    const sentences = [
      sentence(recordCount - longNameCount, OVER_LIMIT),
      sentence(longNameCount, NAME_TOO_LONG),
    ];
    return problemOf("DnsRecordsOmitted", service, sentences.flat().join(". "));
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
