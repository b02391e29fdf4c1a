import type { DnsServer } from "../../dns/server.ts";
import type { Gossip } from "../../gossip/driver.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import type { NodeCheck } from "../../health/own-nodes.ts";
import { type ClusterChange, watchClusterChanges } from "../../kubernetes/cluster-changes.ts";
import { readConnections } from "../../kubernetes/clusterset-member/member-connections.ts";
import type { ControllerManager } from "../../kubernetes/controller-manager.ts";
import { type MemberView, withoutPast } from "../../model/member.ts";
import { type ClusterId, namespaceOf, type ServiceName } from "../../model/names.ts";
import { notChecked, type PathView } from "../../model/path.ts";
import type { Shift } from "../../resolve/report/traffic-shift.ts";
import { servicesWithLostEndpoints } from "../../resolve/table/lost-endpoints.ts";
import type { Table } from "../../resolve/table/table.ts";
import { systemClock } from "../../runtime/clock.ts";
import { inSlices } from "../../runtime/event-loop.ts";
import { untilAborted } from "../../runtime/until-aborted.ts";
import { ImportReports } from "../../store/import-reports.ts";
import type { Store } from "../../store/store.ts";
import { ChangeRecorder } from "../../tracing/change-recorder.ts";
import type { SpanSender } from "../../tracing/span-sender.ts";
import type { ImportGrants } from "../../trust/import-grants.ts";
import type { XdsServer } from "../../xds/server.ts";
import type { ClusterContext } from "../context.ts";
import { WithdrawnImports } from "../facts/withdrawn-imports.ts";
import { logImports } from "../logging/import-log.ts";
import { ResolutionLog } from "../logging/resolution-log.ts";
import type { OutsideZone } from "../outside-zone.ts";
import { type ResolvedChanges, Resolver } from "../resolver.ts";
import { ClusterIdClaim } from "./cluster-id-claim.ts";
import { createGrants, withGrants } from "./grants.ts";
import { type HealthChecks, openHealthChecks } from "./health-checks.ts";
import { createStore, watchHeap } from "./heap-watch.ts";
import { ImportReporter } from "./import-reporter.ts";
import { openNodeCheck } from "./node-checks.ts";
import {
  advertisedAddresses,
  locationOf,
  openGossip,
  openGossipServer,
  replicaAddresses,
} from "./open-gossip.ts";
import { openXds } from "./open-xds.ts";
import { RestoredClusters } from "./restored-clusters.ts";
import { SyncedClusters } from "./synced-clusters.ts";
import { TermExchange } from "./term-exchange.ts";
import { readTranslations, withTranslatedDaemons } from "./translations.ts";

/** How long peers wait for this daemon to restart. They stop waiting earlier if the pods of this cluster stop responding. */
const RESTART_TIMEOUT_MS = 60_000;
/** Interval at which the round-trip time and lag of each peer are read. The ClusterSetMembers are updated less often. */
const MEMBERS_INTERVAL_MS = 5_000;
/** Maximum number of services that are named in one line of the debug log. */
const MAX_LOGGED = 20;

export interface NameServers {
  readonly dns: DnsServer;
  /** Undefined without `outside.listen`. */
  readonly outside: OutsideZone | undefined;
}

interface PipelineOptions extends ClusterContext, NameServers {
  readonly spans: SpanSender | undefined;
}

/**
 * Connects the components through which a service passes. Records from the local cluster and from peers go to the store. The
 * resolver computes the imported services from them. DNS, the Kubernetes controllers and the health check use the imported services.
 */
export class Pipeline {
  readonly changes: ChangeRecorder;
  readonly clusterIdClaim: ClusterIdClaim;
  readonly grants: ImportGrants;
  readonly resolver: Resolver;
  readonly withdrawnImports: WithdrawnImports;
  /** How often traffic has moved, for the metrics. */
  readonly shifts = new Map<Shift["direction"], number>();
  readonly #options: PipelineOptions;
  readonly #store: Store;
  readonly #syncedClusters: SyncedClusters;
  readonly #resolutionLog: ResolutionLog;
  readonly #restored: RestoredClusters;
  readonly #importReporter: ImportReporter;
  readonly #terms: TermExchange;
  // `start` opens these parts in this order. Events can arrive before it has finished.
  health: HealthChecks | undefined;
  /** Stays undefined if xDS is off. */
  xds: XdsServer | undefined;
  gossip: Gossip | undefined;
  gossipServer: GrpcServer | undefined;
  /** Stays undefined if the check is off. */
  nodeCheck: NodeCheck | undefined;
  #isStopping = false;

