import { setTimeout as sleep } from "node:timers/promises";
import { SERVICE_NAME_LABEL } from "../../../src/model/well-known-labels.ts";
import { run } from "../commands.ts";
import { log } from "../log.ts";
import { ApiClient } from "../support/api-client.ts";
import { type EndpointSlice, endpointsOf, type Service } from "../support/objects.ts";
import type { ApiFacts } from "./facts.ts";
import type { ClusterPlan, NodePlan } from "./topology.ts";

const INTERVAL_MS = 500;

interface LoadBalancer {
  readonly ip: string;
  /** The node to which the address is routed. */
  node?: NodePlan;
}

/** Gives each Service of type LoadBalancer an IPv4 address, and routes it to a node with a ready endpoint, as MetalLB does. */
export class LoadBalancers implements AsyncDisposable {
  readonly #plan: ClusterPlan;
  readonly #api: ApiClient;
  readonly #namespaces: readonly string[];
  readonly #byService = new Map<string, LoadBalancer>();
  readonly #running: Promise<void>;
  #isStopped = false;

  /** @param namespaces network namespaces of the other clusters' nodes; inside the cluster, kube-proxy handles the address */
  constructor(plan: ClusterPlan, api: ApiFacts, namespaces: readonly string[]) {
    this.#plan = plan;
    this.#api = new ApiClient(api);
    this.#namespaces = namespaces;
    this.#running = this.#run();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
    this.#api[Symbol.dispose]();
  }

  async #run(): Promise<void> {
    let lastError = "";
    while (!this.#isStopped) {
      try {
        await this.#reconcileAll();
      } catch (error) {
        if (String(error) !== lastError) log(`Load balancers of ${this.#plan.id}: ${String(error)}`);
        lastError = String(error);
      }
      await sleep(INTERVAL_MS);
    }
  }

  /** Sends at most two selective requests, because the clusters share their CPU time with the daemons that tests measure. */
  async #reconcileAll(): Promise<void> {
    // The field selector needs Kubernetes 1.31 or newer.
    const services = await this.#api.list<Service>(
      "/api/v1/services",
      "fieldSelector=spec.type=LoadBalancer",
    );
    if (services.length === 0) return;
    const names = services.map(({ metadata }) => metadata.name);
    const slices = await this.#api.list<EndpointSlice>(
      "/apis/discovery.k8s.io/v1/endpointslices",
      `labelSelector=${encodeURIComponent(`${SERVICE_NAME_LABEL} in (${names.join()})`)}`,
    );
    for (const service of services) await this.#reconcile(service, slices);
  }

  async #reconcile(service: Service, allSlices: readonly EndpointSlice[]): Promise<void> {
    const { namespace, name, uid = "" } = service.metadata;
    const balancer = this.#byService.get(uid) ?? (await this.#assignAddress(service));
    this.#byService.set(uid, balancer);
    const slices = allSlices.filter(
      ({ metadata }) => metadata.namespace === namespace && metadata.labels?.[SERVICE_NAME_LABEL] === name,
    );
    const ready = endpointsOf(slices).filter(({ conditions }) => conditions?.ready);
    const node = [balancer.node ?? [], this.#plan.nodes]
      .flat()
      .find((each) => ready.some(({ nodeName }) => nodeName === each.name));
    if (node === undefined || node === balancer.node) return;
    for (const other of this.#namespaces)
      await run("ip", ["-n", other, "route", "replace", balancer.ip, "via", node.addresses[0]!]);
    balancer.node = node;
  }

  async #assignAddress({ metadata: { namespace, name } }: Service): Promise<LoadBalancer> {
    const ip = `${this.#plan.loadBalancerPrefix}.${this.#byService.size + 1}`;
    await this.#api.merge(`/api/v1/namespaces/${namespace}/services/${name}/status`, {
      status: { loadBalancer: { ingress: [{ ip }] } },
    });
    return { ip };
  }
}
