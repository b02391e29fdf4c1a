import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../src/model/failover.ts";
import type { ClusterId } from "../../src/model/names.ts";
import type { OutsideName } from "../../src/model/outside.ts";
import type { Endpoint, ServiceExportState, ServiceRecord } from "../../src/model/record.ts";
import { OUTSIDE_ANNOTATION } from "../../src/model/well-known-labels.ts";
import { importProblems } from "../../src/problems/service-problems.ts";
import { type OutsideRules, resolveOutside } from "../../src/resolve/outside.ts";
import { resolveService } from "../../src/resolve/resolve.ts";
import { withReachableEndpoints } from "../../src/resolve/selection/cross-network.ts";
import { ImportGrants } from "../../src/trust/import-grants.ts";
import * as fc from "../support/fast-check.ts";
import {
  clusterFacts,
  cutOff,
  EAST,
  exportStates,
  HTTP,
  MINUTE_MS,
  makeEndpoint,
  makeFacts,
  makeInput,
  makeState,
  NORTH,
  type Setting,
  silentFor,
  WEST,
  wishes,
} from "./builders.ts";

const RULES: OutsideRules = {
  zone: "global.test",
  isNamespaceServed: () => true,
  whyRefused: () => undefined,
};
const EAST_LB = "192.0.2.1";
const WEST_LB = "192.0.2.2";
const EAST_FIRST: Partial<FailoverRules> = { mode: "activePassive" };
const DRAINED = { kind: "draining", reason: "", by: "itself" } as const;

function optIn(value: string | undefined): Pick<ServiceRecord, "annotations"> {
  return { annotations: value === undefined ? [] : [[OUTSIDE_ANNOTATION, value]] };
}

/** An export with a load balancer and two pods. */
function exported(
  cluster: ClusterId,
  value: string | undefined,
  record: Partial<ServiceRecord> = {},
  pod: Partial<Endpoint> = {},
): ServiceExportState {
  const number = [EAST, WEST, NORTH].indexOf(cluster) + 1;
  const addresses = [{ family: "IPv4", address: `192.0.2.${number}` } as const];
  const externalAddresses = { kind: "LoadBalancer", addresses, ports: [HTTP] } as const;
  const pods = [1, 2].map((host) => makeEndpoint(`10.${number}.0.${host}`, pod));
  return makeState(cluster, { ...optIn(value), externalAddresses, ...record }, pods);
}

const BOTH = [exported(EAST, "LoadBalancer"), exported(WEST, "LoadBalancer")];

function outside(
  states: readonly ServiceExportState[],
  setting: Setting = {},
  rules: Partial<OutsideRules> = {},
): OutsideName | undefined {
  const input = makeInput(states, setting);
  const reachable = states.map((state) =>
    withReachableEndpoints(state, input.self, input.factsOf(state.cluster)),
  );
  return resolveOutside({ ...input, states: reachable }, states, { ...RULES, ...rules })?.outside;
}

function addressesOf(name: OutsideName | undefined): readonly string[] | undefined {
  return name?.clusters.flatMap(({ addresses }) => addresses).sort();
}

function clusterOf(name: OutsideName | undefined, id: ClusterId) {
  return name?.clusters.find(({ cluster }) => cluster === id) ?? assert.fail(`${id} is missing`);
}

test("resolveOutside gives no name without a known value of the annotation", () => {
  assert.equal(outside([exported(EAST, undefined), exported(WEST, "NodePort")]), undefined);
});

test("resolveOutside lists the load balancers or the pods, as each export asks", () => {
  const name = outside([exported(EAST, "Pods"), exported(WEST, "LoadBalancer")]);
  assert.equal(name?.name, "cart.shop.global.test");
  assert.deepEqual(addressesOf(name), ["10.1.0.1", "10.1.0.2", WEST_LB]);
});

test("resolveOutside lists the load balancer of a translated cluster, but not its pods", () => {
  const rules = { isTranslated: (cluster: ClusterId) => cluster === WEST };
  const name = outside([exported(EAST, "Pods"), exported(WEST, "Pods")], {}, rules);
  assert.deepEqual(addressesOf(name), ["10.1.0.1", "10.1.0.2"]);
  assert.match(clusterOf(name, WEST).because, /translated pods; use the value LoadBalancer/);
  assert.deepEqual(addressesOf(outside(BOTH, {}, rules)), [EAST_LB, WEST_LB]);
});

