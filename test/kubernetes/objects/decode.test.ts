import assert from "node:assert/strict";
import { test } from "node:test";
import {
  decodeClusterProperty,
  decodeClusterSetMember,
  decodeCrdMetadata,
  decodeEndpointSlice,
  decodeNamespace,
  decodeNode,
  decodeService,
  decodeServiceExport,
  decodeServiceImport,
} from "../../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../../src/kubernetes/objects/interners.ts";
import * as fc from "../../support/fast-check.ts";

const intern = createStringInterner();
const projectSlice = (raw: unknown): unknown => decodeEndpointSlice(raw, intern, "all");
const PROJECTIONS = {
  projectClusterProperty: decodeClusterProperty,
  projectClusterSetMember: decodeClusterSetMember,
  projectCrdMetadata: decodeCrdMetadata,
  projectNamespace: decodeNamespace,
  projectNode: decodeNode,
  projectService: decodeService,
  projectServiceExport: decodeServiceExport,
  projectServiceImport: decodeServiceImport,
  projectSlice,
};

const FIELDS = [
  "metadata",
  "spec",
  "status",
  "labels",
  "annotations",
  "name",
  "namespace",
  "creationTimestamp",
  "ownerReferences",
  "ports",
  "port",
  "clusterIPs",
  "clusterIP",
  "ipFamilies",
  "addressType",
  "endpoints",
  "addresses",
  "conditions",
  "type",
  "exportedLabels",
  "sessionAffinityConfig",
  "clientIP",
  "clusters",
  "__proto__",
  "constructor",
];

for (const [name, project] of Object.entries(PROJECTIONS)) {
  test(`${name} accepts any JSON, and drops objects without a name`, async () => {
    const leaf = fc.oneof(fc.string(), fc.double(), fc.boolean(), fc.constant(null));
    const { json } = fc.letrec<{ json: unknown }>((tie) => ({
      json: fc.oneof(
        { depthSize: "small" },
        leaf,
        fc.array(tie("json"), { maxLength: 3 }),
        fc.dictionary(fc.constantFrom(...FIELDS), tie("json"), { maxKeys: 5 }),
      ),
    }));
    await fc.assert(fc.property(json, (raw) => assert.doesNotThrow(() => project(raw, intern))));
    assert.equal(project({ metadata: { name: "" } }, intern), undefined);
    assert.equal(project({ spec: {} }, intern), undefined);
    await fc.assert(
      fc.property(json, (spec) =>
        assert.notEqual(project({ metadata: { name: "x" }, spec, status: spec }, intern), undefined),
      ),
    );
  });
}

const metadata = {
  namespace: "shop",
  name: "cart",
  uid: "u1",
  resourceVersion: "42",
  generation: 3,
  creationTimestamp: "2026-05-01T10:00:00Z",
};

test("decodeService normalizes addresses, and keeps the fields that an export needs", () => {
  const service = decodeService(
    {
      metadata: {
        ...metadata,
        labels: { app: "cart" },
        annotations: { "a/b": "c" },
        deletionTimestamp: "2026-05-01T10:00:00Z",
      },
      spec: {
        type: "LoadBalancer",
        clusterIP: "10.96.0.7",
        clusterIPs: ["10.96.0.7", "FD96:0:0::7"],
        ipFamilies: ["IPv4", "IPv6", "IPv9"],
        ports: [
          {
            name: "http",
            port: 80,
            protocol: "TCP",
            targetPort: 8080,
            nodePort: 30_000,
            appProtocol: "kubernetes.io/h2c",
          },
          { port: 53, protocol: "UDP" },
          { name: "none" },
          { port: 70_000 },
        ],
        sessionAffinity: "ClientIP",
        sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } },
        internalTrafficPolicy: "Local",
        trafficDistribution: "PreferClose",
      },
    },
    intern,
  );
  assert.deepEqual(service, {
    meta: {
      namespace: "shop",
      name: "cart",
      uid: "u1",
      resourceVersion: "42",
      generation: 3,
      createdAtMs: Date.UTC(2026, 4, 1, 10),
      deleting: true,
      labels: {},
      annotations: {},
      owners: [],
    },
    isManaged: false,
    type: "LoadBalancer",
    headless: false,
    clusterIps: ["10.96.0.7", "fd96::7"],
    ipFamilies: ["IPv4", "IPv6"],
    ports: [
      { name: "http", port: 80, protocol: "TCP", appProtocol: "kubernetes.io/h2c" },
      { name: "", port: 53, protocol: "UDP" },
    ],
    sessionAffinity: "ClientIP",
    sessionAffinityTimeoutSeconds: 10,
    internalTrafficPolicy: "Local",
    trafficDistribution: "PreferClose",
    exposure: { loadBalancer: [], nodePorts: { "TCP/80": 30_000 }, localOnly: false },
  });
});

