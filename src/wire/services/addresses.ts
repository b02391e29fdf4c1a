import ipaddr from "ipaddr.js";
import { parseAddress, readIpv4 } from "../../model/network/address.ts";
import type { IpFamily } from "../../model/record.ts";
import type { FieldError } from "../checks.ts";

/** @returns 4 or 16 bytes */
export function addressToBytes(invalid: FieldError, family: IpFamily, text: string): Uint8Array {
  const bits = family === "IPv4" ? readIpv4(text) : -1;
  if (bits >= 0) return Uint8Array.of(bits >>> 24, bits >>> 16, bits >>> 8, bits);
  const parsed = parseAddress(text);
  if (parsed?.family !== family || parsed.address !== text) {
    throw invalid("address", `a canonical ${family} address`, text);
  }
  return Uint8Array.from(ipaddr.IPv6.parse(text).toByteArray());
}

/** @param bytes 4 or 16 */
export function addressToText(bytes: Uint8Array): string {
  if (bytes.length === 4) return `${bytes[0]}.${bytes[1]}.${bytes[2]}.${bytes[3]}`;
  return new ipaddr.IPv6(Array.from(bytes)).toRFC5952String();
}

/** @returns IPv4 addresses first, in the ascending order that the protocol requires */
export function addressesFromWire(
  invalid: FieldError,
  { ipv4, ipv6 }: { readonly ipv4: Uint8Array; readonly ipv6: Uint8Array },
): string[] {
  const texts = ipv4FromWire(invalid, ipv4);
  if (ipv6.length > 0) texts.push(...ipv6FromWire(invalid, ipv6));
  return texts;
}

/** Compares addresses as numbers, which is faster than by bytes: hundreds of thousands may be decoded after a start. */
function ipv4FromWire(invalid: FieldError, bytes: Uint8Array): string[] {
  if (bytes.length % 4 !== 0) throw invalid("ipv4", "4 bytes each", bytes);
  const texts: string[] = [];
  let before = -1;
  for (let at = 0; at < bytes.length; at += 4) {
    const [a, b, c, d] = [bytes[at]!, bytes[at + 1]!, bytes[at + 2]!, bytes[at + 3]!];
    const text = `${a}.${b}.${c}.${d}`;
    const bits = ((a * 256 + b) * 256 + c) * 256 + d;
    if (bits <= before) throw invalid("ipv4", "ascending", text);
    before = bits;
    texts.push(text);
  }
  return texts;
}

function ipv6FromWire(invalid: FieldError, bytes: Uint8Array): string[] {
  if (bytes.length % 16 !== 0) throw invalid("ipv6", "16 bytes each", bytes);
  const texts: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const cell = bytes.subarray(at, at + 16);
    const text = addressToText(cell);
    if (at > 0 && Buffer.compare(bytes.subarray(at - 16, at), cell) >= 0)
      throw invalid("ipv6", "ascending", text);
    texts.push(text);
  }
  return texts;
}
