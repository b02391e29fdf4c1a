import { Worker } from "node:worker_threads";
import type { Logger } from "pino";
import { DaemonError, messageOf } from "../model/errors.ts";
import type { ImportedService } from "../model/imported-service.ts";
import type { ServiceName } from "../model/names.ts";
import { formatHostPort, type HostPort } from "../model/network/host-port.ts";
import type { ExplainedTarget, XdsFacts, XdsReport } from "../model/network/xds.ts";
import { MODULE_EXTENSION } from "../runtime/module-extension.ts";
import { RequestedTargets, type TargetOptions } from "./requested-targets.ts";
import type { FromThread, ThreadSettings, ToThread } from "./worker-messages.ts";
import { XDS_LIMITS, type XdsLimits } from "./xds-limits.ts";

const RESTART_DELAY_MS = 1_000;
const CLOSE_TIMEOUT_MS = 5_000;
const LOG_INTERVAL_MS = 60_000;
const NO_STREAMS: XdsReport = {
  streams: 0,
  rejecting: 0,
  clients: [],
  responses: 0,
  rejections: 0,
  refused: {},
};

export interface XdsOptions extends Omit<ThreadSettings, "limits">, TargetOptions {
  readonly limits: Partial<XdsLimits> & Pick<XdsLimits, "maxStreams">;
  readonly log: Logger;
  /** Tests use it to end a thread. */
  readonly onThread?: (thread: Worker) => void;
}

/**
 * Serves the table of imports to gRPC clients. The streams run in a thread of their own, so that they cannot delay heartbeats.
 * This thread only looks up the targets that clients request. Start the server when the table is complete.
 */
export class XdsServer implements AsyncDisposable {
  readonly #options: XdsOptions;
  readonly #targets: RequestedTargets;
  #thread: Worker | undefined;
  #exited: Promise<unknown> = Promise.resolve();
  #address: HostPort;
  /** Why no thread listens. */
  #error: string | undefined;
  #report = NO_STREAMS;
  #restart: Disposable | undefined;
  #loggedAtMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  private constructor(options: XdsOptions) {
    this.#options = options;
    this.#address = options.listen;
    this.#targets = new RequestedTargets(options, (targets) => this.#post({ kind: "endpoints", targets }));
  }

  /** @throws DaemonError PORT_TAKEN or CONFIG_INVALID */
  static async start(options: XdsOptions): Promise<XdsServer> {
    const server = new XdsServer(options);
    try {
      await server.#startThread();
    } catch (cause) {
      await server[Symbol.asyncDispose]();
      const where = `Cannot serve xDS on ${formatHostPort(options.listen)}`;
      throw (cause as NodeJS.ErrnoException).code === "EADDRINUSE"
        ? new DaemonError("PORT_TAKEN", `${where}: the port is taken; change xds.listen`)
        : new DaemonError("CONFIG_INVALID", `${where}: ${messageOf(cause)}`, { cause });
    }
    return server;
  }

  get address(): HostPort {
    return this.#address;
  }

  get facts(): XdsFacts {
    const error = this.#error;
    return {
      ...(error === undefined ? { listening: formatHostPort(this.#address) } : { listening: "", error }),
      ...this.#report,
      targets: this.#targets.size,
      unknownTargets: this.#targets.listUnknown(),
    };
  }

  servicesChanged(services: Iterable<ServiceName>): void {
    this.#targets.servicesChanged(services);
  }

  isRequested(service: ServiceName): boolean {
    return this.#targets.has(service);
  }

  explain(imported: ImportedService): readonly ExplainedTarget[] {
    return this.#targets.explain(imported);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#restart?.[Symbol.dispose]();
    this.#targets[Symbol.dispose]();
    // The thread closes its connections first: Node aborts the process if a thread is terminated while it reads HTTP/2 data.
    this.#post({ kind: "close" });
    using _timeout = this.#options.clock.setTimer(CLOSE_TIMEOUT_MS, () => void this.#thread?.terminate());
    await this.#exited;
  }

  #post(message: ToThread): void {
    this.#thread?.postMessage(message);
  }

  /** Resolves when the thread listens. */
  #startThread(): Promise<void> {
    const { allow, limits, onThread } = this.#options;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const workerData: ThreadSettings = { listen: this.#address, allow, limits: { ...XDS_LIMITS, ...limits } };
    const thread = new Worker(new URL(`./worker${MODULE_EXTENSION}`, import.meta.url), {
      workerData,
      name: "xds",
    });
    this.#thread = thread;
    this.#exited = new Promise((ended) => thread.once("exit", ended));
    let error: unknown = new Error("the thread has ended");
    let isListening = false;
    thread.on("message", (message: FromThread) => {
      this.#onMessage(message);
      isListening = true;
      resolve();
    });
    thread.on("error", (thrown) => {
      error = thrown;
    });
    thread.once("exit", () => (isListening ? this.#replaceThread(error) : reject(error)));
    onThread?.(thread);
    return promise;
  }

  #replaceThread(error: unknown): void {
    if (this.#isClosed) return;
    const { clock, log } = this.#options;
    if (messageOf(error) !== this.#error) log.error({ err: error }, "xDS thread ended; it is replaced");
    this.#error = messageOf(error);
    this.#report = NO_STREAMS;
    this.#targets.clear();
    this.#restart = clock.setTimer(RESTART_DELAY_MS, () => {
      // The constructor of a Worker throws if the system refuses new threads.
      Promise.try(() => this.#startThread()).catch((next: unknown) => this.#replaceThread(next));
    });
  }

  #onMessage(message: FromThread): void {
    switch (message.kind) {
      case "listening":
        this.#address = message.address;
        this.#error = undefined;
        this.#options.log.info({ address: formatHostPort(message.address) }, "xDS listening");
        break;
      case "requested":
        this.#targets.setRequested(message.targets);
        break;
      case "report":
        this.#logNews(message.report);
        this.#report = message.report;
        break;
    }
  }

  /** Logs a new rejection or refusal. Clients cause these events, so the rate of lines is limited. */
  #logNews({ rejections, clients: [first], lastRefusal }: XdsReport): void {
    const { clock, log } = this.#options;
    if (clock.now() - this.#loggedAtMs < LOG_INTERVAL_MS) return;
    if (rejections > this.#report.rejections && first?.rejection !== undefined) {
      const { address, node, userAgent, rejection } = first;
      log.warn({ address, node, userAgent, reason: rejection.message }, "xDS client rejected an update");
    } else if (lastRefusal !== undefined && lastRefusal.atMs !== this.#report.lastRefusal?.atMs)
      log.warn({ address: lastRefusal.address, reason: lastRefusal.message }, "xDS client refused");
    else return;
    this.#loggedAtMs = clock.now();
  }
}
