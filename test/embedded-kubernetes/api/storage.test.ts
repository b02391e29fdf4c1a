import assert from "node:assert/strict";
import { test } from "node:test";
import { builtinKinds } from "../../../src/embedded-kubernetes/api/kinds/builtin.ts";
import type { Pod } from "../../../src/embedded-kubernetes/api/kinds/pod-types.ts";
import { EVENTS, NAMESPACES, PODS, SERVICES } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import { ServiceAllocator } from "../../../src/embedded-kubernetes/api/kinds/service-allocation.ts";
import type { Draft, KubeObject } from "../../../src/embedded-kubernetes/api/objects.ts";
import { Registry } from "../../../src/embedded-kubernetes/api/registry.ts";
import { Revisions } from "../../../src/embedded-kubernetes/api/revisions.ts";
import { StatusError } from "../../../src/embedded-kubernetes/api/status-error.ts";
import { type ObjectEvent, Storage } from "../../../src/embedded-kubernetes/api/storage.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { widgets } from "./custom-kind.ts";

const clock = new VirtualClock();

function openStorage(): Storage {
  const storage = new Storage({
    registry: new Registry(builtinKinds()),
    revisions: new Revisions({ maxObjects: 1_000, maxBytes: 1_000_000, historyEvents: 1_000 }),
    allocator: new ServiceAllocator(["10.96.0.0/16"], () => 0),
    clock,
    random: () => 0.5,
  });
  storage.create(NAMESPACES, { metadata: { name: "shop" } });
  return storage;
}

const settle = () => new Promise((resolve) => setImmediate(resolve));
const pod = (name: string): Draft<Pod> => ({
  metadata: { name, namespace: "shop" },
  spec: { containers: [{ name: "c", image: "i:1" }], nodeName: "n1" },
});

test("Storage.create validates, sets defaults and freezes objects", () => {
  const storage = openStorage();
  const service = storage.create(SERVICES, {
    metadata: { name: "s", namespace: "shop" },
    spec: { ports: [{ port: 80 }] },
  });
  assert.equal(service.spec.sessionAffinity, "None");
  assert.ok(Object.isFrozen(service.spec.ports?.[0]));
  assert.throws(
    () => storage.create(SERVICES, { metadata: { name: "t", namespace: "shop" }, spec: { ports: [] } }),
    (error) => error instanceof StatusError && error.code === 422 && error.reason === "Invalid",
  );
  assert.throws(
    () =>
      storage.create(SERVICES, {
        metadata: { name: "s", namespace: "nowhere" },
        spec: { ports: [{ port: 80 }] },
      }),
    (error) => error instanceof StatusError && error.reason === "NotFound",
  );
});

test("Storage.update throws Conflict for an older version", () => {
  const storage = openStorage();
  const first = storage.create(SERVICES, {
    metadata: { name: "s", namespace: "shop" },
    spec: { ports: [{ port: 80 }] },
  });
  storage.patch(SERVICES, first.metadata, { metadata: { labels: { a: "b" } } });
  assert.throws(
    () => storage.update(SERVICES, first),
    (error) => error instanceof StatusError && error.reason === "Conflict",
  );
});

test("Storage.patchStatus changes only the status", () => {
  const storage = openStorage();
  storage.create(PODS, pod("p"));
  const next = storage.patchStatus(
    PODS,
    { namespace: "shop", name: "p" },
    { status: { phase: "Running", podIP: "10.0.0.1" } },
  );
  assert.equal(next.status?.phase, "Running");
  assert.equal(next.spec.nodeName, "n1");
});

test("Storage.subscribe reports each change once, in order, after the write", async () => {
  const storage = openStorage();
  const seen: string[] = [];
  using _subscription = storage.subscribe(SERVICES, ({ type, object }) =>
    seen.push(`${type} ${object.metadata.name}`),
  );
  const service = storage.create(SERVICES, {
    metadata: { name: "s", namespace: "shop" },
    spec: { ports: [{ port: 80 }] },
  });
  storage.patch(SERVICES, service.metadata, { metadata: { labels: { a: "b" } } });
  storage.delete(SERVICES, service.metadata);
  assert.deepEqual(seen, []);
  await settle();
  assert.deepEqual(seen, ["ADDED s", "MODIFIED s", "DELETED s"]);
});

test("Storage.subscribe with initial reports each object exactly once", async () => {
  const storage = openStorage();
  storage.create(PODS, pod("a"));
  const events: ObjectEvent<Pod>[] = [];
  using _subscription = storage.subscribe(PODS, (event) => events.push(event), { initial: true });
  storage.create(PODS, pod("b"));
  await settle();
  assert.deepEqual(
    events.map(({ type, object }) => `${type} ${object.metadata.name}`),
    ["ADDED a", "ADDED b"],
  );
});

