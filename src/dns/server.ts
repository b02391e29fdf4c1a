import { randomInt } from "node:crypto";
import { DNS_SETTINGS } from "../config/dns-settings.ts";
import type { ImportedService } from "../model/imported-service.ts";
import { MAX_ADDRESSES_PER_NAME } from "../model/limits.ts";
import { nameOf, namespaceOf, type ServiceName } from "../model/names.ts";
import { formatHostPort, type HostPort } from "../model/network/host-port.ts";
import type { NameLookup } from "../model/network/name-lookup.ts";
import type { SrvAnswer } from "../resolve/outputs/dns-cap.ts";
import { type Clock, systemClock } from "../runtime/clock.ts";
import { type Histogram, HistogramCounter } from "../runtime/histogram.ts";
import { DNS_LIMITS, MAX_TABLE_BYTES, SLOT_COUNT } from "./dns-limits.ts";
import { hashName, parseZones, wireName } from "./message/name.ts";
import { defaultNameServers } from "./name-servers.ts";
import type { DnsOptions } from "./options.ts";
import { createCounterBuffer, type DnsCounts, readCounters } from "./respond/counters.ts";
import { hostsOfInterfaces } from "./sockets/host-addresses.ts";
import { countKernelDrops, KernelDrops } from "./sockets/kernel-drops.ts";
import { Catalog, type DnsOmission } from "./table/catalog.ts";
import { DeniedNames } from "./table/denied-names.ts";
import { AGE_INTERVAL_MS, RecentQueries } from "./table/recent-queries.ts";
import { type TableUsage, TableWriter } from "./table/table-writer.ts";
import { threadCount, WorkerPool } from "./workers/worker-pool.ts";
import { spawnWorker } from "./workers/worker-slot.ts";

interface DnsStats {
  readonly synced: boolean;
  readonly serial: number;
  readonly counts: DnsCounts;
  readonly table: TableUsage;
  /** Number of endpoints, ports and records omitted because of a limit or an invalid name. */
  readonly omittedCount: number;
  /** Number of services for which the table has no room. While it is above 0, unknown names get SERVFAIL. */
  readonly unplacedCount: number;
  readonly pendingCount: number;
  /** DNS programming latency: seconds from the call of `update` until the new answers of a service are served. */
  readonly programming: Readonly<Record<ImportedService["type"], Histogram>>;
  readonly threads: { readonly listening: number; readonly restarts: number };
  readonly backend: "dgram" | "ffi";
}

const RETRY_MS = 1_000;
const PROGRAMMING_BOUNDS_SECONDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

interface ServerParts {
  readonly pool: WorkerPool;
  readonly table: TableWriter;
  readonly seed: number;
  readonly catalog: Catalog;
  readonly counters: SharedArrayBuffer;
  readonly clock: Clock;
  readonly sliceMs: number;
}

interface PendingChange {
  /** The latest state, or undefined if the service was deleted. */
  readonly imported: ImportedService | undefined;
  /** Time of the first change that is not served yet. */
  readonly sinceMs: number;
}

