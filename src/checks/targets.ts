import { formatHostPort, type HostPort } from "../model/network/host-port.ts";
import type { PathAttempt } from "../model/path.ts";
import type { Outcome } from "./path-protocol.ts";
import type { RealEndpoint } from "./peer-services.ts";

/** Number of successive failures after which a daemon or an endpoint counts as silent. */
const DAEMON_FAILURES = 3;
const ENDPOINT_FAILURES = 2;
/** An attempt without a result after this time causes further attempts. Waiting for each timeout would delay a failover. */
const OVERDUE_MS = 500;

/** An address that the path check connects to. Several attempts can be open at the same time. */
export class Target implements HostPort {
  readonly host: string;
  readonly port: number;
  /** `pending`: attempts are repeated until the target responds, or has failed often enough to be `silent`. */
  status: "pending" | "responded" | "silent" = "pending";
  /** Whether it has ever responded to this process. */
  hasResponded = false;
  /** Monotonic time at which the last attempt started. */
  startedMs = -Infinity;
  last: PathAttempt | undefined;
  readonly #failureLimit: number;
  /** The attempts since the last response or {@link recheck}. Results of earlier attempts are outdated. */
  #round = { open: 0, failures: 0 };

  constructor({ host, port }: HostPort, failureLimit = DAEMON_FAILURES) {
    this.host = host;
    this.port = port;
    this.#failureLimit = failureLimit;
  }

  /** Whether a conclusion needs another attempt. */
  get isDue(): boolean {
    return this.status === "pending" && this.#round.open + this.#round.failures < this.#failureLimit;
  }

  /** Whether a target that responded has missed a later attempt. */
  isInDoubt(nowMs: number): boolean {
    const { open, failures } = this.#round;
    return (
      this.status === "responded" && (failures > 0 || (open > 0 && nowMs - this.startedMs >= OVERDUE_MS))
    );
  }

  recheck(): void {
    if (this.status === "pending") return;
    this.status = "pending";
    this.#round = { open: 0, failures: 0 };
  }

  /** @returns a function that records the outcome of the attempt */
  start(nowMs: number): (outcome: Outcome, wallMs: number) => void {
    const round = this.#round;
    round.open += 1;
    this.startedMs = nowMs;
    return (outcome, atMs) => {
      round.open -= 1;
      if (round !== this.#round || outcome.kind === "unknown") return;
      const address = formatHostPort(this);
      if (outcome.kind === "failed") {
        this.last = { address, error: outcome.error, atMs };
        round.failures += 1;
        if (this.status === "pending" && round.failures >= this.#failureLimit) this.status = "silent";
      } else {
        this.last = { address, atMs };
        this.status = "responded";
        this.hasResponded = true;
        this.#round = { open: 0, failures: 0 };
      }
    };
  }
}

export class EndpointTarget extends Target implements RealEndpoint {
  readonly service: RealEndpoint["service"];
  readonly node: RealEndpoint["node"];
  /** Whether it failed while its cluster was running, and has not responded since. A NetworkPolicy probably refuses the daemon. */
  isBlocked = false;

  constructor(endpoint: RealEndpoint) {
    super(endpoint, ENDPOINT_FAILURES);
    this.service = endpoint.service;
    this.node = endpoint.node;
  }
}

export function isPending({ status }: Target): boolean {
  return status === "pending";
}

export function isResponding({ status }: Target): boolean {
  return status === "responded";
}

export function isSilent({ status }: Target): boolean {
  return status === "silent";
}

export function recheck(targets: readonly Target[]): void {
  for (const target of targets) target.recheck();
}

/** The target whose turn it is. */
export function leastRecent<T extends Target>(targets: readonly T[]): T | undefined {
  return targets.toSorted((a, b) => (a.startedMs < b.startedMs ? -1 : Number(a.startedMs > b.startedMs)))[0];
}

/** When the last attempt to any of the targets started. */
export function lastStartMs(targets: readonly Target[]): number {
  return Math.max(...targets.map(({ startedMs }) => startedMs));
}
