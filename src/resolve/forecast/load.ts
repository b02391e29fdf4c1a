/** How the load on the pods of a service changes. Causeway sees no requests, so it calculates from pods and shares. */
import { Counts } from "../../model/counts.ts";
import type { TierCluster, TrafficRoute } from "../../model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import { countsAsReady } from "../../model/pods.ts";
import { type IpFamily, isDraining } from "../../model/record.ts";
import { addressesOf, countPodsIn } from "../table/compact-endpoints.ts";
import { partOf, partsOf, routesOf } from "../traffic/routes.ts";
import { sharesOf } from "../traffic/shares.ts";

/** The ready pods of a cluster that receives traffic, and its part of the traffic of one client cluster, 0 to 1. */
interface ClusterUse {
  readonly cluster: string;
  readonly pods: number;
  readonly share: number;
  /** The addresses among these pods that another cluster exports too, such as that of a VM. Absent if there are none. */
  readonly sharedAddresses?: readonly string[];
}

/** Where the clients of one cluster send their traffic before and after a change. Names of fields are a public interface. */
export interface Usage {
  readonly before: readonly ClusterUse[];
  readonly after: readonly ClusterUse[];
}

/** Names of fields are a public interface. */
export interface Load {
  readonly podsBefore: number;
  readonly podsAfter: number;
  /** By how much the load on each pod grows, rounded up to a tenth. Absent if no pod serves before or after. */
  readonly factor?: number;
}

/** Above this factor, a forecast warns. */
export const HIGH_LOAD_FACTOR = 2;

export function listUses(
  imported: ImportedService | undefined,
  routes: readonly TrafficRoute[],
): readonly ClusterUse[] {
  const shares = sharesOf(routes);
  const exporters = imported?.clusters ?? [];
  const machines = exporters.map((each) => (exporters.length > 1 ? listMachines(each) : []));
  const exporterCounts = countEach(machines);
  return exporters.flatMap((exporter, at) => {
    const share = shares.find(({ cluster }) => cluster === exporter.cluster)?.reachedRatio;
    if (!share || partOf(routes, exporter.cluster)?.because === "onlyPublished") return [];
    const sharedAddresses = machines[at]!.filter((address) => exporterCounts.countOf(address) > 1);
    const use = { cluster: exporter.cluster, pods: countServing(exporter), share };
    return sharedAddresses.length === 0 ? use : { ...use, sharedAddresses };
  });
}

/** The addresses of the working endpoints, unless they are load balancers. Only one IP family counts, so that a machine has one address. */
function listMachines(exporter: ImportedCluster): readonly string[] {
  if (exporter.backingPods !== undefined) return [];
  const inFamily = (family: IpFamily) =>
    addressesOf(
      exporter,
      ({ endpoint, failure }) => endpoint.ready && failure === undefined && endpoint.family === family,
    );
  const ipv4 = inFamily("IPv4");
  return [...new Set(ipv4.length > 0 ? ipv4 : inFamily("IPv6"))];
}

function countEach(lists: Iterable<Iterable<string>>): Counts<string> {
  const counts = new Counts<string>();
  for (const list of lists) for (const each of list) counts.count(each, 1);
  return counts;
}

/** Failed, unready and terminating pods count only if the cluster has no others. */
function countServing(exporter: ImportedCluster): number {
  return (
    exporter.backingPods?.ready ||
    countPodsIn(exporter, ({ endpoint, failure }) => countsAsReady(endpoint) && failure === undefined) ||
    countPodsIn(exporter, ({ endpoint }) => endpoint.ready) ||
    countPodsIn(exporter, ({ endpoint }) => isDraining(endpoint)) ||
    1
  );
}

/**
 * The factor is the ratio of the pods that serve, or the growth of the load on the busiest pod if that is higher. The traffic of
 * each client cluster is not known, so the worse of two estimates applies: all send the same traffic, or
 * each as much as the pods that serve it suggest.
 * @param usages one for each cluster with clients
 */
