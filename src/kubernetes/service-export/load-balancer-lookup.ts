import { Resolver } from "node:dns/promises";
import type { Logger } from "pino";
import { messageOf } from "../../model/errors.ts";
import type { Clock } from "../../runtime/clock.ts";

/** @returns IPv4 and IPv6 addresses, or none if the name does not exist; rejects if the lookup fails */
export type LookUp = (host: string) => Promise<readonly string[]>;

interface LoadBalancerLookupOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly lookUp: LookUp;
  readonly hostsInUse: () => Iterable<string>;
  /** Called when the addresses of a host changed. */
  readonly onChange: (host: string) => void;
}

interface Answer {
  readonly addresses: readonly string[];
  /** When the addresses were received or restored (monotonic). */
  readonly atMs: number;
}

const REFRESH_MS = 30_000;
/** How long addresses outlast failing lookups. A cloud gives the addresses of a deleted load balancer to other customers. */
const MAX_AGE_MS = 15 * 60_000;

/**
 * Resolves the host names of load balancers every 30 s: on AWS, for example, a load balancer has a name instead of an address.
 * An answer without addresses withdraws them at once. Without any answer, they stay for {@link MAX_AGE_MS}.
 */
export class LoadBalancerLookup implements Disposable {
  readonly #options: LoadBalancerLookupOptions;
  readonly #hosts = new Map<string, Answer>();
  readonly #closed = new AbortController();
  #isRefreshing = false;

  constructor(options: LoadBalancerLookupOptions) {
    this.#options = options;
  }

  /** Adds a host with the addresses that were known before a restart. */
  restore(host: string, addresses: readonly string[]): void {
    if (this.#hosts.has(host)) return;
    this.#hosts.set(host, { addresses, atMs: this.#options.clock.now() });
    void this.#resolve(host);
    if (!this.#isRefreshing) void this.#refresh();
  }

  /** Returns the last known addresses of a host. Empty until the first lookup succeeds; then `onChange` is called. */
  addressesOf(host: string): readonly string[] {
    this.restore(host, []);
    return this.#hosts.get(host)?.addresses ?? [];
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
  }

  /** Looks up one host at a time, to keep the load on the DNS server low. */
  async #refresh(): Promise<void> {
    const { clock, hostsInUse } = this.#options;
    this.#isRefreshing = true;
    while (this.#hosts.size > 0) {
      await clock.sleep(REFRESH_MS, this.#closed.signal);
      if (this.#closed.signal.aborted) return;
      const inUse = new Set(hostsInUse());
      for (const host of this.#hosts.keys()) if (inUse.has(host)) await this.#resolve(host);
      const stillInUse = new Set(hostsInUse()); // Hosts may have been added during the lookups.
      for (const host of this.#hosts.keys()) if (!stillInUse.has(host)) this.#hosts.delete(host);
    }
    this.#isRefreshing = false;
  }

  async #resolve(host: string): Promise<void> {
    const { clock, log, lookUp, onChange } = this.#options;
    const found = await lookUp(host).catch(messageOf);
    const before = this.#hosts.get(host);
    if (before === undefined || this.#closed.signal.aborted) return;
    const hasFailed = typeof found === "string";
    if (hasFailed && clock.now() - before.atMs < MAX_AGE_MS) return;
    const addresses = hasFailed ? [] : found.toSorted();
    this.#hosts.set(host, { addresses, atMs: clock.now() });
    if (addresses.join() === before.addresses.join()) return;
    if (addresses.length === 0)
      log.warn(
        { host, problem: hasFailed ? found : "the name has no address" },
        "load balancer addresses withdrawn",
      );
    onChange(host);
  }
}

const resolver = new Resolver({ timeout: 2_000, tries: 2 });

/** Answers that mean "no address of this family". Any other error means that the answer is unknown. */
const NO_ADDRESS: ReadonlySet<unknown> = new Set(["ENODATA", "ENOTFOUND"]);

/**
 * Resolves a host name with the DNS servers of /etc/resolv.conf. Rejects if the lookup of either IP family fails: an incomplete
 * answer would withdraw addresses that still work.
 */
export async function lookUpHost(host: string): Promise<readonly string[]> {
  const orNone = (cause: unknown) => {
    if (cause instanceof Error && "code" in cause && NO_ADDRESS.has(cause.code)) return [];
    throw cause;
  };
  const answers = [resolver.resolve4(host), resolver.resolve6(host)].map((answer) => answer.catch(orNone));
  return (await Promise.all(answers)).flat();
}
