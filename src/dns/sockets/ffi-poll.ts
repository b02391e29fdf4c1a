import assert from "node:assert/strict";

import { type Libc, POLLIN } from "./libc.ts";

/** After this many failures of `poll` in a row, the sockets are unusable: the thread ends and is replaced. */
const MAX_FAILURES = 100;

/** Waits for packets with `poll`. Each socket has a `struct pollfd`: int fd, short events, short revents. */
export class FfiPoll {
  readonly #libc: Libc;
  readonly #fds: Int32Array;
  readonly #pointer: bigint;
  readonly #count: bigint;
  #failures = 0;

  constructor(libc: Libc, sockets: readonly { readonly fd: number }[]) {
    const memory = new ArrayBuffer(8 * sockets.length);
    this.#libc = libc;
    this.#fds = new Int32Array(memory);
    for (const [i, { fd }] of sockets.entries()) {
      this.#fds[2 * i] = fd;
      this.#fds[2 * i + 1] = POLLIN;
    }
    this.#pointer = libc.addressOf(memory);
    this.#count = BigInt(sockets.length);
  }

  wait(timeoutMs: number): boolean {
    const ready = this.#libc.poll(this.#pointer, this.#count, timeoutMs);
    // An interruption by a signal is not a failure. The CPU profiler sends a signal every millisecond.
    const hasFailed = ready < 0 && this.#libc.lastError() !== "EINTR";
    this.#failures = hasFailed ? this.#failures + 1 : 0;
    assert(this.#failures < MAX_FAILURES, `poll failed on ${this.#fds.length / 2} sockets`);
    return ready > 0;
  }
}
