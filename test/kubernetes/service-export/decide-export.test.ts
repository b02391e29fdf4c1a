import assert from "node:assert/strict";
import { test } from "node:test";
import {
  decodeEndpointSlice,
  decodeService,
  decodeServiceExport,
} from "../../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../../src/kubernetes/objects/interners.ts";
import type { EndpointSliceObject } from "../../../src/kubernetes/objects/types.ts";
import { decideExport, type ExportDecision } from "../../../src/kubernetes/service-export/decide-export.ts";
import type { ExternalAddresses, ServiceExportState, ServiceRecord } from "../../../src/model/record.ts";
import { Interner } from "../../../src/wire/interner.ts";
import { decodeEndpoints, encodeEndpoints } from "../../../src/wire/services/endpoints-record.ts";
import {
  decodeService as decodeServiceRecord,
  encodeService,
} from "../../../src/wire/services/service-record.ts";
import { EAST } from "../../resolve/builders.ts";
import * as fc from "../../support/fast-check.ts";

const intern = createStringInterner();
const CREATED = "2026-05-01T10:00:00Z";
const EXTERNAL_ADDRESSES: ExternalAddresses = {
  kind: "LoadBalancer",
  addresses: [{ family: "IPv4", address: "192.0.2.1" }],
  ports: [],
};

interface Given {
  readonly name?: string;
  readonly exportMeta?: object;
  readonly exportSpec?: unknown;
  /** null: the Service does not exist. */
  readonly service?: object | null;
  readonly serviceLabels?: object;
  readonly slices?: readonly EndpointSliceObject[];
  /** The record exported before. */
  readonly before?: ServiceRecord;
  /** Whether the load balancer has all ports of the Service, and the maximum number of addresses. */
  readonly externalPorts?: boolean;
}

function decide({
  name = "cart",
  exportMeta,
  exportSpec,
  service = {},
  serviceLabels,
  slices = [],
  before,
  externalPorts = false,
}: Given): ExportDecision {
  const metadata = { namespace: "shop", name, creationTimestamp: CREATED };
  const dummy = { labels: { "dummy-svcexport": "dummy" }, annotations: { "dummy-svcexport": "dummy" } };
  const exported = decodeServiceExport(
    { metadata: { ...metadata, ...dummy, ...exportMeta }, spec: exportSpec },
    intern,
  );
  const labels = { "dummy-svc": "dummy", ...serviceLabels };
  const spec = {
    type: "ClusterIP",
    clusterIP: "10.96.0.7",
    clusterIPs: ["10.96.0.7"],
    ipFamilies: ["IPv4"],
    ...service,
  };
  const found =
    service === null ? undefined : decodeService({ metadata: { ...metadata, labels }, spec }, intern);
  const input = { cluster: EAST, export: exported!, service: found, slices, before };
  const addresses = Array.from({ length: 16 }, (_, at) => ({
    family: "IPv6" as const,
    address: `fd00::${(at + 1).toString(16)}`,
  }));
  return decideExport({
    ...input,
    findExternalAddresses: (_, ports) =>
      externalPorts ? { ...EXTERNAL_ADDRESSES, addresses, ports } : EXTERNAL_ADDRESSES,
  });
}

function stateOf(given: Given): ServiceExportState {
  const decision = decide(given);
  assert.equal(decision.kind, "export");
  return decision.kind === "export" ? decision.state : assert.fail();
}

function notesOf(given: Given): readonly string[] {
  const decision = decide(given);
  return decision.kind === "export" ? decision.notes : [];
}

interface SliceGiven {
  readonly name?: string;
  readonly labels?: object;
  readonly ports?: readonly object[];
  readonly addressType?: string;
}

function makeSlice(endpoints: readonly object[], given: SliceGiven = {}): EndpointSliceObject {
  const {
    name = "cart-abc",
    labels = {},
    ports = [{ name: "http", port: 8080, protocol: "TCP" }],
    addressType = "IPv4",
  } = given;
  const metadata = { namespace: "shop", name, labels: { "kubernetes.io/service-name": "cart", ...labels } };
  return decodeEndpointSlice({ metadata, addressType, ports, endpoints }, intern, "all")!;
}

