import assert from "node:assert/strict";
import { test } from "node:test";
import {
  isAsPlanned,
  planAnnotations,
  sliceMetadata,
} from "../../../src/kubernetes/endpoint-slice/slice-metadata.ts";
import { decodeEndpointSlice, decodeServiceImport } from "../../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../../src/kubernetes/objects/interners.ts";
import { sliceContent } from "../../../src/kubernetes/objects/slice-content.ts";
import type { EndpointSliceObject, ServiceImportObject } from "../../../src/kubernetes/objects/types.ts";
import { restoreAllRecords, restoreRecords } from "../../../src/kubernetes/restore/restore-records.ts";
import type { PeerState } from "../../../src/model/member.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { ORIGIN_ANNOTATION, RECORD_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { planSlices, type SlicePlan } from "../../../src/resolve/outputs/plan-slices.ts";
import { effectivePeerState } from "../../../src/resolve/selection/cluster-facts.ts";
import { withReachableEndpoints } from "../../../src/resolve/selection/cross-network.ts";
import {
  CART,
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
  type Setting,
  silentFor,
  WEST,
} from "../../resolve/builders.ts";
import * as fc from "../../support/fast-check.ts";

const intern = createStringInterner();

/** Returns a slice as the API server has it after the plan was written. */
function write(
  plan: SlicePlan,
  edit: { readonly annotations?: object; readonly labels?: object } = {},
): EndpointSliceObject {
  const { labels, annotations } = sliceMetadata(plan, undefined);
  const metadata = {
    namespace: "shop",
    name: plan.name,
    labels: { ...labels, ...edit.labels },
    annotations: { ...annotations, ...edit.annotations },
  };
  return decodeEndpointSlice(JSON.parse(JSON.stringify({ metadata, ...sliceContent(plan) })), intern, "all")!;
}

function planAll(
  states: readonly ServiceExportState[],
  setting: Setting = {},
  existing: readonly EndpointSliceObject[] = [],
): readonly SlicePlan[] {
  const names = new Set(existing.map(({ meta }) => meta.name));
  return planSlices(resolve(states, { nodeZones: ["eu-a"], ...setting }), makeContext({ existing: names }));
}

test("restoreRecords returns every record, version and endpoint that was written", async () => {
  await fc.assert(
    fc.property(exportStates, fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), (states, epoch) => {
      const versioned = states.map((state, at) =>
        at === 0 ? { ...state, version: { epoch, seq: 7n } } : state,
      );
      const setting = { clusterIps: ["10.96.0.7", "fd96::7"] };
      const { states: read, problems } = restoreRecords(
        CART,
        planAll(versioned, setting).map((plan) => write(plan)),
        undefined,
      );
      assert.deepEqual(problems, []);
      const { type, ipFamilies } = resolve(states, setting);
      for (const { cluster, record, version, endpoints } of read) {
        const expected = versioned.find((state) => state.cluster === cluster)!;
        assert.deepEqual(record, expected.record);
        assert.deepEqual(version, expected.version);
        const kept = expected.endpoints.filter(
          ({ family }) => type === "Headless" || ipFamilies.includes(family),
        );
        assert.deepEqual(
          endpoints.map(({ address, ready, serving, terminating, zone, ports }) => ({
            address,
            ready,
            serving,
            terminating,
            zone,
            ports,
          })),
          kept.map(({ address, ready, serving, terminating, zone, ports }) => ({
            address,
            ready,
            serving,
            terminating,
            zone,
            ports,
          })),
        );
      }
      assert.equal(read.length, states.length);
    }),
  );
});

