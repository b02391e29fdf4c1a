import assert from "node:assert/strict";
import { test } from "node:test";
import { readDefaultRules } from "../../src/model/read-failover.ts";
import { writeRules } from "../../src/model/write-failover.ts";

const NO_DEFAULTS = {
  tiers: [
    { type: "SameZone" },
    { type: "Clusters", clusters: ["east"] },
    { type: "Regions", regions: ["eu"] },
    {
      type: "Labels",
      selector: { matchLabels: { a: "b" }, matchExpressions: [{ key: "c", operator: "Exists" }] },
    },
  ],
  after: "Nothing",
  mode: "ActivePassive",
  minReady: 3,
  overprovisioningPercent: 113,
  panicPercent: 29,
  weights: [{ cluster: "east", weight: 7 }],
  reserve: { from: "AllTiers", clusters: ["east"] },
  hold: { initialSeconds: 1, maxSeconds: 2, returnSeconds: 3 },
  onIsolation: "Freeze",
  dns: { headless: "Nearest", srv: "Tiered", topology: "Zone" },
  probe: {
    port: "http",
    intervalSeconds: 9,
    timeoutSeconds: 8,
    sample: 7,
    failures: 6,
    successes: 5,
    maxLeftOutPercent: 57,
  },
};

test("writeRules gives a valid spec with the same rules", () => {
  const probes = [
    { type: "HTTP", path: "/up" },
    { type: "GRPC", service: "shop.Cart" },
  ];
  for (const spec of [{}, NO_DEFAULTS, ...probes.map((probe) => ({ probe }))]) {
    const { value, problems } = readDefaultRules(spec);
    assert.deepEqual(problems, []);
    assert.deepEqual(readDefaultRules(JSON.parse(JSON.stringify(writeRules(value)))), { value, problems });
  }
});
