import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { type ClusterId, parseClusterId, parseServiceName } from "../../../src/model/names.ts";
import { sortEndpoints } from "../../../src/model/network/address.ts";
import type { Endpoint, ServiceExportState } from "../../../src/model/record.ts";
import {
  type PlannedEndpoint,
  planSlices,
  type SlicePlan,
} from "../../../src/resolve/outputs/plan-slices.ts";
import { MAX_ENDPOINTS_PER_SLICE } from "../../../src/resolve/outputs/slice-partition.ts";
import type { ClusterFacts } from "../../../src/resolve/selection/cluster-facts.ts";
import * as fc from "../../support/fast-check.ts";
import {
  clusterFacts,
  clusterIps,
  EAST,
  exportStates,
  HTTP,
  MINUTE_MS,
  makeContext,
  makeEndpoint,
  makeFacts,
  makeState,
  NORTH,
  resolve,
  silentFor,
  WEST,
  wishes,
} from "../builders.ts";

const nodeZones = fc.constantFrom([], ["eu-a"], ["eu-a", "eu-b"]);
const imports = fc
  .tuple(exportStates, clusterFacts, clusterIps)
  .map(([states, facts, ips]) => resolve(states, { facts, clusterIps: ips }));

/** Endpoints that kube-proxy uses for a port and family: ready ones, or if there are none, serving and terminating ones. */
function usable(plans: readonly SlicePlan[], family: string, port: string): readonly PlannedEndpoint[] {
  const endpoints = plans
    .filter(({ addressType, ports }) => addressType === family && ports.some(({ name }) => name === port))
    .flatMap((plan) => plan.endpoints);
  const ready = endpoints.filter((endpoint) => endpoint.ready);
  return ready.length > 0 ? ready : endpoints.filter(({ serving, terminating }) => serving && terminating);
}

function planned(plans: readonly SlicePlan[], cluster: ClusterId): readonly unknown[] {
  return plans
    .filter((plan) => plan.cluster === cluster)
    .map(({ ports, endpoints }) => [
      ports.map(({ name }) => name).join(),
      ...endpoints.map((planned) => `${planned.endpoint.address} ${conditions(planned)}`),
    ]);
}

function conditions({ ready, serving, terminating }: PlannedEndpoint): string {
  return [ready && "ready", serving && "serving", terminating && "terminating"].filter(Boolean).join(" ");
}

test("planSlices plans valid slices with unique names", async () => {
  await fc.assert(
    fc.property(imports, nodeZones, (imported, zones) => {
      const plans = planSlices({ ...imported, nodeZones: zones });
      assert.equal(new Set(plans.map(({ name }) => name)).size, plans.length);
      for (const plan of plans) {
        assert.match(plan.name, /^causeway-[0-9a-v]{10}-i?\d+$/);
        assert.ok(plan.endpoints.length <= MAX_ENDPOINTS_PER_SLICE);
        assert.equal(new Set(plan.ports.map(({ name }) => name)).size, plan.ports.length);
        assert.equal(plan.labels["multicluster.kubernetes.io/source-cluster"], plan.cluster);
        const owners = imported.clusters.find(({ cluster }) => cluster === plan.cluster)!;
        for (const { endpoint } of plan.endpoints) {
          assert.equal(endpoint.family, plan.addressType);
          assert.ok(owners.endpoints.some((known) => known.endpoint === endpoint));
        }
      }
    }),
  );
});

test("planSlices plans a slice for each cluster, the first with its record", async () => {
  await fc.assert(
    fc.property(imports, (imported) => {
      const plans = planSlices(imported, makeContext());
      for (const { cluster, record } of imported.clusters) {
        const own = plans.filter((plan) => plan.cluster === cluster);
        assert.equal(own[0]?.record?.record, record);
        assert.ok(own.slice(1).every((plan) => plan.record === undefined));
      }
    }),
  );
});

test("planSlices includes each endpoint once per port, unless it expired", async () => {
  await fc.assert(
    fc.property(imports, (imported) => {
      const plans = planSlices(imported, makeContext());
      for (const { cluster, endpoints, demotions = [] } of imported.clusters) {
        for (const { endpoint, ports } of endpoints) {
          if (imported.type === "ClusterSetIP" && !imported.ipFamilies.includes(endpoint.family)) continue;
          const holding = plans.filter(
            (plan) =>
              plan.cluster === cluster && plan.endpoints.some((planned) => planned.endpoint === endpoint),
          );
          const removed = demotions.filter(
            ({ role, family }) => role === "removed" && family === endpoint.family,
          );
          const isGone = removed.some(({ port }) => port === undefined);
          const kept = ports.filter(({ name }) => !removed.some(({ port }) => port === name));
          assert.deepEqual(
            holding.flatMap((plan) => plan.ports.map(({ name }) => name)).toSorted(),
            isGone ? [] : kept.map(({ name }) => name).toSorted(),
          );
          if (ports.length === 0) assert.equal(holding.length, isGone ? 0 : 1);
        }
      }
    }),
  );
});

