import assert from "node:assert/strict";
import { test } from "node:test";

import { DnsServer } from "../../src/dns/server.ts";
import { DaemonError } from "../../src/model/errors.ts";
import { addressesIn, decode } from "./decode.ts";
import { TcpClient, UdpClient } from "./raw-clients.ts";
import { ANY_PORT, serveServices, silentLog, update } from "./server-under-test.ts";
import { clusterSetIp } from "./services.ts";
import { query } from "./wire.ts";

const CART = query("cart.shop.svc.clusterset.local", "A");
const cart = clusterSetIp("shop/cart", ["10.1.2.3"]);

test("DnsServer.start opens the sockets, and the answer is SERVFAIL until markSynced", async () => {
  await using server = await DnsServer.start({ listen: [ANY_PORT], log: silentLog });
  await using udp = await UdpClient.open(server.addresses[0]!);
  using tcp = await TcpClient.open(server.addresses[0]!);
  update(server, [cart]);
  assert.equal(decode(await udp.ask(CART)).rcode, "SERVFAIL");
  assert.equal(decode((await tcp.ask(CART))!).rcode, "SERVFAIL");
  await server.markSynced();
  assert.deepEqual(addressesIn(await udp.ask(CART)), ["10.1.2.3"]);
  assert.equal(server.stats().synced, true);
});

test("DnsServer.wasQueried is true for up to five minutes after a query for the service", async ({
  mock,
}) => {
  mock.timers.enable({ apis: ["setInterval"] });
  await using server = await DnsServer.start({ listen: [ANY_PORT], log: silentLog });
  await using udp = await UdpClient.open(server.addresses[0]!);
  update(server, [cart]);
  await server.markSynced();
  assert.equal(server.wasQueried(cart.service), false);
  await udp.ask(CART);
  mock.timers.tick(240_000);
  assert.equal(server.wasQueried(cart.service), true);
  mock.timers.tick(60_000);
  assert.equal(server.wasQueried(cart.service), false);
});

test("DnsServer.lastDeniedAtMs is the time of the last NXDOMAIN for a watched name", async () => {
  await using server = await DnsServer.start({ listen: [ANY_PORT], log: silentLog });
  await using udp = await UdpClient.open(server.addresses[0]!);
  await server.markSynced();
  await udp.ask(CART);
  server.watchDenials(cart.service);
  assert.equal(server.lastDeniedAtMs(cart.service), 0);
  const beforeMs = Date.now();
  assert.equal(decode(await udp.ask(CART)).rcode, "NXDOMAIN");
  assert.ok(server.lastDeniedAtMs(cart.service) > beforeMs - 1_000);
});

for (const [why, options] of [
  ["an address of another machine", { listen: [{ host: "192.0.2.1", port: 0 }] }],
  ["an invalid zone", { listen: [ANY_PORT], zones: ["a..b"] }],
] as const) {
  test(`DnsServer.start rejects ${why}`, async () => {
    await assert.rejects(
      DnsServer.start({ ...options, log: silentLog }),
      (error) => error instanceof DaemonError && error.code === "CONFIG_INVALID",
    );
  });
}

test("DnsServer.update processes a large change in slices, with the latest state of each service", async () => {
  await using server = await DnsServer.start({ listen: [ANY_PORT], log: silentLog, limits: { sliceMs: 1 } });
  await using udp = await UdpClient.open(server.addresses[0]!);
  const services = Array.from({ length: 2_000 }, (_, i) => clusterSetIp(`shop/svc-${i}`, ["10.0.0.1"]));
  update(server, services);
  const { pendingCount } = server.stats();
  assert.ok(pendingCount > 0, "the first slice is not the last");
  update(server, [clusterSetIp("shop/svc-1999", ["10.0.0.2"])]);
  assert.equal(server.stats().pendingCount, pendingCount, "a later change is queued");
  const syncing = server.markSynced();
  assert.equal(server.stats().synced, false);
  assert.equal(decode(await udp.ask(CART)).rcode, "SERVFAIL");
  await syncing;
  assert.equal(server.stats().pendingCount, 0);
  assert.equal(server.stats().synced, true);
  const ask = (name: string) => udp.ask(query(`${name}.shop.svc.clusterset.local`, "A"));
  assert.deepEqual(addressesIn(await ask("svc-1999")), ["10.0.0.2"]);
  assert.deepEqual(addressesIn(await ask("svc-0")), ["10.0.0.1"]);
});

test("DnsServer.markSynced resolves when the services of earlier updates are served", async () => {
  // With `sliceMs: 0`, the server pauses after each service, so later updates are still pending.
  await using server = await DnsServer.start({ listen: [ANY_PORT], log: silentLog, limits: { sliceMs: 0 } });
  await using udp = await UdpClient.open(server.addresses[0]!);
  const batch = (name: string) =>
    Array.from({ length: 50 }, (_, i) => clusterSetIp(`shop/${name}-${i}`, ["10.0.0.1"]));
  update(server, batch("before"));
  const syncing = server.markSynced();
  update(server, batch("after"));
  await syncing;
  assert.ok(server.stats().pendingCount > 0);
  for (const { service } of batch("before")) {
    const reply = await udp.ask(query(`${service.split("/")[1]}.shop.svc.clusterset.local`, "A"));
    assert.deepEqual(addressesIn(reply), ["10.0.0.1"]);
  }
});

test("DnsServer.stats has the duration of changes, and the size of the table", async () => {
  const startedSeconds = Math.floor(Date.now() / 1_000);
  await using server = await serveServices([cart]);
  const { table, serial, pendingCount } = server.stats();
  const { ClusterSetIP, Headless } = server.stats().programming;
  const total = (buckets: readonly number[]) => buckets.reduce((sum, count) => sum + count, 0);
  assert.deepEqual([total(ClusterSetIP.buckets), total(Headless.buckets)], [1, 0]);
  assert.ok(ClusterSetIP.sum > 0);
  server.update(new Map([[cart.service, undefined]]));
  assert.equal(total(server.stats().programming.ClusterSetIP.buckets), 2, "with the deletion");
  update(server, [cart]);
  // The zone has five names. The namespace, the service, its protocol and its port have one name each.
  assert.equal(table.names, 9);
  assert.ok(table.liveBytes > 0 && table.sizeBytes > table.liveBytes);
  assert.ok(serial >= startedSeconds, "a serial is the time of the last change");
  assert.equal(pendingCount, 0);
});
