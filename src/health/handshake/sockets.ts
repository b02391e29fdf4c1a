import { getSystemErrorName } from "node:util";
import { type Result, resultOfError, type ThreadRequest, type ThreadResult } from "./result.ts";

// The constants and layouts are those of 64-bit Linux; they are the same on x64 and arm64, and for every C library.
const AF_INET = 2;
const AF_INET6 = 10;
const NONBLOCKING_STREAM = 0x1 | 0x800 | 0x80000; // SOCK_STREAM, SOCK_NONBLOCK, SOCK_CLOEXEC
const SO_REUSEADDR = [1, 2] as const;
const SO_ERROR = [1, 4] as const;
const SO_LINGER = [1, 13] as const;
const TCP_INFO = [6, 11] as const;
/** Index of `tcpi_segs_in` in `struct tcp_info`, as 32-bit words. It exists since Linux 4.2. */
const SEGMENTS_IN = 35;
const TCP_QUICKACK = [6, 12] as const;
const IP_RECVERR = [0, 11] as const;
const IPV6_RECVERR = [41, 25] as const;
const POLLIN = 1;
const POLLOUT = 4;
const POLLERR = 8;
const POLLHUP = 16;
/** Node has no name for this error. */
const EINPROGRESS = 115;

const MAX_OPEN = 2_048;
/** A socket that was not polled for this long may have completed its handshake, because Linux delays the final ACK by only 200 ms. */
const LATE_MS = 180;
/** Number of handshakes that are started in a row before the open sockets are polled again. */
const START_BATCH = 16;
/** Number of fixed source ports. Routers choose among equal paths by port (ECMP), so a single port would always test the same path. */
const SOURCE_PORTS = 4;

interface Open {
  readonly id: number;
  readonly fd: number;
  /** The fixed source port and the destination, as a key. Undefined if the kernel chose the source port. */
  readonly flow: string | undefined;
  /** When the handshake times out. Set to Infinity once the timeout has been reported. */
  timeoutAtMs: number;
  readonly closeAtMs: number;
  /** When the socket was last seen without a response. */
  watchedMs: number;
}

type Ffi = typeof import("node:ffi");

/**
 * TCP handshakes that are never completed: SYN, SYN-ACK, and then RST instead of ACK. The kernel of the other side responds, and
 * its program sees no connection. This needs no privileges. `TCP_QUICKACK` set to 0 delays the ACK, and closing a socket with an
 * `SO_LINGER` of zero sends the RST.
 */
export class HalfOpenSockets {
  readonly #ffi: Ffi;
  readonly #libc: ReturnType<typeof openLibc>;
  readonly #address = Buffer.alloc(28);
  readonly #value = new Int32Array(2);
  readonly #size = new Int32Array(1);
  readonly #polled = new Int32Array(2 * MAX_OPEN);
  readonly #info = new Int32Array(SEGMENTS_IN + 1);
  /** The fixed source ports, in round-robin order. Each port is bound to an idle socket, which reserves the port for this process. */
  readonly #sources: { readonly fd: number; readonly port: number }[];
  #open: Open[] = [];
  #results: ThreadResult[] = [];

