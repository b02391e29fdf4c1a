import assert from "node:assert/strict";
import { test } from "node:test";
import { withFailureFacts } from "../../../src/daemon/pipeline/health-checks.ts";
import { MAX_ATTACHED_PER_IMPORT } from "../../../src/model/attached-service.ts";
import { type ClusterId, parseServiceName } from "../../../src/model/names.ts";
import type { PathView } from "../../../src/model/path.ts";
import type { ServiceRecord } from "../../../src/model/record.ts";
import type { JsonObject } from "../../../src/text/json.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, EAST, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { chooseAsCilium, healthStatusOfCilium, listCiliumBackends } from "../../sim/failover/judge/cilium.ts";
import { type Json, status } from "../memory-api.ts";
import {
  CRDS,
  crd,
  EXPORTS,
  eventsOf,
  labelsOf,
  MEMBERS,
  POLICIES,
  SLICES,
  selectedPods,
  World,
} from "../world.ts";

const ATTACH = "causeway.dev/attach";
const CLUSTERS = "causeway.dev/attach-clusters";
const HTTP = { name: "http", protocol: "TCP", port: 80, targetPort: 8080 };
const SELECTOR = { selector: { app: "cart" } };
const [OWN, IN_WEST, IN_NORTH] = ["10.1.0.1", "10.2.0.1", "10.3.0.1"];

function exportFrom(
  world: World,
  cluster: ClusterId,
  address: string,
  record: Partial<ServiceRecord> = {},
): void {
  world.setExport(makeState(cluster, record, [makeEndpoint(address)]));
}

function putService(world: World, name: string, annotations: JsonObject, spec: JsonObject = {}): void {
  world.api.put("services", {
    metadata: { namespace: "shop", name, annotations },
    spec: { ports: [HTTP], ...spec },
  });
}

function annotate(world: World, name: string, annotations: JsonObject): void {
  world.api.edit("services", `shop/${name}`, (service) => {
    service.metadata = { ...fields(service.metadata), annotations };
  });
}

function putPolicy(world: World, spec: JsonObject): void {
  const metadata = { namespace: "shop", name: "cart" };
  world.api.put(POLICIES, {
    metadata,
    spec: { targetRef: { name: "cart" }, mode: "ActivePassive", ...spec },
  });
}

/** West and north export cart. */
async function importing(): Promise<World> {
  const world = await World.begun((api) => {
    api.put(CRDS, crd(POLICIES));
    for (const name of [WEST, NORTH]) api.put(MEMBERS, { metadata: { name } });
  });
  exportFrom(world, WEST, IN_WEST);
  exportFrom(world, NORTH, IN_NORTH);
  await world.settle();
  return world;
}

/** East also has a Service cart with one pod, which is attached. */
async function attached({ isExported = true, spec = {} } = {}): Promise<World> {
  const world = await importing();
  putService(world, "cart", { [ATTACH]: "cart" }, { ...SELECTOR, ...spec });
  world.api.put(SLICES, selectedPods("cart", [OWN]));
  if (isExported) world.api.put(EXPORTS, { metadata: { namespace: "shop", name: "cart" }, spec: {} });
  await world.settle();
  return world;
}

function slicesOf({ api }: World, name: string): readonly Json[] {
  return api
    .keys(SLICES)
    .map((key) => api.get(SLICES, key) ?? {})
    .filter((slice) => labelsOf(slice)["kubernetes.io/service-name"] === name);
}

function addedTo(world: World, name: string): readonly Json[] {
  return slicesOf(world, name).filter((slice) => "causeway.dev/attached-cluster" in labelsOf(slice));
}

/** The addresses that are ready for a port, and those that kube-proxy uses if none is ready. */
function backendsOf(world: World, name = "cart", port = "http"): { ready: string[]; reserve: string[] } {
  const endpoints = slicesOf(world, name)
    .filter(({ ports }) => items(ports).some((each) => fields(each).name === port))
    .flatMap((slice) => items(slice.endpoints).map(fields));
  const list = (isWanted: (conditions: JsonObject) => boolean) =>
    endpoints
      .flatMap(({ addresses, conditions }) => (isWanted(fields(conditions)) ? text(items(addresses)[0]) : []))
      .sort();
  return {
    ready: list(({ ready }) => ready !== false),
    reserve: list(
      ({ ready, serving, terminating }) => ready === false && serving === true && terminating === true,
    ),
  };
}

function problemsOf(world: World): readonly string[] {
  return world.kubernetes.reports
    .warnings()
    .map(({ reason, object, message }) => `${reason} ${object}: ${message}`);
}

