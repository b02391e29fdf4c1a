import { Worker } from "node:worker_threads";

import type { Logger } from "pino";
import { DaemonError, messageOf } from "../../model/errors.ts";
import type { HostPort } from "../../model/network/host-port.ts";
import type { Clock } from "../../runtime/clock.ts";
import { MODULE_EXTENSION } from "../../runtime/module-extension.ts";
import { Counters } from "../respond/counters.ts";
import type { ListenError } from "../sockets/backend.ts";
import type { UdpSocket } from "../sockets/ffi-socket.ts";
import type { TableWriter } from "../table/table-writer.ts";
import type { FromThread, ThreadRole, ThreadSettings, ToThread } from "./worker-messages.ts";

export type Spawn = (settings: ThreadSettings) => Worker;

export const spawnWorker: Spawn = (settings) => {
  const options = { workerData: settings, name: `dns-${settings.role}-${settings.index}` };
  if (settings.role !== "udp")
    return new Worker(new URL(`./worker${MODULE_EXTENSION}`, import.meta.url), options);
  // Hides the warning that `node:ffi` is experimental.
  const execArgv = ["--disable-warning=ExperimentalWarning"];
  return new Worker(new URL(`./worker-ffi${MODULE_EXTENSION}`, import.meta.url), { ...options, execArgv });
};

export interface SlotOptions {
  readonly settings: Omit<
    ThreadSettings,
    "role" | "index" | "seed" | "stop" | "sockets" | "isShared" | "isFirst" | "hosts"
  >;
  /** Returns the current addresses of this host. */
  readonly hosts: () => readonly string[];
  readonly table: TableWriter;
  readonly log: Logger;
  readonly clock: Clock;
  readonly spawn: Spawn;
}

/**
 * A thread that ran for at least this time is replaced at once. Threads that end sooner are replaced with exponential backoff.
 */
const HEALTHY_LIFE_MS = 10_000;
const FIRST_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 5_000;
/** Additional time after `graceMs` before a thread is terminated. */
const TERMINATION_MS = 500;

type Start =
  | { readonly kind: "listening"; readonly addresses: readonly HostPort[] }
  | { readonly kind: "failed"; readonly error: DaemonError };

interface Position {
  readonly role: ThreadRole;
  readonly index: number;
  readonly isFirst: boolean;
  readonly isShared: boolean;
  readonly sockets?: readonly UdpSocket[];
}

/** Runs one thread of the pool, and replaces the thread when it ends. */
export class WorkerSlot {
  readonly #options: SlotOptions;
  readonly #position: Position;
  readonly #closing = new AbortController();
  readonly #stop = new Int32Array(new SharedArrayBuffer(4));
  #worker: Worker | undefined;
  #exited: Promise<void> = Promise.resolve();
  #replacing: Promise<void> = Promise.resolve();
  restartCount = 0;
  isListening = false;

  constructor(options: SlotOptions, position: Position) {
    this.#options = options;
    this.#position = position;
  }

  async start(listen: readonly HostPort[]): Promise<readonly HostPort[]> {
    const start = await this.#spawn(listen, this.#position.isFirst);
    if (start.kind === "failed") throw start.error;
    this.#replacing = this.#replaceWhenEnded(start.addresses);
    return start.addresses;
  }

  /**
   * Sends a message to the thread. Without a running thread, the message is dropped: the next thread receives the current data
   * at its start.
   */
  send(message: ToThread): void {
    this.#worker?.postMessage(message);
  }

  async close(graceMs: number): Promise<void> {
    this.#closing.abort();
    Atomics.store(this.#stop, 0, 1);
    this.send({ kind: "close", graceMs });
    const ended = new AbortController();
    void this.#options.clock
      .sleep(graceMs + TERMINATION_MS, ended.signal)
      .then(() => this.#worker?.terminate());
    await this.#exited;
    ended.abort();
    await this.#replacing;
  }

  /** Replaces the thread whenever it ends, until `close` is called. */
  async #replaceWhenEnded(listen: readonly HostPort[]): Promise<void> {
    const { clock, log } = this.#options;
    let backoffMs = 0;
    for (;;) {
      const startedMs = clock.now();
      await this.#exited;
      if (this.#closing.signal.aborted) return;
      this.restartCount += 1;
      if (clock.now() - startedMs >= HEALTHY_LIFE_MS) backoffMs = 0;
      log.error({ thread: this.#position.index, backoffMs }, "DNS thread ended; it is replaced");
      await clock.sleep(backoffMs, this.#closing.signal);
      if (this.#closing.signal.aborted) return;
      backoffMs = Math.min(MAX_BACKOFF_MS, Math.max(FIRST_BACKOFF_MS, 2 * backoffMs));
      const start = await this.#spawn(listen, false);
      if (start.kind === "failed") {
        log.error(
          { thread: this.#position.index, err: start.error },
          "replacement of a DNS thread cannot listen; retrying",
        );
      }
    }
  }

  async #spawn(listen: readonly HostPort[], isFirst: boolean): Promise<Start> {
    const { settings, hosts, log, spawn } = this.#options;
    let worker: Worker;
    try {
      worker = spawn({
        ...settings,
        sockets: [],
        hosts: hosts(),
        ...this.#position,
        isFirst,
        listen,
        stop: this.#stop.buffer,
        seed: Math.floor(Math.random() * 0xffff_ffff) + 1,
      });
    } catch (cause) {
      // The system refuses new threads if a limit of processes or memory is reached.
      return { kind: "failed", error: unsupportedError(`no thread can be started: ${messageOf(cause)}`) };
    }
    this.#worker = worker;
    this.#exited = new Promise((resolve) => worker.once("exit", () => resolve(this.#ended(worker))));
    worker.on("error", (err) => log.error({ thread: this.#position.index, err }, "DNS thread failed"));
    return new Promise((resolve) => {
      worker.on("message", (message: FromThread) => {
        if (message.kind === "fault") {
          log.error(
            { err: message.error, packet: message.packet },
            "DNS packet caused an error, and was not answered",
          );
        } else if (message.kind === "query") log.info(message.query, "DNS query");
        else if (message.kind === "failed") resolve({ kind: "failed", error: listenError(message) });
        else {
          this.isListening = true;
          resolve(message);
        }
      });
      void this.#exited.then(() =>
        resolve({
          kind: "failed",
          error: unsupportedError("a thread ended during its start; the log has the reason"),
        }),
      );
    });
  }

  /** Cleans up after a thread: marks it as no longer reading the DNS table, and resets its counts of open connections. */
  #ended(worker: Worker): void {
    if (this.#worker === worker) this.#worker = undefined;
    this.isListening = false;
    this.#options.table.releaseReader(this.#position.index);
    new Counters(this.#options.settings.counters, this.#position.index).forgetConnections();
  }
}

export function listenError({
  code,
  transport,
  address,
}: Pick<ListenError, "code" | "transport" | "address">): DaemonError {
  const where = `${address.host} port ${address.port} (${transport})`;
  return code === "EADDRINUSE"
    ? new DaemonError("PORT_TAKEN", `Cannot serve DNS on ${where}: the port is taken by another process`)
    : new DaemonError("CONFIG_INVALID", `Cannot serve DNS on ${where}: ${code}`);
}

export function unsupportedError(reason: string): DaemonError {
  return new DaemonError("CONFIG_INVALID", `Cannot serve DNS: ${reason}`);
}