test("restoreRecords returns records that resolve to the existing slices: a restart writes nothing", async () => {
  await fc.assert(
    fc.property(exportStates, clusterFacts, clusterIps, (states, facts, ips) => {
      const setting = { facts, clusterIps: ips, expireAfterMs: Number.POSITIVE_INFINITY };
      const written = planAll(states, setting).map((plan) => write(plan));
      const restarted = facts.map((known) => ({
        ...known,
        verdict: "unknown" as PeerState,
        restoredVerdict: effectivePeerState(known),
      }));
      const again = planAll(
        restoreRecords(CART, written, undefined).states,
        { ...setting, facts: [...restarted] },
        written,
      );
      assert.deepEqual(
        again.map(({ name }) => name),
        written.map(({ meta }) => meta.name),
      );
      for (const [at, plan] of again.entries()) assert.ok(isAsPlanned(written[at]!, plan));
    }),
  );
});

test("restoreRecords returns external addresses, and the number of pods behind them", () => {
  const addresses = [{ family: "IPv4" as const, address: "192.0.2.1" }];
  const externalAddresses = { kind: "LoadBalancer" as const, addresses, ports: [HTTP] };
  const pods = ["10.2.0.1", "10.2.0.2"].map((address, at) => makeEndpoint(address, { ready: at === 0 }));
  const [here, there] = [{ network: "a" }, { network: "b" }];
  const seen = withReachableEndpoints(makeState(WEST, { externalAddresses }, pods), here, there);
  const written = planAll([seen]).map((plan) => write(plan));
  const [read] = restoreRecords(CART, written, undefined).states;
  assert.deepEqual(read?.backingPods, { ready: 1, total: 2 });
  assert.deepEqual(read, seen);
});

const demotedStates = [
  makeState(EAST, {}, [makeEndpoint("10.1.0.1")]),
  makeState(WEST, {}, [
    makeEndpoint("10.2.0.1"),
    makeEndpoint("10.2.0.2", { ready: false, serving: false }),
    makeEndpoint("10.2.0.3", { ready: false, terminating: true }),
  ]),
];

function demoted(): readonly SlicePlan[] {
  return planAll(demotedStates, { facts: [silentFor(WEST, MINUTE_MS)] });
}

test("planAnnotations has the conditions of the origin only if the slice differs", () => {
  const [east, west] = demoted().map((plan) => planAnnotations(plan));
  assert.equal(east?.[ORIGIN_ANNOTATION], undefined);
  assert.deepEqual(JSON.parse(west?.[ORIGIN_ANNOTATION] ?? ""), { v: 1, conditions: "306" });
});

test("planAnnotations keeps 64-bit versions as decimal text", () => {
  const version = { epoch: 2n ** 63n, seq: 2n ** 64n - 1n };
  const [plan] = planAll([{ ...makeState(WEST), version }]);
  const { epoch, seq, v } = JSON.parse(planAnnotations(plan!)[RECORD_ANNOTATION]!) as Record<string, unknown>;
  assert.deepEqual([v, epoch, seq], [1, "9223372036854775808", "18446744073709551615"]);
});

const BROKEN_OWNERS = [
  { title: "no JSON", text: "{", expected: "must be JSON with v=1" },
  { title: "another version", text: '{"v":2,"conditions":"306"}', expected: "v=1" },
  { title: "too few conditions", text: '{"v":1,"conditions":"30"}', expected: "3 digits" },
  { title: "conditions that are none", text: '{"v":1,"conditions":"309"}', expected: "digits from 0 to 7" },
  { title: "conditions of another kind", text: '{"v":1,"conditions":[3,0,6]}', expected: "digits" },
];

for (const { title, text, expected } of BROKEN_OWNERS) {
  test(`restoreRecords reports an owner annotation with ${title}, and uses endpoints that serve`, () => {
    const written = demoted().map((plan) =>
      write(plan, plan.cluster === WEST ? { annotations: { [ORIGIN_ANNOTATION]: text } } : {}),
    );
    const { states, problems } = restoreRecords(CART, written, undefined);
    assert.equal(problems.length, 1);
    assert.ok(problems[0]!.message.includes(expected), problems[0]!.message);
    const west = states.find(({ cluster }) => cluster === WEST);
    assert.deepEqual(
      west?.endpoints.map(({ ready }) => ready),
      [true, false, true],
    );
  });
}