function countWrites(world: World, resource = ""): number {
  const counts = [...world.kubernetes.reports.status().writes].filter(([request]) =>
    request.includes(resource),
  );
  return counts.reduce((sum, [, count]) => sum + count, 0);
}

for (const isExported of [true, false]) {
  test(`an attached Service that is ${isExported ? "" : "not "}exported keeps its pods first, and fails over`, async () => {
    await using world = await attached({ isExported });
    const service = world.api.get("services", CART);
    assert.deepEqual(backendsOf(world), { ready: [OWN], reserve: [IN_WEST, IN_NORTH] });
    world.api.put(SLICES, selectedPods("cart", []));
    await world.settle();
    assert.deepEqual(backendsOf(world), { ready: [IN_WEST, IN_NORTH], reserve: [] });
    assert.deepEqual(
      world.states.get(EAST)?.get(CART)?.endpoints ?? [],
      [],
      "attached endpoints are not exported",
    );
    world.api.put(SLICES, selectedPods("cart", [OWN]));
    await world.settle();
    assert.deepEqual(backendsOf(world), { ready: [OWN], reserve: [IN_WEST, IN_NORTH] });
    await world.settle(20_000);
    assert.deepEqual(problemsOf(world), []);
    assert.deepEqual(world.api.get("services", CART), service, "the Service is not edited");
    assert.deepEqual(
      eventsOf(world).filter((event) => event.endsWith(" Service/cart")),
      ["Normal Attached Service/cart"],
    );
  });
}

/** West has six pods, and north has none. */
async function withSixInWest(options: Parameters<typeof attached>[0] = {}): Promise<World> {
  const world = await attached(options);
  world.setExport(
    makeState(
      WEST,
      {},
      addresses(2, 6).map((address) => makeEndpoint(address)),
    ),
  );
  world.setExport(makeState(NORTH, {}, []));
  return world;
}

function addresses(network: number, count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `10.${network}.0.${at + 1}`);
}

/** The own and the remote pods in use, such as `1 + 5`. */
function inUse(world: World): string {
  const { ready } = backendsOf(world);
  const ownCount = ready.filter((address) => address.startsWith("10.1.")).length;
  return `${ownCount} + ${ready.length - ownCount}`;
}

async function scale(world: World, ...counts: readonly number[]): Promise<string> {
  const steps: string[] = [];
  for (const [at, count] of counts.entries()) {
    world.api.put(SLICES, selectedPods("cart", addresses(1, count)));
    await world.settle();
    steps.push(inUse(world));
    await world.settle(at === 0 ? 60_000 : 10_000); // The first number becomes the size.
  }
  return steps.join(", ");
}

for (const [what, isExported, prepare] of [
  ["an export", true, () => {}],
  ["no export", false, () => {}],
  ["a policy and no export", false, (world: World) => putPolicy(world, { mode: "Spill" })],
  [
    "a list of clusters",
    true,
    (world: World) => annotate(world, "cart", { [ATTACH]: "cart", [CLUSTERS]: "west" }),
  ],
] as const) {
  test(`an attached Service with ${what} gives up remote pods only as its own return`, async () => {
    await using world = await withSixInWest({ isExported });
    prepare(world);
    assert.equal(await scale(world, 6, 2, 0, 1, 4, 5), "6 + 0, 2 + 0, 0 + 6, 1 + 5, 4 + 2, 5 + 0");
    assert.deepEqual(problemsOf(world), []);
  });
}

test("an attached Service that stays smaller warns, and gets all its traffic after ten minutes", async () => {
  await using world = await withSixInWest();
  await scale(world, 6, 0, 1);
  assert.match(
    problemsOf(world).join(),
    /^ReturnToFewPods Service shop\/cart: east is in failback: 1 of 6 .* scale to zero/,
  );
  await world.settle(300_000);
  assert.equal(inUse(world), "1 + 3");
  await world.settle(300_000);
  assert.equal(inUse(world), "1 + 0");
  await world.settle(600_000);
  assert.deepEqual(problemsOf(world), []);
});

test("an attached Service that is scaled to zero during its return continues that return", async () => {
  await using world = await withSixInWest();
  await scale(world, 6, 0, 1, 0);
  await world.settle(1_800_000);
  assert.equal(await scale(world, 1), "1 + 5");
});

