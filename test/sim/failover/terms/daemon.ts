import { planPromotion } from "../../../../src/cli/drills/promotion-plan.ts";
import { SyncedClusters } from "../../../../src/daemon/pipeline/synced-clusters.ts";
import { TermExchange } from "../../../../src/daemon/pipeline/term-exchange.ts";
import { Resolver } from "../../../../src/daemon/resolver.ts";
import { VERSION } from "../../../../src/daemon/version.ts";
import type { KubeClient } from "../../../../src/kubernetes/client/client.ts";
import { watchClusterChanges } from "../../../../src/kubernetes/cluster-changes.ts";
import { Kubernetes } from "../../../../src/kubernetes/kubernetes.ts";
import type { FailoverPolicy } from "../../../../src/model/failover.ts";
import type { MemberRecord, MemberView } from "../../../../src/model/member.ts";
import type { ClusterId, ServiceName } from "../../../../src/model/names.ts";
import type { ServiceExportState } from "../../../../src/model/record.ts";
import type { ClusterWarning } from "../../../../src/problems/facts.ts";
import { resolveOutside } from "../../../../src/resolve/outside.ts";
import { type Explanation, explain } from "../../../../src/resolve/report/explain.ts";
import type { Table } from "../../../../src/resolve/table/table.ts";
import type { Clock } from "../../../../src/runtime/clock.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { HashTree, logRecord } from "../../../../src/store/hash-tree.ts";
import { Store } from "../../../../src/store/store.ts";
import type { WireRecord } from "../../../../src/wire/frames.ts";
import type { VerifiedHead } from "../../../../src/wire/heads.ts";
import { silentLog } from "../../../support/silent-log.ts";
import { CLUSTERSET_ZONE, OUTSIDE_ZONE } from "../daemon.ts";

const OUTSIDE_RULES = { zone: OUTSIDE_ZONE, isNamespaceServed: () => true, whyRefused: () => undefined };
/** The in-memory API server sends no bookmarks, so watches must not time out. */
const QUIET_MS = 60 * 86_400_000;
const FIRST = { epoch: 1n, seq: 1n };

/** The encoded records of a cluster. Daemons of different versions can exchange them. */
export interface Log {
  readonly member: MemberRecord;
  readonly records: readonly WireRecord[];
}

export interface TermDaemonOptions {
  readonly member: MemberRecord;
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly expireAfterMs: number;
  readonly policies: readonly FailoverPolicy[];
}

/** What `promote --force` would do to the exports. The value undefined removes the annotation. */
export interface Annotations {
  readonly term: number;
  readonly holder: string;
  readonly value: string | undefined;
  readonly consenting: string | undefined;
  readonly standbys: readonly string[];
}

/**
 * A daemon without sockets and health check: the store, the resolver and the Kubernetes controllers, connected as in
 * src/daemon/pipeline/pipeline.ts. The test carries the logs between clusters.
 */
export class TermDaemon implements AsyncDisposable {
  readonly #options: TermDaemonOptions;
  readonly #kubernetes: Kubernetes;
  readonly #store: Store;
  readonly #synced: SyncedClusters;
  readonly #received = new Map<ClusterId, Log>();
  #terms: TermExchange | undefined;
  #resolver: Resolver | undefined;
  #log: Log | undefined;

