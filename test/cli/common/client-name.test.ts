import assert from "node:assert/strict";
import { test } from "node:test";
import { splitAddress } from "../../../src/cli/common/client-name.ts";

for (const [text, host, port] of [
  ["jdbc:sqlserver://db.shop:1433;user=sa;password=P@ssw0rd", "db.shop", 1433],
  ["postgres://app:a;b/c@db.shop:5432/orders", "db.shop", 5432],
  ["xds:///cart.shop:http", "cart.shop", undefined],
  // A mistyped NAMESPACE/NAME must not become the name of another service.
  ["shop:cart", "shop:cart", undefined],
] as const)
  test(`splitAddress finds the host ${host} in ${text}`, () => {
    assert.deepEqual(splitAddress(text), { host, port });
  });