test("the return of an attached Service has no hints, and keeps no traffic in an unreachable cluster", async () => {
  await using world = await withSixInWest({
    isExported: false,
    spec: { trafficDistribution: "PreferClose" },
  });
  world.api.put("nodes", { metadata: { name: "a", labels: { "topology.kubernetes.io/zone": "eu-a" } } });
  assert.equal(await scale(world, 6, 0, 1), "6 + 0, 0 + 6, 1 + 5");
  assert.doesNotMatch(JSON.stringify(addedTo(world, "cart")), /forZones/);
  world.setPeerState(WEST, "unreachable");
  await world.settle();
  assert.equal(inUse(world), "1 + 0");
});

test("the slices of an attached Service belong to it, start with its name, and have no label of an import", async () => {
  await using world = await attached();
  const { uid } = fields(world.api.get("services", CART)?.metadata);
  assert.equal(addedTo(world, "cart").length, 2);
  for (const slice of addedTo(world, "cart")) {
    const { name, ownerReferences, annotations } = fields(slice.metadata);
    assert.match(text(name), /^cart-causeway-[0-9a-v]{10}-0$/);
    assert.equal(fields(items(ownerReferences)[0]).uid, uid);
    assert.deepEqual(fields(annotations), {});
    assert.ok(!Object.keys(labelsOf(slice)).some((label) => label.startsWith("multicluster.")));
  }
});

test("the reserve of an attached Service has no unreachable cluster while another one is ready", async () => {
  await using world = await attached();
  world.setPeerState(WEST, "unreachable");
  await world.settle();
  assert.deepEqual(backendsOf(world), { ready: [OWN], reserve: [IN_NORTH] });
});

test("an attached Service follows the FailoverPolicy, and the derived Service keeps its selector", async () => {
  await using world = await attached();
  putPolicy(world, {
    tiers: [{ type: "OwnCluster" }, { type: "Clusters", clusters: ["north"] }],
    after: "Nothing",
  });
  await world.settle();
  assert.deepEqual(backendsOf(world), { ready: [OWN], reserve: [IN_NORTH] });
  assert.deepEqual(fields(world.derived?.spec).selector, SELECTOR.selector);
  assert.equal(addedTo(world, "cart").length, 1, "a cluster without a tier has no slice");
});

test("a policy that prefers another cluster adds its endpoints, and reports that the own pods stay", async () => {
  await using world = await attached();
  putPolicy(world, { tiers: [{ type: "Clusters", clusters: ["west"] }, { type: "OwnCluster" }] });
  await world.settle();
  assert.deepEqual(backendsOf(world).ready, [OWN, IN_WEST]);
  assert.deepEqual(world.controllers.attached.reportOf(CART)?.shares, [
    { cluster: EAST, percent: 50 },
    { cluster: WEST, percent: 50 },
  ]);
  assert.match(
    problemsOf(world).join(),
    /^OwnPodsStay Service shop\/cart: .*FailoverPolicy cart prefers other/,
  );
});

test("a Service without a selector gives an import another name, for all clusters or some", async () => {
  await using world = await importing();
  putService(world, "basket", { [ATTACH]: "cart" }, { ports: [{ name: "web", protocol: "TCP", port: 80 }] });
  putService(
    world,
    "cart-west",
    { [ATTACH]: "cart", [CLUSTERS]: "west" },
    { ports: [{ ...HTTP, port: 81 }] },
  );
  await world.settle();
  assert.deepEqual(backendsOf(world, "basket", "web").ready, [IN_WEST, IN_NORTH]);
  assert.deepEqual(backendsOf(world, "cart-west"), { ready: [IN_WEST], reserve: [] });
  putPolicy(world, { tiers: [{ type: "Clusters", clusters: ["north"] }] });
  await world.settle();
  assert.deepEqual(backendsOf(world, "basket", "web"), { ready: [IN_NORTH], reserve: [IN_WEST] });
  assert.deepEqual(backendsOf(world, "cart-west").ready, [IN_WEST], "the order of the tiers does not apply");
  assert.deepEqual(problemsOf(world), []);
  putPolicy(world, { tiers: [{ type: "Clusters", clusters: ["north"] }], after: "Nothing" });
  await world.settle();
  assert.deepEqual(addedTo(world, "cart-west"), []);
  assert.match(
    problemsOf(world).join("\n"),
    /^AttachedServiceDown .*\nPartlyAttached .* names west, for which .* has no tier$/,
  );
});

