import type { AnyInformer } from "../../kubernetes/informer/informers.ts";
import { isOlder } from "../../kubernetes/informer/object-cache.ts";
import type { WatchChecks } from "../../kubernetes/informer/watch-checks.ts";
import { resourceName } from "../../kubernetes/objects/resources.ts";
import { type Confirmations, ExportGate } from "../../kubernetes/service-export/export-gate.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import type { Store } from "../../store/store.ts";
import { listText } from "../../text/printable.ts";
import type { PipelineContext } from "../context.ts";
import type { Resolver } from "../resolver.ts";
import type { SyncedClusters } from "./synced-clusters.ts";

interface TakeoverOptions extends PipelineContext {
  readonly store: Store;
  readonly resolver: Resolver;
  readonly syncedClusters: SyncedClusters;
  readonly watchChecks: WatchChecks;
}

/** Endpoints, promotions and drains wait less than 5 s, including the time to publish them. */
const URGENT_WAIT_MS = 4_500;
const WARNING_MS = 30_000;
/** The lists of a starting process confirm its caches for this time. */
const STARTUP_MS = 5_000;
/** Unless something waits for the checks, their TLS handshakes must not delay the claim of an epoch and the first writes. */
const CHECK_DELAY_MS = 500;
const POLL_MS = 100;

/**
 * Keeps a new leader from acting on caches that became outdated while it was a follower. It would otherwise withdraw the exports that
 * its watches have missed, and all clusters would delete their imports.
 */
export class Takeover implements Confirmations, Disposable {
  readonly gate: ExportGate;
  readonly #options: TakeoverOptions;
  readonly #createdAtMs: number;
  /** The caches that are not confirmed, with their positions at the takeover. */
  #unconfirmed = new Map<AnyInformer, string>();
  #startedAtMs = 0;
  #leaseVersion = "";
  #acquireTime: string | undefined;
  #lacksLog = false;
  /** `needed`: a controller has postponed a deletion. */
  #ownExports: "known" | "unknown" | "needed" = "known";
  #running = new AbortController();

  constructor(options: TakeoverOptions) {
    this.#options = options;
    this.#createdAtMs = options.clock.now();
    this.gate = new ExportGate(options.store, options.kubernetes.informers);
    options.store.succession.onLogReceived = () => {
      if (this.#unconfirmed.size > 0) this.#evaluate(this.gate.close(this));
    };
  }

  get isOverdue(): boolean {
    return this.#waitedMs >= URGENT_WAIT_MS;
  }

  get #waitedMs(): number {
    return this.#options.clock.now() - this.#startedAtMs;
  }

  /** Must be called when this replica has become the leader, before it publishes or writes anything. */
  begin(): void {
    const { kubernetes, replica, store, clock } = this.#options;
    const { acquireTime, version = "", wasConnected = true } = replica.leaseWatch ?? {};
    const isOwnSuccessor = acquireTime !== undefined && acquireTime === this.#acquireTime;
    this.#acquireTime = acquireTime;
    const hasJustListed = clock.now() - this.#createdAtMs < STARTUP_MS && !store.succession.hasOutdated;
    if (isOwnSuccessor || hasJustListed || kubernetes.controllers === undefined) return;
    this.#startedAtMs = clock.now();
    this.#leaseVersion = version;
    this.#lacksLog = !wasConnected;
    this.#ownExports = "unknown";
    this.#unconfirmed = new Map(this.gate.sources.map((informer) => [informer, informer.position]));
    this.gate.close(this);
    this.#running.abort();
    this.#running = new AbortController();
    void this.#run(this.#running.signal);
  }

