import { fields, items, text } from "../../../src/text/json.ts";
import { labelsOf, SLICES } from "../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import type { SimulatedPlane } from "./judge/data-planes.ts";
import { CART, Scene, SETTLE_MS } from "./scene.ts";

export const LOCAL_PODS = ["10.1.0.1", "10.1.0.2", "10.1.0.3"];
export const WEST_POD = "10.2.0.1";

/** East and west export `cart` without a policy. The Service `basket` has no selector, and is attached to the import. */
export class LinkerdScene extends Scene {
  constructor(dataPlane: SimulatedPlane = "linkerd") {
    super("linkerd", [{ ...HTTP, targetPort: 8080 }], { dataPlane });
    this.cluster.serve(CART, false);
    this.cluster.annotate("basket", { "causeway.dev/attach": "cart" });
    this.setPods(LOCAL_PODS);
    this.setExport(makeState(WEST, {}, [makeEndpoint(WEST_POD)]));
  }

  get derived(): string {
    return text(fields(this.cluster.derivedOf(CART)?.metadata).name);
  }

  get hasSelector(): boolean {
    return fields(this.cluster.derivedOf(CART)?.spec).selector !== undefined;
  }

  async begin(): Promise<void> {
    await this.start();
    await this.settle();
  }

  settle(): Promise<void> {
    return this.passTime(SETTLE_MS);
  }

  /** The pod at the n-th address runs on the node `node-<n>`. */
  setPods(addresses: readonly string[]): void {
    this.setOwnPods(
      CART,
      addresses.map((address, at) => makeEndpoint(address, { node: `node-${at}` })),
    );
  }

  /** Gives the addresses of {@link LOCAL_PODS} to pods with new names. */
  replacePodsInPlace(): void {
    const others = ["10.1.9.1", "10.1.9.2", "10.1.9.3"];
    this.setPods(others);
    // The names of the former pods are now taken.
    this.setPods([...others, ...LOCAL_PODS]);
    this.setPods(LOCAL_PODS);
  }

  /** The IPv4 addresses that a running client of Linkerd has for a Service. */
  reachedByLinkerd(service = this.derived): readonly string[] {
    const backends = this.cluster.linkerd!.model.backendsOf(service, HTTP.name);
    return backends.filter((each) => each.includes(".")).map((each) => each.split(":")[0]!);
  }

  /** The `targetRef` of each endpoint that has one in the slices of a Service, by address. */
  referencesIn(service = this.derived): Readonly<Record<string, unknown>> {
    const { api } = this.cluster;
    const endpoints = api
      .keys(SLICES)
      .map((key) => api.get(SLICES, key)!)
      .filter((slice) => labelsOf(slice)["kubernetes.io/service-name"] === service)
      .flatMap(({ endpoints }) => items(endpoints).map(fields));
    return Object.fromEntries(
      endpoints.flatMap(({ addresses, targetRef }) =>
        targetRef === undefined ? [] : [[text(items(addresses)[0]), targetRef]],
      ),
    );
  }
}
