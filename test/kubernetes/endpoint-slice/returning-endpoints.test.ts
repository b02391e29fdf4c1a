import assert from "node:assert/strict";
import { test } from "node:test";
import { Pauses } from "../../../src/kubernetes/endpoint-slice/endpoint-moves.ts";
import { ReturningEndpoints } from "../../../src/kubernetes/endpoint-slice/returning-endpoints.ts";
import { traitsOf } from "../../../src/model/data-plane.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { CART, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { OldCiliumBackends } from "../cilium.ts";
import { addressesOf, CRDS, DERIVED, World } from "../world.ts";
import { IGNORED, planOf, sliceOf } from "./slices.ts";

const [WEST_POD, NORTH_POD] = ["10.2.0.1:8080/TCP", "10.3.0.1:8080/TCP"];

/** @param schema version of Cilium's CRDs */
async function observed(schema = "1.30.8") {
  const world = await World.begun((api) => {
    const labels = { "io.cilium.k8s.crd.schema.version": schema };
    api.put(CRDS, { metadata: { name: "ciliumnodes.cilium.io", labels } });
  });
  const closed = new AbortController();
  const cilium = new OldCiliumBackends(world.api, DERIVED.slice(5), closed.signal);
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  world.setExport(makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]));
  await world.settle(5_000);
  return {
    world,
    cilium,
    async [Symbol.asyncDispose]() {
      closed.abort();
      await world[Symbol.asyncDispose]();
    },
  };
}

test("Cilium 1.17 uses the endpoints of an unreachable cluster again when it recovers", async () => {
  await using scene = await observed();
  const { world, cilium } = scene;
  assert.deepEqual(cilium.used, [WEST_POD, NORTH_POD]);
  world.setPeerState(WEST, "unreachable");
  await world.settle(5_000);
  assert.deepEqual(cilium.used, [NORTH_POD]);
  world.setPeerState(WEST, "connected");
  await world.settle(5_000);
  assert.deepEqual(cilium.used, [WEST_POD, NORTH_POD]);
  world.setPeerState(NORTH, "unreachable");
  await world.settle(5_000);
  assert.deepEqual(cilium.used, [WEST_POD]);
});

test("an endpoint that is ready again is written at once if there is no other", async () => {
  await using scene = await observed();
  const { world, cilium } = scene;
  world.setPeerState(WEST, "unreachable");
  await world.settle(5_000);
  world.setPeerState(WEST, "connected");
  world.removeExport(NORTH, CART);
  await world.settle(300);
  assert.deepEqual(cilium.used, [WEST_POD]);
});

test("with Cilium 1.18 or later, an endpoint that is ready again stays in its slice", async () => {
  await using scene = await observed("1.31.11");
  const { world } = scene;
  world.setPeerState(WEST, "unreachable");
  await world.settle(5_000);
  world.setPeerState(WEST, "connected");
  for (let step = 0; step < 20; step += 1) {
    await world.settle(100);
    assert.deepEqual(addressesOf(world.slicesFrom(WEST)), ["10.2.0.1"]);
  }
});

/** West is this cluster, and north is demoted. */
function returningOn(ciliumMinor = 17) {
  const clock = new VirtualClock();
  const traits = traitsOf({ name: "cilium", basis: "recognised" }, { ciliumMinor });
  const returning = new ReturningEndpoints({ traits }, new Pauses(clock, { add: () => {} }));
  const { endpoints } = planOf("a p ready1 ready2 down3");
  const imported = {
    service: CART,
    clusters: [
      { cluster: NORTH, eligibility: {} },
      { cluster: WEST, own: true, endpoints },
    ],
  } as unknown as ImportedService;
  return { clock, returning, imported };
}

test("ReturningEndpoints leaves endpoints out until a second after the last one has gone, and keeps the others in use", async () => {
  const { clock, returning, imported } = returningOn();
  for (const [ms, written, planned, expected] of [
    [0, "reserve1 ready2 ready3 reserve4", "ready1 reserve2 down3 reserve4", "ready2 down3 reserve4"],
    [500, "ready2", "ready1 idle2", "ready2"],
    [500, "ready2 reserve4", "ready1 idle2 ready4", "ready2"],
    [500, "ready2", "ready1 idle2 idle4", "ready2 idle4"],
    [999, "ready2", "ready1 idle2", "ready2"],
    [1, "ready2", "ready1 idle2", "ready1 idle2"],
  ] as const) {
    await clock.advance(ms);
    const other = planOf("b q ready5");
    assert.deepEqual(
      returning.leaveOut(imported, [planOf(`a p ${planned}`), other], [sliceOf(`a p ${written}`)]),
      [planOf(`a p ${expected}`), other],
    );
    assert.equal(returning.isReturning(imported, []), planned !== expected);
  }
});

test("ReturningEndpoints leaves nothing out if a port would have no endpoint in use, or Cilium has no such backend", () => {
  for (const [written, planned, cluster] of [
    [sliceOf("a pq reserve1"), planOf("a pq ready1 down3"), WEST],
    [sliceOf("a p reserve1"), planOf("a p ready1"), NORTH],
    [sliceOf("a q reserve1"), planOf("a p ready1"), WEST],
    [sliceOf("a p reserve1", IGNORED), planOf("a p ready1"), WEST],
    [sliceOf("a p reserve1"), planOf("a p ready1", IGNORED), WEST],
  ] as const) {
    const { returning, imported } = returningOn();
    const plans = [planned, planOf("b p ready2", { cluster })];
    assert.equal(returning.leaveOut(imported, plans, [written, sliceOf("b p ready2")]), plans);
    assert.equal(returning.isReturning(imported, []), false);
  }
});

test("ReturningEndpoints.isReturning finds a ready local pod that Cilium 1.17 has as terminating", () => {
  const { returning, imported } = returningOn();
  const slices = [sliceOf("a p ready1 reserve3"), sliceOf("b p reserve1", IGNORED), sliceOf("c p reserve2")];
  assert.equal(returning.isReturning(imported, slices), true);
  assert.equal(returning.isReturning(imported, slices.slice(0, 2)), false);
  assert.equal(returning.isReturning({ ...imported, clusters: [] }, slices), false);
  assert.equal(returningOn(18).returning.isReturning(imported, slices), false);
});

test("ReturningEndpoints leaves out an endpoint that was terminating on only one of its ports", () => {
  const { returning, imported } = returningOn();
  const written = [sliceOf("a pq ready2"), sliceOf("b p reserve1")];
  assert.deepEqual(returning.leaveOut(imported, [planOf("a pq ready1 ready2")], written), [
    planOf("a pq ready2"),
  ]);
});
