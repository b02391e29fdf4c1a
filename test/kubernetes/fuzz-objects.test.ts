// Each test changes valid objects, parses them, and passes the result to the code that uses it in the daemon.
// For a longer search, set FUZZ_RUNS and PROPERTY_SEED.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseZones } from "../../src/dns/message/name.ts";
import { answersOf } from "../../src/dns/table/answers.ts";
import { compileName } from "../../src/dns/table/compile-answers.ts";
import { readConnections } from "../../src/kubernetes/clusterset-member/member-connections.ts";
import { readPolicy } from "../../src/kubernetes/clusterset-member/member-policy.ts";
import { notJoinedStatus } from "../../src/kubernetes/clusterset-member/member-status.ts";
import { recordText } from "../../src/kubernetes/endpoint-slice/record-annotation.ts";
import { isAsPlanned, sliceMetadata } from "../../src/kubernetes/endpoint-slice/slice-metadata.ts";
import { otherImporterOf } from "../../src/kubernetes/informer/slice-owner.ts";
import * as decode from "../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../src/kubernetes/objects/interners.ts";
import type { EndpointSliceObject } from "../../src/kubernetes/objects/types.ts";
import { restoreRecords } from "../../src/kubernetes/restore/restore-records.ts";
import { readRestoredMember } from "../../src/kubernetes/restore/restored-member.ts";
import { serviceEntrySpecs } from "../../src/kubernetes/service-entry/service-entry-spec.ts";
import { decideExport } from "../../src/kubernetes/service-export/decide-export.ts";
import { findExternalAddresses } from "../../src/kubernetes/service-export/external-addresses.ts";
import { refusedDistributionOf, unusedObject } from "../../src/kubernetes/service-import/derived-object.ts";
import { importObject } from "../../src/kubernetes/service-import/import-object.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import { MAX_PORTS_PER_SERVICE } from "../../src/model/limits.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { desiredImport, desiredService } from "../../src/resolve/outputs/desired-import-and-service.ts";
import { planSlices } from "../../src/resolve/outputs/plan-slices.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../src/resolve/report/explain/explain-text.ts";
import { reportPolicy } from "../../src/resolve/report/policy/policy-status.ts";
import { fields } from "../../src/text/json.ts";
import { escapeText } from "../../src/text/printable.ts";
import { encodeService } from "../../src/wire/services/service-record.ts";
import {
  CART,
  EAST,
  HTTP,
  makeEndpoint,
  makeRecord,
  makeState,
  NORTH,
  NOW_MS,
  resolve,
  type Setting,
  WEST,
  wishes,
} from "../resolve/builders.ts";
import * as fc from "../support/fast-check.ts";
import { mutationsOf } from "./objects/mutations.ts";

const RUNS = { numRuns: Number(process.env.FUZZ_RUNS ?? 400), endOnFailure: true };
const TIME = "2026-05-01T10:00:00Z";
const intern = createStringInterner();
const metadata = { namespace: "shop", name: "cart", creationTimestamp: TIME, generation: 1 };
const conditions = [
  { type: "Ready", status: "True", reason: "Ready", message: "", lastTransitionTime: TIME },
];
const ports = [HTTP, { name: "dns", protocol: "UDP", port: 53, appProtocol: "dns" }] as const;
const endpoint = {
  addresses: ["10.2.0.1"],
  hostname: "a",
  zone: "eu-a",
  nodeName: "n",
  conditions: { ready: true },
};
const content = { addressType: "IPv4", ports, endpoints: [endpoint] };

/** Runs every reader of an imported service, with a second exporter so that conflicts arise. */
function importAll(
  states: readonly ServiceExportState[],
  setting: Setting = {},
  slice?: EndpointSliceObject,
): ImportedService {
  const other = makeState(NORTH, { exportedAtMs: NOW_MS }, [makeEndpoint("10.3.0.1")]);
  const imported = resolve([...states, other], setting);
  for (const plan of planSlices({ ...imported, nodeZones: ["eu-a"] })) {
    sliceMetadata(plan, slice);
    if (slice !== undefined) isAsPlanned(slice, plan);
  }
  desiredService(imported);
  explanationText(explain(imported));
  serviceEntrySpecs(imported, EAST, "clusterset.local");
  const [zone] = parseZones(["clusterset.local"]);
  for (const name of answersOf(imported, { maxAddresses: 100 }).names) compileName(name, zone!, 5);
  for (const { message } of imported.conflicts) assert(message === escapeText(message), escapeText(message));
  return imported;
}