const TYPES = [
  { title: "ClusterIP", service: {}, type: "ClusterSetIP" },
  { title: "NodePort", service: { type: "NodePort" }, type: "ClusterSetIP" },
  { title: "LoadBalancer", service: { type: "LoadBalancer" }, type: "ClusterSetIP" },
  { title: "headless", service: { clusterIP: "None", clusterIPs: ["None"] }, type: "Headless" },
];

for (const { title, service, type } of TYPES) {
  test(`decideExport exports a ${title} Service as ${type} (KEP-1645, Service Types)`, () => {
    const { record } = stateOf({ service });
    assert.equal(record.type, type);
    const isExposed = "type" in service;
    assert.equal(
      record.externalAddresses,
      isExposed ? EXTERNAL_ADDRESSES : undefined,
      "only NodePort and LoadBalancer Services have external addresses",
    );
  });
}

const REFUSALS = [
  { title: "without a Service", given: { service: null }, reason: "NoService", reported: "shop/cart" },
  {
    title: "of type ExternalName",
    given: { service: { type: "ExternalName", externalName: "x.example" } },
    reason: "InvalidServiceType",
    reported: "ExternalName",
  },
  {
    title: "of a type that does not exist yet",
    given: { service: { type: "Novel" } },
    reason: "InvalidServiceType",
    reported: "Novel",
  },
  {
    title: "whose Service was created for an import",
    given: { serviceLabels: { "causeway.dev/managed-by": "causeway" } },
    reason: "InvalidServiceType",
    reported: "created for an import",
  },
  {
    title: "whose name is not valid in DNS",
    given: { name: "a.b" },
    reason: "InvalidExport",
    reported: "shop/a.b",
  },
  {
    title: "without a creationTimestamp",
    given: { exportMeta: { creationTimestamp: "soon" } },
    reason: "InvalidExport",
    reported: "creationTimestamp",
  },
] as const;

for (const { title, given, reason, reported } of REFUSALS) {
  test(`decideExport refuses an export ${title}: ${reason}`, () => {
    const decision = decide(given);
    assert.equal(decision.kind, "refuse");
    if (decision.kind !== "refuse") return;
    assert.equal(decision.reason, reason);
    assert.ok(decision.message.includes(reported));
  });
}

test("decideExport copies the ports and policies of the Service, with defaults", () => {
  const ports = [
    { name: "tcp", port: 42, protocol: "TCP", targetPort: 9, appProtocol: "kubernetes.io/h2c" },
    { name: "udp", port: 42, protocol: "UDP" },
  ];
  const sticky = { sessionAffinity: "ClientIP", sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } } };
  const { cluster, record, version } = stateOf({
    service: { ports, ...sticky, internalTrafficPolicy: "Local", trafficDistribution: "PreferClose" },
  });
  assert.deepEqual([cluster, version], [EAST, undefined]);
  assert.deepEqual(record, {
    service: "shop/cart",
    type: "ClusterSetIP",
    exportedAtMs: Date.parse(CREATED),
    ports: [
      { name: "tcp", port: 42, protocol: "TCP", appProtocol: "kubernetes.io/h2c" },
      { name: "udp", port: 42, protocol: "UDP" },
    ],
    sessionAffinity: "ClientIP",
    sessionAffinityTimeoutSeconds: 10,
    internalTrafficPolicy: "Local",
    trafficDistribution: "PreferClose",
    ipFamilies: ["IPv4"],
    labels: [],
    annotations: [],
  });
  const plain = stateOf({}).record;
  assert.deepEqual(
    [
      plain.sessionAffinity,
      plain.sessionAffinityTimeoutSeconds,
      plain.internalTrafficPolicy,
      plain.trafficDistribution,
    ],
    ["None", undefined, "Cluster", undefined],
  );
  assert.equal(
    stateOf({ service: { sessionAffinity: "ClientIP" } }).record.sessionAffinityTimeoutSeconds,
    10_800,
  );
});

