import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, beforeEach, test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import { type ApiServer, startApiServer } from "../../src/embedded-kubernetes/api/server.ts";
import { connectKubernetes, type KubeClient } from "../../src/kubernetes/client/client.ts";
import { Informer } from "../../src/kubernetes/informer/informer.ts";
import {
  ENDPOINT_SLICES,
  EVENTS,
  NAMESPACES,
  SERVICE_EXPORTS,
  SERVICES,
} from "../../src/kubernetes/objects/resources.ts";
import { EventRecorder } from "../../src/kubernetes/reconcile/event-recorder.ts";
import {
  ObjectWriter,
  type Observed,
  type WritableObject,
} from "../../src/kubernetes/reconcile/object-writer.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { fields, text } from "../../src/text/json.ts";
import { silentLog } from "../support/silent-log.ts";
import { until } from "../support/until.ts";

/** Tests the client, informers and the writer with the embedded API server, over real connections. */

let server: ApiServer;
let client: KubeClient;
let writer: ObjectWriter;
let directory: string;

before(async () => {
  const authority = await createAuthority("test");
  const { certificatePem: cert, keyPem: key } = await authority.issueServer({ hosts: ["127.0.0.1"] });
  const tls = { cert, key, ca: authority.certificatePem };
  server = await startApiServer({ port: 0, tls, token: "admin", serviceCidrs: ["10.96.0.0/16"] });
  directory = await mkdtemp(join(tmpdir(), "embedded-"));
  const kubeconfig = join(directory, "kubeconfig");
  await writeFile(kubeconfig, JSON.stringify(server.kubeconfig("test")));
  client = await connectKubernetes({
    kubeconfig,
    clock: systemClock,
    log: silentLog,
  });
  writer = new ObjectWriter({ client, clock: systemClock });
  await writer.create(NAMESPACES, { metadata: { name: "shop" } });
});

