import assert from "node:assert/strict";
import { test } from "node:test";
import type { Condition } from "../../../src/kubernetes/objects/types.ts";
import { transitions } from "../../../src/kubernetes/service-export/export-status-controller.ts";
import { CRD_REMOVAL_GRACE_MS } from "../../../src/model/limits.ts";
import { byText } from "../../../src/model/names.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, EAST, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { type Json, type MemoryApi, status } from "../memory-api.ts";
import {
  CRDS,
  conditionOf,
  crd,
  EXPORTS,
  eventsOf,
  HEAD,
  IMPORTS,
  memberView,
  SLICES,
  World,
} from "../world.ts";

const KEY = "shop/cart";
const SERVICE = {
  metadata: { namespace: "shop", name: "cart" },
  spec: { selector: { app: "cart" }, ports: [{ name: "http", protocol: "TCP", port: 80 }] },
};
const EXPORT = { metadata: { namespace: "shop", name: "cart" } };

function slice(address: string, name = "cart-abc"): Json {
  return {
    metadata: { namespace: "shop", name, labels: { "kubernetes.io/service-name": "cart" } },
    addressType: "IPv4",
    ports: [{ name: "http", protocol: "TCP", port: 8080 }],
    endpoints: [{ addresses: [address], conditions: { ready: true } }],
  };
}

function addCart(api: MemoryApi): void {
  api.put("services", SERVICE);
  api.put(SLICES, slice("10.1.0.1"));
  api.put(EXPORTS, EXPORT);
}

/** Returns a world in which east exports the service `cart`, and the record of this service is signed. */
async function exporting(prepare: (api: MemoryApi) => void = addCart): Promise<World> {
  const world = await World.begun(prepare);
  world.flush();
  await world.settle();
  return world;
}

function stateOf(world: World) {
  return world.states.get(EAST)?.get(CART);
}

function exportOf(world: World): Json | undefined {
  return world.api.get(EXPORTS, KEY);
}

function conditionsOf(world: World): readonly string[] {
  return ["Valid", "Ready", "Conflict"].map((type) => {
    const { status: is, reason } = conditionOf(exportOf(world), type);
    return `${type}=${text(is)}/${text(reason)}`;
  });
}

test("ServiceExportController publishes a Service with the endpoints of its EndpointSlices", async () => {
  await using world = await exporting();
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.1"],
  );
  assert.deepEqual(stateOf(world)?.record.ports, [{ name: "http", protocol: "TCP", port: 80 }]);
  world.api.put(SLICES, slice("10.1.0.2", "cart-def"));
  await world.settle(10);
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.1", "10.1.0.2"],
  );
  world.api.edit("services", KEY, (o) => {
    o.spec = { ...fields(o.spec), sessionAffinity: "ClientIP" };
  });
  world.api.remove(SLICES, "shop/cart-abc");
  await world.settle(10);
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.2"],
  );
  assert.equal(stateOf(world)?.record.sessionAffinity, "ClientIP");
});

test("ServiceExportController publishes a renamed port once the EndpointSlices have it", async () => {
  await using world = await exporting();
  const rename = (name: string) => {
    world.api.edit("services", KEY, (o) => {
      o.spec = { ...fields(o.spec), ports: [{ name, protocol: "TCP", port: 80 }] };
    });
  };
  const portsTold = () =>
    world.slices().flatMap(({ ports }) => items(ports).map((port) => fields(port).name));
  world.api.writes.length = 0;
  rename("web");
  await world.settle(50);
  assert.deepEqual(portsTold(), ["http"]);
  world.api.put(SLICES, { ...slice("10.1.0.1"), ports: [{ name: "web", protocol: "TCP", port: 8080 }] });
  await world.settle();
  assert.deepEqual(portsTold(), ["web"]);
  const empty = world.api.writes.filter(
    ({ resource, body }) => resource === SLICES && items(body.ports).length === 0,
  );
  assert.deepEqual(empty, []);
  rename("other");
  await world.settle();
  assert.deepEqual(portsTold(), [], "without slices for the new port, it is published without endpoints");
});

