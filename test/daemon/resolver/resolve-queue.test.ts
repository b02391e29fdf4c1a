import assert from "node:assert/strict";
import { test } from "node:test";
import { ResolveQueue } from "../../../src/daemon/resolver/resolve-queue.ts";
import type { PeerState } from "../../../src/model/member.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import type { PathEvidence } from "../../../src/model/path.ts";
import { CART, EAST, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { Fixture } from "./resolver-fixture.ts";

const ORDERS = parseServiceName("shop/orders");

/** Returns a fixture in which east and west both export shop/cart. */
async function start(): Promise<Fixture> {
  const fixture = new Fixture();
  await fixture.members("connected", 0);
  await fixture.exportCart(EAST, WEST);
  return fixture;
}

/** Enqueues shop/orders, and then changes the peer state of west. Returns the services in the order in which they were resolved. */
async function resolveAfterOrders(fixture: Fixture, west: PeerState): Promise<readonly ServiceName[]> {
  fixture.batches.length = 0;
  fixture.states.set(ORDERS, [makeState(EAST, { service: ORDERS })]);
  fixture.resolver.enqueue([ORDERS]);
  await fixture.members(west, fixture.clock.wall());
  return fixture.batches.flatMap((batch) => [...batch.keys()]);
}

const FAILURES: readonly (readonly [what: string, PeerState, PathEvidence?])[] = [
  ["is unreachable", "unreachable"],
  ["has left", "left"],
  ["has a broken path", "connected", "unresponsive"],
  ["has lost its path and its gossip", "suspect", "lost"],
];

for (const [what, state, pathEvidence] of FAILURES)
  test(`Resolver begins with the services that use a cluster that ${what}`, async () => {
    const fixture = await start();
    fixture.pathEvidence = pathEvidence;
    assert.deepEqual(await resolveAfterOrders(fixture, state), [CART, ORDERS]);
  });

test("Resolver gives no priority to the services of a cluster that only needs a relay", async () => {
  assert.deepEqual(await resolveAfterOrders(await start(), "relayed"), [ORDERS, CART]);
});

test("Resolver gives no priority to the services of a drained cluster that fails", async () => {
  const fixture = await start();
  fixture.drained = WEST;
  await fixture.members("connected", 0);
  assert.deepEqual(await resolveAfterOrders(fixture, "unreachable"), [ORDERS, CART]);
});

test("Resolver does not hold back the failover of a large service that has used up its rate limit", async () => {
  const fixture = await start();
  const pods = Array.from({ length: 100 }, (_, host) => makeEndpoint(`10.2.0.${host + 1}`));
  fixture.states.set(CART, [makeState(EAST), makeState(WEST, {}, pods)]);
  for (let change = 0; change < 20; change += 1) {
    fixture.resolver.enqueue([CART]);
    await fixture.resolver.settled();
  }
  assert.deepEqual(await resolveAfterOrders(fixture, "unreachable"), [CART, ORDERS]);
});

test("ResolveQueue.take stops checking for failovers when its time is used up, and loses no service", () => {
  const checked: ServiceName[] = [];
  const queue = new ResolveQueue((service) => {
    checked.push(service);
    return service === CART;
  });
  const take = (untilMs: number) => Array.from(queue.take(untilMs), ({ service }) => service);
  queue.add([ORDERS, CART]);
  queue.prioritize([ORDERS, CART]);
  assert.deepEqual(take(0), []);
  assert.deepEqual(checked, [ORDERS]);
  assert.deepEqual(take(Infinity), [CART, ORDERS]);
  assert.ok(queue.isEmpty);
});
