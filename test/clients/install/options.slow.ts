/** `install --pull-secret`, `--config` and `--reverse-ranges`. The tests build on each other. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { parse, stringify } from "yaml";
import type { ConfigMap } from "../../../src/setup/object-types.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { ShellCommand } from "../../support/shell.ts";
import { allCommandsOf, allYamlOf } from "../documents.ts";
import { CORE, DEPLOYMENT, useEmptyClusters } from "./empty-clusters.ts";
import { ok, refused } from "./expect-task.ts";
import { readManual } from "./manual.ts";

const { east, folder } = await useEmptyClusters();
const INSTALL = "install --context=east --image=registry.example/causeway:1 --no-dns --no-wait";
const PRODUCTION = readManual("guide/production");

function withConfig(text: string): string {
  writeFileSync(`${folder}/settings.yaml`, text);
  return `${INSTALL} --config=${folder}/settings.yaml`;
}

async function run(commands: string): Promise<void> {
  using shell = new ShellCommand(`set -e\n${commands}`);
  assert.equal(await shell.ended(), 0, shell.output);
}

async function readSettings(): Promise<Record<string, unknown>> {
  return parse((await east.api.get<ConfigMap>(`${CORE}/configmaps/causeway`))!.data!["daemon.yaml"]!);
}

async function assertPullSecrets(expected: string | undefined): Promise<void> {
  for (const path of [DEPLOYMENT, `${DEPLOYMENT}-certificate`]) {
    const spec = JSON.stringify((await east.api.get(path))?.spec);
    assert.equal(/"imagePullSecrets":\[\{"name":"(\w+)"\}\]/.exec(spec)?.[1], expected, path);
    assert.equal(spec.includes("imagePullSecrets"), expected !== undefined, path);
  }
}

test("install changes nothing if the settings or the pull secret are invalid, and its advice creates the Secret", async () => {
  for (const [text, message] of [
    ["failover: {defualt: {}}", /did you mean failover\.default\?/],
    ["log: {level: loud}\nregion: a b", /region must be .*log\.level must be/s],
    ["replica: {leaseMs: 1000}", /replica\.renewMs/],
    ["clusterId: west", /use --cluster-id/],
    ["gossip.listen: ':1'", /gossip\.listen is not allowed/],
    ["config: {region: eu}", /keep only the keys below config/],
    ["", /is empty/],
  ] as const)
    await refused(withConfig(text), message);
  await refused(`${INSTALL} --config=${folder}/missing.yaml`, /missing\.yaml/);
  await refused(`${INSTALL} --pull-secret=a/b`, /--pull-secret must be the name of a Secret/);
  const advice = await refused(`${INSTALL} --pull-secret=registry`, /has no Secret registry/);
  assert.equal(await east.api.get(CORE), undefined);
  await run(advice.split("\n").slice(1).join("\n"));
  await run("kubectl --context east -n causeway-system create secret generic opaque --from-literal=a=b");
  await refused(
    `${INSTALL} --pull-secret=opaque`,
    /must have the type kubernetes\.io\/dockerconfigjson: got Opaque/,
  );
  assert.equal(await east.api.get(DEPLOYMENT), undefined);
});

test("the command of production.md installs a daemon with the settings of the chart, and a repeated install keeps them", async () => {
  const { config } = parse(allYamlOf(PRODUCTION)[0]!);
  withConfig(stringify(config));
  const [command] = /(?<=^kubectl causeway )install .*/m.exec(
    allCommandsOf(PRODUCTION).replaceAll(/ *\\\n */g, " "),
  )!;
  const adapted = command
    .replace("REGISTRY/causeway:VERSION", "registry.example/causeway:1")
    .replace("settings.yaml", `${folder}/$&`)
    // The embedded API server lacks their kinds.
    .replace(" --admission-policy --witnesses on --node-agent on", "");
  await ok(`${adapted} --no-dns --no-wait`);
  const before = await east.api.get(DEPLOYMENT);
  await ok(INSTALL);
  assert.deepEqual((await east.api.get(DEPLOYMENT))?.spec, before?.spec);
  await assertPullSecrets("registry");
  assert.partialDeepStrictEqual(await readSettings(), { ...config, clusterId: "east" });
  await awaitCommand("status --context=east", 0);
});

test("install replaces only the named settings, restores a default for null, and removes the pull secret for none", async () => {
  await ok(
    `${withConfig("region: us\nfailover.default: null\nlog: {level: debug}")} --region=eu --pull-secret=none`,
  );
  const { region, failover, log, grants } = await readSettings();
  assert.deepEqual([region, failover, log], ["eu", {}, { level: "debug" }]);
  assert.notEqual(grants, undefined);
  await assertPullSecrets(undefined);
  await refused(
    withConfig("trustDomain: example.org"),
    /uninstall Causeway before you change the clusterset/,
  );
});