const BROKEN_RECORDS = [
  { title: "no JSON", edit: () => "{", expected: "must be a JSON object" },
  { title: "JSON that is no object", edit: () => "[]", expected: "must be a JSON object" },
  {
    title: "another version",
    edit: (record: object) => JSON.stringify({ ...record, v: 2 }),
    expected: "version v must be 1: got 2",
  },
  {
    title: "thousands of levels",
    edit: () => `{"v":${"[".repeat(20_000)}${"]".repeat(20_000)}}`,
    expected: "must be a JSON object",
  },
  {
    title: "ports that no peer would accept",
    edit: (record: object) => JSON.stringify({ ...record, ports: [HTTP, HTTP] }),
    expected: "ports[].name",
  },
  {
    title: "no type",
    edit: (record: object) => JSON.stringify({ ...record, type: "Novel" }),
    expected: 'type must be ClusterSetIP or Headless: got "Novel"',
  },
  {
    title: "no age",
    edit: (record: object) => JSON.stringify({ ...record, exportedAtMs: "old" }),
    expected: "exportedAtMs",
  },
  {
    title: "no affinity",
    edit: (record: object) => JSON.stringify({ ...record, sessionAffinity: null }),
    expected: "sessionAffinity",
  },
  {
    title: "no policy",
    edit: (record: object) => JSON.stringify({ ...record, internalTrafficPolicy: 1 }),
    expected: "internalTrafficPolicy",
  },
];

const importObject = decodeServiceImport(
  {
    metadata: {
      namespace: "shop",
      name: "cart",
      labels: { "causeway.dev/managed-by": "causeway", team: "a" },
      annotations: { "multicluster.kubernetes.io/derived-service": "derived-bsqa4s8pq5" },
    },
    spec: {
      type: "ClusterSetIP",
      ports: [{ name: "http", port: 80, protocol: "TCP" }],
      ips: ["10.96.0.7"],
      ipFamilies: ["IPv4"],
      sessionAffinity: "ClientIP",
      sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } },
      internalTrafficPolicy: "Local",
      trafficDistribution: "PreferClose",
    },
    status: { clusters: [{ cluster: "west" }] },
  },
  intern,
) as ServiceImportObject;

for (const { title, edit, expected } of BROKEN_RECORDS) {
  test(`restoreRecords reports a record annotation with ${title}, and uses the values of the ServiceImport`, () => {
    const [plan] = planAll([makeState(WEST, {}, [makeEndpoint("10.2.0.1")])]);
    const text = edit(JSON.parse(planAnnotations(plan!)[RECORD_ANNOTATION]!) as object);
    const written = [write(plan!, { annotations: { [RECORD_ANNOTATION]: text } })];
    const { states, problems } = restoreRecords(CART, written, importObject);
    assert.equal(problems.length, 2);
    assert.ok(problems[0]!.message.includes(expected), problems[0]!.message);
    assert.equal(problems[0]!.object, `shop/${plan!.name}`);
    assert.deepEqual(states, [
      {
        cluster: WEST,
        record: {
          service: CART,
          type: "ClusterSetIP",
          exportedAtMs: Number.MAX_SAFE_INTEGER,
          ports: [HTTP],
          sessionAffinity: "ClientIP",
          sessionAffinityTimeoutSeconds: 10,
          internalTrafficPolicy: "Local",
          trafficDistribution: "PreferClose",
          ipFamilies: ["IPv4"],
          labels: [["team", "a"]],
          annotations: [],
        },
        endpoints: [makeEndpoint("10.2.0.1")],
      },
    ]);
  });
}

test("restoreRecords finds an exporter that only the ServiceImport names", () => {
  const { states, problems } = restoreRecords(CART, [], importObject);
  assert.deepEqual(
    states.map(({ cluster, endpoints }) => [cluster, endpoints]),
    [[WEST, []]],
  );
  assert.equal(problems.length, 1);
});