after(async () => {
  await client[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
});

beforeEach(() => server.faults.clear());

interface Seen extends Observed {
  readonly port: unknown;
}

function watchServices(): Informer<Seen> {
  return new Informer<Seen>({
    client,
    kind: SERVICES,
    namespace: "shop",
    decode: (raw) => {
      const { metadata, spec } = fields(raw);
      const { uid, resourceVersion } = fields(metadata);
      const [port] = fields(spec).ports as { port: unknown }[];
      return { uid: text(uid), resourceVersion: text(resourceVersion), port: port?.port };
    },
    clock: systemClock,
    random: () => 0,
    log: silentLog,
    limits: { pageSize: 2, initialBackoffMs: 20, maxBackoffMs: 40, idleMs: 300 },
  });
}

function service(name: string, port: number): WritableObject {
  return { metadata: { namespace: "shop", name }, spec: { ports: [{ port, protocol: "TCP" }] } };
}

/** Changes the port of a Service. */
async function rewrite(name: string, port: number, watch: Informer<Seen>) {
  const observed = watch.get(`shop/${name}`);
  assert.ok(observed);
  const { body } = await client.request({ method: "GET", path: `/api/v1/namespaces/shop/services/${name}` });
  const spec = { ...fields(fields(body).spec), ports: [{ port, protocol: "TCP" }] };
  return writer.replace(SERVICES, { metadata: { namespace: "shop", name }, spec }, observed);
}

test("Informer reports the writes of ObjectWriter, and cacheHasOwnWrites is true afterwards", async () => {
  await using watch = watchServices();
  await watch.waitForSync();
  assert.equal((await writer.create(SERVICES, service("cart", 80))).kind, "written");
  await until("the service is known", () =>
    writer.cacheHasOwnWrites(SERVICES, "shop/cart", watch.get("shop/cart")),
  );
  assert.equal(watch.get("shop/cart")?.port, 80);
  assert.equal((await writer.create(SERVICES, service("cart", 80))).kind, "conflict");
  const stale = watch.get("shop/cart");
  assert.ok(stale);
  assert.equal((await rewrite("cart", 81, watch)).kind, "written");
  await until("the change is known", () => watch.get("shop/cart")?.port === 81);
  assert.equal((await writer.remove(SERVICES, "shop/cart", stale)).kind, "conflict");
  const observed = watch.get("shop/cart");
  assert.ok(observed);
  assert.equal((await writer.remove(SERVICES, "shop/cart", observed)).kind, "written");
  await until("the deletion is known", () =>
    writer.cacheHasOwnWrites(SERVICES, "shop/cart", watch.get("shop/cart")),
  );
  assert.equal((await writer.remove(SERVICES, "shop/cart", observed)).kind, "gone");
});

test("ObjectWriter reports invalid values, missing namespaces and missing kinds", async () => {
  const invalid = await writer.create(SERVICES, service("Not_A_Name", 80));
  assert.ok(invalid.kind === "refused" && invalid.status === 422 && !invalid.terminal);
  assert.deepEqual(invalid.fields, ["metadata.name"]);
  const nowhere = { ...service("cart", 80), metadata: { namespace: "nowhere", name: "cart" } };
  assert.equal((await writer.create(SERVICES, nowhere)).kind, "gone");
  const noKind = await writer.create(SERVICE_EXPORTS, { metadata: { namespace: "shop", name: "cart" } });
  assert.equal(noKind.kind, "gone");
});

test("Informer reports objects that were added, changed and removed during an outage", async () => {
  await using watch = watchServices();
  for (const [name, port] of [
    ["kept", 1],
    ["changed", 2],
    ["removed", 3],
  ] as const) {
    await writer.create(SERVICES, service(name, port));
  }
  await until("all are known", () => watch.size === 3);
  await server.faults.down();
  await until("the server is down", () => client.health.isDown);
  await server.faults.up();
  // Make the following changes right after the outage, while the informer still waits to reconnect.
  const removed = watch.get("shop/removed");
  assert.ok(removed);
  await writer.remove(SERVICES, "shop/removed", removed);
  await rewrite("changed", 22, watch);
  await writer.create(SERVICES, service("added", 4));
  const state = () => ["kept", "changed", "removed", "added"].map((name) => watch.get(`shop/${name}`)?.port);
  await until(
    "all is right",
    () => JSON.stringify(state()) === JSON.stringify([1, 22, undefined, 4].map((p) => p ?? null)),
  );
  assert.equal(watch.state, "synced");
});

const FAULTS = [
  {
    name: "compacted",
    title: "an expired resource version",
    inject: () => {
      server.faults.compact();
      server.faults.dropConnections();
    },
  },
  { name: "expired", title: "an ERROR event 410", inject: () => server.faults.expireWatches() },
  {
    name: "half-open",
    title: "a watch that is half open",
    inject: () => void server.faults.add({ verbs: ["watch"], times: 1 }, { kind: "mute" }),
  },
  { name: "cut", title: "connections that are cut", inject: () => server.faults.dropConnections() },
  {
    name: "cut-list",
    title: "lists that are cut",
    inject: () => {
      server.faults.add({ verbs: ["list"], times: 2 }, { kind: "cut", afterBytes: 300 });
      server.faults.expireWatches();
    },
  },
  {
    name: "throttled",
    title: "throttling",
    inject: () => {
      server.faults.add({ verbs: ["list"], times: 2 }, { kind: "answer", code: 429 });
      server.faults.expireWatches();
    },
  },
  {
    name: "failing",
    title: "errors of the server",
    inject: () => {
      server.faults.add({ verbs: ["list", "watch"], times: 3 }, { kind: "answer", code: 500 });
      server.faults.dropConnections();
    },
  },
];
for (const { name, title, inject } of FAULTS) {
  test(`Informer recovers from ${title}`, async () => {
    await using watch = watchServices();
    await watch.waitForSync();
    await until("the watch is open", () => watch.stats.watches > 0);
    const known = watch.size;
    inject();
    let result = await writer.create(SERVICES, service(name, 80));
    while (result.kind === "unavailable") result = await writer.create(SERVICES, service(name, 80));
    assert.equal(result.kind, "written");
    await until("it is known", () => watch.get(`shop/${name}`) !== undefined);
    assert.equal(watch.size, known + 1);
  });
}

test("EventRecorder creates an Event that the API server accepts, and increases its count", async () => {
  const { body } = await client.request({ method: "GET", path: "/api/v1/namespaces/shop" });
  const uid = text(fields(fields(body).metadata).uid);
  const target = { apiVersion: "v1", kind: "Namespace", name: "shop", uid };
  const recorder = new EventRecorder({ client, clock: systemClock, random: Math.random, log: silentLog });
  const seen: unknown[] = [];
  await using watch = new Informer({
    client,
    kind: EVENTS,
    namespace: "default",
    decode: (raw) => raw,
    clock: systemClock,
    random: () => 0,
    log: silentLog,
  });
  watch.onChange((_key, next) => seen.push(fields(next).count));
  await watch.waitForSync();
  seen.length = 0;
  recorder.record(target, "Warning", "Tested", "first");
  await until("the change is reported", () => seen.length === 1);
  recorder.record(target, "Warning", "Tested", "second");
  await until("it is counted", () => seen.length === 2);
  await recorder[Symbol.asyncDispose]();
  assert.deepEqual(seen, [1, 2]);
  assert.equal(recorder.dropped, 0);
});

test("Informer with metadataOnly receives only metadata", async () => {
  await writer.create(ENDPOINT_SLICES, {
    metadata: { namespace: "shop", name: "slice" },
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.0.0.1"] }],
    ports: [],
  });
  await using watch = new Informer({
    client,
    kind: ENDPOINT_SLICES,
    metadataOnly: true,
    decode: (raw) => raw,
    clock: systemClock,
    random: () => 0,
    log: silentLog,
  });
  await watch.waitForSync();
  const slice = fields(watch.get("shop/slice"));
  assert.equal(slice.endpoints, undefined);
  assert.equal(fields(slice.metadata).name, "slice");
});
