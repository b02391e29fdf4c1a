import { ENDPOINT_SLICES } from "../../embedded-kubernetes/api/kinds/resources.ts";
import type { Service, SliceEndpoint } from "../../embedded-kubernetes/api/kinds/service-types.ts";
import type { Storage } from "../../embedded-kubernetes/api/storage.ts";
import { SERVICE_NAME_LABEL } from "../../model/well-known-labels.ts";
import type { DemoNode } from "../clusters.ts";

/**
 * Chooses the endpoint for a TCP connection over IPv4, by the rules of kube-proxy on one node:
 * https://kubernetes.io/docs/reference/networking/virtual-ips/. Endpoints take turns, as in its IPVS mode.
 */
export class KubeProxy {
  readonly #storage: Storage;
  readonly #node: DemoNode;
  readonly #lastChosen = new WeakMap<Service, string>();

  constructor(storage: Storage, node: DemoNode) {
    this.#storage = storage;
    this.#node = node;
  }

  /** @returns the address of the endpoint, or undefined if the port has none */
  choose(service: Service, port: number): string | undefined {
    const addresses = this.#usable(this.#endpointsOf(service, port))
      .flatMap((endpoint) => endpoint.addresses.slice(0, 1))
      .sort();
    const last = this.#lastChosen.get(service) ?? "";
    if (service.spec.sessionAffinity === "ClientIP" && addresses.includes(last)) return last;
    const chosen = addresses.find((address) => address > last) ?? addresses[0];
    if (chosen !== undefined) this.#lastChosen.set(service, chosen);
    return chosen;
  }

  #endpointsOf({ metadata, spec }: Service, port: number): readonly SliceEndpoint[] {
    const servicePort = spec.ports?.find((each) => each.port === port && each.protocol === "TCP");
    if (servicePort === undefined) return [];
    const labelSelector = `${SERVICE_NAME_LABEL}=${metadata.name}`;
    return this.#storage
      .list(ENDPOINT_SLICES, { namespace: metadata.namespace, labelSelector })
      .filter(({ addressType }) => addressType === "IPv4")
      .filter(({ ports }) => ports?.some(({ name = "" }) => name === (servicePort.name ?? "")))
      .flatMap(({ endpoints }) => endpoints ?? [])
      .filter(({ nodeName }) => spec.internalTrafficPolicy !== "Local" || nodeName === this.#node.name);
  }

  /** Returns the ready endpoints, narrowed by zone hints if all have some. Without a ready one, terminating endpoints serve. */
  #usable(endpoints: readonly SliceEndpoint[]): readonly SliceEndpoint[] {
    const ready = endpoints.filter(({ conditions }) => conditions?.ready !== false);
    if (ready.length === 0)
      return endpoints.filter(({ conditions }) => conditions?.serving !== false && conditions?.terminating);
    const hinted = ready.filter(({ hints }) => hints?.forZones?.some(({ name }) => name === this.#node.zone));
    return hinted.length > 0 && ready.every(({ hints }) => hints?.forZones?.length) ? hinted : ready;
  }
}
