import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { KubeObject } from "../support/api-client.ts";
import { HELLO, headlessService, helloService } from "../support/hello.ts";
import { Scene } from "../support/scene.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf, Traffic, type TrafficStats } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";

const STICKY = "sticky";
const PEERS = "peers";
export const REPLICAS = 2;
/** Traffic counts as moved when all answers come from the expected cluster for this time. */
export const STEADY_MS = 1_500;
const MOVED_WITHIN_MS = 45_000;
export const AT_ADDRESSES = ["TCP", "UDP", "TCP with ClientIP affinity"] as const;
const AT_NAMES = ["TCP to a headless name"] as const;
export const ANYWHERE = [...AT_ADDRESSES, ...AT_NAMES] as const;
/**
 * All clients. kube-proxy keeps a UDP flow on its endpoint while that endpoint is serving. So the traffic of "UDP from one
 * port" does not return to the best cluster, and no test waits for it.
 */
const ALL = [...ANYWHERE, "UDP from one port"] as const;

interface Policy extends KubeObject {
  readonly spec: object;
}

/** Clients of each kind in the last cluster. The first and the last cluster export their services, and the last is preferred. */
export class Clients implements AsyncDisposable {
  readonly scene: Scene;
  readonly #own: TestCluster;
  readonly #other: TestCluster;
  #traffic!: Traffic;

  private constructor(scene: Scene) {
    this.scene = scene;
    this.#own = scene.clusters.at(-1)!;
    this.#other = scene.clusters[0]!;
  }

  static async open(clusters: readonly TestCluster[]): Promise<Clients> {
    await using onFailure = new AsyncDisposableStack();
    const clients = onFailure.use(new Clients(await Scene.open(clusters)));
    await clients.#start();
    onFailure.move();
    return clients;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#traffic?.[Symbol.dispose]();
    await this.scene[Symbol.asyncDispose]();
  }

  ipOf(name: string): Promise<string> {
    return waitFor(
      `the ClusterSet IP of ${name}`,
      async () => (await this.#own.serviceImport(this.scene.namespace, name))?.spec.ips?.[0],
      { timeoutMs: 30_000 },
    );
  }

  /** Creates a policy in the clients' cluster that prefers this cluster. The other cluster is the reserve. */
  async prefer(cluster: TestCluster, more: object = {}): Promise<void> {
    const path = this.scene.path("failoverpolicies");
    await this.#own.api.delete(`${path}/first`);
    await this.#own.create<Policy>(path, {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata: { name: "first" },
      spec: {
        targetRef: { selector: {} },
        tiers: [{ type: "Clusters", clusters: [cluster.id] }],
        mode: "ActivePassive",
        dns: { headless: "Nearest" },
        ...more,
      },
    });
  }

  /** Makes the other cluster the preferred and only exporter. */
  async leaveOnlyRemotePods(): Promise<void> {
    await this.prefer(this.#other);
    const { namespace } = this.scene;
    for (const name of [HELLO, STICKY, PEERS]) {
      await this.#own.unexport(namespace, name);
      await waitFor(
        `${name} to have one exporter`,
        async () => (await this.#own.serviceImport(namespace, name))?.status?.clusters?.length === 1,
        { timeoutMs: MOVED_WITHIN_MS },
      );
    }
    await this.answeredBy(this.#other);
  }

  /** Waits until all answers in {@link STEADY_MS} come from pods of this cluster. */
  async answeredBy(
    cluster: TestCluster,
    targets: readonly string[] = ANYWHERE,
    withinMs = MOVED_WITHIN_MS,
  ): Promise<void> {
    await waitFor(
      `all answers to be from ${cluster.id}`,
      async () => {
        const sinceMs = Date.now() - STEADY_MS;
        const wrong = targets.filter((target) => {
          const pods = this.#traffic.podsSince(sinceMs, target).slice(0, -1);
          return pods.length < 10 || pods.some((pod) => pod === undefined || !isOf(cluster, pod));
        });
        if (wrong.length === 0) return true;
        throw new Error(`wrong answers for ${wrong.join(", ")}`);
      },
      { timeoutMs: withinMs },
    );
  }

  statsOf(sinceMs: number, best: TestCluster | undefined): Readonly<Record<string, TrafficStats>> {
    return Object.fromEntries(ALL.map((target) => [target, this.#traffic.stats(target, sinceMs, best)]));
  }

  async #start(): Promise<void> {
    const { scene } = this;
    const plain = { sessionAffinity: "None", sessionAffinityConfig: null };
    for (const cluster of [this.#other, this.#own]) {
      await scene.deploy(cluster, { service: helloService(plain), replicas: REPLICAS });
      for (const [name, service] of [
        [STICKY, helloService()],
        [PEERS, headlessService()],
      ] as const)
        await cluster.create(scene.path("services"), { ...service, metadata: { name } });
      for (const name of [HELLO, STICKY, PEERS]) await cluster.export(scene.namespace, name);
    }
    await this.prefer(this.#own);
    const [hello, sticky] = await Promise.all([HELLO, STICKY].map((name) => this.ipOf(name)));
    this.#traffic = new Traffic(this.#own, {
      TCP: `tcp=${hello}`,
      UDP: `udp=${hello}`,
      "UDP from one port": `flow=${hello}`,
      "TCP with ClientIP affinity": `tcp=${sticky}`,
      "TCP to a headless name": `name=${PEERS}.${scene.namespace}.svc.clusterset.local.`,
    });
    await this.answeredBy(this.#own);
  }
}

export function printLosses(
  t: TestContext,
  when: string,
  statsByTarget: Readonly<Record<string, TrafficStats>>,
): void {
  for (const [target, { sent, lost, lastLostMs, worse, lastWorseMs }] of Object.entries(statsByTarget)) {
    const lostFor = lost === 0 ? "" : `, the last after ${seconds(lastLostMs)}`;
    const worseFor =
      worse === 0 ? "" : `; ${worse} to a less preferred cluster, the last after ${seconds(lastWorseMs)}`;
    t.diagnostic(`${when}, ${target}: ${lost} of ${sent} lost${lostFor}${worseFor}`);
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

/**
 * Number of datagrams that may be lost. If a client uses the same port as an earlier client, conntrack sends its datagram to the
 * earlier endpoint, which can be in the other cluster. Conntrack entries for UDP last 30 s.
 */
const STRAY_DATAGRAMS = 3;

export function assertNoneLost(statsByTarget: Readonly<Record<string, TrafficStats>>): void {
  for (const target of ANYWHERE) {
    const { lost } = statsByTarget[target]!;
    assert.ok(lost <= (target === "UDP" ? STRAY_DATAGRAMS : 0), `${target}: ${lost} lost`);
  }
}
