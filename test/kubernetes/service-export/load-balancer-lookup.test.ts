import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadBalancerLookup } from "../../../src/kubernetes/service-export/load-balancer-lookup.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

const HOST = "lb.example";

class Bench {
  readonly clock = new VirtualClock();
  readonly changed: string[] = [];
  answer: readonly string[] | undefined;
  lookUps = 0;
  inUse: readonly string[] = [HOST];
  readonly hosts = new LoadBalancerLookup({
    clock: this.clock,
    log: silentLog,
    lookUp: async () => {
      this.lookUps += 1;
      return this.answer ?? Promise.reject(new Error("no answer"));
    },
    hostsInUse: () => this.inUse,
    onChange: (host) => this.changed.push(host),
  });
}

test("LoadBalancerLookup calls onChange when the addresses of a host change", async () => {
  const bench = new Bench();
  bench.answer = ["192.0.2.2", "192.0.2.1"];
  assert.deepEqual(bench.hosts.addressesOf(HOST), []);
  await bench.clock.advance(0);
  assert.deepEqual([bench.hosts.addressesOf(HOST), bench.changed], [["192.0.2.1", "192.0.2.2"], [HOST]]);
  bench.answer = ["192.0.2.1", "192.0.2.2"];
  await bench.clock.advance(30_000);
  assert.equal(bench.changed.length, 1, "the order does not matter");
  bench.answer = ["192.0.2.3"];
  await bench.clock.advance(30_000);
  assert.deepEqual([bench.hosts.addressesOf(HOST), bench.changed.length], [["192.0.2.3"], 2]);
});

test("LoadBalancerLookup withdraws the addresses of a name that no longer exists, until it returns", async () => {
  const bench = new Bench();
  bench.answer = ["192.0.2.1"];
  bench.hosts.addressesOf(HOST);
  await bench.clock.advance(0);
  bench.answer = [];
  await bench.clock.advance(30_000);
  assert.deepEqual([bench.hosts.addressesOf(HOST), bench.changed.length], [[], 2]);
  bench.answer = ["192.0.2.2"];
  await bench.clock.advance(30_000);
  assert.deepEqual([bench.hosts.addressesOf(HOST), bench.changed.length], [["192.0.2.2"], 3]);
});

test("LoadBalancerLookup withdraws restored addresses at once if the name no longer exists", async () => {
  const bench = new Bench();
  bench.answer = [];
  bench.hosts.restore(HOST, ["192.0.2.1"]);
  await bench.clock.advance(0);
  assert.deepEqual([bench.hosts.addressesOf(HOST), bench.changed], [[], [HOST]]);
});

test("LoadBalancerLookup keeps addresses for 15 minutes after the last answer while lookups fail", async () => {
  const bench = new Bench();
  bench.hosts.restore(HOST, ["192.0.2.1"]);
  await bench.clock.advance(600_000);
  bench.answer = ["192.0.2.1"];
  await bench.clock.advance(30_000);
  bench.answer = undefined;
  await bench.clock.advance(870_000);
  assert.deepEqual([bench.hosts.addressesOf(HOST), bench.changed], [["192.0.2.1"], []]);
  await bench.clock.advance(30_000);
  assert.deepEqual([bench.hosts.addressesOf(HOST), bench.changed], [[], [HOST]]);
});

test("LoadBalancerLookup keeps a host that is added during the lookup of another", async () => {
  const bench = new Bench();
  bench.answer = ["192.0.2.1"];
  bench.hosts.addressesOf(HOST);
  bench.answer = undefined;
  let looksLeft = 1;
  Object.defineProperty(bench, "inUse", { get: () => (looksLeft-- > 0 ? [HOST] : [HOST, "late.example"]) });
  bench.hosts.restore("late.example", ["192.0.2.2"]);
  await bench.clock.advance(30_000);
  assert.deepEqual(bench.hosts.addressesOf("late.example"), ["192.0.2.2"]);
});

test("LoadBalancerLookup stops resolving unused hosts, and resumes when they are used again", async () => {
  const bench = new Bench();
  bench.answer = ["192.0.2.1"];
  bench.hosts.addressesOf(HOST);
  bench.inUse = [];
  await bench.clock.advance(300_000);
  assert.equal(bench.lookUps, 1);
  bench.inUse = [HOST];
  bench.hosts.addressesOf(HOST);
  await bench.clock.advance(30_000);
  assert.equal(bench.lookUps, 3);
});
