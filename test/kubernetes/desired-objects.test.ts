import assert from "node:assert/strict";
import { test } from "node:test";
import { readCrdSchema } from "../../src/kubernetes/objects/crd-schema.ts";
import { decodeService, decodeServiceImport } from "../../src/kubernetes/objects/decode.ts";
import type { ServiceImportObject, ServiceObject } from "../../src/kubernetes/objects/types.ts";
import type { WritableObject } from "../../src/kubernetes/reconcile/object-writer.ts";
import {
  derivedObject,
  isDerivedAsDesired,
  refusedDistributionOf,
} from "../../src/kubernetes/service-import/derived-object.ts";
import { importObject, isImportAsDesired } from "../../src/kubernetes/service-import/import-object.ts";
import { desiredImport, desiredService } from "../../src/resolve/outputs/desired-import-and-service.ts";
import { fields } from "../../src/text/json.ts";
import { makeState, resolve, servicePorts, WEST } from "../resolve/builders.ts";
import * as fc from "../support/fast-check.ts";

/** The daemon must recognize an object that it has just written as desired. Otherwise, it would write the object in each run. */

const keys = fc.constantFrom("tier", "team", "a/b", "doc");
const entries = fc
  .uniqueArray(fc.tuple(keys, fc.constantFrom("x", "y", "")), { selector: ([key]) => key })
  .map((list) => list.map(([key, value]) => [key, value] as const));
const imported = fc
  .record(
    {
      type: fc.constantFrom("ClusterSetIP" as const, "Headless" as const),
      ports: servicePorts,
      sessionAffinity: fc.constantFrom("None" as const, "ClientIP" as const),
      trafficDistribution: fc.constantFrom("PreferClose", "PreferMoon"),
      internalTrafficPolicy: fc.constantFrom("Cluster" as const, "Local" as const),
      labels: entries,
      annotations: entries,
    },
    { requiredKeys: ["type", "ports", "sessionAffinity", "internalTrafficPolicy", "labels", "annotations"] },
  )
  .map((record) => {
    const timeout = record.sessionAffinity === "ClientIP" ? { sessionAffinityTimeoutSeconds: 10 } : {};
    return resolve([makeState(WEST, { ...record, ...timeout })]);
  });
const others = fc.dictionary(fc.constantFrom("team", "note"), fc.constantFrom("1", "2"));
const schema = fc.constantFrom(undefined, {
  spec: readCrdSchema({ properties: { type: {}, ports: {}, ips: { items: {}, maxItems: 1 } } }),
  status: readCrdSchema({ type: "object" }),
});

/** The object as the API server returns it, with labels that a user has added. */
function stored(object: WritableObject, labels: Readonly<Record<string, string>> = {}): unknown {
  const { metadata } = object;
  const found = metadata.labels as Readonly<Record<string, string>>;
  return {
    ...object,
    metadata: { ...metadata, labels: { ...labels, ...found }, uid: "u", resourceVersion: "1" },
  };
}

test("isImportAsDesired is true for every result of importObject", async () => {
  await fc.assert(
    fc.property(imported, imported, others, schema, (before, now, labels, fields) => {
      const old = readImport(stored(importObject(desiredImport(before), undefined, fields), labels));
      const desired = desiredImport(now);
      const next = readImport(stored(importObject(desired, old, fields)));
      assert.ok(isImportAsDesired(next, desired, fields));
      for (const [key, value] of Object.entries(labels)) {
        const isExported = [...before.labels, ...now.labels].some(([exported]) => exported === key);
        if (!isExported) assert.equal(next.meta.labels[key], value, "labels of others are kept");
      }
    }),
  );
});

test("importObject removes labels and annotations that are no longer exported", async () => {
  await fc.assert(
    fc.property(imported, imported, (before, now) => {
      const old = readImport(stored(importObject(desiredImport(before), undefined, undefined)));
      const next = readImport(stored(importObject(desiredImport(now), old, undefined)));
      const fresh = readImport(stored(importObject(desiredImport(now), undefined, undefined)));
      assert.deepEqual(
        [next.meta.labels, next.meta.annotations],
        [fresh.meta.labels, fresh.meta.annotations],
      );
    }),
  );
});

test("importObject keeps fields of a newer CRD", () => {
  const desired = desiredImport(resolve([makeState(WEST)]));
  const { metadata, spec } = importObject(desired, undefined, undefined);
  const old = readImport({ metadata, spec: { ...fields(spec), ips: [], future: "kept" } });
  const next = fields(importObject(desired, old, undefined).spec);
  assert.deepEqual([next.future, next.ips], ["kept", ["10.96.0.7"]]);
});

test("importObject has an empty list of ports, which the CRD requires", () => {
  const headless = resolve([makeState(WEST, { type: "Headless", ports: [] })]);
  assert.deepEqual(fields(importObject(desiredImport(headless), undefined, undefined).spec).ports, []);
});

test("isDerivedAsDesired is true for every result of derivedObject", async () => {
  await fc.assert(
    fc.property(imported, imported, fc.boolean(), (before, now, isRefused) => {
      const [first, desired] = [desiredService(before), desiredService(now)];
      if (first === undefined || desired === undefined) return;
      const allocated = {
        clusterIP: "10.96.0.9",
        clusterIPs: ["10.96.0.9"],
        ipFamilies: ["IPv4"],
        future: true,
      };
      const made = derivedObject(first, undefined);
      const old = readService(stored({ ...made, spec: { ...(made.spec as object), ...allocated } }));
      const options = isRefused ? { refusedDistribution: "PreferMoon" } : {};
      const next = readService(stored(derivedObject(desired, old, options)));
      const left = refusedDistributionOf(next);
      assert.ok(isDerivedAsDesired(next, desired, left === undefined ? {} : { refusedDistribution: left }));
      assert.deepEqual(next.clusterIps, ["10.96.0.9"]);
      assert.equal(next.spec?.future, true, "fields of a newer API are kept");
    }),
  );
});

function readImport(raw: unknown): ServiceImportObject {
  const read = decodeServiceImport(raw, (text) => text);
  assert.ok(read);
  return read;
}

function readService(raw: unknown): ServiceObject {
  const read = decodeService(raw, (text) => text);
  assert.ok(read);
  return read;
}
