/** Where clients go, read from the planned slices and DNS names instead of from the reports. */
import { headlessAnswers } from "../../src/dns/table/headless-answers.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import { type ClusterId, parseClusterId } from "../../src/model/names.ts";
import { type IpFamily, isDraining } from "../../src/model/record.ts";
import { type PlannedEndpoint, planSlices, type SlicePlan } from "../../src/resolve/outputs/plan-slices.ts";
import { isNodeLocal } from "../../src/resolve/selection/node-local.ts";

/** Part of new connections that each cluster receives, 0 to 1. Clusters without traffic are absent. */
type Reach = ReadonlyMap<ClusterId, number>;

/** Calculates each cluster's share as the average over all ports and IP families, because the real traffic is not known. */
export function reachOf(imported: ImportedService): Reach {
  const targets = listTargets(imported).filter((clusters) => clusters.length > 0);
  const reach = new Map<ClusterId, number>();
  for (const clusters of targets) {
    for (const cluster of clusters)
      reach.set(cluster, (reach.get(cluster) ?? 0) + 1 / (clusters.length * targets.length));
  }
  return reach;
}

/** Returns a list for each port and IP family. A list contains a cluster id once for each endpoint that receives traffic. */
function listTargets(imported: ImportedService): readonly (readonly ClusterId[])[] {
  const { type, clusters, ipFamilies, ports } = imported;
  if (type === "Headless")
    return [
      clusters.flatMap(({ cluster, endpoints }) =>
        endpoints.flatMap(({ listed }) => (listed ? cluster : [])),
      ),
      ...listSrvTargets(imported),
    ];
  const plans = planReachable(imported);
  return ipFamilies.flatMap((family) =>
    ports.map(({ name }) => findTargets(plans, family, name, imported.nodeZones)),
  );
}

/** The clusters in the best SRV records of each port. A target is called `HOST.CLUSTER.NAME`. */
function listSrvTargets(imported: ImportedService): readonly (readonly ClusterId[])[] {
  const { names } = headlessAnswers(imported, "name", { maxAddresses: 1_000 });
  return names
    .filter(({ name }) => name.startsWith("_"))
    .flatMap(({ sets }) => sets.filter((set) => set.kind === "srv"))
    .map(({ tiers }) =>
      tiers
        .flat()
        .filter(({ rank }) => !rank?.priority)
        .map(({ name }) => parseClusterId(name.split(".").slice(1, -1).join("."))),
    );
}

export function planReachable(imported: ImportedService): readonly SlicePlan[] {
  const clusters = imported.clusters.filter(({ own }) => own || !isNodeLocal(imported));
  return planSlices({ ...imported, clusters });
}

/** Finds the endpoints that kube-proxy uses for a port, and returns the cluster id of each. With zones, ids repeat so that each zone counts equally. */
export function findTargets(
  plans: readonly SlicePlan[],
  family: IpFamily,
  name: string,
  zones: readonly string[] = [],
): readonly ClusterId[] {
  const withPort = plans.filter(
    ({ addressType, ports }) => addressType === family && ports.some((port) => port.name === name),
  );
  const clustersOf = (isUsed: (planned: PlannedEndpoint) => boolean) =>
    withPort.flatMap(({ cluster, endpoints }) => endpoints.filter(isUsed).map(() => cluster));
  const ready = clustersOf((planned) => planned.ready);
  if (ready.length === 0) return clustersOf(isDraining);
  if (zones.length === 0 || clustersOf((each) => each.ready && each.forZones.length === 0).length > 0)
    return ready;
  const byZone = zones
    .map((zone) => clustersOf((each) => each.ready && each.forZones.includes(zone)))
    .map((hinted) => (hinted.length > 0 ? hinted : ready));
  const length = byZone.reduce((product, each) => product * each.length, 1);
  return byZone.flatMap((used) => Array.from({ length }, (_, at) => used[at % used.length]!));
}