test("decideExport leaves out a port of an unknown protocol, and reports it", () => {
  const given = {
    service: {
      ports: [
        { port: 80, protocol: "TCP" },
        { port: 81, protocol: "QUIC" },
      ],
    },
  };
  assert.deepEqual(
    stateOf(given).record.ports.map(({ port }) => port),
    [80],
  );
  assert.deepEqual(notesOf(given), ["Port 81 is left out: protocol QUIC is not supported"]);
});

test("decideExport leaves out ports that conflict with others, and reports them", () => {
  const ports = [
    { name: "http", port: 80 },
    { name: "http", port: 81 },
    { name: "web", port: 80 },
    { port: 82 },
    { name: "Not_A_Label", port: 83 },
  ];
  assert.deepEqual(
    stateOf({ service: { ports } }).record.ports.map(({ port }) => port),
    [80],
  );
  assert.equal(notesOf({ service: { ports } }).length, 3);
});

function portRange(from: number, to: number, more: object = {}): readonly object[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    name: `p${from + at}`,
    port: from + at,
    ...more,
  }));
}

test("decideExport exports at most 100 ports, and reports the others", () => {
  const media = [...portRange(1, 102, { protocol: "UDP" }), ...portRange(200, 200)];
  const slices = [makeSlice([{ addresses: ["10.1.0.1"] }], { ports: media })];
  const { record, endpoints } = stateOf({ service: { ports: media }, slices });
  assert.deepEqual(
    record.ports.map(({ port }) => port),
    Array.from({ length: 100 }, (_, at) => at + 1),
  );
  assert.deepEqual(
    endpoints[0]?.ports.map(({ port }) => port),
    record.ports.map(({ port }) => port),
  );
  assert.deepEqual(notesOf({ service: { ports: media }, slices }), [
    "Ports 200/TCP, 101-102/UDP are left out: at most 100 ports are exported",
  ]);
});

test("decideExport prefers the ports, labels and annotations that are already exported", () => {
  const entriesOf = (from: number) =>
    Object.fromEntries(Array.from({ length: 32 }, (_, at) => [`key-${from + at}`, "x"]));
  const specOf = (entries: object) => ({ exportedLabels: entries, exportedAnnotations: entries });
  const before = stateOf({
    service: { ports: portRange(2, 101) },
    exportSpec: specOf(entriesOf(11)),
  }).record;
  const after = {
    service: { ports: portRange(1, 101) },
    exportSpec: specOf({ "a-new-one": "x", ...entriesOf(11) }),
  };
  assert.deepEqual(stateOf({ ...after, before }).record, before);
  assert.match(notesOf({ ...after, before }).join("\n"), /"a-new-one".*\n.*"a-new-one".*\nPort 1\/TCP/);
});

test("decideExport exports a Service of any size, and reports what it leaves out", async () => {
  const size = fc.constantFrom(1, 99, 100, 101, 130, 400);
  const entries = fc.tuple(fc.nat({ max: 60 }), fc.constantFrom(1, 63));
  await fc.assert(
    fc.property(size, size, entries, entries, (portCount, sliceCount, labels, annotations) => {
      const ports = portRange(1, portCount);
      const mapOf = (prefix: string, [count, length]: readonly [number, number]) =>
        Object.fromEntries(portRange(0, count).map((_, at) => [`${prefix}-${at}`, "v".repeat(length)]));
      const exportSpec = { exportedLabels: mapOf("l", labels), exportedAnnotations: mapOf("a", annotations) };
      const slices = [makeSlice([{ addresses: ["10.1.0.1"] }], { ports: portRange(1, sliceCount) })];
      const given = { service: { ports }, slices, exportSpec };
      const { record, endpoints } = stateOf(given);
      assert.doesNotThrow(() => [encodeService(record), encodeEndpoints(record.service, endpoints)]);
      const notes = notesOf(given).join("\n");
      const exported = new Set([...record.labels, ...record.annotations].map(([key]) => key));
      for (const map of Object.values(exportSpec))
        for (const key of Object.keys(map)) assert.ok(exported.has(key) || notes.includes(`"${key}"`), key);
      const leftOut = portCount - record.ports.length;
      assert.equal(leftOut, Math.max(0, portCount - 100));
      if (leftOut > 0)
        assert.match(notes, leftOut === 1 ? /Port 101.TCP is/ : new RegExp(`101-${portCount}/TCP are`));
    }),
  );
});

