import assert from "node:assert/strict";
import { test } from "node:test";
import {
  isSameRecord,
  type PersistedRecord,
  readRecord,
  recordOfImport,
  recordText,
} from "../../../src/kubernetes/endpoint-slice/record-annotation.ts";
import type { ServiceImportObject } from "../../../src/kubernetes/objects/types.ts";
import { MAX_PORTS_PER_SERVICE } from "../../../src/model/limits.ts";
import { type ServiceRecord, UNKNOWN_AGE_MS } from "../../../src/model/record.ts";
import { CART, HTTP, makeRecord, WEST } from "../../resolve/builders.ts";

const record = makeRecord();
const addresses = [{ family: "IPv4", address: "192.0.2.1" }] as const;

function readEdited(changes: object): ReturnType<typeof readRecord> {
  return readRecord(JSON.stringify({ ...JSON.parse(recordText({ record })), ...changes }), CART);
}

function assertRestored(written: PersistedRecord, expected = written): void {
  assert.deepEqual(readRecord(recordText(written), CART), { kind: "valid", record: expected });
}

test("readRecord restores each optional field", () => {
  const variants: readonly Partial<ServiceRecord>[] = [
    { type: "Headless", exportedAtMs: UNKNOWN_AGE_MS },
    { internalTrafficPolicy: "Local", trafficDistribution: "PreferClose" },
    { sessionAffinity: "ClientIP", sessionAffinityTimeoutSeconds: 60 },
    { isOutsidePodNetwork: true, publishesNotReady: true, withheldEndpoints: 0 },
    { hasForgottenTerms: true, forbidsHandshakes: true, claim: { term: 0 } },
    { drain: { kind: "draining", reason: "racks", endsAtMs: 5 } },
    { drain: { kind: "draining", reason: "" } },
    { externalAddresses: { kind: "LoadBalancer", addresses, ports: [HTTP] } },
    { externalAddresses: { kind: "NodePort", addresses, ports: [HTTP] } },
  ];
  for (const variant of variants) assertRestored({ record: makeRecord(variant) });
  assertRestored({
    record,
    version: { epoch: 2n ** 64n - 1n, seq: 0n },
    countsFromMs: 0,
    backingPods: { ready: 0, total: 2 },
    refused: { count: 1, example: "a" },
  });
});

test("readRecord restores no term, except one that has superseded the export", () => {
  const followed = { cluster: WEST, term: 2 };
  assertRestored({ record: makeRecord({ claim: { term: 3 } }) }, { record });
  assertRestored({ record: makeRecord({ claim: { term: 0 }, followed }) }, { record });
  assertRestored({ record, supersededBy: followed }, { record: makeRecord({ followed }) });
});

test("readRecord ignores an optional field that an edit has made invalid, and sorts the labels", () => {
  for (const changes of [
    ...[1, "x1", "1x"].map((epoch) => ({ epoch, seq: "1" })),
    { epoch: "1" },
    { behind: { ready: 1 } },
    { behind: { total: 1 } },
    { refused: { count: 0 } },
    { supersededBy: { cluster: WEST } },
    { supersededBy: { term: 1 } },
    { entrances: { kind: "Ingress", addresses } },
    { entrances: { kind: "NodePort", addresses: [{ address: "a" }] } },
    { sessionAffinityTimeoutSeconds: 60, ipFamilies: ["IPv4", "IPv4", "IPv5"] },
  ])
    assert.deepEqual(readEdited(changes), { kind: "valid", record: { record } });
  assert.match(JSON.stringify(readEdited({ labels: { b: "1", a: "2" } })), /"a","2".*"b","1"/);
});

test("readRecord names a required field that is invalid", () => {
  assert.deepEqual(readRecord("[]", CART), { kind: "invalid", problem: "it must be a JSON object" });
  for (const field of ["v", "type", "exportedAtMs", "sessionAffinity", "internalTrafficPolicy"])
    for (const value of [1.5, undefined])
      assert.match(
        JSON.stringify(readEdited({ [field]: value })),
        new RegExp(`"invalid".*${field} must be .*: got ${value ?? "nothing"}`),
      );
  for (const changes of [{ exportedAtMs: -5 }, { ports: [HTTP, HTTP] }])
    assert.equal(readEdited(changes).kind, "invalid");
});

test("isSameRecord compares everything but the version", () => {
  const text = recordText({ record, version: { epoch: 1n, seq: 1n } });
  const plans = [{ record }, { record, countsFromMs: 1 }, undefined];
  assert.deepEqual(
    plans.map((plan) => isSameRecord(text, plan)),
    [true, false, false],
  );
  assert.deepEqual(
    plans.map((plan) => isSameRecord(undefined, plan)),
    [false, false, true],
  );
});

test("recordOfImport has the values of a ServiceImport, without Causeway's own labels", () => {
  const meta = { labels: { team: "a", "causeway.dev/managed-by": "causeway" }, annotations: {} };
  const read = (changes: object) =>
    recordOfImport(
      {
        meta,
        spec: { type: "ClusterSetIP", ports: [HTTP], ipFamilies: ["IPv4"], ...changes },
      } as unknown as ServiceImportObject,
      CART,
    );
  const expected = makeRecord({ exportedAtMs: UNKNOWN_AGE_MS, labels: [["team", "a"]] });
  const local = { sessionAffinity: "ClientIP", internalTrafficPolicy: "Local" };
  assert.deepEqual(
    [read({}), read(local), read({ type: "" })],
    [expected, { ...expected, ...local }, undefined],
  );
  assert.equal(
    read({ ...local, sessionAffinityConfig: { clientIP: { timeoutSeconds: 5 } } })
      ?.sessionAffinityTimeoutSeconds,
    5,
  );
  const ports = Array.from({ length: MAX_PORTS_PER_SERVICE + 1 }, (_, at) => ({
    name: `p${at}`,
    port: at + 1,
  }));
  assert.equal(read({ ports })?.ports.length, MAX_PORTS_PER_SERVICE);
});
