import {
  decodeEndpointSlice,
  decodeService,
  decodeServiceExport,
} from "../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../src/kubernetes/objects/interners.ts";
import { decideExport } from "../../src/kubernetes/service-export/decide-export.ts";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import { planSlices, type SlicePlan } from "../../src/resolve/outputs/plan-slices.ts";
import { resolveService } from "../../src/resolve/resolve.ts";
import { HashTree } from "../../src/store/hash-tree.ts";
import { STORE_LIMITS, Store } from "../../src/store/store.ts";
import { headOver } from "../../test/store/builders.ts";
import { percentile } from "../support/demo.ts";

// Measures a Service with 10,000 endpoints: from the JSON of its EndpointSlices to the published records, and from these
// records to the EndpointSlices of another cluster: `node bench/daemon/ingest.ts`. It measures the CPU time of the main thread,
// which does not depend on other processes. It reports the median, because the first runs include JIT compilation.

const ENDPOINTS = 10_000;
const EACH = 100;
const RUNS = 30;
const ORIGIN = parseClusterId("east");
const SERVICE = parseServiceName("shop/large");

function slicesJson(): readonly string[] {
  return Array.from({ length: ENDPOINTS / EACH }, (_, slice) =>
    JSON.stringify({
      metadata: {
        namespace: "shop",
        name: `large-${slice}`,
        labels: { "kubernetes.io/service-name": "large" },
      },
      addressType: "IPv4",
      ports: [{ name: "http", protocol: "TCP", port: 8_080 }],
      endpoints: Array.from({ length: EACH }, (__, at) => ({
        addresses: [`10.1.${slice}.${at + 1}`],
        conditions: { ready: true, serving: true, terminating: false },
        nodeName: `node-${at}`,
        zone: at % 2 === 0 ? "eu-a" : "eu-b",
      })),
    }),
  );
}

/** Converts the JSON of EndpointSlices to records, as the exporting cluster does. */
function publish(json: readonly string[]): Store {
  const intern = createStringInterner();
  const metadata = { namespace: "shop", name: "large", creationTimestamp: "2026-01-01T00:00:00Z" };
  const spec = { clusterIP: "10.96.0.7", ports: [{ name: "http", port: 80, protocol: "TCP" }] };
  const decision = decideExport({
    cluster: ORIGIN,
    export: decodeServiceExport({ metadata }, intern)!,
    service: decodeService({ metadata, spec }, intern),
    slices: json.map((text) => decodeEndpointSlice(JSON.parse(text), intern, "foreign")!),
    findExternalAddresses: () => undefined,
  });
  if (decision.kind !== "export") throw new Error(decision.message);
  const store = new Store(ORIGIN, STORE_LIMITS);
  store.publish(decision.state);
  store.flushOwn({ epoch: 1n, seq: 1n }, (tree) => headOver(tree, 1n, 1n));
  return store;
}

/** Plans EndpointSlices for the records, as the importer does. @returns the slices to write */
function importRecords(origin: Store): readonly SlicePlan[] {
  const records = [...origin.logOf(ORIGIN)!.tree.records()];
  const store = new Store(parseClusterId("west"), STORE_LIMITS);
  const tree = HashTree.empty.with(records);
  store.accept(ORIGIN, { head: headOver(tree, 1n, 1n), tree, floor: { epoch: 1n, seq: 1n } });
  const imported = resolveService({
    service: SERVICE,
    states: store.statesOf(SERVICE),
    self: factsOf(store.self),
    factsOf,
    admittedAtMsOf: () => undefined,
    clusterIps: ["10.97.0.7"],
    namespaceExists: true,
    nowMs: 0,
    expireAfterMs: 900_000,
    isolatedMsSince: () => 0,
  });
  return planSlices(imported!);
}

function factsOf(cluster: typeof ORIGIN) {
  return { cluster, region: "eu", zone: "", network: "", verdict: "connected", sinceMs: 0 } as const;
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

function measure(work: () => unknown): { readonly median: number; readonly first: string } {
  const samples = Array.from({ length: RUNS }, () => {
    const beganMs = cpuMs();
    work();
    return cpuMs() - beganMs;
  });
  return { median: percentile(samples, 0.5), first: `the first time ${samples[0]!.toFixed(0)} ms` };
}

const json = slicesJson();
const origin = publish(json);
const published = measure(() => publish(json));
console.log(`  published in ${published.median.toFixed(0)} ms, ${published.first}`);
const importTime = measure(() => importRecords(origin));
console.log(`  imported in ${importTime.median.toFixed(0)} ms, ${importTime.first}`);
