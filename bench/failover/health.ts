import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Handshakes } from "../../src/health/handshake/handshakes.ts";
import { TICK_MS } from "../../src/health/sampler.ts";
import { LargePeer, type Layout } from "../../test/health/large-peer.ts";
import { checkFigure } from "../support/goal.ts";

// Measures the work of the health check on a model of the network, under a virtual clock. The cost of the system calls is
// measured separately, by real handshakes on loopback at the same rate.

const NODES = 1_000;
const ENDPOINTS = 150_000;
const MEASURED_MS = 60_000;
/** Maximum time from the failure of a zone (a third of the nodes) until traffic has moved away from all its nodes. */
const MAX_ZONE_SECONDS = 48;

function describe({ serviceCount, podCount, nodeCount, isRandom }: Layout): string {
  return `${serviceCount} services with ${podCount} endpoints on ${nodeCount} nodes${isRandom ? ", placed at random" : ""}`;
}

/** @returns the CPU time per handshake while nothing fails, in µs */
async function measure(serviceCount: number): Promise<number> {
  const layout = { nodeCount: NODES, podCount: ENDPOINTS, serviceCount };
  using peer = new LargePeer(layout);
  const { world } = peer;
  await world.run(MEASURED_MS);
  world.network.attempts.length = 0;
  const before = process.cpuUsage();
  await world.clock.advance(MEASURED_MS);
  const { user, system } = process.cpuUsage(before);
  const perResult = (user + system) / world.network.attempts.length;
  console.log(describe(layout));
  checkFigure("most handshakes in one second at rest", world.peakPerSecond(0), "", { atMost: 200 });
  console.log(`  CPU time for one result, with the model: ${perResult.toFixed(0)} µs`);

  const repair = peer.loseZone();
  const seconds = await peer.untilZoneIsLeft();
  const { inZone, elsewhere } = peer.countLeftNodes();
  checkFigure(`a third of the nodes fail: traffic has left ${inZone} after`, seconds, " s", {
    atMost: MAX_ZONE_SECONDS,
  });
  checkFigure("healthy nodes that traffic has left", elsewhere, "", { atMost: 0 });
  await world.clock.advance(10_000);
  repair();
  console.log(`  after their repair, all are used again after ${await peer.untilZoneIsUsed()} s`);
  checkFigure("most handshakes in one second during that", world.peakPerSecond(0), "", { atMost: 600 });
  return perResult;
}

/** Prints how many healthy pods are wrongly reported as failed during the two minutes after a change. */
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
  console.log(`  healthy pods left out, every 5 s: ${counts.join(" ")}`);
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

await measureSockets();
const few = await measure(1_000);
const many = await measure(10_000);
checkFigure("one result among 10,000 services, beside 1,000", many / few, " times", { atMost: 1.5 });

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