test("ServiceExportController reports a port that exceeds the limit, and exports the others", async () => {
  const portsOf = (count: number) =>
    Array.from({ length: count }, (_, at) => ({ name: `p${at + 1}`, protocol: "UDP", port: at + 1 }));
  const have = (api: MemoryApi, count: number) => {
    api.put("services", { ...SERVICE, spec: { ...SERVICE.spec, ports: portsOf(count) } });
    api.put(SLICES, { ...slice("10.1.0.1"), ports: portsOf(count) });
  };
  await using world = await exporting((api) => {
    have(api, 100);
    api.put(EXPORTS, EXPORT);
  });
  const before = stateOf(world);
  have(world.api, 101);
  await world.settle();
  assert.deepEqual(stateOf(world)?.record, before?.record);
  assert.deepEqual(stateOf(world)?.endpoints, before?.endpoints);
  assert.deepEqual(conditionsOf(world)[0], "Valid=True/Valid");
  assert.equal(
    conditionOf(exportOf(world), "Valid").message,
    "Port 101/UDP is left out: at most 100 ports are exported",
  );
});

test("ServiceExportController publishes only Services with a ServiceExport", async () => {
  await using world = await World.begun((api) => {
    api.put("services", SERVICE);
    api.put(SLICES, slice("10.1.0.1"));
  });
  assert.equal(stateOf(world), undefined);
  world.api.put(EXPORTS, EXPORT);
  await world.settle(10);
  assert.notEqual(stateOf(world), undefined);
  world.api.remove(EXPORTS, KEY);
  await world.settle(10);
  assert.equal(stateOf(world), undefined);
  assert.notEqual(world.api.get("services", KEY), undefined);
});

for (const title of ["while a daemon runs", "while none does"]) {
  test(`ServiceExportController withdraws a ServiceExport that waits for finalizers, deleted ${title} (KEP-1645, Exporting Services)`, async () => {
    await using world = await exporting();
    assert.notEqual(stateOf(world), undefined);
    if (title === "while none does") await world.stop();
    world.api.markDeleting(EXPORTS, KEY);
    if (title === "while none does") await world.restart();
    await world.settle();
    assert.deepEqual([stateOf(world), world.import, world.complete.has(EAST)], [undefined, undefined, true]);
    assert.deepEqual(conditionsOf(world), [
      "Valid=True/Valid",
      "Ready=False/Withdrawn",
      "Conflict=False/NoConflicts",
    ]);
  });
}

test("ExportStatusController keeps Ready while the CRD is deleted: the service stays exported", async () => {
  await using world = await exporting();
  world.api.markDeleting(CRDS, EXPORTS);
  world.api.markDeleting(EXPORTS, KEY);
  await world.settle(60_000);
  assert.notEqual(stateOf(world), undefined);
  assert.equal(conditionsOf(world)[1], "Ready=True/Exported");
});

test("ServiceExportController withdraws a service while its Service is missing or has a wrong type", async () => {
  await using world = await exporting((api) => api.put(EXPORTS, EXPORT));
  assert.deepEqual(conditionsOf(world), [
    "Valid=False/NoService",
    "Ready=False/Pending",
    "Conflict=False/NoConflicts",
  ]);
  world.api.put("services", SERVICE);
  await world.settle(10);
  assert.notEqual(stateOf(world), undefined);
  world.flush();
  await world.settle();
  assert.deepEqual(conditionsOf(world), [
    "Valid=True/Valid",
    "Ready=True/Exported",
    "Conflict=False/NoConflicts",
  ]);
  world.api.put("services", { ...SERVICE, spec: { type: "ExternalName", externalName: "example.org" } });
  await world.settle();
  assert.equal(stateOf(world), undefined);
  assert.deepEqual(conditionsOf(world), [
    "Valid=False/InvalidServiceType",
    "Ready=False/Failed",
    "Conflict=False/NoConflicts",
  ]);
  world.api.remove("services", KEY);
  await world.settle();
  assert.equal(conditionsOf(world)[0], "Valid=False/NoService");
});

