import type { ImportedEndpoint } from "../../model/imported-service.ts";
import type { EndpointPort, IpFamily } from "../../model/record.ts";

/** The endpoints of one cluster in a port group. */
export interface EndpointPool {
  /** Ready endpoints except those in `leftOut`. */
  readonly ready: readonly ImportedEndpoint[];
  /** Ready endpoints that are not used because they do not respond to probes, or their nodes are down. */
  readonly leftOut: readonly ImportedEndpoint[];
  /** Number of ready endpoints whose nodes are down. They are in `leftOut`, unless no other endpoint can take their traffic. */
  readonly onDownNodes: number;
  /** Number of endpoints, without terminating ones. Otherwise a rollout would count both a pod and its replacement. */
  readonly total: number;
}

/**
 * Ports of one IP family that have the same endpoints. Endpoints are selected separately for each group, because kube-proxy
 * balances each port of a Service separately.
 */
export interface PortGroup {
  readonly family: IpFamily;
  /** Port names as in the ServiceImport. Empty for a headless service: its clients connect to any port of an address. */
  readonly ports: readonly string[];
  /** In the order of the clusters; undefined for a cluster without endpoints in this group. */
  readonly pools: readonly (EndpointPool | undefined)[];
}

/** The endpoints of one cluster that have the same list of ports. */
interface Bucket {
  readonly cluster: number;
  readonly id: number;
  readonly ports: readonly EndpointPort[];
  readonly ready: ImportedEndpoint[];
  total: number;
}

const FAMILIES: readonly IpFamily[] = ["IPv4", "IPv6"];
const NO_PORTS: readonly EndpointPort[] = [];

/**
 * @param clusters endpoints of each cluster
 * @param ignoresPorts whether each IP family has one group. An endpoint of one family can then replace those of the other.
 * @param maxLeftOutRatio maximum ratio of a cluster's ready endpoints that are left out because they do not respond to probes
 * @param mayTakeOver for each cluster, whether it may take over from a cluster whose ready endpoints are all on down nodes
 */
export function listPortGroups(
  clusters: readonly (readonly ImportedEndpoint[])[],
  ignoresPorts: boolean,
  maxLeftOutRatio = 0,
  mayTakeOver: readonly boolean[] = [],
): readonly PortGroup[] {
  const families = FAMILIES.map((family) => ({
    family,
    buckets: fillBuckets(clusters, family, ignoresPorts),
  }));
  return families.flatMap(({ family, buckets }) => {
    if (buckets.length === 0) return [];
    const groups = ignoresPorts ? [{ ports: [], buckets }] : groupByBuckets(buckets);
    return groups.map((group): PortGroup => {
      const byCluster = Map.groupBy(group.buckets, ({ cluster }) => cluster);
      const others = ignoresPorts ? families.flatMap((each) => each.buckets) : group.buckets;
      const hasSubstitute = others.some(
        ({ cluster, ready }) => mayTakeOver[cluster] && ready.some(({ failure }) => failure === undefined),
      );
      const pools = clusters.map((_, at) => {
        const own = byCluster.get(at);
        return own && createPool(own, maxLeftOutRatio, hasSubstitute);
      });
      return { family, ports: group.ports, pools };
    });
  });
}

function fillBuckets(
  clusters: readonly (readonly ImportedEndpoint[])[],
  family: IpFamily,
  ignoresPorts: boolean,
): readonly Bucket[] {
  const buckets: Bucket[] = [];
  clusters.forEach((endpoints, cluster) => {
    const byPorts = new Map<readonly EndpointPort[], Bucket>();
    for (const imported of endpoints) {
      const { endpoint } = imported;
      if (endpoint.family !== family) continue;
      const ports = ignoresPorts ? NO_PORTS : imported.ports;
      let bucket = byPorts.get(ports);
      if (bucket === undefined) {
        bucket = { cluster, id: buckets.length, ports, ready: [], total: 0 };
        byPorts.set(ports, bucket);
        buckets.push(bucket);
      }
      if (endpoint.ready) bucket.ready.push(imported);
      if (endpoint.ready || !endpoint.terminating) bucket.total += 1;
    }
  });
  return buckets;
}

interface BucketGroup {
  readonly ports: string[];
  readonly buckets: readonly Bucket[];
}

/** Groups the ports that are in the same buckets. */
function groupByBuckets(buckets: readonly Bucket[]): readonly BucketGroup[] {
  const byPort = new Map<string, Bucket[]>();
  for (const bucket of buckets) {
    for (const { name } of bucket.ports) byPort.getOrInsert(name, []).push(bucket);
  }
  const groups = new Map<string, BucketGroup>();
  for (const [port, having] of byPort) {
    const key = having.map(({ id }) => id).join();
    groups.getOrInsert(key, { ports: [], buckets: having }).ports.push(port);
  }
  return [...groups.values()];
}

/**
 * Leaves out failed endpoints:
 * - Those on nodes that are down, if any other endpoint can take their traffic.
 * - Those that do not respond to probes. The probes may fail because of a fault in this cluster, so at most `maxLeftOutRatio` of
 *   the remaining endpoints are left out, and never all.
 * @param hasSubstitute whether a cluster that may take over has an endpoint that responds
 * @see envoyproxy/envoy api/envoy/config/cluster/v3/outlier_detection.proto, max_ejection_percent
 */
function createPool(
  buckets: readonly Bucket[],
  maxLeftOutRatio: number,
  hasSubstitute: boolean,
): EndpointPool {
  const ready = buckets.length === 1 ? buckets[0]!.ready : buckets.flatMap((bucket) => bucket.ready);
  const total = buckets.reduce((sum, bucket) => sum + bucket.total, 0);
  const down = ready.filter(isOnDownNode);
  const isDownUsed = down.length === ready.length && !hasSubstitute;
  const maxCount = Math.min(
    Math.ceil((ready.length - down.length) * maxLeftOutRatio),
    ready.length - down.length - 1,
  );
  const failing = maxCount <= 0 ? [] : ready.filter(({ failure }) => failure === "probeFailed");
  const leftOut = isDownUsed ? [] : [...down, ...failing.slice(0, maxCount)];
  if (leftOut.length === 0) return { ready, leftOut, total, onDownNodes: down.length };
  const excluded = new Set(leftOut);
  return { ready: ready.filter((each) => !excluded.has(each)), leftOut, total, onDownNodes: down.length };
}

/** Whether an endpoint is ready, but its cluster reports that its node is down. */
export function isOnDownNode({ failure }: ImportedEndpoint): boolean {
  return failure === "nodeDown";
}
