import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import { fields, isSameJson } from "../../../src/text/json.ts";
import { CART, EAST, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import * as fc from "../../support/fast-check.ts";
import { backendsIn, backendsOf, CiliumBackends, serviceOf } from "../cilium.ts";
import { status } from "../memory-api.ts";
import {
  annotationsOf,
  CRDS,
  crd,
  DERIVED,
  labelsOf,
  POLICIES,
  SLICES,
  selectedPods,
  World,
} from "../world.ts";

const MOVED = "causeway.dev/moved";
/**
 * Cilium collects events for 500 ms, and processes them as one batch. With 0, each event is processed separately. Cilium does the
 * same with two events if a batch ends between them.
 */
const BATCHES_MS = [0, 500] as const;

function stateOf(cluster: ClusterId, first: number, count: number) {
  const endpoints = Array.from({ length: count }, (_, at) =>
    makeEndpoint(`10.2.${(first + at) >> 8}.${(first + at) & 255}`),
  );
  return makeState(cluster, {}, endpoints);
}

/** Starts a cluster whose nodes run Cilium. */
async function observed(prepare?: Parameters<typeof World.begun>[0]) {
  const world = await World.begun(prepare);
  const closed = new AbortController();
  const nodes = BATCHES_MS.map(
    (batchMs) => new CiliumBackends(world.api, world.clock, batchMs, closed.signal),
  );
  return {
    world,
    /** Checks that the nodes have exactly the endpoints in the slices as backends. */
    check(message: string): void {
      const expected = backendsIn(world.api, DERIVED.slice(5));
      for (const node of nodes)
        assert.deepEqual([...node.backendsOf(DERIVED.slice(5))].sort(), [...expected].sort(), message);
    },
    async [Symbol.asyncDispose]() {
      closed.abort();
      await world[Symbol.asyncDispose]();
    },
  };
}

test("Cilium 1.18 keeps the endpoints of a slice that is split or joined again", async () => {
  await using scene = await observed();
  const { world } = scene;
  for (const count of [100, 101, 250, 40, 0, 300]) {
    world.setExport(stateOf(WEST, 1, count));
    await world.settle(5_000);
    scene.check(`${count} endpoints`);
    assert.ok(world.slices().every((slice) => !(MOVED in annotationsOf(slice))));
  }
});

/** Delays each response by 30 ms, and the watch events by another 20 ms. */
function answerSlowly({ api, clock }: World): void {
  api.fault = () => clock.sleep(30).then(() => undefined);
  api.watchDelay = () => clock.sleep(20);
}

test("Cilium 1.18 keeps the endpoints of slices that are joined while the cache lacks their last write", async () => {
  await using scene = await observed();
  const { world } = scene;
  world.setExport(stateOf(WEST, 1, 250));
  await world.settle(5_000);
  answerSlowly(world);
  for (const count of [150, 99]) {
    world.setExport(stateOf(WEST, 1, count));
    await world.settle(90);
  }
  await world.settle(5_000);
  scene.check("99 endpoints");
});

test("Cilium 1.18 keeps an endpoint that two clusters export when one of them withdraws it", async () => {
  await using scene = await observed();
  const { world } = scene;
  world.setExport(stateOf(WEST, 1, 2));
  world.setExport(stateOf(NORTH, 1, 3));
  await world.settle(5_000);
  world.setExport(stateOf(NORTH, 2, 2));
  await world.settle(5_000);
  scene.check("one endpoint less");
  world.removeExport(NORTH, CART);
  await world.settle(5_000);
  scene.check("no export");
});

test("Cilium 1.18 keeps this cluster's own pods when the derived Service gets a selector and loses it", async () => {
  await using scene = await observed((api) => {
    api.put(CRDS, crd(POLICIES));
    const ports = [{ name: "http", protocol: "TCP", port: 80, targetPort: 8080 }];
    api.put("services", {
      metadata: { namespace: "shop", name: "cart" },
      spec: { selector: { app: "cart" }, ports },
    });
    api.put(SLICES, selectedPods("cart", ["10.2.0.1", "10.2.0.2"]));
  });
  const { world } = scene;
  world.setExport(stateOf(EAST, 1, 2));
  world.setExport(stateOf(WEST, 11, 1));
  await settleWithBuiltIn(world);
  world.api.put(POLICIES, {
    metadata: { namespace: "shop", name: "cart" },
    spec: { targetRef: { name: "cart" } },
  });
  await settleWithBuiltIn(world);
  assert.deepEqual(
    world.slicesFrom(EAST).map((slice) => serviceOf(labelsOf(slice))),
    [""],
  );
  scene.check("with a selector");
  world.api.remove(POLICIES, "shop/cart");
  await settleWithBuiltIn(world);
  assert.deepEqual(
    world.slicesFrom(EAST).map((slice) => serviceOf(labelsOf(slice))),
    [DERIVED.slice(5)],
  );
  scene.check("without a selector");
});

/** Advances the clock, and writes the slice of two pods as Kubernetes does for a Service with a selector. */
async function settleWithBuiltIn(world: World): Promise<void> {
  const name = DERIVED.slice("shop/".length);
  for (let step = 0; step < 60; step += 1) {
    await world.settle(100);
    if (fields(world.derived?.spec).selector === undefined) continue;
    const slice = selectedPods(name, ["10.2.0.1", "10.2.0.2"], labelsOf(world.derived));
    const isWritten = isSameJson(labelsOf(world.api.get(SLICES, `${DERIVED}-ipv4`)), labelsOf(slice));
    if (!isWritten) world.api.put(SLICES, slice);
  }
}

test("a new leader completes the endpoint moves that the previous leader began", async () => {
  await using scene = await observed();
  const { world } = scene;
  world.setExport(stateOf(WEST, 1, 100));
  await world.settle(5_000);
  world.api.fault = ({ verb, body }) =>
    verb === "update" && annotationsOf(body)[MOVED] === "left"
      ? status(503, "Busy", "too much to do")
      : undefined;
  world.setExport(stateOf(WEST, 1, 101));
  await world.settle(200);
  assert.equal(world.slices().length, 2);
  await world.stop();
  world.api.fault = () => undefined;
  await world.opened();
  world.begin();
  await world.settle(5_000);
  scene.check("after the restart");
});

test("a full slice keeps its endpoints while the API server refuses the slice that gets half of them", async () => {
  await using scene = await observed();
  const { world } = scene;
  world.setExport(stateOf(WEST, 1, 100));
  await world.settle(5_000);
  world.api.fault = ({ verb }) => (verb === "create" ? status(503, "Busy", "too much to do") : undefined);
  world.setExport(stateOf(WEST, 2, 101));
  await world.settle(10_000);
  const [slice] = world.slices();
  assert.ok(backendsOf(slice ?? {}).size >= 99, "endpoints that are still exported");
  assert.ok(!backendsOf(slice ?? {}).has("10.2.0.1:8080/TCP"), "an endpoint that was withdrawn");
  world.api.fault = () => undefined;
  await world.settle(60_000);
  assert.equal(world.slices().length, 2);
  scene.check("once it is split");
});

const changes = fc.array(
  fc.record({
    cluster: fc.constantFrom(WEST, NORTH),
    first: fc.nat({ max: 150 }),
    count: fc.oneof(fc.nat({ max: 3 }), fc.nat({ max: 260 })),
    waitMs: fc.constantFrom(0, 50, 300, 700, 1_500),
    isRestarted: fc.boolean(),
  }),
  { minLength: 1, maxLength: 12 },
);

test("Cilium 1.18 has every endpoint that is in a slice, after any changes", async () => {
  await fc.assert(
    fc.property(changes, fc.boolean(), async (all, isSlow) => {
      await using scene = await observed();
      const { world } = scene;
      if (isSlow) answerSlowly(world);
      for (const { cluster, first, count, waitMs, isRestarted } of all) {
        world.setExport(stateOf(cluster, first, count));
        await world.settle(waitMs);
        if (isRestarted && waitMs === 50) await world.restart();
      }
      await world.settle(10_000);
      scene.check("in the end");
      const writes = world.api.writes.length;
      await world.restart();
      await world.settle(5_000);
      assert.equal(world.api.writes.length, writes, "a restart writes nothing");
    }),
    { numRuns: 15 },
  );
});

test("an exported endpoint is always in a slice, whatever else changes", async () => {
  const counts = fc.array(
    fc.tuple(fc.constantFrom(WEST, NORTH), fc.nat({ max: 260 }), fc.nat({ max: 400 })),
    {
      minLength: 2,
      maxLength: 8,
    },
  );
  await fc.assert(
    fc.property(counts, async (all) => {
      await using scene = await observed();
      const { world } = scene;
      world.setExport(stateOf(WEST, 1, 60));
      await world.settle(5_000);
      answerSlowly(world);
      const steady = backendsIn(world.api, DERIVED.slice(5));
      assert.equal(steady.size, 60);
      const missing: string[] = [];
      const { fault } = world.api;
      world.api.fault = (request) => {
        missing.push(...steady.difference(backendsIn(world.api, DERIVED.slice(5))));
        return fault(request);
      };
      for (const [cluster, more, waitMs] of all) {
        world.setExport(stateOf(cluster, 1, 60 + more));
        await world.settle(waitMs);
      }
      await world.settle(5_000);
      assert.deepEqual(missing, []);
    }),
    { numRuns: 10 },
  );
});