test("planSlices offers an endpoint for each port and family that has a ready one", async () => {
  await fc.assert(
    fc.property(imports, (imported) => {
      if (imported.type === "Headless") return;
      const plans = planSlices(imported, makeContext());
      for (const { name } of imported.ports) {
        for (const family of imported.ipFamilies) {
          const isReady = imported.clusters.some(({ endpoints }) =>
            endpoints.some(
              ({ endpoint, ports }) =>
                endpoint.ready && endpoint.family === family && ports.some((port) => port.name === name),
            ),
          );
          if (isReady) assert.notEqual(usable(plans, family, name).length, 0);
        }
      }
    }),
  );
});

test("planSlices marks an endpoint as ready only if its origin reports it as ready", async () => {
  await fc.assert(
    fc.property(imports, (imported) => {
      const exported = imported.clusters.flatMap(({ endpoints }) =>
        endpoints.map(({ endpoint }) => endpoint),
      );
      const ready = new Set(exported.flatMap((endpoint) => (endpoint.ready ? [endpoint.address] : [])));
      for (const { endpoints } of planSlices(imported, makeContext())) {
        assert.ok(endpoints.every((planned) => !planned.ready || ready.has(planned.endpoint.address)));
      }
    }),
  );
});

const UNREADY = { ready: false, serving: false } as const;

/** `<cluster> <address>:<port> <conditions>` of each planned endpoint and port. */
function conditionsIn(plans: readonly SlicePlan[]): readonly string[] {
  return plans.flatMap(({ cluster, ports, endpoints }) =>
    endpoints.flatMap(({ endpoint, ready, serving, terminating }) =>
      ports.map(({ port }) => {
        const conditions = Object.entries({ ready, serving, terminating }).flatMap(([name, is]) =>
          is ? [name] : [],
        );
        return `${cluster} ${endpoint.address}:${port} ${conditions.join(" ")}`;
      }),
    ),
  );
}

test("planSlices uses the better conditions of an address that two clusters export", () => {
  const states = [
    makeState(EAST, {}, [makeEndpoint("192.168.60.5", UNREADY)]),
    makeState(WEST, {}, [makeEndpoint("192.168.60.5")]),
  ];
  assert.deepEqual(conditionsIn(planSlices(resolve(states), makeContext())), [
    "east 192.168.60.5:8080 ready serving",
    "west 192.168.60.5:8080 ready serving",
  ]);
  const udp = { ports: [{ ...HTTP, protocol: "UDP" }] } as const;
  const both = [EAST, WEST].map((cluster) => makeState(cluster, udp, [makeEndpoint("192.168.60.5", udp)]));
  const silent = resolve(both, { facts: [silentFor(WEST, MINUTE_MS)] });
  assert.deepEqual(conditionsIn(planSlices(silent, makeContext())), [
    "east 192.168.60.5:80 ready serving",
    "west 192.168.60.5:80 ready serving",
  ]);
});

test("planSlices uses the better conditions of an address and port that two endpoints have", () => {
  const metrics = (port: number) => ({ name: "metrics", protocol: "TCP" as const, port });
  const old = { ready: false, terminating: true, ports: [HTTP, metrics(9100)] };
  const state = makeState(EAST, { ports: [HTTP, metrics(90)] }, [
    makeEndpoint("172.18.1.9", old),
    makeEndpoint("172.18.1.9", { ports: [HTTP, metrics(9101)] }),
  ]);
  assert.deepEqual(conditionsIn(planSlices(resolve([state]), makeContext())).toSorted(), [
    "east 172.18.1.9:80 ready serving",
    "east 172.18.1.9:80 ready serving",
    "east 172.18.1.9:9100 serving terminating",
    "east 172.18.1.9:9101 ready serving",
  ]);
});

