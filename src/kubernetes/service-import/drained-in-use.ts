import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { isDrained } from "../../model/restriction.ts";
import { partsOf, routesOf } from "../../resolve/traffic/routes.ts";
import { isRead } from "../endpoint-slice/endpoint-moves.ts";
import { sourceOf } from "../endpoint-slice/write-slices.ts";
import type { SliceIndex } from "../informer/slice-index.ts";
import { isBuiltIn } from "../informer/slice-owner.ts";
import { reachedIn } from "../objects/reached-endpoints.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import { type DerivedServices, derivedKey } from "./derived-service.ts";
import { maySelect } from "./service-view.ts";

/**
 * Lists the drained clusters that should get no traffic of an import, but that its EndpointSlices or a selector still lead to.
 * With a selector, one slice lists a pod as ready and another as a last resort, and each kube-proxy may read either.
 * It plans no slices, because each request of `/status` calls it for all imports.
 */
export function findDrainedInUse(
  imported: ImportedService,
  index: SliceIndex,
  derived: DerivedServices | undefined,
): readonly ClusterId[] {
  const { service, clusters } = imported;
  return clusters.flatMap(({ cluster, own, eligibility }) => {
    if (!isDrained(eligibility)) return [];
    const isLastResort = routesOf(imported)
      .flatMap(partsOf)
      .some((part) => part.cluster === cluster && part.chosen > 0);
    if (isLastResort) return [];
    if (own && derived !== undefined && maySelect(derived.viewOf(service))) return cluster;
    const slices = [
      ...index.ofImport(service).filter((slice) => sourceOf(slice) === cluster),
      ...(own ? index.ofService(derivedKey(service)).filter(isBuiltIn) : []),
    ];
    return slices.some(getsTraffic) ? cluster : [];
  });
}

function getsTraffic(slice: EndpointSliceObject): boolean {
  const ports = slice.reachedPorts ?? slice.ports;
  return (
    isRead(slice.meta.labels) &&
    ports.length > 0 &&
    reachedIn(slice)
      .values()
      .some((isReady) => isReady)
  );
}
