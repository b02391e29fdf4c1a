import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { StoredFailure } from "../../model/recovery.ts";
import { hasFailed } from "../../resolve/selection/cluster-eligibility.ts";
import { partsOf, routesOf } from "../../resolve/traffic/routes.ts";

/** The causes under which held clusters are stored. Clients outside the clusters have their own holds. */
const [HELD, HELD_OUTSIDE] = ["held", "heldOutside"] as const;

/**
 * Remembers, for each service with `onIsolation: Freeze`, the clusters that have no traffic because of a hold, or have failed again
 * in that hold. `Freeze` does not cover them. The recorded failures cannot tell this, because each one replaces the one before.
 */
export class HeldClusters {
  readonly #byService = new Map<ServiceName, readonly StoredFailure[]>();

  has(service: ServiceName, cluster: ClusterId, isOutside: boolean): boolean {
    return this.#find(service, cluster, isOutside ? HELD_OUTSIDE : HELD) !== undefined;
  }

  /**
   * Must be called with each result of a service.
   * @returns whether that result is outdated, because it assumed that `Freeze` covers an unreachable cluster that is held now
   */
  record(service: ServiceName, resolved: ImportedService | undefined, nowMs: number): boolean {
    const before = this.#byService.get(service) ?? [];
    const held = resolved?.failover?.rules.onIsolation === "freeze" ? this.#heldIn(resolved, nowMs) : [];
    if (held.length > 0) this.#byService.set(service, held);
    else this.#byService.delete(service);
    const isUnreachable = (id: ClusterId) =>
      resolved?.clusters.some(({ cluster, verdict }) => cluster === id && verdict === "unreachable");
    return held.some((each) => !before.includes(each) && isUnreachable(each.cluster));
  }

  list(): readonly StoredFailure[] {
    return [...this.#byService.values()].flat();
  }

  /** Adds an item of {@link list} from another process. @returns false for any other failure */
  adopt(service: ServiceName, failure: StoredFailure): boolean {
    if (failure.cause !== HELD && failure.cause !== HELD_OUTSIDE) return false;
    this.#byService.set(service, [...(this.#byService.get(service) ?? []), failure]);
    return true;
  }

  #heldIn(resolved: ImportedService, nowMs: number): readonly StoredFailure[] {
    const { service, clusters, outsideClusters = [] } = resolved;
    const entriesOf = (exporter: ImportedCluster, cause: string): readonly StoredFailure[] => {
      const { cluster, own, eligibility } = exporter;
      if (own || eligibility === undefined) return [];
      const known = this.#find(service, cluster, cause);
      if (hasFailed(eligibility)) return known ? [known] : [];
      if (eligibility.kind !== "recovering" || hasTraffic(resolved, exporter, cause === HELD_OUTSIDE))
        return [];
      return [known ?? { service, cluster, cause, count: 1, isFailing: true, lastFailureMs: nowMs }];
    };
    return [
      ...clusters.flatMap((each) => entriesOf(each, HELD)),
      ...outsideClusters.flatMap((each) => entriesOf(each, HELD_OUTSIDE)),
    ];
  }

  #find(service: ServiceName, cluster: ClusterId, cause: string): StoredFailure | undefined {
    return this.#byService.get(service)?.find((each) => each.cluster === cluster && each.cause === cause);
  }
}

/** Whether a cluster gets connections. During its hold it does if the others have too few pods. */
function hasTraffic(resolved: ImportedService, exporter: ImportedCluster, isOutside: boolean): boolean {
  if (isOutside) return exporter.endpoints.some(({ listed }) => listed);
  const parts = routesOf(resolved).flatMap(partsOf);
  return parts.some(({ cluster, chosen }) => cluster === exporter.cluster && chosen > 0);
}
