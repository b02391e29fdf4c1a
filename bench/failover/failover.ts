import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import { integer } from "../../test/sim/options.ts";
import { addIdleClusters } from "../gossip/idle-clusters.ts";
import { clusterOf, percentile, withDemo } from "../support/demo.ts";
import { checkFigure, printTime } from "../support/goal.ts";
import { enterOwnNetwork } from "../support/packet-filter.ts";
import { type Death, prepare, seconds, signal, silentDeath, until } from "./cluster-death.ts";
import { flappingCost } from "./flapping.ts";
import { replay } from "./replay.ts";
import { IMPORT, SLICES, SliceWatch } from "./slice-watch.ts";

// East and west export the same services. North imports them with a policy that prefers west. West fails: its daemon stops, and
// all packets to it are dropped. The bench measures when the EndpointSlices in north's API server change; kube-proxy needs up to a
// second more. Among three clusters, it also makes west's endpoints unready one by one, and stops the daemons of both peers.
// Options: `--clusters 3,16,64` for the sizes of the clusterset, `--services 500,5000` for the numbers of services, `--deaths 2`
// for the failures in each. `--beside DIR` measures one failure with each checkout's daemons, and nothing else. The last failure
// of this checkout is compared with a trivial client that sends the same writes. The bench needs `unshare`, iproute2 and iptables.

const DEMO_CLUSTERS = 3;
const PAUSE_MS = 3_000;
const LOST_ONE_BY_ONE = 100;
/** A cluster can export at most 10,000 services, and the demo already exports some. */
const MAX_SERVICES = 9_990;

/** Pauses west's daemon while its kernel still acknowledges data. */
async function pause(west: RunningCluster, north: RunningCluster): Promise<void> {
  using watch = new SliceWatch(north, "west");
  signal(west, "SIGSTOP");
  await sleep(PAUSE_MS);
  signal(west, "SIGCONT");
  await sleep(2_000);
  checkFigure("pause of 3 s: writes of slices", watch.writes, "", { atMost: 0 });
}

async function comeBack(west: RunningCluster, north: RunningCluster, services: number): Promise<void> {
  using watch = new SliceWatch(north, "west");
  const startedAt = performance.now();
  signal(west, "SIGCONT");
  await until(() => watch.readyCount >= services);
  const tookMs = performance.now() - startedAt;
  await sleep(1_000); // The services of the demo return too.
  const { writes } = watch;
  await sleep(8_000);
  console.log(
    `  return: ${seconds(tookMs)} with the policy's hold; ${watch.writes - writes} writes in 8 s after it`,
  );
}

async function readinessLost(west: RunningCluster, north: RunningCluster, services: number): Promise<void> {
  const times: number[] = [];
  using watch = new SliceWatch(north, "west");
  for (let at = 0; at < Math.min(LOST_ONE_BY_ONE, services); at += 1) {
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
  checkFigure("all peers silent: deleted slices", watch.deletes, "", { atMost: 0 });
  checkFigure("all peers silent: services without endpoints", emptied, "", { atMost: 0 });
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

async function measure(demo: Demo, clusterCount: number, services: number, deaths: number): Promise<Death> {
  const [west, north] = [clusterOf(demo, "west"), clusterOf(demo, "north")];
  await prepare(demo, services);
  await using _others = await addIdleClusters(demo, clusterCount - DEMO_CLUSTERS);
  await pause(west, north);
  const all: Death[] = [];
  for (let death = 0; death < deaths; death += 1) {
    if (death > 0) await comeBack(west, north, services);
    // A peer with more frequent failures is treated like one on a lossy path.
    if (death > 1) await sleep(60_000);
    all.push(await silentDeath(west, north));
  }
  const slowestMs = Math.max(...all.map(({ lastMs }) => lastMs));
  const atMost = clusterCount >= 5 && clusterCount <= 16 ? 4 : 5;
  if (services <= 500)
    printTime(`last service, slowest of ${deaths} deaths`, slowestMs / 1_000, " s", atMost);
  if (clusterCount === DEMO_CLUSTERS) {
    await comeBack(west, north, services);
    await readinessLost(west, north, services);
    await allSilent(demo);
  }
  await compareWithFloor(north, all.at(-1)!);
  return all.at(-1)!;
}

async function compareWithFloor(north: RunningCluster, death: Death): Promise<void> {
  const floor = await replay(north, death.writes);
  const times = (own: number, other: number) =>
    `${seconds(other)} (the daemon ${(own / other).toFixed(1)} times that)`;
  console.log(
    `  trivial client: from the first write to the last ${times(death.lastMs - death.firstMs, floor.tookMs)}, CPU ${times(death.cpuMs, floor.cpuMs)}`,
  );
}

/** Measures one failure with this version's daemons, and one with those of another version. */
async function compare(clusterCount: number, services: number, otherProgram: string): Promise<Death> {
  const failOnce = async (demo: Demo): Promise<Death> => {
    await prepare(demo, services);
    await using _others = await addIdleClusters(demo, clusterCount - DEMO_CLUSTERS);
    return await silentDeath(clusterOf(demo, "west"), clusterOf(demo, "north"));
  };
  const own = await withDemo({}, async (demo) => {
    const death = await failOnce(demo);
    await compareWithFloor(clusterOf(demo, "north"), death);
    return death;
  });
  console.log("  the other checkout:");
  const other = await withDemo({}, failOnce, 1, () => otherProgram);
  const ratio = (field: Exclude<keyof Death, "writes">) => (own[field] / other[field]).toFixed(2);
  console.log(
    `  ratios to the other checkout: first service ${ratio("firstMs")}, last ${ratio("lastMs")}; CPU ${ratio("cpuMs")}, until at rest ${ratio("cpuUntilRestMs")}`,
  );
  return own;
}

/** @param deaths by the number of services, in ascending order */
function printGrowth(deaths: ReadonlyMap<number, Death>): void {
  const [smallest, ...larger] = deaths;
  const [few, small] = smallest!;
  for (const [many, large] of larger) {
    console.log(`${many} services, compared with ${few}`);
    checkFigure("CPU time for each service", large.cpuMs / many / (small.cpuMs / few), " ×", { atMost: 1 });
    checkFigure("time until the first service has moved", large.firstMs / small.firstMs, " ×", {
      atMost: 1.5,
    });
  }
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
    services: { type: "string", default: "500" },
    deaths: { type: "string", default: "2" },
    beside: { type: "string" },
  },
});
const sizes = values.clusters.split(",").map((text) => integer("--clusters", text, DEMO_CLUSTERS, 64));
const serviceCounts = values.services
  .split(",")
  .map((text) => integer("--services", text, 1, MAX_SERVICES))
  .sort((a, b) => a - b);
const deathCount = integer("--deaths", values.deaths, 1, 100);
const otherProgram = values.beside === undefined ? undefined : resolve(values.beside, "src/main.ts");
if (otherProgram !== undefined && !existsSync(otherProgram)) {
  console.error(`--beside must be a checkout: ${otherProgram} does not exist`);
  process.exit(2);
}
enterOwnNetwork();
for (const size of sizes) {
  const deaths = new Map<number, Death>();
  for (const services of serviceCounts) {
    console.log(`${size} clusters, ${services} services`);
    const death =
      otherProgram === undefined
        ? await withDemo({}, (demo) => measure(demo, size, services, deathCount))
        : await compare(size, services, otherProgram);
    deaths.set(services, death);
  }
  printGrowth(deaths);
}
if (sizes.includes(DEMO_CLUSTERS) && otherProgram === undefined) await flapping();
