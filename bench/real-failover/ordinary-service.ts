import { setTimeout as sleep } from "node:timers/promises";
import { HELLO_PORTS, REQUEST } from "../../test/cluster/support/hello.ts";
import type { Service } from "../../test/cluster/support/objects.ts";
import type { Scene } from "../../test/cluster/support/scene.ts";
import type { TestCluster } from "../../test/cluster/support/test-cluster.ts";
import { Traffic } from "../../test/cluster/support/traffic.ts";
import { waitFor } from "../../test/cluster/wait.ts";

const NAME = "ordinary";
/** kube-proxy syncs at most once in this time. */
const MIN_SYNC_PERIOD_MS = 1_000;

export interface Change {
  readonly atMs: number;
  /** From the request to the API server until the start of the first connection that reached the new pod. */
  readonly delayMs: number;
}

/** A Service that is not exported. Its only endpoint alternates between two pods, and a pod connects to it all the time. */
export class OrdinaryService implements Disposable {
  readonly #cluster: TestCluster;
  readonly #slicePath: string;
  readonly #traffic: Traffic;
  #pods: readonly string[];

  private constructor(scene: Scene, cluster: TestCluster, pods: readonly string[], address: string) {
    this.#cluster = cluster;
    this.#slicePath = scene.path("endpointslices", NAME);
    this.#pods = pods;
    const client = { namespace: scene.namespace, pod: REQUEST };
    this.#traffic = new Traffic(cluster, { [NAME]: `tcp=${address}` }, client);
  }

  static async create(scene: Scene, cluster: TestCluster, pods: readonly string[]): Promise<OrdinaryService> {
    const { spec } = await cluster.create<Service>(scene.path("services"), {
      metadata: { name: NAME },
      spec: { ports: HELLO_PORTS },
    });
    await cluster.create(scene.path("endpointslices"), {
      metadata: { name: NAME, labels: { "kubernetes.io/service-name": NAME } },
      addressType: "IPv4",
      ports: HELLO_PORTS,
      endpoints: [{ addresses: [pods[0]] }],
    });
    const service = new OrdinaryService(scene, cluster, pods, spec.clusterIP!);
    await service.#untilAnswered(0);
    return service;
  }

  /** Each change waits until the one before no longer delays kube-proxy. */
  async changeTimes(count: number): Promise<readonly Change[]> {
    const changes: Change[] = [];
    while (changes.length < count) {
      await sleep(MIN_SYNC_PERIOD_MS);
      changes.push(await this.#change());
    }
    return changes;
  }

  /** Changes the endpoint again and again while the work runs. */
  async changeDuring(work: Promise<unknown>): Promise<readonly Change[]> {
    const ended = new AbortController();
    const keepChanging = async () => {
      const changes: Change[] = [];
      while (!ended.signal.aborted) changes.push(await this.#change());
      return changes;
    };
    const [changes] = await Promise.all([keepChanging(), work.finally(() => ended.abort())]);
    return changes;
  }

  [Symbol.dispose](): void {
    this.#traffic[Symbol.dispose]();
  }

  async #change(): Promise<Change> {
    // A random pause keeps the changes from aligning with the syncs.
    await sleep(Math.random() * MIN_SYNC_PERIOD_MS);
    this.#pods = this.#pods.toReversed();
    const atMs = Date.now();
    await this.#cluster.api.merge(this.#slicePath, { endpoints: [{ addresses: [this.#pods[0]] }] });
    return { atMs, delayMs: (await this.#untilAnswered(atMs)) - atMs };
  }

  #untilAnswered(sinceMs: number): Promise<number> {
    const find = async () => this.#traffic.since(sinceMs).find(({ pod }) => pod === this.#pods[0])?.atMs;
    return waitFor(`an answer of ${this.#pods[0]}`, find, { timeoutMs: 120_000, everyMs: 50 });
  }
}
