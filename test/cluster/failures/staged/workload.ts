import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { readFacts } from "../../harness/facts.ts";
import { addImage, findBaseLayer } from "../../harness/images.ts";
import { resourcePath, type TestCluster } from "../../support/test-cluster.ts";
import { isOf, Traffic } from "../../support/traffic.ts";
import { deletePods, isReady, type Pod, startPods, until, untilServiceRulesExist } from "./pods.ts";
import { PORT } from "./shop.ts";

/** The port of probed-server.ts for readiness probes and its load. */
export const HTTP_PORT = 8042;
/** A client reports a connection as lost after this time. */
export const TIMEOUT_MS = 3_000;
const IMAGE = "probed-server";
/** A new pod is listed as not ready for this time. */
const START_SECONDS = 3;

let addingImage: Promise<void> | undefined;

export interface WorkloadOptions {
  /** It must exist in both clusters. */
  readonly namespace: string;
  readonly name: string;
  /** The cluster whose FailoverPolicy prefers its own pods. */
  readonly own: TestCluster;
  readonly standby: TestCluster;
  readonly ownReplicas: number;
  readonly standbyReplicas: number;
  /** Replaces fields in the spec of the Deployments. */
  readonly deploymentSpec?: object;
  /** Default: that of the product. */
  readonly returnSeconds?: number | undefined;
}

/**
 * An exported service with a Deployment in each of two clusters. Each pod answers ten connections per second. The clients of
 * each cluster run in a pod there, and prefer their own cluster.
 */
export class Workload {
  readonly name: string;
  readonly #options: WorkloadOptions;
  readonly #undo: AsyncDisposableStack;
  readonly #clients = new Map<TestCluster, { readonly pod: Pod; readonly ip: string }>();

  private constructor(options: WorkloadOptions, undo: AsyncDisposableStack) {
    this.name = options.name;
    this.#options = options;
    this.#undo = undo;
  }

  /** Exports the service when all pods are ready, so that their number is its size. */
  static async open(options: WorkloadOptions, undo: AsyncDisposableStack): Promise<Workload> {
    const { own, standby, ownReplicas, standbyReplicas } = options;
    const workload = new Workload(options, undo);
    addingImage ??= addServerImage();
    await addingImage;
    await Promise.all([workload.#deploy(own, ownReplicas), workload.#deploy(standby, standbyReplicas)]);
    await Promise.all([own, standby].map((cluster) => workload.#export(cluster)));
    return workload;
  }

  /** Starts a client. The only target of its traffic is the name of the service. */
  startClient(perSecond: number, cluster = this.#options.own): Traffic {
    const { pod, ip } = this.#clients.get(cluster)!;
    const where = { namespace: this.#options.namespace, pod: pod.name };
    const pace = { everyMs: 1_000 / perSecond, timeoutMs: TIMEOUT_MS };
    return this.#undo.use(new Traffic(cluster, { [this.name]: `tcp=${ip}` }, where, pace));
  }

  /** Scales the own cluster's Deployment, and waits until it has only ready pods. */
  async scale(replicas: number): Promise<void> {
    await this.#options.own.api.merge(this.#deploymentPath, { spec: { replicas } });
    await this.#untilReady(this.#options.own, replicas);
  }

  /** Replaces the pods of the own cluster, and waits until it has only new and ready ones. */
  async release(): Promise<void> {
    const { own, namespace } = this.#options;
    const old = await this.readyPods();
    await own.kubectl.ok(`-n ${namespace} rollout restart deployment ${this.name}`);
    await this.#untilReady(own, old.length, old);
  }

  async readyPods(cluster = this.#options.own): Promise<readonly Pod[]> {
    const pods = await cluster.pods(this.#options.namespace, `app=${this.name}`);
    return pods.filter(isReady).map(({ metadata, spec, status }) => ({
      name: metadata.name,
      address: status!.podIPs![0]!.ip,
      node: cluster.facts.nodes.find(({ name }) => name === spec!.nodeName)!,
    }));
  }

  /** Waits until a pod of the cluster answers a new connection of the client. */
  untilAnswered(traffic: Traffic, cluster: TestCluster): Promise<void> {
    const sinceMs = Date.now();
    return until(`an answer of ${this.name} from ${cluster.id}`, () =>
      assert.ok(traffic.since(sinceMs).some(({ pod }) => pod !== undefined && isOf(cluster, pod))),
    );
  }

  get #deploymentPath(): string {
    return resourcePath("deployments", this.#options.namespace, this.name);
  }

  #untilReady(cluster: TestCluster, count: number, old: readonly Pod[] = []): Promise<void> {
    return until(`${count} pods of ${this.name} in ${cluster.id}`, async () => {
      const pods = await cluster.pods(this.#options.namespace, `app=${this.name}`);
      assert.equal(pods.length, count);
      assert.ok(pods.every((pod) => isReady(pod) && old.every(({ name }) => name !== pod.metadata.name)));
    });
  }

  async #deploy(cluster: TestCluster, replicas: number): Promise<void> {
    const { namespace, name, deploymentSpec } = this.#options;
    const labels = { app: name };
    const readinessProbe = {
      httpGet: { port: HTTP_PORT },
      initialDelaySeconds: START_SECONDS,
      periodSeconds: 2,
      timeoutSeconds: 10,
    };
    const template = { metadata: { labels }, spec: { containers: [{ name, image: IMAGE, readinessProbe }] } };
    await cluster.create(resourcePath("deployments", namespace), {
      metadata: { name },
      spec: { replicas, selector: { matchLabels: labels }, template, ...deploymentSpec },
    });
    this.#undo.defer(async () => {
      await cluster.api.delete(this.#deploymentPath);
      await this.#untilReady(cluster, 0);
    });
    await this.#untilReady(cluster, replicas);
  }

  async #export(cluster: TestCluster): Promise<void> {
    const { namespace, name, returnSeconds } = this.#options;
    const node = cluster.facts.nodes[0]!;
    const metadata = { name };
    await cluster.create(resourcePath("failoverpolicies", namespace), {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata,
      spec: { targetRef: metadata, hold: { returnSeconds } },
    });
    const spec = { selector: { app: name }, ports: [PORT] };
    await cluster.create(resourcePath("services", namespace), { metadata, spec });
    await cluster.export(namespace, name);
    this.#undo.defer(() => cluster.unexport(namespace, name));
    const [pod] = await startPods(cluster, namespace, "client", [node]);
    this.#undo.defer(() => deletePods(cluster, namespace, [pod!]));
    await until(`the import of ${name} in ${cluster.id}`, async () => {
      const imported = await cluster.serviceImport(namespace, name);
      assert.equal(imported?.status?.clusters?.length, 2);
      this.#clients.set(cluster, { pod: pod!, ip: imported.spec.ips?.[0] ?? assert.fail("it has no IP") });
    });
    await untilServiceRulesExist(node, [this.#clients.get(cluster)!.ip]);
  }
}

/** The stand-in for the kubelet runs readiness probes only for containers with an image. */
async function addServerImage(): Promise<void> {
  const { images } = readFacts();
  const layer = `${images}/${IMAGE}`;
  for (const file of ["limited-server.ts", "probed-server.ts"])
    cpSync(`${import.meta.dirname}/${file}`, `${layer}/${file}`);
  addImage(images, IMAGE, {
    Layers: [await findBaseLayer(), layer],
    User: "0:0",
    Entrypoint: ["/usr/local/bin/node", "/probed-server.ts", String(HTTP_PORT)],
  });
}
