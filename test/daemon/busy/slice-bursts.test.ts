import assert from "node:assert/strict";
import { test } from "node:test";
import { PUBLISH_LIMITS } from "../../../src/kubernetes/reconcile/queue-limits.ts";
import { derivedKey } from "../../../src/kubernetes/service-import/derived-service.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import { EXPORTS, SLICES } from "../../kubernetes/world.ts";
import { EAST, WEST } from "../../resolve/builders.ts";
import type { SimulatedDaemon } from "../../sim/failover/daemon.ts";
import { BusyCluster } from "./busy-cluster.ts";

const LARGE = parseServiceName("shop/large");
const SMALL = parseServiceName("shop/small");
const SLICE_COUNT = 20;
const RUN_MS = 50;
const PAUSE_MS = PUBLISH_LIMITS.pauseFactor * RUN_MS;

/** Writes a slice of three pods, of which the first `unreadyCount` are not ready. */
function putSlice(
  { api }: BusyCluster,
  service: string,
  at: number,
  unreadyCount: number,
  isIpv6 = false,
): void {
  api.put(SLICES, {
    metadata: {
      namespace: "shop",
      name: `${service}-${at}${isIpv6 ? "-v6" : ""}`,
      labels: { "kubernetes.io/service-name": service },
    },
    addressType: isIpv6 ? "IPv6" : "IPv4",
    ports: [{ name: "http", protocol: "TCP", port: 8_080 }],
    endpoints: Array.from({ length: 3 }, (_, pod) => ({
      addresses: [isIpv6 ? `fd00::${at}:${pod + 1}` : `10.1.${at}.${pod + 1}`],
      conditions: { ready: pod >= unreadyCount },
    })),
  });
}

/** East exports `small` with one slice, and `large`, which is also attached. */
async function start(cluster: BusyCluster): Promise<SimulatedDaemon> {
  for (const name of ["small", "large"]) {
    const metadata = { namespace: "shop", name };
    const annotations = name === "large" ? { "causeway.dev/attach": name } : {};
    const spec = { ports: [{ name: "http", protocol: "TCP", port: 80 }] };
    cluster.api.put("services", { metadata: { ...metadata, annotations }, spec });
    cluster.api.put(EXPORTS, { metadata });
  }
  putSlice(cluster, "small", 100, 0);
  for (let at = 0; at < SLICE_COUNT; at += 1) putSlice(cluster, "large", at, 0);
  const daemon = await cluster.start();
  await cluster.pass(5_000, 1_000);
  return daemon;
}

function countUnready({ pipeline }: SimulatedDaemon, name: string): number {
  const { endpoints } = pipeline.store.stateOf(EAST, parseServiceName(`shop/${name}`))!;
  return endpoints.filter(({ ready }) => !ready).length;
}

/** Lets each call for one Service block the event loop. @returns the number of these calls */
function slowDown<Name extends string>(
  { clock }: BusyCluster,
  object: Record<Name, (key: ServiceName) => unknown>,
  name: Name,
  service = LARGE,
): () => number {
  const original = object[name].bind(object);
  let count = 0;
  object[name] = (key) => {
    if (key === service) {
      count += 1;
      clock.block(RUN_MS);
    }
    return original(key);
  };
  return () => count;
}

/** Delivers the events one by one, as a watch does. */
async function changeAllSlices(cluster: BusyCluster, service: string): Promise<void> {
  for (let at = 0; at < SLICE_COUNT; at += 1) {
    putSlice(cluster, service, at, 1);
    await cluster.clock.advance(0);
  }
}

function slowDownExporter(cluster: BusyCluster, { kubernetes }: SimulatedDaemon, slow = LARGE): () => number {
  const { nodes } = kubernetes.controllers!.exports;
  const mark = nodes.mark.bind(nodes);
  const runs = { count: (service: ServiceName) => service };
  nodes.mark = (state) => {
    runs.count(state.record.service);
    return mark(state);
  };
  return slowDown(cluster, runs, "count", slow);
}

