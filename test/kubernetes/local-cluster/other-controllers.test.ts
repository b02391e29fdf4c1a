import assert from "node:assert/strict";
import { test } from "node:test";
import {
  SERVICE_NAME_LABEL,
  SLICE_MANAGED_BY_LABEL,
  SOURCE_SERVICE_LABEL,
} from "../../../src/model/well-known-labels.ts";
import type { StringMap } from "../../../src/text/json.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { EXPORTS, IMPORTS, SLICES, World } from "../world.ts";

const DISPATCH = "endpointslice-dispatch-controller.karmada.io";

function putSlice(world: World, name: string, labels: StringMap, address = "10.9.0.1"): void {
  world.api.put(SLICES, {
    metadata: { namespace: "shop", name, labels: { [SERVICE_NAME_LABEL]: "cart", ...labels } },
    addressType: "IPv4",
    ports: [{ ...HTTP }],
    endpoints: [{ addresses: [address] }],
  });
}

test("OtherControllers reports each controller once, until its objects are gone", async () => {
  await using world = await World.begun();
  const lighthouse = "lighthouse-agent.submariner.io";
  putSlice(world, "west-cart", { [SLICE_MANAGED_BY_LABEL]: DISPATCH });
  putSlice(world, "north-cart", { [SLICE_MANAGED_BY_LABEL]: DISPATCH });
  putSlice(world, "imported-west-cart", { [SERVICE_NAME_LABEL]: "derived-cart" });
  putSlice(world, "cart-west", { [SLICE_MANAGED_BY_LABEL]: lighthouse, [SOURCE_SERVICE_LABEL]: "cart" });
  world.api.put(IMPORTS, { metadata: { namespace: "shop", name: "cart" } });
  world.api.put(IMPORTS, { metadata: { namespace: "shop", name: "db" }, spec: { ips: ["192.0.2.1"] } });
  await world.settle();
  const warnings = world.kubernetes.reports.warnings();
  assert.deepEqual(
    warnings.map(({ object }) => object),
    [
      DISPATCH,
      "endpointslice-controller.karmada.io",
      lighthouse,
      "declared ServiceImports",
      "ServiceImports",
    ],
  );
  assert.match(warnings[0]!.message, /EndpointSlice shop\/west-cart and 1 more.*disable Karmada's/);
  assert.deepEqual(world.api.writes, []);
  for (const kind of [SLICES, IMPORTS]) for (const key of world.api.keys(kind)) world.api.remove(kind, key);
  await world.settle();
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
});

test("OtherControllers ignores objects of Causeway, of Kubernetes and of users", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  putSlice(world, "imported-by-hand", {});
  putSlice(world, "cart-1", {
    [SLICE_MANAGED_BY_LABEL]: "endpointslice-controller.k8s.io",
    [SOURCE_SERVICE_LABEL]: "cart",
    "karmada.io/managed": "true",
  });
  await world.settle();
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
});

test("OtherControllers reports at most 10 controllers", async () => {
  await using world = await World.begun();
  for (let at = 0; at < 12; at += 1)
    putSlice(world, `cart-${at}`, { [SLICE_MANAGED_BY_LABEL]: `c${at}`, [SOURCE_SERVICE_LABEL]: "cart" });
  await world.settle();
  assert.equal(world.kubernetes.reports.warnings().length, 10);
});

test("ownerOf keeps endpoints that Karmada copied from other clusters out of an export", async () => {
  await using world = await World.begun();
  const metadata = { namespace: "shop", name: "cart" };
  world.api.put("services", { metadata, spec: { ports: [{ ...HTTP }] } });
  world.api.put(EXPORTS, { metadata });
  putSlice(world, "cart-1", {}, "10.1.0.1");
  putSlice(world, "west-cart", { [SLICE_MANAGED_BY_LABEL]: DISPATCH }, "10.2.0.1");
  await world.settle();
  const exported = world.states.get(EAST)?.get(CART);
  assert.deepEqual(
    exported?.endpoints.map(({ address }) => address),
    ["10.1.0.1"],
  );
});