test("a Service for one cluster keeps that cluster's endpoints while it is unreachable, and reports it", async () => {
  await using world = await importing();
  putService(world, "cart-west", { [ATTACH]: "cart", [CLUSTERS]: "west" });
  world.setPeerState(WEST, "unreachable");
  await world.settle();
  assert.deepEqual(backendsOf(world, "cart-west").ready, [IN_WEST]);
  assert.match(
    problemsOf(world).join(),
    /^AttachedServiceDown Service shop\/cart-west: Traffic goes to last resort: west .*, because west has been unreachable/,
  );
  world.setPeerState(WEST, "revoked");
  await world.settle();
  assert.deepEqual(addedTo(world, "cart-west"), []);
});

const REFUSED: readonly (readonly [string, JsonObject, JsonObject, RegExp])[] = [
  [
    "a headless Service",
    { [ATTACH]: "cart" },
    { clusterIP: "None" },
    /needs the annotation causeway.dev\/attach-mode/,
  ],
  ["an ExternalName", { [ATTACH]: "cart" }, { type: "ExternalName" }, /type ExternalName/],
  [
    "a node-local Service",
    { [ATTACH]: "cart" },
    { internalTrafficPolicy: "Local" },
    /internalTrafficPolicy: Local/,
  ],
  ["unready pods", { [ATTACH]: "cart" }, { publishNotReadyAddresses: true }, /publishNotReadyAddresses/],
  [
    "other ports",
    { [ATTACH]: "cart" },
    { ports: [{ name: "x", port: 1 }] },
    /x 1\/TCP: its ports are http 80\/TCP$/,
  ],
  ["a missing import", { [ATTACH]: "kart" }, {}, /There is no import kart/],
  ["another namespace", { [ATTACH]: "bank/cart" }, {}, /in the same namespace: got "bank\/cart"/],
  ["an empty name", { [ATTACH]: "" }, {}, /got ""/],
  ["a wrong list", { [ATTACH]: "cart", [CLUSTERS]: "west;north" }, {}, /cluster ids, separated by commas/],
  ["a huge list", { [ATTACH]: "cart", [CLUSTERS]: "a,".repeat(100_000) }, {}, /^.{1,300}$/],
  ["only a list", { [CLUSTERS]: "west" }, {}, /no effect without/],
];

for (const [what, annotations, spec, message] of REFUSED) {
  test(`attaching with ${what} is reported on the Service, and affects nothing else`, async () => {
    await using world = await attached();
    putService(world, "other", annotations, { ...SELECTOR, ...spec });
    await world.settle();
    assert.deepEqual(addedTo(world, "other"), []);
    assert.deepEqual(backendsOf(world), { ready: [OWN], reserve: [IN_WEST, IN_NORTH] });
    assert.match(problemsOf(world).join("\n"), /^NotAttached Service shop\/other: [^\n]*$/);
    assert.match(problemsOf(world).join(), message);
    assert.ok(eventsOf(world).includes("Warning NotAttached Service/other"));
  });
}

test("a port without a match is reported again before its Event expires, and the other ports are attached", async () => {
  await using world = await attached({
    isExported: false,
    spec: { ports: [HTTP, { name: "admin", port: 9 }] },
  });
  assert.deepEqual(backendsOf(world).reserve, [IN_WEST, IN_NORTH]);
  assert.match(problemsOf(world).join(), /^PartlyAttached .* of admin 9\/TCP/);
  for (const key of world.api.keys("events")) world.api.remove("events", key);
  await world.settle(31 * 60_000);
  assert.deepEqual(eventsOf(world), ["Warning PartlyAttached Service/cart"]);
});

test("removing the annotation removes the slices, also while no daemon runs and no peer has synced", async () => {
  await using world = await attached();
  annotate(world, "cart", {});
  await world.settle();
  assert.deepEqual([backendsOf(world), addedTo(world, "cart")], [{ ready: [OWN], reserve: [] }, []]);
  assert.ok(eventsOf(world).includes("Normal Detached Service/cart"));
  annotate(world, "cart", { [ATTACH]: "cart" });
  await world.settle();
  assert.equal(addedTo(world, "cart").length, 2);
  await world.stop();
  annotate(world, "cart", {});
  await world.restart();
  assert.deepEqual(addedTo(world, "cart"), []);
});

