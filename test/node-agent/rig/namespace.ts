import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { dlopen } from "node:ffi";
import { openSync, writeFileSync } from "node:fs";
import { connect, type Socket, type TcpNetConnectOpts } from "node:net";
import { enterOwnNetwork } from "../../support/own-network.ts";

// Even a command that runs in the wrong namespace must not reach the machine's network.
await enterOwnNetwork();
process.env.PATH += ":/usr/sbin:/sbin";

const CLONE_NEWNET = 0x4000_0000;
const SOL_SOCKET = 1;
const SO_RCVBUF = 8;
const { functions: libc } = dlopen(null, {
  unshare: { arguments: ["i32"], return: "i32" },
  setns: { arguments: ["i32", "i32"], return: "i32" },
  setsockopt: { arguments: ["i32", "i32", "i32", "pointer", "u32"], return: "i32" },
});
const HOME = openCurrent();

function openCurrent(): number {
  return openSync("/proc/thread-self/ns/net", "r");
}

function enter(fd: number): void {
  assert.equal(libc.setns(fd, CLONE_NEWNET), 0);
}

/** A network namespace that ends with this process. The main thread enters it to open a socket or to start a program. */
export class Namespace {
  readonly #fd: number;

  constructor() {
    assert.equal(libc.unshare(CLONE_NEWNET), 0);
    this.#fd = openCurrent();
    enter(HOME);
    for (const name of [
      "ipv6/conf/default/accept_dad",
      "ipv4/conf/default/rp_filter",
      "ipv4/conf/all/rp_filter",
    ])
      this.set(name, 0);
    this.ip("link set lo up");
  }

  get path(): string {
    return `/proc/${process.pid}/fd/${this.#fd}`;
  }

  /** @param action must be synchronous */
  inside<T>(action: () => T): T {
    enter(this.#fd);
    try {
      return action();
    } finally {
      enter(HOME);
    }
  }

  /** Changes a setting that each network namespace has of its own. */
  set(name: string, value: number | string): void {
    this.inside(() => writeFileSync(`/proc/sys/net/${name}`, String(value)));
  }

  /** @param command its arguments are separated by spaces */
  run(command: string, lines: readonly string[] = []): string {
    const [program = "", ...args] = command.split(" ");
    const input = lines.map((line) => `${line}\n`).join("");
    return this.inside(() => execFileSync(program, args, { input, encoding: "utf8", stdio: "pipe" }));
  }

  ip(...commands: readonly string[]): void {
    this.run("ip -batch -", commands);
  }

  nft(...commands: readonly string[]): string {
    return this.run("nft --file -", commands);
  }

  /** Adds TCP entries to connection tracking. `conntrack` can read a pipe, but not the socket that Node provides as input. */
  track(entries: readonly string[]): void {
    const input = entries.map((entry) => `-I -p tcp ${entry}\n`).join("");
    this.inside(() => execFileSync("sh", ["-c", "cat | conntrack --load-file -"], { input }));
  }

  /** Node opens the socket in the next tick. */
  connect(options: TcpNetConnectOpts): Socket {
    process.nextTick(enter, this.#fd);
    const socket = connect(options);
    process.nextTick(enter, HOME);
    return socket;
  }
}

export function setReceiveBuffer(socket: Socket, sizeBytes: number): void {
  const { fd } = Reflect.get(socket, "_handle") as { fd: number };
  assert.equal(libc.setsockopt(fd, SOL_SOCKET, SO_RCVBUF, Int32Array.of(sizeBytes), 4), 0);
}
