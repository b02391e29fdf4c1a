import assert from "node:assert/strict";
import { test } from "node:test";
import { describeKinds } from "../../../src/daemon/facts/readiness.ts";
import { countPolicies } from "../../../src/kubernetes/kubernetes-status.ts";
import { CRD_REMOVAL_GRACE_MS } from "../../../src/model/limits.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, EAST, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import type { Json, MemoryApi } from "../memory-api.ts";
import { CRDS, conditionOf, crd, DERIVED, IMPORTS, MEMBERS, POLICIES, World } from "../world.ts";

const EAST_CART = makeState(EAST, {}, [makeEndpoint("10.1.0.1"), makeEndpoint("10.1.0.2")]);
const WEST_CART = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);

function put(api: MemoryApi, name: string, spec: Json, more: Json = {}): void {
  api.put(POLICIES, { metadata: { namespace: "shop", name, generation: 1, ...more }, spec });
}

async function governed(spec: Json): Promise<World> {
  const world = await World.begun((api) => {
    api.put(CRDS, crd(POLICIES));
    for (const name of ["east", "west"]) api.put(MEMBERS, { metadata: { name }, status: { region: "eu" } });
    put(api, "cart", spec);
  });
  world.setExport(EAST_CART);
  world.setExport(WEST_CART);
  await world.settle(5_000);
  return world;
}

function policy(world: World, name = "cart"): Json | undefined {
  return world.api.get(POLICIES, `shop/${name}`);
}

function told(world: World, name = "cart"): readonly string[] {
  return ["Accepted", "Conflicting", "InEffect"].map((type) => {
    const { status, reason } = conditionOf(policy(world, name), type);
    return `${type}=${text(status)} ${text(reason)}`;
  });
}

/** `address ready` of all endpoints behind the ClusterSet IP. */
function endpoints(world: World): readonly string[] {
  return world
    .slices()
    .flatMap((slice) => items(slice.endpoints).map(fields))
    .map(({ addresses, conditions }) => {
      const { ready, serving, terminating } = fields(conditions);
      const isReserve = ready === false && serving === true && terminating === true;
      return `${text(items(addresses)[0])} ${isReserve ? "reserve" : JSON.stringify(ready)}`;
    })
    .sort();
}

test("a FailoverPolicy prefers the endpoints of this cluster, and reports it", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  assert.deepEqual(endpoints(world), ["10.1.0.1 true", "10.1.0.2 true", "10.2.0.1 reserve"]);
  assert.deepEqual(told(world), [
    "Accepted=True Accepted",
    "Conflicting=False NoConflict",
    "InEffect=True InEffect",
  ]);
  const { active, matched, services } = fields(policy(world)?.status);
  assert.deepEqual([active, matched], ["own cluster", 1]);
  assert.deepEqual(services, [
    {
      name: "cart",
      active: "own cluster",
      since: fields(policy(world)?.status).since,
      clusters: [
        { cluster: "east", sharePercent: 100, reserve: 0 },
        { cluster: "west", sharePercent: 0, reserve: 1 },
      ],
    },
  ]);
});

test("a FailoverPolicy reports which tier is active, and why", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  world.setExport(makeState(EAST, {}, [makeEndpoint("10.1.0.1", { ready: false, serving: false })]));
  await world.settle(5_000);
  assert.deepEqual(endpoints(world), ["10.1.0.1 false", "10.2.0.1 true"]);
  assert.match(
    text(conditionOf(policy(world), "InEffect").message),
    /^cart: west \(other clusters, distance not measured\), because east \(own cluster\) has 0 of 1 endpoints ready\nNo other cluster can take over cart$/,
  );
});

test("a FailoverPolicy reports the share of each cluster, why, and since when", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  const east = (readyCount: number) =>
    makeState(
      EAST,
      {},
      Array.from({ length: 10 }, (_, at) => makeEndpoint(`10.1.0.${at + 1}`, { ready: at < readyCount })),
    );
  const since = () => text(fields(policy(world)?.status).since);
  world.setExport(
    makeState(
      WEST,
      {},
      ["10.2.0.1", "10.2.0.2"].map((address) => makeEndpoint(address)),
    ),
  );
  world.setExport(east(10));
  await world.settle(60_000);
  const begun = since();
  world.setExport(east(5));
  await world.settle(60_000);
  const message = text(conditionOf(policy(world), "InEffect").message);
  assert.match(
    message,
    /^cart: own cluster 71 %, west \(.*\) 29 %, because east \(own cluster\) has 5 of 10 endpoints ready$/,
  );
  const shared = since();
  assert.ok(shared > begun, `${shared} is later than ${begun}`);
  world.setExport(east(6));
  await world.settle(60_000);
  assert.match(text(fields(policy(world)?.status).active), /^own cluster 86 %/);
  assert.equal(since(), shared, "other shares of the same clusters");
  world.setExport(east(10));
  await world.settle(60_000);
  assert.ok(since() > shared);
});

