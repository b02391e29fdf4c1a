import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { DnsServer } from "../../../src/dns/server.ts";
import type { ReferenceServer } from "../../dns/reference/servers.ts";
import { serveServices, silentLog, update } from "../../dns/server-under-test.ts";
import { clusterSetIp, headless } from "../../dns/services.ts";
import { until } from "../../support/until.ts";
import {
  type Answer,
  BLOCKS,
  DAEMON,
  DAEMON_ADDRESS,
  NOERROR,
  NXDOMAIN,
  resolve,
  SERVFAIL,
  startBlock,
  ZONES,
} from "./coredns-block.ts";

const cart = (address: string) => clusterSetIp("shop/cart", [address]);
/** TTL of the daemon's answers. CoreDNS caches an answer for at most this time. */
const KEPT_MS = 5_000;
/** TTL of the daemon's negative answers. CoreDNS caches a negative answer for at most this time. */
const DENIED_MS = 1_000;
/** Tolerance for the inaccuracy of CoreDNS's cache times. */
const SLACK_MS = 1_500;

/** @returns time until CoreDNS gave this answer, ms */
async function timeUntil(coredns: ReferenceServer, name: string, wanted: Answer): Promise<number> {
  const startedMs = performance.now();
  for (;;) {
    const answer = await resolve(coredns, name);
    const tookMs = performance.now() - startedMs;
    if (answer.rcode === wanted.rcode && answer.addresses.join() === wanted.addresses.join()) return tookMs;
    assert.ok(tookMs < 30_000, `${name} answers ${JSON.stringify(answer)}`);
    await sleep(20);
  }
}

for (const block of BLOCKS) {
  describe(`CoreDNS ${block.version} with deploy/dns/${block.file}.Corefile`, () => {
    test("answers the names of every zone", async () => {
      await using daemon = await serveServices([cart("10.1.2.3")], DAEMON);
      await using coredns = await startBlock(block, daemon.addresses[0]!);
      for (const zone of ZONES) {
        assert.deepEqual(await resolve(coredns, `cart.shop.svc.${zone}`), {
          rcode: NOERROR,
          addresses: ["10.1.2.3"],
        });
        assert.deepEqual(await resolve(coredns, `no.shop.svc.${zone}`), { rcode: NXDOMAIN, addresses: [] });
      }
    });

    test("spreads the first addresses of cached answers evenly", async () => {
      const endpoints = ["10.1.0.1", "10.1.0.2", "10.1.0.3", "10.1.0.4"].map((address) => ({ address }));
      await using daemon = await serveServices(
        [headless("shop/db", [{ cluster: "east", endpoints }])],
        DAEMON,
      );
      await using coredns = await startBlock(block, daemon.addresses[0]!);
      const firsts: unknown[] = [];
      while (firsts.length < 1_000)
        firsts.push((await resolve(coredns, "db.shop.svc.clusterset.local")).addresses[0]);
      const counts = endpoints.map(({ address }) => firsts.filter((first) => first === address).length);
      // Five standard deviations around 250.
      assert.ok(
        counts.every((count) => Math.abs(count - 250) < 70),
        counts.join(),
      );
    });

    test("resolves a service that was denied before, after the TTL of the denial at the latest", async () => {
      await using daemon = await serveServices([], DAEMON);
      await using coredns = await startBlock(block, daemon.addresses[0]!);
      const name = "cart.shop.svc.clusterset.local";
      assert.equal((await resolve(coredns, name)).rcode, NXDOMAIN);
      update(daemon, [cart("10.1.2.3")]);
      const tookMs = await timeUntil(coredns, name, { rcode: NOERROR, addresses: ["10.1.2.3"] });
      assert.ok(tookMs <= DENIED_MS + SLACK_MS, `${tookMs} ms`);
    });

    test("resolves a service as soon as the daemon is ready", async () => {
      const before = await serveServices([], { ...DAEMON, listen: [DAEMON_ADDRESS] });
      await using coredns = await startBlock(block, before.addresses[0]!);
      await before.close();
      await using daemon = await DnsServer.start({ listen: before.addresses, ...DAEMON, log: silentLog });
      const name = "cart.shop.svc.clusterset.local";
      assert.equal((await resolve(coredns, name)).rcode, SERVFAIL);
      update(daemon, [cart("10.1.2.3")]);
      await daemon.markSynced();
      const tookMs = await timeUntil(coredns, name, { rcode: NOERROR, addresses: ["10.1.2.3"] });
      assert.ok(tookMs <= SLACK_MS, `${tookMs} ms`);
    });

    test("resolves the new address of a service, or denies a deleted one, after the TTL at the latest", async () => {
      await using daemon = await serveServices([cart("10.1.2.3")], DAEMON);
      await using coredns = await startBlock(block, daemon.addresses[0]!);
      const name = "cart.shop.svc.clusterset.local";
      await resolve(coredns, name);
      update(daemon, [cart("10.1.2.4")]);
      const movedMs = await timeUntil(coredns, name, { rcode: NOERROR, addresses: ["10.1.2.4"] });
      assert.ok(movedMs <= KEPT_MS + SLACK_MS, `${movedMs} ms`);
      daemon.update(new Map([[cart("").service, undefined]]));
      const goneMs = await timeUntil(coredns, name, { rcode: NXDOMAIN, addresses: [] });
      assert.ok(goneMs <= KEPT_MS + SLACK_MS, `${goneMs} ms`);
    });

    test("serves the last known answer while the daemon is stopped or not ready, then the current one", async () => {
      const name = "cart.shop.svc.clusterset.local";
      const known = { rcode: NOERROR, addresses: ["10.1.2.3"] };
      const daemon = await serveServices([cart("10.1.2.3")], { ...DAEMON, listen: [DAEMON_ADDRESS] });
      await using coredns = await startBlock(block, daemon.addresses[0]!);
      assert.deepEqual(await resolve(coredns, name), known);
      await daemon.close();
      await sleep(KEPT_MS + SLACK_MS);
      assert.deepEqual(await resolve(coredns, name), known, "no daemon");
      await using next = await DnsServer.start({ listen: daemon.addresses, ...DAEMON, log: silentLog });
      assert.deepEqual(await resolve(coredns, name), known, "the daemon answers SERVFAIL");
      update(next, [cart("10.1.2.9")]);
      await next.markSynced();
      const tookMs = await timeUntil(coredns, name, { rcode: NOERROR, addresses: ["10.1.2.9"] });
      assert.ok(tookMs <= KEPT_MS + SLACK_MS, `${tookMs} ms`);
      await until("the daemon receives queries", () => next.stats().counts.queries.length > 0);
    });
  });
}
