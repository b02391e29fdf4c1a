import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { findFailedInUse } from "../../../src/resolve/report/failed-in-use.ts";
import { atDefaultPort, EAST, HTTP, makeEndpoint, makeState, resolve, WEST, wishes } from "../builders.ts";

const WEST_PODS = ["10.2.0.1", "10.2.0.2", "10.2.0.3", "10.2.0.4"];

/** West's weight lets the name list one of its pods. A failed probe may leave out none of them. */
function withFailedPod(address: string, srv: FailoverRules["dns"]["srv"], port = HTTP): ImportedService {
  const ports = [{ ...port, port: 8080 }];
  const record = { type: "Headless", ports } as const;
  const states = [
    makeState(EAST, record, [makeEndpoint("10.1.0.1", { ports })]),
    makeState(
      WEST,
      record,
      WEST_PODS.map((each) => makeEndpoint(each, { ports })),
    ),
  ];
  const rules: Partial<FailoverRules> = {
    tiers: [{ kind: "clusters", clusters: [EAST, WEST] }],
    weights: [
      { cluster: EAST, weight: 100 },
      { cluster: WEST, weight: 25 },
    ],
    dns: { headless: "nearest", srv },
    probe: { kind: "TCP", maxLeftOutRatio: 0 } as NonNullable<FailoverRules["probe"]>,
  };
  const unresponsiveEndpoints = () => atDefaultPort([address]);
  return resolve(states, { failover: wishes({ rules, unresponsiveEndpoints }) });
}

function listedInWest({ clusters }: ImportedService): readonly string[] {
  const { endpoints } = clusters.find(({ cluster }) => cluster === WEST)!;
  return endpoints.flatMap(({ endpoint, listed }) => (listed ? endpoint.address : []));
}

for (const [what, srv, port] of [
  ["equal SRV records", "equal", HTTP],
  ["tiered SRV records, but no named port", "tiered", { ...HTTP, name: "" }],
] as const)
  test(`with ${what}, a failed pod is a problem only if the headless name lists it`, () => {
    for (const address of WEST_PODS) {
      const imported = withFailedPod(address, srv, port);
      const [listed, ...others] = listedInWest(imported);
      assert.deepEqual(others, []);
      const problem = findFailedInUse(imported);
      if (listed === address) assert.match(problem!.message, /1 of 1 endpoints in use in west/);
      else assert.equal(problem, undefined);
    }
  });

test("status and explain agree that a failed pod with only an SRV record gets traffic", () => {
  for (const address of WEST_PODS) {
    const imported = withFailedPod(address, "tiered");
    assert.match(findFailedInUse(imported)!.message, /1 of 4 endpoints in use in west/);
    const { decision, because } = explain(imported)
      .clusters.flatMap(({ endpoints }) => endpoints)
      .find((each) => each.address === address)!;
    assert.equal(decision, "chosen");
    assert.equal(because.endsWith("only SRV records name it"), !listedInWest(imported).includes(address));
  }
});
