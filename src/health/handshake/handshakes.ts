import { once } from "node:events";
import { connect } from "node:net";
import { Worker } from "node:worker_threads";
import ipaddr from "ipaddr.js";
import type { HostPort } from "../../model/network/host-port.ts";
import { systemClock } from "../../runtime/clock.ts";
import { MODULE_EXTENSION } from "../../runtime/module-extension.ts";
import { CompletedHandshakes } from "./completed-handshakes.ts";
import {
  type Handshake,
  type Result,
  resultOfError,
  type ThreadRequest,
  type ThreadResult,
} from "./result.ts";

interface Pending {
  readonly address: HostPort;
  readonly resolve: (result: Result) => void;
  readonly onLate: (() => void) | undefined;
  hasTimedOut: boolean;
}

/** Performs handshakes that the server's program never sees, in a separate thread: see {@link HalfOpenSockets}. */
export class Handshakes implements AsyncDisposable {
  readonly #thread: Worker;
  readonly #ownPorts: readonly number[];
  readonly #exited: Promise<unknown>;
  readonly #pending = new Map<number, Pending>();
  readonly #completed = new CompletedHandshakes(systemClock);
  #requests: ThreadRequest[] = [];
  #nextId = 0;
  #isClosed = false;

  private constructor(thread: Worker, ownPorts: readonly number[]) {
    this.#ownPorts = ownPorts;
    this.#thread = thread;
    this.#exited = new Promise((resolve) => thread.once("exit", resolve));
    thread.on("message", (results: readonly ThreadResult[]) => this.#finish(results));
  }

  /**
   * @param ownPorts ports of daemons and nodes, where a completed handshake does no harm
   * @returns undefined if this system completes every handshake, or has no `node:ffi`
   */
  static async start(ownPorts: readonly number[] = []): Promise<Handshakes | undefined> {
    const thread = new Worker(new URL(`./worker${MODULE_EXTENSION}`, import.meta.url), {
      name: "handshakes",
      execArgv: ["--disable-warning=ExperimentalWarning"],
      resourceLimits: { maxYoungGenerationSizeMb: 2 },
    });
    const [isSupported] = await once(thread, "message");
    return isSupported === true ? new Handshakes(thread, ownPorts) : undefined;
  }

  /** Tries one half-open handshake. The host must be an IP address. */
  readonly attempt: Handshake = (address, timeoutMs, { reusesPort = false, waitMs = 0, onLate } = {}) => {
    if (this.#isClosed || this.isUsedUp(address)) return Promise.resolve("unknown");
    const id = this.#nextId++;
    if (this.#requests.length === 0) queueMicrotask(() => this.#send());
    const bytes = ipaddr.parse(address.host).toByteArray();
    this.#requests.push([id, bytes, address.port, timeoutMs, Math.max(timeoutMs, waitMs), reusesPort]);
    return new Promise((resolve) => this.#pending.set(id, { address, resolve, onLate, hasTimedOut: false }));
  };

  isUsedUp(address: HostPort): boolean {
    return this.#completed.isUsedUp(address);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#thread.postMessage(null);
    await this.#exited;
    this.#finish(Array.from(this.#pending.keys(), (id) => [id, "unknown", false]));
  }

  #send(): void {
    this.#thread.postMessage(this.#requests);
    this.#requests = [];
  }

  #finish(results: readonly ThreadResult[]): void {
    for (const [id, result, mayHaveCompleted, isOpen] of results) {
      const pending = this.#pending.get(id)!;
      const { address, resolve } = pending;
      if (pending.hasTimedOut && result === "accepted") pending.onLate?.();
      if (isOpen) pending.hasTimedOut = true;
      else this.#pending.delete(id);
      if (mayHaveCompleted && !this.#ownPorts.includes(address.port)) this.#completed.add(address);
      resolve(result);
    }
  }
}

/**
 * Opens an ordinary connection, for systems without {@link Handshakes}. The server's program sees it, so use it only for daemons and
 * nodes.
 */
export const completeHandshake: Handshake = ({ host, port }, timeoutMs) =>
  new Promise((resolve) => {
    const socket = connect({ host, port });
    const finish = (result: Result): void => {
      clearTimeout(timer);
      resolve(result);
      socket.destroy();
    };
    // Report the timeout through `setImmediate`, so that a response that has already arrived is read first. After a pause of the process,
    // Node fires timers before it reads sockets.
    const timer = setTimeout(() => setImmediate(finish, "timedOut"), timeoutMs);
    socket.once("connect", () => {
      socket.resetAndDestroy(); // Close with RST. Otherwise conntrack would keep an entry for two minutes on both nodes.
      finish("accepted");
    });
    socket.on("error", ({ code }: NodeJS.ErrnoException) => finish(resultOfError(code)));
  });
