import assert from "node:assert/strict";
import { test } from "node:test";
import { CILIUM_SCHEMA_LABEL } from "../../../src/model/well-known-labels.ts";
import { CART, EAST, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { readDnsRecords } from "../cluster-dns.ts";
import { status } from "../memory-api.ts";
import { CRDS, POLICIES, SLICES, selectedPods, type World } from "../world.ts";
import {
  ALL_NAMES,
  ALL_PODS,
  ATTACH,
  exportFrom,
  IN_NORTH,
  IN_WEST,
  LOCAL_FIRST,
  NOT_READY,
  OWN,
  pod,
  problemsOf,
  putService,
  recordsOf,
  setOwnPods,
  stretched,
  WITH_CLUSTER_IP,
} from "./stretched.ts";

for (const [what, annotations, spec, message] of [
  ["a headless Service without a mode", ATTACH, {}, /attach-mode: set local-first .*, or all-pods if/],
  [
    "a headless Service with a misspelt mode",
    { ...ATTACH, "causeway.dev/attach-mode": "all" },
    {},
    /needs the annotation/,
  ],
  [
    "publishNotReadyAddresses without a mode",
    ATTACH,
    { ...WITH_CLUSTER_IP, publishNotReadyAddresses: true },
    /accept that with the annotation causeway.dev\/attach-mode=local-first/,
  ],
  ["all-pods with a ClusterIP", ALL_PODS, WITH_CLUSTER_IP, /the Service must be headless/],
  ["a mode for node-local traffic", LOCAL_FIRST, { internalTrafficPolicy: "Local" }, /internalTrafficPolicy/],
] as const)
  test(`${what} is refused, also while it has no pod`, async () => {
    await using world = await stretched(annotations, spec);
    setOwnPods(world);
    assert.deepEqual(await recordsOf(world), []);
    assert.match(await problemsOf(world), new RegExp(`^NotAttached: .*${message.source}`, "m"));
  });

test("all-pods refuses an import with a ClusterSet IP", async () => {
  await using world = await stretched(ALL_PODS);
  exportFrom(world, WEST, [makeEndpoint(IN_WEST)], { type: "ClusterSetIP" });
  assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`]);
  assert.match(
    await problemsOf(world),
    /NotAttached: .* must be headless, but west exports a Service with a ClusterIP/,
  );
});

test("all-pods ignores the ClusterIP of an export that attach-clusters excludes", async () => {
  await using world = await stretched({ ...ALL_PODS, "causeway.dev/attach-clusters": "east,north" });
  exportFrom(world, WEST, [makeEndpoint(IN_WEST)], { type: "ClusterSetIP" });
  assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`, `db-2 ${IN_NORTH}`]);
  assert.doesNotMatch(await problemsOf(world), /Attached/);
});

test("local-first needs no ports in a headless Service", async () => {
  await using world = await stretched(LOCAL_FIRST, { ports: [] });
  const setOwn = (ready: boolean) => {
    const endpoints = [{ addresses: [OWN], conditions: { ready } }];
    world.api.put(SLICES, { ...selectedPods("cart", []), ports: [], endpoints });
  };
  setOwn(true);
  exportFrom(world, WEST, [pod("db-1", IN_WEST, { ports: [] })], { ports: [] });
  assert.deepEqual([await recordsOf(world), await problemsOf(world)], [[OWN], ""]);
  setOwn(false);
  assert.deepEqual([await recordsOf(world), await problemsOf(world)], [[IN_WEST, IN_NORTH], ""]);
  world.setPeerState(NORTH, "unreachable");
  assert.deepEqual(await recordsOf(world), [IN_WEST]);
});

test("local-first answers with remote pods only while no local one is ready, and never with their names", async () => {
  await using world = await stretched(LOCAL_FIRST);
  assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`]);
  assert.deepEqual(world.controllers.attached.reportOf(CART)?.reserve, [NORTH, WEST]);
  assert.equal(await problemsOf(world), "");
  setOwnPods(world, pod("db-0", OWN, NOT_READY));
  assert.deepEqual(await recordsOf(world), [IN_WEST, IN_NORTH]);
  world.setPeerState(WEST, "unreachable");
  assert.deepEqual(await recordsOf(world), [IN_NORTH]);
  assert.equal(await problemsOf(world), "");
  setOwnPods(world, pod("db-0", OWN));
  assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`]);
});

test("local-first reports a headless Service with only terminating pods as down, because DNS does not use them", async () => {
  await using world = await stretched(LOCAL_FIRST);
  setOwnPods(world);
  exportFrom(world, NORTH, []);
  exportFrom(world, WEST, [pod("db-1", IN_WEST, { ready: false, terminating: true })]);
  assert.deepEqual(await recordsOf(world), []);
  assert.match(await problemsOf(world), /^AttachedServiceDown: /);
});

