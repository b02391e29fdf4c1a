import {
  decodeEndpointSlice,
  decodeService,
  decodeServiceExport,
} from "../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../src/kubernetes/objects/interners.ts";
import { sliceContent, sliceDigest } from "../../src/kubernetes/objects/slice-content.ts";
import { decideExport } from "../../src/kubernetes/service-export/decide-export.ts";
import { parseClusterId, parseServiceName, type ServiceName } from "../../src/model/names.ts";
import type { Endpoint, ServiceExportState } from "../../src/model/record.ts";
import { planSlices } from "../../src/resolve/outputs/plan-slices.ts";
import { type ResolveInput, resolveService } from "../../src/resolve/resolve.ts";
import type { ClusterFacts } from "../../src/resolve/selection/cluster-facts.ts";
import { isSameService } from "../../src/resolve/table/compare-services.ts";
import { Table } from "../../src/resolve/table/table.ts";

/**
 * Measures the time to resolve services and to plan their EndpointSlices: `node bench/daemon/resolve.ts`. With `--expose-gc`, also
 * measures the memory that 10,000 imports use.
 */

const EAST = parseClusterId("east");
const CLUSTERS = ["east", "west", "north"].map(parseClusterId);
const PORTS = [{ name: "http", protocol: "TCP", port: 80 }] as const;

function factsOf(cluster: ClusterFacts["cluster"]): ClusterFacts {
  return { cluster, region: "eu", zone: "eu-a", network: "", verdict: "connected", sinceMs: 0 };
}

function endpoints(count: number, network: number, family: "IPv4" | "IPv6" = "IPv4"): readonly Endpoint[] {
  const ports = [{ name: "http", protocol: "TCP", port: 8080 }] as const;
  return Array.from({ length: count }, (_, at) => ({
    family,
    address:
      family === "IPv4"
        ? `10.${network}.${at >> 8}.${at & 255}`
        : `fd00:${network}::${((at >> 8) + 1).toString(16)}:${((at & 255) + 1).toString(16)}`,
    zone: at % 2 === 0 ? "eu-a" : "eu-b",
    ready: true,
    serving: true,
    terminating: false,
    ports,
  }));
}

function states(
  service: ServiceName,
  clusters: number,
  perCluster: number,
  family: "IPv4" | "IPv6" = "IPv4",
): readonly ServiceExportState[] {
  return CLUSTERS.slice(0, clusters).map((cluster, at) => ({
    cluster,
    record: {
      service,
      type: "ClusterSetIP",
      exportedAtMs: at,
      ports: PORTS,
      sessionAffinity: "None",
      internalTrafficPolicy: "Cluster",
      trafficDistribution: "PreferClose",
      ipFamilies: [family],
      labels: [],
      annotations: [],
    },
    endpoints: endpoints(perCluster, at + 1, family),
  }));
}

function input(service: ServiceName, exported: readonly ServiceExportState[]): ResolveInput {
  return {
    service,
    states: exported,
    self: factsOf(EAST),
    factsOf,
    admittedAtMsOf: () => undefined,
    clusterIps: [exported[0]?.record.ipFamilies[0] === "IPv6" ? "fd96::7" : "10.96.0.7"],
    namespaceExists: true,
    nowMs: 0,
    expireAfterMs: 900_000,
    isolatedMsSince: () => 0,
  };
}

const context = { region: "eu", nodeZones: ["eu-a", "eu-b"], existing: new Set<string>(), isOwnKept: false };

/** Median time of one call, ms. */
function measure(runs: number, work: () => unknown): number {
  const times = Array.from({ length: runs }, () => {
    const startMs = performance.now();
    work();
    return performance.now() - startMs;
  });
  return times.sort((a, b) => a - b)[Math.floor(runs / 2)] ?? Number.NaN;
}

