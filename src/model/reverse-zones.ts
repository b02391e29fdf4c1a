import ipaddr from "ipaddr.js";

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

/** Whether a name is the zone itself or lies below it. Both are in lower case without a final dot; the root is empty. */
export function isInZone(name: string, zone: string): boolean {
  return zone === "" || name === zone || name.endsWith(`.${zone}`);
}

export function isReverseZone(zone: string): boolean {
  return isInZone(zone, "in-addr.arpa") || isInZone(zone, "ip6.arpa");
}

function zonesOfRange(range: string): readonly string[] {
  const [address, prefixBits] = ipaddr.parseCIDR(range);
  const isIpv4 = address.kind() === "ipv4";
  const labelBits = isIpv4 ? 8 : 4;
  const values = address.toByteArray().flatMap((byte) => (isIpv4 ? [byte] : [byte >> 4, byte & 15]));
  const labelCount = Math.ceil(prefixBits / labelBits);
  const zoneCount = 2 ** (labelCount * labelBits - prefixBits);
  return Array.from({ length: zoneCount }, (_, offset) => {
    const labels = values
      .slice(0, labelCount)
      .map((value, at) => (at === labelCount - 1 ? value - (value % zoneCount) + offset : value))
      .map((value) => value.toString(isIpv4 ? 10 : 16));
    return [...labels.reverse(), isIpv4 ? "in-addr.arpa" : "ip6.arpa"].join(".");
  });
}

function parentsOf(zone: string): readonly string[] {
  return zone.split(".").map((_, at, labels) => labels.slice(at + 1).join("."));
}