test("decideExport creates valid records from the longest values that the API server accepts", () => {
  const label = (at: number) => `p${at}`.padEnd(63, "x");
  const appProtocol = `${"a".repeat(63)}.${"b".repeat(63)}.${"c".repeat(63)}.${"d".repeat(61)}/${"e".repeat(63)}`;
  const ports = Array.from({ length: 150 }, (_, at) => ({ name: label(at), port: 10_001 + at, appProtocol }));
  const text = (prefix: string, count: number, length: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, "v".repeat(length)]));
  const slices = Array.from({ length: 40 }, (_, at) =>
    makeSlice(
      [
        {
          addresses: [`10.1.0.${at + 1}`],
          nodeName: `n${at}`.padEnd(253, "x"),
          zone: `z${at}`.padEnd(63, "x"),
        },
      ],
      { name: `s${at}`, ports: ports.map((each) => ({ ...each, port: each.port + at })) },
    ),
  );
  const exportSpec = { exportedLabels: text("l", 40, 63), exportedAnnotations: text("a", 30, 300) };
  const service = { type: "LoadBalancer", ports };
  const { record, endpoints } = stateOf({ service, slices, exportSpec, externalPorts: true });
  assert.deepEqual(decodeServiceRecord(encodeService(record), record.service), record);
  const interner = new Interner();
  const decoded = [...encodeEndpoints(record.service, endpoints).values()].flatMap((payload) =>
    decodeEndpoints(payload, record.service, interner),
  );
  assert.equal(decoded.length, 40);
});

test("decideExport creates only valid records, whatever the objects contain", async () => {
  const word = fc.oneof(
    fc.string(),
    fc.constantFrom("http", "TCP", "UDP", "eu-a", "a.b/c", "PreferClose", "ClientIP", "\ud800", ""),
  );
  const port = fc.record({
    name: word,
    port: fc.integer({ min: -1, max: 70_000 }),
    protocol: word,
    appProtocol: word,
  });
  const dictionary = fc.dictionary(word, fc.oneof(word, fc.string({ maxLength: 9_000 })), { maxKeys: 40 });
  const endpoint = fc.record({
    addresses: fc.array(fc.oneof(fc.ipV4(), fc.ipV6(), word), { maxLength: 2 }),
    hostname: word,
    zone: word,
    nodeName: word,
  });
  const service = fc.record({
    ports: fc.array(port, { maxLength: 5 }),
    sessionAffinity: word,
    sessionAffinityConfig: fc.record({ clientIP: fc.record({ timeoutSeconds: fc.integer() }) }),
    internalTrafficPolicy: word,
    trafficDistribution: word,
    ipFamilies: fc.array(fc.constantFrom("IPv4", "IPv6", "IPv9"), { maxLength: 3 }),
  });
  const slice = fc.tuple(
    fc.array(endpoint, { maxLength: 5 }),
    fc.array(port, { maxLength: 5 }),
    fc.constantFrom("IPv4", "IPv6"),
  );
  await fc.assert(
    fc.property(service, fc.array(slice, { maxLength: 3 }), dictionary, (spec, lists, entries) => {
      const slices = lists.map(([endpoints, ports, addressType], at) =>
        makeSlice(endpoints, { name: `s${at}`, ports, addressType }),
      );
      const creationTimestamp = "1960-01-01T00:00:00Z";
      const exportSpec = { exportedLabels: entries, exportedAnnotations: entries };
      const { record, endpoints } = stateOf({
        service: spec,
        slices,
        exportSpec,
        exportMeta: { creationTimestamp },
      });
      assert.deepEqual(decodeServiceRecord(encodeService(record), record.service), record);
      assert.doesNotThrow(() => encodeEndpoints(record.service, endpoints));
    }),
  );
});

