import type { Storage } from "../../src/embedded-kubernetes/api/storage.ts";
import { SLICES } from "../support/many-services.ts";
import { namespaceObject, nodeObject, serviceObject, sliceObject, ZONES } from "./objects.ts";

/** Services that each cluster exports. The first one has a node port. */
const EXPORTS = 20;
const PODS_PER_EXPORT = 10;
const DAEMON_SETS = 5;
const PODS_PER_FULL_SLICE = 100;
/** With 7.5 slices for each node, 5,000 nodes have the 150,000 pods that Kubernetes supports, besides the DaemonSets. */
const PODS_PER_SLICE = 4;

interface Slice {
  readonly namespace: string;
  readonly service: string;
  readonly part: number;
  readonly pods: { readonly node: number; host: number }[];
}

/** Fills a cluster, and changes it as its controllers would. It skips the API server's validation, which would take minutes. */
export class Workloads {
  readonly #storage: Storage;
  readonly #nodes: number[] = [];
  readonly #firstNode: number;
  readonly #slices: Record<"tenant" | "daemonSet" | "exported", Slice[]> = {
    tenant: [],
    daemonSet: [],
    exported: [],
  };
  #podCount = 0;
  #serviceCount = 0;
  #namespaceCount = 0;
  #isZoneDown = false;

  /** @param firstNode the number of a node determines its addresses, so two clusters need different ones */
  constructor(storage: Storage, nodeCount: number, firstNode = 0) {
    this.#storage = storage;
    this.#firstNode = firstNode;
    for (let at = 0; at < nodeCount; at += 1) this.addNode();
    for (let at = 0; at < 1.5 * nodeCount; at += 1) this.addNamespace();
    for (let at = 0; at < 5 * nodeCount; at += 1) {
      const key = this.addService();
      for (let part = 0; part <= at % 2; part += 1)
        this.#slices.tenant.push({ ...key, part, pods: this.#schedule(PODS_PER_SLICE) });
    }
    for (let at = 0; at < DAEMON_SETS; at += 1) this.#addDaemonSet(at);
    storage.revisions.put("namespaces", namespaceObject("shop"));
    for (let at = 0; at < EXPORTS; at += 1) this.#addExport(at);
    for (const slice of Object.values(this.#slices).flat()) this.#write(slice);
  }

  addNode(): void {
    const node = this.#firstNode + this.#nodes.length;
    this.#nodes.push(node);
    this.reportNode(node);
  }

  /** Writes the status of a node, as its kubelet does every few minutes. */
  reportNode(node: number): void {
    this.#storage.revisions.put("nodes", nodeObject(node, this.#isUp(node)));
  }

  addNamespace(): void {
    this.#storage.revisions.put("namespaces", namespaceObject(`app-${this.#namespaceCount}`));
    this.#namespaceCount += 1;
  }

  addService(
    namespace = `app-${this.#serviceCount % this.#namespaceCount}`,
    service = `service-${this.#serviceCount}`,
    nodePort?: number,
  ): Pick<Slice, "namespace" | "service"> {
    this.#serviceCount += 1;
    this.#storage.revisions.put("services", serviceObject(namespace, service, this.#serviceCount, nodePort));
    return { namespace, service };
  }

  /** Gives one pod another address. Successive steps change different slices. */
  replacePod(kind: "tenant" | "daemonSet" | "exported", step: number): void {
    const slices = this.#slices[kind];
    const slice = slices[step % slices.length]!;
    slice.pods[Math.floor(step / slices.length) % slice.pods.length]!.host ^= 128;
    this.#write(slice);
  }

  /** @returns the writes by which Kubernetes reports that the nodes of one zone, and then their pods, have failed or recovered */
  setZoneDown(isDown: boolean): Record<"nodes" | "slices", (() => void)[]> {
    this.#isZoneDown = isDown;
    const slices = Object.values(this.#slices)
      .flat()
      .filter(({ pods }) => pods.some(({ node }) => isInFirstZone(node)));
    return {
      nodes: this.#nodes.filter(isInFirstZone).map((node) => () => this.reportNode(node)),
      slices: slices.map((slice) => () => this.#write(slice)),
    };
  }

  get readyExportedPods(): number {
    return this.#slices.exported.flatMap(({ pods }) => pods).filter(({ node }) => this.#isUp(node)).length;
  }

  #addDaemonSet(at: number): void {
    const key = this.addService("kube-system", `agent-${at}`);
    for (const [part, nodes] of Map.groupBy(this.#nodes, (node) => Math.floor(node / PODS_PER_FULL_SLICE)))
      this.#slices.daemonSet.push({ ...key, part, pods: nodes.map((node) => ({ node, host: 2 + at })) });
  }

  #addExport(at: number): void {
    const key = this.addService("shop", `exported-${at}`, at === 0 ? 30_080 : undefined);
    this.#slices.exported.push({ ...key, part: 0, pods: this.#schedule(PODS_PER_EXPORT) });
    this.#storage.create("serviceexports.multicluster.x-k8s.io", {
      apiVersion: "multicluster.x-k8s.io/v1beta1",
      kind: "ServiceExport",
      metadata: { namespace: key.namespace, name: key.service },
    });
  }

  #schedule(count: number): Slice["pods"] {
    const { length } = this.#nodes;
    return Array.from({ length: count }, () => {
      this.#podCount += 1;
      return { node: this.#nodes[this.#podCount % length]!, host: 10 + Math.floor(this.#podCount / length) };
    });
  }

  #write({ namespace, service, part, pods }: Slice): void {
    const withState = pods.map((pod) => ({ ...pod, isReady: this.#isUp(pod.node) }));
    this.#storage.revisions.put(SLICES, sliceObject(namespace, service, part, withState));
  }

  #isUp(node: number): boolean {
    return !this.#isZoneDown || !isInFirstZone(node);
  }
}

function isInFirstZone(node: number): boolean {
  return node % ZONES === 0;
}