test("ServiceExportController gives a new ServiceExport the lowest precedence (KEP-1645, Conflict Resolution)", async () => {
  await using world = await exporting();
  const portOf = () => fields(items(fields(world.import?.spec).ports)[0]).port;
  const hourMs = 3_600_000;
  const ports = [{ name: "http", protocol: "TCP", port: 81 }] as const;
  world.setExport(makeState(WEST, { ports, exportedAtMs: world.clock.wall() + hourMs }));
  await world.settle();
  assert.deepEqual([portOf(), conditionsOf(world)[2]], [80, "Conflict=True/PortConflict"]);
  world.api.put("services", { ...SERVICE, spec: { type: "ExternalName", externalName: "example.org" } });
  await world.settle();
  assert.deepEqual([portOf(), conditionsOf(world)[2]], [81, "Conflict=False/NoConflicts"]);
  world.api.put("services", SERVICE);
  await world.settle();
  assert.equal(portOf(), 80);
  await world.clock.advance(2 * hourMs);
  world.api.remove(EXPORTS, KEY);
  world.api.put(EXPORTS, EXPORT);
  await world.settle();
  assert.equal(portOf(), 81);
});

test("ExportStatusController writes the status of a valid ServiceExport once, after its record is signed", async () => {
  await using world = await World.begun(addCart);
  world.api.writes.length = 0;
  world.api.remove(EXPORTS, KEY);
  world.api.put(EXPORTS, EXPORT);
  await world.settle(100);
  world.flush();
  await world.settle();
  const writes = world.api.writes.filter(({ resource }) => resource === EXPORTS);
  assert.deepEqual(
    writes.map(({ verb, subresource }) => [verb, subresource]),
    [["patch", "status"]],
  );
  assert.equal(conditionOf(exportOf(world), "Ready").status, "True");
});

test("ExportStatusController reports Pending if the record is not signed within half a second", async () => {
  await using world = await World.begun(addCart);
  assert.deepEqual(conditionsOf(world).slice(0, 2), ["Valid=True/Valid", "Ready=False/Pending"]);
  world.api.remove(EXPORTS, KEY);
  world.api.put(EXPORTS, EXPORT);
  await world.settle(510);
  assert.equal(conditionsOf(world)[1], "Ready=False/Pending");
  world.flush();
  await world.settle(10);
  assert.equal(conditionsOf(world)[1], "Ready=True/Exported", "as soon as the record is signed");
});

test("ExportStatusController keeps Ready while a changed record is signed, and after a restart", async () => {
  await using world = await exporting();
  world.api.writes.length = 0;
  world.signed.clear();
  world.api.put(SLICES, slice("10.1.0.9"));
  await world.settle();
  await world.restart();
  assert.equal(conditionsOf(world)[1], "Ready=True/Exported");
  assert.deepEqual(
    world.api.writes.filter(({ resource }) => resource === EXPORTS),
    [],
  );
});

test("ExportStatusController keeps foreign conditions and transition times, and sets observedGeneration", async () => {
  await using world = await exporting();
  const time = conditionOf(exportOf(world), "Valid").lastTransitionTime;
  world.api.edit(EXPORTS, KEY, (o) => {
    const conditions = [
      ...items(fields(o.status).conditions).map(fields),
      { type: "Audited", status: "True" },
    ];
    o.status = { conditions };
    o.spec = { exportedLabels: { tier: "web" } };
  });
  await world.settle();
  assert.equal(conditionOf(exportOf(world), "Audited").status, "True");
  assert.equal(conditionOf(exportOf(world), "Valid").observedGeneration, 2);
  assert.equal(conditionOf(exportOf(world), "Valid").lastTransitionTime, time);
  assert.deepEqual(stateOf(world)?.record.labels, [["tier", "web"]]);
});

test("ExportStatusController reports that this cluster has left the clusterset", async () => {
  await using world = await exporting();
  world.flush();
  await world.settle();
  const ready = () => conditionOf(world.api.get(EXPORTS, KEY), "Ready").status;
  assert.equal(ready(), "True");
  world.controllers.membersChanged([memberView(EAST, { head: HEAD, verdict: "left" })]);
  await world.settle();
  assert.equal(ready(), "False");
  world.controllers.membersChanged([memberView(EAST, { head: HEAD })]);
  await world.settle();
  assert.equal(ready(), "True");
});

