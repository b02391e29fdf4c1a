import type { Logger } from "pino";
import { formatHostPort } from "../model/network/host-port.ts";
import type { ZoneForwarding } from "../model/network/zone-forwarding.ts";
import type { Clock } from "../runtime/clock.ts";
import type { PodResolver } from "./pod-resolver.ts";

interface ClusterDnsCheckOptions {
  readonly zone: string;
  readonly resolver: Pick<PodResolver, keyof PodResolver>;
  /** Whether the daemon denies unknown names now, and is not stopping. Otherwise, a failure says nothing about the cluster's DNS. */
  readonly isServing: () => boolean;
  /** Wall-clock time at which the oldest ServiceImport was created; undefined without imports. */
  readonly firstImportAtMs: () => number | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** With the resolver's timeout of 2 s, a failure is reported after 9 to 14 s. */
const INTERVAL_MS = 3_000;
const ROUNDS_TO_FAIL = 4;
/** Each query has its own source port, so a round usually reaches several pods of the cluster's DNS. */
const QUERIES_PER_ROUND = 4;
/** One good round proves little while only some of those pods forward the zone. */
const ROUNDS_TO_RECOVER = 2;
const ROUNDS_TO_HAVE_WORKED = 3;
/** After a restart, the readiness probe and kube-proxy add the daemon to Service causeway-dns within this time. */
const RESTART_GRACE_MS = 45_000;
/** After an installation, the kubelet updates the Corefile and CoreDNS reloads it within this time. */
const INSTALLATION_GRACE_MS = 180_000;

/**
 * Checks that the cluster's DNS forwards a zone to the daemon, by resolving as a pod does. An update by the cloud provider can
 * remove the forwarding at any time.
 */
export class ClusterDnsCheck implements Disposable {
  readonly #options: ClusterDnsCheckOptions;
  readonly #closed = new AbortController();
  #state: ZoneForwarding["state"] = "pending";
  #reason = "";
  #goodRounds = 0;
  #failedRounds = 0;
  #hasWorked = false;
  #servingSinceMs: number | undefined;

  constructor(options: ClusterDnsCheckOptions) {
    this.#options = options;
    void this.#run();
  }

  get result(): ZoneForwarding {
    const { zone, resolver } = this.#options;
    return { zone, state: this.#state, servers: resolver.servers.map(formatHostPort), reason: this.#reason };
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
  }

  async #run(): Promise<void> {
    const { clock, isServing } = this.#options;
    const { signal } = this.#closed;
    while (!signal.aborted)
      await Promise.all([clock.sleep(INTERVAL_MS, signal), isServing() && this.#checkOnce()]);
  }

  /** A round fails if one reply is wrong or all are lost. A single lost packet is normal. */
  async #checkOnce(): Promise<void> {
    const { zone, resolver, clock, isServing } = this.#options;
    this.#servingSinceMs ??= clock.now();
    const results = await Promise.all(
      Array.from({ length: QUERIES_PER_ROUND }, () => resolver.checkForwarding(zone)),
    );
    if (this.#closed.signal.aborted || !isServing()) return;
    const failures = results.filter((result) => result.kind !== "forwarded");
    const haveAllFailed = failures.length === results.length;
    const failure =
      failures.find(({ kind }) => kind === "wrong") ?? (haveAllFailed ? failures[0] : undefined);
    if (failure === undefined) return this.#recordSuccess();
    this.#goodRounds = 0;
    this.#failedRounds += 1;
    if (this.#failedRounds < ROUNDS_TO_FAIL) return;
    // A NetworkPolicy around the daemon's namespace can block its queries, and no query of a client.
    const isBroken =
      this.#hasWorked || (this.#isNeeded() && (failure.kind === "wrong" || (await resolver.isReachable())));
    this.#report(isBroken ? "broken" : "unverified", failure.reason);
  }

  #recordSuccess(): void {
    this.#failedRounds = 0;
    this.#goodRounds += 1;
    this.#hasWorked ||= this.#goodRounds >= ROUNDS_TO_HAVE_WORKED;
    if (this.#state === "pending" || this.#goodRounds >= ROUNDS_TO_RECOVER) this.#report("verified", "");
  }

  /** Whether imports exist, and neither a restart nor a recent installation explains the failure. */
  #isNeeded(): boolean {
    const { clock, firstImportAtMs } = this.#options;
    const importedAtMs = firstImportAtMs();
    const servingMs = clock.now() - (this.#servingSinceMs ?? clock.now());
    if (importedAtMs === undefined || servingMs < RESTART_GRACE_MS) return false;
    return Math.max(servingMs, clock.wall() - importedAtMs) >= INSTALLATION_GRACE_MS;
  }

  #report(state: ZoneForwarding["state"], reason: string): void {
    const { zone, log } = this.#options;
    const previous = this.#state;
    this.#state = state;
    this.#reason = reason;
    if (state === previous) return;
    if (state !== "verified")
      log[state === "broken" ? "error" : "warn"](
        { zone, reason },
        "cluster DNS does not forward the zone, so pods cannot resolve its names: see deploy/manual/reference/dns.md",
      );
    else if (previous !== "pending") log.info({ zone }, "cluster DNS forwards the zone again");
  }
}
