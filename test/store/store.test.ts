import assert from "node:assert/strict";
import { test } from "node:test";
import { DaemonError } from "../../src/model/errors.ts";
import { parseClusterId, parseServiceName, type ServiceName } from "../../src/model/names.ts";
import type { Endpoint, ServiceExportState } from "../../src/model/record.ts";
import type { Evidence } from "../../src/store/export-age.ts";
import { HashTree, logRecord } from "../../src/store/hash-tree.ts";
import { type LogState, mergeDelta } from "../../src/store/log-state.ts";
import { OwnRecords } from "../../src/store/own-records.ts";
import { STORE_LIMITS, Store } from "../../src/store/store.ts";
import type { RecordRefusal } from "../../src/store/withheld.ts";
import { type BinaryText, toBinary } from "../../src/wire/binary.ts";
import type { WireRecord } from "../../src/wire/frames.ts";
import { endpointsKey, memberKey, serviceKey } from "../../src/wire/keys.ts";
import { encodeMember } from "../../src/wire/member-record.ts";
import { EAST, headOver } from "./builders.ts";

const WEST = parseClusterId("west");
const CART = parseServiceName("shop/cart");
const ORDERS = parseServiceName("shop/orders");
const V1 = { epoch: 1n, seq: 1n };
const MEMBER = {
  cluster: WEST,
  instanceUid: "uid",
  addresses: ["west:7300"],
  region: "eu",
  zone: "",
  network: "",
  state: "alive" as const,
  drainSeconds: 0,
  softwareVersion: "1",
};

function endpoints(count: number): Endpoint[] {
  const ports = [{ name: "http", protocol: "TCP" as const, port: 80 }];
  return Array.from({ length: count }, (_, index) => ({
    family: "IPv4" as const,
    address: `10.0.${index >> 8}.${index & 255}`,
    ready: true,
    serving: true,
    terminating: false,
    ports,
  }));
}

function stateOf(service: ServiceName, cluster = EAST, count = 2): ServiceExportState {
  return {
    cluster,
    record: {
      service,
      type: "ClusterSetIP",
      exportedAtMs: 1,
      ports: [{ name: "http", protocol: "TCP", port: 80 }],
      sessionAffinity: "None",
      internalTrafficPolicy: "Cluster",
      ipFamilies: ["IPv4"],
      labels: [],
      annotations: [],
    },
    endpoints: endpoints(count),
  };
}

/** The log records of these exports. */
function recordsOf(...states: readonly ServiceExportState[]): WireRecord[] {
  const own = new OwnRecords();
  own.setMember(MEMBER);
  for (const state of states) own.publish(state);
  return [...own.flush(V1).records];
}

/** Lets a store accept a complete log of cluster west. */
function take(store: Store, records: readonly WireRecord[], epoch: bigint, seq: bigint, evidence?: Evidence) {
  const tree = HashTree.empty.with(records.map((each) => logRecord(each, { epoch, seq })));
  const head = headOver(tree, epoch, seq, { cluster: WEST });
  const merged = mergeDelta(undefined, undefined, [...tree.records()], head, store.quotaFor(WEST, false));
  assert.ok(merged.kind === "applied", merged.kind);
  const refusals: RecordRefusal[] = [];
  const refused = (refusal: RecordRefusal) => refusals.push(refusal);
  const hasMemberChanged = store.accept(WEST, merged.state, refused, evidence);
  return { refusals, hasMemberChanged };
}

test("Store.statesOf returns the exports by cluster id, this cluster's own before the flush", () => {
  const store = new Store(EAST);
  take(store, recordsOf(stateOf(CART, WEST)), 1n, 4n);
  store.publish(stateOf(CART));
  assert.deepEqual(store.statesOf(CART), [
    stateOf(CART),
    { ...stateOf(CART, WEST), version: { epoch: 1n, seq: 4n } },
  ]);
  assert.deepEqual([...store.services()], [CART]);
});

