import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import type { Link } from "../../src/gossip/context/transport.ts";
import { Gossip, type GossipOptions } from "../../src/gossip/driver.ts";
import { type ClusterId, parseClusterId, parseServiceName } from "../../src/model/names.ts";
import type { Clock } from "../../src/runtime/clock.ts";
import { Store } from "../../src/store/store.ts";
import { exportState } from "../sim/world/exports.ts";
import { seededRandom } from "../sim/world/random.ts";
import { silentLog } from "../support/silent-log.ts";
import { testIdentity, testVerifier } from "../support/test-identities.ts";
import { VirtualClock } from "../support/virtual-clock.ts";
import { peerOf, TestNetwork } from "./test-network.ts";

const EAST = parseClusterId("east");
const WEST = parseClusterId("west");

interface Daemon {
  readonly store: Store;
  readonly gossip: Gossip;
}

function start(
  cluster: ClusterId,
  network: TestNetwork,
  clock: Clock,
  changes: Partial<GossipOptions> = {},
): Daemon {
  const store = new Store(cluster);
  const gossip = new Gossip({
    self: {
      cluster,
      clusterset: "set",
      instanceUid: `uid-of-${cluster}`,
      replica: cluster,
      addresses: [`${cluster}:7300`],
      region: "",
      zone: "",
      network: "",
      softwareVersion: "1",
    },
    store,
    identity: () => testIdentity(cluster),
    verifier: testVerifier,
    transport: network.transportOf(cluster),
    seeds: ["east:7300", "west:7300"],
    restoredMembers: [],
    claimEpoch: async (atLeast) => ({ epoch: atLeast, nonce: "ab".repeat(16) }),
    replicaAddresses: [],
    isLeader: () => true,
    policyOf: () => ({ pinned: false, revoked: false }),
    clock,
    random: seededRandom(cluster),
    limits: GOSSIP_LIMITS,
    log: silentLog,
    ...changes,
  });
  network.listen(`${cluster}:7300`, cluster, gossip.accept);
  gossip.handle({ kind: "complete" });
  return { store, gossip };
}

function cart(cluster: ClusterId) {
  return exportState(cluster, "shop/cart", { port: 80, endpoints: [{ number: 1, ready: true }] });
}

const CART = parseServiceName("shop/cart");

test("Gossip connects two daemons, and each receives what the other publishes", async () => {
  const clock = new VirtualClock();
  const network = new TestNetwork(clock);
  const [east, west] = [start(EAST, network, clock), start(WEST, network, clock)];
  let changes = 0;
  east.gossip.onMembersChanged(() => {
    changes += 1;
  });
  await clock.advance(2_000);
  assert.deepEqual(
    east.gossip.view.members().map(({ cluster, verdict }) => [cluster, verdict]),
    [
      [EAST, "connected"],
      [WEST, "connected"],
    ],
  );
  assert.ok(changes > 0);
  const signed: string[] = [];
  west.gossip.onSigned((services) => signed.push(...services));
  west.store.publish(cart(WEST));
  await clock.advance(100);
  assert.deepEqual(signed, [CART]);
  assert.equal(east.store.stateOf(WEST, CART)?.endpoints.length, 1);
  assert.deepEqual(west.gossip.view.publicationOf(CART), { isSigned: true, ackedBy: 1, connected: 1 });
});

test("Gossip logs once why a configured address cannot be reached", async () => {
  const clock = new VirtualClock();
  const network = new TestNetwork(clock);
  const logged: object[] = [];
  const log = { info: () => {}, warn: (fields: object) => logged.push(fields) };
  const east = start(EAST, network, clock, { log, seeds: ["west:7300"] });
  const atMs = clock.wall();
  await clock.advance(60_000);
  assert.deepEqual(logged, [{ address: "west:7300", peer: undefined, detail: "Connection refused" }]);
  const [seed] = east.gossip.view.seeds;
  assert.equal(seed?.problem?.message, "Connection refused");
  assert.ok((seed?.problem?.atMs ?? 0) > atMs + 30_000, "the last attempt");
  start(WEST, network, clock);
  await clock.advance(60_000);
  assert.deepEqual(east.gossip.view.seeds, [{ address: "west:7300", cluster: WEST }]);
});

