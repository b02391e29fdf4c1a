import assert from "node:assert/strict";
import { test } from "node:test";
import type { JsonObject } from "../../../src/text/json.ts";
import { CART, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { CRDS, World } from "../world.ts";

const ENTRIES = "serviceentries.networking.istio.io";
const INJECTED = { "istio-injection": "enabled" };
const REVISION = { "istio.io/rev": "stable" };
const IN_WEST = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);

async function isReported(world: World, labels: JsonObject): Promise<boolean> {
  world.api.put("namespaces", { metadata: { name: "mesh", labels } });
  await world.settle();
  return world.kubernetes.reports.warnings().some(({ reason }) => reason === "SidecarsWithoutServiceEntries");
}

test("SidecarsWithoutServiceEntries follows the labels of Namespaces", async () => {
  await using world = await World.begun();
  world.setExport(IN_WEST);
  for (const [labels, expected] of [
    [INJECTED, true],
    [{}, false],
    [REVISION, true],
    [{ ...REVISION, "istio-injection": "disabled" }, false],
    [{ ...REVISION, "istio-injection": "true" }, false],
    [{ ...REVISION, "istio-injection": "" }, false],
    [{ ...REVISION, "istio.io/dataplane-mode": "ambient" }, true],
    [{ ...INJECTED, "istio.io/dataplane-mode": "ambient" }, true],
  ] as const)
    assert.equal(await isReported(world, labels), expected, JSON.stringify(labels));
});

test("SidecarsWithoutServiceEntries needs an import that a ServiceEntry would help", async () => {
  await using world = await World.begun();
  assert.equal(await isReported(world, INJECTED), false);
  world.setExport(makeState(WEST, { type: "Headless" }, IN_WEST.endpoints));
  assert.equal(await isReported(world, INJECTED), false);
  const ports = [{ ...HTTP, protocol: "UDP" }] as const;
  world.setExport(makeState(WEST, { ports }, [makeEndpoint("10.2.0.1", { ports })]));
  assert.equal(await isReported(world, INJECTED), false);
  world.setExport(IN_WEST);
  assert.equal(await isReported(world, INJECTED), true);
});

test("SidecarsWithoutServiceEntries ends only when ServiceEntries can be written", async () => {
  await using world = World.create();
  world.options = { serviceEntryZone: "clusterset.local" };
  await world.opened();
  world.begin();
  world.setExport(IN_WEST);
  assert.equal(await isReported(world, INJECTED), true);
  world.api.put(CRDS, { metadata: { name: ENTRIES } });
  await world.settle(600_000);
  assert.equal(await isReported(world, INJECTED), false);
});

test("importFacts reports that sidecars may stay while the ServiceEntry cannot be written", async () => {
  await using world = World.create();
  world.options = { serviceEntryZone: "clusterset.local" };
  world.api.put(CRDS, { metadata: { name: ENTRIES } });
  await world.opened();
  world.begin();
  world.setExport(IN_WEST);
  const mayStay = () => world.kubernetes.reports.importFacts(world.table.get(CART)!).sidecarsMayStay;
  await world.settle();
  assert.equal(mayStay(), undefined);
  world.api.put(ENTRIES, {
    metadata: { namespace: "shop", name: "own" },
    spec: { hosts: ["cart.shop.svc.clusterset.local"] },
  });
  await world.settle();
  assert.equal(mayStay(), true);
});
