import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterId, parseClusterId, parseServiceName, type ServiceName } from "../../src/model/names.ts";
import { STORE_LIMITS, Store } from "../../src/store/store.ts";
import { Origin } from "../gossip/origin.ts";
import { exportState } from "../sim/world/exports.ts";
import * as fc from "../support/fast-check.ts";

const EAST = parseClusterId("east");
const WEST = parseClusterId("west");
const NORTH = parseClusterId("north");
const SERVICES = ["cart", "orders", "search", "pay"].map((name) => parseServiceName(`shop/${name}`));
/** Enough endpoints for several shards. */
const ENDPOINTS = 70;

/** Summarises one export as text. */
function summaryOf(store: Store, cluster: ClusterId, service: ServiceName): string {
  const state = store.stateOf(cluster, service);
  return state === undefined
    ? "nothing"
    : `${state.record.ports[0]?.port} ${state.endpoints.filter(({ ready }) => ready).length} of ${state.endpoints.length}`;
}

/** Creates a log in which the ports of all services have the same number. */
function exportAll(log: Origin, services: readonly ServiceName[], port: number): void {
  for (const service of SERVICES) log.store.retract(service);
  for (const service of services) {
    const endpoints = Array.from({ length: ENDPOINTS }, (_, number) => ({ number, ready: port % 2 === 0 }));
    log.store.publish(exportState(log.cluster, service, { port, endpoints }));
  }
  log.flush();
}

/** One step of a property test: an origin changes its log, or the store indexes some services. */
const step = fc.oneof(
  fc.record({
    from: fc.constantFrom(WEST, NORTH),
    services: fc.subarray(SERVICES),
    port: fc.integer({ min: 1, max: 99 }),
  }),
  fc.integer({ min: 1, max: 5 }),
);

test("Store.indexMore never shows a partial export or an older state, and finally shows all services", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 12 }), (steps) => {
      const store = new Store(EAST, { ...STORE_LIMITS, changesAtOnce: 3 });
      let calls = 0;
      store.onBacklog(() => {
        calls += 1;
      });
      const origins = [new Origin(WEST), new Origin(NORTH)];
      const pairs = origins.flatMap((log) =>
        SERVICES.map((service) => ({ log, service, history: ["nothing"], at: 0 })),
      );
      for (const each of steps) {
        if (typeof each === "number") {
          let done = 0;
          store.indexMore(() => {
            done += 1;
            return done === each;
          });
        } else {
          const log = origins.find(({ cluster }) => cluster === each.from)!;
          exportAll(log, each.services, each.port);
          store.accept(log.cluster, log.store.logOf(log.cluster)!);
          for (const { log: of, service, history } of pairs)
            if (of === log) history.push(summaryOf(log.store, log.cluster, service));
        }
        for (const pair of pairs) {
          const { log, service, history, at } = pair;
          pair.at = history.indexOf(summaryOf(store, log.cluster, service), at);
          assert.ok(pair.at >= 0, `${service} of ${log.cluster} was never so, or not any more`);
        }
      }
      assert.equal(
        store.indexMore(() => false),
        false,
      );
      for (const { log, service, history } of pairs)
        assert.equal(summaryOf(store, log.cluster, service), history.at(-1));
      assert.ok(calls <= steps.length);
    }),
    { numRuns: 60 },
  );
});

test("Store.stateOf returns restored exports until the log is indexed completely", () => {
  const store = new Store(EAST, { ...STORE_LIMITS, changesAtOnce: 1 });
  const [cart, orders] = SERVICES as [ServiceName, ServiceName];
  store.restore(WEST, [
    exportState(WEST, cart, { port: 1, endpoints: [] }),
    exportState(WEST, orders, { port: 1, endpoints: [] }),
  ]);
  store.onBacklog(() => {});
  const log = new Origin(WEST);
  exportAll(log, [cart], 2);
  store.accept(WEST, log.store.logOf(WEST)!);
  assert.equal(store.isSeen(WEST), false);
  assert.equal(summaryOf(store, WEST, cart), "1 0 of 0");
  assert.equal(summaryOf(store, WEST, orders), "1 0 of 0");
  store.indexMore(() => false);
  assert.equal(store.isSeen(WEST), true);
  assert.equal(store.stateOf(WEST, cart)?.record.ports[0]?.port, 2);
  assert.equal(store.stateOf(WEST, orders), undefined);
});

test("Store.indexMore completes a long log that changes all the time", () => {
  const store = new Store(EAST, { ...STORE_LIMITS, changesAtOnce: 1 });
  const [cart, orders, search] = SERVICES as [ServiceName, ServiceName, ServiceName];
  store.restore(WEST, [exportState(WEST, orders, { port: 1, endpoints: [] })]);
  store.onBacklog(() => {});
  const log = new Origin(WEST);
  for (let port = 2; port < 9; port += 1) {
    exportAll(log, [cart, search], port);
    store.accept(WEST, log.store.logOf(WEST)!);
    store.indexMore(() => true);
  }
  assert.equal(store.isSeen(WEST), true);
  assert.equal(store.stateOf(WEST, orders), undefined);
});

test("Store.indexMore joins the changes that wait after a long log", () => {
  const store = new Store(EAST, { ...STORE_LIMITS, changesAtOnce: 1 });
  store.onBacklog(() => {});
  const log = new Origin(WEST);
  for (let port = 1; port <= 50; port += 1) {
    exportAll(log, SERVICES, port);
    store.accept(WEST, log.store.logOf(WEST)!);
    if (port === 1) store.indexMore(() => true);
  }
  let count = 0;
  store.indexMore(() => {
    count += 1;
    return false;
  });
  assert.ok(count <= 2 * (SERVICES.length + 1), `${count} times`);
  assert.equal(store.stateOf(WEST, SERVICES[0]!)?.record.ports[0]?.port, 50);
});

test("Store.forget removes an origin from the backlog", () => {
  const store = new Store(EAST, { ...STORE_LIMITS, changesAtOnce: 1 });
  store.onBacklog(() => {});
  const log = new Origin(WEST);
  exportAll(log, SERVICES, 2);
  store.accept(WEST, log.store.logOf(WEST)!);
  store.indexMore(() => true);
  store.forget(WEST);
  assert.equal(
    store.indexMore(() => false),
    false,
  );
  assert.deepEqual([...store.services()], []);
});

test("Store.stateOf returns restored exports while a long log is being grouped", () => {
  const store = new Store(EAST, { ...STORE_LIMITS, changesAtOnce: 1 });
  const [cart] = SERVICES as [ServiceName];
  store.restore(WEST, [exportState(WEST, cart, { port: 1, endpoints: [] })]);
  store.onBacklog(() => {});
  const others = Array.from({ length: 600 }, (_, at) => parseServiceName(`many/service-${at}`));
  const log = new Origin(WEST);
  exportAll(log, [cart, ...others], 2);
  store.accept(WEST, log.store.logOf(WEST)!);
  do assert.notEqual(summaryOf(store, WEST, cart), "nothing");
  while (store.indexMore(() => true));
  assert.equal(store.stateOf(WEST, cart)?.record.ports[0]?.port, 2);
});
