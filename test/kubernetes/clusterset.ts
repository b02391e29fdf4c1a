import type { KubeClient } from "../../src/kubernetes/client/client.ts";
import { type ClusterChange, watchClusterChanges } from "../../src/kubernetes/cluster-changes.ts";
import type { EpochClaim } from "../../src/kubernetes/clusterset-member/claim-epoch.ts";
import type { ControllerManager } from "../../src/kubernetes/controller-manager.ts";
import { Kubernetes, type KubernetesOptions } from "../../src/kubernetes/kubernetes.ts";
import { DaemonError } from "../../src/model/errors.ts";
import type { ReceivedReport } from "../../src/model/import-report.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { PeerState } from "../../src/model/member.ts";
import { type ClusterId, namespaceOf, type ServiceName } from "../../src/model/names.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { resolveService } from "../../src/resolve/resolve.ts";
import { SizeHistory } from "../../src/resolve/return/size-history.ts";
import type { ClusterFacts } from "../../src/resolve/selection/cluster-facts.ts";
import { isSameService } from "../../src/resolve/table/compare-services.ts";
import type { Clock } from "../../src/runtime/clock.ts";
import type { Store } from "../../src/store/store.ts";
import { cutOff, EAST, makeFacts, NORTH, WEST } from "../resolve/builders.ts";
import { silentLog } from "../support/silent-log.ts";

/** The Kubernetes part of the daemon in cluster east. The test publishes the records of all clusters, in place of gossip. */
export class Clusterset {
  readonly states = new Map<ClusterId, Map<ServiceName, ServiceExportState>>();
  readonly verdicts = new Map<ClusterId, PeerState>();
  /** Clusters that have synced. */
  readonly complete = new Set<ClusterId>([WEST, NORTH]);
  /** Clusters whose exports are not granted here. */
  readonly ungranted = new Set<ClusterId>();
  readonly table = new Map<ServiceName, ImportedService>();
  /** What each cluster reports about the exports of east. */
  readonly reports = new Map<ClusterId, ReceivedReport>();
  readonly signed = new Set<ServiceName>();
  readonly changes: ClusterChange[] = [];
  /** Calls of `publish`, `retract` and `onExportsComplete` by the controllers, in order. */
  readonly published: string[] = [];
  /** Whether other clusters would refuse a record of this cluster. */
  isRefused: (state: ServiceExportState) => boolean = () => false;
  readonly #client: KubeClient;
  readonly #facts = new Map<ClusterId, Partial<ClusterFacts>>();
  readonly #clock: Clock;
  isLeader = true;
  /** If set, the controllers publish to this store, and not to {@link states}. */
  store: Store | undefined;
  /** These options apply to every start of the daemon. */
  options: Partial<KubernetesOptions> = {};
  #kubernetes: Kubernetes | undefined;

