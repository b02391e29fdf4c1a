/** Installs with kustomize, lets Helm take over, and installs again. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { findHelm } from "../../clients/charts/helm.ts";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { REGISTRY } from "../harness/images.ts";
import { exportAndReachOrders, Shell, startShop } from "../install/user.ts";
import { openClusters } from "../support/test-cluster.ts";

const VALUES = `image.repository=${REGISTRY}/causeway,uninstall.drainSeconds=0`;
const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();

test("the kustomize page leads to an imported service", async () => {
  symlinkSync(process.cwd(), `${shell.folder}/causeway`);
  const [introduction = ""] = readManual("topics/install-options", "kustomize").split("\n## ");
  for (const { id } of clusters) {
    const page = introduction.replaceAll("east", id);
    mkdirSync(`${shell.folder}/${id}`);
    for (const [, name, text = ""] of page.matchAll(/```yaml\n# (\S+)\n(.*?)```/gs))
      writeFileSync(`${shell.folder}/${name}`, text);
    await shell.run(commandsOf(page, "# kustomize"));
  }
  await shell.run("causeway join --contexts east,west");
  await startShop(shell, east, west);
  await exportAndReachOrders(shell, east, west);
});

for (const [cluster, major, flags] of [
  [east, 4, "--force-conflicts"],
  [west, 3, ""],
] as const) {
  test(`Helm ${major} takes over the installation with its keys and addresses`, async () => {
    const identity = (): Promise<string> =>
      cluster.kubectl.ok(
        "-n causeway-system get secret/causeway-ca service/causeway-dns -o jsonpath={..uid}{..clusterIP}",
      );
    const first = await identity();
    const helm = `"${await findHelm(major)}" -n causeway-system upgrade --install --wait --take-ownership ${flags}`;
    await shell.run(
      `${helm} causeway-crds deploy/charts/causeway-crds
      ${helm} causeway deploy/charts/causeway --set clusterId=${cluster.id},${VALUES}`,
      cluster,
    );
    assert.equal(await identity(), first);
    await exportAndReachOrders(shell, east, west);
  });
}

test("after a reinstallation with Helm, the cluster joins by itself, and CoreDNS forwards to the new address", async () => {
  const helm = `"${await findHelm(3)}" -n causeway-system`;
  await shell.run(
    `${helm} uninstall causeway --wait && ${helm} uninstall causeway-crds
    ${helm} install causeway-crds deploy/charts/causeway-crds
    ${helm} install causeway deploy/charts/causeway --wait --set clusterId=west,${VALUES}
    causeway check --only dns --fix dns --yes --fail-on critical`,
    west,
  );
  await exportAndReachOrders(shell, east, west);
});
