import assert from "node:assert/strict";
import { BlockList } from "node:net";
import { test } from "node:test";
import { type Address, parseAddress } from "../../../src/model/network/address.ts";
import { AddressRanges, isAddressRange } from "../../../src/model/network/ranges.ts";
import * as fc from "../../support/fast-check.ts";

function address(text: string): Address {
  return parseAddress(text) ?? assert.fail(`${text} is no address`);
}

for (const { range, inside, outside } of [
  { range: "10.20.0.0/16", inside: ["10.20.0.0", "10.20.255.255"], outside: ["10.21.0.0", "fd00::1"] },
  { range: "10.20.1.2/32", inside: ["10.20.1.2"], outside: ["10.20.1.3"] },
  { range: "200.0.0.0/5", inside: ["207.1.1.1"], outside: ["208.0.0.0", "192.0.0.1"] },
  { range: "0.0.0.0/0", inside: ["1.2.3.4", "255.1.1.1"], outside: ["fd00::1"] },
  { range: "fd00:20::/20", inside: ["fd00:fff::1", "fd00::"], outside: ["fd00:1000::1", "10.0.0.1"] },
  { range: "fd00:20::1/128", inside: ["fd00:20::1"], outside: ["fd00:20::2"] },
  { range: "::/0", inside: ["fd00::1"], outside: ["10.0.0.1"] },
]) {
  test(`AddressRanges.has returns true only for addresses in ${range}`, () => {
    const ranges = new AddressRanges(["192.0.2.0/24", range]);
    for (const text of inside) assert.ok(ranges.has(address(text)), text);
    for (const text of outside) assert.ok(!ranges.has(address(text)), text);
  });
}

for (const text of [
  "10.0.0.0",
  "10.0.0.0/33",
  "10.0/8",
  "010.0.0.0/8",
  "fd00::/129",
  "x/8",
  "10.0.0.0/8/8",
  "",
]) {
  test(`isAddressRange refuses "${text}", and AddressRanges ignores it`, () => {
    assert.ok(!isAddressRange(text));
    assert.ok(!new AddressRanges([text]).has(address("10.0.0.0")));
  });
}

test("AddressRanges.has agrees with the BlockList of Node.js", async () => {
  const families = [
    { addresses: fc.ipV4(), maxBits: 32, family: "ipv4" },
    { addresses: fc.ipV6(), maxBits: 128, family: "ipv6" },
  ] as const;
  for (const { addresses, maxBits, family } of families) {
    const near = fc.tuple(addresses, addresses, fc.integer({ min: 0, max: maxBits }));
    await fc.assert(
      fc.property(near, ([network, other, bits]) => {
        const list = new BlockList();
        list.addSubnet(network, bits, family);
        const ranges = new AddressRanges([`${network}/${bits}`]);
        for (const text of [network, other]) {
          assert.equal(ranges.has(address(text)), list.check(text, family), `${text} in ${network}/${bits}`);
        }
      }),
    );
  }
});
