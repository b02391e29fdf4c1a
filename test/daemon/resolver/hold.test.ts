import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { CART, EAST, makeState, WEST, wishes } from "../../resolve/builders.ts";
import { reachOf } from "../../resolve/reach.ts";
import { PROBE } from "../../sim/failover/settings.ts";
import { Fixture } from "./resolver-fixture.ts";
import { toEndpoints } from "./return-fixture.ts";

const HOLD_MS = 60_000;

/** A service with an active and a passive cluster. Each method returns the clusters that get traffic afterwards. */
class Service extends Fixture {
  usePolicy(rules: Partial<FailoverRules>, order: readonly ClusterId[] = [EAST, WEST]): Promise<string> {
    const tiers = order.map((cluster) => ({ kind: "clusters", clusters: [cluster] }) as const);
    const recoveryDelay = { ...DEFAULT_RULES.recoveryDelay, initialMs: HOLD_MS };
    const { policies } = wishes({ rules: { tiers, mode: "activePassive", recoveryDelay, ...rules } });
    this.policies = policies.map((policy) => ({ ...policy, createdAtMs: this.clock.wall() }));
    this.resolver.enqueue([CART]);
    return this.wait(0);
  }

  setPods(east: string, west = "rr"): Promise<string> {
    this.states.set(CART, [
      makeState(EAST, {}, toEndpoints(east, 1)),
      makeState(WEST, {}, toEndpoints(west, 2)),
    ]);
    this.resolver.enqueue([CART]);
    return this.wait(1_000);
  }

  async failWestOnce(): Promise<string> {
    for (const state of ["unreachable", "connected"] as const) await this.members(state, this.clock.wall());
    return this.wait(1_000);
  }

  async wait(ms: number): Promise<string> {
    await this.resolver.settled();
    await this.clock.advance(ms);
    await this.resolver.settled();
    return this.cart === undefined ? "" : [...reachOf(this.cart).keys()].join(" and ");
  }
}

async function start(rules: Partial<FailoverRules>): Promise<Service> {
  const service = new Service();
  await service.members("connected", 0);
  await service.usePolicy(rules);
  assert.equal(await service.setPods("rr"), "east");
  return service;
}

for (const [cause, minReady, pods] of [
  ["a failed pod takes its tier below minReady", 2, "rf"],
  ["a dead node takes its tier below minReady", 2, "rn"],
  ["all own pods fail under a policy that prefers them", 1, "ff"],
  ["all pods are on dead nodes", 1, "nn"],
] as const) {
  test(`traffic returns only after the hold if ${cause}`, async () => {
    const service = await start({ minReady });
    assert.equal(await service.setPods(pods), "west");
    assert.equal(service.cart!.failover!.keepsOwn, false, "a selector would put the pods into use at once");
    assert.equal(await service.setPods("rr"), "west");
    assert.equal(await service.wait(HOLD_MS - 2_000), "west");
    assert.equal(await service.wait(2_000), "east");
    assert.equal(service.cart!.failover!.keepsOwn, minReady === 1);
  });
}

test("a pod in a crash loop moves traffic once", async () => {
  const service = await start({ minReady: 2 });
  for (let crash = 0; crash < 4; crash += 1) {
    assert.equal(await service.setPods("rf"), "west");
    assert.equal(await service.setPods("rr"), "west");
    assert.equal(await service.wait(HOLD_MS / 2), "west");
  }
});

test("a hold never leaves a service without endpoints", async () => {
  const service = await start({ minReady: 2 });
  await service.setPods("rf");
  await service.setPods("rr");
  assert.equal(await service.setPods("rr", "ff"), "east");
});

test("deleted and starting pods cause no hold", async () => {
  for (const minReady of [1, 2]) {
    const service = await start({ minReady });
    for (const pods of ["rt", "ttf", "t", "", "ff", "rf"]) await service.setPods(pods);
    assert.equal(await service.setPods("rr"), "east");
  }
});

test("a failed pod causes no hold if it has moved no traffic", async () => {
  const service = await start({ minReady: 2 });
  assert.equal(await service.setPods("rr", "r"), "east");
  assert.equal(await service.setPods("rf", "r"), "east");
  assert.equal(await service.setPods("rr", "r"), "east");
});

