import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import { reportPolicy } from "../../../src/resolve/report/policy/policy-status.ts";
import { CART, EAST, makeEndpoint, makeState, WEST, wishes } from "../../resolve/builders.ts";
import { Fixture } from "./resolver-fixture.ts";

type Pods = readonly [ready: number, starting: number];

/** The default policy prefers east. */
class Shop extends Fixture {
  override policies = wishes({ rules: {} }).policies;

  setPods(east: Pods, west: Pods): Promise<string> {
    const stateOf = (cluster: ClusterId, net: number, [ready, starting]: Pods) => {
      const podAt = (at: number) =>
        makeEndpoint(`10.${net}.0.${at + 1}`, { ready: at < ready, serving: at < ready });
      return makeState(
        cluster,
        {},
        Array.from({ length: ready + starting }, (_, at) => podAt(at)),
      );
    };
    this.states.set(CART, [stateOf(EAST, 1, east), stateOf(WEST, 2, west)]);
    this.resolver.enqueue([CART]);
    return this.reasonAfter(0);
  }

  /** The reason of the policy's condition `Accepted`, which `status` reports as a warning. */
  async reasonAfter(ms: number): Promise<string> {
    await this.clock.advance(ms);
    await this.resolver.settled();
    const input = { policy: this.policies[0], problems: [], services: [this.cart!], members: [], self: EAST };
    return reportPolicy(input).conditions[0]!.reason;
  }
}

test("a rollout that moves traffic causes a warning only once it is stuck", async () => {
  const shop = new Shop();
  using _ = shop.resolver;
  await shop.setPods([12, 0], [2, 0]);
  await shop.setPods([4, 0], [2, 0]);
  assert.equal(await shop.setPods([4, 8], [2, 0]), "Accepted");
  assert.equal(await shop.reasonAfter(599_000), "Accepted");
  assert.equal(await shop.reasonAfter(2_000), "SharesFarOff");
});

test("a standby causes no warning while its pod is replaced, but when it fails or stays away", async () => {
  const shop = new Shop();
  using _ = shop.resolver;
  for (const west of [
    [1, 0],
    [0, 0],
    [0, 1],
    [1, 0],
  ] as const) {
    assert.equal(await shop.setPods([2, 0], west), "Accepted");
    assert.equal(await shop.reasonAfter(20_000), "Accepted");
  }
  assert.equal(await shop.setPods([2, 0], [0, 1]), "NoStandby");
  await shop.setPods([2, 0], [0, 0]);
  assert.equal(await shop.reasonAfter(31_000), "NoStandby");
});

test("endless scaling hides a warning for ten minutes at most", async () => {
  const shop = new Shop();
  using _ = shop.resolver;
  for (let step = 0; step < 35; step += 1) {
    await shop.setPods([2 + (step % 2), 0], [0, 0]);
    await shop.reasonAfter(20_000);
  }
  assert.equal(await shop.setPods([4, 0], [0, 0]), "NoStandby");
});
