import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterId, parseClusterId, serviceName } from "../../../src/model/names.ts";
import {
  buildReport,
  exporterException,
  type FoundException,
  serviceException,
} from "../../../src/resolve/report/import-exceptions.ts";
import { decodeImports, encodeImports } from "../../../src/wire/imports-record.ts";
import { EAST, WEST } from "../builders.ts";

function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

function missing(cluster: ClusterId, namespace: string): FoundException {
  return { ...exporterException(cluster, "NamespaceMissing", namespace), exporter: "" };
}

function overQuota(namespace: string, at: number): FoundException {
  return serviceException(EAST, serviceName(namespace, `s${at}`), "ImportNotReady", "ä".repeat(2_000));
}

test("buildReport lists a missing namespace once, for all services and exporters", () => {
  const found = times(10_000, (at) => missing(at % 2 ? EAST : WEST, "shop"));
  assert.deepEqual(buildReport([WEST, EAST], found), {
    exporters: [EAST, WEST],
    exceptions: [{ exporter: "", namespace: "shop", name: "", reason: "NamespaceMissing", detail: "" }],
  });
});

test("buildReport does not let one namespace fill the report", () => {
  const found = [...times(9_000, (at) => overQuota("noisy", at)), overQuota("shop", 1)];
  const { exporters, exceptions } = buildReport([EAST], found);
  assert.deepEqual(exporters, [EAST]);
  assert.equal(exceptions.filter(({ namespace }) => namespace === "noisy").length, 101);
  assert.equal(exceptions.find(({ name }) => name === "")?.reason, "TooManyExceptions");
  assert.equal(exceptions.find(({ namespace }) => namespace === "shop")?.detail.length, 400);
  assert.deepEqual(buildReport([EAST], found.toReversed()).exceptions, exceptions);
});

test("buildReport fits into a record, and only the exporter with too many exceptions is incomplete", () => {
  const others = times(1_998, (at) => parseClusterId(`${"c".repeat(58)}${at}`));
  for (const prefix of ["n", "n".repeat(58)]) {
    const found = [...times(10_000, (at) => missing(EAST, `${prefix}${at}`)), missing(WEST, "shop")];
    const payload = encodeImports(buildReport([EAST, WEST, ...others], found));
    assert.equal(decodeImports(payload, EAST).isComplete, false);
    const forWest = decodeImports(payload, WEST);
    assert.equal(forWest.isComplete, true);
    assert.ok(forWest.exceptions.some(({ namespace }) => namespace === "shop"));
  }
});
