import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  CLUSTERSET_MEMBERS,
  CRDS,
  ENDPOINT_SLICES,
  type KindRef,
  NAMESPACES,
  resourceName,
  SERVICE_EXPORTS,
  SERVICE_IMPORTS,
  SERVICES,
} from "../../src/kubernetes/objects/resources.ts";
import { nameOf, namespaceOf, parseServiceName } from "../../src/model/names.ts";
import { derivedServiceName } from "../../src/resolve/outputs/object-names.ts";
import { fields, items, text } from "../../src/text/json.ts";
import { EAST, makeEndpoint, makeState, NORTH, WEST } from "../resolve/builders.ts";
import { eventually } from "../support/eventually.ts";
import type { Json } from "./memory-api.ts";
import { api, definitions, OTHER, Scene, server } from "./scene.ts";
import { conditionOf, HEAD, memberView } from "./world.ts";

// These tests run informers and controllers together with an API server. Tests that need faults run only with the embedded one.

/** The objects of the import, without the fields that change with each write. */
async function snapshot(scene: Scene): Promise<unknown> {
  const derived = await api.get(SERVICES, scene.derived);
  const objects = [await scene.import(), derived, ...(await scene.slices())];
  return objects.map((object) => {
    const { metadata, status: reported, ...rest } = object ?? {};
    const { name, labels, annotations } = fields(metadata);
    const conditions = items(fields(reported).conditions).map((condition) => fields(condition).status);
    return { name, labels, annotations, conditions, clusters: fields(reported).clusters, ...rest };
  });
}

test("Kubernetes imports a service with its address, slices and conditions", async () => {
  await using scene = await Scene.importing();
  const derived = await api.get(SERVICES, scene.derived);
  const imported = await scene.import();
  assert.deepEqual(await scene.ips(), fields(derived?.spec).clusterIPs);
  assert.deepEqual(fields(imported?.spec).ipFamilies, fields(derived?.spec).ipFamilies);
  assert.deepEqual(fields(imported?.status).clusters, [{ cluster: "west" }]);
  assert.deepEqual(await scene.addresses(), ["10.2.0.1", "10.2.0.2"]);
  const [slice] = await scene.slices();
  assert.equal(fields(items(fields(slice?.metadata).ownerReferences)[0]).uid, fields(derived?.metadata).uid);
});

test("Kubernetes writes nothing after a restart without changes", async () => {
  await using scene = await Scene.importing();
  scene.setExport(scene.cart([], NORTH));
  await scene.ready();
  const before = await snapshot(scene);
  const said = [scene.cart(["10.2.0.1", "10.2.0.2"]), scene.cart([], NORTH)] as const;
  await scene.close();
  await scene.start();
  scene.syncCluster(WEST, [said[0]]);
  scene.syncCluster(NORTH, [said[1]]);
  await sleep(300);
  assert.equal(scene.writeCount, 0, JSON.stringify([...scene.kubernetes.reports.status().writes]));
  assert.deepEqual(await snapshot(scene), before);
});

test("Kubernetes deletes nothing after a restart until the exporters have synced", async () => {
  await using scene = await Scene.importing();
  const before = await snapshot(scene);
  await scene.close();
  await scene.start();
  await sleep(300);
  assert.equal(scene.writeCount, 0);
  assert.deepEqual(await snapshot(scene), before);
  scene.syncCluster(WEST, []);
  await eventually(async () => assert.equal(await scene.import(), undefined));
});

const EDITS: readonly {
  readonly name: string;
  readonly kind: KindRef;
  readonly change?: (object: Json) => void;
}[] = [
  { name: "the spec of the import", kind: SERVICE_IMPORTS, change: spec({ type: "Headless", ips: [] }) },
  {
    name: "the spec of the Service",
    kind: SERVICES,
    change: spec({ ports: [{ port: 9 }], selector: { a: "b" } }),
  },
  {
    name: "the label of the Service",
    kind: SERVICES,
    change: ({ metadata }) => Object.assign(fields(metadata), { labels: {} }),
  },
  {
    name: "the Service, reduced to one address",
    kind: SERVICES,
    change: spec({ ipFamilyPolicy: "SingleStack" }),
  },
  {
    name: "the Service, exposed by a load balancer",
    kind: SERVICES,
    change: spec({ type: "LoadBalancer", externalIPs: ["192.0.2.7"] }),
  },
  {
    name: "the Service, changed to an ExternalName, which releases its addresses",
    kind: SERVICES,
    change: (object) =>
      Object.assign(object, {
        spec: { type: "ExternalName", externalName: "example.org", ports: [{ port: 80 }] },
      }),
  },
  { name: "a slice", kind: ENDPOINT_SLICES, change: (object) => Object.assign(object, { endpoints: [] }) },
  { name: "the import, deleted", kind: SERVICE_IMPORTS },
  { name: "the Service, deleted", kind: SERVICES },
  { name: "a slice, deleted", kind: ENDPOINT_SLICES },
];

