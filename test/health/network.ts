import type { HandshakeOptions, Result } from "../../src/health/handshake/result.ts";
import type { HealthCheckOptions } from "../../src/health/health-check.ts";
import type { Probe, ProbeOutcome } from "../../src/health/probes/probe-endpoint.ts";
import { CLOSED_PORT } from "../../src/health/scopes.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import type { Clock } from "../../src/runtime/clock.ts";
import type { Random } from "../../src/runtime/random.ts";

export const CHECK_PORT = 7301;

/** Returns the result of a handshake that the fault affects, and undefined for any other. */
export type Fault = (address: HostPort) => Result | undefined;

/** A model of the network as the daemon's pod sees it. No packet is sent. An address accepts, and the closed port refuses, unless a fault affects it. */
export class Network {
  /** The first fault that affects a handshake decides. */
  readonly faults = new Set<Fault>();
  readonly attempts: (HostPort & { readonly atMs: number; readonly reusesPort: boolean })[] = [];
  readonly probes: (HostPort & { readonly atMs: number })[] = [];
  /** Whether the program at an address accepts connections, and never responds. */
  hangs: (address: HostPort) => boolean = () => false;
  /** The share of the packets that is lost in each direction. */
  lossRatio = 0;
  rttMs = 0;
  /** The addresses of daemons, which listen at no other port. */
  readonly #daemons = new Set<string>();
  readonly #clock: Clock;
  readonly #random: Random;
  /** Handshakes that end at the same time share one timer, because each timer of the virtual clock is slow. */
  readonly #timers = new Map<number, Promise<void>>();

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** @returns a function that repairs the fault */
  fail(isAffected: (address: HostPort) => boolean, result: Result = "timedOut"): () => void {
    const fault: Fault = (address) => (isAffected(address) ? result : undefined);
    this.faults.add(fault);
    return () => this.faults.delete(fault);
  }

  get options(): Pick<HealthCheckOptions, "handshake" | "probe" | "prove" | "whyForbidden"> {
    return {
      probe: (probe) => this.#probe(probe),
      handshake: (address, timeoutMs, options) => this.#handshake(address, timeoutMs, options),
      prove: async (_cluster, address) => {
        const result = this.#resultAt(address);
        if (result === "accepted") return { kind: "responded" };
        return result === "unknown" ? { kind: result } : { kind: "failed", error: result };
      },
      whyForbidden: () => undefined,
    };
  }

  async #handshake(
    address: HostPort,
    timeoutMs: number,
    { reusesPort = false, waitMs = 0, onLate }: HandshakeOptions = {},
  ): Promise<Result> {
    this.attempts.push({ ...address, atMs: this.#clock.now(), reusesPort });
    const isLost = this.lossRatio > 0 && this.#random() > (1 - this.lossRatio) ** 2;
    const result = isLost ? "timedOut" : this.#resultAt(address);
    const isLate = this.rttMs > timeoutMs;
    if (isLate && result === "accepted" && this.rttMs <= waitMs) void this.#wait(this.rttMs).then(onLate);
    await this.#wait(isLate || result === "timedOut" ? timeoutMs : this.rttMs);
    return isLate ? "timedOut" : result;
  }

  /** TCP repeats lost packets, so `lossRatio` does not apply. */
  async #probe({ address: host, port, rules }: Probe): Promise<ProbeOutcome> {
    this.probes.push({ host, port, atMs: this.#clock.now() });
    const found = this.#resultAt({ host, port });
    const result = found === "accepted" && this.hangs({ host, port }) ? "timedOut" : found;
    await this.#wait(result === "timedOut" ? rules.timeoutMs : this.rttMs);
    return result === "unknown" ? undefined : result === "accepted";
  }

  async #wait(waitMs: number): Promise<void> {
    const atMs = this.#clock.now() + waitMs;
    if (waitMs > 0) await this.#timers.getOrInsertComputed(atMs, () => this.#clock.sleep(waitMs));
    this.#timers.delete(atMs);
  }

  #resultAt(address: HostPort): Result {
    if (address.port === CHECK_PORT) this.#daemons.add(address.host);
    for (const fault of this.faults) {
      const result = fault(address);
      if (result !== undefined) return result;
    }
    if (address.port === CHECK_PORT) return "accepted";
    return address.port === CLOSED_PORT || this.#daemons.has(address.host) ? "refused" : "accepted";
  }
}
