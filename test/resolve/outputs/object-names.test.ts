import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../src/model/names.ts";
import { derivedServiceName, sliceNamePrefix } from "../../../src/resolve/outputs/object-names.ts";
import { CART, EAST, WEST } from "../builders.ts";

const DERIVED = [
  { service: "demo/serve", name: "derived-ovtkn0laet" },
  { service: "my-ns/my-svc", name: "derived-a2v4k9sqn6" },
  { service: "default/hello", name: "derived-k5cuvo1ge4" },
  { service: "test/myservice", name: "derived-ugeabue9o3" },
];

for (const { service, name } of DERIVED) {
  test(`derivedServiceName of ${service} is the same as in the reference controller`, () => {
    assert.equal(derivedServiceName(parseServiceName(service)), name);
  });
}

test("sliceNamePrefix is constant, and different for each service, cluster and family", () => {
  const prefixes = [
    sliceNamePrefix(CART, EAST, "IPv4"),
    sliceNamePrefix(CART, EAST, "IPv6"),
    sliceNamePrefix(CART, WEST, "IPv4"),
    sliceNamePrefix(parseServiceName("shop/db"), EAST, "IPv4"),
  ];
  assert.equal(new Set(prefixes).size, prefixes.length);
  assert.equal(prefixes[0], "causeway-4sto1b26un-");
});
