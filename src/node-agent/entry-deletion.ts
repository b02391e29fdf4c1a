/** Deletes single entries of connection tracking over netlink. `conntrack --delete` would read the whole table for each. */
import { closeSync, readSync, writeSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import ipaddr from "ipaddr.js";

/** A TCP entry, by the tuple of its first packet. */
export interface TrackedEntry {
  readonly source: string;
  readonly destination: string;
  readonly sourcePort: number;
  readonly destinationPort: number;
  /** The zone of the original direction; 0 by default. */
  readonly zone: number;
  /** The kernel deletes nothing if the tuple now belongs to an entry with another id. */
  readonly id: number;
}

export interface DeletionResult {
  readonly count: number;
  /** The kernel's errors, such as EPERM, one for each entry that it has kept. */
  readonly errors: readonly string[];
}

// The constants are from linux/netlink.h and linux/netfilter/nfnetlink_conntrack.h. Both x64 and arm64 are little-endian.
const AF_NETLINK = 16;
const NONBLOCKING_RAW = 0x3 | 0x800 | 0x80000; // SOCK_RAW, SOCK_NONBLOCK, SOCK_CLOEXEC
const NETLINK_NETFILTER = 12;
const HEADER_BYTES = 16;
const NFGENMSG_BYTES = 4;
const CT_DELETE = (1 << 8) | 2; // NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_DELETE
const REQUEST_WITH_ACK = 0x1 | 0x4;
const NESTED = 0x8000;
const CTA = { tupleOrig: 1, id: 12, zone: 18 } as const;
const CTA_TUPLE = { ip: 1, proto: 2 } as const;
const CTA_PROTO = { number: 1, sourcePort: 2, destinationPort: 3 } as const;
const FAMILIES = {
  ipv4: { number: 2, source: 1, destination: 2 },
  ipv6: { number: 10, source: 3, destination: 4 },
} as const;
const TCP = 6;

export class EntryDeletion {
  readonly #openSocket: () => number;

  /** @returns undefined if this Node has no `node:ffi` */
  static load(): EntryDeletion | undefined {
    try {
      const { dlopen } = process.getBuiltinModule("node:ffi");
      const { functions } = dlopen(null, { socket: { arguments: ["i32", "i32", "i32"], return: "i32" } });
      return new EntryDeletion(() => functions.socket(AF_NETLINK, NONBLOCKING_RAW, NETLINK_NETFILTER));
    } catch {
      return undefined;
    }
  }

  private constructor(openSocket: () => number) {
    this.#openSocket = openSocket;
  }

  /** An entry that no longer exists is neither counted nor an error. */
  delete(entries: readonly TrackedEntry[]): DeletionResult {
    const fd = this.#openSocket();
    if (fd < 0) throw new Error("cannot open a netlink socket");
    try {
      const errors = entries.flatMap((entry) => request(fd, encodeDeletion(entry)) ?? []);
      return { count: entries.length - errors.length, errors: errors.filter((each) => each !== "ENOENT") };
    } finally {
      closeSync(fd);
    }
  }
}

/**
 * The kernel has queued its acknowledgement when the write returns.
 * @returns its error, or undefined
 */
function request(fd: number, message: Buffer): string | undefined {
  writeSync(fd, message);
  const acknowledgement = Buffer.allocUnsafe(HEADER_BYTES + 4);
  readSync(fd, acknowledgement);
  const status = acknowledgement.readInt32LE(HEADER_BYTES);
  return status === 0 ? undefined : getSystemErrorName(status);
}

/** Every message has a tuple. Without one, it would flush the node's whole table. */
function encodeDeletion(entry: TrackedEntry): Buffer {
  const [source, destination] = [ipaddr.parse(entry.source), ipaddr.parse(entry.destination)];
  const family = FAMILIES[source.kind()];
  const addresses = nested(
    CTA_TUPLE.ip,
    attribute(family.source, source.toByteArray()),
    attribute(family.destination, destination.toByteArray()),
  );
  const ports = nested(
    CTA_TUPLE.proto,
    attribute(CTA_PROTO.number, [TCP]),
    attribute(CTA_PROTO.sourcePort, bigEndian(entry.sourcePort, 2)),
    attribute(CTA_PROTO.destinationPort, bigEndian(entry.destinationPort, 2)),
  );
  const message = Buffer.from([
    ...new Uint8Array(HEADER_BYTES + NFGENMSG_BYTES),
    ...nested(CTA.tupleOrig, addresses, ports),
    ...attribute(CTA.id, bigEndian(entry.id, 4)),
    // A kernel without zones refuses this attribute.
    ...(entry.zone === 0 ? [] : attribute(CTA.zone, bigEndian(entry.zone, 2))),
  ]);
  message.writeUInt32LE(message.length, 0);
  message.writeUInt16LE(CT_DELETE, 4);
  message.writeUInt16LE(REQUEST_WITH_ACK, 6);
  message.writeUInt8(family.number, HEADER_BYTES);
  return message;
}

type Bytes = readonly number[];

/** Encodes the length, the type and the value, padded to a multiple of 4 bytes. No attribute here has over 255 bytes. */
function attribute(type: number, value: Bytes): Bytes {
  const padding = [0, 0, 0].slice(0, -value.length & 3);
  return [4 + value.length, 0, type & 0xff, type >> 8].concat(value, padding);
}

function nested(type: number, first: Bytes, ...others: readonly Bytes[]): Bytes {
  return attribute(type | NESTED, first.concat(...others));
}

function bigEndian(value: number, sizeBytes: 2 | 4): Bytes {
  return [value >>> 24, value >>> 16, value >>> 8, value].slice(-sizeBytes).map((byte) => byte & 0xff);
}
