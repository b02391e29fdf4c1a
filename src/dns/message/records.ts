import { copyBytes, readUint16, writeUint16, writeUint32 } from "./bytes.ts";
import {
  CLASS_ANY,
  CLASS_IN,
  EDE_BYTES,
  EDNS_UDP_BYTES,
  OPT_BYTES,
  TSIG_BADKEY,
  TYPE_OPT,
  TYPE_SOA,
  TYPE_TSIG,
} from "./protocol.ts";
import type { Question } from "./question.ts";

/** Functions that write a record to a reply. Each function returns the end of the record in `out`. */

export const NO_EDE = -1;
const OPTION_EDE = 15;
/** Offset of the header field with the number of additional records. */
const ADDITIONAL_COUNT = 10;

/** `ns.dns` and `hostmaster`, each followed by a compression pointer to the zone. */
const SOA_PRIMARY = Uint8Array.of(2, 0x6e, 0x73, 3, 0x64, 0x6e, 0x73);
const SOA_MAILBOX = Uint8Array.from([10, ...Buffer.from("hostmaster")]);
/** Intervals for secondary servers. They have no effect, because zone transfers are refused. */
const SOA_REFRESH_SECONDS = 7_200;
const SOA_RETRY_SECONDS = 1_800;
const SOA_EXPIRE_SECONDS = 86_400;

/**
 * @param zoneAt offset of the zone's name in the message
 * @param minimumSeconds field MINIMUM of the SOA record, which limits the TTL of negative answers (RFC 2308, section 4)
 * @param primary full name of the zone's first name server in wire format; default: `ns.dns.<zone>`
 */
export function writeSoa(
  out: Uint8Array,
  at: number,
  zoneAt: number,
  ttlSeconds: number,
  serial: number,
  minimumSeconds: number,
  primary?: Uint8Array,
): number {
  const pointer = 0xc000 | zoneAt;
  writeUint16(out, at, pointer);
  writeUint16(out, at + 2, TYPE_SOA);
  writeUint16(out, at + 4, CLASS_IN);
  writeUint32(out, at + 6, ttlSeconds);
  const labels = primary ?? SOA_PRIMARY;
  copyBytes(labels, 0, labels.length, out, at + 12);
  let end = at + 12 + labels.length;
  if (primary === undefined) {
    writeUint16(out, end, pointer);
    end += 2;
  }
  copyBytes(SOA_MAILBOX, 0, SOA_MAILBOX.length, out, end);
  end += SOA_MAILBOX.length;
  writeUint16(out, at + 10, end + 22 - (at + 12));
  writeUint16(out, end, pointer);
  writeUint32(out, end + 2, serial);
  writeUint32(out, end + 6, SOA_REFRESH_SECONDS);
  writeUint32(out, end + 10, SOA_RETRY_SECONDS);
  writeUint32(out, end + 14, SOA_EXPIRE_SECONDS);
  writeUint32(out, end + 18, minimumSeconds);
  return end + 22;
}

export function optBytes(ede: number): number {
  return ede === NO_EDE ? OPT_BYTES : OPT_BYTES + EDE_BYTES;
}

/** Writes an OPT record with the payload size of this server and the client's DO flag (RFC 6891, section 6.1.1). */
export function writeOpt(out: Uint8Array, at: number, rcode: number, dnssecOk: boolean, ede: number): number {
  out[at] = 0;
  writeUint16(out, at + 1, TYPE_OPT);
  writeUint16(out, at + 3, EDNS_UDP_BYTES);
  out[at + 5] = rcode >>> 4;
  out[at + 6] = 0;
  writeUint16(out, at + 7, dnssecOk ? 0x8000 : 0);
  writeUint16(out, at + 9, ede === NO_EDE ? 0 : EDE_BYTES);
  writeUint16(out, ADDITIONAL_COUNT, readUint16(out, ADDITIONAL_COUNT) + 1);
  if (ede === NO_EDE) return at + OPT_BYTES;
  writeUint16(out, at + OPT_BYTES, OPTION_EDE);
  writeUint16(out, at + OPT_BYTES + 2, 2);
  writeUint16(out, at + OPT_BYTES + 4, ede);
  return at + OPT_BYTES + EDE_BYTES;
}

export function tsigErrorBytes({ tsigAt, tsigMacAt }: Question): number {
  return tsigMacAt - tsigAt + 8;
}

/** Copies the TSIG record of the query, with the error BADKEY and without the MAC (RFC 8945, section 5.3.2). */
export function writeTsigError(
  out: Uint8Array,
  from: number,
  packet: Uint8Array,
  question: Question,
): number {
  const { tsigAt, tsigDataAt, tsigMacAt } = question;
  const ownerBytes = tsigDataAt - 10 - tsigAt;
  const algorithmAndTime = tsigMacAt - tsigDataAt;
  copyBytes(packet, tsigAt, ownerBytes, out, from);
  let at = from + ownerBytes;
  writeUint16(out, at, TYPE_TSIG);
  writeUint16(out, at + 2, CLASS_ANY);
  writeUint32(out, at + 4, 0);
  writeUint16(out, at + 8, algorithmAndTime + 8);
  copyBytes(packet, tsigDataAt, algorithmAndTime, out, at + 10);
  at += 10 + algorithmAndTime;
  writeUint16(out, at, 0);
  // Copy the field Original ID. In the query's TSIG record, it follows the MAC.
  copyBytes(packet, tsigMacAt + 2 + readUint16(packet, tsigMacAt), 2, out, at + 2);
  writeUint16(out, at + 4, TSIG_BADKEY);
  writeUint16(out, at + 6, 0);
  writeUint16(out, ADDITIONAL_COUNT, readUint16(out, ADDITIONAL_COUNT) + 1);
  return at + 8;
}
