import { hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { CLUSTER_ID_PROPERTY } from "../../kubernetes/clusterset-member/cluster-property-controller.ts";
import { apiVersionOf, CLUSTER_PROPERTIES } from "../../kubernetes/objects/resources.ts";
import { DaemonError, messageOf } from "../../model/errors.ts";
import { parseClusterId } from "../../model/names.ts";
import type { Clock } from "../../runtime/clock.ts";
import { readAuthorities } from "../../setup/ca-fingerprints.ts";
import { stepsOf } from "../../setup/cluster-dns/dns-plan.ts";
import { applyDnsChanges, planClusterDns } from "../../setup/cluster-dns/forwarding.ts";
import { NAMESPACE } from "../../setup/deploy-files.ts";
import type { JoiningCluster } from "../../setup/join-plan.ts";
import { isOwnMember } from "../../setup/members.ts";
import type { ObjectApi } from "../../setup/object-api.ts";
import { listAtMost } from "./list-at-most.ts";
import { type Cluster, isDeleting, isPaused, type ManagementCluster } from "./management-cluster.ts";
import { type Clusterset, type GrantOptions, type MemberChange, planChanges } from "./member-changes.ts";

export interface JoinerOptions extends GrantOptions {
  readonly selector: string;
  readonly withDns: boolean;
}

/** A workload cluster whose daemon has published its identity. */
interface Workload extends JoiningCluster {
  readonly cluster: Cluster;
  readonly api: ObjectApi;
}

const MAX_MEMBERS = 1_024;
const EVENTS = {
  accept: ["MemberAccepted", "Accepted cluster"],
  drain: ["MemberDrained", "Moved traffic away from cluster"],
  remove: ["MemberRemoved", "Removed cluster"],
} as const;
/** Kubernetes deletes an Event after an hour, so a lasting problem is reported again. */
const REPEAT_WARNING_MS = 30 * 60_000;
/** Delay before the ClusterSetMember of a missing Cluster is removed. A restore from a backup creates the Clusters one by one. */
const MISSING_GRACE_MS = 10 * 60_000;

/** Makes the selected Clusters of Cluster API accept each other. A failure in one cluster does not stop the others. */
export class Joiner {
  readonly #management: ManagementCluster;
  readonly #clock: Clock;
  readonly #options: JoinerOptions;
  readonly #warnings = new LRUCache<string, number>({ max: 1_024 });
  #missingSinceMs = new Map<string, number>();

  constructor(management: ManagementCluster, clock: Clock, options: JoinerOptions) {
    this.#management = management;
    this.#clock = clock;
    this.#options = options;
  }

  /** @throws DaemonError if the Clusters cannot be listed */
  async reconcile(): Promise<void> {
    await using connections = new AsyncDisposableStack();
    const clusters = await this.#management.listClusters(this.#options.selector);
    const active = clusters.filter((cluster) => !isPaused(cluster) && !isDeleting(cluster));
    const read = await Promise.all(
      active.map((cluster) =>
        this.#read(cluster, connections).catch((error: unknown) =>
          this.#warn(cluster, "JoinFailed", messageOf(error)),
        ),
      ),
    );
    const joining = read.filter((workload) => workload !== undefined);
    const selected = new Map(clusters.map((cluster) => [cluster.metadata.name, cluster]));
    const clusterset = {
      namespace: this.#management.namespace,
      selected,
      joining,
      expired: this.#trackMissing(joining, selected),
      nowMs: this.#clock.wall(),
    };
    await Promise.all(
      joining.map((here) =>
        this.#update(here, clusterset).catch((error: unknown) =>
          this.#warn(here.cluster, "JoinFailed", messageOf(error)),
        ),
      ),
    );
  }

  /** @returns the members whose Cluster has been missing for at least {@link MISSING_GRACE_MS} */
  #trackMissing(joining: readonly Workload[], selected: ReadonlyMap<string, Cluster>): ReadonlySet<string> {
    const nowMs = this.#clock.now();
    const missing = joining
      .flatMap(({ members }) => members.map(({ metadata }) => metadata.name))
      .filter((name) => !selected.has(name));
    this.#missingSinceMs = new Map(missing.map((name) => [name, this.#missingSinceMs.get(name) ?? nowMs]));
    return new Set(missing.filter((name) => nowMs - this.#missingSinceMs.get(name)! >= MISSING_GRACE_MS));
  }

  async #read(cluster: Cluster, connections: AsyncDisposableStack): Promise<Workload | undefined> {
    const id = parseClusterId(cluster.metadata.name);
    const wait = (what: string) => this.#warn(cluster, "JoinPending", `Waiting for ${what}`);
    const api = connections.use(await this.#management.connect(cluster));
    if (api === undefined) return wait(`Secret ${id}-kubeconfig`);
    const members = await listAtMost(api, "ClusterSetMember", MAX_MEMBERS);
    if (members === undefined) return wait("a ClusterResourceSet or a HelmChartProxy to install Causeway");
    const own = members.find(isOwnMember);
    if (own === undefined) await createClusterId(api, id);
    const { trustBundle, addresses = [] } = own?.status ?? {};
    if (trustBundle === undefined)
      return wait("the daemon to publish its CA: see the pods in causeway-system");
    // Without this check, a cluster could take the place of another member.
    if (own?.metadata.name !== id)
      throw new DaemonError(
        "CONFIG_INVALID",
        `The daemon's cluster id must be the Cluster's name: got ${JSON.stringify(own?.metadata.name)}`,
      );
    readAuthorities(trustBundle); // Throws for an invalid bundle, so that it is not copied to the other clusters.
    return {
      cluster,
      api,
      members,
      context: id,
      clusterset: undefined,
      identity: { cluster: id, addresses, trustBundle },
    };
  }

  async #update(here: Workload, clusterset: Clusterset): Promise<void> {
    for (const change of planChanges(here, clusterset, this.#options)) {
      try {
        await this.#apply(here, change);
      } catch (error) {
        if (!(error instanceof DaemonError && error.code === "API_REFUSED")) throw error;
        await this.#warn(here.cluster, "JoinFailed", error.message);
      }
    }
    if (this.#options.withDns) await this.#configureDns(here);
  }

  async #apply({ cluster, api }: Workload, change: MemberChange): Promise<void> {
    if (change.kind === "refuse") return this.#warn(cluster, "JoinFailed", change.message);
    const { name } = change.member.metadata;
    await (change.kind === "remove" ? api.delete("ClusterSetMember", { name }) : api.save(change.member));
    const [reason, action] = EVENTS[change.kind];
    if (name !== cluster.metadata.name)
      await this.#management.report(cluster, "Normal", reason, `${action} ${name}`);
  }

  async #configureDns({ cluster, api }: Workload): Promise<void> {
    const plan = await planClusterDns(
      api,
      NAMESPACE,
      {},
      `kubectl --context CONTEXT_OF_${cluster.metadata.name}`,
    );
    await applyDnsChanges(api, plan.changes);
    if (plan.changes.length > 0)
      await this.#management.report(
        cluster,
        "Normal",
        "DnsConfigured",
        "CoreDNS is set to forward the zones of the clusterset to Causeway",
      );
    for (const step of stepsOf(plan)) await this.#warn(cluster, "DnsNotConfigured", step);
  }

  async #warn(cluster: Cluster, reason: string, message: string): Promise<undefined> {
    const key = hash("sha256", `${cluster.metadata.uid} ${message}`);
    const lastMs = this.#warnings.get(key);
    if (lastMs !== undefined && this.#clock.now() - lastMs < REPEAT_WARNING_MS) return;
    this.#warnings.set(key, this.#clock.now());
    await this.#management.report(cluster, "Warning", reason, message);
  }
}

/**
 * Creates the ClusterProperty with the id if it is missing. A ClusterResourceSet cannot do this, because it applies the same
 * objects to all clusters.
 */
async function createClusterId(api: ObjectApi, id: string): Promise<void> {
  if (await api.get("ClusterProperty", CLUSTER_ID_PROPERTY)) return;
  const [version] = CLUSTER_PROPERTIES.versions;
  await api.create({
    apiVersion: apiVersionOf(CLUSTER_PROPERTIES, version),
    kind: CLUSTER_PROPERTIES.kind,
    metadata: { name: CLUSTER_ID_PROPERTY },
    spec: { value: id },
  });
}
