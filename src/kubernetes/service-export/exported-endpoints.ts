import type { FittingEndpoints } from "../../model/endpoint-limits.ts";
import { EndpointSet } from "../../model/endpoint-set.ts";
import { byText } from "../../model/names.ts";
import type { Port } from "../../model/record.ts";
import {
  SERVICE_NAME_LABEL,
  SOURCE_CLUSTER_LABEL,
  SOURCE_SERVICE_LABEL,
} from "../../model/well-known-labels.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import { fittingPorts } from "./exported-ports.ts";

/** Collects the endpoints of a Service. Imported slices are left out: they have labels of the Multi-Cluster Services API. */
export function collectEndpoints(
  slices: Iterable<EndpointSliceObject>,
  service: string,
  exported: readonly Port[],
): FittingEndpoints {
  const found = new EndpointSet();
  // Sorted by name, so that the same slices always give the same record.
  const sorted = [...slices].sort((a, b) => byText(a.meta.name, b.meta.name));
  for (const { meta, isManaged, endpoints, ports: slicePorts } of sorted) {
    const { labels } = meta;
    const isImported = isManaged || SOURCE_SERVICE_LABEL in labels || SOURCE_CLUSTER_LABEL in labels;
    if (isImported || labels[SERVICE_NAME_LABEL] !== service) continue;
    // Endpoints of one slice share one list of ports, which saves memory.
    const ports = fittingPorts(slicePorts, exported);
    for (const endpoint of endpoints) found.add(ports === slicePorts ? endpoint : { ...endpoint, ports });
  }
  return found.fitting();
}
