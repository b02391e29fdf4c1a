import { isIP } from "node:net";
import { formatHostPort, type HostPort } from "../model/network/host-port.ts";
import type { Config } from "./config.ts";
import { outsideProblems } from "./outside-settings.ts";
import { findZoneConflict } from "./zone-conflicts.ts";

/**
 * Returns the problems that concern more than one setting.
 * @param invalidKeys keys whose own value is invalid and already reported
 */
export function crossProblems(config: Config, invalidKeys: ReadonlySet<string>): readonly string[] {
  const problems: string[] = [];
  for (const key of ["certificateFile", "keyFile"] as const) {
    if (config.tls[key] === "" && !invalidKeys.has(`tls.${key}`))
      problems.push(`tls.${key} is missing: connections between clusters need a certificate`);
  }
  if (config.trust.length === 0 && config.tls.caFile === "" && !invalidKeys.has("trust")) {
    problems.push(
      'trust is missing: name the CA of this cluster in tls.caFile, or add trust: [{caFile: PATH, clusters: ["*"]}] to the file',
    );
  }
  const { ttlSeconds, negativeTtlSeconds } = config.dns;
  const isTtlValid = !invalidKeys.has("dns.ttlSeconds") && !invalidKeys.has("dns.negativeTtlSeconds");
  if (isTtlValid && negativeTtlSeconds > ttlSeconds) {
    problems.push(
      `dns.negativeTtlSeconds must be at most dns.ttlSeconds (${ttlSeconds}): got ${negativeTtlSeconds}`,
    );
  }
  const zoneConflict = findZoneConflict(config.dns.zones);
  if (zoneConflict !== undefined) problems.push(`dns.zones: ${zoneConflict}`);
  problems.push(...outsideProblems(config, invalidKeys), ...portConflicts(config));
  const { topology, hubs } = config.gossip;
  if (topology === "hubs" && hubs.length === 0 && !invalidKeys.has("gossip.hubs"))
    problems.push('gossip.hubs is missing: gossip.topology "hubs" needs one hub or more');
  const { leaseMs, renewMs, retryMs } = config.replica;
  if (!(retryMs < renewMs && renewMs < leaseMs)) {
    problems.push(
      `replica.retryMs must be less than replica.renewMs, and replica.renewMs less than replica.leaseMs: got ${retryMs}, ${renewMs} and ${leaseMs}`,
    );
  }
  return problems;
}

interface Listener {
  readonly key: string;
  readonly address: HostPort;
}

function portConflicts({ dns, outside, gossip, http, status, xds }: Config): readonly string[] {
  const listeners: readonly Listener[] = [
    ...dns.listen.map((address) => ({ key: "dns.listen", address })),
    ...outside.listen.map((address) => ({ key: "outside.listen", address })),
    { key: "gossip.listen", address: gossip.listen },
    { key: "http.listen", address: http.listen },
    { key: "status.listen", address: status.listen },
    ...(xds.listen ? [{ key: "xds.listen", address: xds.listen }] : []),
  ];
  return listeners.flatMap((listener, at) =>
    listeners
      .slice(at + 1)
      .filter((other) => isSamePort(listener, other))
      .map(
        (other) =>
          `${listener.key} and ${other.key} must not have the same port: got ${formatHostPort(listener.address)} and ${formatHostPort(other.address)}`,
      ),
  );
}

function isSamePort({ key, address: a }: Listener, { key: otherKey, address: b }: Listener): boolean {
  if (a.port === 0 || a.port !== b.port) return false; // With port 0, the system chooses a free port.
  if (a.host === b.host) return key !== "http.listen" || otherKey !== "status.listen"; // One HTTP server can serve both settings.
  // Only the DNS servers have several addresses. If one of them is IPv4, the DNS server binds "::" to IPv6 only (IPV6_V6ONLY).
  const isIpv6Only = key === otherKey;
  return includesHost(a.host, b.host, isIpv6Only) || includesHost(b.host, a.host, isIpv6Only);
}

/** Whether a socket that is bound to `host` also receives connections for `other`. */
function includesHost(host: string, other: string, isIpv6Only: boolean): boolean {
  if (host === "localhost") return other === "127.0.0.1" || other === "::1";
  if (host === "0.0.0.0") return isIP(other) !== 6;
  return (host === "" || host === "::") && (!isIpv6Only || isIP(other) !== 4);
}
