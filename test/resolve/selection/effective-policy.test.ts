import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverPolicy } from "../../../src/model/failover.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { findEffectivePolicy, NO_POLICY } from "../../../src/resolve/selection/effective-policy.ts";
import { CART } from "../builders.ts";

const NAMED = { kind: "import", service: CART } as const;
const INPUT = {
  service: CART,
  policies: [],
  labels: { team: "a" },
  trafficDistribution: undefined,
  fallback: undefined,
};
const selecting = (team: string) =>
  ({ kind: "selector", selector: [{ key: "team", operator: "In", values: [team] }] }) as const;

function policy(
  name: string,
  createdAtMs: number,
  target: FailoverPolicy["target"],
  namespace = "shop",
): FailoverPolicy {
  return { namespace, name, createdAtMs, target, rules: DEFAULT_RULES };
}

test("findEffectivePolicy prefers a policy that names the service, then the older one, then the first by name", () => {
  const policies = [
    policy("labels", 1, selecting("a")),
    policy("a", 3, NAMED),
    policy("c", 2, NAMED),
    policy("b", 2, NAMED),
  ];
  for (const order of [policies, policies.toReversed()])
    assert.deepEqual(findEffectivePolicy({ ...INPUT, policies: order }), {
      source: { kind: "policy", name: "b" },
      rules: DEFAULT_RULES,
      createdAtMs: 2,
      passedOver: [
        { name: "c", because: "older" },
        { name: "a", because: "older" },
        { name: "labels", because: "named" },
      ],
    });
});

test("findEffectivePolicy ignores policies for another service, other labels or another namespace", () => {
  const policies = [
    policy("a", 0, { ...NAMED, service: parseServiceName("shop/pay") }),
    policy("b", 0, selecting("b")),
    policy("c", 0, selecting("a"), "bank"),
  ];
  const { source, passedOver } = findEffectivePolicy({ ...INPUT, policies });
  assert.deepEqual([source, passedOver], [{ kind: "members" }, []]);
});

test("findEffectivePolicy uses the default policy unless the Service has a trafficDistribution", () => {
  const input = { ...INPUT, fallback: DEFAULT_RULES };
  assert.deepEqual(findEffectivePolicy(input), {
    source: { kind: "default" },
    rules: DEFAULT_RULES,
    passedOver: [],
  });
  assert.equal(findEffectivePolicy({ ...input, trafficDistribution: "PreferClose" }), NO_POLICY);
});
