import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "../wait.ts";
import type { KubeObject } from "./api-client.ts";
import { HELLO, helloService, helloWorkload, REQUEST, requestPod, type Workload } from "./hello.ts";
import type { Lookup } from "./nslookup.ts";
import {
  type Condition,
  type EndpointSlice,
  endpointsOf,
  type PodObject,
  type Service,
  type ServiceExport,
  type ServiceImport,
} from "./objects.ts";
import { type Resource, resourcePath, type TestCluster } from "./test-cluster.ts";

/** How long the public conformance suite waits for imports, conditions, deletions and names. */
const WITHIN_MS = 20_000;
/**
 * Time limit for service accounts, pods, slices and quotas. An outage of the API server raises the back-off of client-go's
 * reflectors to 30 to 60 s, and it stays there until two minutes pass without an error. After the next restart, the
 * controllers of Kubernetes can wait twice: to watch again, and then to list, because their resource version is too old.
 */
export const CONTROLLERS_WITHIN_MS = 150_000;
/**
 * Creation timestamps have a resolution of one second. An export that is created after this delay is always the younger one.
 */
const YOUNGER_AFTER_MS = 1_100;

export interface Deployed {
  readonly service?: Service;
  readonly replicas?: number;
  readonly workload?: Workload;
}

const PLURALS = { Deployment: "deployments", StatefulSet: "statefulsets" } as const;

/** The pod that answered a connection, and the address at which it was reached. */
export interface Answered {
  readonly pod: string;
  readonly at: string;
}

interface EventObject extends KubeObject {
  readonly involvedObject: { readonly kind: string; readonly name: string };
  readonly reason: string;
}

/**
 * The environment of one test: a new namespace in every cluster, with a pod that sends requests. Each test of the public
 * conformance suite has the same environment.
 */
export class Scene implements AsyncDisposable {
  readonly clusters: readonly TestCluster[];
  readonly namespace: string;

  private constructor(clusters: readonly TestCluster[], namespace: string) {
    this.clusters = clusters;
    this.namespace = namespace;
  }