test("a FailoverPolicy with an unknown cluster reports it in kubectl get and /status", async () => {
  const tiers = [{ type: "Clusters", clusters: ["wset"] }];
  await using world = await governed({ targetRef: { name: "cart" }, tiers });
  const { status, reason, message } = conditionOf(policy(world), "InEffect");
  assert.deepEqual([status, reason], ["True", "UnknownCluster"]);
  assert.match(text(message), /^No member of the clusterset is called wset; known are east, west\ncart: /);
  const [warning] = countPolicies(world.kubernetes.informers.policies).warnings;
  assert.deepEqual([warning?.policy, warning?.reason], ["shop/cart", "UnknownCluster"]);
});

test("a FailoverPolicy reports its selector and the number of matched services", async () => {
  await using world = await governed({ targetRef: { selector: { matchLabels: { team: "a" } } } });
  const record = { labels: [["team", "a"]] } as const;
  world.setExport(makeState(EAST, record, EAST_CART.endpoints));
  world.setExport(makeState(WEST, { ...record, service: parseServiceName("shop/db") }, WEST_CART.endpoints));
  await world.settle(5_000);
  const { target, active } = fields(policy(world)?.status);
  assert.equal(target, "team=a");
  assert.equal(active, "2 services: own cluster, west (other clusters, distance not measured)");
});

test("a service uses all ready endpoints again when its FailoverPolicy is deleted", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  world.api.remove(POLICIES, "shop/cart");
  await world.settle(5_000);
  assert.deepEqual(endpoints(world), ["10.1.0.1 true", "10.1.0.2 true", "10.2.0.1 true"]);
});

test("a FailoverPolicy stays in effect while its CRD is deleted, and during the grace period", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  const asGoverned = endpoints(world);
  const definition = world.api.get(CRDS, POLICIES) ?? {};
  world.api.remove(CRDS, POLICIES);
  await world.settle(3_600_000);
  assert.deepEqual(endpoints(world), asGoverned);
  assert.match(
    describeKinds({ kubernetes: world.kubernetes }).join(),
    /1 failoverpolicies\S+ were deleted with their CRD/,
  );
  world.api.put(CRDS, { ...definition, metadata: { name: POLICIES } });
  await world.settle(CRD_REMOVAL_GRACE_MS - 1_000);
  assert.deepEqual(endpoints(world), asGoverned);
  await world.settle(15_000);
  assert.deepEqual(endpoints(world), ["10.1.0.1 true", "10.1.0.2 true", "10.2.0.1 true"]);
});

test("of two FailoverPolicies for one ServiceImport the older is in effect, and the other reports what to do", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  put(world.api, "late", { targetRef: { name: "cart" }, mode: "ActivePassive" });
  await world.settle(5_000);
  assert.deepEqual(told(world, "late"), [
    "Accepted=True Accepted",
    "Conflicting=True OlderPolicy",
    "InEffect=False OtherPolicy",
  ]);
  assert.match(
    text(conditionOf(policy(world, "late"), "Conflicting").message),
    /^The older FailoverPolicy cart applies to cart; delete one of them/,
  );
  world.api.remove(POLICIES, "shop/cart");
  await world.settle(5_000);
  assert.equal(told(world, "late")[2], "InEffect=True InEffect");
});

test("a FailoverPolicy selects ServiceImports by exported and by local labels", async () => {
  await using world = await governed({ targetRef: { selector: { matchLabels: { tier: "web" } } } });
  assert.deepEqual(told(world).slice(2), ["InEffect=False NoServiceImport"]);
  world.api.edit(IMPORTS, CART, (o: Json) => {
    const metadata = fields(o.metadata);
    o.metadata = { ...metadata, labels: { ...fields(metadata.labels), tier: "web" } };
  });
  await world.settle(5_000);
  assert.deepEqual(told(world).slice(2), ["InEffect=True InEffect"]);
  const orders = parseServiceName("shop/orders");
  world.setExport(
    makeState(EAST, { service: orders, labels: [["tier", "web"]] }, [makeEndpoint("10.1.0.3")]),
  );
  await world.settle(5_000);
  assert.equal(fields(policy(world)?.status).matched, 2);
});