/** DNS server for the names of imported services. Threads answer the queries, from a table that this object updates. */
export class DnsServer implements AsyncDisposable {
  readonly #parts: ServerParts;
  /** Names of the zones in lower case. Zones with more labels come first. */
  readonly zones: readonly string[];
  readonly #pending = new Map<ServiceName, PendingChange>();
  readonly #programming = {
    ClusterSetIP: new HistogramCounter(PROGRAMMING_BOUNDS_SECONDS),
    Headless: new HistogramCounter(PROGRAMMING_BOUNDS_SECONDS),
  };
  #onServed: (service: ServiceName) => void = () => {};
  readonly #recentQueries: RecentQueries;
  readonly #deniedNames: DeniedNames;
  readonly #aging = setInterval(() => this.#recentQueries.age(), AGE_INTERVAL_MS).unref();
  #next: NodeJS.Immediate | undefined;
  #retry: NodeJS.Timeout | undefined;
  /** Number of pending services that must be served before the server is synced. Undefined until `markSynced` is called. */
  #untilSynced: number | undefined;
  #isSynced = false;
  #expectsServices = false;
  /** Whether unknown names get SERVFAIL: while more services are expected, and then until all of them are served. */
  #isPartial = false;
  readonly #synced = Promise.withResolvers<void>();
  readonly #kernelDrops = new KernelDrops(() => countKernelDrops(this.addresses));

  private constructor(parts: ServerParts, zones: readonly string[]) {
    this.#parts = parts;
    this.zones = zones;
    this.#recentQueries = new RecentQueries(parts.table.buffer);
    this.#deniedNames = new DeniedNames(parts.table.buffer);
    this.#publish();
  }

  /**
   * Starts the server. The promise resolves when the sockets are open. The server replies SERVFAIL until it is synced.
   * @throws DaemonError PORT_TAKEN or CONFIG_INVALID, with the address
   */
  static async start(options: DnsOptions): Promise<DnsServer> {
    const { listen, allow, rateLimit, queryLog, log, loadLibc, content, delegation } = options;
    const {
      clock = systemClock,
      ttlSeconds = DNS_SETTINGS.ttlSeconds.fallback,
      negativeTtlSeconds = DNS_SETTINGS.negativeTtlSeconds.fallback,
      workers = DNS_SETTINGS.workers.fallback,
    } = options;
    const { sliceMs, maxUdpBytes, ...limits } = { ...DNS_LIMITS, ...options.limits };
    const zones = parseZones(options.zones ?? DNS_SETTINGS.zones.fallback);
    const seed = randomInt(2 ** 32);
    const table = new TableWriter({ maxBytes: MAX_TABLE_BYTES, slotCount: SLOT_COUNT, seed });
    const nameServers = options.nameServers ?? defaultNameServers(listen);
    const catalog = new Catalog(table, {
      zones,
      ttlSeconds,
      maxAddresses: MAX_ADDRESSES_PER_NAME,
      nameServers,
      ...(content && { content }),
    });
    const counters = createCounterBuffer(threadCount(workers));
    const pool = await WorkerPool.start({
      count: workers,
      backend: options.backend ?? DNS_SETTINGS.backend.fallback,
      ...(loadLibc && { loadLibc }),
      hosts: options.hosts ?? hostsOfInterfaces,
      settings: {
        listen,
        reply: { zones, ttlSeconds, negativeTtlSeconds, maxUdpBytes, ...(delegation && { delegation }) },
        limits,
        allow,
        rateLimit,
        queryLog,
        table: table.buffer,
        counters,
      },
      table,
      log,
      clock,
      spawn: options.spawn ?? spawnWorker,
    });
    const { addresses, backend } = pool;
    const zoneNames = zones.map(({ text }) => text);
    log.info({ addresses: addresses.map(formatHostPort), backend, zones: zoneNames }, "DNS listening");
    return new DnsServer({ pool, table, seed, catalog, counters, clock, sliceMs }, zoneNames);
  }

  /** The addresses of `listen`, with the actual ports. */
  get addresses(): readonly HostPort[] {
    return this.#parts.pool.addresses;
  }

  /**
   * Updates the names of the changed services. The value `undefined` means that the service was deleted. A small change is
   * served when this method returns. A large change is processed in several turns of the event loop.
   */
  update(changed: ReadonlyMap<ServiceName, ImportedService | undefined>): void {
    const nowMs = this.#parts.clock.now();
    for (const [service, imported] of changed) {
      // A service that changes again keeps its position in the queue, so that it is not delayed.
      this.#pending.set(service, { imported, sinceMs: this.#pending.get(service)?.sinceMs ?? nowMs });
    }
    if (this.#next === undefined) this.#processPending();
  }

  /**
   * Must be called when `update` has received all services. Resolves when all of them are served. Until then, the server
   * answers SERVFAIL.
   */
  markSynced(): Promise<void> {
    this.#untilSynced ??= this.#pending.size;
    this.#syncIfComplete();
    return this.#synced.promise;
  }

  /** Sets whether services may exist that `update` has not received yet. If so, unknown names get SERVFAIL, not NXDOMAIN. */
  expectServices(areExpected: boolean): void {
    this.#expectsServices = areExpected;
    this.#publish();
  }

  /** Sets the function that is called when the changed answers of a service are served. */
  onServed(listener: (service: ServiceName) => void): void {
    this.#onServed = listener;
  }

  /**
   * Whether this server has answered a query for the service's name in the last minutes. A hash collision can cause a false
   * positive.
   */
  wasQueried(service: ServiceName): boolean {
    return this.#hashesOf(service).some((hash) => this.#recentQueries.has(hash));
  }

  /** Starts to record queries for the name of a service that no longer exists. */
  watchDenials(service: ServiceName): void {
    for (const hash of this.#hashesOf(service)) this.#deniedNames.watch(hash);
  }

  /** When the name last got NXDOMAIN since {@link watchDenials} (wall clock, to the second), or 0. */
  lastDeniedAtMs(service: ServiceName): number {
    return Math.max(0, ...this.#hashesOf(service).map((hash) => this.#deniedNames.lastAtMs(hash)));
  }

  #hashesOf(service: ServiceName): readonly number[] {
    return this.zones.flatMap((zone) => {
      const name = wireName(`${nameOf(service)}.${namespaceOf(service)}.svc.${zone}`);
      return name === undefined ? [] : hashName(name, this.#parts.seed);
    });
  }

  lookUp(service: ServiceName, prefix: string): NameLookup {
    return this.#parts.catalog.lookUp(service, prefix);
  }

  srvAnswersOf(service: ServiceName): readonly SrvAnswer[] {
    return this.#parts.catalog.srvAnswersOf(service);
  }

  omissions(): readonly DnsOmission[] {
    return this.#parts.catalog.omissions;
  }

  /** Whether the server answers with the imported services instead of SERVFAIL. */
  get isSynced(): boolean {
    return this.#isSynced;
  }

  /**
   * The counters of the threads, without `dropped.overflow`. Cheaper than {@link stats}, which reads that number from `/proc`.
   */
  threadCounts(): DnsCounts {
    return readCounters(this.#parts.counters);
  }

  stats(): DnsStats {
    const { pool, table, catalog } = this.#parts;
    const counts = this.threadCounts();
    return {
      synced: this.#isSynced,
      serial: table.serial,
      counts: { ...counts, dropped: { ...counts.dropped, overflow: this.#kernelDrops.read() } },
      table: table.usage,
      omittedCount: catalog.omittedCount,
      unplacedCount: catalog.unplacedCount,
      pendingCount: this.#pending.size,
      programming: {
        ClusterSetIP: this.#programming.ClusterSetIP.read(),
        Headless: this.#programming.Headless.read(),
      },
      threads: { listening: pool.listeningCount, restarts: pool.restartCount },
      backend: pool.backend,
    };
  }

  /** Answers the queries that have arrived, and then stops. This takes at most `graceMs` plus 500 ms. */
  async close(graceMs = 1_000): Promise<void> {
    clearImmediate(this.#next);
    clearTimeout(this.#retry);
    clearInterval(this.#aging);
    this.#synced.resolve(); // Otherwise, callers of `markSynced` would wait forever.
    await this.#parts.pool.close(graceMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Processes pending changes for up to `sliceMs`, and the rest in later turns of the event loop. */
  #processPending(): void {
    const { catalog, clock, sliceMs } = this.#parts;
    const untilMs = performance.now() + sliceMs;
    this.#next = undefined;
    const applied: { service: ServiceName; histogram: HistogramCounter; sinceMs: number }[] = [];
    for (const [service, { imported, sinceMs }] of this.#pending) {
      this.#pending.delete(service);
      const type = imported?.type ?? catalog.typeOf(service);
      if (type !== undefined) applied.push({ service, histogram: this.#programming[type], sinceMs });
      catalog.apply(service, imported);
      if (this.#untilSynced !== undefined) this.#untilSynced -= 1;
      if (performance.now() >= untilMs) break;
    }
    let isRetrying = false;
    while (performance.now() < untilMs && catalog.retry()) isRetrying = true;
    this.#publish();
    this.#scheduleRetry();
    const nowMs = clock.now();
    for (const { service, histogram, sinceMs } of applied) {
      histogram.add((nowMs - sinceMs) / 1_000);
      this.#onServed(service);
    }
    this.#syncIfComplete();
    if (this.#pending.size > 0 || isRetrying) this.#next = setImmediate(() => this.#processPending());
  }

  /** Retries services for which the table had no room. While there are such services, unknown names get SERVFAIL. */
  #scheduleRetry(): void {
    const { catalog } = this.#parts;
    if (catalog.unplacedCount === 0 || this.#retry !== undefined) return;
    this.#retry = setTimeout(() => {
      this.#retry = undefined;
      catalog.retry(true);
      this.#publish();
      this.#scheduleRetry();
    }, RETRY_MS);
  }

  #publish(): void {
    const { catalog, clock } = this.#parts;
    this.#isPartial = this.#expectsServices || (this.#isPartial && this.#pending.size > 0);
    catalog.publish(Math.floor(clock.wall() / 1_000), this.#isPartial);
  }

  #syncIfComplete(): void {
    if (this.#isSynced || this.#untilSynced === undefined || this.#untilSynced > 0) return;
    this.#isSynced = true;
    this.#parts.table.markSynced();
    this.#synced.resolve();
  }
}
