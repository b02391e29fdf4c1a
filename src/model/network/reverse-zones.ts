import ipaddr from "ipaddr.js";
import { readIpv6 } from "./address.ts";

/** CoreDNS gets one forwarding rule for each zone. A range such as 10.0.0.0/17 needs 128. */
export const MAX_REVERSE_ZONES = 1_024;

/**
 * Returns the zones that contain exactly the reverse names of these valid address ranges. A label stands for 8 bits of an IPv4
 * address and for 4 bits of an IPv6 address, so a range with another prefix length needs several zones.
 */
export function reverseZonesOf(ranges: readonly string[]): readonly string[] {
  const zones = new Set(ranges.flatMap(zonesOfRange));
  return [...zones].filter((zone) => !parentsOf(zone).some((parent) => zones.has(parent)));
}

/** For example, `10.1.2.3` becomes `3.2.1.10.in-addr.arpa`. */
export function reverseName(address: string): string {
  const groups = readIpv6(address);
  if (groups === undefined) return `${address.split(".").reverse().join(".")}.in-addr.arpa`;
  const digits = Array.from(groups, (group) => group.toString(16).padStart(4, "0")).join("");
  return `${digits.split("").reverse().join(".")}.ip6.arpa`;
}

/** Whether a name is the zone itself or lies below it. Both are in lower case without a final dot; the root is empty. */
export function isInZone(name: string, zone: string): boolean {
  return zone === "" || name === zone || name.endsWith(`.${zone}`);
}

export function isReverseZone(zone: string): boolean {
  return isInZone(zone, "in-addr.arpa") || isInZone(zone, "ip6.arpa");
}

function zonesOfRange(range: string): readonly string[] {
  const [address, prefixBits] = ipaddr.parseCIDR(range);
  const [labelBits, radix] = address.kind() === "ipv4" ? [8, 10] : [4, 16];
  const labelCount = Math.ceil(prefixBits / labelBits);
  const labels = reverseName(address.toString())
    .split(".")
    .slice(-2 - labelCount);
  const zoneCount = 2 ** (labelCount * labelBits - prefixBits);
  if (zoneCount === 1) return [labels.join(".")];
  const first = Number.parseInt(labels[0]!, radix) & -zoneCount;
  return Array.from({ length: zoneCount }, (_, at) => labels.with(0, (first + at).toString(radix)).join("."));
}

function parentsOf(zone: string): readonly string[] {
  return zone.split(".").map((_, at, labels) => labels.slice(at + 1).join("."));
}
