/** Where a reserve takes over only while a daemon runs. `status` and `explain` take that from the same traits. */
import type { DataPlaneTraits } from "../../../model/data-plane.ts";
import type { Endpoint } from "../../../model/record.ts";
import { withSafeReserves } from "../../outputs/data-plane-slices.ts";
import type { SlicePlan } from "../../outputs/plan-slices.ts";

/** For `status`, by the trait `usesServing`. */
export const RESERVE_LIMITS: Readonly<Record<DataPlaneTraits["usesServing"], string | undefined>> = {
  noneReady: undefined,
  noneReadyAtTargetPort: "a reserve with another target port needs a running daemon",
  always: "a reserve needs a running daemon",
};

/**
 * Returns a function that describes the limit for an endpoint of the reserve, if there is one.
 * @param plans the slices as they would be for kube-proxy
 */
export function findReserveLimits(
  plans: readonly SlicePlan[],
  dataPlane: DataPlaneTraits | undefined,
): (endpoint: Endpoint) => string | undefined {
  if (dataPlane === undefined) return () => undefined;
  const { title, meshProxy, possibleModeWithoutReserve: mode } = dataPlane;
  const idle = new Set(
    withSafeReserves(plans, dataPlane).flatMap(({ endpoints }, slice) =>
      endpoints
        .filter(({ serving }, at) => !serving && plans[slice]!.endpoints[at]!.serving)
        .map(({ endpoint }) => endpoint),
    ),
  );
  return (endpoint) => {
    if (idle.has(endpoint)) return `with ${title}, only while a daemon runs`;
    if (meshProxy?.usesReserve === false) return `in ${meshProxy.title}, only while a daemon runs`;
    return mode && `if this cluster uses ${mode}, only while a daemon runs`;
  };
}
