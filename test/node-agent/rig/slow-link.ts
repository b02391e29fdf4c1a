import assert from "node:assert/strict";
import { dlopen } from "node:ffi";
import { closeSync, constants, openSync, readSync, writeSync } from "node:fs";
import type { Namespace } from "./namespace.ts";

const TUNSETIFF = 0x4004_54can;
const IFF_TUN_WITHOUT_HEADER = 0x1001;
const { functions: libc } = dlopen(null, { ioctl: { arguments: ["i32", "u64", "pointer"], return: "i32" } });

/** Delays the packets that one namespace sends to its device `slow`, and passes them to another. Not every kernel has netem. */
export class SlowLink implements Disposable {
  /** The longest time that a packet may have taken. It grows while this process gets no CPU time. */
  worstDelayMs = 0;
  readonly #from: number;
  readonly #to: number;
  readonly #timer: NodeJS.Timeout;
  readonly #buffer = Buffer.alloc(1_500);
  #held: readonly Buffer[] = [];
  /** The times of the last two turns. */
  #turnsMs = [performance.now(), performance.now()] as const;

  constructor(from: Namespace, to: Namespace, delayMs: number) {
    this.#from = openDevice(from);
    this.#to = openDevice(to);
    this.#timer = setInterval(() => this.#passOn(), delayMs);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    for (const fd of [this.#from, this.#to]) closeSync(fd);
  }

  #passOn(): void {
    for (const packet of this.#held) writeSync(this.#to, packet);
    this.worstDelayMs = Math.max(this.worstDelayMs, performance.now() - this.#turnsMs[0]);
    this.#turnsMs = [this.#turnsMs[1], performance.now()];
    this.#held = [...this.#readPackets()];
  }

  *#readPackets(): Generator<Buffer> {
    try {
      for (;;) yield Buffer.from(this.#buffer.subarray(0, readSync(this.#from, this.#buffer)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
    }
  }
}

function openDevice(place: Namespace): number {
  const fd = place.inside(() => openSync("/dev/net/tun", constants.O_RDWR | constants.O_NONBLOCK));
  const request = Buffer.alloc(40); // struct ifreq
  request.write("slow");
  request.writeUInt16LE(IFF_TUN_WITHOUT_HEADER, 16);
  assert.equal(libc.ioctl(fd, TUNSETIFF, request), 0);
  place.ip("link set slow up txqueuelen 10000");
  return fd;
}