test("ExportStatusController does not write former conditions to a new ServiceExport of the same name", async () => {
  await using world = await exporting();
  let isRemade = false;
  world.api.fault = ({ resource, verb }) => {
    if (resource !== EXPORTS || verb !== "patch" || isRemade) return undefined;
    isRemade = true;
    world.api.remove(EXPORTS, KEY);
    world.api.put(EXPORTS, EXPORT);
    return undefined;
  };
  world.api.edit(EXPORTS, KEY, (o) => {
    o.status = { conditions: [] };
  });
  await world.settle();
  assert.equal(world.kubernetes.reports.status().writes.get(`patch ${EXPORTS}/status 409`), 1);
  assert.equal(conditionsOf(world)[1], "Ready=True/Exported");
});

test("ExportStatusController repairs edited conditions", async () => {
  await using world = await exporting();
  world.api.edit(EXPORTS, KEY, (o) => {
    o.status = { conditions: [] };
  });
  await world.settle();
  assert.deepEqual(conditionsOf(world), [
    "Valid=True/Valid",
    "Ready=True/Exported",
    "Conflict=False/NoConflicts",
  ]);
});

test("ExportStatusController reports the start and end of a conflict in a condition and in Events", async () => {
  await using world = await exporting();
  world.setExport(
    makeState(WEST, { type: "Headless", sessionAffinity: "ClientIP" }, [makeEndpoint("10.2.0.1")]),
  );
  await world.settle();
  assert.equal(conditionsOf(world)[2], "Conflict=True/TypeConflict,SessionAffinityConflict");
  assert.match(text(conditionOf(exportOf(world), "Conflict").message), /"west"/);
  world.removeExport(WEST, CART);
  await world.settle();
  assert.equal(conditionsOf(world)[2], "Conflict=False/NoConflicts");
  assert.deepEqual(eventsOf(world), [
    "Normal ConflictResolved ServiceExport/cart",
    "Normal Exported ServiceExport/cart",
    "Warning Conflict ServiceExport/cart",
  ]);
});

test("ExportStatusController records one Event for an invalid export", async () => {
  await using world = await exporting((api) => api.put(EXPORTS, EXPORT));
  await world.restart();
  assert.deepEqual(eventsOf(world), ["Warning NoService ServiceExport/cart"]);
});

test("ServiceEvents reports a foreign ServiceImport on the ServiceExport, too", async () => {
  await using world = await exporting((api) => {
    addCart(api);
    api.put(IMPORTS, {
      metadata: { namespace: "shop", name: "cart" },
      spec: { type: "ClusterSetIP", ports: [], ips: ["192.0.2.1"] },
    });
  });
  assert.deepEqual(
    eventsOf(world).filter((event) => event.includes("NameConflict")),
    ["Warning NameConflict ServiceExport/cart", "Warning NameConflict ServiceImport/cart"],
  );
});

test("ServiceExportController publishes while the API server refuses the status", async () => {
  await using world = await exporting();
  world.api.fault = ({ resource, verb }) =>
    resource === EXPORTS && verb === "patch"
      ? { ...status(429, "TooManyRequests", "slow down"), retryAfterMs: 300_000 }
      : undefined;
  world.api.edit(EXPORTS, KEY, (o) => {
    o.spec = { exportedLabels: { tier: "web" } };
  });
  await world.settle();
  world.api.put(SLICES, slice("10.1.0.7"));
  await world.settle(10);
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.7"],
  );
});

test("ServiceExportController publishes while writes hang", async () => {
  await using world = await exporting((api) => {
    for (let at = 0; at < 20; at += 1)
      api.put(EXPORTS, { metadata: { namespace: "shop", name: `none-${at}` } });
    addCart(api);
    api.fault = ({ verb }) => (verb === "patch" ? new Promise(() => {}) : undefined);
  });
  world.api.put(SLICES, slice("10.1.0.7"));
  await world.settle(10);
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.7"],
  );
});

