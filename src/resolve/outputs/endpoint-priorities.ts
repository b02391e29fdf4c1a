import { DEFAULT_WEIGHT } from "../../model/failover.ts";
import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { formatHostPort, type HostPort } from "../../model/network/host-port.ts";
import { type IpFamily, isDraining, type Port } from "../../model/record.ts";
import { PRIORITY_USES, type PriorityUse } from "../../model/xds.ts";
import { type PortPart, portSplitter } from "./split-by-port.ts";
import { receivesTraffic } from "./weighted-endpoints.ts";
import { pickSome } from "./weighted-sample.ts";

/** Endpoints that a client uses only if it can reach no endpoint of an earlier priority. */
export interface Priority {
  readonly use: PriorityUse;
  /** One or more. */
  readonly clusters: readonly {
    readonly cluster: ClusterId;
    /** Part of the priority's traffic, above 0. */
    readonly ratio: number;
    /** One or more. */
    readonly endpoints: readonly HostPort[];
  }[];
}

interface UsedEndpoint {
  readonly cluster: ImportedCluster;
  readonly use: PriorityUse;
  readonly address: string;
  readonly port: number;
  readonly weight: 1;
}

/**
 * Lists the endpoints of a port for a client that supports weights and priorities. Each cluster gets exactly the share that the
 * policy intends, also a share that is too small for EndpointSlices. No priority is empty, and no address and port occurs twice.
 * @param maxCount if there are more endpoints, each cluster is reduced to a sample, whose size is rounded up
 */
export function prioritizeEndpoints(
  imported: ImportedService,
  port: Port,
  importer: ClusterId,
  maxCount: number,
): readonly Priority[] {
  let best: readonly Priority[] = [];
  // A client opens its own connections, so one address of each dual-stack pod is enough.
  for (const family of imported.ipFamilies) {
    const shares = meantShares(imported, family, port);
    const all = imported.clusters.flatMap((cluster) =>
      listUsed(imported, cluster, family, port, shares.has(cluster.cluster)),
    );
    const sample = (some: readonly UsedEndpoint[]) =>
      pickSome(some, Math.ceil((some.length * maxCount) / all.length), importer, imported.service);
    const priorities = groupByUse(all).map(([use, used]): Priority => {
      const groups = Array.from(
        Map.groupBy(used, ({ cluster }) => cluster),
        ([cluster, some]) => ({
          cluster: cluster.cluster,
          size:
            (use === "chosen" ? shares.get(cluster.cluster) : undefined) ?? sizeOf(imported, cluster, some),
          endpoints: sample(some).map((each) => ({ host: each.address, port: each.port })),
        }),
      );
      const total = groups.reduce((sum, { size }) => sum + size, 0);
      return { use, clusters: groups.map(({ size, ...group }) => ({ ...group, ratio: size / total })) };
    });
    if (priorities[0]?.use === "chosen") return priorities;
    if (best.length === 0) best = priorities;
  }
  return best;
}

/** The part of all traffic that each cluster should receive. Empty without a policy, or if no tier of the policy is in use. */
function meantShares(
  { failover }: ImportedService,
  family: IpFamily,
  { name }: Port,
): ReadonlyMap<ClusterId, number> {
  const route = failover?.routes.find((each) => each.family === family && each.ports.includes(name));
  const clusters = route?.tiers.flatMap((tier) => tier.clusters) ?? [];
  return new Map(clusters.flatMap(({ cluster, meantRatio }) => (meantRatio ? [[cluster, meantRatio]] : [])));
}

/** The size of a cluster within a priority for which the policy has calculated no shares. */
function sizeOf({ type }: ImportedService, cluster: ImportedCluster, used: readonly UsedEndpoint[]): number {
  if (type === "Headless") return used.length; // The weights have already selected the listed endpoints.
  return (cluster.weight || DEFAULT_WEIGHT) * (cluster.backingPods?.ready || used.length);
}

function listUsed(
  imported: ImportedService,
  cluster: ImportedCluster,
  family: IpFamily,
  { name }: Port,
  hasShare: boolean,
): readonly UsedEndpoint[] {
  const isHeadless = imported.type === "Headless";
  if (!isHeadless && imported.failover !== undefined && cluster.policyTier === undefined) return [];
  const split = portSplitter(imported, cluster, family);
  return cluster.endpoints.flatMap((each) => {
    if (each.endpoint.family !== family) return [];
    return split(each).flatMap(({ ports, role }): UsedEndpoint | [] => {
      const port = ports.find((known) => known.name === name)?.port;
      const use = isHeadless ? (each.listed ? "chosen" : undefined) : useOf(each, role, hasShare);
      if (port === undefined || use === undefined) return [];
      return { cluster, use, address: each.endpoint.address, port, weight: 1 };
    });
  });
}

function useOf(each: ImportedEndpoint, role: PortPart["role"], hasShare: boolean): PriorityUse | undefined {
  if (!each.endpoint.ready) return isDraining(each.endpoint) && role !== "idle" ? "last resort" : undefined;
  if (receivesTraffic(each, role, hasShare)) return "chosen";
  if (role === "reserve") return "reserve";
  return role === "lastResort" ? "last resort" : undefined;
}

/** An address and port that several endpoints have stays only in its best priority: gRPC rejects a list with duplicates. */
function groupByUse(all: readonly UsedEndpoint[]): readonly (readonly [PriorityUse, UsedEndpoint[]])[] {
  const seen = new Set<string>();
  const isNew = ({ address, port }: UsedEndpoint) =>
    seen.size < seen.add(formatHostPort({ host: address, port })).size;
  const groups = PRIORITY_USES.map(
    (use) => [use, all.filter((each) => each.use === use && isNew(each))] as const,
  );
  return groups.filter(([, used]) => used.length > 0);
}
