import ipaddr from "ipaddr.js";
import { type CountStep, Counts } from "../counts.ts";
import type { IpFamily } from "../record.ts";
import { type Address, readIpv4, readIpv6 } from "./address.ts";

/** A CIDR range: `groups` is its address in groups of 16 bits, and `bits` is its prefix length. */
export interface Range {
  readonly groups: readonly number[];
  readonly bits: number;
}

/** In the setting `podRanges`: the ranges that the daemon detects. */
export const DETECTED_RANGES = "auto";

/** A set of address ranges such as `10.20.0.0/16` and `fd00:20::/64`. A lookup costs the same for one range per node as for one. */
export class AddressRanges {
  /** The prefixes (see {@link prefixOf}) by their length. */
  readonly #prefixes = new Map<number, Counts<string>>();

  /** @param texts invalid ranges are ignored */
  constructor(texts: readonly string[]) {
    this.count(texts, 1);
  }

  /** Adds or removes ranges. */
  count(texts: readonly string[], step: CountStep): void {
    for (const { groups, bits } of texts.flatMap((text) => parseRange(text) ?? []))
      this.#prefixes.getOrInsertComputed(bits, () => new Counts()).count(prefixOf(groups, bits), step);
  }

  has({ address }: Pick<Address, "address">): boolean {
    const groups = this.#prefixes.size === 0 ? undefined : readGroups(address);
    if (groups === undefined) return false;
    for (const [bits, prefixes] of this.#prefixes) if (prefixes.has(prefixOf(groups, bits))) return true;
    return false;
  }
}

/** The address with which a range is written: `10.20.0.0` for `10.20.0.0/16`. */
export function addressOfRange(range: string): Pick<Address, "address"> {
  return { address: range.slice(0, range.indexOf("/")) };
}

export function familyOfRange(range: string): IpFamily {
  return range.includes(":") ? "IPv6" : "IPv4";
}

export function isAddressRange(text: string): boolean {
  return parseRange(text) !== undefined;
}

/** Writes a single address as a range. Other texts stay the same. */
export function asRange(text: string): string {
  const groups = readGroups(text);
  return groups === undefined ? text : `${text}/${groups.length * 16}`;
}

/** Clears the host bits: `10.77.0.0/12` is the range `10.64.0.0/12`. An invalid text stays the same. */
export function canonicalRange(text: string): string {
  const range = parseRange(text);
  if (range === undefined) return text;
  return `${moveInto(range, familyOfRange(text) === "IPv4" ? "0.0.0.0" : "::")}/${range.bits}`;
}

/** Whether each address of a valid range is in one of `parts`, which must not overlap each other. */
export function isCoveredBy(text: string, parts: readonly string[]): boolean {
  const range = parseRange(text)!;
  const overlapping = parts.flatMap((part) => parseRange(part) ?? []).filter((part) => overlaps(part, range));
  return overlapping.reduce((share, { bits }) => share + 2 ** (range.bits - bits), 0) >= 1;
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

export function overlaps(a: Range, b: Range): boolean {
  return haveSamePrefix(a.groups, b.groups, Math.min(a.bits, b.bits));
}

export function rangeHas({ groups, bits }: Range, address: string): boolean {
  return haveSamePrefix(groups, readGroups(address) ?? [], bits);
}

/** Replaces the first bits of a valid address by those of a range of its IP family. */
export function moveInto({ groups, bits }: Range, address: string): string {
  const moved = readGroups(address)!.map(
    (group, at) => (groups[at]! & ~hostMask(bits, at)) | (group & hostMask(bits, at)),
  );
  if (moved.length > 2) return new ipaddr.IPv6(moved).toRFC5952String();
  return moved.map((group) => `${group >> 8}.${group & 0xff}`).join(".");
}

export function parseRange(text: string): Range | undefined {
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

/** Sets all bits after the first `bits` to zero. The result has one character for each group, so IP families never match. */
function prefixOf(groups: readonly number[], bits: number): string {
  return String.fromCharCode(...groups.map((group, at) => group & ~hostMask(bits, at)));
}

function haveSamePrefix(a: readonly number[], b: readonly number[], bits: number): boolean {
  return a.length === b.length && a.every((group, at) => ((group ^ b[at]!) & ~hostMask(bits, at)) === 0);
}

/** The bits of the group at an index that are not part of a prefix. */
function hostMask(bits: number, at: number): number {
  return 0xffff >> Math.min(16, Math.max(0, bits - 16 * at));
}