for (const [what, spec] of [
  ["a headless Service", {}],
  ["a Service with a ClusterIP", WITH_CLUSTER_IP],
] as const)
  test(`local-first warns of publishNotReadyAddresses in ${what} only while there are local and remote pods`, async () => {
    await using world = await stretched(LOCAL_FIRST, { ...spec, publishNotReadyAddresses: true });
    assert.match(await problemsOf(world), /^PartlyAttached: The Service has publishNotReadyAddresses[^\n]*$/);
    setOwnPods(world);
    assert.deepEqual(await recordsOf(world), [IN_WEST, IN_NORTH]);
    assert.equal(await problemsOf(world), "");
  });

test("OVN-Kubernetes allows publishNotReadyAddresses only in a headless Service", async () => {
  await using world = await stretched(LOCAL_FIRST, { publishNotReadyAddresses: true });
  setOwnPods(world);
  putService(world, LOCAL_FIRST, { ...WITH_CLUSTER_IP, publishNotReadyAddresses: true }, "basket");
  assert.deepEqual(await recordsOf(world, "basket"), [IN_WEST, IN_NORTH]);
  world.api.put("nodes", {
    metadata: { name: "node", annotations: { "k8s.ovn.org/l3-gateway-config": "{}" } },
  });
  assert.match(await problemsOf(world), /^NotAttached: With publishNotReadyAddresses, OVN-Kubernetes[^\n]*$/);
  assert.deepEqual([await recordsOf(world, "basket"), await recordsOf(world)], [[], [IN_WEST, IN_NORTH]]);
});

test("all-pods lists the ready pods of all clusters with their names, and exports none of them again", async () => {
  await using world = await stretched(ALL_PODS, { publishNotReadyAddresses: true });
  exportFrom(world, NORTH, [pod("db-2", IN_NORTH), pod("db-3", "10.3.0.2", NOT_READY)]);
  assert.deepEqual(await recordsOf(world), ALL_NAMES);
  assert.equal(await problemsOf(world), "");
  assert.deepEqual(
    world.states
      .get(EAST)
      ?.get(CART)
      ?.endpoints.map(({ address }) => address),
    [OWN],
  );
  assert.deepEqual(world.controllers.attached.reportOf(CART)?.notes, [
    "Names from west: db-1",
    "Names from north: db-2",
  ]);
});

test("all-pods needs no ports", async () => {
  await using world = await stretched(ALL_PODS, { ports: [] });
  exportFrom(world, WEST, [pod("db-1", IN_WEST, { ports: [] })], { ports: [] });
  exportFrom(world, NORTH, [pod("db-2", IN_NORTH, { ports: [] })], { ports: [] });
  assert.deepEqual(await recordsOf(world), ALL_NAMES);
  assert.equal(await problemsOf(world), "");
});

test("all-pods keeps an IP family that one export lacks, and both names of a pod that has two", async () => {
  await using world = await stretched(ALL_PODS);
  putService(world, ALL_PODS, { selector: {}, ipFamilies: ["IPv4", "IPv6"] }, "peers");
  const pods = [pod("db-1", IN_WEST), pod("primary", IN_WEST), pod("db-1", "fd00::21")];
  exportFrom(world, WEST, pods, { ipFamilies: ["IPv4", "IPv6"] });
  assert.deepEqual(
    await recordsOf(world, "peers"),
    [...ALL_NAMES, "db-1 fd00::21", `primary ${IN_WEST}`].sort(),
  );
  assert.deepEqual(await recordsOf(world), [...ALL_NAMES, `primary ${IN_WEST}`]);
  assert.equal(await problemsOf(world), "");
});

for (const [what, change, problems] of [
  [
    "a drain",
    (world) => world.setFacts(WEST, { restriction: { kind: "draining", reason: "", by: "itself" } }),
    /^$/,
  ],
  ["weight 0", (world) => world.setFacts(WEST, { weight: 0 }), /^$/],
  [
    "a broken path",
    (world) => world.setFacts(WEST, { pathEvidence: "unresponsive" }),
    /^FailedPodsListed: .* pods of west that[^\n]*$/,
  ],
  [
    "a node that is down",
    (world) => exportFrom(world, WEST, [pod("db-1", IN_WEST, { isNodeDown: true })]),
    /^FailedPodsListed[^\n]*$/,
  ],
  ["silence", (world) => world.setPeerState(WEST, "unreachable"), /^FailedPodsListed[^\n]*$/],
  [
    "expiry",
    (world) => world.setFacts(WEST, { verdict: "unreachable", sinceMs: 0 }),
    /^FailedPodsListed[^\n]*$/,
  ],
] satisfies [string, (world: World) => void, RegExp][])
  test(`${what} removes no name with all-pods, not even after a restart`, async () => {
    await using world = await stretched(ALL_PODS);
    change(world);
    assert.deepEqual(await recordsOf(world), ALL_NAMES);
    assert.match(await problemsOf(world), problems);
    await world.restart();
    assert.deepEqual(await recordsOf(world), ALL_NAMES);
  });

