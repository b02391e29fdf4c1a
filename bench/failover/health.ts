import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { Handshakes } from "../../src/health/handshake/handshakes.ts";
import { TICK_MS } from "../../src/health/sampler.ts";
import { LargePeer, type Layout } from "../../test/health/large-peer.ts";
import { LAST_RELEASE } from "../../test/released/released.ts";
import { extractRelease, importReleased } from "../../test/released/source.ts";
import { checkFigure } from "../support/goal.ts";

// Measures the work of the health check on a model of the network, under a virtual clock. The cost of the system calls is
// measured separately, by real handshakes on loopback at the same rate.

const NODES = 1_000;
const ENDPOINTS = 150_000;
const MEASURED_MS = 60_000;
/** Maximum time from the failure of a zone (a third of the nodes) until traffic has moved away from all its nodes. */
const MAX_ZONE_SECONDS = 5;
/** The same for nodes without a zone label, which each need their own evidence. */
const MAX_UNLABELLED_SECONDS = 48;
const REST_ROUNDS = 41;

function describe({ serviceCount, podCount, nodeCount, isRandom, hasZones = true }: Layout): string {
  return `${serviceCount} services with ${podCount} endpoints on ${nodeCount} nodes${hasZones ? "" : " without zones"}${isRandom ? ", placed at random" : ""}`;
}

/** Returns the CPU time that the check and the model need for {@link MEASURED_MS}, in µs. */
async function timeAtRest({ world }: LargePeer): Promise<number> {
  world.network.attempts.length = 0;
  const before = process.cpuUsage();
  await world.clock.advance(MEASURED_MS);
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

/** The two versions take turns, and the median of their ratios counts, so that other load on the machine favours neither. */
async function compareWithRelease(): Promise<void> {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-health-`);
  extractRelease(folder.path, LAST_RELEASE, ["test"]);
  const released = await importReleased<{ LargePeer: typeof LargePeer }>(
    folder.path,
    "../test/health/large-peer.ts",
  );
  const layout = { nodeCount: NODES, podCount: ENDPOINTS, serviceCount: 1_000 };
  using today = new LargePeer(layout);
  using release = new released.LargePeer(layout);
  const ratios: number[] = [];
  for (let round = 0; round < REST_ROUNDS; round += 1)
    ratios.push((await timeAtRest(today)) / (await timeAtRest(release)));
  const median = ratios.sort((a, b) => a - b)[Math.floor(REST_ROUNDS / 2)]!;
  console.log(describe(layout));
  checkFigure("CPU time at rest, beside the last release", median, " times", { atMost: 1.1 });
}

/** @returns the CPU time per handshake while nothing fails, in µs */
async function measure(serviceCount: number, hasZones = true): Promise<number> {
  const layout = { nodeCount: NODES, podCount: ENDPOINTS, serviceCount, hasZones };
  using peer = new LargePeer(layout);
  const { world } = peer;
  await world.run(MEASURED_MS);
  const perResult = (await timeAtRest(peer)) / world.network.attempts.length;
  console.log(describe(layout));
  checkFigure("most handshakes in one second at rest", world.peakPerSecond(0), "", { atMost: 200 });
  console.log(`  CPU time for one result, with the model: ${perResult.toFixed(0)} µs`);

  const repair = peer.loseZone();
  const seconds = await peer.untilZoneIsLeft();
  const { inZone, elsewhere } = peer.countLeftNodes();
  checkFigure(`a third of the nodes fail: traffic has left ${inZone} after`, seconds, " s", {
    atMost: hasZones ? MAX_ZONE_SECONDS : MAX_UNLABELLED_SECONDS,
  });
  checkFigure("healthy nodes that traffic has left", elsewhere, "", { atMost: 0 });
  await world.clock.advance(10_000);
  repair();
  console.log(`  after their repair, all are used again after ${await peer.untilZoneIsUsed()} s`);
  checkFigure("most handshakes in one second during that", world.peakPerSecond(0), "", { atMost: 600 });
  return perResult;
}

/** Checks that no healthy pod counts as failed during the two minutes after a change. */
async function countHealthyPods(
  layout: Layout,
  what: string,
  change: (peer: LargePeer) => void,
): Promise<void> {
  using peer = new LargePeer(layout);
  await peer.world.clock.advance(MEASURED_MS);
  change(peer);
  const counts = await peer.sampleHealthyPodsLeftOut(120);
  console.log(`${describe(layout)}: ${what}`);
  checkFigure("most healthy pods left out", Math.max(...counts), "", { atMost: 0 });
}

/** Sends the 200 handshakes per second of a daemon at rest, in its batches. The CPU time includes the server's kernel. */
async function measureSockets(): Promise<void> {
  await using handshakes = await Handshakes.start();
  if (handshakes === undefined) throw new Error("this system completes every handshake");
  let seenCount = 0;
  await using server = createServer((socket) => {
    seenCount += 1;
    socket.on("error", () => {}).destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  let acceptedCount = 0;
  const sendFor = async (ms: number): Promise<void> => {
    for (let leftMs = ms; leftMs > 0; leftMs -= TICK_MS) {
      const attempts = Array.from({ length: (200 * TICK_MS) / 1_000 }, () =>
        handshakes.attempt(address, 500),
      );
      const [results] = await Promise.all([Promise.all(attempts), sleep(TICK_MS)]);
      acceptedCount += results.filter((result) => result === "accepted").length;
    }
  };
  const bytesBefore = process.memoryUsage.rss();
  const before = process.cpuUsage();
  await sendFor(MEASURED_MS);
  const { user, system } = process.cpuUsage(before);
  console.log(`${acceptedCount} real handshakes at 200 per second`);
  console.log(`  CPU time: ${((100 * (user + system)) / (MEASURED_MS * 1_000)).toFixed(1)} % of a core`);
  console.log(`  growth of memory: ${((process.memoryUsage.rss() - bytesBefore) / 2 ** 20).toFixed(0)} MiB`);
  checkFigure("connections that the server saw", seenCount, "", { atMost: 0 });
}

// The comparison comes first, so that V8 has compiled both versions for the same work.
await compareWithRelease();
await measureSockets();
const few = await measure(1_000);
const many = await measure(10_000);
checkFigure("one result among 10,000 services, beside 1,000", many / few, " times", { atMost: 1.5 });
await measure(1_000, false);

const large = { nodeCount: NODES, podCount: 20_000 };
await countHealthyPods(
  { ...large, serviceCount: 200, isRandom: true },
  "a third of the nodes fail, with the daemons",
  (peer) => peer.loseZone({ withDaemons: true }),
);
// Without random placement, each node of these layouts has pods of only two or three namespaces.
for (const layout of [
  { ...large, serviceCount: 1_000, isRandom: true },
  { ...large, serviceCount: 1_000 },
  { nodeCount: 20, podCount: 60, serviceCount: 30 },
])
  await countHealthyPods(layout, "new NetworkPolicies in 80 % of the namespaces", (peer) =>
    peer.addPolicies(0.8),
  );
