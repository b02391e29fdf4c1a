/** Services, and clients in pods, for the tests of NetworkPolicies. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { PROJECT } from "../../../deploy/release/project.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { untilRolledOut } from "../truth/faults.ts";
import { untilPasses } from "../with/pages.ts";
import { applyText } from "./recipes.ts";

/** What `nc -v` prints if the name resolves, and a policy rejects or drops the connection. */
export const REJECTED = /Connection refused/;
export const DROPPED = /timed out/;
const BLOCKED = new RegExp(`${REJECTED.source}|${DROPPED.source}`);

/** Starts the manual's example service under another name, and waits for its two pods. @returns their addresses */
export async function startService(
  cluster: TestCluster,
  name: string,
  namespace = "shop",
): Promise<readonly string[]> {
  const example = readFileSync(`${PROJECT}deploy/examples/orders.yaml`, "utf8");
  await applyText(cluster, example.replaceAll("orders", name).replaceAll("shop", namespace));
  await untilRolledOut(cluster, namespace, name);
  return addressesOf(cluster, namespace, name);
}

/** Returns the addresses of the pods with this value of the label `app.kubernetes.io/name`. */
export async function addressesOf(
  cluster: TestCluster,
  namespace: string,
  name: string,
): Promise<readonly string[]> {
  const pods = await cluster.pods(namespace, `app.kubernetes.io/name=${name}`);
  return pods.flatMap(({ status }) => status?.podIPs?.[0]?.ip ?? []);
}

export function clustersetName(service: string, namespace = "shop"): string {
  return `${service}.${namespace}.svc.clusterset.local.`;
}

/** The pod `client` of a namespace. */
export class ClientPod {
  readonly #cluster: TestCluster;
  readonly #namespace: string;

  constructor(cluster: TestCluster, namespace = "shop") {
    this.#cluster = cluster;
    this.#namespace = namespace;
  }

  async start(): Promise<void> {
    const kubectl = (command: string) => this.#cluster.kubectl.ok(`-n ${this.#namespace} ${command}`);
    // A new namespace has no ServiceAccount yet.
    await untilPasses("the pod client", () =>
      kubectl("run client --image=client -l app.kubernetes.io/name=client"),
    );
    await untilPasses("the client to run", () => kubectl("wait --for=condition=Ready pod/client"));
  }

  /** Opens one connection. @returns the response, or the error */
  connect(host: string, port = 80): Promise<string> {
    return this.#cluster.exec(this.#namespace, "client", `nc -v -w 2 ${host} ${port} < /dev/null`);
  }

  /** Opens connections one after the other, and asserts that all get a response. @returns the pods that have responded */
  async respondingPods(host: string, count: number): Promise<ReadonlySet<string>> {
    const loop = `for _ in $(seq ${count}); do nc -v -w 3 ${host} 80 < /dev/null 2>&1 || break; done`;
    const output = await this.#cluster.exec(this.#namespace, "client", loop);
    const pods = Array.from(output.matchAll(/^pod ip (\S+)/gm), ([, pod]) => pod!);
    assert.equal(pods.length, count, output);
    return new Set(pods);
  }

  /** Waits until the pods of `server` respond to ten connections in a row. */
  untilServedBy(server: TestCluster, host: string): Promise<void> {
    return untilPasses(`responses of ${host} from ${server.id}`, async () => {
      for (const pod of await this.respondingPods(host, 10)) assert.ok(isOf(server, pod), pod);
    });
  }

  /** Waits until three connections in a row fail with this error. */
  untilBlocked(host: string, error = BLOCKED, port = 80): Promise<void> {
    return untilPasses(`${host} to be blocked`, async () => {
      for (let count = 0; count < 3; count += 1) assert.match(await this.connect(host, port), error);
    });
  }
}