test("ServiceExportController refuses a ServiceExport with an invalid name, and exports others", async () => {
  const named = (name: string) => ({ metadata: { namespace: "shop", name } });
  await using world = await exporting((api) => {
    api.put(EXPORTS, named("a.b"));
    api.put(EXPORTS, { ...named("odd"), spec: { exportedLabels: "no map" } });
    addCart(api);
  });
  assert.equal(conditionOf(world.api.get(EXPORTS, "shop/a.b"), "Valid").reason, "NoService");
  assert.equal(conditionOf(world.api.get(EXPORTS, "shop/odd"), "Valid").reason, "NoService");
  assert.notEqual(stateOf(world), undefined);
});

test("ServiceExportController never exports a derived Service", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  await world.settle();
  const derived = world.api.keys("services")[0] ?? "";
  world.api.put(EXPORTS, { metadata: { namespace: "shop", name: derived.slice(5) } });
  addCart(world.api);
  await world.settle();
  assert.equal(conditionOf(world.api.get(EXPORTS, derived), "Valid").reason, "InvalidServiceType");
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.1"],
  );
});

test("ServiceExportController keeps services for a while after their CRD was deleted", async () => {
  await using world = await exporting();
  const definition = world.api.get(CRDS, EXPORTS) ?? {};
  world.api.remove(CRDS, EXPORTS);
  await world.settle(600_000);
  world.api.put(SLICES, slice("10.1.0.3"));
  await world.settle(1_000);
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.3"],
    "the service stays exported without the CRD, and its endpoints are updated",
  );
  world.api.put(CRDS, { ...definition, metadata: { name: EXPORTS } });
  await world.settle(CRD_REMOVAL_GRACE_MS - 1_000);
  assert.notEqual(stateOf(world), undefined);
  await world.settle(2_000);
  assert.equal(stateOf(world), undefined);
});

test("ServiceExportController records on the Service why it is no longer exported", async () => {
  await using world = await exporting();
  const definition = world.api.get(CRDS, EXPORTS) ?? {};
  world.api.remove(CRDS, EXPORTS);
  await world.settle(5_000);
  assert.deepEqual(
    world.controllers.exportStatus.facts().map(({ held, heldUntilMs }) => [held, heldUntilMs]),
    [[true, undefined]],
  );
  world.api.put(CRDS, { ...definition, metadata: { name: EXPORTS } });
  await world.settle(15_000);
  const [fact] = world.controllers.exportStatus.facts();
  assert.ok(fact?.heldUntilMs !== undefined && fact.heldUntilMs > world.clock.wall());
  await world.settle(CRD_REMOVAL_GRACE_MS);
  assert.ok(eventsOf(world).includes("Normal Withdrawn Service/cart"));
});

test("ServiceExportController withdraws a ServiceExport that is deleted after the CRD was installed again", async () => {
  await using world = await exporting();
  world.api.remove(CRDS, EXPORTS);
  await world.settle(5_000);
  world.api.put(CRDS, { metadata: { name: EXPORTS } });
  await world.settle(12_000);
  world.api.put(EXPORTS, EXPORT);
  await world.settle(120_000);
  assert.notEqual(stateOf(world), undefined);
  world.api.remove(EXPORTS, KEY);
  await world.settle(100);
  assert.equal(stateOf(world), undefined);
});

test("ServiceExportController keeps services while their CRD is terminating", async () => {
  await using world = await exporting();
  world.api.markDeleting(CRDS, EXPORTS);
  world.api.remove(EXPORTS, KEY);
  await world.settle(60_000);
  assert.notEqual(stateOf(world), undefined);
});

test("ServiceExportController withdraws a retained service while its Service is missing", async () => {
  await using world = await exporting();
  world.api.remove(CRDS, EXPORTS);
  await world.settle();
  assert.notEqual(stateOf(world), undefined);
  world.api.remove("services", KEY);
  await world.settle();
  assert.equal(stateOf(world), undefined);
  world.api.put("services", SERVICE);
  await world.settle();
  assert.notEqual(stateOf(world), undefined);
});

