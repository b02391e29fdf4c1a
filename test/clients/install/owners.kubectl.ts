/** The commands in a cluster whose objects have the marks of a deployment tool. test/cluster has the tests with the real tools. */

import assert from "node:assert/strict";
import { before, test } from "node:test";
import { removeForwarding } from "../../../src/setup/cluster-dns/remove-forwarding.ts";
import type { ConfigMap } from "../../../src/setup/object-types.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { ShellCommand } from "../../support/shell.ts";
import { CORE, COREDNS, COREFILE, DEPLOYMENT, useEmptyClusters } from "./empty-clusters.ts";
import { ok, refused } from "./expect-task.ts";

const { east } = await useEmptyClusters();
const INSTALL = "install --image=registry.example/causeway:1 --no-wait";
const FIX = "check --only=dns --fix=dns --yes --fail-on=critical";
const HELM = { "meta.helm.sh/release-name": "causeway" };
const KARMADA = { labels: { "karmada.io/managed": "true" } };
const ARGO_CD = { annotations: { "argocd.argoproj.io/tracking-id": "east:apps/Deployment:a/b" } };

/** Adds labels and annotations to an object until the result is disposed of. */
async function mark(path: string, metadata: Record<string, object>): Promise<AsyncDisposable> {
  await east.api.patch(path, { metadata });
  const nulls = (map: object) => Object.fromEntries(Object.keys(map).map((key) => [key, null]));
  const removal = Object.fromEntries(Object.entries(metadata).map(([field, map]) => [field, nulls(map)]));
  return {
    [Symbol.asyncDispose]: async () => {
      await east.api.patch(path, { metadata: removal });
    },
  };
}

async function readCorefile(): Promise<string> {
  return (await east.api.get<ConfigMap>(COREDNS))?.data?.Corefile ?? "";
}

/** Changes with every write to an object of the installation. */
function versions(): readonly unknown[] {
  return ["configmaps", "services"].flatMap((resource) =>
    east.server.storage.list(resource).map(({ metadata }) => metadata.resourceVersion),
  );
}

before(async () => {
  await ok(`${INSTALL} --no-dns`);
  await awaitCommand("status", 0);
});

for (const [name, metadata, change, removal] of [
  ["Karmada", KARMADA, /control plane/, /ClusterPropagationPolicy/],
  ["Fleet", { annotations: { ...HELM, "objectset.rio.cattle.io/id": "default-causeway" } }, /Git/, /GitRepo/],
  ['Argo CD (Application "east")', ARGO_CD, /source/, /delete the Application/],
  [
    'Flux (Kustomization "causeway")',
    { labels: { "kustomize.toolkit.fluxcd.io/name": "causeway" } },
    /Git/,
    /suspend/,
  ],
  [
    'Flux (HelmRelease "causeway")',
    { annotations: HELM, labels: { "helm.toolkit.fluxcd.io/name": "causeway" } },
    /values/,
    /delete the HelmRelease/,
  ],
  ['Helm release "causeway"', { annotations: HELM }, /helm upgrade/, /helm uninstall/],
] as const)
  test(`install and uninstall name ${name} and the step there, and change nothing`, async () => {
    await using _ = await mark(DEPLOYMENT, metadata);
    const first = versions();
    for (const [command, step] of [
      [`${INSTALL} --region=eu`, change],
      ["uninstall --yes", removal],
    ] as const) {
      const message = await refused(command, step);
      assert.ok(message.startsWith(`${name} manages Causeway in this cluster`), message);
      assert.match(message, /--force/);
    }
    assert.deepEqual(versions(), first);
    assert.equal((await east.member("east"))?.spec?.leave, undefined);
  });

test("--dry-run names the owner, and still prints its result", async () => {
  await using _ = await mark(DEPLOYMENT, ARGO_CD);
  await expectCommand(`${INSTALL} --dry-run`, 0, /^! Argo CD/m, /kind: Deployment/);
  await expectCommand("uninstall --dry-run", 0, /^! Argo CD/m, /Stop the daemon/);
});

test("check names the owner at a repair that it would undo, and gives Karmada's for the control plane", async () => {
  const budget = /DisruptionBudget: .*\n/.source;
  await east.api.patch(`/apis/policy/v1/namespaces/causeway-system/poddisruptionbudgets/causeway`, {
    spec: { minAvailable: 1 },
  });
  const check = (lines: string) =>
    expectCommand("check --only=daemon --fail-on=critical", 0, new RegExp(budget + lines));
  await check(" +repair: +kubectl --context east ");
  {
    await using _ = await mark(DEPLOYMENT, KARMADA);
    await check(
      " +owner: +Karmada .*control plane.*\n +repair: +kubectl --context CONTEXT_OF_KARMADA .* patch pdb",
    );
  }
  await using _ = await mark(DEPLOYMENT, ARGO_CD);
  await check(" +owner: +Argo CD .*source.*\n +repair: ");
});

