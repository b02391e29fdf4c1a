import type { DnsServer } from "../../dns/server.ts";
import type { Gossip } from "../../gossip/driver.ts";
import type { KubeClient } from "../../kubernetes/client/client.ts";
import { type ClusterChange, watchClusterChanges } from "../../kubernetes/cluster-changes.ts";
import { readConnections } from "../../kubernetes/clusterset-member/member-connections.ts";
import type { ControllerManager } from "../../kubernetes/controller-manager.ts";
import { namespaceOf, type ServiceName } from "../../model/names.ts";
import { probeEndpoint } from "../../probe/probe-endpoint.ts";
import { Prober } from "../../probe/prober.ts";
import { servicesWithLostEndpoints } from "../../resolve/table/lost-endpoints.ts";
import type { Table } from "../../resolve/table/table.ts";
import { systemClock } from "../../runtime/clock.ts";
import { inSlices } from "../../runtime/event-loop.ts";
import { systemRandom } from "../../runtime/random.ts";
import { untilAborted } from "../../runtime/until-aborted.ts";
import { ImportReports } from "../../store/import-reports.ts";
import type { Store } from "../../store/store.ts";
import { ChangeRecorder } from "../../tracing/change-recorder.ts";
import type { SpanSender } from "../../tracing/span-sender.ts";
import { ImportGrants } from "../../trust/import-grants.ts";
import { maxServicesFor } from "../../trust/service-limits.ts";
import { listMembers } from "../facts/status-facts.ts";
import { WithdrawnImports } from "../facts/withdrawn-imports.ts";
import { logImports } from "../logging/import-log.ts";
import { ResolutionLog } from "../logging/resolution-log.ts";
import { type ResolvedChanges, Resolver } from "../resolver.ts";
import { ClusterIdClaim } from "./cluster-id-claim.ts";
import { createStore, watchHeap } from "./heap-watch.ts";
import { ImportReporter } from "./import-reporter.ts";
import { openNodeCheck } from "./node-checks.ts";
import {
  advertisedAddresses,
  type GossipSources,
  locationOf,
  openGossip,
  replicaAddresses,
} from "./open-gossip.ts";
import { openXds } from "./open-xds.ts";
import { checkAddresses, openPathCheck } from "./path-checks.ts";
import { guardProbes } from "./probe-guard.ts";
import { RestoredClusters } from "./restored-clusters.ts";
import { SyncedClusters } from "./synced-clusters.ts";

/** How long peers wait for this daemon to restart. They stop waiting earlier if the pods of this cluster stop responding. */
const RESTART_TIMEOUT_MS = 60_000;
/** Interval at which the round-trip time and lag of each peer are read. The ClusterSetMembers are updated less often. */
const MEMBERS_INTERVAL_MS = 5_000;
/** Maximum number of services that are named in one line of the debug log. */
const MAX_LOGGED = 20;

interface PipelineOptions extends GossipSources {
  readonly client: KubeClient;
  readonly dns: DnsServer;
  readonly spans: SpanSender | undefined;
}

/**
 * Connects the components through which a service passes. Records from the local cluster and from peers go to the store. The
 * resolver computes the imported services from them. DNS, the Kubernetes controllers and the prober use the imported services.
 */
export class Pipeline {
  readonly #options: PipelineOptions;
  readonly #store: Store;
  readonly #changes: ChangeRecorder;
  readonly #syncedClusters: SyncedClusters;
  readonly #clusterIdClaim: ClusterIdClaim;
  readonly #grants: ImportGrants;
  readonly #prober: Prober;
  readonly #resolutionLog: ResolutionLog;
  readonly #restored: RestoredClusters;
  readonly #resolver: Resolver;
  readonly #importReporter: ImportReporter;
  #isStopping = false;