const FAMILIES = [
  {
    title: "those of the Service, in its order",
    service: { ipFamilies: ["IPv6", "IPv4"] },
    families: ["IPv6", "IPv4"],
  },
  {
    title: "those of its ClusterIPs",
    service: { ipFamilies: undefined, clusterIPs: ["fd96::7"] },
    families: ["IPv6"],
  },
  {
    title: "those of its endpoints when it is headless",
    service: { ipFamilies: undefined, clusterIP: "None" },
    families: ["IPv6"],
    endpoints: ["fd00::1"],
  },
  {
    title: "IPv4 if nothing else is known",
    service: { ipFamilies: undefined, clusterIP: "None" },
    families: ["IPv4"],
  },
];

for (const { title, service, families, endpoints = [] } of FAMILIES) {
  test(`decideExport exports as IP families ${title}`, () => {
    const slices = [
      makeSlice(
        endpoints.map((address) => ({ addresses: [address] })),
        { addressType: "IPv6" },
      ),
    ];
    assert.deepEqual(stateOf({ service, slices }).record.ipFamilies, families);
  });
}

test("decideExport exports only the labels and annotations in the spec of the ServiceExport", () => {
  const exportSpec = {
    exportedLabels: { b: "2", a: "1" },
    exportedAnnotations: { note: "any text: really" },
  };
  const { record } = stateOf({ exportSpec });
  assert.deepEqual(record.labels, [
    ["a", "1"],
    ["b", "2"],
  ]);
  assert.deepEqual(record.annotations, [["note", "any text: really"]]);
});

const LEFT_OUT = [
  {
    title: "a reserved key",
    exportSpec: { exportedLabels: { "causeway.dev/record": "x", ok: "1" } },
    reported: 'keys with the prefix "causeway.dev/"',
  },
  {
    title: "an invalid key",
    exportSpec: { exportedLabels: { "a b": "x", ok: "1" } },
    reported: "not a valid label or annotation key",
  },
  {
    title: "a key that other clusters ignore",
    exportSpec: { exportedLabels: { "multicluster.kubernetes.io/service-name": "x", ok: "1" } },
    reported: "controllers act on",
  },
  {
    title: "a key that a GitOps tool acts on",
    exportSpec: { exportedLabels: { "app.kubernetes.io/instance": "shop", ok: "1" } },
    reported: '"app.kubernetes.io/instance" is left out: other clusters ignore',
  },
  {
    title: "an invalid label value",
    exportSpec: { exportedLabels: { a: "a b", ok: "1" } },
    reported: "not a valid label value",
  },
  {
    title: "a value that is not text",
    exportSpec: { exportedLabels: { a: 7, ok: "1" } },
    reported: "not a string",
  },
];

for (const { title, exportSpec, reported } of LEFT_OUT) {
  test(`decideExport leaves out ${title}, reports it, and exports the rest`, () => {
    assert.deepEqual(stateOf({ exportSpec }).record.labels, [["ok", "1"]]);
    const notes = notesOf({ exportSpec });
    assert.equal(notes.length, 1);
    assert.ok(notes[0]?.includes(reported), String(notes[0]));
  });
}