  /** @throws if the C library lacks a function */
  constructor(ffi: Ffi) {
    this.#ffi = ffi;
    this.#libc = openLibc(ffi);
    this.#sources = Array.from({ length: SOURCE_PORTS }, () => {
      const fd = this.#libc.socket(AF_INET, NONBLOCKING_STREAM, 0);
      const port = this.#bind(fd, [0, 0, 0, 0], 0);
      this.#setOption(fd, SO_REUSEADDR, 1);
      return { fd, port };
    });
  }

  get isIdle(): boolean {
    return this.#open.length === 0;
  }

  start(requests: readonly ThreadRequest[]): void {
    for (const [at, request] of requests.entries()) {
      const result = this.#connect(request);
      if (result !== undefined) this.#results.push([request[0], result, false]);
      if (at % START_BATCH === START_BATCH - 1) this.#poll(0);
    }
  }

  /** Blocks until a handshake ends, or for `waitMs`. @returns the results since the last call */
  wait(waitMs: number): readonly ThreadResult[] {
    this.#poll(this.#results.length > 0 ? 0 : waitMs);
    return this.#results.splice(0);
  }

  /**
   * Tests on a loopback listener whether handshakes stay half-open. Some kernels, such as gVisor, ignore the socket options and complete
   * the handshake.
   */
  selfTest(): boolean {
    const libc = this.#libc;
    const loopback = [127, 0, 0, 1];
    const fd = libc.socket(AF_INET, NONBLOCKING_STREAM, 0);
    try {
      const port = this.#bind(fd, loopback, 0);
      if (port === 0 || libc.listen(fd, 8) !== 0) return false;
      this.start([[0, loopback, port, 1_000]]);
      while (!this.isIdle) this.#poll(10);
      const [, result, mayHaveCompleted] = this.#results.pop()!;
      if (mayHaveCompleted) return this.selfTest();
      this.#polled.set([fd, POLLIN]);
      return result === "accepted" && libc.poll(this.#pointerTo(this.#polled), 1n, 20) === 0;
    } finally {
      libc.close(fd);
    }
  }

  closeAll(): void {
    for (const { fd } of [...this.#open.splice(0), ...this.#sources.splice(0)]) this.#libc.close(fd);
  }

  /** Starts a handshake. @returns undefined if it has started, and otherwise the result of the failed attempt */
  #connect([id, address, port, timeoutMs, waitMs = timeoutMs, reusesPort]: ThreadRequest):
    | Result
    | undefined {
    const libc = this.#libc;
    const isV4 = address.length === 4;
    if (this.#open.length >= MAX_OPEN) return "unknown";
    const fd = libc.socket(isV4 ? AF_INET : AF_INET6, NONBLOCKING_STREAM, 0);
    if (fd < 0) return "unknown";
    const isPrepared =
      this.#setOption(fd, TCP_QUICKACK, 0) &&
      this.#setOption(fd, SO_LINGER, 1, 8) &&
      this.#setOption(fd, isV4 ? IP_RECVERR : IPV6_RECVERR, 1);
    const startedMs = performance.now();
    let result: Result = "unknown";
    if (isPrepared) {
      const flow = reusesPort ? this.#bindSource(fd, address, port) : undefined;
      const size = this.#setAddress(address, port);
      const hasFailed = libc.connect(fd, this.#pointerTo(this.#address), size) !== 0;
      const errno = hasFailed ? this.#ffi.getInt32(libc.__errno_location()) : EINPROGRESS;
      // Also ask the socket whether it has started, because a garbage collection can overwrite errno before it is read.
      if (errno === EINPROGRESS || this.#hasStarted(fd)) {
        this.#open.push({
          id,
          fd,
          flow,
          timeoutAtMs: startedMs + timeoutMs,
          closeAtMs: startedMs + waitMs,
          watchedMs: startedMs,
        });
        return undefined;
      }
      if (errno > 0) result = resultOfError(getSystemErrorName(-errno));
    }
    libc.close(fd);
    return result;
  }

  /**
   * Binds a socket to a fixed source port that has no open handshake with the destination.
   * @returns the value for `Open.flow`; undefined if no fixed port is free, in which case the kernel chooses the source port
   */
  #bindSource(fd: number, address: readonly number[], port: number): string | undefined {
    this.#sources.push(this.#sources.shift()!);
    const flowFrom = (source: number) => `${source} ${address.join()} ${port}`;
    const free = this.#sources.find((source) =>
      this.#open.every(({ flow }) => flow !== flowFrom(source.port)),
    );
    if (free === undefined || !this.#setOption(fd, SO_REUSEADDR, 1)) return undefined;
    const anyAddress = address.map(() => 0);
    return this.#bind(fd, anyAddress, free.port) === 0 ? undefined : flowFrom(free.port);
  }

  /** @returns the port of the socket; 0 if it could not be bound */
  #bind(fd: number, address: readonly number[], port: number): number {
    this.#size[0] = this.#setAddress(address, port);
    const pointer = this.#pointerTo(this.#address);
    if (this.#libc.bind(fd, pointer, this.#size[0]) !== 0) return 0;
    if (port === 0) this.#libc.getsockname(fd, pointer, this.#pointerTo(this.#size));
    return this.#address.readUInt16BE(2);
  }

  /** Whether a socket has begun its handshake. For a socket that has not begun, `poll` reports POLLHUP without POLLERR. */
  #hasStarted(fd: number): boolean {
    this.#polled.set([fd, POLLOUT]);
    if (this.#libc.poll(this.#pointerTo(this.#polled), 1n, 0) < 0) return false;
    return ((this.#polled[1]! >>> 16) & (POLLHUP | POLLERR)) !== POLLHUP;
  }

  #poll(waitMs: number): void {
    const open = this.#open;
    if (open.length === 0) return;
    for (const [at, { fd }] of open.entries()) {
      this.#polled[2 * at] = fd;
      this.#polled[2 * at + 1] = POLLOUT;
    }
    const polledMs = performance.now();
    if (this.#libc.poll(this.#pointerTo(this.#polled), BigInt(open.length), waitMs) < 0) return;
    this.#open = open.filter((each, at) => {
      const hasEvent = this.#polled[2 * at + 1]! >>> 16 !== 0;
      const staysOpen = !hasEvent && polledMs < each.closeAtMs;
      const result = hasEvent ? this.#resultOf(each.fd) : "timedOut";
      const wasRepeated = result === "accepted" && this.#countSegments(each.fd) > 1;
      if (!staysOpen) this.#libc.close(each.fd);
      const wasPaused = performance.now() - each.watchedMs >= LATE_MS;
      // Report `unknown` instead of a timeout if this thread was paused, because a paused virtual machine also loses packets.
      const reported = wasPaused && !hasEvent ? "unknown" : result;
      if (!staysOpen)
        this.#results.push([each.id, reported, wasRepeated || (wasPaused && result === "accepted")]);
      else if (polledMs >= each.timeoutAtMs) {
        this.#results.push([each.id, reported, false, true]);
        each.timeoutAtMs = Number.POSITIVE_INFINITY;
      }
      each.watchedMs = polledMs;
      return staysOpen;
    });
  }

  #resultOf(fd: number): Result {
    const value = this.#pointerTo(this.#value);
    this.#size[0] = 4;
    if (this.#libc.getsockopt(fd, ...SO_ERROR, value, this.#pointerTo(this.#size)) !== 0) return "unknown";
    const errno = this.#value[0]!;
    if (errno === 0) return "accepted";
    const result = resultOfError(getSystemErrorName(-errno));
    if (result !== "refused") return result;
    // An RST and an ICMP "port unreachable" both give ECONNREFUSED. Only an RST is a TCP segment, so zero received segments mean ICMP.
    return this.#countSegments(fd) === 0 ? "rejected" : "refused";
  }

  /** The number of TCP segments that a socket has received. */
  #countSegments(fd: number): number {
    this.#size[0] = this.#info.fill(0).byteLength;
    this.#libc.getsockopt(fd, ...TCP_INFO, this.#pointerTo(this.#info), this.#pointerTo(this.#size));
    return this.#info[SEGMENTS_IN]!;
  }

  #setOption(fd: number, option: readonly [number, number], value: number, size = 4): boolean {
    this.#value.set([value, 0]);
    return this.#libc.setsockopt(fd, ...option, this.#pointerTo(this.#value), size) === 0;
  }

  /** Writes a `sockaddr_in` or `sockaddr_in6`. @returns its size */
  #setAddress(bytes: readonly number[], port: number): number {
    const isV4 = bytes.length === 4;
    this.#address.fill(0).writeUInt16LE(isV4 ? AF_INET : AF_INET6, 0);
    this.#address.writeUInt16BE(port, 2);
    this.#address.set(bytes, isV4 ? 4 : 8);
    return isV4 ? 16 : 28;
  }

  #pointerTo({ buffer }: { readonly buffer: ArrayBuffer }): bigint {
    return this.#ffi.getRawPointer(buffer);
  }
}

function openLibc(ffi: Ffi) {
  return ffi.dlopen(null, {
    socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
    setsockopt: { arguments: ["i32", "i32", "i32", "pointer", "u32"], return: "i32" },
    getsockopt: { arguments: ["i32", "i32", "i32", "pointer", "pointer"], return: "i32" },
    getsockname: { arguments: ["i32", "pointer", "pointer"], return: "i32" },
    bind: { arguments: ["i32", "pointer", "u32"], return: "i32" },
    listen: { arguments: ["i32", "i32"], return: "i32" },
    connect: { arguments: ["i32", "pointer", "u32"], return: "i32" },
    poll: { arguments: ["pointer", "u64", "i32"], return: "i32" },
    close: { arguments: ["i32"], return: "i32" },
    __errno_location: { arguments: [], return: "pointer" },
  }).functions;
}