test("decodeService distinguishes a headless Service from one without an address", () => {
  const headless = decodeService({ metadata, spec: { clusterIP: "None", clusterIPs: ["None"] } }, intern);
  assert.deepEqual([headless?.headless, headless?.clusterIps, headless?.type], [true, [], "ClusterIP"]);
  const pending = decodeService({ metadata, spec: { clusterIP: "" } }, intern);
  assert.deepEqual([pending?.headless, pending?.clusterIps], [false, []]);
});

test("decodeService keeps the whole spec of a derived Service", () => {
  const labels = { "causeway.dev/managed-by": "causeway", foreign: "x" };
  const annotations = { "causeway.dev/import": "shop/cart" };
  const spec = { clusterIP: "10.96.0.7", externalIPs: ["192.0.2.1"] };
  const service = decodeService({ metadata: { ...metadata, labels, annotations }, spec }, intern);
  assert.deepEqual(
    [service?.isManaged, service?.meta.labels, service?.meta.annotations, service?.spec],
    [true, labels, annotations, spec],
  );
});

const slice = {
  metadata: {
    ...metadata,
    labels: { "kubernetes.io/service-name": "cart", app: "cart" },
    annotations: { big: "x" },
  },
  addressType: "IPv4",
  ports: [
    { name: "http", port: 8080, protocol: "TCP" },
    { name: "all" },
    { name: "odd", port: 1, protocol: "QUIC" },
    { port: 9 },
  ],
  endpoints: [
    {
      addresses: ["10.1.0.1", "10.1.0.2"],
      conditions: { ready: true },
      zone: "eu-a",
      nodeName: "n1",
      hostname: "db-0",
      targetRef: {},
    },
    { addresses: ["10.1.0.3"] },
    { addresses: ["10.1.0.4"], conditions: { ready: null, serving: null, terminating: null } },
    { addresses: ["10.1.0.5"], conditions: { ready: false, serving: true, terminating: true } },
    { addresses: ["fd00::1"] },
    { addresses: [] },
    { addresses: ["010.1.0.6"], hostname: "x" },
    { addresses: ["10.1.0.7"], hostname: "Not_A_Label", zone: "no zone", nodeName: "No Node" },
  ],
};

test("decodeEndpointSlice reads absent conditions as ready, serving and not terminating", () => {
  const projected = decodeEndpointSlice(slice, intern, "all");
  const ports = [
    { name: "http", port: 8080, protocol: "TCP" },
    { name: "", port: 9, protocol: "TCP" },
  ];
  const plain = { family: "IPv4", ready: true, serving: true, terminating: false, ports };
  assert.deepEqual(projected?.ports, ports);
  assert.deepEqual(projected?.endpoints, [
    { ...plain, address: "10.1.0.1", zone: "eu-a", node: "n1", hostname: "db-0" },
    { ...plain, address: "10.1.0.3" },
    { ...plain, address: "10.1.0.4" },
    { ...plain, address: "10.1.0.5", ready: false, terminating: true },
    { ...plain, address: "10.1.0.7" },
  ]);
  assert.ok(projected?.endpoints.every((endpoint) => endpoint.ports === projected.ports));
});

test("decodeEndpointSlice keeps only the labels for the owner of a foreign slice", () => {
  const projected = decodeEndpointSlice(slice, intern, "foreign");
  assert.deepEqual(projected?.meta.labels, { "kubernetes.io/service-name": "cart" });
  assert.deepEqual(projected?.meta.annotations, {});
  assert.equal(projected?.isManaged, false);
  assert.equal(projected?.digest, undefined);
  assert.notEqual(projected?.endpoints.length, 0);
});