test("Kubernetes repairs edited and deleted objects, and keeps the address", async (t) => {
  await using scene = await Scene.importing();
  const before = await snapshot(scene);
  for (const { name, kind, change } of EDITS) {
    await t.test(name, async () => {
      const sliceName = text(fields((await scene.slices())[0]?.metadata).name);
      const keys = new Map([
        [SERVICE_IMPORTS, scene.service as string],
        [SERVICES, scene.derived],
        [ENDPOINT_SLICES, `${namespaceOf(scene.service)}/${sliceName}`],
      ]);
      const key = keys.get(kind) ?? "";
      if (change === undefined) await api.remove(kind, key);
      else await api.edit(kind, key, change);
      await eventually(async () => assert.deepEqual(await snapshot(scene), before));
    });
  }
});

test("Kubernetes imports again into a namespace that was deleted and created again", async () => {
  await using scene = await Scene.importing();
  const namespace = namespaceOf(scene.service);
  await api.remove(NAMESPACES, namespace);
  await eventually(async () => assert.equal(await api.get(NAMESPACES, namespace), undefined));
  await api.create(NAMESPACES, { metadata: { name: namespace } });
  await eventually(async () => {
    assert.equal(conditionOf(await scene.import(), "Ready").status, "True");
    assert.deepEqual(await scene.addresses(), ["10.2.0.1", "10.2.0.2"]);
  });
});

test("Kubernetes keeps all addresses while the ServiceImport CRD is deleted and installed again", async () => {
  await using scene = await Scene.importing();
  const ips = await scene.ips();
  await remake(SERVICE_IMPORTS);
  await eventually(async () => assert.deepEqual(await scene.ips(), ips));
  await scene.ready();
});

/** Removes the fields that mcs-api v0.1.0 and the ClusterSetMember of an older release lack. */
const OLD_DEFINITIONS: readonly (readonly [KindRef, (spec: Json, status: Json) => void])[] = [
  [
    SERVICE_IMPORTS,
    (spec, status) => {
      for (const field of ["ipFamilies", "internalTrafficPolicy", "trafficDistribution"]) delete spec[field];
      spec.ips = { ...fields(spec.ips), maxItems: 1 };
      delete status.conditions;
    },
  ],
  [
    SERVICE_EXPORTS,
    (_spec, status) => {
      const { items: item, ...list } = fields(status.conditions);
      const { observedGeneration: _, ...properties } = fields(fields(item).properties);
      status.conditions = { ...list, items: { ...fields(item), properties } };
    },
  ],
  [
    CLUSTERSET_MEMBERS,
    (_spec, status) => {
      delete status.sequencer;
    },
  ],
];

test("Kubernetes writes only fields that older CRDs have, and each of them once (KEP-1645, Version Skew)", async () => {
  await using restored = new AsyncDisposableStack();
  for (const [kind, change] of OLD_DEFINITIONS) {
    restored.defer(() => remake(kind));
    await remake(kind, undefined, change);
  }
  await using scene = await Scene.begun();
  const [namespace, name] = [namespaceOf(scene.service), nameOf(scene.service)];
  await api.create(SERVICES, { metadata: { namespace, name }, spec: { ports: [{ port: 80 }] } });
  await api.create(SERVICE_EXPORTS, { metadata: { namespace, name } });
  await scene.claim();
  const members = [memberView(EAST, { head: HEAD, sequencer: "east-0" })];
  scene.controllers.membersChanged(members);
  await eventually(async () => {
    assert.equal(conditionOf(await api.get(SERVICE_EXPORTS, scene.service), "Valid").status, "True");
    assert.equal(items(await scene.ips()).length, 1);
    assert.equal(items(fields((await scene.import())?.status).clusters).length, 1);
  });
  await scene.calm();
  const before = scene.writeCount;
  for (let at = 0; at < 3; at += 1) {
    scene.controllers.membersChanged(members);
    scene.controllers.imports.enqueueAll();
    await sleep(100);
  }
  assert.equal(scene.writeCount, before, JSON.stringify([...scene.kubernetes.reports.status().writes]));
});

