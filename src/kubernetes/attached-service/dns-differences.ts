import type { ImportedService } from "../../model/imported-service.ts";
import { planSlices } from "../../resolve/outputs/plan-slices.ts";
import { addressKey, reachedIn } from "../objects/reached-endpoints.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { Difference } from "../service-import/slice-differences.ts";

/**
 * Like `findDifferences`, for an attached headless Service. The cluster's DNS answers with every ready endpoint, whatever its ports.
 * @param slices all slices that name the Service in their label
 */
export function findDnsDifferences(
  view: ImportedService,
  slices: readonly EndpointSliceObject[],
): ReadonlyMap<string, Difference> {
  const planned = new Map(
    planSlices(view)
      .flatMap(({ endpoints }) => endpoints.filter(({ ready }) => ready))
      .map(({ endpoint }) => [addressKey(endpoint.address), endpoint]),
  );
  const answered = new Map(
    slices.flatMap((slice) =>
      [...reachedIn(slice)].flatMap(([key, isReady]) => (isReady ? [[key, slice.meta.name] as const] : [])),
    ),
  );
  const found = new Map<string, Difference>();
  for (const [key, slice] of answered) {
    const message = `EndpointSlice ${slice} adds an address to DNS that should not be there`;
    if (!planned.has(key)) found.set(`+${key}`, { isHarmful: true, message });
  }
  for (const [key, { address, hostname }] of planned) {
    if (answered.has(key)) continue;
    const effect = hostname === undefined ? "" : `, so the name ${hostname} does not lead to it`;
    const message = `endpoint ${address} is in no EndpointSlice as planned${effect}`;
    found.set(`-${key}`, { isHarmful: answered.size === 0 || hostname !== undefined, message });
  }
  return found;
}