test("restoreRecords finds every exporter without a ServiceImport", () => {
  const written = planAll([makeState(WEST), makeState(NORTH)]).map((plan) => write(plan));
  const { states, problems } = restoreRecords(CART, written, undefined);
  assert.deepEqual(problems, []);
  assert.deepEqual(
    states.map(({ cluster }) => cluster),
    [NORTH, WEST],
  );
});

test("restoreRecords reports a cluster whose record is lost", () => {
  const [plan] = planAll([makeState(WEST)]);
  const { states, problems } = restoreRecords(
    CART,
    [write(plan!, { annotations: { [RECORD_ANNOTATION]: "{" } })],
    undefined,
  );
  assert.deepEqual(states, []);
  assert.match(problems[1]!.message, /"west".*unknown until the cluster connects/);
});

test("restoreRecords uses the newest of several records", () => {
  const at = (seq: bigint): SlicePlan =>
    planAll([{ ...makeState(WEST, { exportedAtMs: Number(seq) }), version: { epoch: 1n, seq } }])[0]!;
  const renamed = (plan: SlicePlan, name: string): SlicePlan => ({ ...plan, name });
  for (const order of [
    [1n, 2n],
    [2n, 1n],
  ] as const) {
    const written = order.map((seq) => write(renamed(at(seq), `slice-${seq}`)));
    assert.equal(restoreRecords(CART, written, undefined).states[0]?.record.exportedAtMs, 2);
  }
});

test("restoreRecords prefers a record with a version", () => {
  const [versioned] = planAll([{ ...makeState(WEST, { exportedAtMs: 2 }), version: { epoch: 1n, seq: 1n } }]);
  const [other] = planAll([makeState(WEST, { exportedAtMs: 1 })]);
  for (const order of [
    [versioned, other],
    [other, versioned],
  ]) {
    const written = order.map((plan, at) => write({ ...plan!, name: `slice-${at}` }));
    assert.equal(restoreRecords(CART, written, undefined).states[0]?.record.exportedAtMs, 2);
  }
});

test("restoreRecords ignores a slice whose source is no cluster id", () => {
  const [plan] = planAll([makeState(WEST)]);
  const written = [write(plan!, { labels: { "multicluster.kubernetes.io/source-cluster": "No_Cluster" } })];
  const { states, problems } = restoreRecords(CART, written, undefined);
  assert.deepEqual(states, []);
  assert.match(problems[0]!.message, /"No_Cluster" is no cluster id/);
});

test("isAsPlanned ignores the version of the record", () => {
  const plan = (seq: bigint): SlicePlan => planAll([{ ...makeState(WEST), version: { epoch: 1n, seq } }])[0]!;
  assert.ok(isAsPlanned(write(plan(1n)), plan(2n)));
});

const EDITS: readonly { readonly title: string; readonly edit: (raw: Record<string, unknown>) => object }[] =
  [
    { title: "an endpoint less", edit: (raw) => ({ ...raw, endpoints: [] }) },
    {
      title: "a condition",
      edit: (raw) => ({ ...raw, endpoints: [{ addresses: ["10.2.0.1"], conditions: { ready: false } }] }),
    },
    {
      title: "a field that Causeway never writes",
      edit: (raw) => ({
        ...raw,
        endpoints: (raw.endpoints as object[]).map((endpoint) => ({ ...endpoint, targetRef: { name: "x" } })),
      }),
    },
    { title: "a port", edit: (raw) => ({ ...raw, ports: [{ name: "http", port: 1, protocol: "TCP" }] }) },
    {
      title: "a label of Causeway",
      edit: (raw) => editMeta(raw, "labels", { "kubernetes.io/service-name": "other" }),
    },
    {
      title: "a label that only other kinds of slices have",
      edit: (raw) => editMeta(raw, "labels", { "service.kubernetes.io/headless": "" }),
    },
    { title: "the record", edit: (raw) => editMeta(raw, "annotations", { [RECORD_ANNOTATION]: '{"v":1}' }) },
    {
      title: "an owner annotation that is not needed",
      edit: (raw) => editMeta(raw, "annotations", { [ORIGIN_ANNOTATION]: '{"v":1}' }),
    },
  ];

