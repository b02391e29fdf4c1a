import assert from "node:assert/strict";
import { test } from "node:test";
import { checkTranslations, parseTranslateFlags } from "../../../src/cli/join/translate-flag.ts";
import { memberOf } from "../../../src/setup/members.ts";
import type { Reply } from "../common/fake-api.ts";
import { apiWith } from "../common/fake-api.ts";

const REPLIES = {
  servicecidrs: { items: [{ spec: { cidrs: ["10.43.0.0/16"] } }] },
  nodes: { items: [{ status: { addresses: [{ address: "192.168.0.7" }, { address: "node-1" }] } }] },
};
const POD_RANGES = { east: "10.42.0.0/24", west: "10.42.0.0/24", north: "10.30.0.0/24" };

/** Checks the flags for three clusters. */
function check(values: readonly string[], replies: Readonly<Record<string, Reply>> = {}): Promise<void> {
  const flags = parseTranslateFlags(values);
  const members = Array.from(flags, ([cluster, translatedRanges]) => ({
    ...memberOf({ cluster, addresses: [], trustBundle: "" }),
    spec: { translatedRanges },
  }));
  return checkTranslations(
    flags,
    Object.entries(POD_RANGES).map(([id, range]) => ({
      id,
      context: id,
      network: "",
      ranges: [range],
      members,
      api: apiWith({ ...REPLIES, ...replies }),
    })),
  );
}

test("parseTranslateFlags collects the ranges of each cluster", () => {
  const ipv4 = "east:10.42.0.0/16=10.201.0.0/16";
  assert.deepEqual(
    Object.fromEntries(parseTranslateFlags([ipv4, "west:none", "east:fd00:42::/56=fd00:101::/56", ipv4])),
    {
      east: [
        { from: "10.42.0.0/16", to: "10.201.0.0/16" },
        { from: "fd00:42::/56", to: "fd00:101::/56" },
      ],
      west: [],
    },
  );
});

test("parseTranslateFlags accepts lists with commas and spaces", () => {
  assert.deepEqual(
    parseTranslateFlags(["east: 10.1.0.0/16 = 10.2.0.0/16,10.3.0.0/16=10.4.0.0/16, west:none,"]),
    parseTranslateFlags(["east:10.1.0.0/16=10.2.0.0/16", "east:10.3.0.0/16=10.4.0.0/16", "west:none"]),
  );
});

test("parseTranslateFlags gives the real range for one with host bits", () => {
  assert.deepEqual(
    parseTranslateFlags(["east:10.32.0.0/12=10.77.0.0/12", "east:fd00::1/64=FD01::7/64"]).get("east"),
    [
      { from: "10.32.0.0/12", to: "10.64.0.0/12" },
      { from: "fd00::/64", to: "fd01::/64" },
    ],
  );
});

test("parseTranslateFlags refuses other forms, contradictions and too many ranges", () => {
  for (const value of [
    "",
    "east",
    "east:",
    "east=10.1.0.0/16",
    "10.1.0.0/16=10.2.0.0/16",
    "east:10.1.0.0/16=10.2.0.0",
  ])
    assert.throws(() => parseTranslateFlags([value]), /must be CLUSTER:FROM=TO/);
  assert.throws(
    () => parseTranslateFlags(["east:none", "east:10.1.0.0/16=10.2.0.0/16"]),
    /both a range and none/,
  );
  const many = Array.from({ length: 17 }, (_, at) => `east:10.1.${at}.0/24=10.2.${at}.0/24`);
  assert.throws(() => parseTranslateFlags(many), /more than 16 ranges/);
});

test("checkTranslations refuses a range that a cluster already uses, and names it", async () => {
  const west = "west:10.42.0.0/16=10.202.0.0/16";
  await check(["east:10.42.0.0/16=10.201.0.0/16", west]);
  await check(["east:10.42.0.0/16=242.7.0.0/16", west]);
  for (const [to, message] of [
    ["10.43.0.0/16", /For east in context "west", .* overlaps 10\.43\.0\.0\/16 of the Services of west/],
    ["192.168.0.0/16", /overlaps 192\.168\.0\.7 of the nodes of west/],
    ["10.30.0.0/16", /overlaps 10\.30\.0\.0\/24 of the pods of north/],
    ["10.202.0.0/16", /in context "north", .* to which west is translated/],
    ["169.254.0.0/16", /addresses that cannot be endpoints/],
    ["10.201.0.0/24", /the same size/],
  ] as const)
    await assert.rejects(check([`east:10.42.0.0/16=${to}`, west]), message);
});

test("checkTranslations refuses an unknown cluster", async () => {
  await assert.rejects(check(["est:none"]), /one of the cluster ids east, west, north: got "est"/);
});
