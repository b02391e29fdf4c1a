import { hasFailedEndpoints } from "../../model/failover.ts";
import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import { formatHostPort, type HostPort } from "../../model/network/host-port.ts";
import { PRIORITY_USES, type PriorityUse } from "../../model/network/xds.ts";
import { type Endpoint, type IpFamily, isDraining, type Port } from "../../model/record.ts";
import { type ClusterPlan, countReady, type Plan, standbyRoles } from "../selection/plan.ts";
import { plansOf } from "../selection/plans-of.ts";
import { samplesOf } from "../table/compact-endpoints.ts";
import { viewOfPort } from "./port-views.ts";
import { keepWithinCap } from "./shared-cap.ts";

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
    /** Number of further endpoints for which the list has no room. Absent if there are none. */
    readonly omitted?: number;
  }[];
}

/** The endpoints of one cluster in a priority. */
export interface ClusterSample {
  readonly exporter: ImportedCluster;
  readonly ratio: number;
  readonly endpoints: readonly { readonly endpoint: Endpoint; readonly port: number }[];
  readonly omitted: number;
}

/**
 * The part of the cap that a later priority keeps even if the earlier ones fill the list. Without it, a client would have nothing
 * to fail over to, or would send all its calls to a few pods.
 */
const MIN_STANDBY_RATIO = 0.1;

interface UsedEndpoint {
  readonly exporter: ImportedCluster;
  readonly use: PriorityUse;
  readonly endpoint: Endpoint;
  readonly port: number;
  /** Traffic of its cluster, relative to the other clusters of the priority. Undefined: the number of its endpoints. */
  readonly size: number | undefined;
}

/**
 * Lists the endpoints of a port for a client that supports weights and priorities. Each cluster gets exactly the share of the
 * plan, also a share that is too small for EndpointSlices. No priority is empty, and no address and port occurs twice.
 * @param maxCount if there are more endpoints, each cluster is reduced to a sample, and the first priority is served first
 */
export function prioritizeEndpoints(
  imported: ImportedService,
  port: Port,
  importer: ClusterId,
  maxCount: number,
): readonly Priority[] {
  let room = maxCount;
  return groupByUse(imported, port).map(([use, used]) => {
    const count = Math.max(room, Math.ceil(maxCount * MIN_STANDBY_RATIO));
    room -= used.length;
    const clusters = sampleClusters(used, count, importer, imported.service).map(
      ({ exporter, ratio, endpoints, omitted }) => ({
        cluster: exporter.cluster,
        ratio,
        endpoints: endpoints.map((each) => ({ host: each.endpoint.address, port: each.port })),
        ...(omitted > 0 && { omitted }),
      }),
    );
    return { use, clusters };
  });
}

/** Returns a function that gives two ports the same key if their priorities differ at most in the numbers of the ports. */
export function createPortKeys(imported: ImportedService): (port: Port) => string {
  const plans = imported.type === "Headless" ? [] : plansOf(imported);
  const lists = [...new Set(imported.clusters.flatMap(samplesOf).map(({ ports }) => ports))];
  return ({ name }) => {
    const numbers = lists.map((ports) => ports.find((each) => each.name === name)?.port);
    // Endpoints at one address count once if their numbers are equal.
    const pattern = numbers.map((number) => (number === undefined ? "" : numbers.indexOf(number)));
    return `${plans.map(({ ports }) => ports.includes(name)).join()} ${pattern.join()}`;
  };
}

/** The first priority of {@link prioritizeEndpoints}, for a client that has no others. */
export function firstPriority(
  imported: ImportedService,
  port: Port,
  importer: ClusterId,
  maxCount: number,
): readonly ClusterSample[] {
  const used = groupByUse(imported, port)[0]?.[1] ?? [];
  return sampleClusters(used, maxCount, importer, imported.service);
}

