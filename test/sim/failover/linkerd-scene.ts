import { fields, items, text } from "../../../src/text/json.ts";
import { labelsOf, SLICES } from "../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import type { SimulatedPlane } from "./judge/data-planes.ts";
import { CART, Scene, SETTLE_MS } from "./scene.ts";

export const LOCAL_PODS = ["10.1.0.1", "10.1.0.2", "10.1.0.3"];
export const WEST_POD = "10.2.0.1";

/**
 * A scene in which east and west export `cart` without a policy. The Service `basket` has no selector, and is attached to the import of
 * `cart`.
 */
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

  /** Sets the local pods of `cart`. The pod at index n runs on the node `node-<n>`. */
  setPods(addresses: readonly string[]): void {
    this.setOwnPods(
      CART,
      addresses.map((address, at) => makeEndpoint(address, { node: `node-${at}` })),
    );
  }

  /** Replaces the pods at {@link LOCAL_PODS} with pods that have the same addresses but different names. */
  replacePodsInPlace(): void {
    const others = ["10.1.9.1", "10.1.9.2", "10.1.9.3"];
    this.setPods(others);
    // The temporary pods have taken the old names, so the pods that are added now get new names.
    this.setPods([...others, ...LOCAL_PODS]);
    this.setPods(LOCAL_PODS);
  }

  /** The IPv4 addresses that a running client of Linkerd has for a Service. */
  reachedByLinkerd(service = this.derived): readonly string[] {
    const backends = this.cluster.linkerd!.model.backendsOf(service, HTTP.name);
    return backends.filter((each) => each.includes(".")).map((each) => each.split(":")[0]!);
  }

  /** Returns the `targetRef`s in the EndpointSlices of a Service, by endpoint address. */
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