test("Kubernetes keeps services exported while the ServiceExport CRD is deleted and installed again", async () => {
  await using scene = await Scene.begun();
  const [namespace, name] = [namespaceOf(scene.service), nameOf(scene.service)];
  await api.create(SERVICES, {
    metadata: { namespace, name },
    spec: { ports: [{ port: 80 }], selector: { app: "cart" } },
  });
  await api.create(SERVICE_EXPORTS, { metadata: { namespace, name } });
  await eventually(async () => assert.ok(scene.states.get(EAST)?.has(scene.service)));
  // The new CRD must be younger than the ServiceExport, and creation times have a resolution of one second.
  await sleep(1_100);
  await remake(SERVICE_EXPORTS, async () => {
    await sleep(300);
    assert.ok(scene.states.get(EAST)?.has(scene.service));
  });
  await api.create(SERVICE_EXPORTS, { metadata: { namespace, name } });
  // The new ServiceExport ends the grace period, so its deletion withdraws the service immediately.
  await scene.calm();
  assert.ok(scene.states.get(EAST)?.has(scene.service));
  await api.remove(SERVICE_EXPORTS, scene.service);
  await eventually(async () => assert.ok(!scene.states.get(EAST)?.has(scene.service)));
});

test("Kubernetes writes the conditions of a ServiceExport, and keeps those of other controllers", async () => {
  await using scene = await Scene.begun();
  const [namespace, name] = [namespaceOf(scene.service), nameOf(scene.service)];
  await api.create(SERVICE_EXPORTS, { metadata: { namespace, name } });
  const read = async (type: string) => conditionOf(await api.get(SERVICE_EXPORTS, scene.service), type);
  await eventually(async () => assert.equal((await read("Valid")).reason, "NoService"));
  const audited = {
    type: "Audited",
    status: "True",
    reason: "Yes",
    message: "",
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
  await api.edit(
    SERVICE_EXPORTS,
    scene.service,
    (object) => {
      object.status = { conditions: [...items(fields(object.status).conditions).map(fields), audited] };
    },
    "status",
  );
  await api.create(SERVICES, {
    metadata: { namespace, name },
    spec: { ports: [{ port: 80 }], selector: { app: "cart" } },
  });
  await eventually(async () => assert.ok(scene.states.get(EAST)?.has(scene.service)));
  scene.flush();
  const older = { type: "Headless", ipFamilies: ["IPv4"], exportedAtMs: Date.UTC(2020, 0, 1) } as const;
  scene.setExport(scene.cart([], WEST, older));
  await eventually(async () => {
    assert.equal((await read("Ready")).reason, "Exported");
    assert.equal((await read("Conflict")).reason, "PortConflict,TypeConflict");
    assert.equal((await read("Audited")).status, "True");
  });
});

test("Kubernetes keeps objects of users with the same name, and replaces them once they are deleted", async () => {
  await using scene = await Scene.begun();
  const [namespace, name] = [namespaceOf(scene.service), nameOf(scene.service)];
  const foreign = await api.create(SERVICES, {
    metadata: { namespace, name: derivedServiceName(scene.service) },
    spec: { ports: [{ port: 9 }] },
  });
  scene.setExport(scene.cart(["10.2.0.1"]));
  await eventually(async () =>
    assert.equal(conditionOf(await scene.import(), "Ready").reason, "NameConflict"),
  );
  const untouched = await api.get(SERVICES, scene.derived);
  assert.equal(fields(untouched?.metadata).resourceVersion, fields(foreign.metadata).resourceVersion);
  await api.remove(SERVICES, scene.derived);
  await scene.ready();
  scene.removeExport(WEST, scene.service);
  await eventually(async () => assert.equal(await scene.import(), undefined));
  await api.create(SERVICE_IMPORTS, {
    metadata: { namespace, name },
    spec: { type: "Headless", ports: [], ips: ["192.0.2.1"] },
  });
  await sleep(100);
  scene.setExport(scene.cart(["10.2.0.1"]));
  await eventually(async () =>
    assert.match(
      scene.controllers.imports.errors.messageOf(scene.service) ?? "",
      /belongs to another controller/,
    ),
  );
  assert.equal(fields((await scene.import())?.spec).type, "Headless");
  await api.remove(SERVICE_IMPORTS, scene.service);
  await scene.ready();
});

test("Kubernetes.claimEpoch returns each epoch once", async () => {
  await using scene = await Scene.begun();
  const claims = await Promise.all([scene.claim(), scene.claim(5n)]);
  const epochs = claims.map((claim) => (claim.kind === "claimed" ? claim.epoch : -1n));
  assert.notEqual(epochs[0], epochs[1]);
  assert.ok(epochs.every((epoch) => epoch > 0n));
});

test("Kubernetes.claimEpoch refuses a duplicate or changed cluster id (KEP-2149)", async () => {
  await using scene = await Scene.begun();
  assert.equal((await scene.claim()).kind, "claimed");
  const { instanceUid } = scene.kubernetes.local;
  const belongTo = (name: string, uid: string | undefined) =>
    api.edit(
      CLUSTERSET_MEMBERS,
      name,
      (o) => Object.assign(fields(o.status), { instanceUid: uid }),
      "status",
    );
  await belongTo(EAST, "of-another-cluster");
  const taken = await scene.claim();
  assert.ok(taken.kind === "refused" && taken.reason === "DuplicateClusterId");
  await belongTo(EAST, instanceUid);
  const older = {
    verdict: "connected",
    since: "2026-01-01T00:00:00Z",
    cause: "",
    instanceUid: instanceUid ?? "",
  };
  await api.create(CLUSTERSET_MEMBERS, { metadata: { name: "older" } });
  await api.edit(CLUSTERSET_MEMBERS, "older", (o) => Object.assign(o, { status: older }), "status");
  await eventually(async () => {
    const changed = await scene.claim();
    assert.ok(changed.kind === "refused" && changed.reason === "ClusterIdChanged");
  });
  await api.remove(CLUSTERSET_MEMBERS, "older");
});

test("Kubernetes leaves an unknown trafficDistribution out of the Service, and keeps it in the ServiceImport", async () => {
  await using scene = await Scene.begun();
  scene.setExport(scene.cart(["10.2.0.1"], WEST, { trafficDistribution: "PreferMoon" }));
  await scene.ready();
  assert.equal(fields((await scene.import())?.spec).trafficDistribution, "PreferMoon");
  const derived = await api.get(SERVICES, scene.derived);
  assert.equal(fields(derived?.spec).trafficDistribution, undefined);
});

const embedded = { skip: OTHER !== undefined && "a real API server cannot be made to fail like this" };

test("Kubernetes writes all changes after an outage of the API server", embedded, async () => {
  await using scene = await Scene.importing();
  const gone = parseServiceName(`${namespaceOf(scene.service)}/gone`);
  const come = parseServiceName(`${namespaceOf(scene.service)}/come`);
  scene.setExport(makeState(WEST, { service: gone }, [makeEndpoint("10.2.0.9")]));
  await eventually(async () => assert.ok(await api.get(SERVICE_IMPORTS, gone)));
  await server?.faults.down();
  scene.removeExport(WEST, gone);
  scene.setExport(makeState(NORTH, { service: come }, [makeEndpoint("10.3.0.1")]));
  scene.setExport(scene.cart(["10.2.0.7"]));
  await sleep(1_000);
  await server?.faults.up();
  await eventually(async () => {
    assert.equal(await api.get(SERVICE_IMPORTS, gone), undefined);
    assert.equal(conditionOf(await api.get(SERVICE_IMPORTS, come), "Ready").status, "True");
    assert.deepEqual(await scene.addresses(), ["10.2.0.7"]);
  });
});

test("Kubernetes reports the message of a webhook that refuses a write, and retries", embedded, async () => {
  await using scene = await Scene.begun();
  const fault = server?.faults.add(
    { verbs: ["create"], resource: resourceName(SERVICES) },
    { kind: "deny", webhook: "policy.example.org", message: "no more Services" },
  );
  scene.setExport(scene.cart(["10.2.0.1"]));
  await eventually(async () => {
    const { reason, message } = conditionOf(await scene.import(), "Ready");
    assert.equal(reason, "Pending");
    assert.match(text(message), /policy\.example\.org.*no more Services/);
  });
  fault?.lift();
  await scene.ready();
});

test("Kubernetes recovers from expired watches and broken connections", embedded, async () => {
  await using scene = await Scene.importing();
  server?.faults.compact();
  server?.faults.expireWatches();
  scene.setExport(scene.cart(["10.2.0.3"]));
  await eventually(async () => assert.deepEqual(await scene.addresses(), ["10.2.0.3"]));
  server?.faults.dropConnections();
  scene.setExport(scene.cart(["10.2.0.4"]));
  await eventually(async () => assert.deepEqual(await scene.addresses(), ["10.2.0.4"]));
});

/** Deletes a CRD and creates it again. @param change edits its schemas of spec and status */
async function remake(
  kind: KindRef,
  between: () => Promise<void> = async () => {},
  change: (spec: Json, status: Json) => void = () => {},
): Promise<void> {
  const name = resourceName(kind);
  const definition = definitions().find(({ metadata }) => fields(metadata).name === name);
  assert.ok(definition);
  for (const version of items(fields(definition.spec).versions)) {
    const { spec, status } = fields(fields(fields(fields(version).schema).openAPIV3Schema).properties);
    change(fields(fields(spec).properties), fields(fields(status).properties));
  }
  await api.remove(CRDS, name);
  await eventually(async () => assert.equal(await api.get(CRDS, name), undefined));
  await between();
  await api.create(CRDS, definition);
  await eventually(async () => {
    await api.list(kind, "none");
  }); // The API server serves a new CRD after a moment.
}

function spec(changed: Json): (object: Json) => void {
  return (object) => {
    object.spec = { ...fields(object.spec), ...changed };
  };
}