test("install and check --fix leave a Corefile that a tool would restore, print the block, and change it with --force", async () => {
  await using _ = await mark(COREDNS, ARGO_CD);
  const instruction =
    /Argo CD .* manages ConfigMap kube-system\/coredns.*--force.*\n +clusterset.local:53 \{/;
  for (const command of [INSTALL, FIX]) {
    await expectCommand(command, 0, instruction);
    assert.equal(await readCorefile(), COREFILE);
  }
  for (const command of [INSTALL, FIX]) {
    await expectCommand(`${command} --force`, 0, /Argo CD .* may revert/);
    assert.match(await readCorefile(), /clusterset.local/);
    await east.api.patch(COREDNS, { data: { Corefile: COREFILE } });
  }
});

test("on EKS, the printed step changes a self-managed Corefile, and uninstall removes the block unless the add-on has it", async () => {
  await using _ = await mark(COREDNS, { labels: { "eks.amazonaws.com/component": "coredns" } });
  const step = /not a managed add-on, run (.*?)\./.exec(await ok(INSTALL))![1];
  assert.equal(await readCorefile(), COREFILE);
  await expectCommand(`${step} --only=dns --yes --fail-on=critical`, 0, /EKS may revert the change if/);
  const Corefile = await readCorefile();
  assert.match(Corefile, /clusterset.local/);
  assert.deepEqual(await removeForwarding(east.api.objects, "causeway-system"), []);
  assert.equal(await readCorefile(), COREFILE);

  await east.api.patch(`${COREDNS}?fieldManager=eks`, { data: { Corefile } });
  assert.match((await removeForwarding(east.api.objects, "causeway-system")).join(), /they stay/);
  assert.equal(await readCorefile(), Corefile);
  await east.api.patch(COREDNS, { data: { Corefile: COREFILE } });
});

test("check mentions an outdated block with the same exit status, and check --fix and install update it", async () => {
  await ok(INSTALL);
  const current = (await readCorefile()).replace("serve_stale 1h", "serve_stale 5m");
  for (const command of [INSTALL, FIX]) {
    await east.api.patch(COREDNS, { data: { Corefile: current.replace("prefer_udp", "force_tcp") } });
    await expectCommand("check --only=dns", 0, /- ClusterDnsOutdated: .*repair: .*check --fix dns/s);
    await expectCommand(command, 0, /ConfigMap kube-system\/coredns/);
    assert.equal(await readCorefile(), current);
  }
});

test("check --fix fails without a confirmation or a permission, unless the block forwards and is only outdated", async () => {
  await ok(INSTALL);
  const outdated = (await readCorefile()).replace("prefer_udp", "force_tcp");
  for (const [Corefile, isFailure] of [
    [COREFILE, true],
    [outdated, false],
  ] as const) {
    await east.api.patch(COREDNS, { data: { Corefile } });
    using _ = east.server.faults.add({ verbs: ["patch"], name: "coredns" }, { kind: "answer", code: 403 });
    for (const [command, cause] of [
      [FIX.replace(" --yes", ""), /--fix needs --yes/],
      [FIX, /HTTP 403/],
    ] as const) {
      const { code, stdout, stderr } = await causeway(...command.split(" "));
      assert.match(stdout + stderr, cause);
      assert.equal(code !== 0, isFailure, stdout + stderr);
      assert.equal(await readCorefile(), Corefile);
    }
  }
});

test("check --fix --wait repairs DNS when a tool delivers the daemon's Service later", async () => {
  const path = `${CORE}/services/causeway-dns`;
  const { metadata, ...service } = (await east.api.get(path))!;
  await east.api.delete(path);
  await east.api.patch(COREDNS, { data: { Corefile: COREFILE } });
  using check = new ShellCommand(`src/cli/causeway ${FIX} --wait --timeout=60s`);
  await eventually("check waits", () => check.output.includes("Waiting for"));
  await east.api.save(path, { ...service, metadata: { name: metadata.name } });
  assert.equal(await check.ended(), 0, check.output);
  assert.match(await readCorefile(), /clusterset.local/);
  assert.equal(check.output.match(/no change that this command can make/g)?.length, 1, check.output);
});

test("install and uninstall proceed with --force", async () => {
  await using _ = await mark(DEPLOYMENT, KARMADA);
  await expectCommand(`${INSTALL} --force`, 0, /^! Karmada manages/m, /daemon applied/);
  await expectCommand("uninstall --yes --drain=0 --force", 0, /^! Karmada manages/m, /Causeway is removed/);
});
