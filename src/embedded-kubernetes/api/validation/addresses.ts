import ipaddr from "ipaddr.js";

export type Family = "IPv4" | "IPv6";

/** Returns the family of a valid address; undefined for any other text. Leading zeros are invalid, as in the API server. */
export function familyOf(address: string): Family | undefined {
  if (ipv4Bytes(address)) return "IPv4";
  return address.includes(":") && !address.includes("%") && ipaddr.IPv6.isValid(address) ? "IPv6" : undefined;
}

const IPV4 = /^(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/;

/** Parses an IPv4 address. This function is faster than ipaddr.js. */
function ipv4Bytes(text: string): readonly number[] | undefined {
  const bytes = IPV4.exec(text)?.slice(1).map(Number);
  return bytes?.every((byte) => byte < 256) ? bytes : undefined;
}

/** @returns error messages of the API server for an address that is invalid or not in canonical form */
export function validateAddress(text: string): readonly string[] {
  const family = familyOf(text);
  if (family === "IPv4") return [];
  if (!family && familyOf(text.replaceAll(/(^|\.)0+(?=\d)/g, "$1")) === "IPv4")
    return ["must not have leading 0s"];
  if (!family) return ["must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"];
  if (ipaddr.IPv6.parse(text).isIPv4MappedAddress()) return ["must not be an IPv4-mapped IPv6 address"];
  const canonical = ipaddr.IPv6.parse(text).toRFC5952String();
  return canonical === text ? [] : [`must be in canonical form ("${canonical}")`];
}

/** A CIDR range whose addresses are numbered. Index 0 is the network address. */
export class AddressRange {
  readonly cidr: string;
  readonly family: Family;
  /** Number of addresses, at most 2^20. */
  readonly size: number;
  readonly #base: bigint;

  constructor(cidr: string) {
    const [address, bits] = ipaddr.parseCIDR(cidr);
    this.cidr = cidr;
    this.family = address.kind() === "ipv4" ? "IPv4" : "IPv6";
    const width = this.family === "IPv4" ? 32 : 128;
    this.size = 2 ** Math.min(width - bits, MAX_RANGE_BITS);
    const mask = (1n << BigInt(width - bits)) - 1n;
    this.#base = toNumber(address) & ~mask;
  }

  at(index: number): string {
    return toText(this.#base + BigInt(index), this.family);
  }

  /** @returns undefined for an address outside the range */
  indexOf(text: string): number | undefined {
    if (familyOf(text) !== this.family) return undefined;
    const offset = toNumber(ipaddr.parse(text)) - this.#base;
    return offset >= 0n && offset < BigInt(this.size) ? Number(offset) : undefined;
  }
}

const MAX_RANGE_BITS = 20;

function toNumber(address: ipaddr.IPv4 | ipaddr.IPv6): bigint {
  return address.toByteArray().reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
}

function toText(value: bigint, family: Family): string {
  const length = family === "IPv4" ? 4 : 16;
  const bytes = Array.from({ length }, (_, index) =>
    Number((value >> BigInt(8 * (length - 1 - index))) & 0xffn),
  );
  return family === "IPv4" ? bytes.join(".") : new ipaddr.IPv6(bytes).toRFC5952String();
}
