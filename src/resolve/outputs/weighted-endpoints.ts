import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Endpoint, Port } from "../../model/record.ts";
import { firstPriority } from "./endpoint-priorities.ts";

/** An endpoint that receives traffic for one port of a service. */
export interface WeightedEndpoint {
  readonly cluster: ImportedCluster;
  readonly endpoint: Endpoint;
  readonly address: string;
  readonly targetPort: number;
  /** An integer from 1 to 1,000, relative to the other endpoints of the port. */
  readonly weight: number;
}

const HIGHEST_WEIGHT = 1_000;

/**
 * Lists the endpoints of a port for a proxy that supports weights, but no priorities. The list has all endpoints of the clusters
 * that receive traffic, and no standby endpoints.
 * @param maxCount if there are more endpoints, each cluster is reduced to a sample, and keeps its share
 */
export function weighEndpoints(
  imported: ImportedService,
  port: Port,
  importer: ClusterId,
  maxCount: number,
): readonly WeightedEndpoint[] {
  const weighted = firstPriority(imported, port, importer, maxCount).flatMap(
    ({ exporter: cluster, ratio, endpoints }) =>
      endpoints.map(({ endpoint, port: targetPort }) => {
        return { cluster, endpoint, address: endpoint.address, targetPort, weight: ratio / endpoints.length };
      }),
  );
  const scale = HIGHEST_WEIGHT / Math.max(...weighted.map(({ weight }) => weight));
  return weighted.map((each) => ({ ...each, weight: Math.max(1, Math.round(each.weight * scale)) }));
}
