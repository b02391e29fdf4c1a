import assert from "node:assert/strict";
import { test } from "node:test";
import { hasFailure } from "../../../src/model/imported-service.ts";
import type { Pause } from "../../../src/model/member.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { pauseForecastText } from "../../../src/resolve/forecast/pause-forecast.ts";
import { CART, EAST, makeEndpoint, makeState, WEST, wishes } from "../../resolve/builders.ts";
import { reachOf } from "../../resolve/reach.ts";
import { PROBE } from "../../sim/failover/settings.ts";
import { Fixture } from "./resolver-fixture.ts";
import { ReturningService } from "./return-fixture.ts";

const HOUR_MS = 3_600_000;

/** The policy prefers west, and has a hold of an hour. */
class Shop extends Fixture {
  override policies = wishes({
    rules: {
      tiers: [{ kind: "clusters", clusters: [WEST] }],
      recoveryDelay: { initialMs: HOUR_MS, maxMs: HOUR_MS },
      probe: PROBE,
    },
  }).policies;

  get clustersInUse(): readonly string[] {
    return [...reachOf(this.cart!).keys()];
  }

  /** Also resolves the service again. */
  setPause(pause: Pause | undefined): Promise<void> {
    this.pause = pause;
    this.resolver.memberPoliciesChanged();
    return this.resolver.settled();
  }
}

const FAULTS: Readonly<Record<string, (shop: Shop) => unknown>> = {
  "a broken path": (shop) => Object.assign(shop, { pathEvidence: "unresponsive" }),
  "failed probes": (shop) => Object.assign(shop, { probeResult: "unresponsive" }),
  "a node that is down": ({ states }) =>
    states.set(
      CART,
      states.get(CART)!.with(1, makeState(WEST, {}, [makeEndpoint("10.2.0.1", { isNodeDown: true })])),
    ),
};

for (const [what, fail] of Object.entries(FAULTS))
  test(`a pause brings traffic back from ${what} as predicted, without a hold, and until it expires`, async () => {
    const shop = new Shop();
    using resolver = shop.resolver;
    await shop.members("connected", 0);
    await shop.exportCart(EAST, WEST);
    fail(shop);
    await shop.setPause(undefined);
    assert.deepEqual(shop.clustersInUse, [EAST]);
    const forecast = await resolver.forecaster.forecastPause(new AbortController().signal);
    assert.equal(
      pauseForecastText(forecast!),
      "shop/cart: 10.2.0.1 in west would get traffic\nshop/cart: 10.1.0.1 in east would lose traffic\n",
    );

    await shop.setPause({ reason: "", endsAtMs: shop.clock.wall() + 60_000 });
    assert.deepEqual(shop.clustersInUse, [WEST]);
    assert.deepEqual(resolver.forecaster.checkEffectsOf(CART), forecast!.effects);
    shop.pause = undefined; // `readPolicy` omits an expired pause, and no event announces that.
    await shop.clock.advance(60_000);
    await resolver.settled();
    assert.deepEqual(shop.clustersInUse, [EAST]);
  });

test("the forecast of a pause resolves only the services that a check has changed", async (context) => {
  const shop = new Shop();
  using resolver = shop.resolver;
  await shop.members("relayed", 0);
  await shop.exportCart(EAST, WEST);
  const other = parseServiceName("shop/other");
  shop.states.set(other, [makeState(WEST, { service: other }, [makeEndpoint("10.2.0.9")])]);
  FAULTS["a node that is down"]!(shop);
  shop.drained = EAST;
  await shop.setPause(undefined);
  const reads = context.mock.method(shop.states, "get");
  await resolver.forecaster.forecastPause(new AbortController().signal);
  assert.deepEqual(new Set(reads.mock.calls.flatMap((call) => call.arguments)), new Set([CART]));
});