test("decideExport limits the number and size of labels and annotations", () => {
  const many = Object.fromEntries(
    Array.from({ length: 40 }, (_, at) => [`key-${String(at).padStart(2, "0")}`, "x"]),
  );
  const manyGiven = { exportSpec: { exportedLabels: many } };
  assert.equal(stateOf(manyGiven).record.labels.length, 32);
  assert.match(notesOf(manyGiven)[0]!, /"key-32", .*"key-39" are left out: at most 32 entries/);
  const bigGiven = { exportSpec: { exportedAnnotations: { a: "small", b: "ü".repeat(5_000), c: "small" } } };
  assert.deepEqual(stateOf(bigGiven).record.annotations, [
    ["a", "small"],
    ["c", "small"],
  ]);
  assert.match(notesOf(bigGiven)[0]!, /"b" is left out: .*8192 bytes/);
});

test("decideExport ignores imported slices and those of other Services", () => {
  const slices = [
    makeSlice([{ addresses: ["10.1.0.1"] }]),
    makeSlice([{ addresses: ["10.1.0.2"] }], {
      labels: { "multicluster.kubernetes.io/source-cluster": "west" },
    }),
    makeSlice([{ addresses: ["10.1.0.3"] }], {
      labels: { "multicluster.kubernetes.io/service-name": "cart" },
    }),
    makeSlice([{ addresses: ["10.1.0.4"] }], {
      labels: { "endpointslice.kubernetes.io/managed-by": "causeway.dev" },
    }),
    makeSlice([{ addresses: ["10.1.0.5"] }], { labels: { "kubernetes.io/service-name": "other" } }),
    makeSlice([{ addresses: ["cart.example"] }], { addressType: "FQDN" }),
  ];
  assert.deepEqual(
    stateOf({ slices }).endpoints.map(({ address }) => address),
    ["10.1.0.1"],
  );
});

test("decideExport reports that other clusters have to grant a platform namespace", () => {
  for (const namespace of ["kube-system", "openshift-dns"])
    assert.match(
      notesOf({ exportMeta: { namespace } }).join(),
      new RegExp(`^Other clusters import from namespace ${namespace} only if they grant it`),
    );
  assert.deepEqual(notesOf({}), []);
});

test("decideExport copies the conditions of endpoints", () => {
  const slices = [
    makeSlice([
      { addresses: ["10.1.0.1"], conditions: { ready: true, serving: false, terminating: true } },
      {
        addresses: ["10.1.0.2"],
        conditions: { ready: false, serving: true, terminating: true },
        hostname: "db-1",
        zone: "eu-a",
        nodeName: "n1",
      },
    ]),
  ];
  const same = { family: "IPv4", ports: slices[0]!.ports };
  assert.deepEqual(stateOf({ slices }).endpoints, [
    { ...same, address: "10.1.0.1", ready: true, serving: false, terminating: true },
    {
      ...same,
      address: "10.1.0.2",
      ready: false,
      serving: true,
      terminating: true,
      hostname: "db-1",
      zone: "eu-a",
      node: "n1",
    },
  ]);
});

test("decideExport merges an endpoint that is in several slices", () => {
  const old = makeSlice(
    [{ addresses: ["10.1.0.1"], conditions: { ready: false, serving: false, terminating: true } }],
    { name: "a" },
  );
  const fresh = makeSlice([{ addresses: ["10.1.0.1"], zone: "eu-a" }], {
    name: "b",
    ports: [
      { name: "http", port: 8080 },
      { name: "grpc", port: 90 },
    ],
  });
  const { endpoints } = stateOf({ slices: [old, fresh] });
  const { ready, serving, terminating, zone, ports } = endpoints[0]!;
  assert.deepEqual([endpoints.length, ready, serving, terminating, zone], [1, true, true, false, "eu-a"]);
  assert.deepEqual(ports, fresh.ports);
});

test("decideExport does not merge pods that share the address of their node", () => {
  const slices = [8080, 9090].map((port) =>
    makeSlice([{ addresses: ["172.18.1.9"], conditions: { ready: port === 9090, serving: port === 9090 } }], {
      name: `agent-${port}`,
      ports: [{ name: "web", port }],
    }),
  );
  assert.deepEqual(
    stateOf({ slices }).endpoints.map(({ address, ports, ready }) => [address, ports[0]?.port, ready]),
    [
      ["172.18.1.9", 8080, false],
      ["172.18.1.9", 9090, true],
    ],
  );
});

