import assert from "node:assert/strict";
import { test } from "node:test";
import {
  DEFAULT_RULES,
  type FailoverRules,
  type ProbeRules,
  type TierRule,
} from "../../../src/model/failover.ts";
import {
  type PolicyMember,
  warningsForProbe,
  warningsForRules,
  warningsForTiers,
} from "../../../src/resolve/report/policy/policy-warnings.ts";
import { nearnessOf } from "../../../src/resolve/selection/locality.ts";
import { findTier, tierText } from "../../../src/resolve/selection/tier-order.ts";
import * as fc from "../../support/fast-check.ts";
import { EAST, makeState, NORTH, resolve, WEST } from "../builders.ts";

const gold = [{ key: "grade", operator: "In", values: ["gold"] }] as const;

const tierRule: fc.Arbitrary<TierRule> = fc.oneof(
  fc.constantFrom<TierRule>(
    { kind: "ownCluster" },
    { kind: "sameZone" },
    { kind: "sameRegion" },
    { kind: "labels", selector: gold },
  ),
  fc
    .subarray([EAST, WEST, NORTH], { minLength: 1 })
    .map((clusters) => ({ kind: "clusters" as const, clusters })),
  fc.subarray(["eu", "us"], { minLength: 1 }).map((regions) => ({ kind: "regions" as const, regions })),
);

const members: fc.Arbitrary<readonly PolicyMember[]> = fc.tuple(
  ...[EAST, WEST, NORTH].map((cluster) =>
    fc.record({
      cluster: fc.constant(cluster),
      region: fc.constantFrom("", "eu", "us"),
      zone: fc.constantFrom("", "a", "b"),
      labels: fc.constantFrom({}, { grade: "gold" }),
    }),
  ),
);

for (const { name, warn } of [
  {
    name: "warningsForTiers",
    warn: (rules: FailoverRules, known: readonly PolicyMember[]) => warningsForTiers(rules, [], known, EAST),
  },
  {
    name: "warningsForRules",
    warn: (rules: FailoverRules, [own]: readonly PolicyMember[]) => warningsForRules(rules, own!),
  },
]) {
  test(`${name} reports no tier as unused that has a cluster`, async () => {
    await fc.assert(
      fc.property(fc.array(tierRule, { maxLength: 5 }), members, (tiers, known) => {
        const rules = { ...DEFAULT_RULES, tiers };
        const warnings = warn(rules, known).filter(({ reason }) => reason === "TierNeverUsed");
        for (const member of known) {
          const placed = { ...member, nearness: nearnessOf(known[0]!, member), rttBand: 0 };
          const { index = -1 } = findTier(rules, placed) ?? {};
          const rule = tiers[index];
          if (rule === undefined) continue;
          const alikeCount = tiers.filter((other) => tierText(other) === tierText(rule)).length;
          const warningCount = warnings.filter(({ message }) =>
            message.includes(`"${tierText(rule)}"`),
          ).length;
          assert.ok(warningCount < alikeCount, `${member.cluster} is in ${tierText(rule)}`);
        }
      }),
    );
  });
}

test("warningsForTiers has no warning for the default tiers", async () => {
  await fc.assert(
    fc.property(members, (known) => assert.deepEqual(warningsForTiers(DEFAULT_RULES, [], known, EAST), [])),
  );
});

test("warningsForProbe names the ports that can be probed", () => {
  const probe = (port?: string) => ({ ...(port !== undefined && { port }) }) as ProbeRules;
  const warningsFor = (port: string | undefined, ports: readonly (readonly [string, "TCP" | "UDP"])[]) => {
    const exported = ports.map(([name, protocol], at) => ({ name, protocol, port: at + 1 }));
    const imported = resolve([makeState(EAST, { ports: exported })]);
    return warningsForProbe(probe(port), [imported]).map(({ message }) => message);
  };
  assert.deepEqual(warningsFor(undefined, [["dns", "UDP"]]), ["cart has no TCP port to probe; remove probe"]);
  assert.deepEqual(
    warningsFor("dns", [
      ["dns", "UDP"],
      ["http", "TCP"],
    ]),
    [
      "cart has no TCP port called dns; write http as probe.port, or remove probe.port to probe the first port",
    ],
  );
  assert.deepEqual(warningsFor("http", [["", "TCP"]]), [
    "cart has no TCP port called http; remove probe.port to probe the first port",
  ]);
  assert.deepEqual(warningsFor("http", [["http", "TCP"]]), []);
});
