import { queryDns } from "../../dns/dns-client.ts";
import { wireName } from "../../dns/message/name.ts";
import { RCODE_SERVFAIL } from "../../dns/message/protocol.ts";
import { NODES, PODS, SERVICES } from "../../embedded-kubernetes/api/kinds/resources.ts";
import type { RunningCluster } from "../demo.ts";
import { DEMO_HOST } from "../ports.ts";
import type { Power } from "../power.ts";
import { KubeProxy } from "./kube-proxy.ts";

const DNS_TIMEOUT_MS = 2_000;

export interface Outcome {
  /** The cluster whose pod has answered. Absent if the request failed. */
  readonly answeredBy?: string;
  readonly text: string;
}

const failure = (reason: string): Outcome => ({ text: `The request failed: ${reason}` });

/**
 * Simulates a client pod on the first node of a cluster. It queries the real DNS server, and follows the real EndpointSlices.
 * Pods are only objects with made-up addresses, so it looks up the chosen address instead of connecting to it.
 */
export class Client {
  readonly #cluster: RunningCluster;
  readonly #all: readonly RunningCluster[];
  readonly #power: Power;
  readonly #kubeProxy: KubeProxy;

  constructor(cluster: RunningCluster, all: readonly RunningCluster[], power: Power) {
    this.#cluster = cluster;
    this.#all = all;
    this.#power = power;
    this.#kubeProxy = new KubeProxy(cluster.api.storage, cluster.nodes[0]!);
  }

  async request(name: string, port: number): Promise<Outcome> {
    const { id, api } = this.#cluster;
    if (!this.#power.isOn(id)) return failure(`this client runs in ${id}, which has no power`);
    if (wireName(name) === undefined)
      return failure(`a name of ${name.length} characters is too long for DNS`);
    const addresses = await this.#resolve(name).catch(() => undefined);
    if (addresses === undefined) return failure(`the DNS server of ${id} does not answer`);
    const [address] = addresses;
    if (address === undefined) return failure(`${name} has no IPv4 address in ${id}`);
    const service = api.storage.list(SERVICES).find(({ spec }) => spec.clusterIPs?.includes(address));
    // A headless name resolves to the pods themselves.
    const endpoint = service === undefined ? address : this.#kubeProxy.choose(service, port);
    return endpoint === undefined ? failure(`${address}:${port} has no endpoints`) : this.#answerOf(endpoint);
  }

  listClustersWithoutPower(): readonly string[] {
    return this.#all.map(({ id }) => id).filter((id) => !this.#power.isOn(id));
  }

  /** Returns the addresses from the first replica that answers. A SERVFAIL counts last, because a starting replica sends it. */
  async #resolve(name: string): Promise<readonly string[]> {
    const queries = [this.#cluster, ...this.#cluster.others].map(({ ports }) => {
      const server = { host: DEMO_HOST, port: ports.dns };
      return queryDns({ server, transport: "tcp", name, type: "A", timeoutMs: DNS_TIMEOUT_MS });
    });
    const successes = queries.map(async (query) => {
      const reply = await query;
      if (reply.rcode === RCODE_SERVFAIL) throw new Error("SERVFAIL");
      return reply;
    });
    const { answers } = await Promise.any(successes).catch(() => Promise.any(queries));
    return answers.flatMap((answer) => ("address" in answer ? answer.address : []));
  }

  #answerOf(address: string): Outcome {
    for (const { id, api } of this.#all) {
      const pod = api.storage.list(PODS).find(({ status }) => status?.podIP === address);
      if (pod === undefined) continue;
      if (!this.#power.isOn(id)) return failure(`it went to ${address} in ${id}, which has no power`);
      const node = api.storage.get(NODES, { name: pod.spec.nodeName ?? "" });
      if (!node?.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True"))
        return failure(`it went to ${address} in ${id}, whose node is down`);
      return { answeredBy: id, text: `Hello from ${id}: pod ${pod.metadata.name} at ${address}` };
    }
    return failure(`it went to ${address}, and no pod has that address`);
  }
}