  static async open(clusters: readonly TestCluster[], namespacePrefix = "causeway"): Promise<Scene> {
    const scene = new Scene(clusters, `${namespacePrefix}-${randomBytes(4).toString("hex")}`);
    await Promise.all(clusters.map((cluster) => scene.#prepare(cluster)));
    return scene;
  }

  /** Deletes the namespaces without waiting until they are gone. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      this.clusters.map((cluster) => cluster.api.delete(`/api/v1/namespaces/${this.namespace}`)),
    );
  }

  async #prepare(cluster: TestCluster): Promise<void> {
    const { namespace } = this;
    await cluster.create("/api/v1/namespaces", { metadata: { name: namespace } });
    await waitFor(
      `the service account of ${namespace} in ${cluster.id}`,
      () => cluster.api.find(`/api/v1/namespaces/${namespace}/serviceaccounts/default`),
      { timeoutMs: CONTROLLERS_WITHIN_MS },
    );
    await cluster.create(this.path("pods"), requestPod());
    await this.within(CONTROLLERS_WITHIN_MS, `pod ${REQUEST} of ${cluster.id} to run`, async () => {
      const pods = await cluster.pods(namespace, "");
      return pods.some(isReady) || undefined;
    });
  }

  /** Creates the Service and its workload, and waits for the pods. @returns the pods' addresses, IPv4 first */
  async deploy(
    cluster: TestCluster,
    { service = helloService(), replicas = 1, workload = "Deployment" }: Deployed = {},
  ): Promise<readonly string[]> {
    await cluster.create(this.path(PLURALS[workload]), helloWorkload(workload, replicas));
    await cluster.create(this.path("services"), service);
    return this.#readyPods(cluster, replicas);
  }

  /** Changes the number of pods, and waits until they are ready. @returns their addresses, IPv4 first */
  async scale(
    cluster: TestCluster,
    replicas: number,
    workload: Workload = "Deployment",
  ): Promise<readonly string[]> {
    await cluster.api.merge(this.path(PLURALS[workload], HELLO), { spec: { replicas } });
    return this.#readyPods(cluster, replicas);
  }

  #readyPods(cluster: TestCluster, count: number): Promise<readonly string[]> {
    return this.within(CONTROLLERS_WITHIN_MS, `${count} pods of ${HELLO} in ${cluster.id}`, async () => {
      const pods = await cluster.pods(this.namespace, `app=${HELLO}`);
      const ready = pods.filter((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined);
      if (ready.length !== count) return undefined;
      return ready.flatMap((pod) => pod.status?.podIPs?.map(({ ip }) => ip) ?? []);
    });
  }

  /** API path of a resource in the scene's namespace, or of one object. */
  path(resource: Resource, name?: string): string {
    return resourcePath(resource, this.namespace, name);
  }

  /** Returns the derived Service, whose ClusterIP is the ClusterSet IP. */
  async derived(cluster: TestCluster): Promise<Service | undefined> {
    const services = await cluster.api.list<Service>(this.path("services"));
    return services.find(({ metadata }) => metadata.annotations?.["causeway.dev/import"] !== undefined);
  }

  /** Returns the reasons of the Events about the service's export or import. */
  async eventReasons(
    cluster: TestCluster,
    kind: "ServiceExport" | "ServiceImport",
  ): Promise<readonly string[]> {
    const events = await cluster.api.list<EventObject>(this.path("events"));
    return events
      .filter(({ involvedObject }) => involvedObject.kind === kind && involvedObject.name === HELLO)
      .map(({ reason }) => reason);
  }

  export(cluster: TestCluster, more?: Partial<ServiceExport>): Promise<void> {
    return cluster.export(this.namespace, HELLO, more);
  }

  /** Exports after a delay, so that this export is the younger one in all clusters. */
  async exportLater(cluster: TestCluster, more?: Partial<ServiceExport>): Promise<void> {
    await sleep(YOUNGER_AFTER_MS);
    await this.export(cluster, more);
  }

  unexport(cluster: TestCluster): Promise<void> {
    return cluster.unexport(this.namespace, HELLO);
  }

  importOf(cluster: TestCluster): Promise<ServiceImport | undefined> {
    return cluster.serviceImport(this.namespace, HELLO);
  }

  /** Waits until the import exists and `isWanted` accepts it. */
  imported(
    cluster: TestCluster,
    isWanted: (found: ServiceImport) => boolean = () => true,
    what = "import",
  ): Promise<ServiceImport> {
    return this.within(WITHIN_MS, `the ${what} of ${this.namespace}/${HELLO} in ${cluster.id}`, async () => {
      const found = await this.importOf(cluster);
      if (found === undefined) return undefined;
      if (!isWanted(found)) throw new Error(`it is ${JSON.stringify([found.spec, found.status])}`);
      return found;
    });
  }

  /** Waits until no cluster has the import. */
  async notImported(): Promise<void> {
    await Promise.all(
      this.clusters.map((cluster) =>
        this.within(WITHIN_MS, `the import to be deleted in ${cluster.id}`, async () =>
          (await this.importOf(cluster)) === undefined ? true : undefined,
        ),
      ),
    );
  }

  /** Waits for a condition of the ServiceExport. @param reason default: any */
  condition(cluster: TestCluster, type: string, status: string, reason?: string): Promise<Condition> {
    const wanted = `${type}=${status}${reason === undefined ? "" : ` (${reason})`}`;
    return this.within(WITHIN_MS, `condition ${wanted} in ${cluster.id}`, async () => {
      const found = await cluster.serviceExport(this.namespace, HELLO);
      const condition = found?.status?.conditions?.find((each) => each.type === type);
      if (condition?.status === status && (reason === undefined || condition.reason === reason))
        return condition;
      throw new Error(`the conditions are ${JSON.stringify(found?.status?.conditions)}`);
    });
  }

  /** Waits until the condition `Ready` of the import has this status and reason. */
  async ready(
    cluster: TestCluster,
    status: string,
    reason: string,
    withinMs = WITHIN_MS,
  ): Promise<Condition> {
    return this.within(withinMs, `Ready=${status} (${reason}) of the import in ${cluster.id}`, async () => {
      const conditions = (await this.importOf(cluster))?.status?.conditions;
      const condition = conditions?.find(({ type }) => type === "Ready");
      if (condition?.status === status && condition.reason === reason) return condition;
      throw new Error(`the conditions are ${JSON.stringify(conditions)}`);
    });
  }

  /** Waits until the slices from one cluster have `endpointCount` ready endpoints in each IP family of the import. */
  async slices(
    cluster: TestCluster,
    from: TestCluster,
    endpointCount: number,
  ): Promise<readonly EndpointSlice[]> {
    const { ipFamilies = [] } = (await this.imported(cluster)).spec;
    return this.within(CONTROLLERS_WITHIN_MS, `the slices of ${from.id} in ${cluster.id}`, async () => {
      const slices = await cluster.importedSlices(this.namespace, HELLO, from.id);
      const counts = ipFamilies.map(
        (family) =>
          endpointsOf(slices.filter(({ addressType }) => addressType === family)).filter(
            ({ conditions }) => conditions?.ready !== false,
          ).length,
      );
      if (counts.every((count) => count === endpointCount)) return slices;
      throw new Error(`ready endpoints by family: ${counts.join(", ")}`);
    });
  }

  /** The DNS name of the service in all clusters, with its final dot. */
  get name(): string {
    return `${HELLO}.${this.namespace}.svc.clusterset.local.`;
  }

  lookUp(cluster: TestCluster, type: string, name = this.name): Promise<Lookup> {
    return cluster.nslookup(this.namespace, REQUEST, type, name);
  }

  /** Repeats the query until `isWanted` accepts the answer. */
  lookedUp(
    cluster: TestCluster,
    type: string,
    isWanted: (lookup: Lookup) => boolean,
    name = this.name,
  ): Promise<Lookup> {
    return this.within(WITHIN_MS, `${type} of ${name} in ${cluster.id}`, async () => {
      const lookup = await this.lookUp(cluster, type, name);
      if (isWanted(lookup)) return lookup;
      throw new Error(`the answer is ${JSON.stringify(lookup)}`);
    });
  }

  /** Connects from a pod, and returns the received text. @param flags of nc: `-4`, `-6`, `-u` */
  connect(cluster: TestCluster, host: string, port = 42, flags = ""): Promise<string> {
    return cluster.exec(this.namespace, REQUEST, `echo hi | nc ${flags} -w 2 ${host} ${port}`);
  }

  /** Opens `times` connections, one after the other. @returns the pods that answered; failed connections are left out */
  async answers(
    cluster: TestCluster,
    times: number,
    host = this.name,
    port = 42,
    flags = "",
  ): Promise<readonly Answered[]> {
    const command = `for i in $(seq ${times}); do echo hi | nc ${flags} -w 2 ${host} ${port}; done`;
    const output = await cluster.exec(this.namespace, REQUEST, command);
    return [...output.matchAll(/pod ip (\S+)\s+reached at (\S+)/g)].map(([, pod, at]) => ({
      pod: pod!,
      at: at!,
    }));
  }

  /** Connects until an answer contains `text`. */
  connected(cluster: TestCluster, text: string, host: string, port = 42, flags = ""): Promise<string> {
    return this.within(CONTROLLERS_WITHIN_MS, `"${text}" from ${host} ${port} in ${cluster.id}`, async () => {
      const output = await this.connect(cluster, host, port, flags);
      if (output.includes(text)) return output;
      const slices = await cluster.importedSlices(this.namespace, HELLO);
      const contents = slices.map(({ ports, endpoints }) => ({ ports, endpoints }));
      throw new Error(
        `the answer is ${JSON.stringify(output)}; the EndpointSlices contain ${JSON.stringify(contents)}`,
      );
    });
  }

  /** Checks a condition repeatedly for a time, and fails if it is ever false. */
  async stays(forMs: number, what: string, isTrue: () => Promise<boolean>): Promise<void> {
    const endMs = performance.now() + forMs;
    while (performance.now() < endMs) {
      assert.ok(await isTrue(), what);
      await sleep(100);
    }
  }

  within<T>(timeoutMs: number, what: string, poll: () => Promise<T | undefined>): Promise<T> {
    return waitFor(what, poll, { timeoutMs, everyMs: 100 });
  }
}

function isReady({ status }: PodObject): boolean {
  return status?.conditions?.some(({ type, status: is }) => type === "Ready" && is === "True") === true;
}