  isConfirmed(informer: AnyInformer): boolean {
    const before = this.#unconfirmed.get(informer);
    if (before === undefined) return true;
    const { provenAtMs, isReopening } = this.#options.watchChecks.of(informer);
    // A watch that lags or catches up also delivers old events. Only those after the write of the Lease are new.
    // If the Lease has older versions, because it is in another etcd, all events count except those of a catch-up.
    const isNew = isOlder(before, this.#leaseVersion)
      ? !isOlder(informer.position, this.#leaseVersion)
      : !isReopening;
    const hasNewEvent = informer.position !== before && isNew;
    // A missing kind has no watch: it is listed repeatedly.
    const isListed = informer.stats.listedAtMs >= this.#startedAtMs || informer.state !== "synced";
    if (!hasNewEvent && !isListed && provenAtMs < this.#startedAtMs) return false;
    this.#unconfirmed.delete(informer);
    return true;
  }

  /** As {@link SyncedClusters.hasSynced}, but this cluster's own exports are unknown until their caches are confirmed. */
  hasSynced(cluster: ClusterId): boolean {
    const { self, syncedClusters } = this.#options;
    if (cluster !== self || this.#ownExports === "known") return syncedClusters.hasSynced(cluster);
    this.#ownExports = "needed";
    return false;
  }

  /**
   * Resolves when the first log may be signed. A replica that had no session with the previous leader may lack its last records, so
   * the gate cannot keep them. The whole log then waits, but no longer than endpoints may.
   */
  async readyToSign(): Promise<void> {
    while (this.#lacksLog && this.#ownExports !== "known" && !this.isOverdue && !this.#running.signal.aborted)
      await this.#options.clock.sleep(POLL_MS, this.#running.signal);
  }

  warnings(): readonly ClusterWarning[] {
    const { self, replica } = this.#options;
    const kinds = Array.from(this.#unconfirmed.keys(), ({ kind }) => resourceName(kind));
    if (
      !replica.isLeader ||
      kinds.length === 0 ||
      this.gate.waiting.size === 0 ||
      this.#waitedMs <= WARNING_MS
    )
      return [];
    const message = `Changes of ${listText([...this.gate.waiting])} are not exported until the new leader can confirm that its ${listText(kinds)} are current`;
    return [{ reason: "ExportsWaiting", object: self, message }];
  }

  [Symbol.dispose](): void {
    this.#running.abort();
  }

  /** Continues if the Lease is lost: the caches are no better then. */
  async #run(signal: AbortSignal): Promise<void> {
    const { clock, watchChecks, kubernetes } = this.#options;
    const { exports, services, slices } = kubernetes.informers;
    do await clock.sleep(POLL_MS, signal);
    while (
      !signal.aborted &&
      !this.#lacksLog &&
      this.gate.waiting.size === 0 &&
      this.#waitedMs < CHECK_DELAY_MS
    );
    if (!signal.aborted) watchChecks.proveAll();
    let lastProgress = 0;
    while (!signal.aborted) {
      const confirmed = this.gate.sources.filter((informer) => this.isConfirmed(informer));
      const progress = confirmed.length + Number(this.isOverdue);
      if (this.#unconfirmed.size === 0) this.gate.open();
      if (progress > lastProgress) this.#evaluate([...this.gate.waiting]);
      else if (this.#unconfirmed.size === 0 && this.#ownExports === "known") return;
      else if ([exports, services, slices].every((each) => confirmed.includes(each)))
        await this.#trustOwnExports(signal);
      lastProgress = progress;
      await clock.sleep(POLL_MS, signal);
    }
  }

  #evaluate(services: Iterable<ServiceName>): void {
    for (const service of services) this.#options.kubernetes.controllers?.exports.queue.add(service);
  }

  /** The missed exports must first pass the queue and the resolver. */
  async #trustOwnExports(signal: AbortSignal): Promise<void> {
    const { controllers } = this.#options.kubernetes;
    if (this.#ownExports === "known" || controllers?.exports.queue.oldestAgeMs !== 0) return;
    await this.#options.resolver.settled();
    if (signal.aborted) return;
    const isNeeded = this.#ownExports === "needed";
    this.#ownExports = "known";
    if (isNeeded) controllers.enqueueAll();
  }
}