  constructor(options: PipelineOptions) {
    this.#options = options;
    const { self, kubernetes, log } = options;
    this.#store = createStore(self, kubernetes);
    this.changes = new ChangeRecorder({ ...options, store: this.#store, clock: systemClock });
    this.#syncedClusters = new SyncedClusters(self, this.#store);
    this.clusterIdClaim = new ClusterIdClaim(options);
    this.grants = createGrants(options, (...refusal) => this.gossip?.refused(...refusal));
    this.grants.translations = readTranslations(kubernetes);
    this.#resolutionLog = new ResolutionLog({
      groupedLog: kubernetes.groupedLog,
      clock: systemClock,
      shifts: this.shifts,
      events: kubernetes.events,
      limiter: kubernetes.limiter,
    });
    this.#restored = new RestoredClusters(
      kubernetes,
      this.#store,
      this.#syncedClusters,
      this.grants.translations,
      log,
    );
    const [store, syncedClusters] = [this.#store, this.#syncedClusters];
    this.#terms = new TermExchange({
      clock: systemClock,
      kubernetes,
      store,
      grants: this.grants,
      syncedClusters,
    });
    this.resolver = this.#createResolver();
    this.withdrawnImports = new WithdrawnImports(
      options.dns,
      systemClock,
      (service) => this.xds?.isRequested(service) ?? false,
    );
    this.#importReporter = new ImportReporter({
      ...options,
      clock: systemClock,
      store: this.#store,
      grants: this.grants,
      resolver: this.resolver,
    });
    watchClusterChanges(kubernetes, (change) => this.#onClusterChange(change));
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
    const { client, kubernetes, dns, outside, replica, log, signal } = this.#options;
    stack.use(watchHeap(this.#store));
    stack.use(this.changes);
    stack.use(this.#resolutionLog);
    stack.use(this.resolver);
    stack.use(this.#importReporter);
    stack.use(this.#terms);
    // The health check starts first. Peers check this pod as soon as it is ready, and the resolver needs the stored results.
    const health = await openHealthChecks(
      {
        ...this.#options,
        grants: this.grants,
        resolver: this.resolver,
        lastHeardMs: (cluster) =>
          this.gossip?.view.members().find((each) => each.cluster === cluster)?.lastHeardMs,
        onPeerChanged: () => this.#onMembersChanged(),
      },
      stack,
    );
    this.health = health;
    dns.onServed((service) => this.changes.step(service, "dns"));
    this.#store.onChanged(() => this.#onRecordsChanged());
    this.#store.onBacklog(() => void this.#indexBacklog());
    this.#onRecordsChanged();
    await this.resolver.settled();
    await outside?.markSynced();
    this.xds = stack.use(await openXds(this.#options, this.resolver));
    await dns.markSynced();
    log.info(
      { services: this.resolver.table.size },
      "DNS ready: imported services restored from the Kubernetes API",
    );
    // Load the CAs of the ClusterSetMembers first: gossip needs them to verify restored signatures and the first peers.
    await this.#applyMemberConnections();
    await this.#openGossip(health, stack);
    void this.#applyMemberConnections();
    this.#onMembersChanged();
    await this.resolver.settled(); // The leader must write imports that reflect the current peer states.
    stack.use(replica.join(client, log, () => this.#onRoleChanged()));
    this.clusterIdClaim.check();
    await Promise.race([this.clusterIdClaim.confirmed, untilAborted(signal)]);
    if (signal.aborted) return;
    const controllers = stack.use(
      kubernetes.begin({
        store: this.#store,
        resolver: this.resolver,
        syncedClusters: this.#syncedClusters,
        importReports: new ImportReports(this.#store),
        changes: this.changes,
        onImportErrorChanged: (service) => this.#importReporter.servicesChanged([service]),
        onExportsComplete: () => this.#onExportsComplete(),
      }),
    );
    this.nodeCheck = stack.use(openNodeCheck(this.#options, controllers.exports.nodes, health.handshakes));
    this.#updateMemberObjects();
  }

  /** Stops writing, announces a restart to the peers, and leaves DNS running for the lame-duck period. */
  async stop(): Promise<void> {
    const { config } = this.#options;
    this.#isStopping = true;
    const stopped = this.#stopWriting();
    this.gossip?.announceRestart(RESTART_TIMEOUT_MS);
    await Promise.all([stopped, systemClock.sleep(config.lameduckSeconds * 1_000)]);
  }

  /** Lists all known clusters, this cluster first. Each entry includes the exports that this cluster refuses to import. */
  members(): readonly MemberView[] {
    return (this.gossip?.view.members() ?? []).map((member) =>
      withoutPast({
        ...withGrants(member, this.grants),
        ...(!member.self && { path: this.pathTo(member.cluster), ...this.#healthToStore(member.cluster) }),
      }),
    );
  }

  #healthToStore(cluster: ClusterId): Pick<MemberView, "health"> {
    const health = this.health?.check.toStore(cluster);
    return health === undefined ? {} : { health };
  }

  pathTo(cluster: ClusterId): PathView {
    return this.health?.pathTo(cluster) ?? notChecked("The daemon is starting");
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
        this.resolver.enqueue([change.service]);
        break;
      case "importLabels":
      case "term":
        this.resolver.enqueue([change.service]);
        break;
      case "failover":
      case "namespace":
        this.#enqueueNamespace(change.namespace);
        break;
      case "ownAddresses":
        // The resolver refuses imported endpoints that have an address of this cluster. These addresses have changed.
        this.#updateTranslations();
        if (change.addresses === undefined) this.resolver.enqueueAll();
        else this.resolver.enqueueWithAddress(change.addresses);
        break;
      case "policy":
        this.#restored.policyChanged(change.cluster);
        void this.#applyMemberConnections();
        this.grants.changed();
        this.gossip?.handle({ kind: "policy", cluster: change.cluster });
        this.resolver.memberPoliciesChanged();
        this.#importReporter.schedule();
        this.#updateTranslations();
        break;
      case "forgotten":
        this.#syncedClusters.forget(change.cluster);
        this.changes.propagation.forget(change.cluster);
        this.gossip?.handle({ kind: "forget", cluster: change.cluster });
        break;
      case "replicas":
        this.gossip?.handle({ kind: "replicaAddresses", addresses: replicaAddresses(this.#options) });
        this.#publishAddresses();
        break;
    }
  }

  #updateTranslations(): void {
    const translations = readTranslations(this.#options.kubernetes);
    if (translations.key === this.grants.translations.key) return;
    this.grants.translations = translations;
    this.resolver.enqueueAll();
    this.#onMembersChanged();
  }

  #enqueueNamespace(namespace: string): void {
    const services = [...this.#store.services()];
    this.resolver.enqueue(services.filter((service) => namespaceOf(service) === namespace));
  }

  /** Applies the CAs and addresses in the ClusterSetMembers. The promise resolves when the CAs are in use. */
  async #applyMemberConnections(): Promise<void> {
    const { self, credentials, kubernetes } = this.#options;
    const { trustBundles, addresses } = readConnections(kubernetes.retained.members.values(), self);
    const trusted = credentials.setMemberBundles(trustBundles);
    this.gossip?.handle({ kind: "memberAddresses", members: addresses });
    await trusted;
  }

  #onExportsComplete(): void {
    this.#syncedClusters.ownComplete();
    this.gossip?.handle({ kind: "complete" });
    this.#controllers?.imports.enqueueAll();
    this.#importReporter.schedule();
    this.#onMembersChanged(); // This cluster has synced now, for which a first term waits.
  }

  #onRecordsChanged(): void {
    const changed = this.#store.takeChanged();
    this.#logStage(changed, "records changed");
    this.resolver.enqueue(changed);
    this.#importReporter.schedule();
  }

  async #indexBacklog(): Promise<void> {
    await inSlices((untilMs) => this.#store.indexMore(() => performance.now() >= untilMs));
    this.#onMembersChanged(); // A cluster counts as synced only after the store has indexed its records.
  }

  #onResolved(changes: ResolvedChanges, before: Table): void {
    const { kubernetes, dns, outside } = this.#options;
    this.changes.resolved(changes.keys());
    dns.update(changes);
    this.xds?.servicesChanged(changes.keys());
    outside?.update(changes);
    this.withdrawnImports.update(changes, before);
    this.#logStage(changes.keys(), "services resolved");
    const priorities = Array.from(
      servicesWithLostEndpoints(changes, before),
      (service) => [service, dns.wasQueried(service) ? "critical" : "urgent"] as const,
    );
    this.#controllers?.servicesResolved([...changes.keys()], new Map(priorities));
    this.#resolutionLog.record(changes, before);
    this.#importReporter.servicesChanged(changes.keys());
    // Before gossip starts, the changes are services restored from the API, not new imports.
    if (this.gossip !== undefined) logImports(kubernetes.groupedLog, changes, before);
  }

  #publishAddresses(): void {
    const addresses = advertisedAddresses(this.#options);
    this.gossip?.handle({
      kind: "ownAddresses",
      addresses,
      checkAddresses: this.health?.addresses() ?? [],
    });
  }

  #onRoleChanged(): void {
    this.clusterIdClaim.roleChanged();
    this.gossip?.handle({ kind: "role" });
    this.#controllers?.leaderChanged();
    this.#importReporter.schedule();
    this.#updateMemberObjects();
  }

  #onMembersChanged(): void {
    const gossip = this.gossip;
    if (gossip === undefined || this.#isStopping) return; // While the daemon stops, disconnected peers have not failed.
    const members = gossip.view.members();
    // The health check is first, because the resolver reads its evidence.
    this.health?.check.membersChanged(
      members.map((each) => withTranslatedDaemons(each, this.grants.translations)),
    );
    this.resolver.membersChanged(members, gossip.view.isIsolated);
    this.resolver.enqueue(this.grants.takeFreed());
    this.#importReporter.membersChanged(members);
    if (this.#syncedClusters.update(members, systemClock.now())) this.#controllers?.imports.enqueueAll();
    this.resolver.enqueue(this.#terms.membersChanged(members));
    void this.#options.outside?.membersChanged(members, this.#syncedClusters, this.resolver);
    this.#updateMemberObjects();
  }

  #updateMemberObjects(): void {
    const { credentials, replica } = this.#options;
    const { ownBundle } = credentials.current;
    const isIsolated = this.gossip?.view.isIsolated ?? false;
    this.#controllers?.membersChanged(
      this.members().map((member) =>
        member.self
          ? { ...replica.describe(member), isIsolated, ...(ownBundle && { trustBundle: ownBundle }) }
          : member,
      ),
    );
  }

  #createResolver(): Resolver {
    const { config, self, kubernetes, replica, outside } = this.#options;
    const { default: defaultRules, expireAfterSeconds } = config.failover;
    const own = { cluster: self, verdict: "connected", sinceMs: 0, ...locationOf(this.#options) } as const;
    return new Resolver({
      self,
      restored: [...this.#restored.facts, own],
      clock: systemClock,
      expireAfterMs: expireAfterSeconds * 1_000,
      ...(defaultRules !== undefined && { defaultRules }),
      store: this.#store,
      grants: this.grants,
      kubernetes,
      terms: this.#terms,
      health: () => this.health?.check,
      ...(outside && { outside: outside.resolverFor(replica.namespace, this.grants) }),
      onResolved: (changes, before) => this.#onResolved(changes, before),
    });
  }

  async #openGossip(health: HealthChecks, stack: AsyncDisposableStack): Promise<void> {
    const parts = {
      store: this.#store,
      restoredMembers: this.#restored.members,
      clusterIdClaim: this.clusterIdClaim,
      checkAddresses: health.addresses(),
    };
    const gossip = openGossip({ ...this.#options, ...parts }, stack);
    this.gossip = gossip; // Changes of members and policies must reach gossip while the server starts.
    this.gossipServer = stack.use(await openGossipServer(this.#options, gossip));
    stack.use(gossip);
    gossip.onMembersChanged(() => this.#onMembersChanged());
    gossip.onAcknowledged((peer, version) =>
      this.changes.propagation.acknowledged(peer, version, systemClock.now()),
    );
    gossip.onSigned((services, connected) => {
      this.changes.signed(services, connected);
      this.#logStage(services, "records signed");
      this.#controllers?.exportStatus.recordsSigned();
    });
    const timer = setInterval(() => {
      this.#publishAddresses();
      const missed = this.withdrawnImports.inUse();
      gossip.handle({ kind: "missedServices", services: missed.map(({ service }) => service) });
      this.#onMembersChanged();
    }, MEMBERS_INTERVAL_MS);
    stack.defer(() => clearInterval(timer));
  }

  /** Writes a debug line that names the services and the stage of the pipeline that their changes have reached. */
  #logStage(services: Iterable<ServiceName>, stage: string): void {
    const { log } = this.#options;
    if (log.isLevelEnabled("debug")) log.debug({ services: [...services].slice(0, MAX_LOGGED) }, stage);
  }
}
