import assert from "node:assert/strict";
import { test } from "node:test";
import { AddressRanges } from "../../../src/model/network/ranges.ts";
import { isInZone, reverseZonesOf } from "../../../src/model/network/reverse-zones.ts";
import * as fc from "../../support/fast-check.ts";

const FAMILIES = [
  {
    bits: 32,
    labelBits: 8,
    radix: 10,
    suffix: "in-addr.arpa",
    toText: (labels: string[]) => labels.join("."),
  },
  {
    bits: 128,
    labelBits: 4,
    radix: 16,
    suffix: "ip6.arpa",
    toText: (labels: string[]) => labels.join("").match(/.{4}/g)!.join(":"),
  },
];

for (const { bits, labelBits, radix, suffix, toText } of FAMILIES)
  test(`reverseZonesOf covers exactly the addresses of a range in ${suffix}, for every prefix length`, async () => {
    const labelsOf = (value: bigint) =>
      Array.from({ length: bits / labelBits }, (_, at) =>
        BigInt.asUintN(labelBits, value >> BigInt(bits - labelBits * (at + 1))).toString(radix),
      );
    const values = fc.bigInt(0n, 2n ** BigInt(bits) - 1n);
    await fc.assert(
      fc.property(values, fc.nat(bits), fc.nat(bits - 1), (base, prefix, flippedBit) => {
        const range = `${toText(labelsOf(base))}/${prefix}`;
        const labels = labelsOf(base ^ (1n << BigInt(flippedBit)));
        const name = [...labels.toReversed(), suffix].join(".");
        assert.equal(
          reverseZonesOf([range]).some((zone) => isInZone(name, zone)),
          new AddressRanges([range]).has({ address: toText(labels) }),
        );
      }),
      { numRuns: 1_000 },
    );
  });

test("reverseZonesOf lists no zone twice, and none that another one contains", () => {
  assert.deepEqual(reverseZonesOf(["10.1.2.0/23", "10.1.0.0/16", "10.1.0.0/16"]), ["1.10.in-addr.arpa"]);
});