test("a changed ServiceImport causes no other service to be resolved again", async () => {
  await using world = await governed({ targetRef: { selector: { matchLabels: { tier: "web" } } } });
  world.changes.length = 0;
  const orders = parseServiceName("shop/orders");
  world.setExport(
    makeState(WEST, { service: orders, labels: [["tier", "web"]] }, [makeEndpoint("10.2.0.3")]),
  );
  await world.settle(5_000);
  world.setExport(makeState(WEST, { service: orders, labels: [["tier", "db"]] }, [makeEndpoint("10.2.0.3")]));
  await world.settle(5_000);
  world.removeExport(WEST, orders);
  await world.settle(5_000);
  const reported = world.changes.flatMap((change) => {
    if (change.kind === "clusterIps") return [];
    return change.kind === "importLabels" ? `labels of ${change.service}` : change.kind;
  });
  assert.deepEqual(reported, Array(3).fill("labels of shop/orders"));
});

const ODD: readonly {
  readonly title: string;
  readonly spec: Json;
  readonly says: string;
  readonly words: RegExp;
}[] = [
  {
    title: "is invalid",
    spec: { targetRef: { name: "cart" }, mode: "Random" },
    says: "Accepted=False Invalid",
    words: /^spec\.mode must be one of Spill, ActivePassive: got "Random"$/,
  },
  {
    title: "names an unknown cluster",
    spec: { targetRef: { name: "cart" }, tiers: [{ type: "Clusters", clusters: ["wset"] }] },
    says: "Accepted=True UnknownCluster",
    words: /called wset; known are east, west$/,
  },
  {
    title: "names a region without a cluster",
    spec: { targetRef: { name: "cart" }, tiers: [{ type: "Regions", regions: ["eu1"] }] },
    says: "Accepted=True UnknownRegion",
    words: /^No member of the clusterset is in region eu1; known are eu$/,
  },
  {
    title: "selects no member",
    spec: {
      targetRef: { name: "cart" },
      tiers: [{ type: "Labels", selector: { matchLabels: { grade: "gold" } } }],
    },
    says: "Accepted=True NoMemberSelected",
    words: /^No ClusterSetMember has the labels grade=gold; label one, or change the selector/,
  },
  {
    title: "has a tier that is never used",
    spec: { targetRef: { name: "cart" }, tiers: [{ type: "SameRegion" }, { type: "OwnCluster" }] },
    says: "Accepted=True TierNeverUsed",
    words:
      /^No cluster is ever in the tier "own cluster", because earlier tiers match all its clusters; move it before/,
  },
  {
    title: "probes a port that the service lacks",
    spec: { targetRef: { name: "cart" }, probe: { type: "TCP", port: "web" } },
    says: "Accepted=True NoPortToProbe",
    words: /^cart has no TCP port called web; write http as probe.port, or remove/,
  },
  {
    title: "has a weight for the only cluster of a tier",
    spec: { targetRef: { name: "cart" }, weights: [{ cluster: "west", weight: 10 }] },
    says: "Accepted=True WithoutEffect",
    words:
      /^The weight of west has no effect, because no other cluster is in its tier; name it and others in one tier/,
  },
  {
    title: "has a reserve without effect",
    spec: {
      targetRef: { name: "cart" },
      tiers: [{ type: "OwnCluster" }],
      after: "Nothing",
      reserve: { clusters: ["west"] },
    },
    says: "Accepted=True WithoutEffect",
    words: /^west is in no tier, so it cannot be a reserve; add a tier for it, or set after: Rest$/,
  },
  {
    title: "has a setting for spilling without effect",
    spec: { targetRef: { name: "cart" }, mode: "ActivePassive", panicPercent: 30 },
    says: "Accepted=True WithoutEffect",
    words: /^overprovisioningPercent and panicPercent have no effect .*; set mode: Spill$/,
  },
  {
    title: "has a rule for headless services, and selects none",
    spec: { targetRef: { name: "cart" }, dns: { headless: "Nearest" } },
    says: "Accepted=True WithoutEffect",
    words: /^dns is for headless services, and cart is not headless; remove it$/,
  },
];