test("decideExport keeps the hostnames of pods that share the address of their node", () => {
  const pods = ["web-0", "web-1"].map((hostname) => ({ addresses: ["172.18.1.9"], hostname }));
  const { endpoints, record } = stateOf({ slices: [makeSlice([...pods, pods[0]!], { ports: [] })] });
  assert.deepEqual(
    endpoints.map(({ hostname }) => hostname),
    ["web-0", "web-1"],
  );
  const payloads = encodeEndpoints(record.service, endpoints).values();
  const decoded = [...payloads].map((payload) => decodeEndpoints(payload, record.service, new Interner()));
  assert.deepEqual(decoded.flat(), endpoints);
});

test("decideExport limits the endpoints of one address, prefers ready ones, and reports it", () => {
  const sliceOf = (port: number, count: number) =>
    makeSlice([{ addresses: ["172.18.1.9"], conditions: { ready: port === 40 } }], {
      name: `agent-${port}`,
      ports: Array.from({ length: count }, (_, at) => ({
        name: `p${at}`.padEnd(63, "x"),
        port: port * 100 + at,
      })),
    });
  for (const { count, left } of [
    { count: 1, left: 32 },
    { count: 100, left: 6 },
  ]) {
    const slices = Array.from({ length: 40 }, (_, at) => sliceOf(at + 1, count));
    const { endpoints, record } = stateOf({ slices });
    assert.equal(endpoints.length, left);
    assert.ok(endpoints.some(({ ready }) => ready));
    assert.doesNotThrow(() => encodeEndpoints(record.service, endpoints));
    assert.match(
      notesOf({ slices }).join(),
      new RegExp(`^${40 - left} of 40 endpoints at 172.18.1.9 are left out`),
    );
  }
});

test("decideExport limits the different lists of ports, prefers ready endpoints, and reports it", () => {
  const slices = Array.from({ length: 70 }, (_, at) =>
    makeSlice([{ addresses: [`10.1.0.${at + 1}`], conditions: { ready: at >= 10 } }], {
      name: `s${at}`,
      ports: [{ name: "http", port: 8_000 + at }],
    }),
  );
  const { endpoints } = stateOf({ slices });
  assert.equal(endpoints.length, 64);
  assert.equal(endpoints.filter(({ ready }) => ready).length, 60);
  assert.deepEqual(notesOf({ slices }), [
    "6 endpoints are left out: at most 64 different lists of ports are exported",
  ]);
});

test("decideExport does not depend on the order of slices and endpoints", async () => {
  const endpoint = fc.record({
    addresses: fc.tuple(fc.nat({ max: 5 }).map((host) => `10.1.0.${host}`)),
    conditions: fc.record({ ready: fc.boolean(), serving: fc.boolean(), terminating: fc.boolean() }),
  });
  const ports = fc.constantFrom(
    [{ name: "http", port: 1 }],
    [
      { name: "http", port: 2 },
      { name: "grpc", port: 3 },
    ],
    [],
  );
  const slice = fc.tuple(
    fc.uniqueArray(endpoint, { selector: ({ addresses }) => addresses[0], maxLength: 5 }),
    ports,
  );
  await fc.assert(
    fc.property(fc.array(slice, { maxLength: 4 }), (given) => {
      const slices = given.map(([endpoints, list], at) =>
        makeSlice(endpoints, { name: `s${at}`, ports: list }),
      );
      const mirrored = given.map(([endpoints, list], at) =>
        makeSlice(endpoints.toReversed(), { name: `s${at}`, ports: list }),
      );
      assert.deepEqual(stateOf({ slices: mirrored.toReversed() }), stateOf({ slices }));
    }),
  );
});