test("any ServiceExport, Service, EndpointSlice and Node give a refusal, or a record that peers accept", async () => {
  const objects = mutationsOf({
    exported: {
      metadata,
      spec: { exportedLabels: { team: "a" }, exportedAnnotations: { note: "b" } },
      status: { conditions },
    },
    service: {
      metadata,
      spec: {
        type: "LoadBalancer",
        clusterIP: "10.96.0.7",
        ipFamilies: ["IPv4"],
        selector: { app: "cart" },
        ports: ports.map((port) => ({ ...port, targetPort: 8080, nodePort: 30_080 })),
        sessionAffinity: "ClientIP",
        sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } },
        trafficDistribution: "PreferClose",
        externalTrafficPolicy: "Local",
      },
      status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } },
    },
    slice: { metadata: { ...metadata, labels: { "kubernetes.io/service-name": "cart" } }, ...content },
    node: {
      metadata: { name: "n", labels: { "topology.kubernetes.io/zone": "eu-a" } },
      status: { addresses: [{ type: "InternalIP", address: "10.0.0.1" }], conditions },
    },
  });
  let exportCount = 0;
  const check = (raw: unknown) => {
    const { exported, service, slice, node } = fields(raw);
    const found = decode.decodeServiceExport(exported, intern);
    if (found === undefined) return;
    const slices = [decode.decodeEndpointSlice(slice, intern, "foreign") ?? []].flat();
    const nodes = [decode.decodeNode(node, intern) ?? []].flat();
    for (const each of slices) otherImporterOf(each);
    const decision = decideExport({
      cluster: EAST,
      export: found,
      service: decode.decodeService(service, intern),
      slices,
      findExternalAddresses: (exposure, ports, endpoints) =>
        findExternalAddresses({
          exposure,
          ports,
          endpoints,
          nodes,
          nodeOf: () => nodes[0],
          addressesOf: () => [],
        }),
    });
    if (decision.kind === "refuse") return;
    exportCount += 1;
    encodeService(decision.state.record);
    importAll([{ ...decision.state, record: { ...decision.state.record, service: CART } }]);
  };
  await fc.assert(fc.property(objects, check), RUNS);
  assert(exportCount > RUNS.numRuns / 3);
});

test("any slice, annotation and ServiceImport can be restored, resolved and written again", async () => {
  const externalAddresses = {
    kind: "NodePort",
    addresses: [{ family: "IPv4", address: "192.0.2.1" }],
    ports,
  } as const;
  const record = recordText({
    record: makeRecord({
      ports,
      labels: [["team", "a"]],
      annotations: [["note", "b"]],
      trafficDistribution: "PreferClose",
      externalAddresses,
    }),
    version: { epoch: 1n, seq: 2n },
    countsFromMs: 3,
    backingPods: { ready: 1, total: 2 },
    refused: { count: 1, example: "10.0.0.1" },
  });
  const managed = { "causeway.dev/managed-by": "causeway", team: "a" };
  const objects = mutationsOf({
    record: JSON.parse(record),
    origin: { v: 1, ports, conditions: "3" },
    labels: { "multicluster.kubernetes.io/source-cluster": "west" },
    content,
    imported: {
      metadata: {
        ...metadata,
        labels: managed,
        annotations: { "causeway.dev/exported": '{"labels":["team"]}' },
      },
      spec: { type: "ClusterSetIP", ports, ips: ["10.96.0.7"], ipFamilies: ["IPv4"] },
      status: { clusters: [{ cluster: "west" }, { cluster: "south" }], conditions },
    },
    derived: {
      metadata: {
        ...metadata,
        labels: managed,
        annotations: { "causeway.dev/left-out": "trafficDistribution=x" },
      },
      spec: { ports },
    },
  });
  const asText = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value));
  const check = (raw: unknown) => {
    const parts = fields(raw);
    const labels = { ...fields(parts.labels), "endpointslice.kubernetes.io/managed-by": "causeway.dev" };
    const annotations = {
      "causeway.dev/record": asText(parts.record),
      "causeway.dev/owner": asText(parts.origin),
    };
    const slice = decode.decodeEndpointSlice(
      { ...fields(parts.content), metadata: { ...metadata, labels, annotations } },
      intern,
      "all",
    )!;
    const observed = decode.decodeServiceImport(parts.imported, intern);
    const { states } = restoreRecords(CART, [slice], observed);
    for (const { record, endpoints } of states)
      for (const each of [record, ...endpoints]) assert(each.ports.length <= MAX_PORTS_PER_SERVICE);
    importObject(desiredImport(importAll(states, {}, slice)), observed, undefined);
    const derived = decode.decodeService(parts.derived, intern);
    refusedDistributionOf(derived);
    if (derived !== undefined) unusedObject(derived, TIME);
  };
  await fc.assert(fc.property(objects, check), RUNS);
});