test("resolveOutside leaves out external addresses with other ports, because an address record has no port", () => {
  const addresses = [{ family: "IPv4", address: WEST_LB } as const];
  const externalAddresses = { kind: "LoadBalancer", addresses, ports: [{ ...HTTP, port: 8_080 }] } as const;
  const name = outside([BOTH[0]!, exported(WEST, "LoadBalancer", { externalAddresses })]);
  assert.deepEqual(addressesOf(name), [EAST_LB]);
  assert.match(clusterOf(name, WEST).because, /other ports/);
});

test("resolveOutside lets the policy choose among the clusters that opted in", () => {
  const failover = wishes({ rules: EAST_FIRST });
  assert.deepEqual(addressesOf(outside(BOTH, { failover })), [EAST_LB]);
  const name = outside([exported(EAST, undefined), exported(WEST, "LoadBalancer")], { failover });
  assert.deepEqual(addressesOf(name), [WEST_LB]);
  assert.match(clusterOf(name, EAST).because, /lacks the annotation/);
});

test("resolveOutside never lists an address of a cluster that has not opted in, or that is not ready", async () => {
  const values = fc.array(fc.constantFrom(undefined, "Pods", "LoadBalancer"), { minLength: 4, maxLength: 4 });
  await fc.assert(
    fc.property(exportStates, clusterFacts, values, fc.boolean(), (plain, facts, value, hasPolicy) => {
      const states = plain.map((state, at) => ({
        ...state,
        record: { ...state.record, ...optIn(value[at]) },
      }));
      const name = outside(states, { facts, failover: wishes(hasPolicy ? { rules: {} } : {}) });
      const offered = states.flatMap(({ endpoints }, at) =>
        value[at] === "Pods" ? endpoints.filter(({ ready }) => ready) : [],
      );
      for (const address of addressesOf(name) ?? [])
        assert.ok(
          offered.some((each) => each.address === address),
          address,
        );
    }),
  );
});

test("resolveOutside ignores the opt-in of a cluster that is revoked, or whose export is not admitted", () => {
  const states = [exported(EAST, undefined), exported(WEST, "Pods")];
  assert.equal(outside(states, { facts: [makeFacts(WEST, { verdict: "revoked" })] }), undefined);
  assert.deepEqual(addressesOf(resolveOutside(makeInput(BOTH.slice(0, 1)), BOTH, RULES)?.outside), [EAST_LB]);
});

test("resolveOutside finds a policy by the labels of the oldest export, even if that has not opted in", () => {
  const named = wishes({
    rules: { mode: "activePassive", tiers: [], weights: [{ cluster: WEST, weight: 0 }] },
  });
  const target = {
    kind: "selector",
    selector: [{ key: "team", operator: "In", values: ["a"] }],
  } as const;
  const failover = { ...named, policies: [{ ...named.policies[0]!, target }] };
  const oldest = exported(EAST, undefined, { exportedAtMs: 1, labels: [["team", "a"]] });
  assert.deepEqual(
    addressesOf(
      outside([oldest, exported(WEST, "LoadBalancer"), exported(NORTH, "LoadBalancer")], { failover }),
    ),
    ["192.0.2.3"],
  );
});

for (const type of ["ClusterSetIP", "Headless"] as const) {
  test(`resolveOutside leaves out an unreachable or drained cluster, unless no other is left (${type})`, () => {
    const states = [exported(EAST, "Pods", { type }), exported(WEST, "Pods", { type })];
    for (const facts of [[silentFor(WEST, MINUTE_MS)], [makeFacts(WEST, { restriction: DRAINED })]]) {
      assert.deepEqual(addressesOf(outside(states, { facts })), ["10.1.0.1", "10.1.0.2"]);
      assert.deepEqual(addressesOf(outside(states.slice(1), { facts })), ["10.2.0.1", "10.2.0.2"]);
    }
  });
}

test("resolveOutside keeps the only load balancer of a long silent cluster, although a cluster without the opt-in is healthy", () => {
  const name = outside([exported(EAST, undefined), exported(WEST, "LoadBalancer")], {
    facts: [silentFor(WEST, 60 * MINUTE_MS)],
  });
  assert.deepEqual(addressesOf(name), [WEST_LB]);
  assert.equal(name?.stale, true);
});