test("planSlices compares the conditions of a shared address port by port", () => {
  const admin = { name: "admin", protocol: "TCP", port: 81 } as const;
  const states = [
    makeState(EAST, { ports: [HTTP, admin] }, [
      makeEndpoint("192.168.60.5", { ...UNREADY, ports: [HTTP, admin] }),
    ]),
    makeState(WEST, {}, [makeEndpoint("192.168.60.5", { ports: [HTTP] })]),
  ];
  assert.deepEqual(conditionsIn(planSlices(resolve(states), makeContext())).toSorted(), [
    "east 192.168.60.5:80 ready serving",
    "east 192.168.60.5:81 ",
    "west 192.168.60.5:80 ready serving",
  ]);
});

test("planSlices keeps the conditions of headless endpoints and of unshared addresses, unless their cluster is demoted", async () => {
  await fc.assert(
    fc.property(imports, (imported) => {
      const exported = imported.clusters.flatMap(({ endpoints }) => endpoints);
      const byAddress = Map.groupBy(exported, ({ endpoint }) => endpoint.address);
      const hasClusterSetIp = imported.type === "ClusterSetIP";
      for (const plan of planSlices(imported, makeContext())) {
        const owner = imported.clusters.find(({ cluster }) => cluster === plan.cluster)!;
        if (owner.demotions !== undefined) continue;
        for (const { endpoint, ready, serving, terminating } of plan.endpoints) {
          if (hasClusterSetIp && byAddress.get(endpoint.address)!.length > 1) continue;
          assert.deepEqual(
            [ready, serving, terminating],
            [endpoint.ready, endpoint.serving, endpoint.terminating],
          );
        }
      }
    }),
  );
});

test("planSlices gives hints to all ready endpoints of a family or to none", async () => {
  await fc.assert(
    fc.property(imports, nodeZones, (imported, zones) => {
      const plans = planSlices({ ...imported, nodeZones: zones });
      for (const family of ["IPv4", "IPv6"]) {
        const endpoints = plans
          .filter((plan) => plan.addressType === family)
          .flatMap((plan) => plan.endpoints);
        const ready = endpoints.filter((endpoint) => endpoint.ready);
        const hinted = ready.filter(({ forZones }) => forZones.length > 0);
        assert.ok(hinted.length === 0 || hinted.length === ready.length);
        assert.ok(endpoints.every(({ ready, forZones }) => ready || forZones.length === 0));
        assert.ok(hinted.every(({ forZones }) => forZones.length <= 8));
        const covered = new Set(hinted.flatMap(({ forZones }) => forZones));
        if (hinted.length > 0) assert.ok(zones.every((zone) => covered.has(zone)));
        const asks =
          imported.type === "ClusterSetIP" && imported.trafficDistribution?.startsWith("Prefer") === true;
        assert.equal(hinted.length > 0, asks && zones.length > 0 && ready.length > 0);
      }
    }),
  );
});

test("planSlices keeps the ports of a slice when other clusters change", async () => {
  const portsOf = (states: readonly ServiceExportState[], facts: readonly ClusterFacts[]) => {
    const offering = planSlices(resolve(states, { facts }), makeContext()).filter(
      ({ endpoints }) => endpoints.length > 0,
    );
    return new Map(offering.map(({ name, ports }) => [name, ports.map((port) => port.name).join()]));
  };
  await fc.assert(
    fc.property(exportStates, clusterFacts, clusterFacts, (states, before, after) => {
      const now = portsOf(states, after);
      for (const known of [states, states.slice(1), states.slice(0, -1)]) {
        if (known.length === 0) continue;
        for (const [name, ports] of portsOf(known, before)) assert.equal(now.get(name) ?? ports, ports);
      }
    }),
  );
});

test("planSlices is stable once its slices exist", async () => {
  await fc.assert(
    fc.property(imports, (imported) => {
      const plans = planSlices(imported, makeContext());
      const existing = new Set(plans.map(({ name }) => name));
      assert.deepEqual(planSlices(imported, makeContext({ existing })), plans);
    }),
  );
});

function splitService(): ImportedService {
  const dns = { name: "dns", protocol: "UDP", port: 53 } as const;
  const ports = [HTTP, dns];
  const both = [{ ...HTTP, port: 8080 }, dns];
  return resolve(
    [
      makeState(EAST, { ports }, [makeEndpoint("10.1.0.1", { ports: [{ ...HTTP, port: 8080 }] })]),
      makeState(WEST, { ports }, [
        makeEndpoint("10.2.0.1", { ports: both }),
        makeEndpoint("10.2.0.2", { ports: both, ready: false, serving: false }),
      ]),
    ],
    { facts: [silentFor(WEST, MINUTE_MS)] },
  );
}

