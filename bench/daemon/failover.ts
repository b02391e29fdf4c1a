import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import type { EndpointSlice } from "../../src/embedded-kubernetes/api/kinds/service-types.ts";
import type { ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import { integer } from "../../test/sim/options.ts";
import { addIdleClusters } from "../gossip/idle-clusters.ts";
import { clusterOf, metrics, percentile, withDemo } from "../support/demo.ts";
import { printFigure } from "../support/goal.ts";
import { create, exportOne, readyImports } from "../support/many-services.ts";
import { dropPacketsTo, enterOwnNetwork } from "../support/packet-filter.ts";
import { flappingCost } from "./flapping.ts";

// East and west export the same services. North imports them with a policy that prefers west. West fails: its daemon stops, and
// all packets to it are dropped. The bench measures when the EndpointSlices in north's API server change; kube-proxy needs up to a
// second more. Among three clusters, it also makes west's endpoints unready one by one, and stops the daemons of both peers.
// Options: `--clusters 3,16,64` for the sizes of the clusterset, `--deaths 2` for the failures in each. `--beside DIR` measures
// one failure with each checkout's daemons, and nothing else. The bench needs `unshare`, iproute2 and iptables.

const SERVICES = Number(process.env.SERVICES ?? 500);
const DEMO_CLUSTERS = 3;
const PAUSE_MS = 3_000;
const LOST_ONE_BY_ONE = 100;
const MEMBERS: ResourceName = "clustersetmembers.causeway.dev";
const SLICES: ResourceName<EndpointSlice> = "endpointslices.discovery.k8s.io";
const SOURCE = "multicluster.kubernetes.io/source-cluster";
const IMPORT = "multicluster.kubernetes.io/service-name";

/** Records when the slices of one source cluster become ready or unready. */
class SliceWatch implements Disposable {
  readonly #subscription: Disposable;
  readonly #ready = new Map<string, boolean>();
  readonly changedAt = new Map<string, number>();
  writes = 0;
  deletes = 0;

  constructor({ api }: RunningCluster, source: string) {
    for (const slice of api.storage.list(SLICES, { labelSelector: `${SOURCE}=${source}` })) this.#note(slice);
    this.changedAt.clear();
    this.#subscription = api.storage.subscribe(SLICES, ({ object, type }) => {
      if (object.metadata.labels?.[IMPORT] === undefined) return;
      if (type === "DELETED") this.deletes += 1;
      else this.writes += 1;
      if (object.metadata.labels[SOURCE] === source) this.#note(object);
    });
  }

  get readyCount(): number {
    return [...this.#ready.values()].filter(Boolean).length;
  }

  #note({ metadata, endpoints }: EndpointSlice): void {
    const name = metadata.labels?.[IMPORT] ?? "";
    const isReady = (endpoints ?? []).some(({ conditions }) => conditions?.ready === true);
    if (this.#ready.get(name) === isReady) return;
    this.#ready.set(name, isReady);
    this.changedAt.set(name, performance.now());
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}

async function until(holds: () => boolean, limitMs = 120_000): Promise<void> {
  const end = performance.now() + limitMs;
  while (!holds()) {
    if (performance.now() > end) throw new Error("the clusters did not come to rest");
    await sleep(20);
  }
}

function signal(cluster: RunningCluster, name: "SIGSTOP" | "SIGCONT"): void {
  const { pid } = cluster.daemon;
  if (pid === undefined) throw new Error(`${cluster.id} has no daemon`);
  process.kill(pid, name);
}

async function prepare(demo: Demo): Promise<void> {
  const north = clusterOf(demo, "north");
  const exporters = [clusterOf(demo, "east"), clusterOf(demo, "west")];
  create(north, "failoverpolicies.causeway.dev", {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { namespace: "shop", name: "west-first" },
    spec: { targetRef: { selector: {} }, tiers: [{ type: "Clusters", clusters: ["west"] }] },
  });
  // East must not import from west: its own failover would compete with that of north for the same cores.
  const { storage } = clusterOf(demo, "east").api;
  const westInEast = () => storage.get(MEMBERS, { name: "west" });
  await until(() => westInEast() !== undefined);
  const withoutGrants = { ...westInEast()!, spec: { grants: { namespaces: [] } } };
  storage.update(MEMBERS, withoutGrants);
  for (let at = 0; at < SERVICES; at += 1) {
    for (const cluster of exporters) exportOne(cluster, at, 2);
    if (at % 50 === 0) await sleep(1);
  }
  await until(() => readyImports(north) >= SERVICES);
  await sleep(5_000);
}

/** Pauses west's daemon while its kernel still acknowledges data. */
async function pause(west: RunningCluster, north: RunningCluster): Promise<void> {
  using watch = new SliceWatch(north, "west");
  signal(west, "SIGSTOP");
  await sleep(PAUSE_MS);
  signal(west, "SIGCONT");
  await sleep(2_000);
  printFigure("pause of 3 s: writes of slices", watch.writes, "", { atMost: 0 });
}

/** @returns the time until the last service has moved */
async function silentDeath(west: RunningCluster, north: RunningCluster): Promise<number> {
  using watch = new SliceWatch(north, "west");
  const cpuSeconds = async () => (await metrics(north))("process_cpu_seconds_total");
  const cpuBefore = await cpuSeconds();
  using _filter = dropPacketsTo(west.daemon.pid!);
  signal(west, "SIGSTOP");
  const startedAt = performance.now();
  await until(() => watch.readyCount === 0);
  const cpuMs = 1_000 * ((await cpuSeconds()) - cpuBefore);
  const times = [...watch.changedAt.values()].map((at) => at - startedAt);
  const [first, half, last] = [0, 0.5, 1].map((share) => seconds(percentile(times, share)));
  await sleep(1_000);
  console.log(
    `  silent death: first service ${first}, half ${half}, last ${last}; ${watch.writes} writes, ${watch.deletes} deletes, ${seconds(cpuMs)} of CPU`,
  );
  return Math.max(...times);
}

async function comeBack(west: RunningCluster, north: RunningCluster): Promise<void> {
  using watch = new SliceWatch(north, "west");
  const startedAt = performance.now();
  signal(west, "SIGCONT");
  await until(() => watch.readyCount >= SERVICES);
  const tookMs = performance.now() - startedAt;
  await sleep(1_000); // The services of the demo return too.
  const { writes } = watch;
  await sleep(8_000);
  console.log(
    `  return: ${seconds(tookMs)} with the policy's hold; ${watch.writes - writes} writes in 8 s after it`,
  );
}

async function readinessLost(west: RunningCluster, north: RunningCluster): Promise<void> {
  const times: number[] = [];
  using watch = new SliceWatch(north, "west");
  for (let at = 0; at < Math.min(LOST_ONE_BY_ONE, SERVICES); at += 1) {
    const key = { namespace: "shop", name: `many-${at}` };
    const slice = west.api.storage.get(SLICES, key);
    if (slice === undefined) throw new Error(`${key.name} has no slice`);
    const endpoints = (slice.endpoints ?? []).map((each) => ({ ...each, conditions: { ready: false } }));
    const startedAt = performance.now();
    west.api.storage.update(SLICES, { ...slice, endpoints });
    await until(() => (watch.changedAt.get(key.name) ?? 0) > startedAt);
    times.push((watch.changedAt.get(key.name) ?? 0) - startedAt);
  }
  console.log(
    `readiness lost, ${times.length} services one by one: p50 ${percentile(times, 0.5).toFixed(0)} ms, p99 ${percentile(times, 0.99).toFixed(0)} ms (target 500 ms)`,
  );
}

async function allSilent(demo: Demo): Promise<void> {
  const north = clusterOf(demo, "north");
  using watch = new SliceWatch(north, "west");
  for (const id of ["east", "west"]) signal(clusterOf(demo, id), "SIGSTOP");
  await until(() => watch.writes > 0, 20_000).catch(() => {});
  await sleep(20_000);
  const emptied = emptyServices(north);
  for (const id of ["east", "west"]) signal(clusterOf(demo, id), "SIGCONT");
  console.log(
    `all peers silent: ${watch.deletes} deletes (target 0), ${emptied} services emptied (target 0)`,
  );
}

/** Counts the imported services without any endpoint that kube-proxy uses. */
function emptyServices({ api }: RunningCluster): number {
  const usable = new Map<string, boolean>();
  for (const { metadata, endpoints } of api.storage.list(SLICES, { labelSelector: IMPORT })) {
    const name = metadata.labels?.[IMPORT] ?? "";
    const isUsable = (endpoints ?? []).some(
      ({ conditions: { ready, serving, terminating } = {} }) =>
        ready === true || (serving === true && terminating === true),
    );
    usable.set(name, (usable.get(name) ?? false) || isUsable);
  }
  return [...usable.values()].filter((isUsable) => !isUsable).length;
}

async function measure(demo: Demo, clusterCount: number, deaths: number): Promise<void> {
  console.log(`${clusterCount} clusters, ${SERVICES} services`);
  const [west, north] = [clusterOf(demo, "west"), clusterOf(demo, "north")];
  await prepare(demo);
  await using _others = await addIdleClusters(demo, clusterCount - DEMO_CLUSTERS);
  await pause(west, north);
  const times: number[] = [];
  for (let death = 0; death < deaths; death += 1) {
    if (death > 0) await comeBack(west, north);
    // A peer with more frequent failures is treated like one on a lossy path.
    if (death > 1) await sleep(60_000);
    times.push(await silentDeath(west, north));
  }
  const atMost = clusterCount >= 5 && clusterCount <= 16 ? 4 : 5;
  printFigure(`last service, slowest of ${deaths} deaths`, Math.max(...times) / 1_000, " s", { atMost });
  if (clusterCount > DEMO_CLUSTERS) return;
  await comeBack(west, north);
  await readinessLost(west, north);
  await allSilent(demo);
}

/** Measures one failure with this version's daemons, and one with those of another version. */
async function compare(clusterCount: number, otherProgram: string): Promise<void> {
  const failOnce = async (demo: Demo): Promise<number> => {
    await prepare(demo);
    await using _others = await addIdleClusters(demo, clusterCount - DEMO_CLUSTERS);
    return await silentDeath(clusterOf(demo, "west"), clusterOf(demo, "north"));
  };
  console.log(`${clusterCount} clusters, ${SERVICES} services: this checkout, then the other`);
  const ownMs = await withDemo({}, failOnce);
  const otherMs = await withDemo({}, failOnce, 1, () => otherProgram);
  console.log(`  ratio of the times until the last service has moved: ${(ownMs / otherMs).toFixed(2)}`);
}

async function flapping(): Promise<void> {
  const [held, free] = [await flappingCost({}), await flappingCost({ initialMs: 0, maxMs: 0 })];
  const percent = (ratio: number) => `${(100 * ratio).toFixed(1)} %`;
  console.log(
    `one cluster of ten dead every other 10 s for an hour, 20 services: ${held.writes.toFixed(1)} changed slices a minute, ${(free.writes / held.writes).toFixed(1)} times fewer than without a hold; ${percent(held.lostRatio)} of the requests lost, without a hold ${percent(free.lostRatio)}`,
  );
}

const { values } = parseArgs({
  options: {
    clusters: { type: "string", default: "3,16,64" },
    deaths: { type: "string", default: "2" },
    beside: { type: "string" },
  },
});
const sizes = values.clusters.split(",").map((text) => integer("--clusters", text, DEMO_CLUSTERS, 64));
const deathCount = integer("--deaths", values.deaths, 1, 100);
const otherProgram = values.beside === undefined ? undefined : resolve(values.beside, "src/main.ts");
if (otherProgram !== undefined && !existsSync(otherProgram)) {
  console.error(`--beside must be a checkout: ${otherProgram} does not exist`);
  process.exit(2);
}
enterOwnNetwork();
for (const size of sizes) {
  if (otherProgram === undefined) await withDemo({}, (demo) => measure(demo, size, deathCount));
  else await compare(size, otherProgram);
}
if (sizes.includes(DEMO_CLUSTERS) && otherProgram === undefined) await flapping();
