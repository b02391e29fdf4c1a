import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId, serviceName } from "../../../src/model/names.ts";
import { ImportExceptions } from "../../../src/resolve/report/import-exceptions.ts";
import { decodeImports, encodeImports } from "../../../src/wire/services/imports-record.ts";
import { EAST, makeState, resolve, WEST } from "../builders.ts";

const FROM_BOTH = resolve([makeState(EAST), makeState(WEST)]);

test("ImportExceptions lists a missing namespace once, for all services and exporters", () => {
  const found = new ImportExceptions([WEST, EAST]);
  for (let at = 0; at < 10_000; at += 1)
    found.addImport(
      { ...FROM_BOTH, service: serviceName("shop", `s${at}`), namespaceExists: false },
      undefined,
    );
  assert.deepEqual(found.toReport(), {
    exporters: [EAST, WEST],
    exceptions: [{ exporter: "", namespace: "shop", name: "", reason: "NamespaceMissing", detail: "" }],
  });
});

test("ImportExceptions does not let one namespace fill the report", () => {
  const found = new ImportExceptions([EAST, WEST]);
  const error = "ä".repeat(2_000);
  for (let at = 0; at < 9_000; at += 1)
    found.addImport({ ...FROM_BOTH, service: serviceName("noisy", `s${at}`) }, error);
  found.addImport(FROM_BOTH, error);
  const { exporters, exceptions } = found.toReport();
  assert.deepEqual(exporters, [EAST, WEST]);
  assert.equal(exceptions.filter(({ namespace, name }) => namespace === "noisy" && name !== "").length, 100);
  assert.deepEqual(
    exceptions.filter(({ reason }) => reason === "TooManyExceptions").map(({ exporter }) => exporter),
    [EAST, WEST],
  );
  assert.equal(exceptions.find(({ namespace }) => namespace === "shop")?.detail.length, 400);
});

test("ImportExceptions fits into a record, and only the exporter with too many exceptions is incomplete", () => {
  const others = Array.from({ length: 1_998 }, (_, at) => parseClusterId(`${"c".repeat(58)}${at}`));
  for (const prefix of ["n", "n".repeat(58)]) {
    const found = new ImportExceptions([EAST, WEST, ...others]);
    for (let at = 0; at < 10_000; at += 1) found.addNamespace(EAST, `${prefix}${at}`, "NamespaceNotGranted");
    found.addNamespace(WEST, "shop", "NamespaceNotGranted");
    const payload = encodeImports(found.toReport());
    assert.equal(decodeImports(payload, EAST).isComplete, false);
    const { isComplete, exceptions } = decodeImports(payload, WEST);
    assert.deepEqual([isComplete, exceptions.map(({ namespace }) => namespace)], [true, ["shop"]]);
  }
});
