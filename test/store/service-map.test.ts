import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../src/model/names.ts";
import { ServiceMap } from "../../src/store/service-map.ts";

test("ServiceMap.keysIn lists each remaining service of exactly one namespace once", () => {
  const map = new ServiceMap<number>();
  for (const [at, name] of ["shop/cart", "shop/web", "shops/cart", "shop/cart", "bank/web"].entries())
    map.set(parseServiceName(name), at);
  for (const name of ["shop/web", "bank/web", "shops/absent"]) map.delete(parseServiceName(name));
  assert.deepEqual(
    ["shop", "shops", "bank"].map((namespace) => map.keysIn(namespace)),
    [["shop/cart"], ["shops/cart"], []],
  );
  assert.deepEqual([...map.values()], [3, 2]);
});