  constructor(client: KubeClient, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  get kubernetes(): Kubernetes {
    if (this.#kubernetes === undefined) throw new Error("open() was not called");
    return this.#kubernetes;
  }

  get controllers(): ControllerManager {
    if (this.kubernetes.controllers === undefined) throw new Error("begin() was not called");
    return this.kubernetes.controllers;
  }

  open(options: Partial<KubernetesOptions> = {}): void {
    this.#kubernetes = new Kubernetes({
      cluster: EAST,
      client: this.#client,
      clock: this.#clock,
      random: seeded(1),
      log: silentLog,
      isLeader: () => this.isLeader,
      ...this.options,
      ...options,
    });
    watchClusterChanges(this.#kubernetes, (change) => this.#changed(change));
  }

  /** Restores the records in the API server, then starts the controllers. */
  begin(): void {
    for (const states of this.kubernetes.takeRestoredRecords().states.values()) {
      for (const state of states) this.#keep(state);
    }
    this.#resolveAll();
    this.kubernetes.begin({
      gate: {
        waiting: new Map(),
        publish: (state, nowMs) => {
          if (this.store) return this.store.publish(state, nowMs);
          if (this.isRefused(state)) throw new DaemonError("RECORD_INVALID", "too long");
          this.published.push(`publish ${state.record.service}`);
          this.setExport(state);
        },
        retract: (service) => {
          if (this.store) return this.store.retract(service);
          if (this.states.get(EAST)?.has(service)) this.published.push(`retract ${service}`);
          this.removeExport(EAST, service);
        },
      },
      store: this.store ?? {
        publishedVersion: (service) => (this.signed.has(service) ? { epoch: 1n, seq: 1n } : undefined),
        statesOf: (service) => this.#statesOf(service),
        hasLimitChanges: false,
        applyLimits: () => new Set(),
        leftOutReason: () => undefined,
      },
      resolver: this,
      sizes: new SizeHistory(),
      importReports: { of: (cluster) => this.reports.get(cluster) },
      deletionGuard: { mayDeleteFrom: (cluster) => this.complete.has(cluster) },
      onExportsComplete: () => {
        this.published.push("complete");
        this.complete.add(EAST);
        this.kubernetes.controllers?.imports.enqueueAll();
      },
    });
    this.controllers.membersChanged([]);
  }

  /** Stops the daemon. Only the objects in the API server remain. */
  async close(): Promise<void> {
    const closing = this.#kubernetes?.[Symbol.asyncDispose]();
    this.#kubernetes = undefined;
    for (const known of [this.states, this.table, this.signed, this.complete]) known.clear();
    await closing;
  }

  setExport(state: ServiceExportState): void {
    this.#keep(state);
    this.#resolve(state.record.service);
  }

  removeExport(cluster: ClusterId, service: ServiceName): void {
    if (this.states.get(cluster)?.delete(service)) this.#resolve(service);
  }

  /** Replaces all records of a cluster, which counts as synced from now on. */
  syncCluster(cluster: ClusterId, states: readonly ServiceExportState[]): void {
    const before = [...(this.states.get(cluster)?.keys() ?? [])];
    this.states.set(cluster, new Map(states.map((state) => [state.record.service, state])));
    this.complete.add(cluster);
    for (const service of new Set([...before, ...states.map(({ record }) => record.service)]))
      this.#resolve(service);
    this.kubernetes.controllers?.imports.enqueueAll();
  }

  setPeerState(cluster: ClusterId, verdict: PeerState): void {
    this.verdicts.set(cluster, verdict);
    this.#resolveAll();
  }

  /** Sets the drain or weight of a cluster. */
  setFacts(cluster: ClusterId, facts: Partial<ClusterFacts>): void {
    this.#facts.set(cluster, facts);
    this.#resolveAll();
  }

  flush(): void {
    this.signed.clear();
    for (const service of this.states.get(EAST)?.keys() ?? []) this.signed.add(service);
    this.kubernetes.controllers?.exportStatus.recordsSigned();
  }

  claim(atLeast = 0n): Promise<EpochClaim> {
    return this.kubernetes.claimEpoch(atLeast);
  }

  #changed(change: ClusterChange): void {
    this.changes.push(change);
    if (change.kind === "clusterIps" || change.kind === "importLabels") this.#resolve(change.service);
    if (change.kind === "namespace" || change.kind === "failover" || change.kind === "location")
      this.#resolveAll();
    if (change.kind === "forgotten") {
      this.states.delete(change.cluster);
      this.#resolveAll();
    }
  }

  #keep(state: ServiceExportState): void {
    const ofCluster = this.states.get(state.cluster) ?? new Map();
    ofCluster.set(state.record.service, state);
    this.states.set(state.cluster, ofCluster);
  }

  #resolveAll(): void {
    const services = new Set(this.table.keys());
    for (const states of this.states.values()) for (const service of states.keys()) services.add(service);
    for (const service of services) this.#resolve(service);
  }

  /** Returns the exports of a service, without those of clusters that left or are revoked. */
  #statesOf(service: ServiceName): readonly ServiceExportState[] {
    const isGone = (cluster: ClusterId) => ["left", "revoked"].includes(this.verdicts.get(cluster) ?? "");
    return [...this.states.values()]
      .flatMap((ofCluster) => ofCluster.get(service) ?? [])
      .filter(({ cluster }) => !isGone(cluster));
  }

  #resolve(service: ServiceName): void {
    const states = this.#statesOf(service).filter(({ cluster }) => !this.ungranted.has(cluster));
    const factsOf = (cluster: ClusterId) =>
      makeFacts(cluster, {
        verdict: this.verdicts.get(cluster) ?? "connected",
        sinceMs: this.#clock.wall(),
        ...this.#facts.get(cluster),
      });
    const imported = resolveService({
      service,
      states,
      self: factsOf(EAST),
      nodeZones: this.kubernetes.location.nodeZones,
      factsOf,
      admittedAtMsOf: () => undefined,
      clusterIps: this.kubernetes.clusterIpsOf(service),
      familiesInUse: this.kubernetes.familiesInUse(service),
      namespaceExists: this.kubernetes.namespaceExists(namespaceOf(service)),
      nowMs: this.#clock.wall(),
      expireAfterMs: 900_000,
      isolatedMsSince: () => 0,
      failover: {
        policies: this.kubernetes.failoverIn(namespaceOf(service)),
        labels: this.kubernetes.labelsOf(service),
        flapsOf: () => [],
        totalOutage: cutOff(),
      },
    });
    const before = this.table.get(service);
    const isSame = before && imported ? isSameService(before, imported) : before === imported;
    if (imported === undefined) this.table.delete(service);
    else this.table.set(service, imported);
    if (!isSame) this.#kubernetes?.controllers?.servicesResolved([service]);
  }
}

/** A generator with the same numbers in each run (Park and Miller). */
function seeded(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
}
