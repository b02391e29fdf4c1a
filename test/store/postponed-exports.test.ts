import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterId, parseServiceName } from "../../src/model/names.ts";
import { type ImportedObjects, NO_OBJECTS } from "../../src/store/memory-budget.ts";
import { STORE_LIMITS, Store } from "../../src/store/store.ts";
import { Origin } from "../gossip/origin.ts";
import { EAST, NORTH, TestCore, WEST } from "../gossip/test-core.ts";
import { exportState } from "../sim/world/exports.ts";
import * as fc from "../support/fast-check.ts";

const HEAP_BYTES = 10_000_000;

function newStore(objects?: Partial<ImportedObjects>): Store {
  return new Store(EAST, { ...STORE_LIMITS, heapBytes: HEAP_BYTES }, { ...NO_OBJECTS, ...objects });
}

function deliver(store: Store, { cluster, store: own }: Origin, isPinned = false): void {
  store.accept(cluster, own.logOf(cluster)!, undefined, undefined, isPinned);
}

function fill(store: Store, share: number): void {
  store.memory.measured(share * HEAP_BYTES);
  Array.from(store.resumePostponed());
}

/** The number of endpoints of each imported export. */
function importsOf(store: Store, origin: ClusterId = WEST): Record<string, number | undefined> {
  const services = [...store.servicesOf(origin)];
  return Object.fromEntries(
    services.map((service) => [service, store.stateOf(origin, service)?.endpoints.length]),
  );
}

test("Store postpones new exports first, then large growth, then small growth, and never a removal", () => {
  const store = newStore();
  const west = new Origin(WEST).export({ "a/large": 1, "a/small": 1, "a/shrinks": 9, "a/gone": 1 });
  deliver(store, west);
  fill(store, 0.9);
  deliver(store, west.export({ "a/new": 1, "a/large": 500, "a/small": 2, "a/shrinks": 3 }).retract("a/gone"));
  assert.deepEqual(importsOf(store), { "a/large": 1, "a/small": 1, "a/shrinks": 3 });
  assert.match(store.withheldOf(WEST)[0]!.message, /^3 new or grown exports .* raise the memory limit/);
  fill(store, 0.8);
  assert.deepEqual(importsOf(store), { "a/large": 1, "a/small": 2, "a/shrinks": 3 });
  fill(store, 0.72);
  assert.deepEqual(importsOf(store), { "a/large": 500, "a/small": 2, "a/shrinks": 3 });
  fill(store, 0.6);
  assert.equal(importsOf(store)["a/new"], 1);
  assert.deepEqual(store.withheldOf(WEST), []);
});

test("Store accepts the replacement of a pod although memory is full", () => {
  const [store, west] = [newStore(), new Origin(WEST)];
  const exportPod = (number: number): readonly string[] => {
    const state = exportState(WEST, "a/cart", { port: 80, endpoints: [{ number, ready: true }] });
    west.store.publish(state);
    deliver(store, west.flush());
    return state.endpoints.map(({ address }) => address);
  };
  exportPod(1);
  fill(store, 0.9);
  const replacement = exportPod(2);
  assert.deepEqual(
    store.stateOf(WEST, parseServiceName("a/cart"))?.endpoints.map(({ address }) => address),
    replacement,
  );
});

test("Store accepts a new export although memory is short if it is in use, or if its cluster is pinned", () => {
  const store = newStore({ hasSlices: (_origin, service) => service === "a/written" });
  store.restore(WEST, [exportState(WEST, "a/restored", { port: 80, endpoints: [] })]);
  fill(store, 0.72);
  deliver(store, new Origin(WEST).export({ "a/restored": 1, "a/written": 1, "a/new": 1 }));
  deliver(store, new Origin(NORTH).export({ "a/new": 1 }), true);
  assert.deepEqual(importsOf(store), { "a/restored": 1, "a/written": 1 });
  assert.deepEqual(importsOf(store, NORTH), { "a/new": 1 });
});

test("Store counts the memory of exports before it is measured, and more for those that get objects", () => {
  const west = new Origin(WEST).export(
    Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`a/s${at}`, 300])),
  );
  const [without, withObjects] = [false, true].map((exists) => {
    const store = newStore({ namespaceExists: () => exists });
    deliver(store, west);
    return store.countsOf(WEST).services;
  });
  assert.equal(without, 100);
  assert.ok(withObjects! > 25 && withObjects! < 75, `${withObjects} services`);
});

test("Store never shows half of a postponed change, has all exports once there is room, and frees what it counted", async () => {
  const step = fc.tuple(
    fc.nat(3),
    fc.constantFrom(undefined, 0, 2, 40, 150),
    fc.constantFrom(0, 0.72, 0.8, 0.9),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const [store, west] = [newStore(), new Origin(WEST)];
      for (const [name, count, share] of steps) {
        fill(store, share);
        deliver(
          store,
          count === undefined ? west.retract(`a/s${name}`) : west.export({ [`a/s${name}`]: count }),
        );
        for (const shown of Object.values(importsOf(store))) assert.ok([0, 2, 40, 150].includes(shown!));
      }
      fill(store, 0);
      assert.deepEqual(importsOf(store), importsOf(west.store));
      store.forget(WEST);
      assert.equal(store.memory.roomFor("newExport"), newStore().memory.roomFor("newExport"));
    }),
  );
});

test("LogReceiver refuses a log that grows while memory is full, unless its cluster is pinned", () => {
  const east = new TestCore({
    storeLimits: { heapBytes: HEAP_BYTES },
    policies: new Map([[NORTH, { pinned: true }]]),
  });
  const [west, log] = [east.accept(WEST).greet(), new Origin(WEST)];
  west.send(log.export({ "a/cart": 9 }).snapshot());
  fill(east.store, 0.9);
  west.send(log.export({ "a/cart": 20 }).snapshot());
  assert.match(west.receivedOf("nack")[0]!.message, /too little memory/);
  assert.deepEqual(
    east.member(WEST).withheld?.map(({ reason }) => reason),
    ["MemoryFull"],
  );
  assert.equal(east.store.stateOf(WEST, parseServiceName("a/cart"))?.endpoints.length, 9);
  west.send(log.export({ "a/cart": 3 }).snapshot());
  assert.deepEqual([importsOf(east.store), east.member(WEST).withheld], [{ "a/cart": 3 }, []]);
  east
    .accept(NORTH)
    .greet()
    .send(new Origin(NORTH).export({ "a/cart": 9 }).snapshot());
  assert.ok(east.store.logOf(NORTH));
});

test("LogReceiver stops buffering a delta when the deltas of all clusters together do not fit", () => {
  const east = new TestCore({ storeLimits: { heapBytes: 3_000_000 } });
  const names = Array.from({ length: 3_000 }, (_, at) => [`a/s${at}`, 1] as const);
  const { head: _head, ...chunk } = new Origin(WEST).export(Object.fromEntries(names)).snapshot();
  east.store.memory.measured(1_000_000);
  const reasons = [WEST, NORTH].map((cluster) => {
    const peer = east.accept(cluster).greet();
    for (let at = 0; at < 12; at += 1) {
      const records = chunk.records.slice(at * 500, (at + 1) * 500);
      peer.send({ ...chunk, log: { origin: cluster, scope: "" }, chunk: at, records });
    }
    return east.member(cluster).withheld?.map(({ reason }) => reason);
  });
  assert.deepEqual(reasons, [[], ["MemoryFull"]]);
});
