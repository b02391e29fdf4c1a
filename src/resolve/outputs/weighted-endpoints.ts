import type { TrafficRoute } from "../../model/failover.ts";
import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { type Endpoint, type IpFamily, isDraining, type Port } from "../../model/record.ts";
import { type PortPart, portSplitter } from "./split-by-port.ts";
import { pickSome } from "./weighted-sample.ts";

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
 * Lists the endpoints of a port for a proxy that supports weights. The list has all endpoints of the clusters that receive
 * traffic, and no standby endpoints. (EndpointSlices have only a sample of these, because kube-proxy has no weights.)
 * @param maxCount if there are more endpoints, each cluster is reduced to a sample. The cluster's share of the traffic stays
 *   the same. Sample sizes are rounded up.
 */
export function weighEndpoints(
  imported: ImportedService,
  port: Port,
  importer: ClusterId,
  maxCount: number,
): readonly WeightedEndpoint[] {
  // A proxy opens its own connections, so one address of each dual-stack pod is enough.
  for (const family of imported.ipFamilies) {
    const shares = sharesOf(
      imported.failover?.routes.find((route) => route.family === family && route.ports.includes(port.name)),
    );
    const usable = imported.clusters.flatMap((cluster) =>
      listUsable(imported, cluster, family, port, shares.has(cluster.cluster)),
    );
    const ready = usable.filter(({ endpoint }) => endpoint.ready);
    const used = ready.length > 0 ? ready : usable;
    if (used.length === 0) continue;
    const weighted = [...Map.groupBy(used, ({ cluster }) => cluster.cluster)].flatMap(([cluster, all]) => {
      const sample = pickSome(
        all,
        Math.ceil((all.length * maxCount) / used.length),
        importer,
        imported.service,
      );
      const share = shares.get(cluster) ?? all.length / used.length;
      return sample.map((each) => ({ ...each, weight: share / sample.length }));
    });
    const scale = HIGHEST_WEIGHT / Math.max(...weighted.map(({ weight }) => weight));
    return weighted.map((each) => ({ ...each, weight: Math.max(1, Math.round(each.weight * scale)) }));
  }
  return [];
}

/** The part of all traffic that each cluster should receive. Empty without a policy, or if no tier of the policy is in use. */
function sharesOf(route: TrafficRoute | undefined): ReadonlyMap<ClusterId, number> {
  const shares = new Map<ClusterId, number>();
  for (const { clusters, loadRatio } of route?.active.kind === "tier" ? route.tiers : []) {
    const used = clusters.filter(({ chosen, because }) => chosen > 0 || because === "shareTooSmall");
    const total = used.reduce((sum, { weight, ready }) => sum + weight * ready, 0);
    for (const { cluster, weight, ready } of used) shares.set(cluster, (loadRatio * weight * ready) / total);
  }
  return shares;
}

/** Lists the ready endpoints that may receive traffic, and the terminating endpoints that still serve. */
function listUsable(
  imported: ImportedService,
  cluster: ImportedCluster,
  family: IpFamily,
  { name }: Port,
  hasShare: boolean,
): readonly WeightedEndpoint[] {
  const split = portSplitter(imported, cluster, family);
  return cluster.endpoints.flatMap((each) => {
    const { endpoint } = each;
    if (endpoint.family !== family) return [];
    return split(each).flatMap(({ ports, role }) => {
      const targetPort = ports.find((port) => port.name === name)?.port;
      const isUsable = endpoint.ready ? receivesTraffic(each, role, hasShare) : isDraining(endpoint);
      if (targetPort === undefined || !isUsable) return [];
      return { cluster, endpoint, address: endpoint.address, targetPort, weight: 1 };
    });
  });
}

/**
 * Whether a ready endpoint receives traffic from a client that supports weights. If its cluster has a share, a role only keeps it
 * out of the sample for kube-proxy, unless the endpoint itself has failed.
 */
export function receivesTraffic(
  { failure }: ImportedEndpoint,
  role: PortPart["role"],
  hasShare: boolean,
): boolean {
  return role === undefined || (hasShare && failure === undefined);
}