test("ServiceExportController withdraws nothing while the CRD cannot be read", async () => {
  await using world = await exporting();
  world.api.fault = ({ resource, verb }) =>
    resource === CRDS && verb === "get" ? status(403, "Forbidden", "not for you") : undefined;
  world.api.remove(EXPORTS, KEY);
  await world.settle(60_000);
  assert.notEqual(stateOf(world), undefined);
  world.api.fault = () => undefined;
  await world.settle(60_000);
  assert.equal(stateOf(world), undefined);
});

test("ServiceExportController reports its exports as complete after all were evaluated", async () => {
  await using world = await exporting();
  await world.stop();
  world.api.remove(EXPORTS, KEY);
  await world.restart();
  assert.ok(world.complete.has(EAST));
  assert.equal(stateOf(world), undefined, "deleted while the daemon was stopped");
  assert.equal(world.import, undefined);
});

test("ServiceExportController keeps restored exports, and is not complete, while the CRD is missing", async () => {
  await using world = await exporting();
  const definition = world.api.get(CRDS, EXPORTS) ?? {};
  await world.stop();
  world.api.remove(CRDS, EXPORTS);
  await world.restart();
  await world.settle(600_000);
  assert.ok(!world.complete.has(EAST));
  assert.notEqual(world.import, undefined);
  world.api.put(SLICES, slice("10.1.0.6"));
  await world.settle(1_000);
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.6"],
    "it follows its Service",
  );
  world.api.put(CRDS, { ...definition, metadata: { name: EXPORTS } });
  await world.settle(CRD_REMOVAL_GRACE_MS - 1_000);
  assert.ok(world.complete.has(EAST), "a retained export is known");
  assert.notEqual(world.import, undefined, "it stays for a while");
  await world.settle(15_000);
  assert.equal(world.import, undefined);
});

test("ServiceExportController reports its exports as complete in a cluster without any", async () => {
  await using world = await World.begun();
  assert.ok(world.complete.has(EAST));
});

test("ExportStatusController.facts describes each export", async () => {
  await using world = await exporting((api) => {
    addCart(api);
    api.put(EXPORTS, { metadata: { namespace: "shop", name: "none" } });
  });
  world.setExport(makeState(WEST, { type: "Headless" }));
  assert.deepEqual(
    world.controllers.exportStatus
      .facts()
      .map(({ service, valid, conflict, reason, published }) => [service, valid, conflict, reason, published])
      .toSorted(([a], [b]) => byText(text(a), text(b))),
    [
      ["shop/cart", true, true, "TypeConflict", true],
      ["shop/none", false, false, "NoService", false],
    ],
  );
});

test("ServiceExportController reports a record that other clusters would refuse", async () => {
  await using world = await World.start(addCart);
  world.isRefused = () => true;
  world.begin();
  await world.settle();
  const { status: valid, reason, message } = conditionOf(exportOf(world), "Valid");
  assert.deepEqual([valid, reason, message], ["False", "InvalidExport", "too long"]);
  assert.ok(world.complete.has(EAST));
});

test("ServiceExportController keeps the last valid state while the next one is refused", async () => {
  await using world = await exporting();
  const before = stateOf(world);
  world.isRefused = (state) => state !== before;
  world.api.put(SLICES, slice("10.1.0.2"));
  await world.settle();
  assert.equal(stateOf(world), before);
  assert.match(text(conditionOf(exportOf(world), "Valid").message), /keep the state before it: too long/);
});

test("ServiceExportController keeps the state from before a restart while the next one is refused", async () => {
  await using world = await exporting();
  await world.stop();
  world.isRefused = ({ endpoints }) => endpoints.some(({ address }) => address === "10.1.0.2");
  world.api.put(SLICES, slice("10.1.0.2"));
  await world.opened();
  world.begin();
  assert.deepEqual(
    stateOf(world)?.endpoints.map(({ address }) => address),
    ["10.1.0.1"],
  );
  assert.ok(world.complete.has(EAST));
});

