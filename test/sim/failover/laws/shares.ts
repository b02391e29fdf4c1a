import type { ImportedCluster, ImportedService } from "../../../../src/model/imported-service.ts";
import { isPresent } from "../../../../src/model/pods.ts";
import { partsOf, routesOf } from "../../../../src/resolve/traffic/routes.ts";
import { CART } from "../../../resolve/builders.ts";
import type { Views } from "./run.ts";

export const OUTSIDE = "outside clients";

/** For each kind of client and each port, the planned share of each cluster that has one, in percent. */
export type Shares = Readonly<Record<string, Readonly<Record<string, number>>>>;

export function readShares(views: Views): Shares {
  const ofPorts = Array.from(views, ([name, view]) => readPorts(name, view)).flat();
  // Only the addresses are known for outside clients.
  const outside = views.get(CART)?.outside?.clusters.filter(({ addresses }) => addresses.length > 0) ?? [];
  const counts = Object.fromEntries(outside.map(({ cluster, addresses }) => [cluster, addresses.length]));
  return { ...Object.fromEntries(ofPorts), [OUTSIDE]: counts };
}

function readPorts(name: string, view: ImportedService): readonly (readonly [string, Shares[string]])[] {
  // Without a ready pod, the plan only says where terminating pods may serve.
  const routes = routesOf(view).filter((route) => partsOf(route).some(({ meantRatio }) => meantRatio));
  return routes.flatMap((route) => {
    const parts = partsOf(route).filter(({ meantRatio }) => meantRatio);
    const shares = Object.fromEntries(
      parts.map(({ cluster, meantRatio }) => [cluster, Math.round(1e4 * meantRatio!) / 100]),
    );
    return route.ports.map((port) => [`${name}, port ${port}`, shares] as const);
  });
}

export function clustersOf(views: Views): readonly ImportedCluster[] {
  return [...views.values()].flatMap(({ clusters, outsideClusters = [] }) => [
    ...clusters,
    ...outsideClusters,
  ]);
}

/** The clusters of all views by a name that stays the same, even if one result has no plan for outside clients. */
export function clustersByName(views: Views): ReadonlyMap<string, ImportedCluster> {
  const named = new Map<string, ImportedCluster>();
  for (const [name, { clusters, outsideClusters = [] }] of views) {
    for (const each of clusters) named.set(`${name}: ${each.cluster}`, each);
    for (const each of outsideClusters) named.set(`${name}, ${OUTSIDE}: ${each.cluster}`, each);
  }
  return named;
}

/** The keys of {@link clustersByName} whose cluster has a share. */
export function namesWithTraffic(views: Views): ReadonlySet<string> {
  const inside = [...views].flatMap(([name, view]) =>
    readPorts(name, view).flatMap(([, shares]) =>
      Object.keys(shares).map((cluster) => `${name}: ${cluster}`),
    ),
  );
  const outside = Object.keys(readShares(views)[OUTSIDE]!).map(
    (cluster) => `${CART}, ${OUTSIDE}: ${cluster}`,
  );
  return new Set([...inside, ...outside]);
}

/** A result leaves out a size that equals the number of pods. */
export function sizeOf({ size, backingPods, endpoints }: ImportedCluster): number {
  return size?.pods ?? backingPods?.total ?? endpoints.filter(({ endpoint }) => isPresent(endpoint)).length;
}