test("install merges several files of --config in their order", async () => {
  const base = {
    grants: [{ clusters: ["west"], namespaces: ["base"] }],
    region: "us",
    failover: { default: { minReady: 2, mode: "ActivePassive" } },
  };
  writeFileSync(`${folder}/site.yaml`, "region: eu\nfailover.default: {panicPercent: 60, mode: null}");
  await ok(`${withConfig(stringify(base))} --config=${folder}/site.yaml`);
  const settings = await readSettings();
  assert.deepEqual(
    [settings.grants, settings.region, settings.failover],
    [base.grants, "eu", { default: { minReady: 2, panicPercent: 60 } }],
  );
});

test("install keeps the settings of a blank group, and suggests null to reset them", async () => {
  const before = await readSettings();
  const output = await ok(withConfig("log:\nfailover:\n  default:\n    minReady: 2\n    panicPercent: 60"));
  assert.deepEqual(output.match(/(?<=^- the blank group )\w+/gm), ["log"]);
  assert.match(output, /changes nothing: to reset its settings, write "log: null"/);
  assert.deepEqual(await readSettings(), before);
});

test("install gives a null or blank setting, or a null group, the value of a new installation", async () => {
  for (const value of ["null", "", '""']) {
    const manifests = await ok(`${withConfig(`gossip:\n  advertise: ${value}`)} --dry-run`);
    assert.match(manifests, /advertise: \[auto\]/);
  }
  const { tls } = await readSettings();
  const output = await ok(withConfig("failover: null\ngossip: ~\ntls: null"));
  assert.deepEqual(output.match(/(?<=^- reset )[\w.]+/gm), ["failover.default"]);
  const settings = await readSettings();
  assert.deepEqual([settings.failover, settings.gossip, settings.tls], [{}, { advertise: ["auto"] }, tls]);
});

test("install refuses two pull secrets, and none also removes one that was patched in", async () => {
  await refused(`${INSTALL} --pull-secret=registry --pull-secret=other`, /--pull-secret takes one value/);
  await east.api.patch(DEPLOYMENT, {
    spec: { template: { spec: { imagePullSecrets: [{ name: "patched" }] } } },
  });
  await ok(`${INSTALL} --pull-secret=none`);
  await assertPullSecrets(undefined);
});

test("install after uninstall waits until the gossip Service is gone, and keeps the pull secret", async () => {
  const service = `${CORE}/services/causeway-gossip`;
  await ok(`${INSTALL} --pull-secret=registry --pull-secret=registry`);
  await east.api.patch(service, {
    metadata: { finalizers: ["service.kubernetes.io/load-balancer-cleanup"] },
  });
  await ok("uninstall --context=east --yes --drain=0");
  await expectCommand(`${INSTALL} --timeout=0`, 1, /Service\/causeway-gossip is still being deleted/);
  assert.equal(await east.api.get(DEPLOYMENT), undefined);
  using install = new ShellCommand(`src/cli/causeway ${INSTALL}`);
  await install.answer(/Waiting for the deletion/, "");
  await east.api.patch(service, { metadata: { finalizers: null } });
  assert.equal(await install.ended(), 0, install.output);
  assert.ok(await east.api.get(service));
  await assertPullSecrets("registry");
});

test("check warns of reverse ranges only beside a Service that lists all pods", async () => {
  const check = async () => (await causeway("check", "--context=east", "--only=dns")).stdout;
  const metadata = {
    name: "etcd",
    annotations: { "causeway.dev/attach": "etcd", "causeway.dev/attach-mode": "all-pods" },
  };
  const spec = { clusterIP: "None", selector: { app: "etcd" } };
  await ok(`${INSTALL} --reverse-ranges=10.2.0.0/16`);
  await awaitCommand("status --context=east", 0);
  assert.doesNotMatch(await check(), /ReverseRanges/);
  await east.api.save("/api/v1/namespaces/default/services/etcd", {
    apiVersion: "v1",
    kind: "Service",
    metadata,
    spec,
  });
  await expectCommand("export etcd -n default --context=east", 0);
  await eventually(async () => assert.match(await check(), /! ReverseRanges: .*default\/etcd/s));
  await ok(`${INSTALL} --reverse-ranges=none`);
  assert.doesNotMatch(await check(), /ReverseRanges/);
});