test("Storage.subscribe keeps the order for all listeners when one of them writes", async () => {
  const storage = openStorage();
  const received: string[][] = [[], []];
  using _first = storage.subscribe(PODS, ({ type, object }) => {
    received[0]?.push(`${type} ${object.metadata.name}`);
    if (type === "ADDED") storage.patch(PODS, object.metadata, { metadata: { labels: { a: "b" } } });
  });
  using _second = storage.subscribe(PODS, ({ type, object }) =>
    received[1]?.push(`${type} ${object.metadata.name}`),
  );
  storage.create(PODS, pod("a"));
  storage.create(PODS, pod("b"));
  await settle();
  assert.deepEqual(received[0], ["ADDED a", "ADDED b", "MODIFIED a", "MODIFIED b"]);
  assert.deepEqual(received[1], received[0]);
});

test("Storage.delete waits for the kubelet of a Pod that has a node", () => {
  const storage = openStorage();
  storage.create(PODS, pod("placed"));
  const going = storage.delete(PODS, { namespace: "shop", name: "placed" });
  assert.equal(going.metadata.deletionGracePeriodSeconds, 30);
  assert.equal(Date.parse(going.metadata.deletionTimestamp ?? ""), clock.wall() + 30_000);
  const sooner = storage.delete(PODS, { namespace: "shop", name: "placed" }, { gracePeriodSeconds: 5 });
  assert.equal(sooner.metadata.deletionGracePeriodSeconds, 5);
  const later = storage.delete(PODS, { namespace: "shop", name: "placed" }, { gracePeriodSeconds: 60 });
  assert.equal(later.metadata.deletionGracePeriodSeconds, 5);
  storage.delete(PODS, { namespace: "shop", name: "placed" }, { gracePeriodSeconds: 0 });
  assert.equal(storage.get(PODS, { namespace: "shop", name: "placed" }), undefined);
  storage.create(PODS, { ...pod("nowhere"), spec: { containers: [{ name: "c", image: "i:1" }] } });
  storage.delete(PODS, { namespace: "shop", name: "nowhere" });
  assert.equal(storage.get(PODS, { namespace: "shop", name: "nowhere" }), undefined);
});

test("Storage.resourceOf finds built-in kinds, and custom ones while their definition exists", async () => {
  const storage = openStorage();
  const custom = widgets();
  assert.equal(storage.resourceOf("v1", "Service")?.resource, "services");
  assert.equal(storage.resourceOf("apps/v1", "Service"), undefined);
  const definitions = "customresourcedefinitions.apiextensions.k8s.io";
  storage.create(definitions, custom.definition as typeof custom.definition & KubeObject);
  const apiVersion = `${custom.group}/v1`;
  assert.equal(storage.resourceOf(apiVersion, "Widget")?.resource, custom.name);
  const widget = {
    apiVersion,
    kind: "Widget",
    metadata: { name: "w", namespace: "shop" },
    spec: { size: 1 },
  };
  storage.create(custom.name, widget);
  assert.ok(storage.resources().some(({ resource }) => resource === custom.name));
  await settle();
  storage.delete(definitions, { name: custom.name });
  await settle();
  assert.equal(storage.resourceOf(apiVersion, "Widget"), undefined);
  assert.throws(() => storage.list(custom.name), StatusError);
});

test("a kind has no objects after its definition was deleted and created again", async () => {
  const storage = openStorage();
  const custom = widgets();
  const definitions = "customresourcedefinitions.apiextensions.k8s.io";
  const define = () =>
    storage.create(definitions, custom.definition as typeof custom.definition & KubeObject);
  define();
  const widget = {
    apiVersion: `${custom.group}/v1`,
    kind: "Widget",
    metadata: { name: "w", namespace: "shop" },
    spec: { size: 1 },
  };
  storage.create(custom.name, widget);
  storage.delete(definitions, { name: custom.name });
  await settle();
  define();
  assert.deepEqual(storage.list(custom.name), []);
});

test("EventExpiry deletes Events an hour after they were last seen", async () => {
  const storage = openStorage();
  const record = (name: string, lastTimestamp?: string) =>
    storage.create(EVENTS, {
      metadata: { name, namespace: "shop" },
      involvedObject: { namespace: "shop" },
      ...(lastTimestamp === undefined ? {} : { lastTimestamp }),
    });
  record("old");
  record("seen-again", new Date(clock.wall() + 3_000_000).toISOString());
  await clock.advance(3_700_000);
  record("new");
  assert.deepEqual(
    storage.list(EVENTS).map(({ metadata }) => metadata.name),
    ["new", "seen-again"],
  );
});
