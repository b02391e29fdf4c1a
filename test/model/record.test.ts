/** Passes the sample through each representation of a record. src/README.md has the recipe for a new field. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readRecord, recordText } from "../../src/kubernetes/endpoint-slice/record-annotation.ts";
import * as decode from "../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../src/kubernetes/objects/interners.ts";
import { decideExport } from "../../src/kubernetes/service-export/decide-export.ts";
import { DaemonError } from "../../src/model/errors.ts";
import type { ServiceRecord } from "../../src/model/record.ts";
import { decodeService, encodeService, findRecordProblem } from "../../src/wire/services/service-record.ts";
import { HIGH_NUMBER, LONG_TEXT, oversizedCopiesOf } from "../kubernetes/objects/mutations.ts";
import { ownRecord, restartWithoutCrd, startExporting } from "../kubernetes/service-export/retention.ts";
import { CART, EAST } from "../resolve/builders.ts";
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

/** The paths in the sample at which `LONG_TEXT` or `HIGH_NUMBER` is valid, each with its reason. */
const MAY_BE_LARGE = {
  exportedAtMs: "it is a time",
  "annotations.0.1": "MAX_EXPORTED_ANNOTATION_BYTES is higher",
  "drain.endsAtMs": "it is a time",
  "claim.term": "MAX_TERM is higher",
  "followed.term": "MAX_TERM is higher",
  "followed.sinceMs": "it is a time",
  withheldEndpoints: "released versions accept any uint32",
};

function sampleWithout(leftOut: LeftOut): object {
  return Object.fromEntries(Object.entries(SAMPLE_RECORD).filter(([field]) => !(field in leftOut)));
}

function isReceivedOversized(record: ServiceRecord): boolean {
  try {
    const received = JSON.stringify(decodeService(encodeService(record), CART));
    return received.includes(LONG_TEXT) || received.includes(String(HIGH_NUMBER));
  } catch (error) {
    if (error instanceof DaemonError && error.code === "RECORD_INVALID") return false;
    throw error;
  }
}

test("the wire carries every field of a record", () => {
  // Only the primary needs the uid of its namespace.
  const { namespaceUid: _, ...followed } = SAMPLE_RECORD.followed;
  assert.deepEqual(decodeService(encodeService(SAMPLE_RECORD), CART), {
    ...sampleWithout(NOT_SENT),
    followed,
  });
});

test("checkService limits every text and number that the wire carries", () => {
  const carried = oversizedCopiesOf(SAMPLE_RECORD).filter(({ copy }) => isReceivedOversized(copy));
  assert.deepEqual(carried.map(({ path }) => path).sort(), Object.keys(MAY_BE_LARGE).sort());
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

test("decideExport leaves out every oversized value that checkService refuses", () => {
  const intern = createStringInterner();
  const { service, serviceExport } = SAMPLE_OBJECTS;
  for (const { path, copy } of oversizedCopiesOf({ service, serviceExport })) {
    const decision = decideExport({
      cluster: EAST,
      export: decode.decodeServiceExport(copy.serviceExport, intern)!,
      service: decode.decodeService(copy.service, intern),
      slices: [],
      findExternalAddresses: () => undefined,
    });
    if (decision.kind === "export") assert.equal(findRecordProblem(decision.state.record), undefined, path);
    else assert.match(path, /\.metadata\.(namespace|name|creationTimestamp)$/);
  }
});

test("every field of a record is retained after the loss of the CRD and a restart", async () => {
  await using world = await startExporting(SAMPLE_OBJECTS);
  await restartWithoutCrd(world);
  assert.deepEqual(ownRecord(world), sampleWithout(NOT_RETAINED));
});
