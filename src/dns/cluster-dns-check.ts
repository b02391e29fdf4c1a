import { Resolver } from "node:dns/promises";
import type { Logger } from "pino";
import type { Clock } from "../runtime/clock.ts";

interface ClusterDnsCheckOptions {
  readonly zone: string;
  readonly clock: Clock;
  readonly log: Logger;
  /** Default: queries the DNS servers that this pod uses. All other pods use the same servers. */
  readonly resolveTxt?: (name: string) => Promise<readonly (readonly string[])[]>;
}

const INTERVAL_MS = 60_000;
/**
 * Number of consecutive failures before a warning. One is not enough: a query can be lost, and the servers may still be
 * starting.
 */
const MAX_FAILURES = 2;

/**
 * Checks that the cluster's DNS server forwards the zone to the daemon, by querying that server for a name that always exists.
 * An update by the cloud provider can remove the forwarding, and no other check detects this.
 */
export class ClusterDnsCheck implements Disposable {
  readonly #options: ClusterDnsCheckOptions;
  readonly #closed = new AbortController();
  #failures = 0;

  constructor(options: ClusterDnsCheckOptions) {
    this.#options = options;
    void this.#run();
  }

  /** The zone if pods cannot resolve its names, otherwise undefined. */
  get failingZone(): string | undefined {
    return this.#failures >= MAX_FAILURES ? this.#options.zone : undefined;
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
  }

  async #run(): Promise<void> {
    const { clock, resolveTxt = resolveWithPodServers } = this.#options;
    const { signal } = this.#closed;
    for (;;) {
      await clock.sleep(INTERVAL_MS, signal);
      if (signal.aborted) return;
      const name = `dns-version.${this.#options.zone}`;
      const error = await resolveTxt(name).then(
        () => undefined,
        (reason: unknown) => reason,
      );
      if (!signal.aborted) this.#report(name, error);
    }
  }

  #report(name: string, error: unknown): void {
    const { zone, log } = this.#options;
    if (error === undefined) {
      if (this.#failures >= MAX_FAILURES) log.info({ zone }, "cluster DNS forwards the zone again");
      this.#failures = 0;
      return;
    }
    this.#failures += 1;
    if (this.#failures !== MAX_FAILURES) return;
    log.warn(
      { zone, name, err: error },
      "cluster DNS does not forward the zone, so pods cannot resolve its names: see deploy/manual/dns.md",
    );
  }
}

function resolveWithPodServers(name: string): Promise<string[][]> {
  return new Resolver({ timeout: 5_000, tries: 2 }).resolveTxt(name);
}