for (const [waitsFor, changeCount] of [
  ["its turn", 1],
  ["the rate limit", 10],
] as const)
  test(`the forecast of a pause has a new failure of a service that still waits for ${waitsFor}`, async () => {
    const shop = new Shop();
    using resolver = shop.resolver;
    await shop.members("connected", 0);
    const pods = Array.from({ length: 100 }, (_, at) => makeEndpoint(`10.2.0.${100 + at}`));
    shop.states.set(CART, [makeState(WEST, {}, pods)]);
    for (let change = 0; change < changeCount; change += 1) {
      resolver.enqueue([CART]);
      await resolver.settled();
    }
    shop.states.set(CART, [makeState(WEST, {}, pods.with(0, { ...pods[0]!, isNodeDown: true }))]);
    resolver.enqueue([CART]);
    if (waitsFor === "the rate limit") await resolver.settled();
    assert.ok(!shop.cart!.clusters[0]!.endpoints.some(hasFailure));
    const forecast = await resolver.forecaster.forecastPause(new AbortController().signal);
    assert.equal(pauseForecastText(forecast!), "shop/cart: 10.2.0.100 in west would get traffic\n");
  });

test("during a pause, responses keep no traffic in an unreachable cluster, and its hold applies", async () => {
  const shop = new Shop();
  using _ = shop.resolver;
  shop.probeResult = "responsive";
  await shop.members("unreachable", shop.clock.wall());
  await shop.exportCart(EAST, WEST);
  assert.deepEqual(shop.clustersInUse, [WEST]);
  await shop.setPause({ reason: "" });
  assert.deepEqual(shop.clustersInUse, [EAST]);
  await shop.members("connected", shop.clock.wall());
  assert.deepEqual(shop.clustersInUse, [EAST]);
});

for (const [flap, minReady, expected] of [
  ["nnn", 1, "3 + 0"],
  ["rnn", 2, "3 + 0"],
  ["fff", 1, "0 + 3"],
] as const)
  test(`a pause ends only the holds of the node check (pods ${flap}, minReady ${minReady})`, async () => {
    const recoveryDelay = { initialMs: HOUR_MS, maxMs: HOUR_MS };
    const service = await new ReturningService().start(["rrr", "rrr"], { recoveryDelay, minReady });
    assert.equal(await service.play(flap, "rrr"), "0 + 3, 0 + 3");
    service.pause = { reason: "" };
    service.resolver.memberPoliciesChanged();
    assert.equal(await service.wait(0), expected);
  });

test("the forecast for the end of a pause moves no traffic between clusters whose nodes are all down", async () => {
  const shop = new Shop();
  using resolver = shop.resolver;
  await shop.members("connected", 0);
  await shop.exportCart(EAST, WEST);
  FAULTS["a node that is down"]!(shop);
  await shop.setPause(undefined);
  await shop.setPause({ reason: "" });
  const east = makeState(EAST, {}, [makeEndpoint("10.1.0.1", { isNodeDown: true })]);
  shop.states.set(CART, shop.states.get(CART)!.with(0, east));
  const recorded = resolver.memory.list().failures;
  assert.deepEqual([shop.clustersInUse, resolver.forecaster.checkEffectsOf(CART)], [[WEST], []]);
  assert.deepEqual(resolver.memory.list().failures, recorded);
  await shop.setPause(undefined);
  assert.deepEqual(shop.clustersInUse, [WEST]);
});

test("during a pause, a drain does not end the hold of an earlier outage", async () => {
  const shop = new Shop();
  using _ = shop.resolver;
  await shop.members("connected", 0);
  await shop.exportCart(EAST, WEST);
  for (const state of ["unreachable", "connected"] as const) {
    await shop.members(state, shop.clock.wall());
    await shop.clock.advance(10_000);
  }
  for (const drained of [undefined, WEST, undefined]) {
    shop.drained = drained;
    await shop.setPause({ reason: "" });
    assert.deepEqual(shop.clustersInUse, [EAST]);
  }
});