for (const { title, spec, says, words } of ODD) {
  test(`a FailoverPolicy that ${title} reports it in Accepted`, async () => {
    await using world = await governed(spec);
    assert.equal(told(world)[0], says);
    assert.match(text(conditionOf(policy(world), "Accepted").message), words);
    assert.notEqual(world.api.get("services", DERIVED), undefined);
  });
}

test("a FailoverPolicy of a headless service reports that its tiers need dns.headless: Nearest, unless it has a probe", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  for (const { cluster, endpoints } of [EAST_CART, WEST_CART])
    world.setExport(makeState(cluster, { type: "Headless" }, endpoints));
  await world.settle(5_000);
  const { reason, message } = conditionOf(policy(world), "Accepted");
  assert.equal(reason, "WithoutEffect");
  assert.match(text(message), /^cart is headless, .*; for the nearest only, set dns.headless: Nearest$/);
  for (const spec of [{ dns: { headless: "Nearest" } }, { probe: { type: "TCP" } }]) {
    put(world.api, "cart", { targetRef: { name: "cart" }, ...spec });
    await world.settle(5_000);
    assert.equal(conditionOf(policy(world), "Accepted").reason, "Accepted");
  }
});

test("a FailoverPolicy of a service with node-local traffic is not in effect, and reports what to change", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  const record = { ...EAST_CART.record, internalTrafficPolicy: "Local" } as const;
  for (const state of [EAST_CART, WEST_CART]) world.setExport({ ...state, record });
  await world.settle(5_000);
  assert.deepEqual(told(world), [
    "Accepted=True NodeLocalTraffic",
    "Conflicting=False NoConflict",
    "InEffect=False NodeLocalTraffic",
  ]);
  const { active, matched, services } = fields(policy(world)?.status);
  assert.deepEqual([active, matched, services], ["", 0, []]);
  assert.match(
    text(conditionOf(policy(world), "InEffect").message),
    /^cart has internalTrafficPolicy: Local, .*; write internalTrafficPolicy: Cluster in its Service in east, whose/,
  );
});

test("a FailoverPolicy that leaves no endpoints reports what to change", async () => {
  const tiers = [{ type: "Clusters", clusters: ["north"] }];
  await using world = await governed({ targetRef: { name: "cart" }, tiers, after: "Nothing" });
  assert.deepEqual(endpoints(world), ["10.1.0.1 false", "10.1.0.2 false", "10.2.0.1 false"]);
  assert.equal(told(world)[2], "InEffect=True NothingReady");
  const message = () => text(conditionOf(policy(world), "InEffect").message);
  assert.match(message(), /^No member of the clusterset is called north; known are east, west\n/);
  assert.match(message(), /^cart: FailoverPolicy cart has no tier for east; .* has no tier for west$/m);
  assert.equal(fields(policy(world)?.status).active, "nothing");
  world.api.put(MEMBERS, { metadata: { name: "north" } });
  put(world.api, "cart", { targetRef: { name: "cart" }, tiers, after: "Nothing", minReady: 1 });
  await world.settle(5_000);
  assert.match(message(), /^Add a tier, or set after: Rest\n/);
});

test("a FailoverPolicy of a service without endpoints reports that its traffic fails", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  for (const cluster of [EAST, WEST]) world.setExport(makeState(cluster, {}, []));
  await world.settle(5_000);
  assert.equal(fields(policy(world)?.status).active, "nothing");
  assert.equal(told(world)[2], "InEffect=True NothingReady");
  const { message } = conditionOf(policy(world), "InEffect");
  assert.equal(message, "cart: east has no endpoints; west has no endpoints");
});

test("a FailoverPolicy without changes is not written again", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  const before = world.api.writes.length;
  await world.settle(60_000);
  assert.equal(world.api.writes.length, before);
});

test("the warning about a missing region follows the status of the member", async () => {
  await using world = await governed({ targetRef: { name: "cart" } });
  for (const [status, reason] of [
    [{}, "RegionMissing"],
    [{ nodeRegion: "eu" }, "Accepted"],
  ] as const) {
    world.api.put(MEMBERS, { metadata: { name: "west" }, status });
    await world.settle(5_000);
    assert.equal(told(world)[0], `Accepted=True ${reason}`);
  }
});
