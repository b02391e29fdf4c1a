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
