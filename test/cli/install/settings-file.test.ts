import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { parseDocument } from "yaml";
import { applySettings, checkCombination, readSettings } from "../../../src/cli/install/settings-file.ts";
import { readSetting } from "../../../src/setup/daemon-settings.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-settings-`);
after(() => folder.remove());
const FILE = `${folder.path}/settings.yaml`;

test("install --config refuses the settings that need more than the ConfigMap, and the values of the chart", async (t) => {
  const east = new MemoryCluster(t);
  const expectProblem = (text: string, problem: string) => {
    writeFileSync(FILE, text);
    return east.expect(`install --config=${FILE}`, 2, "--config is invalid…", `- ${problem}`);
  };
  await expectProblem("clusterId: a", "clusterId is not allowed: use --cluster-id");
  await expectProblem("clusterset: a", "clusterset is not allowed: use --clusterset");
  for (const group of ["gossip", "dns", "http", "checks"])
    await expectProblem(`${group}.listen: 127.0.0.1:1`, `${group}.listen … default port`);
  for (const group of ["outside", "xds"])
    await expectProblem(`${group}.listen: 127.0.0.1:1`, `${group}.listen … docs ${group})`);
  await expectProblem("replicaCount: 2\nconfig: {zone: a}", "it has the values of the chart…");
  await expectProblem("nonsense: 1", "…nonsense…");
  assert.throws(() => readSettings([""]), /must name a file/);
});

test("install --config says that a blank group changes nothing, and names null", async (t) => {
  const east = new MemoryCluster(t);
  const install = `install --image=registry.example/causeway:1 --no-dns --no-wait --config=${FILE}`;
  const expectLine = (text: string, ...lines: readonly string[]) => {
    writeFileSync(FILE, text);
    return east.expect(install, 0, "✓ Kubernetes…", ...lines, "✓ CRDs…", "…");
  };
  await expectLine("log:\n  level: debug");
  await expectLine(
    "log:\n  # level: debug",
    '- the blank group log in --config changes nothing: … "log: null"',
  );
  await expectLine("log: null", "- reset log.level…");
});

test("readSettings resets a null group, except its listener", () => {
  writeFileSync(FILE, "dns: null");
  const { settings } = readSettings([FILE]);
  assert.deepEqual([settings.get("dns.ttlSeconds"), settings.has("dns.listen")], [null, false]);
});

test("applySettings restores the default for null, and lists only the keys that this changes", () => {
  const document = parseDocument("a: {b: 1, c: 1, d.e: 1, kept: 1}\nsame: 1\nf.g: 1");
  assert.equal(readSetting(document, "f.g"), 1);
  const settings = {
    "a.b": null,
    "a.c": null,
    "a.d.e": 3,
    same: null,
    "f.g": null,
    "x.y": null,
    list: ["1", { on: true }],
  };
  const reset = applySettings(
    document,
    new Map(Object.entries(settings)),
    parseDocument("a: {b: 2}\nsame: 1"),
  );
  assert.deepEqual(reset, ["a.b", "a.c", "f.g"]);
  assert.deepEqual(document.toJS(), { a: { b: 2, d: { e: 3 }, kept: 1 }, same: 1, list: settings.list });
});

test("applySettings keeps the meaning of the scalars inside a list or a map", () => {
  const document = parseDocument("a: 1", { schema: "failsafe" });
  applySettings(document, new Map([["a", [{ text: "null", none: null }]]]), document);
  assert.equal(String(document), 'a:\n  - text: "null"\n    none: null\n');
});

test("checkCombination names the ConfigMap as the place of a problem", () => {
  assert.throws(
    () => checkCombination("nonsense: 1"),
    (error: object) => /nonsense in .*ConfigMap causeway/.test(JSON.stringify(error)),
  );
});