for (const [mode, clients] of [
  ["activePassive", "only outside clients"],
  ["spill", "all clients"],
] as const) {
  test(`importProblems has one LastResort if Freeze keeps ${clients} on a silent cluster`, () => {
    const states = [exported(EAST, undefined), exported(WEST, "LoadBalancer")];
    const west = silentFor(WEST, MINUTE_MS);
    const tiers = [{ kind: "clusters", clusters: mode === "spill" ? [EAST, WEST] : [EAST] }] as const;
    const failover = wishes({
      rules: { mode, tiers, onIsolation: "freeze" },
      totalOutage: cutOff(WEST),
    });
    const setting = { facts: [west], failover };
    const imported = { ...resolveService(makeInput(states, setting))!, outside: outside(states, setting)! };
    const problems = importProblems({ imported });
    assert.deepEqual(
      problems.map(({ code }) => code),
      ["LastResort"],
    );
    assert.match(problems[0]!.message, /onIsolation: Freeze: west/);
  });
}

test("importProblems reports Freeze for outside clients although pods use another last resort", () => {
  const states = [exported(EAST, undefined), exported(WEST, "LoadBalancer")];
  const west = { ...silentFor(WEST, MINUTE_MS), restriction: DRAINED };
  const failover = wishes({ rules: { onIsolation: "freeze" }, totalOutage: cutOff(WEST) });
  const setting = { facts: [west, makeFacts(EAST, { restriction: DRAINED })], failover };
  const imported = { ...resolveService(makeInput(states, setting))!, outside: outside(states, setting)! };
  const problems = importProblems({ imported });
  assert.equal(problems.length, 1);
  assert.match(problems[0]!.message, /east.*\. Connections to \S+ may fail.*Freeze: west/);
});

test("resolveOutside leaves out a drained cluster that alone has one of the ports", () => {
  const ports = [HTTP, { name: "admin", protocol: "TCP", port: 81 } as const];
  const states = [exported(EAST, "Pods"), exported(WEST, "Pods", { ports }, { ports })];
  assert.deepEqual(addressesOf(outside(states, { facts: [makeFacts(WEST, { restriction: DRAINED })] })), [
    "10.1.0.1",
    "10.1.0.2",
  ]);
});

test("resolveOutside has no IPv6 address of the passive cluster while the active one serves, and says why", () => {
  const addresses = [
    { family: "IPv4", address: WEST_LB },
    { family: "IPv6", address: "2001:db8::2" },
  ] as const;
  const west = exported(WEST, "LoadBalancer", {
    externalAddresses: { kind: "LoadBalancer", addresses, ports: [HTTP] },
  });
  const setting = { failover: wishes({ rules: EAST_FIRST }) };
  const name = outside([exported(EAST, "LoadBalancer"), west], setting);
  assert.deepEqual(addressesOf(name), [EAST_LB]);
  assert.match(
    clusterOf(name, WEST).because,
    /^the policy prefers other clusters; the name has no IPv6 address/,
  );
  for (const failure of [{ ready: false }, { isNodeDown: true }] as const)
    assert.deepEqual(addressesOf(outside([exported(EAST, "LoadBalancer", {}, failure), west], setting)), [
      WEST_LB,
      "2001:db8::2",
    ]);
  assert.deepEqual(
    addressesOf(outside([exported(EAST, "LoadBalancer"), west], { facts: [silentFor(WEST, MINUTE_MS)] })),
    [EAST_LB],
  );
});

test("resolveOutside leaves out a cluster that lacks a port while one with all ports serves", () => {
  const ports = [HTTP, { name: "https", protocol: "TCP", port: 443 } as const];
  const externalAddresses = {
    kind: "LoadBalancer",
    addresses: [{ family: "IPv4", address: WEST_LB }],
    ports,
  } as const;
  const states = [
    exported(EAST, "LoadBalancer"),
    exported(WEST, "LoadBalancer", { ports, externalAddresses }, { ports }),
  ];
  const passive = outside(states, { failover: wishes({ rules: EAST_FIRST }) });
  assert.deepEqual(
    addressesOf(passive),
    [EAST_LB],
    "a port of the passive cluster does not override the policy",
  );
  const more = [...ports, { ...HTTP, name: "metrics", port: 9090 }];
  states.push(exported(NORTH, "Pods", { ports: more }, { ports: more, ready: false }));
  for (const failover of [
    wishes(),
    wishes({ rules: { tiers: [{ kind: "clusters", clusters: [EAST, WEST] }] } }),
  ]) {
    const name = outside(states, { failover });
    assert.deepEqual(addressesOf(name), [WEST_LB]);
    assert.match(clusterOf(name, EAST).because, /^it lacks a port/);
    assert.deepEqual(addressesOf(outside(states, { failover, facts: [silentFor(WEST, MINUTE_MS)] })), [
      EAST_LB,
    ]);
  }
});

