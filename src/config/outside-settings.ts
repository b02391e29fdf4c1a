import { isIP } from "node:net";
import type { Config } from "./config.ts";
import {
  dnsName,
  integer,
  isNamespacePattern,
  list,
  listenAddresses,
  ranges,
  zones,
} from "./setting-types.ts";

export const OUTSIDE_SETTINGS = {
  listen: listenAddresses({
    help: "Addresses on which the zone for clients outside the clusters is answered, over UDP and TCP. If unset, there is no such zone.",
    fallback: [],
  }),
  zone: dnsName({
    help: "DNS zone for outside clients, which its parent zone delegates to outside.nameServers.",
  }),
  nameServers: zones({
    help: "Host names of all name servers of outside.zone, as the parent zone lists them. They must not be in outside.zone.",
    fallback: [],
  }),
  namespaces: list({
    help: "Namespaces whose services may have a name in outside.zone. Each export must also opt in.",
    form: "namespaces, or prefixes with * such as team-*; several with commas",
    fallback: [],
    isValid: isNamespacePattern,
  }),
  allow: ranges({
    help: "Resolvers whose queries for outside.zone are answered. Packets from other addresses are dropped, except from this host.",
  }),
  ttlSeconds: integer({
    help: "TTL of addresses and of negative answers in outside.zone. A failover reaches outside clients up to this much later.",
    unit: "s",
    min: 0,
    max: 3_600,
    fallback: 5,
  }),
  rateLimit: {
    repliesPerSecond: integer({
      help: "Maximum number of equal UDP answers per second to one client network. Above it, every second answer is truncated, so that real clients retry over TCP, and the others are dropped.",
      unit: "",
      min: 1,
      max: 1_000_000,
      fallback: 100,
    }),
    exempt: ranges({ help: "Resolvers without a rate limit." }),
  },
} as const;

const REQUIRED = ["zone", "nameServers", "namespaces", "allow"] as const;
/** The longest zone to which any service and namespace can be added. The limit also keeps the SOA record small. */
const MAX_NAME_LENGTH = 125;

/** @param invalidKeys keys whose own value is invalid and already reported */
export function outsideProblems({ outside }: Config, invalidKeys: ReadonlySet<string>): readonly string[] {
  const { listen, zone, nameServers } = outside;
  if (listen.length === 0) return [];
  const missing = REQUIRED.filter((key) => outside[key].length === 0 && !invalidKeys.has(`outside.${key}`));
  const problems = missing.map((key) => `outside.${key} is missing: outside.listen needs it`);
  const addIfTooLong = (key: string, name: string) => {
    if (name.length > MAX_NAME_LENGTH)
      problems.push(
        `outside.${key} must have at most ${MAX_NAME_LENGTH} characters in a name: got "${name}"`,
      );
  };
  addIfTooLong("zone", zone);
  for (const [at, host] of nameServers.entries()) {
    addIfTooLong("nameServers", host);
    if (isIP(host) > 0) problems.push(`outside.nameServers must be host names, not addresses: got "${host}"`);
    if (nameServers.indexOf(host) < at) problems.push(`outside.nameServers: "${host}" is listed twice`);
    if (`.${host}`.endsWith(`.${zone}`))
      problems.push(
        `outside.nameServers must not be in outside.zone, which has no address for them: got "${host}"`,
      );
  }
  return problems;
}

/** Returns a sentence if the zone is configured, but not served. */
export function outsideWarnings({ outside }: Config): readonly string[] {
  const isUnused = outside.listen.length === 0 && REQUIRED.some((key) => outside[key].length > 0);
  return isUnused
    ? ["outside: the zone for outside clients is not served, because outside.listen is unset"]
    : [];
}
