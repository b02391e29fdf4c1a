import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { familyOf } from "../../model/network/address.ts";
import type { IpFamily } from "../../model/record.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { ServiceObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";

/** Pause after a refused request for a second family. A ServiceCIDR can exist before all API servers are dual-stack. */
const RETRY_MS = 300_000;

/**
 * Learns from the ServiceCIDRs and the ClusterIPs of this cluster which IP families its Services can have. When a cluster becomes
 * dual-stack, an existing Service gets its second address only on request, even with `PreferDualStack` (kubernetes
 * pkg/registry/core/service/storage/alloc.go).
 */
export class ServiceFamilies {
  /** Called when the cluster has become dual-stack. */
  onDualStack: () => void = () => {};
  readonly #clock: Clock;
  readonly #known = new Set<IpFamily>();
  /** When the API server last had no address of the second family (monotonic). */
  #unavailableMs = Number.NEGATIVE_INFINITY;
  /** When a request of each service was last refused for another reason, such as a webhook of its namespace. */
  readonly #refusedMs = new Map<ServiceName, number>();

  constructor({ informers: { services, serviceCidrs }, clock }: ControllerContext) {
    this.#clock = clock;
    for (const { clusterIps } of services.values()) this.#learn(clusterIps);
    for (const { cidrs } of serviceCidrs.values()) this.#learn(cidrs);
    services.onChange((_key, next) => this.#learn(next?.clusterIps));
    serviceCidrs.onChange((_key, next) => this.#learn(next?.cidrs));
  }

  /** Time until a second family may be requested again; 0 if it may be requested now. */
  waitMs(service: ServiceName): number {
    const sinceMs = Math.max(this.#unavailableMs, this.#refusedMs.get(service) ?? Number.NEGATIVE_INFINITY);
    return Math.max(0, sinceMs + RETRY_MS - this.#clock.now());
  }

  recordUnavailable(): void {
    this.#unavailableMs = this.#clock.now();
  }

  recordRefusal(service: ServiceName): void {
    this.#refusedMs.set(service, this.#clock.now());
  }

  forget(service: ServiceName): void {
    this.#refusedMs.delete(service);
  }

  /** Finds a family that this cluster and an export have, and that the derived Service lacks. */
  findMissing({ clusters }: ImportedService, { ipFamilies }: ServiceObject): IpFamily | undefined {
    if (ipFamilies.length !== 1) return undefined;
    const other = ipFamilies[0] === "IPv4" ? "IPv6" : "IPv4";
    const isUsable =
      this.#known.has(other) && clusters.some(({ record }) => record.ipFamilies.includes(other));
    return isUsable ? other : undefined;
  }

  #learn(addresses: readonly string[] = []): void {
    if (this.#known.size === 2) return;
    for (const address of addresses) this.#known.add(familyOf(address));
    if (this.#known.size === 2) this.onDualStack();
  }
}