test("Store.stateOf merges the endpoints of many shards in order", () => {
  const store = new Store(EAST);
  store.publish(stateOf(CART, EAST, 500));
  const state = store.stateOf(EAST, CART);
  assert.equal(state?.endpoints.length, 500);
  assert.deepEqual(state, stateOf(CART, EAST, 500));
  assert.equal(store.countsOf(EAST).endpoints, 500);
});

test("Store.publish ignores an unchanged export", () => {
  const store = new Store(EAST);
  store.publish(stateOf(CART));
  store.flushOwn(V1, (tree) => headOver(tree, 1n, 1n));
  store.takeChanged();
  store.publish(structuredClone(stateOf(CART)));
  assert.equal(store.hasUnflushed, false);
  assert.equal(store.takeChanged().size, 0);
});

test("Store.publish leaves nothing to flush after a change is reverted", () => {
  const store = new Store(EAST);
  store.publish(stateOf(CART));
  store.flushOwn(V1, (tree) => headOver(tree, 1n, 1n));
  store.publish(stateOf(CART, EAST, 5));
  assert.equal(store.hasUnflushed, true);
  store.publish(stateOf(CART));
  assert.equal(store.hasUnflushed, false);
});

test("Store.publish refuses an invalid record and keeps the last valid one", () => {
  const store = new Store(EAST);
  store.publish(stateOf(CART));
  const bad = { ...stateOf(CART), endpoints: [{ ...endpoints(1)[0]!, address: "10.0.0.300" }] };
  assert.throws(
    () => store.publish(bad),
    (error) => error instanceof DaemonError && error.code === "RECORD_INVALID",
  );
  assert.deepEqual(store.stateOf(EAST, CART), stateOf(CART));
});

test("Store.flushOwn gives all changes since the last flush the same version", () => {
  const store = new Store(EAST);
  store.setMember({ ...MEMBER, cluster: EAST });
  store.publish(stateOf(CART, EAST, 100));
  store.publish(stateOf(ORDERS));
  assert.deepEqual(
    store.flushOwn(V1, (tree) => headOver(tree, 1n, 1n)),
    [CART, ORDERS],
  );
  store.retract(CART);
  const V2 = { epoch: 1n, seq: 2n };
  assert.deepEqual(
    store.flushOwn(V2, (tree) => headOver(tree, 1n, 2n)),
    [CART],
  );
  const { tree } = store.logOf(EAST)!;
  assert.equal(tree.live, 3, "our member record, orders and its endpoints");
  assert.ok(tree.changedAfter(V1).every(({ payload, version }) => payload === undefined && version === V2));
  assert.deepEqual(store.publishedVersion(ORDERS), V1);
  assert.equal(store.publishedVersion(CART), undefined);
});

test("Store.flushOwn creates the same root hash for the same exports in any order", () => {
  const [one, other] = [new Store(EAST), new Store(EAST)];
  one.publish(stateOf(CART));
  one.publish(stateOf(ORDERS, EAST, 60));
  other.publish(stateOf(ORDERS, EAST, 10));
  other.flushOwn(V1, (tree) => headOver(tree, 1n, 1n));
  other.publish(stateOf(ORDERS, EAST, 60));
  other.publish(stateOf(CART));
  const roots = [one, other].map((store) => {
    store.flushOwn({ epoch: 1n, seq: 2n }, (tree) => headOver(tree, 1n, 2n));
    return store.logOf(EAST)!.tree.root();
  });
  assert.equal(roots[0], roots[1]);
});