test("decideExport limits the endpoints of a Service, prefers ready ones, and reports it", () => {
  const addresses = Array.from({ length: 10_010 }, (_, at) => `10.1.${at >> 8}.${at & 255}`);
  const slices = [
    makeSlice(addresses.map((address, at) => ({ addresses: [address], conditions: { ready: at >= 100 } }))),
  ];
  const { endpoints } = stateOf({ slices });
  assert.equal(endpoints.length, 10_000);
  assert.equal(endpoints.filter(({ ready }) => ready).length, 9_910);
  assert.equal(endpoints[0]?.address, "10.1.0.0");
  assert.deepEqual(notesOf({ slices }), ["10 endpoints are left out: at most 10000 are exported"]);
});

test("decideExport reuses the endpoint objects of the cache", () => {
  const slices = [makeSlice([{ addresses: ["10.1.0.1"] }])];
  assert.equal(stateOf({ slices }).endpoints[0], slices[0]!.endpoints[0]);
});

const ONE = { addresses: ["10.1.0.1"] };
const MANY_PORTS = Array.from({ length: 101 }, (_, at) => ({ name: `p${at}`, port: at + 1 }));
const FAULTY_SLICES: readonly [string, readonly object[], SliceGiven, RegExp][] = [
  ["host names", [{ addresses: ["pg.db.example"] }], { addressType: "FQDN" }, /type FQDN/],
  ["an invalid address", [ONE, { addresses: ["010.1.0.2"] }], {}, /without a valid address/],
  ["a second address", [{ addresses: ["10.1.0.1", "10.1.0.2"] }], {}, /first address/],
  ["an invalid zone", [{ ...ONE, zone: "eu a" }], {}, /zone/],
  ["a port without a number", [ONE], { ports: [{ name: "all" }] }, /without a number/],
  ["too many ports", [ONE], { ports: MANY_PORTS }, /at most 100 ports/],
  ["a multicast address", [{ addresses: ["239.0.0.1"] }], {}, /refuse.*239\.0\.0\.1/],
  [
    "a family that the Service lacks",
    [{ addresses: ["fd00::1"] }],
    { addressType: "IPv6" },
    /IPv6.*ipFamilies/,
  ],
  [
    "labels of an import",
    [ONE],
    { labels: { "multicluster.kubernetes.io/service-name": "x" } },
    /label multicluster/,
  ],
];

for (const [title, endpoints, given, expected] of FAULTY_SLICES) {
  test(`decideExport reports an EndpointSlice with ${title}`, () => {
    const notes = notesOf({ slices: [makeSlice(endpoints, given), makeSlice([ONE], { name: "cart-def" })] });
    assert.equal(notes.length, 1, notes.join("\n"));
    assert.match(notes[0]!, expected);
  });
}

test("decideExport names only a few of many EndpointSlices with the same fault", () => {
  const slices = Array.from({ length: 500 }, (_, at) =>
    makeSlice([ONE], { name: `s${at}`, addressType: "FQDN" }),
  );
  assert.match(notesOf({ slices }).join("\n"), /^EndpointSlice s0, s1, s10 and 497 more: [^\n]*$/);
});

test("decideExport reports addresses of the load balancer that cannot be used", () => {
  const metadata = { namespace: "shop", name: "cart", creationTimestamp: CREATED };
  const status = { loadBalancer: { ingress: [{ ip: "239.0.0.1" }, { hostname: "lb.example" }] } };
  const decision = decideExport({
    cluster: EAST,
    export: decodeServiceExport({ metadata }, intern)!,
    service: decodeService(
      { metadata, spec: { type: "LoadBalancer", ports: [{ port: 80 }] }, status },
      intern,
    ),
    slices: [],
    findExternalAddresses: () => undefined,
  });
  assert.deepEqual(decision.kind === "export" && decision.notes, [
    "Load balancer address 239.0.0.1 is left out: other clusters refuse such addresses",
    "Load balancer lb.example is left out until its name resolves to a usable address",
  ]);
});
