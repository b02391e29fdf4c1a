import ipaddr from "ipaddr.js";
import { byText } from "../names.ts";
import { comparePortLists, type Endpoint, type IpFamily } from "../record.ts";

export interface Address {
  readonly family: IpFamily;
  /** IPv4 without leading zeros, or IPv6 as in RFC 5952. */
  readonly address: string;
}

/** Returns undefined for invalid addresses, including octal numbers, zone ids (`%eth0`) and short forms such as `10.1`. */
export function parseAddress(text: string): Address | undefined {
  if (readIpv4(text) >= 0) return { family: "IPv4", address: text };
  const groups = readIpv6(text);
  return groups === undefined
    ? undefined
    : { family: "IPv6", address: new ipaddr.IPv6([...groups]).toRFC5952String() };
}

/** Writes an address with dashes. A DNS label must not begin or end with one, so a 0 is added there, as in CoreDNS (plugin/kubernetes). */
export function addressLabel(address: string): string {
  const dashed = address.replaceAll(/[.:]/g, "-");
  return `${dashed.startsWith("-") ? "0" : ""}${dashed}${dashed.endsWith("-") ? "0" : ""}`;
}

export function familyOf(address: string): IpFamily {
  return address.includes(":") ? "IPv6" : "IPv4";
}

/**
 * Metadata services of cloud providers. They must not be endpoints, because they give a node's credentials to every client.
 * Link-local addresses are not listed, because they are always refused.
 */
const METADATA_ADDRESSES: ReadonlySet<string> = new Set([
  "100.100.100.200", // Alibaba Cloud
  "168.63.129.16", // Azure
  "192.0.0.192", // Oracle Cloud
  "fd00:a9fe:a9fe::1", // Akamai
  "fd00:c1::a9fe:a9fe", // Oracle Cloud
  "fd00:ec2::23", // AWS, EKS Pod Identity
  "fd00:ec2::254", // AWS
  "fd20:ce::254", // Google Cloud
]);

/**
 * Whether an address can be an endpoint. The API server refuses EndpointSlices with loopback, link-local and unspecified
 * addresses (kubernetes/kubernetes, ValidateEndpointIP). Pods cannot have multicast or broadcast addresses either. They can be in
 * the reserved range 240.0.0.0/4, which GKE and Submariner use.
 */
export function isEndpointAddress({ family, address }: Address): boolean {
  if (METADATA_ADDRESSES.has(address)) return false;
  if (family === "IPv4") return isEndpointIpv4(address);
  // ::/8 contains the unspecified, loopback and IPv4-mapped addresses (RFC 4291, section 2.5). fe80::/10 is link-local, and all
  // addresses above it are site-local or multicast.
  const first = readIpv6(address)?.[0];
  return first !== undefined && first >= 0x0100 && first < 0xfe80;
}

/** The ranges that {@link isEndpointAddress} refuses as a whole. */
export const NON_ENDPOINT_RANGES: readonly string[] = [
  "0.0.0.0/8",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "224.0.0.0/4",
  "::/8",
  "fe80::/9",
  "ff00::/8",
];

/** 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10 and fc00::/7, which contain nearly all pods. */
const COMMON_PRIVATE_ADDRESS =
  /^(?:10\.|172\.(?:1[6-9]|2\d|3[01])\.|192\.168\.|100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|f[cd][\da-f]{2}:)/;

/** Whether the internet routes a valid address: it is in no range for private networks, documentation or other special uses. */
export function isPublicAddress(address: string): boolean {
  // Parsing is slow, and `/status` calls this for every imported endpoint.
  return !COMMON_PRIVATE_ADDRESS.test(address) && ipaddr.parse(address).range() === "unicast";
}

/** Parses only the first octet, for speed: this runs for every endpoint of a changed service. */
function isEndpointIpv4(address: string): boolean {
  let first = 0;
  for (let at = 0; at < 3 && address.charCodeAt(at) !== DOT; at += 1)
    first = first * 10 + address.charCodeAt(at) - ZERO;
  if (first >= 240) return first <= 255 && address !== "255.255.255.255";
  if (first === 0 || first === 127 || first >= 224) return false;
  return first !== 169 || !address.startsWith("169.254.");
}

