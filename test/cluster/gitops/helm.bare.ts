import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { before, test } from "node:test";
import { parse } from "yaml";
import { findHelm, render } from "../../clients/charts/helm.ts";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { REGISTRY } from "../harness/images.ts";
import { expectPropagation, recordRequests } from "../install/upgrade-checks.ts";
import { exportAndReachOrders, Shell, startShop } from "../install/user.ts";
import { openClusters } from "../support/test-cluster.ts";
import { assertUninstalls } from "./cluster-steps.ts";

const [helm3, helm4] = [await findHelm(3), await findHelm(4)];
const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();

function commands(verb: string): string {
  return commandsOf(readManual("topics/install-options", "Helm"), `## ${verb} the charts`).replaceAll(
    "REGISTRY",
    REGISTRY,
  );
}

before(async () => {
  mkdirSync(`${shell.folder}/bin`, { recursive: true });
  const script = `#!/bin/sh\nif [ "$2" = east ]; then exec "${helm4}" "$@"; else exec "${helm3}" "$@"; fi\n`;
  writeFileSync(`${shell.folder}/bin/helm`, script, { mode: 0o755 });
  await startShop(shell, east, west);
});

test("the Helm page leads to an imported service, with Helm 4 in east and Helm 3 in west", async () => {
  await shell.run(commands("Install"));
  await exportAndReachOrders(shell, east, west);
});

test("the API server accepts the optional objects, and the restricted Pod Security Standard all pods", async () => {
  await east.kubectl.ok("create namespace other");
  await east.kubectl.ok("label namespace other pod-security.kubernetes.io/warn=restricted");
  const values: unknown = parse(readFileSync("test/clients/charts/all-values.yaml", "utf8"));
  const objects = await render(east.kubectl.withProgram(helm4), values, { namespace: "other" });
  const items = objects.filter(({ apiVersion }) => !/coreos|cert-manager/.test(apiVersion));
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await east.kubectl.ok(
    "apply --server-side --force-conflicts --dry-run=server --warnings-as-errors -f -",
    [],
    { input },
  );
});

test("an upgrade without changes replaces no pod", async () => {
  for (const cluster of clusters) {
    const pods = (): Promise<string> => cluster.kubectl.ok("-n causeway-system get pods -o name");
    const first = await pods();
    await shell.run(commands("Upgrade").replaceAll("east", cluster.id));
    assert.equal(await pods(), first);
  }
});

test("a new release has the admission policy, and an upgrade neither removes nor adds it", async () => {
  for (const cluster of clusters) {
    const hasPolicy = async () =>
      (await cluster.kubectl.ok("get validatingadmissionpolicybinding causeway --ignore-not-found")) !== "";
    assert.ok(await hasPolicy());
    for (const [value, expected] of [
      [false, false],
      ["auto", false],
      [true, true],
      ["auto", true],
    ]) {
      await shell.run(
        `helm --kube-context ${cluster.id} -n causeway-system upgrade causeway deploy/charts/causeway --reuse-values --set admissionPolicy.enabled=${value}`,
      );
      assert.equal(await hasPolicy(), expected, String(value));
    }
  }
});

test("an upgrade that replaces the pods loses no request", async (t) => {
  const requests = await recordRequests(t, west);
  for (const cluster of clusters) {
    const pods = (): Promise<string> => cluster.kubectl.ok("-n causeway-system get pods -o name");
    const first = await pods();
    await shell.run(
      `helm --kube-context ${cluster.id} -n causeway-system upgrade causeway deploy/charts/causeway --reuse-values --set resources.limits.memory=900Mi --wait`,
    );
    assert.notEqual(await pods(), first);
    await expectPropagation(shell, east, west, `upgraded-${cluster.id}`);
  }
  assert.deepEqual([...new Set(requests)], ["answered"]);
});

test("after kubectl set resources, Helm 4 needs the flag that the page names", async () => {
  await east.kubectl.ok("-n causeway-system set resources deployment causeway --limits=memory=2Gi");
  const upgrade =
    "helm --kube-context east -n causeway-system upgrade causeway deploy/charts/causeway --reuse-values --wait";
  await assert.rejects(shell.run(upgrade), /conflict with "kubectl-set"/);
  await shell.run(`${upgrade} --set resources.limits.memory=2Gi --force-conflicts`);
  await shell.run(upgrade);
});

test("helm uninstall drains first, and keeps CRDs and keys", async () => {
  await assertUninstalls(east, west, () => shell.run(commands("Uninstall")));
  await shell.run(
    "helm --kube-context west -n causeway-system upgrade causeway deploy/charts/causeway --reuse-values --set uninstall.drainSeconds=0",
  );
  await shell.run(commands("Uninstall").replaceAll("east", "west"));
  assert.doesNotMatch(
    await west.kubectl.ok("-n kube-system get configmap coredns -o jsonpath={.data}"),
    /causeway/i,
  );
});
