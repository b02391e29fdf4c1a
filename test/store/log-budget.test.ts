import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { bucketOf } from "../../src/store/hash-tree.ts";
import { mergeTree } from "../../src/store/log-state.ts";
import { STORE_LIMITS, Store, type StoreLimits } from "../../src/store/store.ts";
import { hashKey, serviceKey } from "../../src/wire/keys.ts";
import { exportState } from "../sim/world/exports.ts";
import * as fc from "../support/fast-check.ts";
import { EAST, headOver } from "./builders.ts";

const WEST = parseClusterId("west");

function exported(service: string, exportedAtMs: number, endpointCount = 0): ServiceExportState {
  const endpoints = Array.from({ length: endpointCount }, (_, number) => ({ number, ready: true }));
  const state = exportState(EAST, service, { port: 80, endpoints });
  return { ...state, record: { ...state.record, exportedAtMs } };
}

/** East exports, and west imports. Both have the same limits. */
class Pair {
  readonly east: Store;
  readonly west: Store;
  #seq = 0n;

  constructor(limits: Partial<StoreLimits> = {}) {
    this.east = new Store(EAST, { ...STORE_LIMITS, ...limits });
    this.west = new Store(WEST, { ...STORE_LIMITS, ...limits });
  }

  /** Signs east's log, and requires that west accepts all of it. @returns the services that west has then */
  send(): readonly string[] {
    const seq = ++this.#seq;
    this.east.flushOwn({ epoch: 1n, seq }, (tree) => headOver(tree, 1n, seq));
    const { tree, head } = this.east.logOf(EAST)!;
    const merge = mergeTree(tree, head, this.west.quotaFor(EAST, false));
    assert.ok(merge.kind === "applied", "message" in merge ? merge.message : merge.kind);
    this.west.accept(EAST, merge.state);
    assert.deepEqual(this.west.withheldOf(EAST), []);
    const services = [...this.west.servicesOf(EAST)].sort();
    assert.deepEqual([...this.east.services()].sort(), services, "both clusters have the same services");
    return services;
  }

  reasonOf(service: string): string {
    return this.east.leftOutReason(parseServiceName(service)) ?? "";
  }
}

function namesInOneBucket(count: number): readonly string[] {
  const names: string[] = [];
  for (let at = 0; names.length < count; at += 1)
    if (bucketOf(hashKey(serviceKey(parseServiceName(`team/s${at}`)))) === 7) names.push(`team/s${at}`);
  return names;
}

test("Store publishes the changes of other namespaces while one namespace overfills a bucket", () => {
  const pair = new Pair();
  pair.east.publish(exported("shop/cart", 1, 1));
  pair.east.publish(exported("shop/old", 1, 1));
  pair.send();
  const names = namesInOneBucket(1_001);
  for (const [at, name] of names.entries()) pair.east.publish(exported(name, 10 + at));
  pair.east.publish(exported("shop/cart", 1, 2));
  pair.east.publish(exported("shop/new", 5_000, 1));
  pair.east.retract(parseServiceName("shop/old"));
  assert.deepEqual(pair.send(), ["shop/cart", "shop/new", ...names.slice(0, 990)].sort());
  assert.equal(pair.west.stateOf(EAST, parseServiceName("shop/cart"))?.endpoints.length, 2);
  assert.match(pair.reasonOf(names[990]!), /limit of 990 records whose names .* Namespace team uses most/);
});

test("Store leaves out the newest of 10,001 services", () => {
  const pair = new Pair();
  for (let at = 10_000; at >= 0; at -= 1) pair.east.publish(exported(`team/s${at}`, at));
  assert.equal(pair.send().length, 10_000);
  assert.match(pair.reasonOf("team/s10000"), /limit of 10000 services/);
});

for (const [name, limits] of Object.entries({
  services: { services: 4 },
  records: { records: 18 },
  bytes: { sizeBytes: 1_800 },
})) {
  test(`Store makes room for a small namespace at the limit of ${name}, and exports the rest when there is room`, () => {
    const pair = new Pair(limits);
    for (const at of [1, 2, 3, 4]) pair.east.publish(exported(`team/s${at}`, at, 1));
    assert.equal(pair.send().length, 4);
    pair.east.publish(exported("shop/s5", 5, 1));
    assert.deepEqual(pair.send(), ["shop/s5", "team/s1", "team/s2", "team/s3"]);
    assert.deepEqual([...pair.east.applyLimits(6)], ["team/s4"]);
    assert.equal(pair.east.publishedVersion(parseServiceName("team/s4")), undefined);
    pair.east.retract(parseServiceName("team/s1"));
    assert.deepEqual(pair.send(), ["shop/s5", "team/s2", "team/s3", "team/s4"]);
    assert.equal(pair.reasonOf("team/s4"), "");
  });
}

test("Store gives an export that was left out the age that other clusters accept", () => {
  const { east } = new Pair({ services: 1 });
  for (const at of [1, 2]) east.publish(exported(`team/s${at}`, at), 10);
  east.applyLimits(10);
  east.ownComplete();
  east.retract(parseServiceName("team/s1"));
  east.applyLimits(3_600_000);
  assert.equal(east.stateOf(EAST, parseServiceName("team/s2"))?.record.exportedAtMs, 3_600_000);
});

test("Store does not read all exports again for a change that uses no more of an exceeded limit", () => {
  const { east } = new Pair({ services: 1 });
  for (const at of [1, 2]) east.publish(exported(`team/s${at}`, at));
  east.applyLimits(10);
  for (const at of [1, 2]) east.publish(exported(`team/s${at}`, at, 5));
  assert.equal(east.hasLimitChanges, false);
});

test("Store always signs a log that peers accept, and a restart leaves out the same exports", async () => {
  const limits = { services: 8, records: 26, sizeBytes: 9_000, bucketRecords: 11 };
  const step = fc.record({
    service: fc.tuple(fc.nat(2), fc.nat(5)).map(([team, name]) => `team${team}/s${name}`),
    createdAtMs: fc.nat(3),
    endpoints: fc.constantFrom(undefined, 0, 1, 3, 100),
    isSent: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 50, size: "max" }), (steps) => {
      const [pair, restarted] = [new Pair(limits), new Pair(limits)];
      const states = new Map<string, ServiceExportState>();
      for (const { service, createdAtMs, endpoints, isSent } of steps) {
        if (endpoints === undefined) {
          states.delete(service);
          pair.east.retract(parseServiceName(service));
        } else {
          states.set(service, exported(service, createdAtMs + 1, endpoints));
          pair.east.publish(states.get(service)!);
        }
        if (isSent) pair.send();
      }
      for (const state of [...states.values()].reverse()) restarted.east.publish(state);
      const services = pair.send();
      assert.deepEqual(restarted.send(), services);
      for (const service of states.keys())
        assert.equal(pair.reasonOf(service) === "", services.includes(service));
    }),
  );
});

test("Store keeps a restored service of an origin that exceeds the limit of services", () => {
  const older = new Pair();
  const states = [1, 2, 3].map((at) => exported(`team/s${at}`, at));
  for (const state of states) older.east.publish(state);
  older.send();
  for (const state of states) {
    const west = new Store(WEST, { ...STORE_LIMITS, services: 1 });
    west.restore(EAST, [state]);
    west.accept(EAST, older.east.logOf(EAST)!);
    assert.ok(west.stateOf(EAST, state.record.service));
  }
});