test("Store.takeChanged returns each changed service once, and the listener is called for the first", () => {
  const store = new Store(EAST);
  let calls = 0;
  store.onChanged(() => {
    calls += 1;
  });
  store.publish(stateOf(CART));
  store.publish(stateOf(CART, EAST, 3));
  take(store, recordsOf(stateOf(ORDERS, WEST)), 1n, 1n);
  assert.equal(calls, 1);
  assert.deepEqual(store.takeChanged(), new Set([CART, ORDERS]));
  assert.equal(store.takeChanged().size, 0);
  take(store, recordsOf(stateOf(ORDERS, WEST)), 2n, 1n);
  assert.equal(store.takeChanged().size, 0, "the same content in a new epoch");
  take(store, recordsOf(stateOf(CART, WEST), stateOf(ORDERS, WEST)), 2n, 2n);
  assert.deepEqual(store.takeChanged(), new Set([CART]));
  assert.equal(calls, 2);
});

test("Store.restore shows restored exports until the first log of the origin is accepted", () => {
  const store = new Store(EAST);
  const found = [stateOf(CART, WEST, 7), stateOf(ORDERS, WEST, 7)];
  store.restore(WEST, found);
  assert.deepEqual(store.takeChanged(), new Set([CART, ORDERS]));
  assert.deepEqual(store.statesOf(CART), [found[0]]);
  take(store, recordsOf(stateOf(CART, WEST)), 1n, 1n);
  assert.deepEqual(store.takeChanged(), new Set([CART, ORDERS]));
  assert.equal(store.stateOf(WEST, CART)?.endpoints.length, 2);
  assert.equal(store.stateOf(WEST, ORDERS), undefined);
  assert.deepEqual([...store.services()], [CART]);
  store.restore(WEST, found);
  assert.equal(store.stateOf(WEST, ORDERS), undefined, "the origin has spoken");
});

test("Store.restore shows restored exports of this cluster until they are published", () => {
  const store = new Store(EAST);
  store.restore(EAST, [stateOf(CART, EAST, 7), stateOf(ORDERS, EAST, 7)]);
  store.publish(stateOf(CART));
  assert.equal(store.stateOf(EAST, CART)?.endpoints.length, 2);
  assert.equal(store.stateOf(EAST, ORDERS)?.endpoints.length, 7);
  store.retract(ORDERS);
  assert.equal(store.stateOf(EAST, ORDERS), undefined);
  store.restore(EAST, [stateOf(ORDERS, EAST, 7)]);
  store.ownComplete();
  assert.equal(store.stateOf(EAST, ORDERS), undefined);
});

test("Store.accept keeps the last valid record and reports the invalid one", () => {
  const store = new Store(EAST);
  take(store, recordsOf(stateOf(CART, WEST)), 1n, 1n);
  const bad = { key: serviceKey(CART), payload: "\xff\xff" as BinaryText };
  const { refusals } = take(store, [...recordsOf(stateOf(CART, WEST), stateOf(ORDERS, WEST)), bad], 1n, 2n);
  assert.deepEqual(
    refusals.map(({ reason }) => reason),
    ["RecordInvalid"],
  );
  assert.deepEqual(store.stateOf(WEST, CART)?.record, stateOf(CART).record);
  assert.ok(store.stateOf(WEST, ORDERS), "the rest goes on");
});

test("Store.accept keeps records of unknown kinds without showing them", () => {
  const store = new Store(EAST);
  const later = { key: "\x63\x00\x00\x00\x00\x00\x00" as BinaryText, payload: "anything" as BinaryText };
  const { refusals } = take(store, [...recordsOf(), later], 1n, 1n);
  assert.deepEqual(refusals, []);
  assert.equal(store.countsOf(WEST).records, 2);
  assert.deepEqual([...store.services()], []);
});

test("Store.accept refuses the member record of another cluster", () => {
  const store = new Store(EAST);
  const north = parseClusterId("north");
  const stray = { key: memberKey(north), payload: toBinary(encodeMember({ ...MEMBER, cluster: north })) };
  const { refusals } = take(store, [...recordsOf(), stray], 1n, 1n);
  assert.deepEqual(
    refusals.map(({ reason }) => reason),
    ["WrongCluster"],
  );
  assert.deepEqual(store.memberRecordOf(WEST), MEMBER);
});