test("any FailoverPolicy is applied or reported as invalid", async () => {
  const selector = {
    matchLabels: { team: "a" },
    matchExpressions: [{ key: "a", operator: "In", values: ["b"] }],
  };
  const spec = {
    targetRef: { selector },
    mode: "Spill",
    after: "Rest",
    minReady: 1,
    overprovisioningPercent: 140,
    panicPercent: 0,
    onIsolation: "Freeze",
    tiers: [
      { type: "OwnCluster" },
      { type: "Clusters", clusters: ["west"] },
      { type: "Labels", selector },
      { type: "Regions", regions: ["eu"] },
    ],
    weights: [{ cluster: "west", weight: 3 }],
    reserve: { from: "AllTiers" },
    hold: {},
    dns: {},
  };
  const states = [
    makeState(EAST, {}, [makeEndpoint("10.1.0.1")]),
    makeState(WEST, {}, [makeEndpoint("10.2.0.1")]),
  ];
  assert.deepEqual(decode.decodeFailoverPolicy({ metadata, spec }, intern)?.problems, []);
  const check = (changed: unknown) => {
    const { policy, problems } = decode.decodeFailoverPolicy({ metadata, spec: changed }, intern)!;
    const policies = policy === undefined || problems.length > 0 ? [] : [policy];
    const imported = importAll(states, { failover: wishes({ policies, labels: { team: "a", a: "b" } }) });
    reportPolicy({ policy, problems, services: [imported], members: [], self: EAST });
  };
  await fc.assert(fc.property(mutationsOf(spec), check), RUNS);
});

test("any ClusterSetMember can be read", async () => {
  const until = { deadline: TIME, expiresAt: "2030-01-01T00:00:00Z", reason: "work" };
  const members = mutationsOf({
    metadata: { name: "west", labels: { tier: "a" } },
    spec: {
      weight: 1,
      drain: until,
      maintenance: until,
      leave: { drainSeconds: 1 },
      admittedAt: TIME,
      minEpoch: "1",
      certificatesNotBefore: TIME,
      grants: { namespaces: ["shop"], addresses: ["10.0.0.0/8"], maxServices: 1 },
      addresses: ["west.example:7300"],
      trustBundle: "PEM",
    },
    status: {
      verdict: "connected",
      since: TIME,
      addresses: ["west.example:7300"],
      conditions,
      head: {
        epoch: "1",
        seq: "1",
        beacon: "1",
        proof: { head: "AA", signature: "AA", certificates: ["AA"] },
      },
    },
  });
  const check = (raw: unknown) => {
    const member = decode.decodeClusterSetMember(raw, intern);
    if (member === undefined) return;
    assert.match(readPolicy(member, NOW_MS).duty?.reason ?? "", /^[ -~]{0,256}$/);
    readRestoredMember(member);
    readConnections([member], EAST);
    notJoinedStatus(member, [EAST], NOW_MS);
  };
  await fc.assert(fc.property(members, check), RUNS);
});