test("planSlices splits the ports of an unreachable cluster if only some are ready elsewhere", () => {
  const plans = planSlices(splitService(), makeContext());
  assert.deepEqual(planned(plans, WEST), [
    ["dns", "10.2.0.1 ready serving", "10.2.0.2 "],
    ["http", "10.2.0.1 serving terminating", "10.2.0.2 "],
  ]);
  const owners = plans
    .filter(({ cluster }) => cluster === WEST)
    .map(({ originPorts }) => originPorts?.map(({ name }) => name));
  assert.deepEqual(owners, [
    ["http", "dns"],
    ["http", "dns"],
  ]);
});

test("planSlices gives hints only to ready endpoints", () => {
  const split = { ...splitService(), trafficDistribution: "PreferClose" };
  const plans = planSlices({ ...split, nodeZones: ["eu-a"] });
  const hints = plans
    .filter(({ cluster }) => cluster === WEST)
    .map(({ endpoints }) => endpoints[0]?.forZones);
  assert.deepEqual(hints, [["elsewhere"], []]);
});

const CLOSE = [EAST, WEST].map((cluster, at) =>
  makeState(cluster, { trafficDistribution: "PreferClose" }, [makeEndpoint(`10.${at}.0.1`)]),
);

test("planSlices gives hints without a policy, even if a cluster has a weight", () => {
  const facts = [
    { ...makeFacts(EAST, { region: "eu" }), weight: 100 },
    { ...makeFacts(WEST, { region: "eu" }), weight: 50 },
  ];
  const plans = planSlices(resolve(CLOSE, { facts, nodeZones: ["eu-a"] }));
  const hinted = plans.filter(({ endpoints }) => endpoints.some(({ forZones }) => forZones.includes("eu-a")));
  assert.deepEqual(
    hinted.map(({ cluster }) => cluster),
    [EAST],
  );
});

test("planSlices gives no hints if a policy shares traffic between clusters", () => {
  const facts = [EAST, WEST].map((cluster) => makeFacts(cluster, { region: "eu" }));
  const hintsBy = (tier: "sameRegion" | "ownCluster") => {
    const failover = wishes({ rules: { tiers: [{ kind: tier }] } });
    return planSlices(resolve(CLOSE, { facts, failover, nodeZones: ["eu-a"] })).flatMap(({ endpoints }) =>
      endpoints.flatMap(({ forZones }) => forZones),
    );
  };
  assert.deepEqual(hintsBy("sameRegion"), []);
  assert.deepEqual(hintsBy("ownCluster"), ["eu-a"]);
});

test("planSlices gives no hints to demoted clusters", () => {
  const facts = [makeFacts(EAST, { region: "eu" }), { ...silentFor(WEST, MINUTE_MS), region: "eu" }];
  const states = [WEST, NORTH].map((cluster, at) =>
    makeState(cluster, { trafficDistribution: "PreferClose" }, [makeEndpoint(`10.${at}.0.1`)]),
  );
  const plans = planSlices(resolve(states, { facts, nodeZones: ["eu-a"] }));
  assert.deepEqual(
    plans.map(({ cluster, endpoints }) => [cluster, endpoints[0]?.forZones]),
    [
      [NORTH, ["eu-a"]],
      [WEST, []],
    ],
  );
});

test("planSlices does not join slices when the number of endpoints falls just below the maximum", () => {
  const makeGroup = (network: number, port: number, count: number): readonly Endpoint[] =>
    Array.from({ length: count }, (_, at) =>
      makeEndpoint(`10.${network}.0.${at}`, { ports: [{ ...HTTP, port }] }),
    );
  const plan = (count: number, existing: ReadonlySet<string>): readonly SlicePlan[] =>
    planSlices(
      resolve([makeState(WEST, {}, [...makeGroup(1, 8080, count), ...makeGroup(2, 9090, count)])]),
      makeContext({ existing }),
    );
  const names = plan(101, new Set()).map(({ name }) => name);
  assert.equal(names.length, 4);
  assert.deepEqual(
    plan(100, new Set(names)).map(({ name }) => name),
    names,
  );
});

interface DemotionCase {
  readonly title: string;
  readonly protocol: "TCP" | "UDP";
  readonly east: boolean;
  readonly expected: string;
}

