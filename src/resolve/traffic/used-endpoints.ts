import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { planSlices } from "../outputs/plan-slices.ts";
import { listDnsTargets } from "../outputs/port-views.ts";

/** The endpoints that get traffic, once for each port. */
export type UsedEndpoints = ReadonlyMap<string, { readonly cluster: ClusterId; readonly address: string }>;

export function listUsedEndpoints(imported: ImportedService): UsedEndpoints {
  const entry = (cluster: ClusterId, address: string, port = "") =>
    [`${cluster} ${address} ${port}`, { cluster, address }] as const;
  if (imported.type === "Headless")
    return new Map(listDnsTargets(imported).map(({ cluster, endpoint }) => entry(cluster, endpoint.address)));
  const slices = planSlices(imported);
  return new Map(
    slices.flatMap(({ cluster, ports, endpoints }) =>
      endpoints.flatMap(({ ready, endpoint }) =>
        ready ? ports.map(({ name }) => entry(cluster, endpoint.address, name)) : [],
      ),
    ),
  );
}