test("resolveOutside leaves out a load balancer without a ready pod", () => {
  const name = outside([exported(EAST, "LoadBalancer", {}, { ready: false, serving: false })]);
  assert.deepEqual(addressesOf(name), []);
  assert.equal(clusterOf(name, EAST).because, "it has 0 of 2 endpoints ready");
});

test("resolveOutside leaves out addresses whose nodes are down, says so, and keeps the last ones", () => {
  for (const value of ["LoadBalancer", "Pods"]) {
    const down = exported(WEST, value, {}, { isNodeDown: true });
    const name = outside([BOTH[0]!, down]);
    assert.deepEqual([addressesOf(name), name?.stale], [[EAST_LB], false]);
    assert.equal(clusterOf(name, WEST).because, "the nodes of its ready pods are down");
    const last = outside([exported(EAST, undefined), down]);
    assert.deepEqual(addressesOf(last), value === "Pods" ? ["10.2.0.1", "10.2.0.2"] : [WEST_LB]);
    assert.equal(last?.stale, true);
    assert.match(clusterOf(last, WEST).because, /, although the nodes of its ready pods are down$/);
  }
});

test("resolveOutside does not give half of the answers to a cluster with 5 % of the weight", () => {
  const weights = [
    { cluster: EAST, weight: 95 },
    { cluster: WEST, weight: 5 },
  ];
  const failover = wishes({ rules: { tiers: [{ kind: "clusters", clusters: [EAST, WEST] }], weights } });
  assert.deepEqual(addressesOf(outside(BOTH, { failover })), [EAST_LB]);
});

test("resolveOutside ignores internalTrafficPolicy, and a missing namespace", () => {
  const states = [EAST, WEST].map((cluster) =>
    exported(cluster, "LoadBalancer", { internalTrafficPolicy: "Local" }),
  );
  const facts = [makeFacts(EAST, { restriction: DRAINED })];
  assert.deepEqual(addressesOf(outside(states, { facts, namespaceExists: false, clusterIps: [] })), [
    WEST_LB,
  ]);
});

test("resolveOutside refuses node ports, pods in another network and addresses that are not granted", () => {
  const nodePorts = { ...BOTH[1]!.record.externalAddresses!, kind: "NodePort" } as const;
  const facts = [makeFacts(EAST, { network: "a" }), makeFacts(WEST, { network: "b" })];
  const cases = [
    [
      outside([BOTH[0]!, exported(WEST, "LoadBalancer", { externalAddresses: nodePorts })]),
      /no load balancer/,
    ],
    [outside([BOTH[0]!, exported(WEST, "Pods")], { facts }), /another network/],
    [outside(BOTH, {}, { whyRefused: () => "not granted" }), /192.0.2.2 is refused: not granted/],
  ] as const;
  for (const [name, reason] of cases) {
    assert.deepEqual(addressesOf(name), [EAST_LB]);
    assert.match(clusterOf(name, WEST).refused ?? "", reason);
  }
  assert.deepEqual(addressesOf(outside(BOTH, { facts })), [EAST_LB, WEST_LB]);
});

test("resolveOutside publishes no node and no ClusterIP that a tenant of this cluster exports as a pod", () => {
  const owners: Record<string, string> = { "10.1.0.1": "pods", "10.96.0.7": "Services", [EAST_LB]: "nodes" };
  const grants = new ImportGrants({
    self: EAST,
    ownNamespace: "causeway-system",
    configured: [{ clusters: ["*"], addresses: ["10.2.0.0/16"] }],
    memberGrantsOf: () => undefined,
    localOwnerOf: ({ address }) => owners[address],
    refused: () => {},
    defaultMaxServices: () => 10,
    isImported: () => true,
    namespaceExists: () => true,
  });
  const rules = { whyRefused: grants.whyRefused.bind(grants) };
  const endpoints = Object.keys(owners).map((address) => makeEndpoint(address));
  const name = outside([{ ...exported(EAST, "Pods"), endpoints }], {}, rules);
  assert.deepEqual(addressesOf(name), ["10.1.0.1"]);
  assert.match(clusterOf(name, EAST).refused ?? "", /10.96.0.7 is refused: .* own Services/);
  assert.deepEqual(addressesOf(outside([exported(EAST, "LoadBalancer")], {}, rules)), [EAST_LB]);
});

test("resolveOutside lists no address in a namespace that is not served", () => {
  const name = outside(BOTH, {}, { isNamespaceServed: () => false });
  assert.deepEqual([name?.exists, addressesOf(name)], [false, []]);
});