function sampleClusters(
  used: readonly UsedEndpoint[],
  maxCount: number,
  importer: ClusterId,
  service: ServiceName,
): readonly ClusterSample[] {
  const placeOf = ({ exporter, endpoint }: UsedEndpoint) => ({
    cluster: exporter.cluster,
    key: endpoint.address,
  });
  const kept = keepWithinCap(used, maxCount, placeOf, `${importer} ${service}`);
  const all = Map.groupBy(used, ({ exporter }) => exporter);
  const samples = Array.from(
    Map.groupBy(kept, ({ exporter }) => exporter),
    ([exporter, endpoints]) => {
      const { length } = all.get(exporter)!;
      return { exporter, endpoints, omitted: length - endpoints.length, size: endpoints[0]!.size || length };
    },
  );
  const total = samples.reduce((sum, { size }) => sum + size, 0);
  return samples.map(({ size, ...sample }) => ({ ...sample, ratio: size / total }));
}

/** A headless service has the endpoints that are selected for the port, in the first IP family that has any. */
function listNamed(imported: ImportedService, port: Port): readonly UsedEndpoint[] {
  const { clusters, ipFamilies } = viewOfPort(imported, port.name);
  const named = clusters.flatMap((exporter) =>
    exporter.endpoints.flatMap((each) =>
      each.listed ? toUsed(exporter, each, port, "chosen", undefined) : [],
    ),
  );
  const inFamily = (family: IpFamily) => named.filter(({ endpoint }) => endpoint.family === family);
  return ipFamilies.map(inFamily).find(({ length }) => length > 0) ?? [];
}

/** A client opens its own connections, so one IP family is enough: the first with working endpoints, else the first with any. */
function listPlanned(imported: ImportedService, port: Port): readonly UsedEndpoint[] {
  const all = plansOf(imported).filter(({ ports }) => ports.includes(port.name));
  const plans = imported.ipFamilies.flatMap((family) => all.filter((plan) => plan.family === family));
  const isUsed = (each: ClusterPlan) => each.hasTraffic && countReady(each) > 0;
  const plan =
    plans.find(({ clusters }) => clusters.some((each) => isUsed(each) && !hasFailedEndpoints(each))) ??
    plans.find(({ clusters }) => clusters.some(isUsed));
  const lists = (plan === undefined ? plans : [plan]).map((each) => listUsed(imported, each, port));
  return lists.find(({ length }) => length > 0) ?? [];
}

const USES = { reserve: "reserve", lastResort: "last resort", idle: undefined, removed: undefined } as const;

function listUsed(imported: ImportedService, plan: Plan, port: Port): readonly UsedEndpoint[] {
  const { roles, hasStandby } = standbyRoles(plan, (each) => !each.hasTraffic && countReady(each) > 0, true);
  return plan.clusters.flatMap(({ pool, hasTraffic, share, size }, at) => {
    const use = hasTraffic ? "chosen" : USES[roles[at]!];
    if (pool === undefined || use === undefined) return [];
    const exporter = imported.clusters[at]!;
    const draining = exporter.endpoints.filter(
      ({ endpoint }) => endpoint.family === plan.family && isDraining(endpoint),
    );
    const lastResorts = [...(hasTraffic && !hasStandby ? pool.leftOut : []), ...draining];
    return [
      ...pool.ready.flatMap((each) => toUsed(exporter, each, port, use, hasTraffic ? share : size)),
      ...lastResorts.flatMap((each) => toUsed(exporter, each, port, "last resort", size)),
    ];
  });
}

function toUsed(
  exporter: ImportedCluster,
  { endpoint, ports }: ImportedEndpoint,
  { name }: Port,
  use: PriorityUse,
  size: number | undefined,
): UsedEndpoint | [] {
  const port = ports.find((each) => each.name === name)?.port;
  return port === undefined ? [] : { exporter, use, endpoint, port, size };
}

/** An address and port that several endpoints have stays only in its best priority: gRPC rejects a list with duplicates. */
function groupByUse(
  imported: ImportedService,
  port: Port,
): readonly (readonly [PriorityUse, UsedEndpoint[]])[] {
  const all = imported.type === "Headless" ? listNamed(imported, port) : listPlanned(imported, port);
  const seen = new Set<string>();
  const isNew = (each: UsedEndpoint) =>
    seen.size < seen.add(formatHostPort({ host: each.endpoint.address, port: each.port })).size;
  const groups = PRIORITY_USES.map(
    (use) => [use, all.filter((each) => each.use === use && isNew(each))] as const,
  );
  return groups.filter(([, used]) => used.length > 0);
}
