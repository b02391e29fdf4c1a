import assert from "node:assert/strict";
import { test } from "node:test";
import type { Want } from "../../../src/wire/frames.ts";
import { Origin } from "../origin.ts";
import { advanceAlive, connectOverlay, connectWestAndNorth, SOUTH } from "../scenarios.ts";
import { type TestPeer, WEST } from "../test-core.ts";

test("RelayedLogs.update follows the log of a lost peer through relays until the peer connects", () => {
  const { east, west, north, log } = connectWestAndNorth();
  west.fail();
  const follows = (): Want[] => {
    advanceAlive(east, [north], 1_000);
    return north.receivedOf("want").filter((want) => want.log?.origin === WEST);
  };
  const [follow] = follows();
  assert.equal(follow?.follow, true);
  assert.deepEqual(follow?.held, log.held);
  const before = log.mark;
  log.export({ "shop/cart": 3 });
  north.send(log.after(before));
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  east.accept(WEST, "west-r2").greet();
  assert.equal(follows()[0]?.stop, true);
});

test("RelayedLogs.fetchLater requests a followed log at once from a peer that holds more of it", () => {
  const { east, west, north, log } = connectWestAndNorth();
  west.fail();
  advanceAlive(east, [north], 1_000);
  north.received();
  log.export({ "shop/cart": 2 });
  north.send({ kind: "ack", held: [log.held] });
  advanceAlive(east, [north], 250);
  assert.equal(north.receivedOf("want").filter(({ log: wanted }) => wanted?.origin === WEST).length, 1);
});

test("RelayedLogs.fetchLater waits for the origin before it requests a log from another peer", () => {
  const { east, north, log } = connectWestAndNorth();
  log.export({ "shop/cart": 7 });
  north.send({ kind: "ack", held: [log.held] });
  north.received();
  advanceAlive(east, [north], 1_000);
  assert.equal(north.receivedOf("want").length, 0);
  advanceAlive(east, [north], 3_000);
  assert.equal(
    north.receivedOf("want").filter((want) => want.log?.origin === WEST && !want.follow).length,
    1,
  );
});

test("RelayedLogs.fetchLater requests a log from the next peer if the peer with the latest state sends nothing", () => {
  const { east, west, north } = connectOverlay();
  const log = new Origin(SOUTH).export({ "shop/cart": 1 });
  const south = east.accept(SOUTH).greet();
  south.send(log.snapshot());
  south.fail();
  log.export({ "shop/orders": 1 });
  const wanted = (peer: TestPeer): number =>
    peer.receivedOf("want").filter(({ log: of }) => of !== undefined).length;
  west.send({ kind: "ack", held: [log.heldAs({ ...log.mark, seq: 1_000n })] });
  north.send({ kind: "ack", held: [log.held] });
  let requests = [0, 0];
  for (let seq = 1_001n; seq < 1_030n; seq += 1n) {
    west.send({ kind: "ack", held: [log.heldAs({ ...log.mark, seq })] });
    advanceAlive(east, [north], 250);
    requests = [requests[0]! + wanted(west), requests[1]! + wanted(north)];
  }
  assert.deepEqual(requests, [1, 1]);
});
