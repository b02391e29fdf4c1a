import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOf } from "../../../src/model/names.ts";
import { fields, type JsonObject } from "../../../src/text/json.ts";
import { POLICIES } from "../../kubernetes/world.ts";
import { NORTH } from "../../resolve/builders.ts";
import { BusyCluster, servicesNamed } from "./busy-cluster.ts";
import { recordResolved } from "./record-resolved.ts";

const SELECTORS = {
  "one service": (name: string) => ({ matchLabels: { app: name } }),
  "every service": () => ({}),
};

for (const [what, selectorFor] of Object.entries(SELECTORS))
  test(`a changed pod causes work for only its own policy, among 40 that each select ${what}`, async () => {
    await using cluster = new BusyCluster();
    const services = servicesNamed("s", 40);
    for (const service of services) {
      const name = nameOf(service);
      cluster.setPods(NORTH, [service], 2, { labels: [["app", name]] });
      cluster.setPolicy(name, { targetRef: { selector: selectorFor(name) } });
    }
    const { kubernetes } = await cluster.start();
    await cluster.settle();
    let readCount = 0;
    for (const policy of kubernetes.failoverIn("shop").filter(({ name }) => name !== "s0")) {
      const { target } = policy;
      const get = () => {
        readCount += 1;
        return target;
      };
      Object.defineProperty(policy, "target", { get });
    }
    const { stats } = kubernetes.controllers!.policies.queue;
    const runsBefore = stats.runs;

    cluster.change(NORTH, services.slice(0, 1), (state) => ({ ...state, endpoints: [] }));
    await cluster.pass(5_000, 100);

    assert.match(JSON.stringify(cluster.api.get(POLICIES, "shop/s0")?.status), /NothingReady/);
    // The write of the status causes a second run.
    assert.deepEqual([stats.runs - runsBefore, readCount], [2, 0]);
  });

test("the status of both policies follows a service whose label changes, and then its deletion", async () => {
  await using cluster = new BusyCluster();
  const services = servicesNamed("s", 1);
  for (const team of ["a", "b"])
    cluster.setPolicy(team, { targetRef: { selector: { matchLabels: { team } } } });
  const matchedAfterChange = async () => {
    await cluster.pass(5_000, 100);
    return ["a", "b"].map((name) => fields(cluster.api.get(POLICIES, `shop/${name}`)?.status).matched);
  };
  cluster.setPods(NORTH, services, 1, { labels: [["team", "a"]] });
  await cluster.start();
  assert.deepEqual(await matchedAfterChange(), [1, 0]);
  cluster.setPods(NORTH, services, 1, { labels: [["team", "b"]] });
  cluster.sendExports();
  assert.deepEqual(await matchedAfterChange(), [0, 1]);
  cluster.change(NORTH, services, () => undefined);
  assert.deepEqual(await matchedAfterChange(), [0, 0]);
});

test("a policy resolves only the services that it names or named, unless it has or had a selector", async () => {
  await using cluster = new BusyCluster();
  const services = servicesNamed("s", 4);
  cluster.setPods(NORTH, services);
  const daemon = await cluster.start();
  await cluster.pass(10_000, 1_000);
  const resolved = recordResolved(daemon);
  const apply = async (targetRef: JsonObject | undefined) => {
    resolved.clear();
    if (targetRef === undefined) cluster.api.remove(POLICIES, "shop/one");
    else cluster.setPolicy("one", { targetRef });
    await cluster.pass(3_000, 1_000);
    const applied = services.filter((each) => daemon.table.get(each)?.failover?.source.kind === "policy");
    return { resolved: [...resolved].sort().map(nameOf).join(), applied: applied.map(nameOf).join() };
  };
  assert.deepEqual(await apply({ name: "s1" }), { resolved: "s1", applied: "s1" });
  assert.deepEqual(await apply({ name: "s2" }), { resolved: "s1,s2", applied: "s2" });
  assert.deepEqual(await apply({ selector: {} }), { resolved: "s0,s1,s2,s3", applied: "s0,s1,s2,s3" });
  assert.deepEqual(await apply({ name: "s3" }), { resolved: "s0,s1,s2,s3", applied: "s3" });
  assert.deepEqual(await apply(undefined), { resolved: "s3", applied: "" });
});
