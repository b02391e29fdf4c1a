import assert from "node:assert/strict";
import { test } from "node:test";
import ipaddr from "ipaddr.js";
import { type ReservedRanges, Translations } from "../../../src/model/network/translation.ts";
import type { ServiceType } from "../../../src/model/record.ts";
import { makeEndpoint, NORTH, WEST } from "../../resolve/builders.ts";
import * as fc from "../../support/fast-check.ts";

const OWN: readonly ReservedRanges[] = [
  { owner: "this cluster's pods", ranges: ["10.42.0.0/24", "10.42.1.0/24"] },
  { owner: "this cluster's nodes", ranges: ["192.168.0.7", "fd00:7::7"] },
];

/** @param members entries such as `10.42.0.0/16=10.101.0.0/16`, by cluster id */
function translationsOf(members: Readonly<Record<string, readonly string[]>>, reserved = OWN): Translations {
  const parse = (text: string) => ({ from: text.split("=")[0]!, to: text.split("=")[1]! });
  const entries = Object.entries(members).map(([cluster, texts]) => [cluster, texts.map(parse)] as const);
  return new Translations(new Map(entries), reserved);
}

test("Translations.translate keeps the offset in the range, and leaves other addresses and members unchanged", () => {
  const translations = translationsOf({
    west: ["10.42.0.0/16=10.101.0.0/16", "10.8.16.0/20=100.64.32.0/20", "fd00:42::/56=fd00:101:0:a00::/56"],
  });
  const translate = (address: string) => translations.translate(WEST, address);
  assert.equal(translate("10.42.1.10"), "10.101.1.10");
  assert.equal(translate("10.8.31.255"), "100.64.47.255");
  assert.equal(translate("fd00:42:0:1::a"), "fd00:101:0:a01::a");
  for (const other of ["10.8.32.0", "a2a::1", "a host"]) assert.equal(translate(other), other);
  assert.equal(translations.translate(NORTH, "10.42.1.10"), "10.42.1.10");
  assert.deepEqual([translations.has(WEST), translations.has(NORTH)], [true, false]);
});

test("Translations.originalOf reverses the translation, for ranges of any size and both IP families", async () => {
  const bytes = (length: number) => fc.array(fc.nat(255), { minLength: length, maxLength: length });
  const cases = fc
    .constantFrom(4, 16)
    .chain((length) => fc.tuple(bytes(length), bytes(length), fc.integer({ min: 1, max: 8 * length })));
  await fc.assert(
    fc.property(cases, ([first, second, bits]) => {
      const [address, target] = [ipaddr.fromByteArray(first), ipaddr.fromByteArray(second)];
      fc.pre(!address.match(target, bits));
      const translations = translationsOf(
        { west: [`${address.toString()}/${bits}=${target.toString()}/${bits}`] },
        [],
      );
      const translated = translations.translate(WEST, address.toString());
      assert.ok(ipaddr.parse(translated).match(target, bits));
      assert.equal(translations.originalOf(WEST, translated), address.toString());
    }),
  );
});

for (const [entry, cause] of [
  ["10.50.0.0/16=10.101.0.0/17", "the ranges must have the same size"],
  ["10.50.0.0/16=fd00::/16", "the ranges must have the same IP family"],
  ["10.50.0.0/16=10.101.0.0", "both must be address ranges"],
  ["10.50.0.0/16=10.42.0.0/16", "10.42.0.0/16 overlaps 10.42.0.0/24 of this cluster's pods"],
  ["10.50.0.0/25=10.42.1.128/25", "10.42.1.128/25 overlaps 10.42.1.0/24 of this cluster's pods"],
  ["10.50.0.0/16=192.168.0.0/16", "192.168.0.0/16 overlaps 192.168.0.7 of this cluster's nodes"],
  ["10.50.0.0/16=10.50.0.0/16", "10.50.0.0/16 overlaps 10.50.0.0/16, which is translated itself"],
  ["10.50.0.0/16=10.60.0.0/16", "10.60.0.0/16 overlaps 10.60.0.0/16, which is translated itself"],
] as const)
  test(`Translations refuses ${entry} and its addresses, and keeps the member's other entry`, () => {
    const translations = translationsOf({ west: [entry, "10.60.0.0/16=10.160.0.0/16"] });
    const [problem = "", ...more] = translations.problemsOf(WEST);
    assert.ok(problem.includes(`is refused: ${cause}`), problem);
    assert.deepEqual(more, []);
    assert.ok(translations.whyUnreachable(WEST, { address: "10.50.0.1" })?.includes(cause));
    assert.equal(translations.translate(WEST, "10.60.0.1"), "10.160.0.1");
  });

test("Translations refuses both entries whose targets overlap, in any order, and no third", () => {
  const members = Object.entries({
    west: ["10.42.0.0/16=10.101.0.0/16"],
    north: ["10.42.0.0/24=10.101.7.0/24"],
    south: ["10.42.0.0/16=10.102.0.0/16"],
    // An entry that is refused for another cause takes no range away.
    wrong: ["10.42.0.0/24=10.102.0.0/16"],
  });
  for (const ordered of [members, members.toReversed()]) {
    const translations = translationsOf(Object.fromEntries(ordered));
    assert.match(
      translations.problemsOf(WEST).join(),
      /overlaps 10\.101\.7\.0\/24, to which north is translated/,
    );
    assert.deepEqual([translations.has(WEST), translations.has(NORTH)], [false, false]);
    assert.deepEqual(translations.problemsOf("south"), []);
  }
});

test("Translations refuses two entries for the same addresses", () => {
  const translations = translationsOf({ west: ["10.50.0.0/16=10.101.0.0/16", "10.50.1.0/24=10.102.0.0/24"] });
  assert.equal(translations.problemsOf(WEST).length, 2);
  assert.equal(translations.has(WEST), false);
});

test("Translations.translateEndpoint keeps the name that a pod of a headless service has in other clusters", () => {
  const translations = translationsOf({ west: ["10.42.0.0/16=10.101.0.0/16"] });
  const hostnameOf = (type: ServiceType, fields = {}) =>
    translations.translateEndpoint(WEST, makeEndpoint("10.42.1.5", fields), type).hostname;
  assert.equal(hostnameOf("Headless"), "10-42-1-5");
  assert.equal(hostnameOf("Headless", { hostname: "db-0" }), "db-0");
  assert.equal(hostnameOf("ClusterSetIP"), undefined);
});

test("Translations.replaces is true only for an address that gets another one, which can be reached", () => {
  const [first, second] = ["10.8.0.0/16=10.101.0.0/16", "10.9.0.0/16=10.102.0.0/16"];
  const former = translationsOf({ west: [first, second] });
  const listReplaced = (members: Parameters<typeof translationsOf>[0]) =>
    ["10.101.0.1", "10.102.0.1", "10.8.0.9", "10.7.0.1"].filter((address) =>
      translationsOf(members).replaces(former, WEST, address),
    );
  assert.deepEqual(listReplaced({ west: [first, "10.9.0.0/16=10.103.0.0/16"] }), ["10.102.0.1"]);
  assert.deepEqual(listReplaced({ west: [first] }), ["10.102.0.1"]);
  assert.deepEqual(listReplaced({ west: [first, "10.9.0.0/16=10.42.0.0/16"] }), [], "the entry is refused");
  assert.deepEqual(listReplaced({ west: [first, second], north: ["10.8.0.0/16=10.104.0.0/16"] }), []);
});
