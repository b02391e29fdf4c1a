/** Tests the zone for outside clients, with BIND as its parent and Unbound as the resolver. Needs Debian's `apt-get`. */
import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { assertPrinted, rfc8906Cases } from "../../clients/dns/rfc8906.ts";
import { HELLO } from "../support/hello.ts";
import { openClusters } from "../support/test-cluster.ts";
import type { Attempt } from "./client-process.ts";
import { PARENT_ZONE, ZONE } from "./outside-network.ts";
import { OutsideScene, statusOf, TTL_MS } from "./outside-scene.ts";

/** Unbound counts in whole seconds, so it can keep an answer for a second more than its TTL. */
const CACHED_MS = TTL_MS + 1_000;
/** Time for a daemon to change its answer, on a busy machine. */
const MARGIN_MS = 500;

let world: OutsideScene;
after(() => world?.[Symbol.asyncDispose]());
const { clusters } = openClusters();
before(async () => {
  world = await OutsideScene.open(clusters);
});
beforeEach(() => world.untilNormal());

function assertNoQueryFailed(attempts: readonly Attempt[]): void {
  assert.ok(attempts.length >= 20, `only ${attempts.length} attempts`);
  assert.deepEqual(
    attempts.filter(({ errors }) => errors.length > 0),
    [],
  );
}

function assertAllConnected(attempts: readonly Attempt[]): void {
  assertNoQueryFailed(attempts);
  assert.deepEqual(
    attempts.filter(({ isConnected }) => !isConnected),
    [],
  );
}

test("both name servers pass the checks of RFC 8906, and list the name servers of the delegation", async () => {
  const nameServers = [world.active.nameServer, world.passive.nameServer];
  for (const { address } of nameServers) {
    for (const each of rfc8906Cases(ZONE))
      assertPrinted(
        each,
        await world.network.dig([`@${address}`, "+norec", ZONE, ...each.options.split(" ")]),
      );
    const listed = await world.network.dig([`@${address}`, "+short", ZONE, "ns"]);
    assert.deepEqual(listed.trim().split("\n").sort(), nameServers.map(({ host }) => `${host}.`).sort());
  }
});

test("a name server resolves no other name, and does not reply to an address that is not allowed", async () => {
  const server = `@${world.passive.nameServer.address}`;
  const others = [
    [`${HELLO}.${world.scene.namespace}.svc.clusterset.local`],
    [`ns.${PARENT_ZONE}`],
    ["-x", world.active.loadBalancer],
  ];
  for (const question of others)
    assert.match(await world.network.dig([server, "+rec", ...question]), /status: REFUSED.*flags: qr rd;/s);
  assert.match(await world.network.dig([server, ZONE, "axfr"]), /Transfer failed/);
  const direct = [`@${world.passive.cluster.facts.coreDns}`, "-p1054", "+tries=1", "+time=1", world.name];
  assert.match(await world.network.dig(direct), /status: NOERROR/);
  await assert.rejects(world.active.cluster.inside(["dig", ...direct]), /timed out/);
  assert.ok(((await statusOf(world.passive)).outside?.dropped.denied ?? 0) > 0);
});

test("a drain moves the client within the TTL, and no query or connection fails", async (t) => {
  const { attempts, lastOldAnswerMs } = await world.drain();
  t.diagnostic(`last answer with the drained cluster after ${lastOldAnswerMs} ms`);
  assertAllConnected(attempts);
  assert.ok(lastOldAnswerMs <= CACHED_MS + MARGIN_MS, `${lastOldAnswerMs} ms`);
});

test("a restart of either daemon changes no answer, and no query or connection fails", async () => {
  for (const [site, signal] of [
    [world.active, "SIGTERM"],
    [world.passive, "SIGKILL"],
  ] as const) {
    const attempts = await world.restart(site, signal);
    assertAllConnected(attempts);
    assert.deepEqual(
      new Set(attempts.flatMap(({ addresses }) => addresses)),
      new Set([world.active.loadBalancer]),
    );
    await world.untilNormal();
  }
});

test("a cluster that is cut off with its name server leaves the answers within detection plus TTL, and no query fails", async (t) => {
  const { attempts, detectedMs, lastOldAnswerMs } = await world.cutOff();
  const slowestMs = Math.max(...attempts.map((each) => each.slowestMs));
  t.diagnostic(
    `detected after ${detectedMs} ms, last old answer after ${lastOldAnswerMs} ms, slowest lookup ${slowestMs} ms`,
  );
  assertNoQueryFailed(attempts);
  assert.ok(lastOldAnswerMs <= detectedMs + CACHED_MS + MARGIN_MS, `${lastOldAnswerMs} ms`);
  assertAllConnected(attempts.filter(({ addresses }) => addresses.includes(world.passive.loadBalancer)));
  await world.untilNormal();
});
