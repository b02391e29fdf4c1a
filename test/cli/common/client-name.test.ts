import assert from "node:assert/strict";
import { test } from "node:test";
import { splitAddress } from "../../../src/cli/common/client-name.ts";

for (const [text, host, port] of [
  ["jdbc:sqlserver://db.shop:1433;user=sa;password=P@ssw0rd", "db.shop", 1433],
  ["postgres://app:a;b/c@db.shop:5432/orders", "db.shop", 5432],
  ["xds:///cart.shop:http", "cart.shop", undefined],
  ["db.shop:6379,password=P@ss.word", "db.shop", 6379],
  ["password=P@ss.word host=db.shop port=5432", "db.shop", 5432],
  ["User Id=sa;Server=db.shop;Password=a/b", "db.shop", undefined],
  ["db.shop:PORT,password=P@ss.word", "db.shop", undefined],
  ["postgres://app:P@ssw0rd#1@db.shop/orders", "db.shop", undefined],
  ["postgres://app:secret@db/orders?user=app@example.org", "db", undefined],
  ["cart.shop,db.shop", "cart.shop,db.shop", undefined],
  // A mistyped NAMESPACE/NAME must not become the name of another service.
  ["shop:cart", "shop:cart", undefined],
] as const)
  test(`splitAddress finds the host ${host} in ${text}`, () => {
    assert.deepEqual(splitAddress(text), { host, port });
  });