test("traffic returns only after the hold if the other tier reached minReady after the failure", async () => {
  const service = await start({ minReady: 2 });
  await service.setPods("rr", "r");
  await service.setPods("rf", "r");
  assert.equal(await service.setPods("rf", "rr"), "west");
  assert.equal(await service.setPods("rr", "rr"), "west");
});

test("a pod of the passive cluster that fails during the hold does not end it", async () => {
  const service = await start({ minReady: 2 });
  await service.setPods("rf");
  for (const west of ["rr", "rf", "rr"]) assert.equal(await service.setPods("rr", west), "west");
});

test("the hold begins when failed pods are deleted, and not when new ones are ready", async () => {
  const service = await start({});
  await service.setPods("ff");
  await service.setPods("");
  await service.wait(HOLD_MS);
  assert.equal(await service.setPods("rr"), "east");
});

test("without a policy, a cluster returns at once after one failure, and is held for up to 30 s if it flaps", async () => {
  const service = new Service();
  await service.setPods("rr");
  assert.equal(await service.failWestOnce(), "east and west");
  for (let flap = 0; flap < 5; flap += 1) assert.equal(await service.failWestOnce(), "east");
  assert.equal(await service.setPods("ff"), "west", "the hold leaves no service without endpoints");
  assert.equal(service.cart!.failover, undefined, "west is reported as a last resort");
  assert.equal(await service.setPods("rr"), "east");
  assert.equal(await service.wait(26_000), "east");
  assert.equal(await service.wait(2_000), "east and west");
});

test("a new policy does not hold a cluster back for earlier outages", async () => {
  const service = new Service();
  await service.setPods("rr");
  await service.failWestOnce();
  assert.equal(await service.usePolicy({}, [WEST, EAST]), "west");
  assert.equal(await service.failWestOnce(), "east");
  assert.equal(await service.wait(HOLD_MS), "west", "the earlier outage does not double the hold");
});

for (const cause of ["failed pods", "an outage"]) {
  test(`a hold of an hour lasts for the whole hour after ${cause}`, async () => {
    const service = await start({});
    await service.usePolicy({ recoveryDelay: { initialMs: 3_600_000, maxMs: 3_600_000 } }, [WEST, EAST]);
    if (cause === "failed pods") await service.setPods("rr", "ff");
    else await service.members("unreachable", service.clock.wall());
    for (let minutes = 0; minutes < 60; minutes += 15) {
      await service.members("connected", 0);
      assert.equal(await service.setPods("rr"), "east", `after ${minutes} minutes`);
      await service.wait(15 * 60_000);
    }
    assert.equal(await service.wait(0), "west");
  });
}

test("traffic that has returned because minReady was lowered does not leave again for a hold", async () => {
  const service = await start({ minReady: 2 });
  assert.equal(await service.setPods("rf"), "west");
  assert.equal(await service.usePolicy({ minReady: 1 }), "east");
  assert.equal(await service.setPods("rf", "rrr"), "east");
});

test("traffic returns only after the hold if all pods of a cluster have failed their probes", async () => {
  const service = await start({});
  assert.equal(await service.usePolicy({ probe: PROBE }, [WEST, EAST]), "west");
  for (const result of ["unresponsive", undefined, "unresponsive", undefined] as const) {
    service.probeResult = result;
    assert.equal(await service.setPods("rr"), "east");
  }
  assert.equal(await service.wait(2 * HOLD_MS - 2_000), "east", "the second failure has doubled the hold");
  assert.equal(await service.wait(2_000), "west");
});

test("the hold for failed pods ends when their policy is deleted", async () => {
  const service = await start({});
  for (const pods of ["ff", "rr", "ff", "rr"]) assert.equal(await service.setPods(pods), "west");
  service.policies = [];
  assert.equal(await service.setPods("rr"), "east and west");
});

test("traffic that has returned because a failing probe was removed does not leave again for a hold", async () => {
  const service = await start({});
  service.probeResult = "unresponsive";
  await service.usePolicy({ probe: PROBE }, [WEST, EAST]);
  assert.equal(await service.setPods("rr"), "east");
  assert.equal(await service.usePolicy({}, [WEST, EAST]), "west");
  service.probeResult = undefined;
  assert.equal(await service.setPods("rr"), "west");
});