test("a restart writes nothing for attached Services, and restores nothing from their slices", async () => {
  await using world = await attached();
  putService(world, "cart-west", { [ATTACH]: "cart", [CLUSTERS]: "west" });
  putService(world, "alone", { [ATTACH]: "alone" }, SELECTOR);
  world.api.put(SLICES, selectedPods("alone", [OWN]));
  world.api.put(EXPORTS, { metadata: { namespace: "shop", name: "alone" }, spec: {} });
  await world.settle(10_000);
  const events = world.api.keys("events").map((key) => world.api.get("events", key));
  await world.restart();
  await world.settle(10_000);
  assert.equal(countWrites(world, "endpointslices"), 0);
  assert.deepEqual(
    world.api.keys("events").map((key) => world.api.get("events", key)),
    events,
  );
  assert.deepEqual([...world.table.keys()].sort(), ["shop/alone", CART]);
  assert.deepEqual(
    world.states
      .get(WEST)
      ?.get(CART)
      ?.endpoints.map(({ address }) => address),
    [IN_WEST],
  );
});

test("an attached Service keeps the slices of a cluster until that cluster has synced", async () => {
  await using world = await attached();
  await world.stop();
  for (const { metadata } of world.slices()) world.api.remove(SLICES, `shop/${text(fields(metadata).name)}`);
  world.api.remove("serviceimports.multicluster.x-k8s.io", CART);
  await world.restart();
  assert.deepEqual(backendsOf(world).reserve, [IN_WEST, IN_NORTH]);
  world.syncCluster(WEST, []);
  await world.settle(10_000);
  assert.deepEqual(backendsOf(world).reserve, [IN_NORTH]);
});

test("an attached slice that lost its label managed-by is repaired, and not exported", async () => {
  await using world = await attached();
  const before = world.published.length;
  const name = text(fields(addedTo(world, "cart")[0]?.metadata).name);
  const label = "endpointslice.kubernetes.io/managed-by";
  world.api.edit(SLICES, `shop/${name}`, (slice) => {
    slice.metadata = { ...fields(slice.metadata), labels: { ...labelsOf(slice), [label]: "me" } };
  });
  await world.settle();
  assert.equal(labelsOf(world.api.get(SLICES, `shop/${name}`))[label], "causeway.dev");
  assert.deepEqual(world.published.slice(before), []);
});

test("an exported load balancer is attached beside another network only with externalTrafficPolicy Local", async () => {
  await using world = await attached({ spec: { type: "LoadBalancer" } });
  assert.equal(addedTo(world, "cart").length, 2);
  for (const name of [EAST, WEST]) world.api.put(MEMBERS, { metadata: { name }, status: { network: name } });
  await world.settle();
  assert.deepEqual(addedTo(world, "cart"), []);
  assert.match(problemsOf(world).join(), /could loop: set externalTrafficPolicy: Local$/);
  world.api.edit("services", CART, (service) => {
    service.spec = { ...fields(service.spec), externalTrafficPolicy: "Local" };
  });
  await world.settle();
  assert.equal(addedTo(world, "cart").length, 2);
});

test("a ClusterIP Service is not attached beside another network while its export names external addresses", async () => {
  await using world = await attached({});
  for (const name of [EAST, WEST]) world.api.put(MEMBERS, { metadata: { name }, status: { network: name } });
  await world.settle();
  assert.equal(addedTo(world, "cart").length, 2);
  world.api.edit("serviceexports.multicluster.x-k8s.io", CART, (exported) => {
    exported.metadata = {
      ...fields(exported.metadata),
      annotations: { "causeway.dev/external-addresses": "192.0.2.1" },
    };
  });
  await world.settle();
  assert.deepEqual(addedTo(world, "cart"), []);
  assert.match(problemsOf(world).join(), /external-addresses, and their traffic could loop/);
});

test("ready endpoints of other clusters get hints if the attached Service asks for them", async () => {
  await using world = await attached({ isExported: false, spec: { trafficDistribution: "PreferClose" } });
  world.api.put("nodes", { metadata: { name: "a", labels: { "topology.kubernetes.io/zone": "eu-a" } } });
  world.api.put(SLICES, selectedPods("cart", []));
  await world.settle();
  const hints = addedTo(world, "cart").flatMap(({ endpoints }) =>
    items(endpoints).map((each) => fields(each).hints),
  );
  const expected = { forZones: [{ name: "eu-a" }] };
  assert.deepEqual(hints, [expected, expected]);
});

test("a slice that is left from a former selector is reported", async () => {
  await using world = await importing();
  putService(world, "cart", { [ATTACH]: "cart" });
  world.api.put(SLICES, selectedPods("cart", [OWN]));
  await world.settle();
  assert.match(
    problemsOf(world).join(),
    /EndpointSlices are left from a former selector.*service-name=cart,/,
  );
});