function print(what: string, ms: number, target = ""): void {
  const shown = ms < 1 ? `${(ms * 1_000).toFixed(1)} µs` : `${ms.toFixed(2)} ms`;
  console.log(`${what.padEnd(64)} ${shown.padStart(10)}  ${target}`);
}

const large = parseServiceName("shop/large");
const TARGET = "target < 78 ms, first call included";
for (const [clusters, family] of [
  [1, "IPv4"],
  [3, "IPv4"],
  [1, "IPv6"],
] as const) {
  const exported = states(large, clusters, Math.floor(10_000 / clusters), family);
  const imported = resolveService(input(large, exported))!;
  const what = `10,000 ${family} endpoints of ${clusters} cluster(s)`;
  print(
    `first call: resolve and plan, ${what}`,
    measure(1, () => planSlices(resolveService(input(large, exported))!, context)),
    TARGET,
  );
  print(
    `resolve ${what}`,
    measure(20, () => resolveService(input(large, exported))),
  );
  print(
    `plan slices of ${what}`,
    measure(20, () => planSlices(imported, context)),
  );
  const again = resolveService(input(large, exported))!;
  print(
    `compare ${what}, endpoints shared`,
    measure(20, () => isSameService(imported, again)),
  );
}

const largePlans = planSlices(resolveService(input(large, states(large, 1, 10_000)))!, context);
const metadata = {
  namespace: "shop",
  name: "large",
  creationTimestamp: "2026-05-01T10:00:00Z",
  labels: { "kubernetes.io/service-name": "large" },
};
const lists = largePlans.map((plan) => ({ metadata, ...sliceContent(plan) }));
const intern = createStringInterner();
const exported = decodeServiceExport({ metadata }, intern)!;
const service = decodeService({ metadata, spec: { clusterIP: "10.96.0.7", ports: PORTS } }, intern);
const slices = lists.map((raw) => decodeEndpointSlice(raw, intern, "all")!);
print(
  `project ${lists.length} EndpointSlices of 10,000 endpoints, parsed`,
  measure(20, () => lists.map((raw) => decodeEndpointSlice(raw, intern, "all"))),
);
print(
  "decide the export of 10,000 endpoints",
  measure(20, () =>
    decideExport({
      cluster: EAST,
      export: exported,
      service,
      slices,
      findExternalAddresses: () => undefined,
    }),
  ),
);
print(
  "digest of one imported slice",
  measure(1_000, () => sliceDigest(lists[0])),
);

const small = parseServiceName("shop/small");
const smallStates = states(small, 3, 5);
const smallImport = resolveService(input(small, smallStates))!;
print(
  "resolve 3 clusters of 5 endpoints",
  measure(20_000, () => resolveService(input(small, smallStates))),
  "target: microseconds",
);
print(
  "plan slices of 3 clusters of 5 endpoints",
  measure(20_000, () => planSlices(smallImport, context)),
);
print(
  "compare 3 clusters of 5 endpoints",
  measure(20_000, () => isSameService(smallImport, { ...smallImport })),
);

const services = Array.from({ length: 10_000 }, (_, at) => parseServiceName(`shop/s${at}`));
const all = new Map(services.map((service) => [service, states(service, 3, 5)]));
const before = heapMiB();
let table = Table.empty;
print(
  "resolve 10,000 imports of 15 endpoints",
  measure(1, () => {
    table = table.with(
      new Map(services.map((service) => [service, resolveService(input(service, all.get(service)!))])),
    );
  }),
);
const after = heapMiB();
if (before !== undefined && after !== undefined) {
  console.log(`heap of 10,000 imports, without the exported states: ${(after - before).toFixed(1)} MiB`);
}
const one = new Map([[services[0]!, table.get(services[0]!)]]);
print(
  "replace one import of 10,000 in the table",
  measure(10_000, () => table.with(one)),
);

function heapMiB(): number | undefined {
  if (globalThis.gc === undefined) return undefined;
  globalThis.gc();
  return process.memoryUsage().heapUsed / 2 ** 20;
}
