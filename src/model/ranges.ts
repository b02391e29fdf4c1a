import { type Address, readIpv4, readIpv6 } from "./address.ts";

/** A CIDR range: `groups` is its address in groups of 16 bits, and `bits` is its prefix length. */
interface Range {
  readonly groups: readonly number[];
  readonly bits: number;
}

/** A set of address ranges such as `10.20.0.0/16` and `fd00:20::/64`. */
export class AddressRanges {
  readonly #ranges: readonly Range[];

  /** @param texts invalid ranges are ignored */
  constructor(texts: readonly string[]) {
    this.#ranges = texts.flatMap((text) => parseRange(text) ?? []);
  }

  has({ address }: Pick<Address, "address">): boolean {
    const groups = this.#ranges.length === 0 ? undefined : readGroups(address);
    return groups !== undefined && this.#ranges.some((range) => isWithin(groups, range));
  }
}

export function isAddressRange(text: string): boolean {
  return parseRange(text) !== undefined;
}

/**
 * Counts how many Services can have a ClusterIP. Dual-stack Services need one address of each IP family, so the family with fewer
 * addresses limits the number.
 * @returns undefined without a valid range
 */
export function countServiceAddresses(texts: readonly string[]): number | undefined {
  const counts = new Map<number, number>();
  for (const { groups, bits } of texts.flatMap((text) => parseRange(text) ?? [])) {
    const count = 2 ** (groups.length * 16 - bits);
    counts.set(groups.length, (counts.get(groups.length) ?? 0) + count);
  }
  return counts.size === 0 ? undefined : Math.min(...counts.values());
}

function parseRange(text: string): Range | undefined {
  const [, address = "", length = ""] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  const groups = readGroups(address);
  const bits = Number(length);
  return groups === undefined || bits > groups.length * 16 ? undefined : { groups, bits };
}

/** @returns two groups for IPv4, eight for IPv6 */
function readGroups(address: string): readonly number[] | undefined {
  const ipv4 = readIpv4(address);
  return ipv4 < 0 ? readIpv6(address) : [ipv4 >>> 16, ipv4 & 0xffff];
}

function isWithin(groups: readonly number[], range: Range): boolean {
  if (groups.length !== range.groups.length) return false;
  const whole = range.bits >> 4;
  for (let at = 0; at < whole; at += 1) if (groups[at] !== range.groups[at]) return false;
  const rest = 16 - (range.bits & 15);
  return rest === 16 || groups[whole]! >> rest === range.groups[whole]! >> rest;
}
