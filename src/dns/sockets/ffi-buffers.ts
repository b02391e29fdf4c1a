import { EDNS_UDP_BYTES } from "../message/protocol.ts";
import type { Libc } from "./libc.ts";
import { IPPROTO_IPV6 } from "./libc.ts";
import { addressText, SOCKET_ADDRESS_BYTES } from "./socket-address.ts";

/** Maximum number of packets per system call. */
export const BATCH = 64;
/** Maximum size of a query. The kernel truncates longer ones, which are then malformed. */
const RECEIVE_BYTES = 4_096;
const CONTROL_BYTES = 64;

/** Layouts of `struct iovec` (address, size) and `struct mmsghdr` (a `struct msghdr`, then the size of the packet). */
const IOVEC_BYTES = 16;
const MESSAGE_BYTES = 64;
const MESSAGE_NAME = 0;
const MESSAGE_NAME_SIZE = 8;
const MESSAGE_IOVEC = 16;
const MESSAGE_IOVEC_COUNT = 24;
const MESSAGE_CONTROL = 32;
const MESSAGE_CONTROL_SIZE = 40;
const MESSAGE_SIZE = 56;
/**
 * Layout of the control data: a `struct cmsghdr`, followed by `struct in_pktinfo` (interface at offset 0) or
 * `struct in6_pktinfo` (interface at offset 16).
 */
const CONTROL_LEVEL = 8;
const CONTROL_DATA = 16;
const IN6_INTERFACE = 16;

/**
 * Headers, addresses and buffers of a batch, in one block of memory. A reply uses the same index, address and control data as
 * its query.
 */
export class FfiBuffers {
  readonly #buffer: ArrayBuffer;
  readonly #base: bigint;
  readonly #hasControl: boolean;
  readonly #words: Int32Array;
  readonly view: DataView;
  /** Offset of the socket addresses (`msg_name`). */
  readonly names: number;
  readonly #received: number;
  readonly #sent: number;
  readonly #replyIovecs: number;
  readonly #controls: number;
  /** Memory addresses of the headers, for received and for sent packets. */
  readonly received: readonly bigint[];
  readonly sent: readonly bigint[];
  readonly packets: readonly Uint8Array[];
  readonly replies: readonly Uint8Array[];
  /** For each index, a function that returns the address of the query's client as text. */
  readonly sources: readonly (() => string)[];

  constructor(libc: Libc, hasControl: boolean) {
    const sizes = [
      MESSAGE_BYTES, // Headers of queries
      MESSAGE_BYTES, // Headers of replies
      IOVEC_BYTES, // `struct iovec` of queries
      IOVEC_BYTES, // `struct iovec` of replies
      SOCKET_ADDRESS_BYTES,
      CONTROL_BYTES,
      RECEIVE_BYTES,
      EDNS_UDP_BYTES,
    ];
    const offsets = sizes.map((_, part) => sizes.slice(0, part).reduce((sum, size) => sum + size * BATCH, 0));
    const [received, sent, iovecs, replyIovecs, names, controls, packets, replies] = offsets;
    this.#buffer = new ArrayBuffer(replies! + EDNS_UDP_BYTES * BATCH);
    this.#base = libc.addressOf(this.#buffer);
    this.#hasControl = hasControl;
    this.view = new DataView(this.#buffer);
    this.#words = new Int32Array(this.#buffer);
    this.names = names!;
    this.#received = received!;
    this.#sent = sent!;
    this.#replyIovecs = replyIovecs!;
    this.#controls = controls!;
    const each = <T>(of: (index: number) => T): T[] => Array.from({ length: BATCH }, (_, index) => of(index));
    this.received = each((i) => this.pointer(received! + i * MESSAGE_BYTES));
    this.sent = each((i) => this.pointer(sent! + i * MESSAGE_BYTES));
    this.packets = each((i) => new Uint8Array(this.#buffer, packets! + i * RECEIVE_BYTES, RECEIVE_BYTES));
    this.replies = each((i) => new Uint8Array(this.#buffer, replies! + i * EDNS_UDP_BYTES, EDNS_UDP_BYTES));
    this.sources = each((i) => () => addressText(this.view, this.names + i * SOCKET_ADDRESS_BYTES));
    for (let i = 0; i < BATCH; i += 1) {
      this.#layOut(received! + i * MESSAGE_BYTES, i, iovecs! + i * IOVEC_BYTES, this.packets[i]!);
      this.#layOut(sent! + i * MESSAGE_BYTES, i, replyIovecs! + i * IOVEC_BYTES, this.replies[i]!);
      this.#prepareReceive(i);
    }
  }

  pointer(offset: number): bigint {
    return this.#base + BigInt(offset);
  }

  lengthOf(index: number): number {
    return this.#words[(this.#received + index * MESSAGE_BYTES + MESSAGE_SIZE) >> 2]!;
  }

  /** Whether the query has a source port other than 0. No reply can be sent to port 0. */
  hasSource(index: number): boolean {
    return this.view.getUint16(this.names + index * SOCKET_ADDRESS_BYTES + 2) !== 0;
  }

  prepareReply(index: number, size: number): void {
    const at = this.#received + index * MESSAGE_BYTES;
    const controlSize = this.#words[(at + MESSAGE_CONTROL_SIZE) >> 2]!;
    if (controlSize > 0) this.#clearInterface(index);
    this.setReply(index, size, this.#words[(at + MESSAGE_NAME_SIZE) >> 2]!, controlSize);
    this.#prepareReceive(index);
  }

  setReply(index: number, size: number, nameSize: number, controlSize: number): void {
    const at = this.#sent + index * MESSAGE_BYTES;
    this.#words[(at + MESSAGE_NAME_SIZE) >> 2] = nameSize;
    this.#words[(at + MESSAGE_CONTROL_SIZE) >> 2] = controlSize;
    this.#words[(this.#replyIovecs + index * IOVEC_BYTES + 8) >> 2] = size;
  }

  /** Clears the interface in the control data, so that the kernel chooses one by its routes. Keeps the source address. */
  #clearInterface(index: number): void {
    const control = this.#controls + index * CONTROL_BYTES;
    const isIpv6 = this.#words[(control + CONTROL_LEVEL) >> 2] === IPPROTO_IPV6;
    this.#words[(control + CONTROL_DATA + (isIpv6 ? IN6_INTERFACE : 0)) >> 2] = 0;
  }

  #layOut(at: number, index: number, iovec: number, data: Uint8Array): void {
    this.view.setBigUint64(at + MESSAGE_NAME, this.pointer(this.names + index * SOCKET_ADDRESS_BYTES), true);
    this.view.setBigUint64(at + MESSAGE_IOVEC, this.pointer(iovec), true);
    this.view.setBigUint64(at + MESSAGE_IOVEC_COUNT, 1n, true);
    const control = this.#hasControl ? this.pointer(this.#controls + index * CONTROL_BYTES) : 0n;
    this.view.setBigUint64(at + MESSAGE_CONTROL, control, true);
    this.view.setBigUint64(iovec, this.pointer(data.byteOffset), true);
    this.view.setBigUint64(iovec + 8, BigInt(data.byteLength), true);
  }

  #prepareReceive(index: number): void {
    const at = this.#received + index * MESSAGE_BYTES;
    this.#words[(at + MESSAGE_NAME_SIZE) >> 2] = SOCKET_ADDRESS_BYTES;
    this.#words[(at + MESSAGE_CONTROL_SIZE) >> 2] = this.#hasControl ? CONTROL_BYTES : 0;
  }
}
