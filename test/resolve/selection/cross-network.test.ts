import assert from "node:assert/strict";
import { test } from "node:test";
import type { ExternalAddresses, ServiceExportState } from "../../../src/model/record.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain/explain-text.ts";
import { withReachableEndpoints } from "../../../src/resolve/selection/cross-network.ts";
import { toEndpoints } from "../../daemon/resolver/return-fixture.ts";
import { EAST, makeContext, makeEndpoint, makeFacts, makeState, resolve, WEST, wishes } from "../builders.ts";

const BALANCER: ExternalAddresses = {
  kind: "LoadBalancer",
  addresses: [{ family: "IPv4", address: "192.0.2.1" }],
  ports: [{ name: "http", protocol: "TCP", port: 80 }],
};
const NODES: ExternalAddresses = {
  kind: "NodePort",
  addresses: [
    { family: "IPv4", address: "192.0.2.11" },
    { family: "IPv4", address: "192.0.2.12" },
  ],
  ports: [{ name: "http", protocol: "TCP", port: 30_080 }],
};
const HERE = { network: "a" };
const THERE = { network: "b" };
const FACTS = [makeFacts(EAST, HERE), makeFacts(WEST, THERE)];

function west(externalAddresses?: ExternalAddresses, ready = [true]): ServiceExportState {
  const pods = ready.map((isReady, at) =>
    makeEndpoint(`10.2.0.${at + 1}`, { ready: isReady, serving: isReady }),
  );
  return makeState(WEST, externalAddresses && { externalAddresses }, pods);
}

for (const [here, there] of [
  ["a", "a"],
  ["", "b"],
  ["a", ""],
] as const) {
  test(`withReachableEndpoints keeps pods from network "${here}" to "${there}"`, () => {
    const state = west(BALANCER);
    assert.equal(withReachableEndpoints(state, { network: here }, { network: there }), state);
  });
}

test("withReachableEndpoints replaces pods in another network by external addresses", () => {
  const { endpoints, backingPods } = withReachableEndpoints(west(NODES, [true, false, true]), HERE, THERE);
  const reported = endpoints.map(({ address, ready, ports }) => `${address}:${ports[0]?.port} ${ready}`);
  assert.deepEqual(reported, ["192.0.2.11:30080 true", "192.0.2.12:30080 true"]);
  assert.deepEqual(backingPods, { ready: 2, total: 3 });
});

test("withReachableEndpoints reports external addresses as ready while a pod is ready", () => {
  const [external] = withReachableEndpoints(west(BALANCER, [false, false]), HERE, THERE).endpoints;
  assert.deepEqual([external?.ready, external?.serving], [false, false]);
  assert.deepEqual(
    withReachableEndpoints(west(BALANCER, []), HERE, THERE).endpoints,
    [],
    "no pods, nothing to reach",
  );
});

test("withReachableEndpoints removes a family without external address", () => {
  const ipFamilies = ["IPv4", "IPv6"] as const;
  for (const pods of [[], [makeEndpoint("10.2.0.1"), makeEndpoint("fd02::1")]]) {
    const state = makeState(WEST, { ipFamilies, externalAddresses: NODES }, pods);
    assert.deepEqual(withReachableEndpoints(state, HERE, THERE).record.ipFamilies, ["IPv4"]);
  }
});

test("withReachableEndpoints does not change a state that it has converted", () => {
  const once = withReachableEndpoints(west(BALANCER, [true, false]), HERE, THERE);
  assert.equal(withReachableEndpoints(once, HERE, THERE), once);
});