test("the check of slices reports an attached Service whose slices the API server refuses", async () => {
  await using world = await attached();
  world.api.fault = ({ resource, body }) =>
    resource === SLICES && "causeway.dev/attached-cluster" in labelsOf(body)
      ? status(403, "Forbidden", "denied")
      : undefined;
  exportFrom(world, WEST, "10.2.0.9");
  world.api.put(SLICES, selectedPods("cart", []));
  await world.settle(20_000);
  assert.match(
    problemsOf(world).join("\n"),
    /^PartlyAttached .*refuses .*denied\nWrongEndpoints Service shop\/cart: /,
  );
  world.api.fault = () => undefined;
  await world.settle(120_000);
  assert.deepEqual(problemsOf(world), []);
});

test("an import has a limit of attached Services, and a restart admits the same ones", async () => {
  await using world = await importing();
  const names = Array.from({ length: MAX_ATTACHED_PER_IMPORT }, (_, at) => `name-${at}`);
  for (const name of [...names, "a-late-one"]) putService(world, name, { [ATTACH]: "cart" });
  await world.settle();
  const refused = [
    `NotAttached Service shop/a-late-one: 64 other Services are attached to import cart, which is the limit`,
  ];
  assert.deepEqual(problemsOf(world), refused);
  await world.restart();
  assert.deepEqual([problemsOf(world), countWrites(world, "endpointslices")], [refused, 0]);
  world.api.remove("services", "shop/name-0");
  await world.settle();
  assert.deepEqual([addedTo(world, "name-0").length, addedTo(world, "a-late-one").length], [0, 2]);
});

test("each free place of an import goes to the attached Service that has waited longest and still exists", async () => {
  await using world = await importing();
  for (let at = 0; at < MAX_ATTACHED_PER_IMPORT; at += 1)
    putService(world, `name-${at}`, { [ATTACH]: "cart" });
  const late = ["first", "deleted", "second", "third"];
  for (const name of late) putService(world, name, { [ATTACH]: "cart" });
  await world.settle();
  for (const [removed, counts] of [
    ["deleted", [0, 0, 0, 0]],
    ["name-0", [2, 0, 0, 0]],
    ["name-1", [2, 0, 2, 0]],
    ["first", [0, 0, 2, 2]],
  ] as const) {
    world.api.remove("services", `shop/${removed}`);
    await world.settle();
    assert.deepEqual(
      late.map((name) => addedTo(world, name).length),
      counts,
      `without ${removed}`,
    );
  }
  assert.deepEqual(problemsOf(world), []);
});

test("a replica that is not the leader reports on attached Services, and writes nothing", async () => {
  await using world = await importing();
  world.isLeader = false;
  putService(world, "basket", { [ATTACH]: "cart" });
  await world.settle();
  assert.deepEqual(addedTo(world, "basket"), []);
  assert.equal(world.controllers.attached.reports()[0]?.attached, true);
  world.isLeader = true;
  world.controllers.leaderChanged();
  await world.settle();
  assert.equal(addedTo(world, "basket").length, 2);
});

/** Counts what one new remote pod and the loss of one own pod cost, among `count` attached Services. */
async function countWork(count: number): Promise<Readonly<Record<string, number>>> {
  await using world = World.create();
  world.options = { watchLimits: { idleMs: 24 * 3_600_000 } };
  await world.opened();
  world.begin();
  for (let at = 0; at < count; at += 1) {
    exportFrom(world, WEST, IN_WEST, { service: parseServiceName(`shop/app-${at}`) });
    putService(world, `app-${at}`, { [ATTACH]: `app-${at}` }, SELECTOR);
    world.api.put(SLICES, selectedPods(`app-${at}`, [OWN]));
  }
  const { informers } = world.kubernetes;
  let reads = 0;
  for (const informer of [informers.services, informers.slices, informers.exports, informers.imports]) {
    const [get, values] = [informer.get.bind(informer), informer.values.bind(informer)];
    const counted = <T>(objects: number, result: T): T => {
      reads += objects;
      return result;
    };
    Object.assign(informer, {
      get: (key: string) => counted(1, get(key)),
      values: () => counted(informer.size, values()),
    });
  }
  // The first writes and their checks take many turns of the event loop, the more the slower the machine is.
  do {
    reads = 0;
    for (let second = 0; second < 10; second += 1) await world.settle(1_000);
  } while (reads > 0);
  assert.equal(
    world.controllers.attached.reports().filter(({ reserve }) => reserve.length === 1).length,
    count,
  );
  const countRuns = () => world.kubernetes.reports.status().queues.reduce((sum, { runs }) => sum + runs, 0);
  const [runs, writes] = [countRuns(), countWrites(world)];
  exportFrom(world, WEST, "10.2.0.9", { service: parseServiceName("shop/app-0") });
  await world.settle(20_000);
  world.api.put(SLICES, selectedPods("app-1", []));
  await world.settle(20_000);
  assert.deepEqual(
    [backendsOf(world, "app-0").reserve, backendsOf(world, "app-1").ready],
    [["10.2.0.9"], [IN_WEST]],
  );
  return { runs: countRuns() - runs, writes: countWrites(world) - writes, reads };
}