/** Collects unhandled rejections during a test, and hides them from the test runner, which would fail the test. */
function unhandledIn(t: TestContext): readonly unknown[] {
  const unhandled: unknown[] = [];
  const others = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  process.on("unhandledRejection", (reason) => unhandled.push(reason));
  t.after(() => {
    process.removeAllListeners("unhandledRejection");
    for (const listener of others) process.on("unhandledRejection", listener);
  });
  return unhandled;
}

test("Gossip reports a bug as an unhandled rejection, and handles the next event if the process survives", async (t) => {
  const clock = new VirtualClock();
  let isBroken = false;
  const { store, gossip } = start(EAST, new TestNetwork(clock), clock, {
    policyOf: () => {
      if (isBroken) throw new Error("A bug");
      return { pinned: false, revoked: false };
    },
  });
  await clock.advance(100);
  const unhandled = unhandledIn(t);
  isBroken = true;
  try {
    gossip.handle({ kind: "policy" });
  } catch {
    // The test catches the error, as an informer does.
  }
  isBroken = false;
  await clock.advance(0);
  assert.deepEqual(unhandled.map(String), ["Error: A bug"]);
  store.publish(cart(EAST));
  await clock.advance(100);
  assert.equal(gossip.view.publicationOf(CART).isSigned, true);
});

test("Gossip signs one head for all services that were published in one turn", async () => {
  const clock = new VirtualClock();
  const { store } = start(EAST, new TestNetwork(clock), clock);
  await clock.advance(100);
  const before = store.logOf(EAST)!.head.head.mark.seq;
  for (const name of ["a", "b", "c"]) {
    store.publish(exportState(EAST, `shop/${name}`, { port: 80, endpoints: [] }));
  }
  await clock.advance(1);
  assert.equal(store.logOf(EAST)!.head.head.mark.seq, before + 1n);
});

test("Gossip claims an epoch again after a failure, and receives other clusters' logs before that", async () => {
  const clock = new VirtualClock();
  let asked = 0;
  const { store, gossip } = start(EAST, new TestNetwork(clock), clock, {
    claimEpoch: async (atLeast) => {
      asked += 1;
      if (asked < 3) throw new Error("API server away");
      return { epoch: atLeast, nonce: "ab".repeat(16) };
    },
  });
  store.publish(cart(EAST));
  await clock.advance(1_000);
  assert.equal(gossip.view.publicationOf(CART).isSigned, false);
  assert.ok(store.stateOf(EAST, CART));
  await clock.advance(6_000);
  assert.equal(asked, 3);
  assert.equal(gossip.view.publicationOf(CART).isSigned, true);
});

test("Gossip announces the restart and closes its links when it is disposed of, and logs no peer as lost", async () => {
  const clock = new VirtualClock();
  const network = new TestNetwork(clock);
  const logged: string[] = [];
  const tell = (_fields: object, message: string) => logged.push(message);
  const east = start(EAST, network, clock, { log: { info: tell, warn: tell } });
  const west = start(WEST, network, clock);
  await clock.advance(2_000);
  logged.length = 0;
  const disposed = east.gossip[Symbol.asyncDispose]();
  await clock.advance(1_000);
  await disposed;
  assert.equal(west.gossip.view.members()[1]?.verdict, "restarting");
  assert.deepEqual(logged, []);
});

test("Gossip.accept rejects a peer that the core does not admit, with the reason", async () => {
  const clock = new VirtualClock();
  const { gossip } = start(EAST, new TestNetwork(clock), clock, {
    policyOf: () => ({ pinned: false, revoked: true }),
  });
  const link: Link = { send: () => true, close: () => {} };
  const answer = gossip.accept(peerOf(WEST), "session", link);
  assert.ok("kind" in answer);
  assert.equal(answer.reason, "Revoked");
  await clock.advance(10);
  assert.equal(gossip.view.unidentifiedRefusals.counts.get("Revoked"), 1);
});

test("Gossip.counters counts frames and bytes in both directions", async () => {
  const clock = new VirtualClock();
  const network = new TestNetwork(clock);
  const [east] = [start(EAST, network, clock), start(WEST, network, clock)];
  await clock.advance(5_000);
  const { frames, bytes, events } = east.gossip.view.counters;
  const count = (direction: string, kind: string): number =>
    frames.find((each) => each.direction === direction && each.kind === kind)?.value ?? 0;
  assert.ok(count("sent", "heartbeat") >= 4);
  assert.ok(count("received", "heartbeat") >= 4);
  assert.ok(bytes.sent > 100 && bytes.received > 100);
  assert.equal(events.get("sessionOpened"), 1);
});
