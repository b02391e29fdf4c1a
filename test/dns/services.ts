import { DEFAULT_RULES, type Failover } from "../../src/model/failover.ts";
import type {
  ImportedCluster,
  ImportedEndpoint,
  ImportedService,
  Nearness,
} from "../../src/model/imported-service.ts";
import type { PeerState } from "../../src/model/member.ts";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import type { Endpoint, EndpointPort, Port, ServiceRecord } from "../../src/model/record.ts";

export interface EndpointSketch {
  readonly address: string;
  readonly hostname?: string;
  readonly ports?: readonly EndpointPort[];
  /** Default: true. */
  readonly ready?: boolean;
  /** Default: the value of `ready`. */
  readonly listed?: boolean;
}

export interface ClusterSketch {
  readonly cluster: string;
  /** Tier in the policy. The first tier has the traffic. If no cluster has a tier, there is no policy. */
  readonly tier?: Nearness;
  readonly verdict?: PeerState;
  readonly demotions?: ImportedCluster["demotions"];
  readonly endpoints: readonly EndpointSketch[];
}

export const HTTP: Port = { name: "http", protocol: "TCP", port: 80 };

/**
 * Returns an imported ClusterSetIP service. Fields that do not matter for DNS have fixed values.
 * @param service `<namespace>/<name>`
 */
export function clusterSetIp(
  service: string,
  ips: readonly string[],
  ports: readonly Port[] = [HTTP],
  overrides: Partial<ImportedService> = {},
): ImportedService {
  return {
    ...importedService(service, "ClusterSetIP", ports),
    ips,
    ipFamilies: ips.map((ip) => (ip.includes(":") ? "IPv6" : "IPv4")),
    ...overrides,
  };
}

export function headless(
  service: string,
  clusters: readonly ClusterSketch[],
  overrides: Partial<ImportedService> = {},
): ImportedService {
  const base = importedService(service, "Headless", []);
  return {
    ...base,
    clusters: clusters.map((cluster) => importedCluster(base.service, cluster)),
    ...(clusters.some(({ tier }) => tier !== undefined) && { failover: tieredFailover(clusters) }),
    ...overrides,
  };
}

function tieredFailover(sketches: readonly ClusterSketch[]): Failover {
  const counts = {
    total: 1,
    ready: 1,
    leftOut: 0,
    weight: 1,
    chosen: 0,
    reachedRatio: 0,
    reserve: 0,
    because: "preferred" as const,
  };
  const tiers = [...Map.groupBy(sketches, ({ tier = 0 }) => tier)]
    .sort(([a], [b]) => a - b)
    .map(([index, members], at) => ({
      index,
      title: `tier ${index}`,
      clusters: members.map(({ cluster }) => ({ ...counts, cluster: parseClusterId(cluster) })),
      loadRatio: Number(at === 0),
      reachedRatio: Number(at === 0),
      panic: false,
    }));
  const active = { kind: "tier", index: 0, title: "" } as const;
  const routes = (["IPv4", "IPv6"] as const).map((family) => ({ family, ports: [], tiers, active }));
  return {
    source: { kind: "default" },
    rules: DEFAULT_RULES,
    passedOver: [],
    routes,
    importer: parseClusterId("east"),
    keepsOwn: false,
  };
}

function importedService(
  service: string,
  type: ImportedService["type"],
  ports: readonly Port[],
): ImportedService {
  return {
    service: parseServiceName(service),
    type,
    ports,
    sessionAffinity: "None",
    internalTrafficPolicy: "Cluster",
    ipFamilies: ["IPv4"],
    ips: [],
    labels: [],
    annotations: [],
    clusters: [],
    conflicts: [],
    namespaceExists: true,
  };
}

function importedCluster(service: ServiceRecord["service"], sketch: ClusterSketch): ImportedCluster {
  return {
    cluster: parseClusterId(sketch.cluster),
    own: sketch.tier === 0,
    verdict: sketch.verdict ?? "connected",
    sinceMs: 0,
    nearness: sketch.tier ?? 0,
    record: {
      service,
      type: "Headless",
      exportedAtMs: 0,
      ports: [],
      sessionAffinity: "None",
      internalTrafficPolicy: "Cluster",
      ipFamilies: ["IPv4"],
      labels: [],
      annotations: [],
    },
    ...(sketch.demotions && { demotions: sketch.demotions }),
    endpoints: sketch.endpoints.map(importedEndpoint),
  };
}

function importedEndpoint(sketch: EndpointSketch): ImportedEndpoint {
  const ports = sketch.ports ?? [{ name: "http", protocol: "TCP", port: 8_080 }];
  const { ready = true } = sketch;
  const endpoint: Endpoint = {
    family: sketch.address.includes(":") ? "IPv6" : "IPv4",
    address: sketch.address,
    ...(sketch.hostname === undefined ? {} : { hostname: sketch.hostname }),
    ready,
    serving: ready,
    terminating: false,
    ports,
  };
  return { endpoint, ports, listed: sketch.listed ?? ready };
}