// The setup needs many seconds of CPU time, so a busy machine comes close to the default time limit.
test("the work for one change is the same with 10 and with 1,000 attached Services", {
  timeout: 600_000,
}, async (t) => {
  const few = await countWork(10);
  t.diagnostic(JSON.stringify(few));
  assert.deepEqual(await countWork(1_000), few);
});

const INTERNAL = { "causeway.dev/attach-internal": "true" };
const NEG_OF_PODS = { "cloud.google.com/neg-status": '{"network_endpoint_groups":{"80":"k8s1-cart"}}' };

for (const [balancer, annotations, spec, problem] of [
  ["GKE's groups for an Ingress", NEG_OF_PODS, {}, "NotAttached"],
  ["GKE's standalone groups", { "cloud.google.com/neg": '{"exposed_ports":{"80":{}}}' }, {}, "NotAttached"],
  [
    "GKE's groups of nodes",
    { "cloud.google.com/neg-status": '{"network_endpoint_groups":{"0":"a"}}' },
    {},
    "",
  ],
  [
    "no group of GKE",
    { "cloud.google.com/neg": '{"ingress":true}', "cloud.google.com/neg-status": "{" },
    {},
    "",
  ],
  [
    "IP targets on AWS",
    { "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type": "ip" },
    {},
    "PartlyAttached",
  ],
  [
    "externalTrafficPolicy: Local",
    {},
    { type: "LoadBalancer", externalTrafficPolicy: "Local" },
    "PartlyAttached",
  ],
] as const) {
  test(`a Service with ${balancer} is ${problem ? `${problem} until the user accepts the limit` : "attached"}`, async () => {
    await using world = await attached({ spec });
    annotate(world, "cart", { [ATTACH]: "cart", ...annotations });
    await world.settle();
    assert.equal(
      world.kubernetes.reports
        .warnings()
        .map(({ reason }) => reason)
        .join(),
      problem,
    );
    assert.equal(addedTo(world, "cart").length, problem === "NotAttached" ? 0 : 2);
    annotate(world, "cart", { [ATTACH]: "cart", ...annotations, ...INTERNAL });
    await world.settle();
    assert.deepEqual([problemsOf(world), backendsOf(world).reserve], [[], [IN_WEST, IN_NORTH]]);
  });
}

test("the warning of externalTrafficPolicy: Local says that Cilium sends outside clients to other clusters", async () => {
  await using world = await attached({ spec: { type: "LoadBalancer", externalTrafficPolicy: "Local" } });
  assert.match(problemsOf(world).join(), /clients outside the cluster do not fail over/);
  world.api.put(CRDS, { metadata: { name: "ciliumnodes.cilium.io" } });
  world.api.put(SLICES, selectedPods("cart", []));
  await world.settle();
  const backends = listCiliumBackends(
    world.api.keys(SLICES).map((key) => world.api.get(SLICES, key)!),
    CART,
  );
  const used = chooseAsCilium(backends, {
    portName: "http",
    protocol: "TCP",
    family: "IPv4",
    localTo: "east-1",
  });
  assert.deepEqual(used.map(({ address }) => address).sort(), [IN_WEST, IN_NORTH]);
  assert.equal(healthStatusOfCilium(backends, "east-1"), 200);
  assert.match(
    problemsOf(world).join(),
    /fail over only if Cilium replaces kube-proxy.* health check without local pods/,
  );
});

