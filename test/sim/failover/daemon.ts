import { Resolver } from "../../../src/daemon/resolver.ts";
import { Findings } from "../../../src/health/findings.ts";
import { HealthCheck, type HealthCheckOptions } from "../../../src/health/health-check.ts";
import type { KubeClient } from "../../../src/kubernetes/client/client.ts";
import { type ClusterChange, watchClusterChanges } from "../../../src/kubernetes/cluster-changes.ts";
import { readStoredHealth } from "../../../src/kubernetes/clusterset-member/stored-health.ts";
import { Kubernetes } from "../../../src/kubernetes/kubernetes.ts";
import type { DataPlane } from "../../../src/model/data-plane.ts";
import type { FailoverPolicy } from "../../../src/model/failover.ts";
import type { ProbeResult } from "../../../src/model/health.ts";
import type { MemberPolicy, MemberView } from "../../../src/model/member.ts";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import { formatHostPort } from "../../../src/model/network/host-port.ts";
import type { PathEvidence, PathView } from "../../../src/model/path.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import type { ClusterWarning } from "../../../src/problems/facts.ts";
import { resolveOutside } from "../../../src/resolve/outside.ts";
import type { AttachmentReport } from "../../../src/resolve/report/attachment-report.ts";
import { hasLosses } from "../../../src/resolve/table/lost-endpoints.ts";
import { Table } from "../../../src/resolve/table/table.ts";
import type { Clock } from "../../../src/runtime/clock.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { silentLog } from "../../support/silent-log.ts";

/**
 * Idle timeout of watches. The in-memory API server sends no bookmarks, so with the default of 90 s watches would be reopened
 * repeatedly.
 */
const QUIET_MS = 7 * 24 * 3_600_000;

export const CLUSTERSET_ZONE = "clusterset.local";
export const OUTSIDE_ZONE = "global.example.com";
const OUTSIDE_RULES = { zone: OUTSIDE_ZONE, isNamespaceServed: () => true, whyRefused: () => undefined };

/** What users have configured in FailoverPolicies and ClusterSetMembers. */
export interface UserPolicies {
  readonly policies: () => readonly FailoverPolicy[];
  readonly memberPolicyOf: (cluster: ClusterId) => MemberPolicy;
}

export interface ProbeResults {
  readonly result?: ProbeResult | undefined;
  /** Replaces the path check, if the daemon has none. */
  readonly path?: PathEvidence | undefined;
  /** Addresses of individual endpoints that do not answer probes. */
  readonly unresponsive: ReadonlySet<string>;
}

export const NOT_PROBED: ProbeResults = { unresponsive: new Set() };

export interface FailoverDaemonOptions {
  readonly self: ClusterId;
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly expireAfterMs: number;
  readonly place: { readonly region: string; readonly zone: string; readonly network: string };
  readonly userPolicies: UserPolicies;
  /** Whether the daemon writes ServiceEntries. */
  readonly hasIstio?: boolean;
  readonly dataPlane?: DataPlane;
  /** If present, the daemon runs the health check on this network. */
  readonly network?: Pick<HealthCheckOptions, "handshake" | "probe" | "prove" | "whyForbidden">;
}

/**
 * A daemon without gossip and DNS: the resolver and the Kubernetes controllers, connected as in src/daemon/pipeline/pipeline.ts.
 * The test sets the exports and the states of the other clusters.
 */
export class FailoverDaemon implements AsyncDisposable {
  readonly #options: FailoverDaemonOptions;
  readonly #kubernetes: Kubernetes;
  readonly #known = new Map<ServiceName, Map<ClusterId, ServiceExportState>>();
  /** Clusters that have synced since the start. */
  readonly #synced = new Set<ClusterId>();
  readonly #probeResults = new Map<ClusterId, ProbeResults>();
  #resolver: Resolver | undefined;
  #health: HealthCheck | undefined;
  #isIsolated = false;
  #members: readonly MemberView[] = [];
  /** Number of changes of the table. */
  batches = 0;

