import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import type { EndpointPort } from "../../model/record.ts";
import type { PlannedEndpoint, SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { LocalDataPlane } from "../local-cluster/local-data-plane.ts";
import { addressKey, reachedIn } from "../objects/reached-endpoints.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import { isRead, type Pauses } from "./endpoint-moves.ts";

/**
 * Works around a defect of Cilium up to 1.17 (cilium/cilium#28094). Cilium ignores that a terminating endpoint is ready again,
 * until the endpoint has been absent from all slices for a moment. This class therefore leaves such endpoints out for one second.
 * It does not do so if a port would lose its last endpoint in use.
 */
export class ReturningEndpoints {
  readonly #dataPlane: Pick<LocalDataPlane, "traits">;
  readonly #pauses: Pauses;
  /** For each service: hashes of the addresses that are currently left out of its slices. */
  readonly #leftOut = new Map<ServiceName, ReadonlySet<number>>();

  constructor(dataPlane: Pick<LocalDataPlane, "traits">, pauses: Pauses) {
    this.#dataPlane = dataPlane;
    this.#pauses = pauses;
  }

  /** @param observed the present slices of the import */
  leaveOut(
    { service, type, clusters }: ImportedService,
    plans: readonly SlicePlan[],
    observed: readonly EndpointSliceObject[],
  ): readonly SlicePlan[] {
    if (!this.#dataPlane.traits.missesReturningEndpoints) return plans;
    const read = observed.filter(({ meta }) => isRead(meta.labels));
    // Only DNS reads the slices of a headless service, and it would deny the name of a pod that is left out.
    const leftOut = type === "Headless" ? new Set<number>() : this.#choose(service, plans, read);
    if (leftOut.size === 0) {
      this.forget(service);
      return plans;
    }
    const written = new Map(read.map((slice) => [slice.meta.name, reachedIn(slice)]));
    const eligible = new Set(
      clusters.flatMap((each) => (each.eligibility === undefined ? each.cluster : [])),
    );
    // While endpoints are left out, the other endpoints in use stay ready, even if the plan marks them as not ready.
    const isInUse = ({ name, cluster }: SlicePlan, each: PlannedEndpoint) =>
      each.endpoint.ready && eligible.has(cluster) && written.get(name)?.get(keyOf(each)) === true;
    const isLeftOut = (each: PlannedEndpoint) => leftOut.has(keyOf(each));
    const affectedPorts = plans.filter(({ endpoints }) => endpoints.some(isLeftOut)).flatMap(portsOf);
    const servedPorts = new Set(
      plans
        .filter((plan) => plan.endpoints.some((each) => !isLeftOut(each) && isInUse(plan, each)))
        .flatMap(portsOf),
    );
    if (affectedPorts.some((port) => !servedPorts.has(port))) {
      this.forget(service);
      return plans;
    }
    return plans.map((plan) => ({
      ...plan,
      endpoints: plan.endpoints
        .filter((each) => !isLeftOut(each))
        .map((each) =>
          isInUse(plan, each) ? { ...each, ready: true, serving: true, terminating: false } : each,
        ),
    }));
  }

  /**
   * Whether ready endpoints of this cluster are left out, or are still marked as terminating.
   * @param observed the present slices with the endpoints of this cluster
   */
  isReturning({ service, clusters }: ImportedService, observed: readonly EndpointSliceObject[]): boolean {
    if (!this.#dataPlane.traits.missesReturningEndpoints) return false;
    const written = observed.filter(({ meta }) => isRead(meta.labels)).map(reachedIn);
    const endpoints = clusters.find(({ own }) => own)?.endpoints ?? [];
    return endpoints.some(({ endpoint }) => {
      const key = addressKey(endpoint.address);
      const isLeftOut = this.#leftOut.get(service)?.has(key) === true;
      return endpoint.ready && (isLeftOut || written.some((slice) => slice.get(key) === false));
    });
  }

  forget(service: ServiceName): void {
    this.#leftOut.delete(service);
    this.#pauses.forget(service);
  }

  #choose(
    service: ServiceName,
    plans: readonly SlicePlan[],
    observed: readonly EndpointSliceObject[],
  ): ReadonlySet<number> {
    const before = this.#leftOut.get(service);
    const terminating = new Set(observed.flatMap(terminatingIn));
    if (before === undefined && terminating.size === 0) return new Set();
    const ready = new Set<number>();
    const returning = new Set<number>();
    for (const { labels, ports, endpoints } of plans) {
      if (!isRead(labels)) continue;
      for (const each of endpoints) {
        if (!each.ready) continue;
        const key = keyOf(each);
        ready.add(key);
        if (backendsOf(key, ports).some((backend) => terminating.has(backend))) returning.add(key);
      }
    }
    if (returning.size > 0) this.#pauses.forget(service);
    else if (before === undefined || this.#pauses.isOver(service)) return new Set();
    const leftOut = new Set([...returning, ...(before ?? [])].filter((key) => ready.has(key)));
    this.#leftOut.set(service, leftOut);
    return leftOut;
  }
}

/** Cilium identifies a backend by address and port. */
function backendsOf(key: number, ports: readonly EndpointPort[]): readonly string[] {
  return ports.map(({ protocol, port }) => `${key} ${protocol}/${port}`);
}

function terminatingIn(slice: EndpointSliceObject): readonly string[] {
  return [...reachedIn(slice)].flatMap(([key, isReady]) =>
    isReady ? [] : backendsOf(key, slice.reachedPorts ?? slice.ports),
  );
}

function keyOf({ endpoint }: PlannedEndpoint): number {
  return addressKey(endpoint.address);
}

function portsOf({ addressType, ports }: SlicePlan): readonly string[] {
  return ports.map(({ protocol, name }) => `${addressType} ${protocol}/${name}`);
}