test("a Service with a ClusterIP fails over beside one that lists all pods of the same import", async () => {
  await using world = await stretched(ALL_PODS);
  putService(world, ATTACH, { ...WITH_CLUSTER_IP, selector: {} }, "client");
  world.setPeerState(WEST, "unreachable");
  assert.deepEqual(await recordsOf(world), ALL_NAMES);
  assert.deepEqual(await recordsOf(world, "client"), [`db-0 ${OWN}`, `db-2 ${IN_NORTH}`]);
});

test("all-pods is critical once every listed pod has failed", async () => {
  await using world = await stretched(ALL_PODS);
  setOwnPods(world);
  for (const cluster of [WEST, NORTH]) world.setPeerState(cluster, "unreachable");
  assert.match(await problemsOf(world), /^AttachedServiceDown: .* only pods of west, north that[^\n]*$/);
  assert.deepEqual(await recordsOf(world), ALL_NAMES.slice(1));
});

const WITHOUT_WEST = {
  metadata: { namespace: "shop", name: "cart" },
  spec: {
    targetRef: { name: "cart" },
    tiers: [{ type: "Clusters", clusters: [EAST, NORTH] }],
    after: "Nothing",
  },
};

for (const [what, change] of [
  ["a deleted export", (world) => world.removeExport(WEST, CART)],
  ["a cluster that has left", (world) => world.setFacts(WEST, { verdict: "left" })],
  ["a revocation", (world) => world.setPeerState(WEST, "revoked")],
  [
    "a missing grant",
    (world) => {
      world.ungranted.add(WEST);
      world.setPeerState(WEST, "connected");
    },
  ],
  [
    "a list of clusters",
    (world) => putService(world, { ...ALL_PODS, "causeway.dev/attach-clusters": "north" }),
  ],
  ["a policy that excludes the cluster", (world) => void world.api.put(POLICIES, WITHOUT_WEST)],
] satisfies [string, (world: World) => void][])
  test(`${what} removes the cluster's names with all-pods`, async () => {
    await using world = await stretched(ALL_PODS);
    change(world);
    assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`, `db-2 ${IN_NORTH}`]);
  });

test("a name goes to a running pod, then a ready one, then the local one, then the oldest export", async () => {
  await using world = await stretched(ALL_PODS);
  for (const [own, west, north, expected] of [
    [{}, {}, {}, [OWN]],
    [undefined, {}, {}, [IN_WEST]],
    [NOT_READY, {}, {}, [IN_WEST]],
    [undefined, NOT_READY, {}, [IN_NORTH]],
    [undefined, { terminating: true }, {}, [IN_NORTH]],
    [undefined, { terminating: true }, NOT_READY, []],
    // Kubernetes keeps listing its own terminating pod with publishNotReadyAddresses.
    [{ terminating: true }, {}, {}, [OWN, IN_WEST]],
  ] as const) {
    setOwnPods(world, ...(own ? [pod("db-0", OWN, own)] : []));
    exportFrom(world, WEST, [pod("db-0", IN_WEST, west)]);
    exportFrom(world, NORTH, [pod("db-0", IN_NORTH, north)]);
    const records = expected.map((address) => `db-0 ${address}`);
    assert.deepEqual(await recordsOf(world), records, JSON.stringify([own, west, north]));
  }
});

test("a name leaves an unreachable cluster, stays away during a restart without contact, and returns with that cluster", async () => {
  await using world = await stretched(ALL_PODS);
  exportFrom(world, NORTH, [pod("db-1", IN_NORTH)]);
  const holder = async () => (await recordsOf(world)).filter((record) => record.startsWith("db-1")).join();
  world.setPeerState(WEST, "unreachable");
  assert.equal(await holder(), `db-1 ${IN_NORTH}`);
  assert.equal(await problemsOf(world), "");
  world.setFacts(WEST, { verdict: "unknown", restoredVerdict: "unreachable" });
  await world.restart();
  assert.equal(await holder(), `db-1 ${IN_NORTH}`);
  world.setFacts(WEST, { verdict: "connected" });
  assert.equal(await holder(), `db-1 ${IN_WEST}`);
});

test("a contested name is reported only while it lasts, and the remote pod gets it once the local one is gone", async () => {
  await using world = await stretched(ALL_PODS);
  exportFrom(world, WEST, [pod("db-0", IN_WEST)]);
  assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`, `db-2 ${IN_NORTH}`]);
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
  assert.match(await problemsOf(world), /^PartlyAttached: .* the same name.*: db-0 \(east, west\)\./);
  setOwnPods(world);
  assert.deepEqual(await recordsOf(world), [`db-0 ${IN_WEST}`, `db-2 ${IN_NORTH}`]);
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
});

