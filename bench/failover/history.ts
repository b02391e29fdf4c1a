import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import type { ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import type { HistoryDocument } from "../../src/history/report.ts";
import { change, record } from "../../test/history/builders.ts";
import { integer } from "../../test/sim/options.ts";
import { buildBundles } from "../support/bundles.ts";
import { clusterOf, percentile, withDemoOf } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { enterOwnNetwork } from "../support/packet-filter.ts";
import { ProcessProbe } from "../support/process-probe.ts";
import { type Death, prepare, signal, silentDeath, until } from "./cluster-death.ts";
import { SliceWatch } from "./slice-watch.ts";

// Measures the cost of the history in north: the entries for a failure of west and its return, the CPU time of that failover
// compared with the last release, and the live memory of a full history. Options: `--services 5000`, and `--rounds 3`, of which
// the median counts. The bench needs `unshare`, iproute2 and iptables.

const LEASES: ResourceName = "leases.coordination.k8s.io";
const LEASE = { namespace: "causeway-system", name: "causeway-history" };
/** The daemon has stored its entries after this time. */
const STORED_MS = 40_000;
/** V8 discards unused code at any time, which frees more than the history takes. `NODE_OPTIONS` does not accept this flag. */
const KEEP_CODE = "process.getBuiltinModule('node:v8').setFlagsFromString('--no-flush-bytecode')";

async function readHistory({ ports }: RunningCluster): Promise<HistoryDocument> {
  const response = await fetch(`http://${DEMO_HOST}:${ports.http}/history`, {
    headers: { connection: "close" },
  });
  return (await response.json()) as HistoryDocument;
}

async function failOver(demo: Demo, services: number, countsEntries: boolean): Promise<Death> {
  const [west, north] = [clusterOf(demo, "west"), clusterOf(demo, "north")];
  await prepare(demo, services);
  const sinceMs = Date.now();
  const death = await silentDeath(west, north);
  if (!countsEntries) return death;
  using watch = new SliceWatch(north, "west");
  signal(west, "SIGCONT");
  await until(() => watch.readyCount >= services);
  await sleep(STORED_MS);
  const entries = (await readHistory(north)).entries.filter(({ atMs }) => atMs >= sinceMs);
  for (const { count, message } of entries) console.log(`  ${String(count).padStart(6)}  ${message}`);
  assert.ok(entries.reduce((sum, { count }) => sum + count, 0) >= 2 * services, "moves are missing");
  checkFigure("entries for the failover and its return", entries.length, "", { atMost: 10 });
  return death;
}

async function measureMemory(demo: Demo, probe: ProcessProbe): Promise<void> {
  const [north, east] = [clusterOf(demo, "north"), clusterOf(demo, "east")];
  const liveMibOf = async ({ daemon }: RunningCluster): Promise<number> => {
    await probe.read(daemon.pid!); // Some buffers are freed only after the first collection.
    const { heapUsed, external } = (await probe.read(daemon.pid!)).memory;
    return (heapUsed + external) / 2 ** 20;
  };
  // A new daemon also grows as V8 compiles its code. So north is compared with east, whose history stays empty.
  const extraMib = async (): Promise<number> => {
    await sleep(STORED_MS);
    return (await liveMibOf(north)) - (await liveMibOf(east));
  };
  for (const cluster of [north, east]) await readHistory(cluster);
  const emptyMib = await extraMib();
  const untilMs = Date.now();
  const changes = Array.from({ length: 1_500 }, (_, at) =>
    change(`team${at % 100}/s${at}`, untilMs - (1_500 - at) * 10_000, "ok"),
  );
  const annotations = { "causeway.dev/history": JSON.stringify({ ...record(changes), untilMs }) };
  const lease = north.api.storage.get(LEASES, LEASE)!;
  north.api.storage.update(LEASES, { ...lease, metadata: { ...lease.metadata, annotations } });
  await readHistory(north); // The request makes the daemon read the Lease, but the response may not wait for that.
  const fullMib = await extraMib();
  const { entries, dropped } = await readHistory(north);
  assert.ok(dropped.length > 0, "the history is not full");
  checkFigure(`live memory of a full history, ${entries.length} entries`, fullMib - emptyMib, " MiB", {
    atMost: 5,
  });
}

const { values } = parseArgs({
  options: { services: { type: "string", default: "5000" }, rounds: { type: "string", default: "3" } },
});
const services = integer("--services", values.services, 1, 9_990);
const roundCount = integer("--rounds", values.rounds, 1, 100);
enterOwnNetwork();
using bundles = await buildBundles();
const rounds: (readonly [own: Death, released: Death])[] = [];
for (let round = 0; round < roundCount; round += 1) {
  console.log(`${services} services: this version, then the last release`);
  const own = await withDemoOf(bundles.own, (demo) => failOver(demo, services, round === 0));
  rounds.push([own, await withDemoOf(bundles.released, (demo) => failOver(demo, services, false))]);
}
for (const [what, field] of [
  ["CPU time until the last service has moved", "cpuMs"],
  ["CPU time until the daemon is at rest", "cpuUntilRestMs"],
] as const) {
  const ratios = rounds.map(([own, released]) => own[field] / released[field]);
  checkFigure(what, percentile(ratios, 0.5), " × release", { atMost: 1.05 });
}
using probe = new ProcessProbe("--expose-gc", `--import=data:text/javascript,${KEEP_CODE}`);
await withDemoOf(bundles.own, (demo) => measureMemory(demo, probe));
