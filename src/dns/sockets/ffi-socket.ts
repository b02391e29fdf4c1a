import { isIPv6 } from "node:net";
import type { HostPort } from "../../model/network/host-port.ts";
import { ListenError, type ListenOptions, RECEIVE_BUFFER_BYTES, SEND_BUFFER_BYTES } from "./backend.ts";
import { BATCH, FfiBuffers } from "./ffi-buffers.ts";
import { isWildcard } from "./host-addresses.ts";
import {
  AF_INET,
  AF_INET6,
  IP_PKTINFO,
  IPPROTO_IP,
  IPPROTO_IPV6,
  IPV6_RECVPKTINFO,
  IPV6_V6ONLY,
  type Libc,
  MSG_DONTWAIT,
  SO_RCVBUF,
  SO_REUSEPORT,
  SO_SNDBUF,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOL_SOCKET,
} from "./libc.ts";
import { readSocketAddress, SOCKET_ADDRESS_BYTES, writeSocketAddress } from "./socket-address.ts";

/** An open UDP socket. The main thread opens and closes it, so that it stays open when the thread that uses it ends. */
export interface UdpSocket {
  readonly fd: number;
  readonly address: HostPort;
}

/**
 * Memory for the arguments of system calls: a socket address, then an integer at offset `VALUE`. It is global, so that the
 * garbage collector does not free it during a call.
 */
const scratch = new DataView(new ArrayBuffer(SOCKET_ADDRESS_BYTES + 16));
const VALUE = SOCKET_ADDRESS_BYTES;

/** @throws ListenError with the system's code, after closing the socket */
export function openUdp(libc: Libc, address: HostPort, options: ListenOptions): UdpSocket {
  const family = isIPv6(address.host) ? AF_INET6 : AF_INET;
  const fd = libc.socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) throw new ListenError("UDP", address, libc.lastError());
  const name = libc.addressOf(scratch.buffer);
  const value = name + BigInt(VALUE);
  setOptions(libc, fd, value, family, isWildcard(address), options);
  if (libc.bind(fd, name, writeSocketAddress(scratch, 0, address)) !== 0) {
    const code = libc.lastError();
    libc.close(fd);
    throw new ListenError("UDP", address, code);
  }
  scratch.setUint32(VALUE, SOCKET_ADDRESS_BYTES, true);
  libc.getsockname(fd, name, value);
  return { fd, address: { host: address.host, port: readSocketAddress(scratch, 0).port } };
}

/**
 * Sets the socket options. Errors are ignored: a missing option only makes the socket slower, or `bind` fails afterwards.
 * @param value memory address of the integer at offset `VALUE` in `scratch`
 */
function setOptions(
  libc: Libc,
  fd: number,
  value: bigint,
  family: number,
  isWildcard: boolean,
  options: ListenOptions,
): void {
  const set = (level: number, option: number, number: number) => {
    scratch.setInt32(VALUE, number, true);
    libc.setsockopt(fd, level, option, value, 4);
  };
  set(SOL_SOCKET, SO_RCVBUF, RECEIVE_BUFFER_BYTES);
  set(SOL_SOCKET, SO_SNDBUF, SEND_BUFFER_BYTES);
  if (options.reusePort) set(SOL_SOCKET, SO_REUSEPORT, 1);
  if (family === AF_INET6) set(IPPROTO_IPV6, IPV6_V6ONLY, options.ipv6Only ? 1 : 0);
  if (isWildcard && family === AF_INET) set(IPPROTO_IP, IP_PKTINFO, 1);
  if (isWildcard && family === AF_INET6) set(IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
}

/** Writes the reply to `out`. Returns its size, or 0 if there is no reply. `source` returns the client's address. */
export type Answer = (packet: Uint8Array, length: number, out: Uint8Array, source: () => string) => number;

/** Called for a packet without a valid source, and for a reply that the system refused. */
export type OnDrop = (reason: "source" | "unsent") => void;

/**
 * Receives and sends up to {@link BATCH} packets with one system call each. Replies come from the address that was queried,
 * also if the socket listens on a wildcard address.
 */
export class FfiSocket {
  readonly #libc: Libc;
  readonly fd: number;
  readonly #buffers: FfiBuffers;

  constructor(libc: Libc, { fd, address }: UdpSocket) {
    this.#libc = libc;
    this.fd = fd;
    this.#buffers = new FfiBuffers(libc, isWildcard(address));
  }

  /**
   * Answers one batch of the packets that have arrived, without waiting.
   * @returns the number of packets. If it equals {@link BATCH}, more packets may be waiting.
   */
  answerBatch(answer: Answer, onDrop: OnDrop): number {
    const buffers = this.#buffers;
    const count = this.#libc.recvmmsg(this.fd, buffers.received[0]!, BATCH, MSG_DONTWAIT, 0n);
    if (count <= 0) return 0;
    let firstReply = 0;
    for (let i = 0; i < count; i += 1) {
      let size = 0;
      if (buffers.hasSource(i)) {
        size = answer(buffers.packets[i]!, buffers.lengthOf(i), buffers.replies[i]!, buffers.sources[i]!);
      } else onDrop("source");
      buffers.prepareReply(i, size);
      if (size > 0) continue;
      this.#send(firstReply, i, onDrop);
      firstReply = i + 1;
    }
    this.#send(firstReply, count, onDrop);
    return count;
  }

  /** Sends a packet to an address, for the self-test. @returns whether the system accepted it */
  sendTo(address: HostPort, packet: Uint8Array): boolean {
    const buffers = this.#buffers;
    buffers.replies[0]!.set(packet);
    const size = writeSocketAddress(buffers.view, buffers.names, address);
    buffers.setReply(0, packet.length, size, 0);
    return this.#libc.sendmmsg(this.fd, buffers.sent[0]!, 1, 0) === 1;
  }

  /** Sends the replies from `first` up to, but not including, `end`. Skips replies that the system refuses. */
  #send(first: number, end: number, onDrop: OnDrop): void {
    for (let at = first; at < end;) {
      const sent = this.#libc.sendmmsg(this.fd, this.#buffers.sent[at]!, end - at, MSG_DONTWAIT);
      if (sent <= 0) onDrop("unsent");
      at += Math.max(sent, 1);
    }
  }
}
