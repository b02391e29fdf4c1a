import type { Logger } from "pino";
import type { Clock } from "../../runtime/clock.ts";
import type { KubeClient } from "../client/client.ts";
import { type KindRef, resourceName } from "../objects/resources.ts";
import type { InformerState } from "./lister.ts";
import type { End } from "./watch-expiry-and-errors.ts";
import type { WatchStats } from "./watch-stats.ts";

interface WatchLogOptions {
  readonly log: Logger;
  readonly clock: Clock;
  readonly client: KubeClient;
  readonly kind: KindRef;
}

/** Minimum interval between log lines with the same problem. */
const REPEAT_MS = 60_000;

/** Faults of a watch, each with advice for the administrator. The informer recovers from all of them automatically. */
const WATCH_FAULTS = {
  stalled:
    "the connection stayed open but delivered no events, and was replaced; check load balancers and firewalls in front of the API server",
  stale: "it sent repeated or outdated events, which were ignored; check etcd and the API servers",
  restored:
    "the resource version went back, so all objects were listed again; check whether etcd was restored",
  lost: "it lost events, which a later list found; check etcd and the API servers",
} as const;

export class WatchLog {
  readonly #options: WatchLogOptions;
  readonly #stats: WatchStats;
  #last = { problem: "", atMs: 0 };
  #lastFault = { message: "", atMs: 0 };

  constructor(options: WatchLogOptions, stats: WatchStats) {
    this.#stats = stats;
    this.#options = options;
  }

  /** @param isFirst whether this is the first failure since the last successful watch */
  problem({ reason, problem }: End, isFirst: boolean, known: number): void {
    const { log, kind, clock, client } = this.#options;
    // Do not log a missing kind, which state() logs, or an expired resource version, which is normal.
    if (problem === undefined || reason === "absent" || reason === "expired") return;
    // Do not log a single closed connection, which is normal, or an outage of the server, which the client logs.
    if (reason === "unavailable" && (isFirst || client.health.isDown)) return;
    const last = this.#last;
    if (last.problem === problem && clock.now() - last.atMs < REPEAT_MS) return;
    this.#last = { problem, atMs: clock.now() };
    log.warn({ kind: resourceName(kind), reason, problem, known }, "Kubernetes list or watch failed");
  }

  /** Logs a fault, and records it for `/status`. */
  fault(fault: keyof typeof WATCH_FAULTS): void {
    const { log, kind, clock } = this.#options;
    const message = WATCH_FAULTS[fault];
    this.#stats.fault = { message, atMs: clock.wall() };
    if (this.#lastFault.message === message && clock.now() - this.#lastFault.atMs < REPEAT_MS) return;
    this.#lastFault = { message, atMs: clock.now() };
    log.warn({ kind: resourceName(kind), detail: message }, "Kubernetes watch was unreliable");
  }

  /** Logs that objects were listed again after a watch ended, but only if the watch had expired or an object has changed. */
  listedAgain({ reason }: End, changed: number, known: number): void {
    const { log, kind } = this.#options;
    if (reason === "periodic" || (changed === 0 && reason !== "expired")) return;
    const cause = reason === "expired" ? "the watch expired (410 Gone)" : "the watch was interrupted";
    log.info({ kind: resourceName(kind), cause, changed, known }, "Kubernetes objects listed again");
  }

  state(before: InformerState, state: InformerState, known: number): void {
    const { log, kind } = this.#options;
    const fields = { kind: resourceName(kind), known };
    if (state === "absent")
      log[kind.optional ? "info" : "warn"](
        { ...fields, ...(!kind.optional && { remedy: "its CRD is missing: apply deploy/crds" }) },
        "Kubernetes kind is not served",
      );
    else if (state === "forbidden")
      log.warn(fields, "Kubernetes kind may not be listed: continuing without it");
    else if (before !== "unknown") log.info(fields, "Kubernetes kind is served");
  }
}