const DEMOTIONS: readonly DemotionCase[] = [
  { title: "to a last resort behind TCP", protocol: "TCP", east: true, expected: "serving terminating" },
  {
    title: "to not serving for UDP, so that kube-proxy moves their flows",
    protocol: "UDP",
    east: true,
    expected: "terminating",
  },
  {
    title: "for UDP only if a reachable cluster is ready",
    protocol: "UDP",
    east: false,
    expected: "ready serving",
  },
];

for (const { title, protocol, east, expected } of DEMOTIONS) {
  test(`planSlices demotes endpoints of an unreachable cluster ${title}`, () => {
    const ports = [{ name: "dns", protocol, port: 53 }] as const;
    const states = [
      makeState(EAST, { ports }, [makeEndpoint("10.1.0.1", { ports, ready: east })]),
      makeState(WEST, { ports }, [makeEndpoint("10.2.0.1", { ports })]),
    ];
    const plans = planSlices(resolve(states, { facts: [silentFor(WEST, MINUTE_MS)] }), makeContext());
    assert.deepEqual(planned(plans, WEST), [["dns", `10.2.0.1 ${expected}`]]);
  });
}

test("planSlices keeps the conditions of terminating and not-ready endpoints", () => {
  const endpoints = [
    makeEndpoint("10.2.0.1", { ready: false, serving: true, terminating: true }),
    makeEndpoint("10.2.0.2", { ready: false, serving: false }),
    makeEndpoint("10.2.0.3", { ready: true, serving: false, terminating: true }),
  ];
  const plans = planSlices(resolve([makeState(WEST, {}, endpoints)]), makeContext());
  assert.deepEqual(planned(plans, WEST), [
    ["http", "10.2.0.1 serving terminating", "10.2.0.2 ", "10.2.0.3 ready terminating"],
  ]);
});

test("planSlices keeps an empty slice for a cluster whose endpoints expired, and headless endpoints as unready", () => {
  const states = [
    makeState(EAST, {}, [makeEndpoint("10.1.0.1")]),
    makeState(WEST, {}, [makeEndpoint("10.2.0.1")]),
  ];
  for (const type of ["ClusterSetIP", "Headless"] as const) {
    const typed = states.map((state) => ({ ...state, record: { ...state.record, type } }));
    const plans = planSlices(resolve(typed, { facts: [silentFor(WEST, 15 * MINUTE_MS)] }), makeContext());
    assert.deepEqual(planned(plans, WEST), type === "Headless" ? [["http", "10.2.0.1 "]] : [[""]]);
  }
});

test("planSlices labels slices with the derived Service, and headless ones as headless", () => {
  const [clusterSetIp] = planSlices(resolve([makeState(WEST)]), makeContext());
  assert.deepEqual(clusterSetIp?.labels, {
    "multicluster.kubernetes.io/service-name": "cart",
    "multicluster.kubernetes.io/source-cluster": "west",
    "endpointslice.kubernetes.io/managed-by": "causeway.dev",
    "kubernetes.io/service-name": "derived-bsqa4s8pq5",
  });
  const [headless] = planSlices(resolve([makeState(WEST, { type: "Headless" })]), makeContext());
  assert.equal(headless?.labels["kubernetes.io/service-name"], "imported.causeway");
  assert.equal(headless?.labels["service.kubernetes.io/headless"], "");
});

test("planSlices gives ignored own slices a Service label that keeps reverse names, and that no Service has", () => {
  const labelOf = (type: "Headless" | "ClusterSetIP", service = "shop/cart") => {
    const imported = { ...resolve([makeState(EAST, { type })]), service: parseServiceName(service) };
    return planSlices(imported, makeContext({ hasSelector: true }))[0]?.labels["kubernetes.io/service-name"];
  };
  assert.deepEqual([labelOf("Headless"), labelOf("ClusterSetIP")], ["CART", "CART"]);
  assert.equal(labelOf("Headless", "shop/1-2"), "imported.causeway");
});

test("planSlices sets nodeName only for endpoints of this cluster", () => {
  const fields = { node: "node-1", zone: "eu-a", hostname: "db-0" };
  const states = [
    makeState(EAST, {}, [makeEndpoint("10.1.0.1", fields)]),
    makeState(WEST, {}, [makeEndpoint("10.2.0.1", fields)]),
  ];
  const [east, west] = planSlices(resolve(states), makeContext());
  assert.deepEqual([east?.endpoints[0]?.node, west?.endpoints[0]?.node], ["node-1", undefined]);
  assert.deepEqual([west?.endpoints[0]?.zone, west?.endpoints[0]?.hostname], ["eu-a", "db-0"]);
});