test("a change of each slice of a large Service causes three runs of the exporter, and another Service waits for two", async () => {
  await using cluster = new BusyCluster();
  const daemon = await start(cluster);
  const countRuns = slowDownExporter(cluster, daemon);

  await changeAllSlices(cluster, "large");
  putSlice(cluster, "small", 100, 1);
  await cluster.clock.advance(0);
  assert.deepEqual([countUnready(daemon, "small"), countRuns()], [1, 2]);

  await cluster.pass(PAUSE_MS);
  assert.deepEqual([countUnready(daemon, "large"), countRuns()], [SLICE_COUNT, 3]);
});

test("the work that follows an export does not use up its pause", async () => {
  await using cluster = new BusyCluster();
  const countRuns = slowDownExporter(cluster, await start(cluster));
  for (let at = 0; at < SLICE_COUNT; at += 1) {
    const runsBefore = countRuns();
    putSlice(cluster, "large", at, 1);
    await cluster.clock.advance(0);
    if (countRuns() > runsBefore) cluster.clock.block(5 * RUN_MS);
  }
  assert.equal(countRuns(), 2);
});

test("a single change of a large Service is exported at once, in both IP families", async () => {
  await using cluster = new BusyCluster();
  const daemon = await start(cluster);
  slowDownExporter(cluster, daemon);
  for (const unreadyCount of [1, 2]) {
    for (const isIpv6 of [false, true]) {
      putSlice(cluster, "large", 0, unreadyCount, isIpv6);
      await cluster.clock.advance(0);
    }
    assert.equal(countUnready(daemon, "large"), 2 * unreadyCount);
    await cluster.pass(2 * PAUSE_MS);
  }
});

test("two stalls of the process do not pause the export of a small Service", async () => {
  await using cluster = new BusyCluster();
  const daemon = await start(cluster);
  slowDownExporter(cluster, daemon, SMALL);
  for (const unreadyCount of [1, 2, 3]) {
    putSlice(cluster, "small", 100, unreadyCount);
    await cluster.clock.advance(0);
    assert.equal(countUnready(daemon, "small"), unreadyCount);
  }
});

test("a large Service whose slices keep changing is exported once after each pause", async () => {
  await using cluster = new BusyCluster();
  const daemon = await start(cluster);
  const countRuns = slowDownExporter(cluster, daemon);
  for (let at = 0; at < SLICE_COUNT; at += 1) {
    putSlice(cluster, "large", at, 1);
    await cluster.clock.advance(PAUSE_MS / 4);
    assert.ok(countUnready(daemon, "large") > at - 4);
  }
  assert.ok(countRuns() <= 2 + SLICE_COUNT / 4, `${countRuns()} runs`);
});

test("the pods of an attached Service are not read for each of its changed slices", async () => {
  await using cluster = new BusyCluster();
  const daemon = await start(cluster);
  slowDownExporter(cluster, daemon);
  const countRuns = slowDown(cluster, daemon.kubernetes.controllers!.attached.services, "attachmentOf");
  await changeAllSlices(cluster, "large");
  assert.ok(countRuns() >= 2 && countRuns() <= SLICE_COUNT / 4, `${countRuns()} runs`);
});

test("an import is not reconciled for each slice that Kubernetes changes for its derived Service", async () => {
  await using cluster = new BusyCluster();
  const daemon = await start(cluster);
  const countRuns = slowDown(cluster, daemon.kubernetes.controllers!.imports.derived, "find");
  await changeAllSlices(cluster, derivedKey(LARGE).slice("shop/".length));
  assert.ok(countRuns() >= 2 && countRuns() <= SLICE_COUNT / 4, `${countRuns()} runs`);
});

test("a headless import is not reconciled for each change of its own slices", async () => {
  await using cluster = new BusyCluster();
  cluster.setPods(WEST, [LARGE], 3, { type: "Headless" });
  const { imports } = (await cluster.start()).kubernetes.controllers!;
  await cluster.pass(5_000, 1_000);
  const countCalls = slowDown(cluster, imports.derived, "viewOf");
  const [slice] = cluster.api.keys(SLICES);
  for (let at = 0; at < SLICE_COUNT; at += 1) {
    cluster.api.edit(SLICES, slice!, ({ metadata }) => {
      Object.assign((metadata as { labels: object }).labels, { revision: `${at}` });
    });
    await cluster.clock.advance(0);
  }
  // Each run makes several calls.
  assert.ok(countCalls() >= 2 && countCalls() <= SLICE_COUNT, `${countCalls()} calls`);
});