test("Store.accept returns whether the member record changed", () => {
  const store = new Store(EAST);
  assert.equal(take(store, recordsOf(), 1n, 1n).hasMemberChanged, true);
  assert.equal(take(store, recordsOf(stateOf(CART, WEST)), 1n, 2n).hasMemberChanged, false);
});

test("Store.accept shows services and endpoints up to the quota of the origin", () => {
  const store = new Store(EAST, { ...STORE_LIMITS, services: 1, endpointsPerService: 40 });
  const { refusals } = take(store, recordsOf(stateOf(CART, WEST), stateOf(ORDERS, WEST)), 1n, 1n);
  assert.deepEqual(
    refusals.map(({ reason }) => reason),
    ["OverQuota"],
  );
  assert.equal(store.countsOf(WEST).services, 1);
  const grown = take(store, recordsOf(stateOf(CART, WEST, 100)), 1n, 2n);
  assert.ok(grown.refusals.some(({ reason }) => reason === "OverQuota"));
  assert.ok(store.countsOf(WEST).endpoints <= 40);
});

test("Store.withheldOf lists records over the quota until they fit or are removed", () => {
  const store = new Store(EAST, { ...STORE_LIMITS, services: 1 });
  const bad = { key: serviceKey(parseServiceName("shop/bad")), payload: "\xff\xff" as BinaryText };
  take(store, [...recordsOf(stateOf(CART, WEST), stateOf(ORDERS, WEST)), bad], 1n, 1n);
  const summaries = store.withheldOf(WEST).map(({ reason, count }) => `${count} ${reason}`);
  assert.deepEqual(summaries.sort(), ["1 OverQuota", "1 RecordInvalid"]);
  const shown = store.statesOf(CART).length === 1 ? CART : ORDERS;
  const other = shown === CART ? ORDERS : CART;
  take(store, recordsOf(stateOf(other, WEST)), 1n, 2n);
  assert.deepEqual(store.withheldOf(WEST), []);
  assert.deepEqual(
    [shown, other].map((service) => store.statesOf(service).length),
    [0, 1],
  );
});

test("Store.hide hides the exports of an origin and shows them again", () => {
  const store = new Store(EAST);
  take(store, recordsOf(stateOf(CART, WEST)), 1n, 1n);
  store.takeChanged();
  store.hide(WEST, true);
  assert.deepEqual(store.statesOf(CART), []);
  assert.deepEqual(store.takeChanged(), new Set([CART]));
  store.hide(WEST, false);
  assert.equal(store.statesOf(CART).length, 1);
});

test("Store.forget removes an origin and its floor", () => {
  const store = new Store(EAST);
  store.setFloor(WEST, { epoch: 9n, nonce: "00", seq: 0n, beacon: 0n });
  assert.equal(store.orderOf(headOver(HashTree.empty, 1n, 1n, { cluster: WEST }).head), "older");
  take(store, recordsOf(stateOf(CART, WEST)), 1n, 1n);
  store.takeChanged();
  store.forget(WEST);
  assert.deepEqual(store.takeChanged(), new Set([CART]));
  assert.deepEqual([...store.services()], []);
  assert.equal(store.logOf(WEST), undefined);
  assert.equal(store.orderOf(headOver(HashTree.empty, 1n, 1n, { cluster: WEST }).head), "newer");
});

/** A log that another replica of this cluster has written. */
function inherited(...states: readonly ServiceExportState[]): LogState {
  const otherReplica = new Store(EAST);
  for (const state of states) otherReplica.publish(state);
  otherReplica.flushOwn(V1, (tree) => headOver(tree, 1n, 1n));
  return otherReplica.logOf(EAST)!;
}

