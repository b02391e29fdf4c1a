import assert from "node:assert/strict";
import { test } from "node:test";
import { hashName, LOWER, labelStarts, parseZones, wireName } from "../../../src/dns/message/name.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import * as fc from "../../support/fast-check.ts";
import { name } from "../wire.ts";

const label = fc.stringMatching(/^[a-z0-9]([-a-z0-9]{0,20}[a-z0-9])?$/);

test("wireName encodes a name in lower case", async () => {
  await fc.assert(
    fc.property(fc.array(label, { maxLength: 6 }), (labels) => {
      const text = labels.join(".");
      assert.deepEqual(Buffer.from(wireName(text.toUpperCase())!), name(text));
    }),
  );
});

for (const [why, text] of [
  ["an empty label", "a..b"],
  ["a dot at the end", "a."],
  ["a label of 64 bytes", `${"x".repeat(64)}.local`],
  ["256 bytes in all", [63, 63, 63, 62].map((size) => "x".repeat(size)).join(".")],
  ["a character that is not ASCII", "bücher.local"],
] as const) {
  test(`wireName rejects ${why}`, () => assert.equal(wireName(text), undefined));
}

test("wireName accepts 255 bytes", () => {
  assert.equal(wireName([63, 63, 63, 61].map((size) => "x".repeat(size)).join("."))?.length, 255);
});

test("LOWER converts only A to Z (RFC 4343)", () => {
  for (let byte = 0; byte < 256; byte += 1) {
    const isUpper = byte >= 0x41 && byte <= 0x5a;
    assert.equal(LOWER[byte], isUpper ? byte + 0x20 : byte);
  }
});

test("labelStarts returns the offset of each label", () => {
  assert.deepEqual(labelStarts(wireName("ab.c.def")!), [0, 3, 5]);
  assert.deepEqual(labelStarts(wireName("")!), []);
});

test("hashName depends on its seed", () => {
  const wire = wireName("cart.shop.svc.clusterset.local")!;
  assert.notEqual(hashName(wire, 1), hashName(wire, 2));
});

test("hashName distributes names that differ in one character", () => {
  const buckets = new Set<number>();
  for (let i = 0; i < 1_000; i += 1) buckets.add(hashName(wireName(`svc-${i}.team.svc.local`)!, 7) & 0xffff);
  // With a random distribution, 1000 names in 65536 buckets have about 8 collisions.
  assert.ok(buckets.size > 970, `${buckets.size} buckets`);
});

test("parseZones returns the longest zone first", () => {
  const zones = parseZones(["ClusterSet.local.", "eu.clusterset.local"]);
  assert.deepEqual(
    zones.map(({ text }) => text),
    ["eu.clusterset.local", "clusterset.local"],
  );
});

for (const [why, zones] of [
  ["the root", ["."]],
  ["an empty label", ["a..b"]],
] as const) {
  test(`parseZones rejects ${why}`, () => {
    assert.throws(
      () => parseZones(zones),
      (error) => error instanceof DaemonError && error.code === "CONFIG_INVALID",
    );
  });
}
