import { readIpv6 } from "../../model/address.ts";
import { parseZones, type Zone } from "./name.ts";

/** A zone of reverse names (RFC 1035, section 3.5; RFC 3596, section 2.5). */
export interface ReverseZone extends Zone {
  /** Number of labels in the name of an address. Shorter names stand for ranges. */
  readonly addressLabelCount: number;
}

export const REVERSE_ZONES: readonly ReverseZone[] = [
  { ...parseZones(["in-addr.arpa"])[0]!, addressLabelCount: 4 + 2 },
  { ...parseZones(["ip6.arpa"])[0]!, addressLabelCount: 32 + 2 },
];

/** For example, `10.1.2.3` becomes `3.2.1.10.in-addr.arpa`. */
export function reverseName(address: string): string {
  const groups = readIpv6(address);
  if (groups === undefined) return `${address.split(".").reverse().join(".")}.in-addr.arpa`;
  const digits = Array.from(groups, (group) => group.toString(16).padStart(4, "0")).join("");
  return `${digits.split("").reverse().join(".")}.ip6.arpa`;
}
