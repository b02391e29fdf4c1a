import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Handshakes } from "../../src/health/handshake/handshakes.ts";
import { TICK_MS } from "../../src/health/sampler.ts";
import { pod, World } from "../../test/health/world.ts";
import { WEST } from "../../test/resolve/builders.ts";
import { checkFigure } from "../support/goal.ts";

// Measures the work of the health check on a model of the network, under a virtual clock. The cost of the system calls is
// measured separately, by real handshakes on loopback at the same rate.

const NODES = 1_000;
const ENDPOINTS = 150_000;
const MEASURED_MS = 60_000;

function addressOf(at: number): string {
  return `10.${100 + (at >> 16)}.${(at >> 8) & 255}.${at & 255}`;
}

function nodeOf(address: string): number {
  const [, a = 0, b = 0, c = 0] = address.split(".").map(Number);
  return a < 100 ? -1 : (((a - 100) << 16) + (b << 8) + c) % NODES;
}

/**
 * @param atMostSeconds the limit of the time until traffic has left all failed nodes
 * @returns the CPU time for one result at rest, in µs
 */
async function measure(serviceCount: number, atMostSeconds: number): Promise<number> {
  using world = new World();
  const size = ENDPOINTS / serviceCount;
  for (let service = 0; service < serviceCount; service += 1) {
    const addresses = Array.from({ length: size }, (_, at) => addressOf(service * size + at));
    const pods = addresses.map((address) => pod(address, { node: `node-${nodeOf(address)}` }));
    world.export(`team-${service % 100}/service-${service}`, pods);
  }
  await world.run(MEASURED_MS);
  world.network.attempts.length = 0;
  const before = process.cpuUsage();
  await world.clock.advance(MEASURED_MS);
  const { user, system } = process.cpuUsage(before);
  const perResult = (user + system) / world.network.attempts.length;
  console.log(`${serviceCount} services with ${ENDPOINTS} endpoints on ${NODES} nodes`);
  checkFigure("most handshakes in one second at rest", world.peakPerSecond(0), "", { atMost: 200 });
  console.log(`  CPU time for one result, with the model: ${perResult.toFixed(0)} µs`);

  const failedMs = world.clock.now();
  world.network.fail(({ host }) => nodeOf(host) % 3 === 1);
  const countLeft = () => world.check.findingsOf(WEST).list.filter(({ node }) => node !== undefined).length;
  while (countLeft() < (NODES - 1) / 3 && world.clock.now() - failedMs < 300_000)
    await world.clock.advance(200);
  const tookSeconds = (world.clock.now() - failedMs) / 1_000;
  checkFigure(`a third of the nodes fail: traffic has left ${countLeft()} after`, tookSeconds, " s", {
    atMost: atMostSeconds,
  });
  checkFigure("most handshakes in one second during that", world.peakPerSecond(0), "", { atMost: 600 });
  return perResult;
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
const few = await measure(1_000, 220);
const many = await measure(10_000, 50);
checkFigure("one result among 10,000 services, beside 1,000", many / few, " times", { atMost: 1.5 });
