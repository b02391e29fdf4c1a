/** The pods of the tests with real Cilium, and what a client sees of them. */
import assert from "node:assert/strict";
import { run } from "../commands.ts";
import { isReady, type Pod, startPods, until } from "../failures/staged/pods.ts";
import type { NodeFacts } from "../harness/facts.ts";
import { WAIT } from "../install/user.ts";
import { podWithCheckout } from "../kubelet/shop.ts";
import type { PodObject } from "../support/objects.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { type Pace, Traffic } from "../support/traffic.ts";

/** A server answers at TCP ports 42 and 8080, and at these UDP ports. */
export const UDP_PORTS: readonly number[] = [42, 43, 44, 45, 46];
/** Stands for a request without a response. */
export const LOST = "lost";
/** The time limit is long, because only the destination of a request is judged. */
export const PACE: Pace = { everyMs: 100, timeoutMs: 5_000 };
/** With two backends, so many requests miss one of them once in 500 million times. */
const SAMPLE_SIZE = 30;
const GATE = "example.com/healthy";

/** A pod whose readiness the test sets. */
export class Server {
  readonly address: string;
  readonly #cluster: TestCluster;
  readonly #path: string;

  private constructor(cluster: TestCluster, path: string, address: string) {
    this.address = address;
    this.#cluster = cluster;
    this.#path = path;
  }

  /** Starts a ready pod with the label `app: server`. */
  static async start(cluster: TestCluster, namespace: string, node: NodeFacts): Promise<Server> {
    const name = `server-${node.name}`;
    const container = {
      name: "server",
      image: "server",
      command: ["stand-in", "serve", "42/TCP", "8080/TCP", ...UDP_PORTS.map((port) => `${port}/UDP`)],
      env: [{ name: "POD_IPS", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } }],
      resources: { requests: { cpu: "100m" } },
    };
    await cluster.create(resourcePath("pods", namespace), {
      metadata: { name, labels: { app: "server" } },
      spec: { nodeName: node.name, readinessGates: [{ conditionType: GATE }], containers: [container] },
    });
    const path = resourcePath("pods", namespace, name);
    const readAddress = async () => (await cluster.api.find<PodObject>(path))?.status?.podIPs?.[0]?.ip;
    await until(`pod ${name}`, async () => (await readAddress()) !== undefined, WAIT.timeoutMs);
    const server = new Server(cluster, path, (await readAddress())!);
    await server.#setReady(true);
    return server;
  }

  /** Makes the pod unready until disposal. It keeps responding, so a client notices if it is still used. */
  async unready(): Promise<AsyncDisposable> {
    await this.#setReady(false);
    return { [Symbol.asyncDispose]: () => this.#setReady(true) };
  }

  async #setReady(isWanted: boolean): Promise<void> {
    const { namespace, name } = (await this.#cluster.api.find<PodObject>(this.#path))!.metadata;
    const patch = { status: { conditions: [{ type: GATE, status: isWanted ? "True" : "False" }] } };
    await this.#cluster.kubectl.ok(`-n ${namespace} patch pod ${name} --subresource=status -p`, [
      JSON.stringify(patch),
    ]);
    await until(
      `the readiness of pod ${name}`,
      async () => isReady((await this.#cluster.api.find<PodObject>(this.#path))!) === isWanted,
    );
  }
}

/** A pod on the first node from which requests are sent. */
export class Client {
  readonly #cluster: TestCluster;
  readonly #namespace: string;
  readonly #pod: Pod;

  private constructor(cluster: TestCluster, namespace: string, pod: Pod) {
    this.#cluster = cluster;
    this.#namespace = namespace;
    this.#pod = pod;
  }

  static async start(cluster: TestCluster, namespace: string): Promise<Client> {
    const nodes = cluster.facts.nodes.slice(0, 1);
    const [pod] = await startPods(cluster, namespace, "client", nodes, podWithCheckout("client"));
    return new Client(cluster, namespace, pod!);
  }

  /** Sends requests until disposal. @param targets as for {@link Traffic} */
  send(targets: Readonly<Record<string, string>>, pace = PACE): Traffic {
    return new Traffic(this.#cluster, targets, { namespace: this.#namespace, pod: this.#pod.name }, pace);
  }
}

/**
 * Waits until the newest requests to each target, all sent after this call, have exactly these results.
 * @param expected addresses of pods, or {@link LOST}, by target
 */
export function untilAnswers(
  traffic: Traffic,
  expected: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  const sinceMs = Date.now();
  const resultsOf = (target: string): ReadonlySet<string> => {
    const pods = traffic.podsSince(sinceMs, target).slice(-SAMPLE_SIZE);
    assert.equal(pods.length, SAMPLE_SIZE, `too few requests to ${target}`);
    return new Set(pods.map((pod) => pod ?? LOST));
  };
  const entries = Object.entries(expected);
  return until("the expected responses", () =>
    assert.deepEqual(
      new Map(entries.map(([target]) => [target, resultsOf(target)])),
      new Map(entries.map(([target, results]) => [target, new Set(results)])),
    ),
  );
}

/** Returns the HTTP status with which a node answers a load balancer's check. @param port the Service's `healthCheckNodePort` */
export async function readHealth({ namespace }: NodeFacts, port: number): Promise<number> {
  const input = "GET /healthz HTTP/1.0\r\n\r\n";
  const connect = ["nc", "-w", "10", "127.0.0.1", String(port)];
  return Number((await run("ip", ["netns", "exec", namespace, ...connect], { input })).split(" ")[1]);
}