/** @returns a key that sorts IPv4 before IPv6, then by bytes, and invalid addresses last */
export function addressKey({ family, address }: Address): string {
  if (family === "IPv4") {
    const bits = readIpv4(address);
    return bits < 0 ? `9${address}` : `4${bits.toString(16).padStart(8, "0")}`;
  }
  const groups = readIpv6(address);
  if (groups === undefined) return `9${address}`;
  return `6${groups.map((group) => group.toString(16).padStart(4, "0")).join("")}`;
}

export function sortEndpoints(endpoints: Iterable<Endpoint>): readonly Endpoint[] {
  const sorted = sortAddresses([...endpoints]);
  const isShared = sorted.some(({ address }, at) => address === sorted[at - 1]?.address);
  if (!isShared) return sorted;
  const byAddress = Map.groupBy(sorted, ({ address }) => address);
  return [...byAddress.values()].flatMap((same) => same.sort(compareAtAddress));
}

export function compareAtAddress(a: Endpoint, b: Endpoint): number {
  return comparePortLists(a.ports, b.ports) || byText(a.hostname ?? "", b.hostname ?? "");
}

function sortAddresses(listed: readonly Endpoint[]): readonly Endpoint[] {
  const ranks = ranksOfIpv4(listed);
  if (ranks !== undefined) return Array.from(ranks, (rank) => listed[rank % RANKED_MAX_COUNT]!);
  const keyed = listed.map((endpoint) => ({ key: addressKey(endpoint), endpoint }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)));
  return keyed.map(({ endpoint }) => endpoint);
}

/** Maximum number of endpoints that are sorted as numbers. An index of 20 bits and an IPv4 address fit into one double. */
const RANKED_MAX_COUNT = 2 ** 20;

/**
 * Sorts IPv4 addresses as numbers, which is many times faster than as texts.
 * @returns numbers of the form `address * RANKED_MAX_COUNT + index`; undefined if the list has other addresses
 */
function ranksOfIpv4(endpoints: readonly Endpoint[]): Float64Array | undefined {
  if (endpoints.length > RANKED_MAX_COUNT) return undefined;
  const ranks = new Float64Array(endpoints.length);
  for (const [at, { family, address }] of endpoints.entries()) {
    const bits = family === "IPv4" ? readIpv4(address) : -1;
    if (bits < 0) return undefined;
    ranks[at] = bits * RANKED_MAX_COUNT + at;
  }
  return ranks.sort();
}

const ZERO = 48;
const DOT = 46;

/** Fast parser, because it is called for every endpoint. @returns the 32 bits of an IPv4 address, or -1 */
export function readIpv4(text: string): number {
  let bits = 0;
  let octet = -1;
  let dots = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code === DOT) {
      if (octet < 0) return -1;
      bits = bits * 256 + octet;
      octet = -1;
      dots += 1;
      continue;
    }
    const digit = code - ZERO;
    if (digit < 0 || digit > 9 || octet === 0) return -1;
    octet = octet < 0 ? digit : octet * 10 + digit;
    if (octet > 255) return -1;
  }
  return dots === 3 && octet >= 0 ? bits * 256 + octet : -1;
}

/** @returns the eight groups of an IPv6 address without a zone id */
export function readIpv6(text: string): readonly number[] | undefined {
  const address = text.includes(":") ? dottedTailToGroups(text) : undefined;
  if (address === undefined || address.includes("%")) return undefined;
  try {
    return ipaddr.IPv6.parse(address).parts;
  } catch {
    return undefined;
  }
}

/** Converts `::ffff:10.0.0.1` to `::ffff:a00:1`, because `ipaddr.js` accepts octal numbers there and misreads `::10.0.0.1`. */
function dottedTailToGroups(text: string): string | undefined {
  if (!text.includes(".")) return text;
  const colon = text.lastIndexOf(":");
  const bits = readIpv4(text.slice(colon + 1));
  if (bits < 0) return undefined;
  return `${text.slice(0, colon + 1)}${(bits >>> 16).toString(16)}:${(bits & 0xffff).toString(16)}`;
}
