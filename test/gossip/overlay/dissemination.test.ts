import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId } from "../../../src/model/names.ts";
import { NO_WANT } from "../../../src/wire/frames.ts";
import { Origin } from "../origin.ts";
import { connectWestAndNorth, SOUTH } from "../scenarios.ts";
import { NORTH, TestCore, type TestPeer, WEST } from "../test-core.ts";

const BATCH_MS = 100;

test("Dissemination.headAccepted sends a beacon to a few neighbours, and after some beacons each has received one", () => {
  const east = new TestCore({ limits: { meshMax: 2, meshAgain: 2, beaconBatchMs: BATCH_MS } });
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  const west = east.accept(WEST).greet();
  west.send(log.snapshot());
  const neighbours = Array.from({ length: 9 }, (_, number) =>
    east.accept(parseClusterId(`n${number}`)).greet({ held: [log.held] }),
  );
  const hasReceived = (peer: TestPeer): boolean =>
    peer.receivedOf("beacons").some(({ beacons }) => beacons.some((beacon) => beacon.log.origin === WEST));
  east.advance(2 * BATCH_MS);
  for (const peer of neighbours) peer.received();

  const reached = new Set<TestPeer>();
  for (let beacon = 1; beacon <= 4; beacon += 1) {
    log.beacon += 1n;
    west.send({ kind: "heads", heads: [log.signed()] });
    east.advance(2 * BATCH_MS);
    const receivers = neighbours.filter(hasReceived);
    assert.ok(
      receivers.length >= 2 && receivers.length <= 3,
      `${receivers.length} received beacon ${beacon}`,
    );
    for (const peer of receivers) reached.add(peer);
  }
  assert.equal(reached.size, neighbours.length);
});

test("Dissemination.headAccepted sends a followed log with every change until the peer stops following it", () => {
  const { east, west, north, log } = connectWestAndNorth();
  const want = { ...NO_WANT, log: log.log };
  north.send({ ...want, held: log.held, follow: true });
  north.received();
  for (const count of [2, 3]) {
    const before = log.mark;
    log.export({ "shop/cart": count });
    west.send(log.after(before));
    const [delta] = north.receivedOf("delta");
    assert.equal(delta?.to.seq, log.seq);
    north.send({ kind: "ack", held: [log.held] });
  }
  north.send({ ...want, stop: true });
  const before = log.mark;
  log.export({ "shop/cart": 4 });
  west.send(log.after(before));
  assert.equal(north.receivedOf("delta").length, 0);
  assert.ok(east);
});

test("Dissemination.headAccepted sends records that came from the origin, and announces those that were relayed", () => {
  const { east, west, north, log } = connectWestAndNorth();
  const south = east.accept(SOUTH).greet();
  north.send({ ...NO_WANT, log: log.log, held: log.held, follow: true });
  north.received();
  const [before, first] = [log.mark, log.export({ "shop/cart": 2 }).mark];
  south.send(log.after(before));
  const frames = north.received();
  assert.ok(!frames.some(({ kind }) => kind === "delta"), "another relay may send the records");
  const announced = frames.flatMap((frame) => (frame.kind === "ack" ? frame.held : []));
  assert.deepEqual(announced, [log.held]);
  log.export({ "shop/cart": 3 });
  west.send(log.after(first));
  assert.equal(north.receivedOf("delta").length, 1);
});

test("Dissemination.headAccepted sends a followed log as soon as this cluster has it", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const north = east.accept(NORTH).greet();
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  north.send({ ...NO_WANT, log: log.log, follow: true });
  north.received();
  west.send(log.snapshot());
  assert.equal(north.receivedOf("delta").length, 1);
});

test("a neighbour that only announces a later beacon is sent the stored version, so that it sends the next beacons", () => {
  const { north, log } = connectWestAndNorth({ limits: { meshMax: 2, meshAgain: 2 } });
  const stored = log.held;
  north.send({ kind: "ack", held: [stored] });
  assert.deepEqual(north.receivedOf("ack"), []);
  log.beacon += 1n;
  north.send({ kind: "ack", held: [log.heldAs(log.mark)] });
  assert.deepEqual(
    north.receivedOf("ack").flatMap(({ held }) => held),
    [stored],
  );
});