for (const isExported of [true, false]) {
  const [kind, outside] = isExported ? ["is exported", [IN_NORTH]] : ["is not exported", [IN_WEST, IN_NORTH]];
  test(`on Cilium, outside clients of a Service that ${kind} ${isExported ? "do not reach" : "reach"} the load balancer of another network`, async () => {
    await using world = await attached({
      isExported,
      spec: { type: "LoadBalancer", externalTrafficPolicy: "Local" },
    });
    world.api.put(CRDS, { metadata: { name: "ciliumnodes.cilium.io" } });
    world.setExport({ ...makeState(WEST, {}, [makeEndpoint(IN_WEST)]), backingPods: { ready: 1, total: 1 } });
    world.api.put(SLICES, selectedPods("cart", []));
    await world.settle();
    const backends = listCiliumBackends(slicesOf(world, "cart"), CART);
    const reached = (from: { readonly localTo?: string }) =>
      chooseAsCilium(backends, { portName: "http", protocol: "TCP", family: "IPv4", ...from })
        .map(({ address }) => address)
        .sort();
    assert.deepEqual(reached({}), [IN_WEST, IN_NORTH]);
    assert.deepEqual(reached({ localTo: "east-1" }), outside);
  });
}

test("a Service with GKE's groups keeps added endpoints for as long as they have its traffic", async () => {
  await using world = await attached();
  world.api.put(SLICES, selectedPods("cart", []));
  await world.settle();
  annotate(world, "cart", { [ATTACH]: "cart", ...NEG_OF_PODS });
  await world.restart();
  assert.deepEqual(backendsOf(world).ready, [IN_WEST, IN_NORTH]);
  assert.match(problemsOf(world).join(), /^PartlyAttached .*GKE/);
  for (const cluster of [WEST, NORTH])
    world.setExport(
      makeState(cluster, {}, [
        makeEndpoint(cluster === WEST ? IN_WEST : IN_NORTH, { ready: false, serving: false }),
      ]),
    );
  await world.settle();
  exportFrom(world, WEST, IN_WEST);
  await world.settle();
  assert.deepEqual(backendsOf(world).ready, [IN_WEST], "an outage of the other clusters does not detach it");
  world.api.put(SLICES, selectedPods("cart", [OWN]));
  await world.settle();
  assert.deepEqual(addedTo(world, "cart"), []);
});

test("AttachedServiceController repeats a refused write as soon as the namespace changes", async () => {
  await using world = await importing();
  const countAttached = () =>
    world.api
      .keys(SLICES)
      .filter((key) => "causeway.dev/attached-cluster" in labelsOf(world.api.get(SLICES, key))).length;
  world.api.fault = ({ verb, resource }) =>
    verb === "create" && resource === SLICES
      ? status(403, "Forbidden", "Service front is protected")
      : undefined;
  putService(world, "front", { [ATTACH]: "cart" });
  await world.settle();
  assert.equal(countAttached(), 0);
  world.api.fault = () => undefined;
  world.api.put("namespaces", {
    metadata: { name: "shop", annotations: { "causeway.dev/attachable": "front" } },
  });
  await world.settle();
  assert.equal(countAttached(), 2);
});

test("a Service that was annotated while no daemon ran gets the Event Attached", async () => {
  await using world = await importing();
  await world.stop();
  putService(world, "basket", { [ATTACH]: "cart" });
  await world.restart();
  assert.ok(eventsOf(world).includes("Normal Attached Service/basket"));
});

test("a slice of another controller that has the name of an attached slice is kept and reported", async () => {
  await using world = await attached();
  const name = text(fields(addedTo(world, "cart")[0]?.metadata).name);
  await world.stop();
  world.api.remove(SLICES, `shop/${name}`);
  const foreign = selectedPods("other", ["10.9.0.1"]);
  world.api.put(SLICES, { ...foreign, metadata: { ...fields(foreign.metadata), name } });
  await world.restart();
  assert.equal(slicesOf(world, "other").length, 1);
  assert.match(
    problemsOf(world).join(),
    new RegExp(`PartlyAttached .*${name} belongs to another controller`),
  );
});

test("a port of an attached Service with an unknown protocol is ignored", async () => {
  const ports = [HTTP, { name: "future", protocol: "QUIC", port: 443 }];
  await using world = await attached({ isExported: false, spec: { ports } });
  assert.deepEqual(backendsOf(world), { ready: [OWN], reserve: [IN_WEST, IN_NORTH] });
  assert.deepEqual(problemsOf(world), []);
});

test("a broken path counts as in use if only an attached Service sends traffic over it", async () => {
  await using world = await importing();
  putService(world, "cart-west", { [ATTACH]: "cart", [CLUSTERS]: "west" });
  await world.settle();
  const path = { state: "broken", servicesInUse: 0 } as PathView;
  assert.deepEqual(
    [WEST, NORTH].map((cluster) => withFailureFacts(path, cluster, world.kubernetes).servicesInUse),
    [1, 0],
  );
});
