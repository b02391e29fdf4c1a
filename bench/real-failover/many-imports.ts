import { setTimeout as sleep } from "node:timers/promises";
import { SOURCE_SERVICE_LABEL } from "../../src/model/well-known-labels.ts";
import { type AuditEvent, auditEvents } from "../../test/cluster/support/audit.ts";
import { helloService, REQUEST } from "../../test/cluster/support/hello.ts";
import type { EndpointSlice, PodObject } from "../../test/cluster/support/objects.ts";
import type { Scene } from "../../test/cluster/support/scene.ts";
import type { TestCluster } from "../../test/cluster/support/test-cluster.ts";
import { isOf, Traffic } from "../../test/cluster/support/traffic.ts";
import { waitFor } from "../../test/cluster/wait.ts";
import { limitTo } from "../bulk-import/api-session.ts";
import { isWrite } from "../bulk-import/cluster-pair.ts";

const REQUESTS_AT_ONCE = 8;
/** The daemon has finished its delayed work, such as conditions and Events, after this time without a write. */
const QUIET_MS = 15_000;
export const WAIT = { timeoutMs: 600_000, everyMs: 1_000 };

/** Both clusters export the same services. West prefers east, and has its own pods as the standby. */
export class ManyImports {
  readonly east: TestCluster;
  readonly west: TestCluster;
  readonly #scene: Scene;
  /** In the order of their last failover. */
  #names: readonly string[];

  constructor(scene: Scene, names: readonly string[]) {
    [this.east, this.west] = scene.clusters as [TestCluster, TestCluster];
    this.#scene = scene;
    this.#names = names;
  }

  /** All Services of a cluster select the same pods. It waits until Kubernetes has written their EndpointSlices. */
  async createServices(): Promise<void> {
    const { spec } = helloService({ sessionAffinity: "None", sessionAffinityConfig: null });
    await this.#writeEach((cluster, name) =>
      cluster.create(this.#scene.path("services"), { metadata: { name }, spec }),
    );
    const ofLast = `labelSelector=kubernetes.io/service-name=${this.#names.at(-1)}`;
    for (const { id, api } of this.#scene.clusters) {
      const find = async () => (await api.list(this.#scene.path("endpointslices"), ofLast))[0];
      await waitFor(`the EndpointSlice of the last Service in ${id}`, find, WAIT);
    }
    await this.untilQuiet();
  }

  async export(): Promise<void> {
    await this.west.create(this.#scene.path("failoverpolicies"), {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata: { name: "east-first" },
      spec: { targetRef: { selector: {} }, tiers: [{ type: "Clusters", clusters: [this.east.id] }] },
    });
    await this.#writeEach((cluster, name) => cluster.export(this.#scene.namespace, name));
  }

  /** They use the ClusterSet IPs, because the daemon would move a service first whose name has been looked up. */
  async startClients(): Promise<Traffic> {
    const { namespace } = this.#scene;
    const targetOf = async (name: string) =>
      `tcp=${(await this.west.serviceImport(namespace, name))!.spec.ips![0]}`;
    const targets = { first: await targetOf(this.#names[0]!), last: await targetOf(this.#names.at(-1)!) };
    return new Traffic(this.west, targets, { namespace, pod: REQUEST });
  }

  /** The daemon's order is not that of the names. It stays the same, so the next clients use its first and last service. */
  async followOrderOf(sliceNames: readonly string[]): Promise<void> {
    const serviceOf = new Map(
      (await this.listSlices()).map(({ metadata }) => [
        metadata.name,
        metadata.labels![SOURCE_SERVICE_LABEL]!,
      ]),
    );
    this.#names = [...new Set([...sliceNames.map((name) => serviceOf.get(name)!), ...this.#names])];
  }

  /** The imported slices of west. */
  listSlices(): Promise<readonly EndpointSlice[]> {
    return this.west.api.list(this.#scene.path("endpointslices"), `labelSelector=${SOURCE_SERVICE_LABEL}`);
  }

  /** The writes with the account of west's daemon. */
  listWrites(sinceMs: number): readonly AuditEvent[] {
    return auditEvents(this.west, sinceMs).filter(
      (each) => isWrite(each) && each.objectRef?.namespace === this.#scene.namespace,
    );
  }

  /** Waits until the ready endpoints of all imports of west are in one cluster, and nothing is written any more. */
  async untilServedBy(server: TestCluster): Promise<void> {
    const isServed = (slices: readonly EndpointSlice[]) => {
      const ready = slices
        .flatMap(({ endpoints }) => endpoints ?? [])
        .filter((each) => each.conditions?.ready);
      return ready.length > 0 && ready.every(({ addresses }) => isOf(server, addresses[0]!));
    };
    const areAllServed = async () => {
      await this.#markPodsReady(server);
      const served = groupByService(await this.listSlices()).filter(isServed);
      return served.length === this.#names.length || undefined;
    };
    await this.untilQuiet();
    await waitFor(`${server.id} to serve all services`, areAllServed, WAIT);
    await this.untilQuiet();
  }

  async untilQuiet(): Promise<void> {
    do await sleep(QUIET_MS);
    while (this.listWrites(Date.now() - QUIET_MS).length > 0);
  }

  /** Kubernetes marks the pods of a silent node as not ready. A kubelet undoes that when it is back, but the stand-in nodes do not. */
  async #markPodsReady({ id, api }: TestCluster): Promise<void> {
    for (const { metadata, status } of await api.list<PodObject>(this.#scene.path("pods"))) {
      if (!status?.conditions?.some((each) => each.type === "Ready" && each.status !== "True")) continue;
      console.log(`    pod ${metadata.name} of ${id} is marked as ready again`);
      const conditions = status.conditions.map((each) => ({ ...each, status: "True" }));
      await api.merge(`${this.#scene.path("pods", metadata.name)}/status`, { status: { conditions } });
    }
  }

  async #writeEach(write: (cluster: TestCluster, name: string) => Promise<unknown>): Promise<void> {
    const limited = limitTo(REQUESTS_AT_ONCE);
    const { clusters } = this.#scene;
    await Promise.all(
      this.#names.flatMap((name) => clusters.map((each) => limited(() => write(each, name)))),
    );
  }
}

export function groupByService(slices: readonly EndpointSlice[]): readonly (readonly EndpointSlice[])[] {
  return [...Map.groupBy(slices, ({ metadata }) => metadata.labels![SOURCE_SERVICE_LABEL]).values()];
}