test("ServiceExportController reports its exports as complete after a whole list, not after the first object", async () => {
  await using world = await World.begun((api) => api.remove(CRDS, EXPORTS));
  assert.equal(world.published.length, 0);
  addCart(world.api);
  world.api.put("services", { ...SERVICE, metadata: { namespace: "shop", name: "orders" } });
  world.api.put(EXPORTS, { metadata: { namespace: "shop", name: "orders" } });
  world.api.put(CRDS, crd(EXPORTS));
  await world.settle(15_000);
  const before = world.published.slice(0, world.published.indexOf("complete"));
  assert.deepEqual([...new Set(before)], ["publish shop/cart", "publish shop/orders"]);
  assert.equal(world.published.filter((step) => step === "complete").length, 1);
});

test("ServiceExportController publishes a ServiceExport that is created again while its deletion is checked", async () => {
  await using world = await exporting();
  world.published.length = 0;
  world.api.fault = async ({ verb, resource }) => {
    if (verb !== "get" || resource !== CRDS) return undefined;
    world.api.put(EXPORTS, EXPORT);
    await world.clock.sleep(10);
    return undefined;
  };
  world.api.remove(EXPORTS, KEY);
  await world.settle();
  assert.ok(world.published.includes("publish shop/cart"));
  assert.ok(!world.published.includes("retract shop/cart"));
});

const TRANSITIONS: readonly {
  readonly name: string;
  readonly before: readonly string[];
  readonly next: readonly string[];
  readonly reported: readonly string[];
}[] = [
  {
    name: "a first valid status",
    before: [],
    next: ["True/Valid", "True/Exported", "False/NoConflicts"],
    reported: ["Exported"],
  },
  {
    name: "a first refusal",
    before: [],
    next: ["False/NoService", "False/Pending", "False/NoConflicts"],
    reported: ["NoService"],
  },
  {
    name: "the same refusal",
    before: ["False/NoService", "False/Pending", "False/NoConflicts"],
    next: ["False/NoService", "False/Pending", "False/NoConflicts"],
    reported: [],
  },
  {
    name: "another refusal",
    before: ["False/NoService", "False/Pending", "False/NoConflicts"],
    next: ["False/InvalidServiceType", "False/Failed", "False/NoConflicts"],
    reported: ["InvalidServiceType"],
  },
  {
    name: "a conflict",
    before: ["True/Valid", "True/Exported", "False/NoConflicts"],
    next: ["True/Valid", "True/Exported", "True/PortConflict"],
    reported: ["Conflict"],
  },
  {
    name: "the same conflict",
    before: ["True/Valid", "True/Exported", "True/PortConflict"],
    next: ["True/Valid", "True/Exported", "True/PortConflict"],
    reported: [],
  },
  {
    name: "the end of a conflict",
    before: ["True/Valid", "True/Exported", "True/PortConflict"],
    next: ["True/Valid", "True/Exported", "False/NoConflicts"],
    reported: ["ConflictResolved"],
  },
  {
    name: "a refusal that ends a conflict",
    before: ["True/Valid", "True/Exported", "True/PortConflict"],
    next: ["False/NoService", "False/Pending", "False/NoConflicts"],
    reported: ["NoService"],
  },
];

for (const { name, before, next, reported } of TRANSITIONS) {
  test(`transitions returns ${reported.join() || "nothing"} for ${name}`, () => {
    const [valid, ready, conflict] = conditions(next);
    assert.ok(valid && ready && conflict);
    assert.deepEqual(
      transitions(conditions(before), { valid, ready, conflict }).map(({ reason }) => reason),
      reported,
    );
  });
}

function conditions(texts: readonly string[]): readonly Condition[] {
  return texts.map((reported, at) => {
    const [is = "", reason = ""] = reported.split("/");
    const type = ["Valid", "Ready", "Conflict"][at] ?? "";
    return { type, status: is === "True" ? "True" : "False", reason, message: "", lastTransitionTime: "" };
  });
}

test("the condition Valid names an EndpointSlice of type FQDN while it exists", async () => {
  await using world = await exporting();
  world.api.put(SLICES, { ...slice("pg.db.example", "cart-fqdn"), addressType: "FQDN" });
  await world.settle();
  assert.match(text(conditionOf(exportOf(world), "Valid").message), /cart-fqdn.*FQDN/);
  world.api.remove(SLICES, "shop/cart-fqdn");
  await world.settle();
  assert.equal(conditionOf(exportOf(world), "Valid").message, "");
});
