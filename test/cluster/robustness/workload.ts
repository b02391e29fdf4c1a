import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../src/model/errors.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { pick, seededRandom } from "../../sim/world/random.ts";
import type { PodObject } from "../support/objects.ts";
import { derivedName, IMPORT_LABEL } from "./judge/views.ts";
import type { Cluster } from "./rig/cluster.ts";
import { ignoreConflict, insist } from "./rig/patience.ts";
import {
  attachedName,
  type Change,
  PATHS,
  POD_PORTS,
  planServices,
  type ServicePlan,
  STEADY,
} from "./services.ts";

const CHANGE_INTERVAL_MS = 2_000;
/** After this many changes, a cluster exports a new service. */
const CHANGES_PER_EXPORT = 12;
const MAX_PODS = 254;
const PORT = { name: "http", port: 80, targetPort: POD_PORTS[0] };

/** Creates the services, and keeps changing them. */
export class Workload {
  readonly services: ServicePlan[];
  readonly #initialCount: number;
  readonly #tenants: ReadonlyMap<string, Tenant>;
  readonly #logFile: string;

  constructor(clusters: readonly Cluster[], logFile: string) {
    this.#tenants = new Map(clusters.map((cluster) => [cluster.plan.id, new Tenant(cluster)]));
    this.services = [...planServices([...this.#tenants.keys()])];
    this.#initialCount = this.services.length;
    this.#logFile = logFile;
  }

  async populate(): Promise<void> {
    for (const service of this.services) {
      for (const [id, tenant] of this.#tenants) {
        if (service.exporters.includes(id)) await tenant.deploy(service);
        if (service.hasPolicy)
          await insist("a policy", () => tenant.createPolicy(service, service.exporters));
        if (service.isAttached) await insist("an attached Service", () => tenant.attach(service));
      }
    }
  }

  /** Changes the services in turn. A change that fails, as during an outage of the API server, is not repeated. */
  async keepChanging(seed: number, signal: AbortSignal): Promise<void> {
    const changing = this.services.filter(({ changes }) => changes.length > 0);
    const running = new Map<string, Promise<unknown>>();
    const start = (key: string, step: () => Promise<unknown>): void => {
      if (running.has(key)) return;
      const done = step().catch((error: unknown) => this.#log(`${key} failed: ${messageOf(error)}`));
      running.set(
        key,
        done.finally(() => running.delete(key)),
      );
    };
    for (let turn = 1; !signal.aborted; turn += 1) {
      const random = seededRandom(`change ${turn} of ${seed}`);
      const service = changing[turn % changing.length]!;
      const change = pick(random, service.changes);
      const anyCluster = pick(random, [...this.#tenants.keys()]);
      const id = change.startsWith("delete-") ? anyCluster : pick(random, service.exporters);
      if (turn % CHANGES_PER_EXPORT === 0) start(`export in ${anyCluster}`, () => this.exportNew(anyCluster));
      start(service.name, () => this.#change(id, service, change, random));
      await sleep(CHANGE_INTERVAL_MS);
    }
    await Promise.all(running.values());
  }

  /** Exports a new service, which then stays unchanged. */
  async exportNew(id: string): Promise<void> {
    const service = { name: `new-${this.services.length}`, exporters: [id], ...STEADY };
    this.services.push(service);
    this.#log(`export ${service.name} in ${id}`);
    await this.#tenants.get(id)!.deploy(service);
  }

  /** Replaces a pod of each service that rolls in a cluster, so that a stale cache is wrong from now on. */
  async roll(id: string): Promise<void> {
    const rolling = this.services.filter(
      ({ changes, exporters }) => changes.includes("replace-pod") && exporters.includes(id),
    );
    await Promise.allSettled(rolling.map((service) => this.#tenants.get(id)!.replacePod(service)));
  }

  /** Must be called before a restore, because the backup may lack the objects of the new services. */
  giveUpNewServices(): void {
    for (let at = this.#initialCount; at < this.services.length; at += 1)
      this.services[at] = { ...this.services[at]!, keeps: "nothing" };
  }

  #change(id: string, service: ServicePlan, change: Change, random: Random): Promise<unknown> {
    this.#log(`${change} ${service.name} in ${id}`);
    return this.#tenants.get(id)!.change(service, change, random);
  }

  #log(text: string): void {
    appendFileSync(this.#logFile, `${new Date().toISOString()} ${text}\n`);
  }
}

/** Writes the objects of one cluster. It also takes the kubelet's part, and reports each pod as ready. */
class Tenant {
  readonly #cluster: Cluster;
  readonly #api: Cluster["controlPlane"]["api"];
  #podCount = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#api = cluster.controlPlane.api;
  }

  async deploy(service: ServicePlan): Promise<void> {
    const number = this.#nextPod();
    await insist("a pod", () => this.#createPod(service, number));
    await insist("a Service", () => this.#createService(service));
    await insist("an export", () => this.#export(service));
  }

  attach({ name }: ServicePlan): Promise<unknown> {
    const metadata = { name: attachedName(name), annotations: { "causeway.dev/attach": name } };
    return this.#api.create(PATHS.services, { metadata, spec: { ports: [PORT] } });
  }

  createPolicy({ name }: ServicePlan, order: readonly string[]): Promise<unknown> {
    const tiers = order.map((id) =>
      id === this.#cluster.plan.id ? { type: "OwnCluster" } : { type: "Clusters", clusters: [id] },
    );
    return this.#api.create(PATHS.policies, {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata: { name },
      // The default hold can grow to five minutes, which is longer than the judge waits.
      spec: { targetRef: { name }, mode: "ActivePassive", hold: { maxSeconds: 30 }, tiers },
    });
  }

  async replacePod(service: ServicePlan): Promise<void> {
    const old = await this.#listPods(service);
    await this.#createPod(service, this.#nextPod());
    // The newest of the old pods stays, so that a restore between these steps cannot leave the service empty.
    await this.#deletePods(old.filter(({ status }) => status?.podIPs).slice(0, -1));
  }

  async change(service: ServicePlan, change: Change, random: Random): Promise<unknown> {
    const { name, exporters } = service;
    const { objects } = this.#cluster.mirror;
    const remove = (path: string, object = name) => this.#api.delete(`${path}/${object}`);
    switch (change) {
      case "replace-pod":
        return this.replacePod(service);
      case "toggle-pods": {
        const pods = await this.#listPods(service);
        return pods.length > 0 ? this.#deletePods(pods) : this.#createPod(service, this.#nextPod());
      }
      case "toggle-policy":
        if (objects.policies.has(name)) return remove(PATHS.policies);
        return this.createPolicy(service, pick(random, [exporters, exporters.toReversed()]));
      case "toggle-export":
        return objects.exports.has(name) ? remove(PATHS.exports) : this.#export(service);
      case "recreate":
        await remove(PATHS.services);
        return this.#createService({ ...service, isHeadless: random() < 0.5 });
      case "change-ports": {
        const port = { ...PORT, name: pick(random, ["http", "web"]), targetPort: pick(random, POD_PORTS) };
        return this.#api.merge(`${PATHS.services}/${name}`, { spec: { ports: [port] } });
      }
      case "delete-import":
        return remove(PATHS.imports);
      case "delete-derived": {
        const derived = derivedName(objects, name);
        return derived && remove(PATHS.services, derived);
      }
      case "delete-slices":
        return this.#api.delete(`${PATHS.slices}?labelSelector=${IMPORT_LABEL}%3D${name}`);
    }
  }

  #createService({ name, isHeadless }: ServicePlan): Promise<unknown> {
    const spec = { selector: { app: name }, ports: [PORT], ...(isHeadless && { clusterIP: "None" }) };
    return this.#api.create(PATHS.services, { metadata: { name }, spec });
  }

  #export({ name }: ServicePlan): Promise<unknown> {
    return this.#api.create(PATHS.exports, {
      apiVersion: "multicluster.x-k8s.io/v1beta1",
      kind: "ServiceExport",
      metadata: { name },
    });
  }

  /** No address is used twice, so a stale list of endpoints never becomes right again. */
  #nextPod(): number {
    if (this.#podCount === MAX_PODS) throw new Error("the node has no more pod addresses");
    this.#podCount += 1;
    return this.#podCount;
  }

  async #createPod(service: ServicePlan, number: number): Promise<void> {
    const [node] = this.#cluster.plan.nodes;
    const name = `${service.name}-${String(number).padStart(3, "0")}`;
    const ip = node.podCidrs[0]!.replace("0/24", String(number));
    const spec = {
      nodeName: node.name,
      terminationGracePeriodSeconds: 0,
      containers: [{ name: "app", image: "app" }],
    };
    await this.#api
      .create(PATHS.pods, { metadata: { name, labels: { app: service.name } }, spec })
      .catch(ignoreConflict);
    await this.#api.merge(`${PATHS.pods}/${name}/status`, {
      status: {
        phase: "Running",
        podIP: ip,
        podIPs: [{ ip }],
        conditions: [{ type: "Ready", status: "True" }],
      },
    });
  }

  /** Returns the oldest first. */
  #listPods({ name }: ServicePlan): Promise<readonly PodObject[]> {
    return this.#api.list<PodObject>(PATHS.pods, `labelSelector=app%3D${name}`);
  }

  async #deletePods(pods: readonly PodObject[]): Promise<void> {
    for (const { metadata } of pods) await this.#api.delete(`${PATHS.pods}/${metadata.name}`);
  }
}
