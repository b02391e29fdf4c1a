/** Passes the sample through each representation of a record. src/README.md has the recipe for a new field. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readRecord, recordText } from "../../src/kubernetes/endpoint-slice/record-annotation.ts";
import type { ServiceRecord } from "../../src/model/record.ts";
import { decodeService, encodeService } from "../../src/wire/services/service-record.ts";
import { ownRecord, restartWithoutCrd, startExporting } from "../kubernetes/service-export/retention.ts";
import { CART } from "../resolve/builders.ts";
import { SAMPLE_OBJECTS, SAMPLE_RECORD, STORED_SAMPLE } from "./sample-record.ts";

/** The fields that a representation leaves out on purpose, each with its reason. */
type LeftOut = Readonly<Partial<Record<keyof ServiceRecord, string>>>;

const NOT_SENT: LeftOut = { publishesNotReady: "forbidsHandshakes replaces it" };
const NOT_STORED: LeftOut = {
  claim: "tenants can edit a slice, so only the consent, term 0, is stored",
  followed: "the ClusterSetMember stores it, which tenants cannot edit",
};
const NOT_EXPORTED: LeftOut = {
  ...NOT_SENT,
  followed: "it comes from the cluster's terms, and excludes hasForgottenTerms",
  withheldEndpoints: "it is derived from followed",
};
const NOT_RETAINED: LeftOut = { ...NOT_EXPORTED, ...NOT_STORED };

function sampleWithout(leftOut: LeftOut): object {
  return Object.fromEntries(Object.entries(SAMPLE_RECORD).filter(([field]) => !(field in leftOut)));
}

test("the wire carries every field of a record", () => {
  // Only the primary needs the uid of its namespace.
  const { namespaceUid: _, ...followed } = SAMPLE_RECORD.followed;
  assert.deepEqual(decodeService(encodeService(SAMPLE_RECORD), CART), {
    ...sampleWithout(NOT_SENT),
    followed,
  });
});

test("the annotation stores every field of a record under its released key", () => {
  assert.deepEqual(JSON.parse(recordText({ record: SAMPLE_RECORD })), STORED_SAMPLE);
  assert.deepEqual(readRecord(JSON.stringify(STORED_SAMPLE), CART), {
    kind: "valid",
    record: { record: sampleWithout(NOT_STORED) },
  });
});

test("a cluster exports every field of a record", async () => {
  await using world = await startExporting(SAMPLE_OBJECTS);
  assert.deepEqual(ownRecord(world), sampleWithout(NOT_EXPORTED));
});

test("every field of a record is retained after the loss of the CRD and a restart", async () => {
  await using world = await startExporting(SAMPLE_OBJECTS);
  await restartWithoutCrd(world);
  assert.deepEqual(ownRecord(world), sampleWithout(NOT_RETAINED));
});
