import { Resolver } from "../../src/daemon/resolver/resolver.ts";
import { type ClusterId, parseClusterId } from "../../src/model/names.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import type { LogState } from "../../src/store/log-state.ts";
import { MemoryBudget } from "../../src/store/memory-budget.ts";
import { STORE_LIMITS, Store } from "../../src/store/store.ts";
import { plainSources } from "../daemon/resolver/resolver-sources.ts";
import { Origin } from "../gossip/origin.ts";
import { member } from "../http/facts.ts";
import { exportState } from "../sim/world/exports.ts";

// Prints the heap that the store and the table need for each export, and the store's estimate of it. It needs a process of its
// own: `node --expose-gc test/store/measure-heap.ts CLUSTERS SERVICES ENDPOINTS`.

export interface BytesPerExport {
  readonly measured: number;
  readonly estimated: number;
}

const HEAP_BYTES = 2 ** 32;
const SELF = parseClusterId("importer");
const [clusterCount = 0, serviceCount = 0, endpointCount = 0] = process.argv.slice(2).map(Number);

/** As in real clusters, no two exports have the same addresses or the same creation time, and the nodes vary. */
function logOf(cluster: ClusterId, clusterAt: number, services: number): LogState {
  const origin = new Origin(cluster);
  for (let at = 0; at < services; at += 1) {
    const serial = clusterAt * services + at;
    const numbers = Array.from({ length: endpointCount }, (_, each) => serial * endpointCount + each);
    const state = exportState(cluster, `many/service-${at}`, {
      port: 80,
      endpoints: numbers.map((number) => ({ number, ready: true })),
    });
    const record = { ...state.record, exportedAtMs: Date.UTC(2026, 0) + serial * 1_000 };
    origin.store.publish({ ...state, record });
  }
  return origin.flush().store.logOf(cluster)!;
}

async function importAll(clusters: number, services: number): Promise<readonly [Store, Resolver]> {
  const store = new Store(SELF, { ...STORE_LIMITS, heapBytes: HEAP_BYTES });
  const resolver = new Resolver({
    ...plainSources(SELF),
    restored: [],
    clock: systemClock,
    expireAfterMs: 900_000,
    store,
    kubernetes: {
      policyOf: () => ({ pinned: false, revoked: false }),
      failoverIn: () => [],
      labelsOf: () => ({}),
      clusterIpsOf: () => [],
      familiesInUse: () => [],
      location: { nodeZones: [] },
      namespaceExists: () => false,
      isNamespaceTerminating: () => false,
    },
    onResolved: () => {},
  });
  store.onChanged(() => {});
  const ids = Array.from({ length: clusters }, (_, at) => parseClusterId(`cluster-${at}`));
  resolver.membersChanged(
    ids.map((cluster) => member(cluster, { sinceMs: systemClock.wall() })),
    false,
  );
  for (const [at, cluster] of ids.entries()) store.accept(cluster, logOf(cluster, at, services));
  resolver.enqueue(store.takeChanged());
  await resolver.settled();
  resolver[Symbol.dispose]();
  return [store, resolver];
}

function heapBytes(): number {
  globalThis.gc!();
  return process.memoryUsage().heapUsed;
}

await importAll(clusterCount, 10); // Compiles the code and creates the certificates.
const beforeBytes = heapBytes();
const [store, resolver] = await importAll(clusterCount, serviceCount);
const usedBytes = heapBytes() - beforeBytes;
const exportCount = clusterCount * resolver.table.size;
const estimatedBytes = new MemoryBudget(HEAP_BYTES).roomFor("newExport") - store.memory.roomFor("newExport");
const result: BytesPerExport = { measured: usedBytes / exportCount, estimated: estimatedBytes / exportCount };
console.log(JSON.stringify(result));