  constructor(options: TermDaemonOptions) {
    const { member, client, clock, random } = options;
    this.#options = options;
    this.#store = new Store(member.cluster);
    this.#synced = new SyncedClusters(member.cluster, this.#store);
    this.#kubernetes = new Kubernetes({
      cluster: member.cluster,
      region: member.region,
      client,
      clock,
      random,
      log: silentLog,
      isLeader: () => true,
      serviceEntryZone: CLUSTERSET_ZONE,
      dataPlane: "auto",
      watchLimits: { idleMs: QUIET_MS },
    });
    watchClusterChanges(this.#kubernetes, (change) => {
      if ("service" in change) this.#resolver?.enqueue([change.service]);
      else this.#resolver?.memberPoliciesChanged();
    });
  }

  /** Starts with the records that are restored from the API server. They are used until the clusters have synced. */
  async begin(): Promise<void> {
    const [kubernetes, store, syncedClusters] = [this.#kubernetes, this.#store, this.#synced];
    const { member, clock } = this.#options;
    await kubernetes.synced();
    for (const [cluster, states] of kubernetes.takeRestoredRecords().states) store.restore(cluster, states);
    store.setMember(member);
    const grants = { isNamespaceGranted: () => true };
    this.#terms = new TermExchange({ clock, kubernetes, store, grants, syncedClusters });
    const resolver = this.#newResolver(this.#terms);
    this.#resolver = resolver;
    store.onChanged(() => resolver.enqueue(store.takeChanged()));
    resolver.enqueue(store.takeChanged());
    await resolver.settled();
    kubernetes.begin({
      store,
      resolver,
      syncedClusters,
      importReports: { of: () => undefined },
      onExportsComplete: () => {
        syncedClusters.ownComplete();
        store.ownComplete();
        kubernetes.controllers?.imports.enqueueAll();
      },
    });
  }

  get table(): Table | undefined {
    return this.#resolver?.table;
  }

  get warnings(): readonly ClusterWarning[] {
    return this.#kubernetes.warnings();
  }

  /** Returns the same object until a record changes. */
  get log(): Log {
    if (this.#log === undefined || this.#store.hasUnflushed) {
      this.#log = flush(this.#store, this.#options.member);
      this.#kubernetes.controllers?.exportStatus.recordsSigned();
    }
    return this.#log;
  }

  receive(log: Log): void {
    const { member, records } = log;
    if (this.#received.get(member.cluster) === log) return;
    this.#received.set(member.cluster, log);
    const tree = HashTree.empty.with(records.map((record) => logRecord(record, FIRST)));
    this.#store.accept(member.cluster, { head: headOf(member), tree, floor: FIRST });
  }

  /** @param views without records, which the daemon has only from the logs that it has received */
  setMembers(views: readonly MemberView[], isIsolated: boolean): void {
    const { member: own, clock } = this.#options;
    const members = views.map((view) => {
      const record = view.self ? own : this.#store.memberRecordOf(view.cluster);
      return record === undefined ? view : { ...view, record };
    });
    for (const { cluster, verdict } of members) this.#store.hide(cluster, verdict === "revoked");
    this.#resolver?.membersChanged(members, isIsolated);
    if (this.#synced.update(members, clock.now())) this.#kubernetes.controllers?.imports.enqueueAll();
    this.#resolver?.enqueue(this.#terms?.membersChanged(members) ?? []);
    this.#kubernetes.controllers?.membersChanged(members);
  }

  async settled(): Promise<void> {
    await this.#resolver?.settled();
  }

  explain(service: ServiceName): Explanation | undefined {
    const imported = this.table?.get(service);
    return imported && explain(imported, { termProgress: this.#kubernetes.termProgress(imported) });
  }

  /** @throws DaemonError if the command refuses to run with these contexts */
  static plan(
    service: ServiceName,
    to: ClusterId | undefined,
    contexts: ReadonlyMap<ClusterId, Explanation | undefined>,
  ): Annotations {
    const sites = Array.from(contexts, ([id, explanation]) => {
      return {
        context: id,
        id,
        version: VERSION,
        followsTerms: true,
        peers: [],
        explanation,
        forecast: undefined,
      };
    });
    const { term, holder, annotation, consenting, standbys } = planPromotion(service, to, sites);
    return {
      term,
      holder: holder.id,
      value: annotation,
      consenting: consenting?.id,
      standbys: standbys.map(({ id }) => id),
    };
  }

  /** The log of a member that has no daemon. */
  static logOf(member: MemberRecord, exports: readonly ServiceExportState[]): Log {
    const store = new Store(member.cluster);
    store.setMember(member);
    for (const state of exports) store.publish(state);
    return flush(store, member);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#terms?.[Symbol.dispose]();
    this.#resolver?.[Symbol.dispose]();
    await this.#kubernetes[Symbol.asyncDispose]();
  }

  #newResolver(terms: TermExchange): Resolver {
    const { member, clock, expireAfterMs, policies } = this.#options;
    const kubernetes = this.#kubernetes;
    const others = kubernetes.restoredMembers().filter(({ cluster }) => cluster !== member.cluster);
    return new Resolver({
      self: member.cluster,
      restored: [...others, { ...member, verdict: "connected", sinceMs: 0 }],
      clock,
      expireAfterMs,
      store: this.#store,
      kubernetes: {
        policyOf: (cluster) => kubernetes.policyOf(cluster),
        failoverIn: () => policies,
        labelsOf: () => ({}),
        clusterIpsOf: (service) => kubernetes.clusterIpsOf(service),
        familiesInUse: (service) => kubernetes.familiesInUse(service),
        namespaceExists: (namespace) => kubernetes.namespaceExists(namespace),
      },
      terms,
      outside: { resolve: (input, exported) => resolveOutside(input, exported, OUTSIDE_RULES) },
      onResolved: (changes) => kubernetes.controllers?.servicesResolved([...changes.keys()], new Map()),
    });
  }
}

function flush(store: Store, member: MemberRecord): Log {
  store.flushOwn(FIRST, () => headOf(member));
  const changes = store.logOf(member.cluster)!.tree.changesSince(HashTree.empty);
  return { member, records: changes.flatMap(({ after }) => after ?? []) };
}

/** The store reads only these fields. Gossip would have verified the others. */
function headOf({ instanceUid }: MemberRecord): VerifiedHead {
  return { head: { instanceUid, mark: { ...FIRST, nonce: "01", beacon: 1n } } } as VerifiedHead;
}