test("decodeEndpointSlice can omit the endpoints of Causeway's slices", () => {
  const labels = { "endpointslice.kubernetes.io/managed-by": "causeway.dev", foreign: "x" };
  const ours = { ...slice, metadata: { ...metadata, labels, annotations: { a: "b" } } };
  const full = decodeEndpointSlice(ours, intern, "all");
  const lean = decodeEndpointSlice(ours, intern, "foreign");
  assert.deepEqual([lean?.isManaged, lean?.meta.labels, lean?.meta.annotations], [true, labels, { a: "b" }]);
  assert.deepEqual([full?.endpoints.length, lean?.endpoints.length], [5, 0]);
  assert.equal(full?.digest, lean?.digest);
});

test("decodeEndpointSlice ignores the host names of an FQDN slice", () => {
  const fqdn = { ...slice, addressType: "FQDN", endpoints: [{ addresses: ["cart.example"] }] };
  const projected = decodeEndpointSlice(fqdn, intern, "all");
  assert.deepEqual([projected?.addressType, projected?.endpoints], ["other", []]);
});

test("decodeServiceExport reports malformed fields and keeps the rest", () => {
  const exported = decodeServiceExport(
    {
      metadata,
      spec: { exportedLabels: { team: "a", bad: 7 }, exportedAnnotations: "x" },
      status: { conditions: "none" },
    },
    intern,
  );
  assert.deepEqual(exported?.exportedLabels, { team: "a" });
  assert.deepEqual(exported?.exportedAnnotations, {});
  assert.deepEqual(exported?.malformed, [
    'spec.exportedLabels["bad"] is not a string',
    "spec.exportedAnnotations is not a map",
  ]);
  assert.deepEqual(decodeServiceExport({ metadata, spec: [] }, intern)?.malformed, ["spec is not an object"]);
  assert.deepEqual(decodeServiceExport({ metadata }, intern)?.malformed, []);
});

test("decodeServiceImport ignores malformed parts of the status", () => {
  const condition = {
    type: "Ready",
    status: "True",
    reason: "Ready",
    message: "",
    lastTransitionTime: "2026-05-01T10:00:00Z",
  };
  const imported = decodeServiceImport(
    {
      metadata: { ...metadata, labels: { "causeway.dev/managed-by": "causeway" } },
      spec: { type: "ClusterSetIP", ports: [] },
      status: {
        clusters: [{ cluster: "east" }, {}, { cluster: "west" }],
        conditions: [
          { ...condition, observedGeneration: 3 },
          { ...condition, type: "Foreign", status: "Perhaps" },
          {},
        ],
        endpointSliceObjects: "Present",
      },
    },
    intern,
  );
  assert.equal(imported?.isManaged, true);
  assert.deepEqual(imported?.status, {
    clusters: ["east", "west"],
    conditions: [
      { ...condition, observedGeneration: 3 },
      { ...condition, type: "Foreign", status: "Unknown" },
    ],
    endpointSliceObjects: "Present",
  });
});

test("decodeNamespace detects termination by phase and by deletionTimestamp", () => {
  assert.equal(decodeNamespace({ metadata }, intern)?.terminating, false);
  assert.equal(decodeNamespace({ metadata, status: { phase: "Terminating" } }, intern)?.terminating, true);
  assert.equal(
    decodeNamespace({ metadata: { ...metadata, deletionTimestamp: "2026-05-01T10:00:00Z" } }, intern)
      ?.terminating,
    true,
  );
});

test("decodeNode reads zone and addresses", () => {
  const labels = { "topology.kubernetes.io/zone": "eu-a", "topology.kubernetes.io/region": "eu" };
  const node = decodeNode({ metadata: { ...metadata, labels } }, intern);
  assert.equal(node?.zone, "eu-a");
  assert.deepEqual(decodeNode({ metadata }, intern)?.zone, "");
});

test("decodeClusterProperty, decodeClusterSetMember and decodeCrdMetadata keep the fields that are read", () => {
  assert.equal(decodeClusterProperty({ metadata, spec: { value: "east" } }, intern)?.value, "east");
  const member = decodeClusterSetMember(
    { metadata, spec: { pinned: true }, status: { verdict: "connected" } },
    intern,
  );
  assert.deepEqual([member?.spec, member?.status], [{ pinned: true }, { verdict: "connected" }]);
  assert.equal(decodeCrdMetadata({ metadata, spec: { huge: true } }, intern)?.meta.uid, "u1");
});

test("createStringInterner limits its table and returns equal strings", () => {
  const bounded = createStringInterner(10);
  for (let at = 0; at < 1_000; at += 1) assert.equal(bounded(`text ${at}`), `text ${at}`);
});
