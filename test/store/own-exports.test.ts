import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName, type ServiceName } from "../../src/model/names.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { Store } from "../../src/store/store.ts";
import { EAST, headOver } from "./builders.ts";

const CART = parseServiceName("shop/cart");
const ORDERS = parseServiceName("shop/orders");
const NOW_MS = Date.UTC(2030, 0);

function exportedAt(exportedAtMs: number, service: ServiceName): ServiceExportState {
  return {
    cluster: EAST,
    record: {
      service,
      type: "ClusterSetIP",
      exportedAtMs,
      ports: [{ name: "http", protocol: "TCP", port: 80 }],
      sessionAffinity: "None",
      internalTrafficPolicy: "Cluster",
      ipFamilies: ["IPv4"],
      labels: [],
      annotations: [],
    },
    endpoints: [],
  };
}

/** Two replicas of one cluster that have published an export from the time 5. */
function replicas() {
  const [leader, follower] = [new Store(EAST), new Store(EAST)];
  for (const store of [leader, follower]) store.publish(exportedAt(5, CART), NOW_MS);
  let seq = 0n;
  const sendLog = (): void => {
    seq += 1n;
    leader.flushOwn({ epoch: 1n, seq }, (tree) => headOver(tree, 1n, seq));
    follower.accept(EAST, leader.logOf(EAST)!);
  };
  return {
    leader,
    follower,
    sendLog,
    timeOfFollower: () => follower.stateOf(EAST, CART)?.record.exportedAtMs,
  };
}

test("Store.join publishes exports again with the age that other clusters accept", () => {
  const store = new Store(EAST);
  store.restore(EAST, [exportedAt(5, ORDERS)]);
  store.publish(exportedAt(5, CART), NOW_MS);
  store.join(NOW_MS + 1);
  store.publish(exportedAt(5, ORDERS), NOW_MS + 2);
  const agesOf = () => [CART, ORDERS].map((name) => store.stateOf(EAST, name)?.record.exportedAtMs);
  assert.deepEqual(agesOf(), [NOW_MS + 1, NOW_MS + 1]);
  store.publish(exportedAt(5, CART), NOW_MS + 3);
  assert.deepEqual(agesOf(), [NOW_MS + 1, NOW_MS + 1]);
});

test("Store.publish limits the age to what other clusters have seen", () => {
  const store = new Store(EAST);
  const ageOf = () => store.stateOf(EAST, CART)?.record.exportedAtMs;
  store.publish(exportedAt(5, CART), NOW_MS);
  assert.equal(ageOf(), 5, "it may have been exported before this process began");
  store.ownComplete();
  store.retract(CART);
  store.publish(exportedAt(5, CART), NOW_MS);
  assert.equal(ageOf(), NOW_MS, "others saw it go and come back");
  store.publish(exportedAt(5, CART), NOW_MS + 1_000);
  assert.equal(ageOf(), NOW_MS);
  store.publish(exportedAt(NOW_MS - 2_000, ORDERS), NOW_MS);
  assert.equal(store.stateOf(EAST, ORDERS)?.record.exportedAtMs, NOW_MS - 2_000);
});

test("Store.join keeps the time of the first join, and of exports from just before it", () => {
  const store = new Store(EAST);
  store.publish(exportedAt(NOW_MS - 1_000, ORDERS), NOW_MS);
  store.join(NOW_MS);
  store.join(NOW_MS + 1);
  store.publish(exportedAt(5, CART), NOW_MS + 2);
  const times = [CART, ORDERS].map((name) => store.stateOf(EAST, name)?.record.exportedAtMs);
  assert.deepEqual(times, [NOW_MS, NOW_MS - 1_000]);
});

test("Store.accept takes over the creation time that the leader has raised", () => {
  const { leader, follower, sendLog, timeOfFollower } = replicas();
  leader.join(NOW_MS);
  sendLog();
  assert.equal(timeOfFollower(), NOW_MS);
  follower.publish(exportedAt(5, CART), NOW_MS + 1);
  assert.equal(follower.hasUnflushed, false);
});

test("Store applies a join that only the follower has recorded when the follower becomes the leader", () => {
  const { follower, sendLog, timeOfFollower } = replicas();
  follower.join(NOW_MS);
  sendLog();
  assert.equal(timeOfFollower(), 5);
  follower.publish(exportedAt(5, CART), NOW_MS + 1);
  assert.equal(follower.hasUnflushed, false);
  follower.lead();
  assert.equal(follower.hasUnflushed, true);
  assert.equal(timeOfFollower(), NOW_MS);
});

test("Store.accept keeps the time of a new export that the leader has not published yet", () => {
  const { follower, sendLog, timeOfFollower } = replicas();
  follower.publish(exportedAt(NOW_MS, CART), NOW_MS);
  sendLog();
  assert.equal(timeOfFollower(), NOW_MS);
});