  constructor(options: FailoverDaemonOptions) {
    this.#options = options;
    const { self: cluster, client, clock, random, place } = options;
    this.#kubernetes = new Kubernetes({
      cluster,
      region: place.region,
      client,
      clock,
      random,
      log: silentLog,
      isLeader: () => true,
      serviceEntryZone: options.hasIstio ? CLUSTERSET_ZONE : undefined,
      dataPlane: options.dataPlane ?? "auto",
      watchLimits: { idleMs: QUIET_MS },
      queueLimits: { maxRefusalMs: 20_000 },
    });
    watchClusterChanges(this.#kubernetes, (change) => this.#clusterChanged(change));
  }

  /** Starts with the records that are restored from the API server. They are used until the clusters have synced. */
  async begin(): Promise<void> {
    await this.#kubernetes.synced();
    for (const states of this.#kubernetes.takeRestoredRecords().states.values())
      for (const state of states) this.#store(state);
    this.#health = this.#newHealthCheck();
    this.#resolver = this.#newResolver();
    this.#resolver.enqueueAll();
    await this.#resolver.settled();
    const controllers = this.#kubernetes.begin({
      store: {
        publish: (state) => this.#setExport(state),
        retract: (service) => this.#removeExport(this.#options.self, service),
        publishedVersion: () => ({ epoch: 1n, seq: 1n }),
        statesOf: (service) => this.statesOf(service),
        hasLimitChanges: false,
        applyLimits: () => new Set(),
        leftOutReason: () => undefined,
      },
      resolver: this.#resolver,
      importReports: { of: () => undefined },
      syncedClusters: { hasSynced: (cluster) => this.#synced.has(cluster) },
      onExportsComplete: () => this.#markSynced(this.#options.self),
    });
    controllers.membersChanged(this.#members);
  }

  get table(): Table | undefined {
    return this.#resolver?.table;
  }

  /** The current records of a service from all clusters. */
  statesOf(service: ServiceName): readonly ServiceExportState[] {
    return [...(this.#known.get(service)?.values() ?? [])];
  }

  /** Replaces all exports of a cluster. */
  setExports(cluster: ClusterId, states: readonly ServiceExportState[]): void {
    const exported = new Set(states.map(({ record }) => record.service));
    for (const [service, byCluster] of this.#known)
      if (byCluster.has(cluster) && !exported.has(service)) this.#removeExport(cluster, service);
    for (const state of states) this.#setExport(state);
    this.#markSynced(cluster);
  }

  setMembers(members: readonly MemberView[], isolated: boolean): void {
    this.#members = members;
    this.#isIsolated = isolated;
    this.#health?.membersChanged(members);
    this.#resolver?.membersChanged(members, isolated);
    this.#kubernetes.controllers?.membersChanged(
      members.map((member) => {
        const path = member.self ? undefined : this.pathTo(member.cluster);
        const health = this.#health?.toStore(member.cluster);
        return path === undefined ? member : { ...member, path, ...(health && { health }) };
      }),
    );
  }

  pathTo(cluster: ClusterId): PathView | undefined {
    return this.#health?.viewOf(cluster);
  }

  /** Whether the test has set evidence of the path check, which the next daemon will not have. */
  get hasPathEvidence(): boolean {
    return this.#probeResults.values().some(({ path }) => path !== undefined);
  }

  setDownNodes(down: ReadonlySet<string>): void {
    this.#kubernetes.controllers?.exports.nodes.setDown(down);
  }

  setProbeResults(cluster: ClusterId, result: ProbeResults): void {
    this.#probeResults.set(cluster, result);
    this.setMembers(this.#members, this.#isIsolated);
    this.enqueueAll();
  }

  /** Must be called after a member policy in {@link UserPolicies} has changed. */
  memberPoliciesChanged(): void {
    this.#resolver?.memberPoliciesChanged();
  }

  enqueueAll(): void {
    this.#resolver?.enqueueAll();
  }

  /** The problems that the controllers report. */
  get warnings(): readonly ClusterWarning[] {
    return this.#kubernetes.warnings();
  }

  get attached(): readonly AttachmentReport[] {
    return this.#kubernetes.controllers?.attached.reports() ?? [];
  }

  /** The problems that the check of slices reports. */
  get sliceProblems(): readonly string[] {
    const { imports, attached } = this.#kubernetes.controllers ?? {};
    return [imports, attached]
      .flatMap((each) => each?.sliceCheck.warnings() ?? [])
      .map(({ object, message }) => `${object}: ${message}`);
  }

  async settled(): Promise<void> {
    await this.#resolver?.settled();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#health?.[Symbol.dispose]();
    this.#resolver?.[Symbol.dispose]();
    await this.#kubernetes.controllers?.[Symbol.asyncDispose]();
    await this.#kubernetes[Symbol.asyncDispose]();
  }

  #newHealthCheck(): HealthCheck | undefined {
    const { self, network, clock, place } = this.#options;
    if (network === undefined) return undefined;
    return new HealthCheck({
      ...network,
      self,
      clock,
      network: place.network,
      families: ["IPv4"],
      movesTraffic: true,
      table: () => this.table ?? Table.empty,
      controlPods: () => [{ host: "10.1.9.9", port: 9153 }],
      lastHeardMs: () => clock.wall(),
      storedOf: (cluster) => readStoredHealth(this.#kubernetes.informers.members.get(cluster)),
      isFollowing: () => false,
      onPeerChanged: () => this.setMembers(this.#members, this.#isIsolated),
      onServicesChanged: (services) => this.#resolver?.enqueue(services),
    });
  }

  #newResolver(): Resolver {
    const { self, clock, expireAfterMs, userPolicies, place } = this.#options;
    const own = { cluster: self, verdict: "connected", sinceMs: 0, ...place } as const;
    const others = this.#kubernetes.restoredMembers().filter(({ cluster }) => cluster !== self);
    return new Resolver({
      self,
      restored: [...others, own],
      clock,
      expireAfterMs,
      store: { services: () => this.#known.keys(), statesOf: (service) => this.statesOf(service) },
      kubernetes: {
        policyOf: (cluster) => userPolicies.memberPolicyOf(cluster),
        failoverIn: () => userPolicies.policies(),
        labelsOf: () => ({}),
        clusterIpsOf: (service) => this.#kubernetes.clusterIpsOf(service),
        familiesInUse: (service) => this.#kubernetes.familiesInUse(service),
        namespaceExists: (namespace) => this.#kubernetes.namespaceExists(namespace),
      },
      outside: { resolve: (input, exported) => resolveOutside(input, exported, OUTSIDE_RULES) },
      health: () =>
        this.#health ?? {
          healthOf: (service, cluster) => ({
            probeResult: this.#probeResults.get(cluster)?.result,
            findingsOf: this.#failedProbesIn(cluster).forService(service),
          }),
          evidenceOf: (cluster) => this.#probeResults.get(cluster)?.path,
        },
      onResolved: (changes, before) => {
        this.batches += 1;
        const withLostEndpoints = [...changes].filter(([service, after]) => {
          const old = before.get(service);
          return old !== undefined && hasLosses(old, after);
        });
        this.#kubernetes.controllers?.servicesResolved(
          [...changes.keys()],
          new Map(withLostEndpoints.map(([service]) => [service, "urgent"])),
        );
      },
    });
  }

  #failedProbesIn(cluster: ClusterId): Findings {
    const { unresponsive } = this.#probeResults.get(cluster) ?? NOT_PROBED;
    const findings = this.#known.entries().flatMap(([service, states]) =>
      (states.get(cluster)?.endpoints ?? [])
        .filter(({ address }) => unresponsive.has(address))
        .flatMap(({ address: host, ports }) => ports.map(({ port }) => formatHostPort({ host, port })))
        .map((address) => ({ cause: "probeFailed", service, address }) as const),
    );
    return Findings.of([...findings]);
  }

  #clusterChanged(change: ClusterChange): void {
    if (change.kind === "clusterIps" || change.kind === "importLabels")
      this.#resolver?.enqueue([change.service]);
    if (change.kind === "namespace") this.#resolver?.enqueueAll();
  }

  #markSynced(cluster: ClusterId): void {
    if (this.#synced.has(cluster)) return;
    this.#synced.add(cluster);
    this.#kubernetes.controllers?.imports.enqueueAll();
  }

  #setExport(state: ServiceExportState): void {
    this.#store(state);
    this.#resolver?.enqueue([state.record.service]);
  }

  #store(state: ServiceExportState): void {
    const { service } = state.record;
    const byCluster = this.#known.get(service) ?? new Map<ClusterId, ServiceExportState>();
    byCluster.set(state.cluster, state);
    this.#known.set(service, byCluster);
  }

  #removeExport(cluster: ClusterId, service: ServiceName): void {
    if (this.#known.get(service)?.delete(cluster)) this.#resolver?.enqueue([service]);
  }
}