export function loadOf(usages: readonly Usage[]): Load {
  const equal = usages.map(() => 1);
  const before = sumUp(usages, "before", equal);
  const pods = { podsBefore: sumPods(before), podsAfter: sumPods(sumUp(usages, "after", equal)) };
  if (pods.podsBefore === 0 || pods.podsAfter === 0) return pods;
  const byPods = usages.map((usage) =>
    usage.before.reduce((sum, { cluster, share }) => sum + share / perPod(before.get(cluster)!), 0),
  );
  const growths = [equal, byPods].map(
    (sent) => busiest(sumUp(usages, "after", sent)) / busiest(sumUp(usages, "before", sent)),
  );
  // Clients of Istio and xDS divide their traffic by pods, also where kube-proxy sees only one address of a load balancer.
  const factor = Math.max(pods.podsBefore / pods.podsAfter, ...growths);
  // Without the tolerance, an error of floating point could round 2 up to 2.1.
  return { ...pods, factor: Math.ceil(10 * factor - 1e-6) / 10 };
}

/** The pods of a cluster, and the traffic that they receive from all clients. */
interface Served {
  readonly pods: number;
  readonly traffic: number;
}

/** @param sent the traffic of each usage */
function sumUp(
  usages: readonly Usage[],
  when: keyof Usage,
  sent: readonly number[],
): ReadonlyMap<string, Served> {
  const clusters = new Map<string, Served>();
  const shared = new Map<string, readonly string[]>();
  for (const [at, usage] of usages.entries()) {
    for (const { cluster, pods, share, sharedAddresses } of usage[when]) {
      if (sharedAddresses !== undefined) shared.set(cluster, sharedAddresses);
      const sum = clusters.get(cluster) ?? { pods, traffic: 0 };
      clusters.set(cluster, { pods: Math.max(sum.pods, pods), traffic: sum.traffic + share * sent[at]! });
    }
  }
  // A machine that serves for two clusters counts as half a pod in each.
  const clusterCounts = countEach(shared.values());
  for (const [cluster, addresses] of shared) {
    const { pods, traffic } = clusters.get(cluster)!;
    const ofOthers = addresses.reduce((sum, address) => sum + 1 - 1 / clusterCounts.countOf(address), 0);
    clusters.set(cluster, { pods: pods - ofOthers, traffic });
  }
  return clusters;
}

function sumPods(clusters: ReadonlyMap<string, Served>): number {
  return Math.round(clusters.values().reduce((sum, { pods }) => sum + pods, 0));
}

function busiest(clusters: ReadonlyMap<string, Served>): number {
  return Math.max(...clusters.values().map(perPod));
}

function perPod({ pods, traffic }: Served): number {
  return traffic / pods;
}

/** For example `12 pods -> 1, 12 times the load on each pod`. */
export function loadText({ podsBefore, podsAfter, factor }: Load): string {
  const pods = `${podsBefore} ${podsBefore === 1 ? "pod" : "pods"} -> ${podsAfter}`;
  if (factor === undefined) return pods;
  return `${pods}, ${factor === 1 ? "the same" : `${factor} times the`} load on each pod`;
}

/** The load that failed or held endpoints put on the others, at the port where it is highest. Undefined if none are left out. */
export function loadAfterFailures(imported: ImportedService): Load | undefined {
  const loads = routesOf(imported).flatMap((route) => {
    const count = (parts: readonly TierCluster[], key: "chosen" | "leftOut") =>
      parts.reduce((sum, part) => sum + part[key], 0);
    const usual = route.tiers.find(
      ({ clusters }) => count(clusters, "chosen") + count(clusters, "leftOut") > 0,
    );
    const [leftOut, podsAfter] = [count(usual?.clusters ?? [], "leftOut"), count(partsOf(route), "chosen")];
    if (leftOut === 0 || podsAfter === 0) return [];
    const podsBefore = leftOut + count(usual!.clusters, "chosen");
    return { podsBefore, podsAfter, factor: Math.ceil((10 * podsBefore) / podsAfter) / 10 };
  });
  return loads.sort((a, b) => b.factor - a.factor)[0];
}
