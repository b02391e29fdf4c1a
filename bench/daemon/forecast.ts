import assert from "node:assert/strict";
import { mock } from "node:test";
import { parseArgs } from "node:util";
import { nameOf } from "../../src/model/names.ts";
import type { Loss } from "../../src/resolve/report/losses.ts";
import { BusyCluster, preferring, servicesNamed } from "../../test/daemon/busy/busy-cluster.ts";
import { MEMBERS, SLICES } from "../../test/kubernetes/world.ts";
import { NORTH, WEST } from "../../test/resolve/builders.ts";
import type { SimulatedDaemon } from "../../test/sim/failover/daemon.ts";
import { integer } from "../../test/sim/options.ts";
import { percentile } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";

// Compares the CPU time of a forecast with that of resolving each service once. Two clusters export each service with one to nine pods. A third of the
// services are attached and have five local pods, and a policy prefers west for half of them. The daemon is a follower in this
// process. It also counts the services that the forecast of a pause resolves. Options: `--services 3000`, and `--rounds 5`, of which the median counts.

const PODS = 5;
const MAX_PODS = 9;
const LOSSES: Readonly<Record<string, Loss>> = {
  "the loss of a cluster": { kind: "cluster", name: WEST },
  "a drain": { kind: "cluster", name: WEST, change: "drain" },
};

function attach({ api }: BusyCluster, name: string, at: number): void {
  const metadata = { namespace: "shop", name };
  api.put("services", {
    metadata: { ...metadata, annotations: { "causeway.dev/attach": name } },
    spec: { selector: { app: name }, ports: [{ name: "http", protocol: "TCP", port: 80 }] },
  });
  api.put(SLICES, {
    metadata: { ...metadata, labels: { "kubernetes.io/service-name": name } },
    addressType: "IPv4",
    ports: [{ name: "http", protocol: "TCP", port: 8_080 }],
    endpoints: Array.from({ length: PODS }, (_, pod) => ({
      addresses: [`10.1.${at >> 5}.${1 + (at & 31) * PODS + pod}`],
      conditions: { ready: true },
    })),
  });
}

async function start(cluster: BusyCluster, count: number): Promise<SimulatedDaemon> {
  const services = servicesNamed("s", count);
  for (const name of [NORTH, WEST])
    cluster.api.put(MEMBERS, { metadata: { name }, spec: { grants: { maxServices: count } } });
  for (const [at, service] of services.entries()) {
    // Equal services share one result. Each size occurs with and without a policy and an attached Service.
    const pods = 1 + (Math.floor(at / 6) % MAX_PODS);
    for (const exporter of [NORTH, WEST])
      cluster.setPods(exporter, [service], pods, { labels: at % 2 === 0 ? [["near", "west"]] : [] });
    if (at % 3 === 0) attach(cluster, nameOf(service), at / 3);
  }
  cluster.setPolicy("near", {
    ...preferring(WEST),
    targetRef: { selector: { matchLabels: { near: "west" } } },
  });
  const daemon = await cluster.start(false);
  await cluster.pass(5_000, 1_000);
  assert.equal(daemon.pipeline.resolver.table.size, count);
  return daemon;
}

async function cpuMsOf(work: () => Promise<void>): Promise<number> {
  const before = process.threadCpuUsage();
  await work();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1_000;
}

async function forecast({ pipeline, kubernetes }: SimulatedDaemon, loss: Loss): Promise<void> {
  const result = await pipeline.resolver.forecaster.forecast(
    [loss],
    new AbortController().signal,
    (service) => kubernetes.controllers!.attached.services.of(service),
    true,
  );
  assert.equal(result?.usage?.length, count + Math.ceil(count / 3));
}

async function resolveAll({ pipeline: { resolver } }: SimulatedDaemon): Promise<void> {
  resolver.enqueueAll();
  await resolver.settled();
}

/** To resolve a service, the forecaster must read its exports. */
async function countResolvedForPause({ pipeline: { resolver, store } }: SimulatedDaemon): Promise<number> {
  const reads = mock.method(store, "statesOf");
  assert.deepEqual(await resolver.forecaster.forecastPause(new AbortController().signal), { effects: [] });
  const { size } = new Set(reads.mock.calls.map((call) => call.arguments[0]));
  reads.mock.restore();
  return size;
}

const { values } = parseArgs({
  options: { services: { type: "string", default: "3000" }, rounds: { type: "string", default: "5" } },
});
const count = integer("--services", values.services, 3, 10_000);
const rounds = integer("--rounds", values.rounds, 1, 100);
await using cluster = new BusyCluster();
const daemon = await start(cluster, count);
checkFigure("services resolved for a pause", await countResolvedForPause(daemon), "", { atMost: count / 10 });
for (const [what, loss] of Object.entries(LOSSES)) {
  const [forecastsMs, resolutionsMs]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round += 1) {
    forecastsMs.push(await cpuMsOf(() => forecast(daemon, loss)));
    resolutionsMs.push(await cpuMsOf(() => resolveAll(daemon)));
    // The resolver's rate limit must not delay any service in the next round.
    await cluster.pass(5_000, 1_000);
  }
  const [forecastMs, resolveMs] = [percentile(forecastsMs, 0.5), percentile(resolutionsMs, 0.5)];
  console.log(
    `${what}: ${forecastMs.toFixed(0)} ms; resolving each service once: ${resolveMs.toFixed(0)} ms`,
  );
  checkFigure("CPU time of the forecast", forecastMs / resolveMs, " × resolving", { atMost: 0.9 });
}
