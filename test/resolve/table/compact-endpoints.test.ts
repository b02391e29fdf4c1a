import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import { haveSameEndpoints, Packer } from "../../../src/resolve/table/compact-endpoints.ts";
import { isSameService, shareEndpoints } from "../../../src/resolve/table/compare-services.ts";
import * as fc from "../../support/fast-check.ts";
import { clusterFacts, exportStates, makeEndpoint, makeState, resolve, WEST } from "../builders.ts";

const nodeZones = ["eu-a", "eu-b"];

test("Packer.pack returns an equal service", async () => {
  const packer = new Packer();
  await fc.assert(
    fc.property(exportStates, clusterFacts, (states, facts) => {
      const imported = resolve(states, { facts });
      const packed = packer.pack(imported);
      assert.deepEqual(packed, imported);
      assert.deepEqual(packed, imported, "a second time");
      assert.deepEqual(planSlices({ ...packed, nodeZones }), planSlices({ ...imported, nodeZones }));
      assert.ok(isSameService(packed, imported));
      assert.ok(isSameService(packed, packer.pack(resolve(states, { facts }))));
    }),
  );
});

test("Packer.pack reuses only what is unchanged in the previous service", async () => {
  const packer = new Packer();
  const places = { zone: fc.constantFrom("eu-a", "eu-b"), node: fc.constantFrom("n1", "n2") };
  const conditions = { ready: fc.boolean(), serving: fc.boolean(), terminating: fc.boolean() };
  const differing = fc.array(fc.record({ ...conditions, ...places }, { requiredKeys: [] }), { minLength: 1 });
  await fc.assert(
    fc.property(exportStates, differing, clusterFacts, (states, changed, facts) => {
      const later = states.map((state) => ({
        ...state,
        endpoints: state.endpoints.map((each, at) => ({ ...each, ...changed[at % changed.length] })),
      }));
      const kept = packer.pack(resolve(states, { facts }));
      const imported = resolve(later, { facts });
      assert.deepEqual(packer.pack(imported, kept), imported);
    }),
    { numRuns: 500 },
  );
});

const pods = Array.from({ length: 15 }, (_, at) =>
  makeEndpoint(`10.2.0.${at + 1}`, { zone: at % 2 === 0 ? "eu-a" : "eu-b" }),
);
const packOf = (packer: Packer, endpoints = pods): ImportedService =>
  packer.pack(resolve([makeState(WEST, {}, endpoints)]));

test("haveSameEndpoints compares packed clusters without creating endpoints", () => {
  const packer = new Packer();
  const [one, other] = [packOf(packer), packOf(packer)].map(({ clusters }) => clusters[0]!);
  assert.notEqual(one!.endpoints[0], one!.endpoints[0], "made anew");
  assert.ok(haveSameEndpoints(one!, other!));
  assert.ok(!haveSameEndpoints(one!, packOf(packer, pods.slice(1)).clusters[0]!));
  const drained = [makeEndpoint("10.2.0.1", { zone: "eu-a", ready: false }), ...pods.slice(1)];
  assert.ok(!haveSameEndpoints(one!, packOf(packer, drained).clusters[0]!));
});

test("Packer.pack distinguishes absent zones and nodes from unusual names", () => {
  const named = [{}, { zone: "undefined" }, { node: "undefined" }, { zone: "a b" }, { zone: "a", node: "b" }];
  const imported = resolve([
    makeState(
      WEST,
      {},
      named.map((names, at) => makeEndpoint(`10.2.0.${at + 1}`, names)),
    ),
  ]);
  assert.deepEqual(new Packer().pack(imported), imported);
});

test("shareEndpoints keeps endpoints packed", () => {
  const packer = new Packer();
  const known = packOf(packer);
  const newer = packer.pack(resolve([{ ...makeState(WEST, {}, pods), version: { epoch: 1n, seq: 2n } }]));
  const shared = shareEndpoints(newer, known);
  assert.deepEqual(shared, newer);
  assert.notEqual(shared.clusters[0]!.endpoints[0], shared.clusters[0]!.endpoints[0]);
});
