import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import { queryDns } from "../../src/dns/dns-client.ts";
import { SelfCheck } from "../../src/dns/self-check.ts";
import { DnsServer } from "../../src/dns/server.ts";
import { type Clock, systemClock } from "../../src/runtime/clock.ts";
import { LOOPBACKS } from "../support/ipv6.ts";
import { HANGS_AFTER_MS, until } from "../support/until.ts";
import { serveServices, silentLog } from "./server-under-test.ts";
import { clusterSetIp } from "./services.ts";

const ZONE = "clusterset.local";

for (const [host, options] of LOOPBACKS) {
  test(`queryDns receives the answer of ${host} over UDP and TCP`, options, async () => {
    await using server = await serveServices([clusterSetIp("shop/cart", ["10.1.2.3"])], {
      listen: [{ host, port: 0 }],
    });
    for (const transport of ["udp", "tcp"] as const) {
      const reply = await queryDns({
        server: server.addresses[0]!,
        transport,
        name: `cart.shop.svc.${ZONE}`,
        type: "A",
        timeoutMs: HANGS_AFTER_MS,
      });
      assert.equal(reply.rcode, 0);
      assert.equal(reply.answers[0]!.address, "10.1.2.3");
    }
  });
}

test("queryDns rejects if a server does not reply in time", async () => {
  const silent = createSocket("udp4");
  silent.bind(0, "127.0.0.1");
  await once(silent, "listening");
  const server = { host: "127.0.0.1", port: silent.address().port };
  await assert.rejects(queryDns({ server, transport: "udp", name: ZONE, type: "SOA", timeoutMs: 50 }));
  await assert.rejects(queryDns({ server, transport: "tcp", name: ZONE, type: "SOA", timeoutMs: 50 }));
  silent.close();
});

test("SelfCheck.last reports a server that is not synced, answers, and is closed", async () => {
  const server = await DnsServer.start({ listen: [{ host: "0.0.0.0", port: 0 }], log: silentLog });
  const clock: Clock = { ...systemClock, sleep: (_ms, signal) => systemClock.sleep(5, signal) };
  await using check = new SelfCheck({ addresses: server.addresses, zone: ZONE, clock });
  const kinds = () => `${check.last()?.udp.kind} ${check.last()?.tcp.kind}`;
  const become = (expected: string) => until(`the result is ${expected}`, () => kinds() === expected);
  await become("unready unready");
  await server.markSynced();
  await become("answered answered");
  await server.close();
  await become("failed failed");
  assert.ok(check.failedRounds > 0 && check.rounds > check.failedRounds);
  assert.ok(check.silentRounds > 0);
});