function editMeta(raw: Record<string, unknown>, field: "labels" | "annotations", change: object): object {
  const metadata = raw.metadata as Record<string, object>;
  return { ...raw, metadata: { ...metadata, [field]: { ...metadata[field], ...change } } };
}

for (const { title, edit } of EDITS) {
  test(`isAsPlanned detects a manual edit: ${title}`, () => {
    const [plan] = planAll([makeState(WEST, {}, [makeEndpoint("10.2.0.1")])]);
    const raw = {
      metadata: { namespace: "shop", name: plan!.name, ...sliceMetadata(plan!, undefined) },
      ...sliceContent(plan!),
    };
    assert.ok(isAsPlanned(decodeEndpointSlice(raw, intern, "foreign")!, plan!));
    assert.ok(!isAsPlanned(decodeEndpointSlice(edit(raw), intern, "foreign")!, plan!));
  });
}

test("isAsPlanned ignores labels and annotations of other controllers, and omitted defaults", () => {
  const [plan] = planAll([makeState(WEST)]);
  const observed = write(plan!, { labels: { foreign: "x" }, annotations: { foreign: "y" } });
  assert.ok(isAsPlanned(observed, plan!));
  const { labels, annotations } = sliceMetadata(plan!, observed);
  assert.deepEqual([labels.foreign, annotations.foreign], ["x", "y"]);
});

test("sliceMetadata removes own labels and annotations that are not planned", () => {
  const [headless] = planAll([makeState(WEST, { type: "Headless" })]);
  const [clusterSetIp] = planAll([makeState(WEST)]);
  const { labels } = sliceMetadata(clusterSetIp!, write(headless!));
  assert.ok(!("service.kubernetes.io/headless" in labels));
});

test("restoreRecords returns the ports of the origin where the merge renamed them", () => {
  const west = makeState(WEST, { exportedAtMs: 2, ports: [{ ...HTTP, name: "web" }] }, [
    makeEndpoint("10.2.0.1", { ports: [{ ...HTTP, name: "web", port: 8080 }] }),
  ]);
  const plans = planAll([makeState(NORTH, { exportedAtMs: 1 }), west], { facts: [makeFacts(NORTH)] });
  const plan = plans.find(({ cluster }) => cluster === WEST)!;
  assert.deepEqual(plan.ports, [{ ...HTTP, port: 8080 }]);
  assert.deepEqual(
    restoreRecords(
      CART,
      plans.map((each) => write(each)),
      undefined,
    ).states.find(({ cluster }) => cluster === WEST)?.endpoints,
    west.endpoints,
  );
});

test("restoreAllRecords ignores a cluster that is no member, unless the status of the ServiceImport lists it", () => {
  const written = planAll([makeState(WEST), makeState(NORTH), makeState(EAST)]).map((plan) => write(plan));
  const { states, ignored, problems } = restoreAllRecords(
    written,
    [importObject],
    (cluster) => cluster === EAST,
  );
  assert.deepEqual([[...states.keys()], [...ignored]], [[EAST, WEST], [NORTH]]);
  assert.deepEqual(problems, [
    { object: CART, message: "Slices of north are ignored: no ClusterSetMember has such a name" },
  ]);
});

test("restoreAllRecords confines an error to its service, and names it", () => {
  const other = makeState(WEST, { service: parseServiceName("shop/other") });
  const [good, bad] = [planAll([makeState(WEST)]), planAll([other], { service: other.record.service })].map(
    ([plan]) => write(plan!),
  );
  const broken = Object.defineProperty({ ...bad! }, "endpoints", { get: () => assert.fail("broken") });
  const { states, problems } = restoreAllRecords([broken, good!], [], () => true);
  assert.deepEqual(
    states.get(WEST)?.map(({ record }) => record.service),
    [CART],
  );
  assert.deepEqual(problems, [{ object: "shop/other", message: "Its objects cannot be read: broken" }]);
});
