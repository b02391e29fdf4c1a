import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items } from "../../../src/text/json.ts";
import { CART, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { addressesOf, conditionOf, IMPORTS, World } from "../world.ts";
import { KEY, WEST_CART, WEST_HEADLESS } from "./importing.ts";

function declaring(type: string): Promise<World> {
  const metadata = { namespace: "shop", name: "cart", labels: { tier: "web" } };
  return World.begun((api) => api.put(IMPORTS, { metadata, spec: { type, ports: [{ port: 1 }] } }));
}

for (const type of ["ClusterSetIP", "Headless"])
  for (const exported of [WEST_CART, WEST_HEADLESS])
    test(`a ${exported.record.type} export works beside a declared ${type} import, also after a restart without contact`, async () => {
      await using world = await declaring(type);
      const declared = world.import;
      world.setExport(exported);
      await world.settle();
      assert.equal(world.controllers.imports.errors.messageOf(CART), undefined);
      assert.deepEqual(world.kubernetes.labelsOf(CART), { tier: "web" }, "policies can select it");
      await world.restart();
      assert.partialDeepStrictEqual(world.table.get(CART), {
        type: exported.record.type,
        ports: exported.record.ports,
      });
      assert.deepEqual(
        addressesOf(world.slices()),
        exported.endpoints.map(({ address }) => address),
      );
      world.syncCluster(WEST, []);
      await world.settle(70_000);
      assert.deepEqual([world.import, world.derived, world.slices()], [declared, undefined, []]);
    });

test("a declared import owns the headless slices, which are restored after its deletion", async () => {
  await using world = await declaring("Headless");
  const assertOwned = () => {
    const owners = world.slices().flatMap(({ metadata }) => items(fields(metadata).ownerReferences));
    assert.deepEqual(
      owners.map((owner) => fields(owner).uid),
      [fields(world.import?.metadata).uid],
    );
  };
  world.setExport(WEST_HEADLESS);
  await world.settle();
  assertOwned();
  world.api.remove(IMPORTS, KEY);
  await world.settle();
  assertOwned();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("a declared import keeps an IP family that a new exporter lacks", async () => {
  await using world = await declaring("ClusterSetIP");
  world.api.families = ["IPv4", "IPv6"];
  const endpoints = [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")];
  world.setExport(makeState(WEST, { ipFamilies: ["IPv4", "IPv6"], exportedAtMs: 1 }, endpoints));
  await world.settle();
  world.setExport(makeState(NORTH, { ipFamilies: ["IPv4"] }, [makeEndpoint("10.3.0.1")]));
  await world.settle();
  assert.deepEqual(world.table.get(CART)?.ipFamilies, ["IPv4", "IPv6"]);
});
