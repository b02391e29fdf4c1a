import assert from "node:assert/strict";
import { test } from "node:test";
import { IMPORT_EXCEPTIONS, type ImportException, type ImportReport } from "../../src/model/import-report.ts";
import { logRecord } from "../../src/store/hash-tree.ts";
import { ImportReports } from "../../src/store/import-reports.ts";
import { Store } from "../../src/store/store.ts";
import { toBinary } from "../../src/wire/binary.ts";
import { IMPORTS_KEY } from "../../src/wire/keys.ts";
import { decodeImports, encodeImports } from "../../src/wire/services/imports-record.ts";
import { EAST, NORTH, WEST } from "../resolve/builders.ts";
import { HashTree, headOver } from "./builders.ts";

const MISSING: ImportException = {
  exporter: "",
  namespace: "shop",
  name: "",
  reason: "NamespaceMissing",
  detail: "",
};
const REPORT: ImportReport = { exporters: [EAST, WEST], exceptions: [MISSING] };

function flush(store: Store, seq: bigint): void {
  store.flushOwn({ epoch: 1n, seq }, (tree) => headOver(tree, 1n, seq, { cluster: store.self }));
}

function westWith(report: ImportReport): Store {
  const west = new Store(WEST);
  west.setImportReport(report);
  flush(west, 1n);
  return west;
}

test("ImportReports gives an exporter only what concerns it", () => {
  const forNorth = { ...MISSING, exporter: NORTH, reason: "NamespaceNotGranted" } as const;
  const west = westWith({ ...REPORT, exceptions: [MISSING, forNorth] });
  const [east, north] = [EAST, NORTH].map((cluster) => {
    const store = new Store(cluster);
    store.accept(WEST, west.logOf(WEST)!, ({ message }) => assert.fail(message));
    return new ImportReports(store).of(WEST);
  });
  assert.deepEqual(east, { isComplete: true, exceptions: [MISSING] });
  assert.deepEqual(north, { isComplete: false, exceptions: [MISSING, forNorth] });
});

test("ImportReports treats an invalid record as no report", () => {
  const version = { epoch: 1n, seq: 1n };
  for (const bytes of [[0xff], [0x0a, 0x03, 1, 2, 3]]) {
    const record = logRecord({ key: IMPORTS_KEY, payload: toBinary(Buffer.from(bytes)) }, version);
    const tree = HashTree.empty.with([record]);
    const east = new Store(EAST);
    east.accept(WEST, { tree, head: headOver(tree, 1n, 1n, { cluster: WEST }), floor: version });
    assert.equal(new ImportReports(east).of(WEST), undefined);
  }
});

test("Store.setImportReport changes the log only if the report differs", () => {
  const west = westWith(REPORT);
  west.setImportReport({ ...REPORT, exporters: [WEST, EAST] });
  assert.equal(west.hasUnflushed, false);
  west.setImportReport({ ...REPORT, exceptions: [] });
  assert.equal(west.hasUnflushed, true);
});

test("Store keeps the import report of the previous leader until it has its own", () => {
  const follower = new Store(WEST);
  follower.accept(WEST, westWith(REPORT).logOf(WEST)!);
  follower.lead();
  assert.equal(follower.hasUnflushed, false);
  flush(follower, 2n);
  assert.deepEqual(new ImportReports(follower).of(WEST)?.exceptions, [MISSING]);
});

test("decodeImports reads every reason, and counts an unknown one as not imported", () => {
  const reasons = Object.keys(IMPORT_EXCEPTIONS) as ImportException["reason"][];
  const exceptions = reasons.map((reason) => ({ ...MISSING, reason }));
  assert.deepEqual(decodeImports(encodeImports({ ...REPORT, exceptions }), EAST).exceptions, exceptions);
  const reason99 = Uint8Array.of(0x12, 0x02, 0x20, 99);
  assert.equal(decodeImports(reason99, EAST).exceptions[0]?.reason, "NotImported");
});

test("decodeImports shortens details and removes control characters", () => {
  const exceptions = [{ ...MISSING, detail: `\u001b[2J\n${"x".repeat(5_000)}` }];
  const [decoded] = decodeImports(encodeImports({ ...REPORT, exceptions }), EAST).exceptions;
  assert.equal(decoded?.detail, `?[2J?${"x".repeat(395)}...`);
});