test("resolveService reports a service that is only in other networks", () => {
  const seen = withReachableEndpoints(west(), HERE, THERE);
  const { clusters, problem } = resolve([seen], { facts: FACTS });
  assert.equal(clusters[0]?.endpoints.length, 0);
  assert.match(
    clusters[0]?.refused?.example ?? "",
    /^10\.2\.0\.1: .* neither a load balancer nor node ports$/,
  );
  assert.match(problem?.message ?? "", /"a", and west in another; .* its load balancer or node ports/);
  const headless = withReachableEndpoints(
    { ...seen, ...makeState(WEST, { type: "Headless" }, west().endpoints) },
    HERE,
    THERE,
  );
  assert.match(
    resolve([headless], { facts: FACTS }).problem?.message ?? "",
    /headless Service is only reached/,
  );
  const beside = [makeState(EAST, {}, [makeEndpoint("10.1.0.1")]), seen];
  assert.equal(resolve(beside, { facts: FACTS }).problem, undefined, "others have endpoints");
});

test("planSlices writes external addresses with their own ports", () => {
  const states = [
    makeState(EAST, {}, [makeEndpoint("10.1.0.1")]),
    withReachableEndpoints(west(NODES), HERE, THERE),
  ];
  const plans = planSlices(resolve(states, { facts: FACTS }), makeContext());
  const reported = plans.map(({ cluster, ports, endpoints }) => [cluster, ports[0]?.port, endpoints.length]);
  assert.deepEqual(reported, [
    [EAST, 8080, 1],
    [WEST, 30_080, 2],
  ]);
});

test("explain counts the pods behind external addresses", () => {
  const imported = resolve([withReachableEndpoints(west(BALANCER, [true, false]), HERE, THERE)], {
    facts: FACTS,
  });
  assert.match(
    explanationText(explain(imported)),
    /through the load balancer .* 1 of 2 pods behind are ready/,
  );
});

test("assignRoles counts the pods behind external addresses", () => {
  const own = makeState(EAST, {}, [makeEndpoint("10.1.0.1")]);
  const rules = { minReady: 3, mode: "activePassive" } as const;
  const activeWith = (pods: number) => {
    const there = withReachableEndpoints(
      west(
        BALANCER,
        Array.from({ length: pods }, () => true),
      ),
      HERE,
      THERE,
    );
    const { failover } = resolve([own, there], { facts: FACTS, failover: wishes({ rules }) });
    const active = failover?.routes[0]?.active;
    return active?.kind === "tier" ? active.index : undefined;
  };
  assert.equal(activeWith(2), 0, "no tier reaches minReady, so the nearest is used");
  assert.notEqual(activeWith(3), 0);
});

for (const [pods, conditions, ready, total] of [
  ["rtf", "ready serving", 1, 2],
  ["tf", "serving terminating", 0, 1],
  ["f", "", 0, 1],
  ["rn", "ready serving", 1, 2],
  ["nnf", "ready serving isNodeDown", 2, 3],
] as const) {
  test(`withReachableEndpoints makes a load balancer "${conditions}" for the pods ${pods}`, () => {
    const state = makeState(WEST, { externalAddresses: BALANCER }, toEndpoints(pods, 2));
    const { endpoints, backingPods } = withReachableEndpoints(state, HERE, THERE);
    const names = ["ready", "serving", "terminating", "isNodeDown"] as const;
    assert.equal(names.filter((name) => endpoints[0]![name]).join(" "), conditions);
    assert.deepEqual(backingPods, { ready, total });
  });
}

test("withReachableEndpoints neither adds nor refuses an address for an export without pods", () => {
  for (const state of [west(BALANCER, []), west(undefined, [])])
    assert.deepEqual(withReachableEndpoints(state, HERE, THERE), state);
});

test("withReachableEndpoints says why the pods of another network cannot be used", () => {
  for (const [type, cause] of [
    ["Headless", "a headless Service has no other addresses than its pods'"],
    ["ClusterSetIP", "its Service has neither a load balancer nor node ports"],
  ] as const) {
    const { refused } = withReachableEndpoints(makeState(WEST, { type }, toEndpoints("rf", 2)), HERE, THERE);
    assert.deepEqual(refused, {
      count: 2,
      example: `10.2.0.1: it is in network "b" and this cluster in "a", and ${cause}`,
    });
  }
});
