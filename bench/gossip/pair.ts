import { createAuthority } from "../../src/certificates/authority.ts";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import type { Store } from "../../src/store/store.ts";
import { exportState, type Workload } from "../../test/sim/world/exports.ts";
import { DelayProxy } from "../../test/support/delay-proxy.ts";
import { percentile } from "../support/demo.ts";
import { GossipNode } from "./gossip-node.ts";

// Measures two clusters over real gRPC with mutual TLS, with a one-way latency of 50 ms: how long the first synchronization and a
// change take, and how many bytes are sent for one endpoint of a large service. Both ends and the proxy share one process.

const ONE_WAY_MS = 50;
const SERVICES = 10_000;
const ENDPOINTS = 3;
const CHANGES = 200;
const LARGE_ENDPOINTS = 5_000;
const LARGE_CHANGES = 20;
const ORIGIN = parseClusterId("east");

let isReached = true;

function report(what: string, value: number, unit: string, target: number): void {
  const isGood = value <= target;
  if (!isGood) isReached = false;
  const shown = value.toFixed(value < 10 ? 2 : 0);
  console.log(`${what.padEnd(58)}${shown.padStart(8)} ${unit} (target ${target})${isGood ? "" : "  MISSED"}`);
}

function workload(count: number, first = 0, notReady = -1): Workload {
  const endpoints = Array.from({ length: count }, (_, index) => ({
    number: first + index,
    ready: index !== notReady,
  }));
  return { port: 80, endpoints };
}

function publishAll(store: Store): void {
  for (let at = 0; at < SERVICES; at += 1)
    store.publish(exportState(ORIGIN, `many/service-${at}`, workload(ENDPOINTS, at * ENDPOINTS)));
}

function hasAllOf(store: Store, origin: Store): boolean {
  const [theirs, ours] = [origin.logOf(ORIGIN)?.head.head, store.logOf(ORIGIN)?.head.head];
  return (
    theirs !== undefined &&
    !origin.hasUnflushed &&
    ours?.mark.seq === theirs.mark.seq &&
    ours.root === theirs.root
  );
}

const authority = await createAuthority("clusterset CA");
const nothing = (): void => {};
const west = await GossipNode.start({
  cluster: "west",
  authority,
  seeds: [],
  isReachable: false,
  publish: nothing,
});
await using proxy = await DelayProxy.start({ target: west.peer.server.address, delayMs: ONE_WAY_MS });
const startEast = (): Promise<GossipNode> =>
  GossipNode.start({
    cluster: "east",
    authority,
    seeds: [proxy.address],
    isReachable: false,
    publish: publishAll,
  });

/** @returns the time from the first session until west has all records of east, ms */
async function untilInSync(east: GossipNode): Promise<number> {
  const isConnected = (): boolean =>
    west.gossip.view.members().some(({ cluster, verdict }) => cluster === ORIGIN && verdict === "connected");
  await west.until(isConnected);
  const fromMs = performance.now();
  await west.until(() => hasAllOf(west.store, east.store));
  return performance.now() - fromMs;
}

const east = await startEast();
report(`${SERVICES} services, first synchronization`, await untilInSync(east), "ms", 3_000);

const times: number[] = [];
for (let change = 0; change < CHANGES; change += 1) {
  await new Promise((resolve) => setTimeout(resolve, 60 + 60 * Math.random()));
  const fromMs = performance.now();
  east.store.publish(exportState(ORIGIN, "many/service-7", workload(ENDPOINTS, 21, change % 2)));
  await west.until(() => hasAllOf(west.store, east.store));
  times.push(performance.now() - fromMs);
}
report("one change, p50", percentile(times, 0.5), "ms", 90);
report("one change, p99", percentile(times, 0.99), "ms", 150);

// A cluster exports at most 10,000 services, so one must make room.
east.store.retract(parseServiceName("many/service-0"));
east.store.publish(exportState(ORIGIN, "large/service", workload(LARGE_ENDPOINTS)));
await west.until(() => hasAllOf(west.store, east.store));
if (west.store.statesOf(parseServiceName("large/service")).length === 0)
  throw new Error("the large service was not exported");
const beforeBytes = west.gossip.view.counters.bytes.received;
for (let change = 0; change < LARGE_CHANGES; change += 1) {
  east.store.publish(exportState(ORIGIN, "large/service", workload(LARGE_ENDPOINTS, 0, change)));
  await west.until(() => hasAllOf(west.store, east.store));
}
// Each change makes one endpoint unready, and the endpoint of the previous change ready again.
const changed = 2 * LARGE_CHANGES;
const perEndpoint = (west.gossip.view.counters.bytes.received - beforeBytes) / changed;
report(`one endpoint of ${LARGE_ENDPOINTS} in one service`, perEndpoint, "bytes", 1_024);

// Measures a restart without saved state. The new process exports the same services as the old one.
east.store.retract(parseServiceName("large/service"));
publishAll(east.store);
await west.until(() => hasAllOf(west.store, east.store));
await east[Symbol.asyncDispose]();
const storedNonce = (): string | undefined => west.store.logOf(ORIGIN)?.head.head.mark.nonce;
const receivedBytes = (): number => west.gossip.view.counters.bytes.received;
const [nonceBefore, bytesBefore] = [storedNonce(), receivedBytes()];
const again = await startEast();
await west.until(() => receivedBytes() > bytesBefore);
const connectedMs = performance.now();
await west.until(() => storedNonce() !== nonceBefore && hasAllOf(west.store, again.store));
report(`${SERVICES} services after a restart`, performance.now() - connectedMs, "ms", 500);
report(`${SERVICES} services after a restart`, receivedBytes() - bytesBefore, "bytes", 20_000);

await again[Symbol.asyncDispose]();
await west[Symbol.asyncDispose]();
process.exitCode = isReached ? 0 : 1;