test("Store.accept of this cluster's own log keeps the published exports, and the next flush writes them", () => {
  const store = new Store(EAST);
  store.publish(stateOf(CART));
  store.accept(EAST, inherited(stateOf(CART), stateOf(ORDERS)));
  assert.deepEqual([...store.services()], [CART]);
  assert.deepEqual(store.publishedVersion(CART), V1);
  assert.deepEqual(
    store.flushOwn({ epoch: 2n, seq: 2n }, (tree) => headOver(tree, 2n, 2n)),
    [ORDERS],
  );
  const live = [...store.logOf(EAST)!.tree.records()].filter(({ payload }) => payload !== undefined);
  assert.deepEqual(new Set(live.map(({ key }) => key)), new Set([serviceKey(CART), endpointsKey(CART, "")]));
});

test("Store.accept of this cluster's own log leaves nothing to flush if it equals the published exports", () => {
  for (const isLogFirst of [true, false]) {
    const store = new Store(EAST);
    if (!isLogFirst) store.publish(stateOf(CART));
    store.accept(EAST, inherited(stateOf(CART)));
    if (isLogFirst) store.publish(stateOf(CART));
    assert.equal(store.hasUnflushed, false);
    assert.equal(store.publishedVersion(CART)?.epoch, 1n);
  }
});

test("Store.statesOf accepts services that are named like properties of Object", () => {
  const store = new Store(EAST);
  for (const name of ["constructor", "tostring", "valueof"])
    store.publish(stateOf(parseServiceName(`shop/${name}`)));
  assert.equal([...store.services()].length, 3);
  assert.equal(store.statesOf(parseServiceName("shop/hasownproperty")).length, 0);
});

test("Store.renewOwn keeps the records under a later head", () => {
  const store = new Store(EAST);
  store.publish(stateOf(CART));
  store.flushOwn(V1, (tree) => headOver(tree, 1n, 1n));
  const before = store.logOf(EAST) as LogState;
  store.renewOwn(headOver(before.tree, 2n, 1n));
  assert.equal(store.logOf(EAST)?.tree, before.tree);
  assert.equal(store.logOf(EAST)?.head.head.mark.epoch, 2n);
});

const NOW_MS = Date.UTC(2026, 10, 1);

function exportedAt(exportedAtMs: number, service = CART, cluster = WEST): ServiceExportState {
  const state = stateOf(service, cluster);
  return { ...state, record: { ...state.record, exportedAtMs } };
}

test("Store.accept raises the date of an export that an earlier log did not contain", () => {
  const store = new Store(EAST);
  const evidence = { nowMs: NOW_MS, absentAtMs: NOW_MS - 1_000 };
  take(store, recordsOf(), 1n, 1n);
  take(store, recordsOf(exportedAt(0)), 1n, 2n, evidence);
  assert.equal(store.stateOf(WEST, CART)?.countsFromMs, NOW_MS);
  take(store, recordsOf(exportedAt(7)), 1n, 3n, { nowMs: NOW_MS + 9, absentAtMs: NOW_MS });
  assert.equal(store.stateOf(WEST, CART)?.countsFromMs, NOW_MS);
  take(store, recordsOf(), 1n, 4n);
  take(store, recordsOf(exportedAt(NOW_MS)), 1n, 5n, evidence);
  assert.equal(store.stateOf(WEST, CART)?.countsFromMs, undefined);
});

test("Store.accept keeps the ages from before a restart and limits those of newer exports", () => {
  const store = new Store(EAST);
  store.restore(WEST, [{ ...exportedAt(0), countsFromMs: 500 }]);
  store.restore(EAST, [stateOf(ORDERS)]);
  const elsewhere = parseServiceName("shop/elsewhere");
  const evidence = { nowMs: NOW_MS, absentAtMs: NOW_MS - 60_000, isAfterRestart: true } as const;
  take(store, recordsOf(exportedAt(0), exportedAt(0, ORDERS), exportedAt(0, elsewhere)), 1n, 1n, evidence);
  assert.equal(store.stateOf(WEST, CART)?.countsFromMs, 500);
  assert.equal(store.stateOf(WEST, ORDERS)?.countsFromMs, NOW_MS, "east had imported it without west");
  assert.equal(store.stateOf(WEST, elsewhere)?.countsFromMs, undefined, "nothing is known of it");
});
