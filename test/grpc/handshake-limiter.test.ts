import assert from "node:assert/strict";
import { test } from "node:test";
import { GRPC_LIMITS } from "../../src/grpc/grpc-limits.ts";
import { addressGroup, HandshakeLimiter } from "../../src/grpc/handshake-limiter.ts";
import { seededRandom } from "../sim/world/random.ts";

const limits = { ...GRPC_LIMITS, maxHandshakes: 3, maxFailuresPerMinute: 2, slowedHandshakeMs: 100 };

interface Client {
  readonly group: string;
  isEvicted: boolean;
}

function createClient(group: string): Client {
  return { group, isEvicted: false };
}

function evict(client: Client): void {
  client.isEvicted = true;
}

function startAll(limiter: HandshakeLimiter<Client>, groups: readonly string[], nowMs = 0): Client[] {
  return groups.map((group) => {
    const client = createClient(group);
    assert.ok(limiter.start(client, nowMs));
    return client;
  });
}

test("HandshakeLimiter.start evicts a connection of the address with most handshakes", () => {
  const limiter = new HandshakeLimiter(limits, evict, () => 0);
  const clients = startAll(limiter, ["quiet", "busy", "busy", "late"]);
  assert.deepEqual(
    clients.map(({ isEvicted }) => isEvicted),
    [false, true, false, false],
  );
  assert.equal(limiter.pendingCount, 3);
});

test("HandshakeLimiter.closed counts no failure after a successful handshake", () => {
  const limiter = new HandshakeLimiter(limits, evict);
  for (let n = 0; n < 100; n += 1) {
    const [client] = startAll(limiter, ["peer"]);
    limiter.succeeded(client!);
    limiter.closed(client!, 0);
  }
  assert.equal(limiter.pendingCount, 0);
});

test("HandshakeLimiter slows down an address with failed handshakes for a minute, and no other", () => {
  const limiter = new HandshakeLimiter(limits, evict);
  for (const client of startAll(limiter, ["bad", "bad"])) limiter.closed(client, 0);
  startAll(limiter, ["bad"], 10);
  const waiting = createClient("bad");
  assert.equal(limiter.start(waiting, 109), false);
  startAll(limiter, ["good"], 109);
  assert.deepEqual(limiter.startQueued(109), []);
  assert.deepEqual(limiter.startQueued(110), [waiting]);
  assert.equal(limiter.hasQueued, false);
  limiter.closed(waiting, 120);
  startAll(limiter, ["bad", "bad"], 60_000);
});

test("HandshakeLimiter.closed removes a queued connection, and counts no failure", () => {
  const limiter = new HandshakeLimiter(limits, evict);
  for (const client of startAll(limiter, ["bad", "bad"])) limiter.closed(client, 0);
  startAll(limiter, ["bad"], 10);
  const waiting = createClient("bad");
  limiter.start(waiting, 20);
  limiter.closed(waiting, 30);
  assert.deepEqual(limiter.startQueued(200), []);
});

for (const perSecond of [300, 1_000]) {
  test(`HandshakeLimiter admits a peer that shares its address with ${perSecond} failing handshakes per second`, () => {
    const random = seededRandom("limiter");
    const limiter = new HandshakeLimiter(GRPC_LIMITS, evict, random);
    const failing = new Set<Client>();
    let [peer, arrivals, successCount] = [createClient("shared"), 0, 0];
    const begin = (client: Client): void => {
      if (client !== peer) failing.add(client);
      else {
        limiter.succeeded(peer);
        successCount += 1;
      }
    };
    const arrive = (client: Client, nowMs: number): void => {
      if (limiter.start(client, nowMs)) begin(client);
    };
    for (let nowMs = 0; nowMs < 60_000; nowMs += 1) {
      for (const client of failing) limiter.closed(client, nowMs);
      failing.clear();
      for (arrivals += perSecond / 1_000; arrivals >= 1; arrivals -= 1) arrive(createClient("shared"), nowMs);
      if (nowMs % 1_000 === 500) {
        peer = createClient("shared"); // The peer dials once per second.
        arrive(peer, nowMs);
      }
      if (nowMs % GRPC_LIMITS.slowedHandshakeMs === 0)
        for (const client of limiter.startQueued(nowMs)) begin(client);
    }
    assert.ok(successCount >= (0.5 * 60 * 100) / perSecond, `${successCount} of 60`);
  });
}

test("HandshakeLimiter.closed counts no failure for an evicted connection", () => {
  const limiter = new HandshakeLimiter(limits, evict);
  const clients = startAll(
    limiter,
    Array.from({ length: 20 }, () => "crowd"),
  );
  for (const client of clients.filter(({ isEvicted }) => isEvicted)) limiter.closed(client, 0);
  startAll(limiter, ["crowd"]);
});

test("addressGroup returns an IPv4 address, or the /64 of an IPv6 address", () => {
  assert.equal(addressGroup("10.0.0.1"), "10.0.0.1");
  assert.equal(addressGroup("::ffff:10.0.0.1"), "10.0.0.1");
  assert.equal(addressGroup("2001:db8:1:2:3::1"), addressGroup("2001:db8:1:2:ffff::9"));
  assert.notEqual(addressGroup("2001:db8:1:2::1"), addressGroup("2001:db8:1:3::1"));
  assert.equal(addressGroup("fe80::1%eth0"), addressGroup("fe80::2"));
  assert.equal(addressGroup("unknown"), "unknown");
});