test("a name that is contested again is not reported at once", async () => {
  await using world = await stretched(ALL_PODS);
  exportFrom(world, WEST, [pod("db-0", IN_WEST)]);
  assert.match(await problemsOf(world), /the same name/);
  setOwnPods(world);
  await world.settle();
  setOwnPods(world, pod("db-0", OWN));
  await world.settle();
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
  assert.match(await problemsOf(world), /the same name/);
});

test("all-pods keeps an IP family that only a newer export has", async () => {
  await using world = await stretched(ALL_PODS);
  putService(world, ALL_PODS, { selector: {}, ipFamilies: ["IPv4", "IPv6"] }, "peers");
  exportFrom(world, NORTH, [pod("db-2", IN_NORTH), pod("db-2", "fd00::31")], {
    ipFamilies: ["IPv4", "IPv6"],
  });
  assert.deepEqual(await recordsOf(world, "peers"), [...ALL_NAMES, "db-2 fd00::31"]);
});

test("all-pods writes no host name that is made from an address", async () => {
  await using world = await stretched(ALL_PODS);
  putService(world, ALL_PODS, { selector: {}, ipFamilies: ["IPv4", "IPv6"] }, "peers");
  const translated = [pod("10-1-0-1", IN_WEST), pod("fd00--11", "fd00::21")];
  exportFrom(world, WEST, translated, { ipFamilies: ["IPv4", "IPv6"] });
  exportFrom(world, NORTH, [pod("10-1-0-1", IN_NORTH)]);
  assert.deepEqual(await recordsOf(world, "peers"), [IN_WEST, IN_NORTH, "fd00::21", `db-0 ${OWN}`]);
  assert.equal(await problemsOf(world), "");
});

for (const annotations of [LOCAL_FIRST, ALL_PODS]) {
  const mode = annotations["causeway.dev/attach-mode"];

  test(`${mode} gives a headless Service no load balancer or node port, and reports other networks`, async () => {
    await using world = await stretched(annotations);
    setOwnPods(world);
    const nodes = makeState(NORTH, {}, [makeEndpoint("192.0.2.1")]);
    world.setExport({ ...nodes, backingPods: { ready: 1, total: 1 } });
    assert.deepEqual(await recordsOf(world), [mode === "all-pods" ? `db-1 ${IN_WEST}` : IN_WEST]);
    assert.match(await problemsOf(world), /^PartlyAttached: .* of north, .* in another network[^\n]*$/);
    const refused = { count: 1, example: `${IN_NORTH}: it is in network "far"` };
    world.setExport({ ...makeState(NORTH, { type: "Headless" }), refused });
    assert.match(await problemsOf(world), /^PartlyAttached: .* of north, .* in network "far"$/);
  });

  test(`${mode} reports the pods of a headless Service that listen on another port`, async () => {
    await using world = await stretched(annotations);
    exportFrom(world, WEST, [
      pod("db-1", IN_WEST, { ports: [{ name: "http", protocol: "TCP", port: 9090 }] }),
    ]);
    assert.match(await problemsOf(world), /^PartlyAttached: .* than 8080\/TCP \(9090 in west\)[^\n]*$/);
  });
}

test("the check of slices reports an address that another writer adds to the names", async () => {
  await using world = await stretched(ALL_PODS, { ports: [] });
  const added = readDnsRecords(world.api, "cart").find(({ cluster }) => cluster === WEST)!;
  const slice = world.api.get(SLICES, `shop/${added.slice}`)!;
  world.api.fault = ({ resource, body }) =>
    resource === SLICES && body ? status(403, "Forbidden", "denied") : undefined;
  const endpoints = [{ addresses: ["10.2.0.9"], hostname: "db-1" }];
  world.api.put(SLICES, { ...slice, endpoints });
  assert.match(await problemsOf(world), /^WrongEndpoints: .* adds an address to DNS/m);
});

test("the workaround for old versions of Cilium takes no name away", async () => {
  await using world = await stretched(ALL_PODS);
  world.api.put(CRDS, {
    metadata: { name: "ciliumnodes.cilium.io", labels: { [CILIUM_SCHEMA_LABEL]: "1.30.0" } },
  });
  exportFrom(world, WEST, [pod("db-1", IN_WEST, { ready: false, terminating: true })]);
  await world.settle();
  exportFrom(world, WEST, [pod("db-1", IN_WEST)]);
  await world.settle(600);
  assert.ok(readDnsRecords(world.api, "cart").some(({ hostname }) => hostname === "db-1"));
});
