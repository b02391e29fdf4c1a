import { networkInterfaces } from "node:os";
import { messageOf } from "../model/errors.ts";
import type { HostPort } from "../model/network/host-port.ts";
import type { Clock } from "../runtime/clock.ts";
import { queryDns } from "./dns-client.ts";
import { RCODE_NOERROR, RCODE_SERVFAIL } from "./message/protocol.ts";
import { isWildcard } from "./sockets/host-addresses.ts";

/**
 * Result of one query:
 * - `answered`: the expected record;
 * - `unready`: SERVFAIL, because the server is still synchronizing;
 * - `failed`: no reply in time, or a wrong one.
 */
export type CheckResult =
  | { readonly kind: "answered"; readonly tookMs: number }
  | { readonly kind: "unready"; readonly tookMs: number }
  | { readonly kind: "failed"; readonly message: string };

interface SelfCheckOptions {
  /** Addresses of the server. For a wildcard address, loopback is queried. */
  readonly addresses: readonly HostPort[];
  readonly zone: string;
  /** The record to query: the schema version of `clusterset.local` (default), or the SOA record. */
  readonly record?: "version" | "soa";
  readonly clock: Clock;
}

const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 1_000;

/** Periodically queries the daemon's own DNS server over UDP and TCP, for a record that always exists. */
export class SelfCheck implements AsyncDisposable {
  readonly #options: SelfCheckOptions;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #last: { readonly udp: CheckResult; readonly tcp: CheckResult } | undefined;
  /** Number of rounds since the start. `failedRounds` counts those in which UDP or TCP returned no answer. */
  rounds = 0;
  failedRounds = 0;
  /** Number of consecutive rounds in which the UDP query failed. One failure means little, because the CPU may have been busy. */
  silentRounds = 0;
  /** Like `silentRounds`, for UDP or TCP. */
  failures = 0;

  constructor(options: SelfCheckOptions) {
    this.#options = options;
    this.#running = this.#run();
  }

  /** Results of the last complete round; undefined before the first. */
  last(): { readonly udp: CheckResult; readonly tcp: CheckResult } | undefined {
    return this.#last;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const [udp, tcp] = await Promise.all([this.#queryAll("udp"), this.#queryAll("tcp")]);
      this.#last = { udp, tcp };
      this.rounds += 1;
      this.silentRounds = udp.kind === "failed" ? this.silentRounds + 1 : 0;
      this.failures = udp.kind === "failed" || tcp.kind === "failed" ? this.failures + 1 : 0;
      if (udp.kind !== "answered" || tcp.kind !== "answered") this.failedRounds += 1;
      await this.#options.clock.sleep(INTERVAL_MS, signal);
    }
  }

  /** Queries all addresses. @returns the worst result */
  async #queryAll(transport: "udp" | "tcp"): Promise<CheckResult> {
    const servers = this.#options.addresses.map(reachableAddress);
    const results = await Promise.all(servers.map((server) => this.#query(server, transport)));
    return results.reduce((a, b) => (SEVERITY[b.kind] > SEVERITY[a.kind] ? b : a));
  }

  async #query(server: HostPort, transport: "udp" | "tcp"): Promise<CheckResult> {
    const { clock, zone, record } = this.#options;
    const fail = (problem: string): CheckResult => ({
      kind: "failed",
      message: `${server.host} port ${server.port}: ${problem}`,
    });
    const startedMs = clock.now();
    try {
      const question =
        record === "soa"
          ? ({ name: zone, type: "SOA" } as const)
          : ({ name: `dns-version.${zone}`, type: "TXT" } as const);
      const query = { server, transport, ...question, timeoutMs: TIMEOUT_MS };
      const { rcode, answers } = await queryDns(query);
      const tookMs = clock.now() - startedMs;
      if (rcode === RCODE_SERVFAIL) return { kind: "unready", tookMs };
      if (rcode === RCODE_NOERROR && answers.length === 1) return { kind: "answered", tookMs };
      return fail(`rcode ${rcode} with ${answers.length} answers`);
    } catch (error) {
      return fail(messageOf(error));
    }
  }
}

const SEVERITY = { answered: 0, unready: 1, failed: 2 };

/** Replaces a wildcard address by loopback. For `::`, this is 127.0.0.1 if the system has no IPv6 loopback address. */
function reachableAddress(address: HostPort): HostPort {
  if (!isWildcard(address)) return address;
  return { host: address.host === "::" && hasIpv6Loopback() ? "::1" : "127.0.0.1", port: address.port };
}

function hasIpv6Loopback(): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"));
}