  constructor(options: PipelineOptions) {
    this.#options = options;
    const { components, self, kubernetes } = options;
    const { log, shifts } = components;
    this.#store = createStore(self, kubernetes);
    this.#changes = new ChangeRecorder({ ...options, store: this.#store, clock: systemClock });
    this.#syncedClusters = new SyncedClusters(self, this.#store);
    this.#clusterIdClaim = new ClusterIdClaim(components, kubernetes);
    this.#grants = this.#createGrants();
    this.#prober = new Prober({
      self,
      clock: systemClock,
      random: systemRandom,
      probe: guardProbes(probeEndpoint, options.client, log),
      onChanged: (service) => this.#resolver.enqueue([service]),
    });
    this.#resolutionLog = new ResolutionLog({
      groupedLog: kubernetes.groupedLog,
      clock: systemClock,
      shifts,
      events: kubernetes.events,
      limiter: kubernetes.limiter,
    });
    this.#restored = new RestoredClusters(kubernetes, this.#store, this.#syncedClusters, log);
    this.#resolver = this.#createResolver();
    components.withdrawnImports = new WithdrawnImports(options.dns, systemClock, components);
    this.#importReporter = new ImportReporter({
      ...options,
      clock: systemClock,
      store: this.#store,
      grants: this.#grants,
      resolver: this.#resolver,
    });
    components.changes = this.#changes;
    components.grants = this.#grants;
    components.prober = this.#prober;
    components.resolver = this.#resolver;
    watchClusterChanges(kubernetes, (change) => this.#onClusterChange(change));
  }

  get #gossip(): Gossip | undefined {
    return this.#options.components.gossip;
  }

  get #controllers(): ControllerManager | undefined {
    return this.#options.kubernetes.controllers;
  }

  /**
   * Starts in three steps:
   * 1. DNS answers with the services that are restored from the Kubernetes API.
   * 2. The daemon connects to its peers.
   * 3. Once the cluster id is confirmed, this cluster's exports are published, and the leader writes to the Kubernetes API.
   */
  async start(stack: AsyncDisposableStack): Promise<void> {
    const { components, client, kubernetes, dns, replica } = this.#options;
    const { log, signal } = components;
    stack.use(watchHeap(this.#store));
    stack.use(this.#changes);
    stack.use(this.#prober);
    stack.use(this.#resolutionLog);
    stack.use(this.#resolver);
    stack.use(this.#importReporter);
    // Before the pod is ready, because peers check the ready pods, and before the first services are resolved.
    await openPathCheck(this.#options, stack, () => this.#onMembersChanged());
    dns.onServed((service) => this.#changes.step(service, "dns"));
    this.#store.onChanged(() => this.#onRecordsChanged());
    this.#store.onBacklog(() => void this.#indexBacklog());
    this.#onRecordsChanged();
    await this.#resolver.settled();
    await components.outside?.markSynced();
    await openXds(components, this.#options.self, this.#resolver, stack);
    await dns.markSynced();
    log.info(
      { services: this.#resolver.table.size },
      "DNS ready: imported services restored from the Kubernetes API",
    );
    // Load the CAs of the ClusterSetMembers first: gossip needs them to verify restored signatures and the first peers.
    await this.#applyMemberConnections();
    const parts = {
      store: this.#store,
      restoredMembers: this.#restored.members,
      clusterIdClaim: this.#clusterIdClaim,
    };
    this.#watchGossip(await openGossip({ ...this.#options, ...parts }, stack), stack);
    void this.#applyMemberConnections();
    this.#onMembersChanged();
    await this.#resolver.settled(); // The leader must write imports that reflect the current peer states.
    stack.use(replica.join(client, log, () => this.#onRoleChanged()));
    this.#clusterIdClaim.check();
    await Promise.race([this.#clusterIdClaim.confirmed, untilAborted(signal)]);
    if (signal.aborted) return;
    stack.use(
      kubernetes.begin({
        store: this.#store,
        resolver: this.#resolver,
        syncedClusters: this.#syncedClusters,
        importReports: new ImportReports(this.#store),
        changes: this.#changes,
        onImportErrorChanged: (service) => this.#importReporter.servicesChanged([service]),
        onExportsComplete: () => this.#onExportsComplete(),
      }),
    );
    openNodeCheck(this.#options, stack);
    this.#updateMemberObjects();
  }

  /** Stops writing, announces a restart to the peers, and leaves DNS running for the lame-duck period. */
  async stop(): Promise<void> {
    const { config } = this.#options.components;
    this.#isStopping = true;
    const stopped = this.#stopWriting();
    this.#gossip?.announceRestart(RESTART_TIMEOUT_MS);
    await Promise.all([stopped, systemClock.sleep(config.lameduckSeconds * 1_000)]);
  }

  /** Releases the Lease after the last write, so that the next leader does not write at the same time. */
  async #stopWriting(): Promise<void> {
    await this.#controllers?.[Symbol.asyncDispose]();
    await this.#options.replica.release();
  }

  #onClusterChange(change: ClusterChange): void {
    switch (change.kind) {
      case "clusterIps":
        this.#logStage([change.service], "ClusterSet IPs changed");
        this.#resolver.enqueue([change.service]);
        break;
      case "importLabels":
        this.#resolver.enqueue([change.service]);
        break;
      case "failover":
      case "namespace":
        this.#enqueueNamespace(change.namespace);
        break;
      case "ownAddresses":
        // The resolver refuses imported endpoints that have an address of this cluster. These addresses have changed.
        if (change.addresses === undefined) this.#resolver.enqueueAll();
        else this.#resolver.enqueueWithAddress(change.addresses);
        break;
      case "policy":
        this.#restored.policyChanged(change.cluster);
        void this.#applyMemberConnections();
        this.#grants.changed();
        this.#gossip?.handle({ kind: "policy", cluster: change.cluster });
        this.#resolver.memberPoliciesChanged();
        this.#importReporter.schedule();
        break;
      case "forgotten":
        this.#syncedClusters.forget(change.cluster);
        this.#changes.propagation.forget(change.cluster);
        this.#gossip?.handle({ kind: "forget", cluster: change.cluster });
        break;
      case "replicas":
        this.#gossip?.handle({ kind: "replicaAddresses", addresses: replicaAddresses(this.#options) });
        this.#publishAddresses();
        break;
    }
  }

  #enqueueNamespace(namespace: string): void {
    const services = [...this.#store.services()];
    this.#resolver.enqueue(services.filter((service) => namespaceOf(service) === namespace));
  }

  /** Applies the CAs and addresses in the ClusterSetMembers. The promise resolves when the CAs are in use. */
  async #applyMemberConnections(): Promise<void> {
    const { self, credentials, kubernetes } = this.#options;
    const { trustBundles, addresses } = readConnections(kubernetes.retained.members.values(), self);
    const trusted = credentials.setMemberBundles(trustBundles);
    this.#gossip?.handle({ kind: "memberAddresses", members: addresses });
    await trusted;
  }

  #onExportsComplete(): void {
    this.#syncedClusters.ownComplete();
    this.#gossip?.handle({ kind: "complete" });
    this.#controllers?.imports.enqueueAll();
    this.#importReporter.schedule();
  }

  #onRecordsChanged(): void {
    const changed = this.#store.takeChanged();
    this.#logStage(changed, "records changed");
    this.#resolver.enqueue(changed);
    this.#importReporter.schedule();
  }

  async #indexBacklog(): Promise<void> {
    await inSlices((untilMs) => this.#store.indexMore(() => performance.now() >= untilMs));
    this.#onMembersChanged(); // A cluster counts as synced only after the store has indexed its records.
  }

  #onResolved(changes: ResolvedChanges, before: Table): void {
    const { kubernetes, dns } = this.#options;
    this.#changes.resolved(changes.keys());
    dns.update(changes);
    this.#options.components.xds?.servicesChanged(changes.keys());
    this.#options.components.outside?.update(changes);
    this.#options.components.withdrawnImports?.update(changes, before);
    this.#logStage(changes.keys(), "services resolved");
    const priorities = Array.from(
      servicesWithLostEndpoints(changes, before),
      (service) => [service, dns.wasQueried(service) ? "critical" : "urgent"] as const,
    );
    this.#controllers?.servicesResolved([...changes.keys()], new Map(priorities));
    for (const [service, after] of changes) this.#prober.update(service, before.get(service), after);
    this.#resolutionLog.record(changes, before);
    this.#importReporter.servicesChanged(changes.keys());
    // Before gossip starts, the changes are services restored from the API, not new imports.
    if (this.#gossip !== undefined) logImports(kubernetes.groupedLog, changes, before);
  }

  #publishAddresses(): void {
    const addresses = advertisedAddresses(this.#options);
    this.#gossip?.handle({ kind: "ownAddresses", addresses, checkAddresses: checkAddresses(this.#options) });
  }

  #onRoleChanged(): void {
    delete this.#options.components.claimProblem; // The error belongs to the previous leader term.
    this.#gossip?.handle({ kind: "role" });
    this.#controllers?.leaderChanged();
    this.#importReporter.schedule();
    this.#updateMemberObjects();
  }

  #onMembersChanged(): void {
    const gossip = this.#gossip;
    if (gossip === undefined || this.#isStopping) return; // While the daemon stops, disconnected peers have not failed.
    const members = gossip.view.members();
    this.#options.components.pathCheck?.membersChanged(members); // First, because the resolver reads its evidence.
    this.#resolver.membersChanged(members, gossip.view.isIsolated);
    this.#resolver.enqueue(this.#grants.takeFreed());
    this.#importReporter.membersChanged(members);
    if (this.#syncedClusters.update(members, systemClock.now())) this.#controllers?.imports.enqueueAll();
    void this.#options.components.outside?.membersChanged(members, this.#syncedClusters);
    this.#updateMemberObjects();
  }

  #updateMemberObjects(): void {
    const { components, credentials, replica } = this.#options;
    const { ownBundle } = credentials.current;
    const isIsolated = this.#gossip?.view.isIsolated ?? false;
    this.#controllers?.membersChanged(
      listMembers(components).map((member) =>
        member.self
          ? { ...replica.describe(member), isIsolated, ...(ownBundle && { trustBundle: ownBundle }) }
          : member,
      ),
    );
  }

  #createGrants(): ImportGrants {
    const { components, self, kubernetes, replica } = this.#options;
    return new ImportGrants({
      self,
      ownNamespace: replica.namespace,
      configured: components.config.grants,
      memberGrantsOf: (cluster) => kubernetes.policyOf(cluster).grants,
      localOwnerOf: (address) => kubernetes.local.ownerOf(address),
      refused: (cluster, reason, message) => this.#gossip?.refused(cluster, reason, message),
      defaultMaxServices: () => maxServicesFor(kubernetes.local.serviceAddressCount),
      isImported: (service) => kubernetes.isImported(service),
      namespaceExists: (namespace) => kubernetes.namespaceExists(namespace),
    });
  }

  #createResolver(): Resolver {
    const { components, self, kubernetes } = this.#options;
    const { default: defaultRules, expireAfterSeconds } = components.config.failover;
    const own = { cluster: self, verdict: "connected", sinceMs: 0, ...locationOf(this.#options) } as const;
    return new Resolver({
      self,
      restored: [...this.#restored.facts, own],
      clock: systemClock,
      expireAfterMs: expireAfterSeconds * 1_000,
      ...(defaultRules !== undefined && { defaultRules }),
      store: this.#store,
      grants: this.#grants,
      kubernetes,
      prober: this.#prober,
      ...(components.outside && { outside: components.outside }),
      pathEvidenceOf: (cluster) => components.pathCheck?.evidenceOf(cluster),
      onResolved: (changes, before) => this.#onResolved(changes, before),
    });
  }

  #watchGossip(gossip: Gossip, stack: AsyncDisposableStack): void {
    gossip.onMembersChanged(() => this.#onMembersChanged());
    gossip.onAcknowledged((peer, version) =>
      this.#changes.propagation.acknowledged(peer, version, systemClock.now()),
    );
    gossip.onSigned((services, connected) => {
      this.#changes.signed(services, connected);
      this.#logStage(services, "records signed");
      this.#controllers?.exportStatus.recordsSigned();
    });
    const timer = setInterval(() => {
      this.#publishAddresses();
      const missed = this.#options.components.withdrawnImports?.inUse() ?? [];
      gossip.handle({ kind: "missedServices", services: missed.map(({ service }) => service) });
      this.#onMembersChanged();
    }, MEMBERS_INTERVAL_MS);
    stack.defer(() => clearInterval(timer));
  }

  /** Writes a debug line that names the services and the stage of the pipeline that their changes have reached. */
  #logStage(services: Iterable<ServiceName>, stage: string): void {
    const { log } = this.#options.components;
    if (log.isLevelEnabled("debug")) log.debug({ services: [...services].slice(0, MAX_LOGGED) }, stage);
  }
}
