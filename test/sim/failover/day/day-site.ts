import { isDeepStrictEqual } from "node:util";
import { type ClusterId, parseServiceName } from "../../../../src/model/names.ts";
import type { Endpoint } from "../../../../src/model/record.ts";
import type { Clock } from "../../../../src/runtime/clock.ts";
import { defined, fields } from "../../../../src/text/json.ts";
import { EXPORTS } from "../../../kubernetes/world.ts";
import { CART, makeEndpoint } from "../../../resolve/builders.ts";
import { FailoverCluster, type PodPort } from "../cluster.ts";
import type { SimulatedDaemon } from "../daemon.ts";
import type { Pod } from "../judge/truth.ts";

/** Another application, which listens on the same port. */
export const BLOG = parseServiceName("blog/web");
const NODE_COUNT = 3;
const MAX_PODS = 600;

/** A cluster with the Deployments of shop/cart and blog/web. Addresses are `10.CLUSTER.NODE.NUMBER`. */
export class DaySite {
  readonly id: ClusterId;
  readonly cluster: FailoverCluster;
  /** The first two numbers of its addresses, as in `10.2.`. */
  readonly prefix: string;
  readonly daemonAddress: string;
  /** The pods of shop/cart, by address. A Pending pod has no address, so it is absent. */
  readonly pods = new Map<string, Pod["state"]>();
  /** The addresses of blog/web. */
  readonly blog = new Set<string>();
  /** The annotations that the script has set on the ServiceExport shop/cart. */
  readonly annotations = new Map<string, string | undefined>();
  /** The names of the ports at which its pods of shop/cart refuse all connections. */
  readonly refusedPorts = new Set<string>();
  /** The weight of its ClusterSetMember in east. */
  weight: number | undefined;
  daemon: SimulatedDaemon | undefined;
  mostPods = 0;
  #addressCount = 0;

  constructor(id: ClusterId, number: number, clock: Clock, ports: readonly PodPort[]) {
    this.id = id;
    this.prefix = `10.${number}.`;
    this.daemonAddress = `${this.prefix}0.250`;
    this.cluster = new FailoverCluster(clock, ports);
    this.cluster.api.put("namespaces", { metadata: { name: "blog" } });
    this.cluster.api.put("nodes", { metadata: { name: "node-0" } });
    this.cluster.setMember(id, {});
  }

  get ready(): readonly string[] {
    return [...this.pods.keys()].filter((address) => this.pods.get(address) === "ready");
  }

  /** Allocates in turn, as the CNI plugin host-local does. */
  newAddress(): string {
    const number = this.#addressCount++ % MAX_PODS;
    const address = `${this.prefix}${number % NODE_COUNT}.${Math.floor(number / NODE_COUNT) + 1}`;
    return this.pods.has(address) || this.blog.has(address) ? this.newAddress() : address;
  }

  /** Changes pods of shop/cart. The state undefined deletes them. */
  set(addresses: readonly string[], state: Pod["state"] | undefined): void {
    for (const address of addresses) {
      if (state === undefined) this.pods.delete(address);
      else this.pods.set(address, state);
    }
    this.mostPods = Math.max(this.mostPods, this.ready.length);
    this.cluster.setPods(
      CART,
      Array.from(this.pods, (pod) => endpointOf(...pod)),
    );
  }

  /** Replaces all pods of shop/cart. @returns whether they have changed */
  replace(pods: ReadonlyMap<string, Pod["state"]>): boolean {
    if (isDeepStrictEqual(pods, this.pods)) return false;
    this.pods.clear();
    for (const [address, state] of pods) this.pods.set(address, state);
    this.set([], undefined);
    return true;
  }

  add(count: number, state: Pod["state"] = "ready"): readonly string[] {
    const addresses = Array.from({ length: count }, () => this.newAddress());
    this.set(addresses, state);
    return addresses;
  }

  addToBlog(addresses: readonly string[]): void {
    for (const address of addresses) this.blog.add(address);
    this.cluster.setPods(
      BLOG,
      Array.from(this.blog, (address) => endpointOf(address, "ready")),
    );
  }

  /** Sets or removes an annotation of the ServiceExport shop/cart. */
  annotate(key: string, value: string | undefined): void {
    this.annotations.set(key, value);
    this.cluster.api.edit(EXPORTS, CART, (object) => {
      const metadata = fields(object.metadata);
      object.metadata = {
        ...metadata,
        annotations: fields(defined({ ...fields(metadata.annotations), [key]: value })),
      };
    });
  }
}

function endpointOf(address: string, state: Pod["state"]): Endpoint {
  return makeEndpoint(address, {
    node: `node-${address.split(".")[2]}`,
    ready: state === "ready",
    serving: state !== "unready",
    terminating: state === "terminating",
  });
}
