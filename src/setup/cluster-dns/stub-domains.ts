/** Parses ConfigMap kube-dns by the same rules as kube-dns and NodeLocal DNSCache (kubernetes/dns, pkg/dns/config). */
import { parseAddress } from "../../model/network/address.ts";
import { parseHostPort } from "../../model/network/host-port.ts";
import { isJsonObject, parseJson, type StringMap } from "../../text/json.ts";
import { isDnsSubdomain } from "../../text/label-syntax.ts";
import { type Forwarded, hostOfUpstream } from "./server-blocks.ts";

/** The name servers of each domain, as the user wrote them. */
export type StubDomains = ReadonlyMap<string, readonly string[]>;

export type KubeDnsSettings =
  | { readonly kind: "valid"; readonly stubDomains: StubDomains }
  | { readonly kind: "invalid"; readonly fault: string };

export const KUBE_DNS_CONFIG_MAP = "ConfigMap kube-system/kube-dns";
const MAX_UPSTREAMS = 3;

/**
 * One invalid value makes kube-dns and the cache ignore the whole ConfigMap, so `upstreamNameservers` is checked too.
 * @param hasCache whether NodeLocal DNSCache reads the ConfigMap. Unlike kube-dns, the cache refuses host names as servers
 */
export function parseKubeDnsSettings(data: StringMap, hasCache: boolean): KubeDnsSettings {
  const invalid = (key: string, fault: string) =>
    ({ kind: "invalid", fault: `${key} of ${KUBE_DNS_CONFIG_MAP} ${fault}` }) as const;
  // Treat a blank value as an empty map. Replacing it is safe, because it contains no domain that could be lost.
  const stubDomains = parseStubDomains(data.stubDomains?.trim() || "{}", hasCache);
  if (typeof stubDomains === "string") return invalid("stubDomains", stubDomains);
  const fault = findUpstreamFault(data.upstreamNameservers ?? "[]");
  return fault === undefined ? { kind: "valid", stubDomains } : invalid("upstreamNameservers", fault);
}

export function forwardedBy(stubDomains: StubDomains): Forwarded {
  return new Map(Array.from(stubDomains, ([domain, servers]) => [domain, servers.map(hostOfUpstream)]));
}

export function formatStubDomains(stubDomains: StubDomains): string {
  return JSON.stringify(Object.fromEntries(stubDomains));
}

/** Returns the stub domains, or an error message if the value is invalid. */
function parseStubDomains(json: string, hasCache: boolean): StubDomains | string {
  const value = parseJson(json);
  if (value === undefined) return "is invalid JSON";
  if (value !== null && !isJsonObject(value)) return "must be a JSON object";
  const stubDomains = new Map<string, readonly string[]>();
  for (const [domain, entry] of Object.entries(value ?? {})) {
    if (!isDnsSubdomain(domain))
      return `has the invalid key ${JSON.stringify(domain)} (a key must be a domain in lower case, without a final dot)`;
    const servers = entry ?? [];
    if (!isTextList(servers)) return `must have a list of servers for ${domain}`;
    const refused = servers.find((server) => !isAddress(server) && (hasCache || !isDnsSubdomain(server)));
    if (refused !== undefined)
      return `has the invalid server ${JSON.stringify(refused)} for ${domain} (use an IP address, with an optional port)`;
    stubDomains.set(domain, servers);
  }
  return stubDomains;
}

function findUpstreamFault(json: string): string | undefined {
  const value = parseJson(json);
  if (value === undefined) return "is invalid JSON";
  const servers = value ?? [];
  return isTextList(servers) && servers.length <= MAX_UPSTREAMS && servers.every(isAddress)
    ? undefined
    : `must be a list of at most ${MAX_UPSTREAMS} IP addresses`;
}

function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}

/** Whether a server is an IP address, with or without a port. */
function isAddress(server: string): boolean {
  return parseAddress(parseHostPort(server)?.host ?? server) !== undefined;
}
