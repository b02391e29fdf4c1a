import type { BackendChoice } from "../../src/dns/workers/worker-pool.ts";
import { UdpClient } from "../../test/dns/raw-clients.ts";
import { recordingSpawn, serveServices } from "../../test/dns/server-under-test.ts";
import { clusterSetIp } from "../../test/dns/services.ts";
import { query } from "../../test/dns/wire.ts";
import { percentile } from "../support/demo.ts";
import { printTime } from "../support/goal.ts";
import { ZONE } from "./dns-servers.ts";

/**
 * Measures how long DNS does not answer after a DNS thread has crashed, for a client that sends a query every millisecond:
 * `node bench/dns/dns-restart.ts`. Each measurement starts a new server, because repeated crashes increase the delay before a
 * restart.
 */

const CRASHES = 10;
const AT_MOST_MS = 200;
const CART = query(`cart.shop.svc.${ZONE}`, "A");

async function measureCrash(backend: BackendChoice): Promise<number> {
  const { spawn, workers } = recordingSpawn();
  await using server = await serveServices([clusterSetIp("shop/cart", ["10.1.2.3"])], { backend, spawn });
  await using udp = await UdpClient.open(server.addresses[0]!);
  await udp.ask(CART);
  await workers.at(-1)!.terminate();
  const startedMs = performance.now();
  const polling = setInterval(() => udp.send(CART), 1);
  await udp.receive();
  clearInterval(polling);
  return performance.now() - startedMs;
}

for (const backend of ["ffi", "dgram"] as const) {
  const tookMs: number[] = [];
  for (let crash = 0; crash < CRASHES; crash += 1) tookMs.push(await measureCrash(backend));
  printTime(`${backend}, p50 of ${CRASHES}`, percentile(tookMs, 0.5), " ms", AT_MOST_MS);
}