test("planSlices removes invalid hostnames and zones", () => {
  const endpoint = makeEndpoint("10.2.0.1", { hostname: "Not_A_Label", zone: "no zone" });
  const [plan] = planSlices(resolve([makeState(WEST, {}, [endpoint])]), makeContext());
  assert.deepEqual(
    [plan?.endpoints.length, plan?.endpoints[0]?.hostname, plan?.endpoints[0]?.zone],
    [1, undefined, undefined],
  );
});

test("planSlices includes all families only for headless imports", () => {
  const endpoints = [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")];
  const families = (type: "ClusterSetIP" | "Headless"): readonly string[] => {
    const record = { type, ipFamilies: ["IPv4", "IPv6"] } as const;
    const imported = resolve([
      makeState(WEST, record, endpoints),
      makeState(NORTH, { type, exportedAtMs: 0 }),
    ]);
    return planSlices(imported, makeContext())
      .filter(({ cluster }) => cluster === WEST)
      .map(({ addressType }) => addressType);
  };
  assert.deepEqual(families("ClusterSetIP"), ["IPv4"]);
  assert.deepEqual(families("Headless"), ["IPv4", "IPv6"]);
});

test("planSlices keeps headless endpoints without a port of the import", () => {
  const states = [
    makeState(EAST, { type: "Headless", exportedAtMs: 1 }),
    makeState(WEST, { type: "Headless", ports: [{ ...HTTP, port: 8081 }] }, [makeEndpoint("10.2.0.1")]),
  ];
  assert.deepEqual(planned(planSlices(resolve(states), makeContext()), WEST), [
    ["", "10.2.0.1 ready serving"],
  ]);
});

test("planSlices separates endpoints with different ports", () => {
  const endpoints = [
    makeEndpoint("10.2.0.1"),
    makeEndpoint("10.2.0.2", { ports: [{ ...HTTP, port: 9090 }] }),
  ];
  const plans = planSlices(resolve([makeState(WEST, {}, endpoints)]), makeContext());
  assert.deepEqual(
    plans.map(({ name, ports }) => [name.endsWith("-0"), ports[0]?.port]),
    [
      [true, 8080],
      [false, 9090],
    ],
  );
});

test("planSlices keeps the name of a slice when others appear and disappear", () => {
  const at = (port: number, host: number) => makeEndpoint(`10.2.0.${host}`, { ports: [{ ...HTTP, port }] });
  const slicesOf = (...endpoints: readonly Endpoint[]) => {
    const plans = planSlices(resolve([makeState(WEST, {}, endpoints)]), makeContext());
    return new Map(plans.map(({ name, ports }) => [ports[0]?.port, name]));
  };
  const [all, some] = [slicesOf(at(1, 1), at(2, 2), at(3, 3), at(4, 4)), slicesOf(at(1, 1), at(4, 4))];
  assert.equal(new Set(all.values()).size, 4);
  assert.deepEqual([some.get(1), some.get(4)], [all.get(1), all.get(4)]);
});

test("planSlices changes one slice of a large service for one endpoint", () => {
  const endpoints = Array.from({ length: 1_000 }, (_, at) => makeEndpoint(`10.2.${at >> 8}.${at & 255}`));
  const plan = (list: typeof endpoints, existing: ReadonlySet<string>): readonly SlicePlan[] =>
    planSlices(resolve([makeState(WEST, {}, list)]), makeContext({ existing }));
  const before = plan(endpoints, new Set());
  const without = endpoints.toSpliced(417, 1);
  const after = plan(without, new Set(before.map(({ name }) => name)));
  const text = (plans: readonly SlicePlan[]): Map<string, string> =>
    new Map(
      plans.map(({ name, endpoints: list }) => [
        name,
        list.map((planned) => planned.endpoint.address).join(),
      ]),
    );
  const changed = [...text(before)].filter(([name, content]) => text(after).get(name) !== content);
  assert.equal(changed.length, 1);
  assert.equal(after.length, before.length);
});

test("planSlices accepts a cluster id of two labels", () => {
  const south = parseClusterId("south.asia");
  const [plan] = planSlices(
    resolve([makeState(south, {}, sortEndpoints([makeEndpoint("10.9.0.1")]))], { facts: [makeFacts(south)] }),
    makeContext(),
  );
  assert.equal(plan?.labels["multicluster.kubernetes.io/source-cluster"], "south.asia");
  assert.match(plan?.name ?? "", /^causeway-[0-9a-v]{10}-0$/);
});
