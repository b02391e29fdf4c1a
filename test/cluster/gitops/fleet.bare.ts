import assert from "node:assert/strict";
import { before, test } from "node:test";
import { bundleValues, readBundle } from "../../clients/charts/fleet.ts";
import { fieldOf, findHelm } from "../../clients/charts/helm.ts";
import type { Kubectl } from "../../clients/kubectl.ts";
import { exportAndReachOrders, Shell, startShop, WAIT } from "../install/user.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { apply, assertUninstalls, defineKinds } from "./cluster-steps.ts";
import { Repository } from "./repository.ts";

const FLEET = "/apis/fleet.cattle.io/v1alpha1/namespaces/fleet-default";
const [helm3, helm4] = [await findHelm(3), await findHelm(4)];
const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const repository = new Repository(shell, "fleet");

function helmOf(cluster: TestCluster): Kubectl {
  return cluster.kubectl.withProgram(cluster === east ? helm4 : helm3);
}

/** Installs or upgrades the bundles of the GitRepo, in place of Fleet's agent. */
async function deploy(cluster: TestCluster): Promise<void> {
  const gitRepo = await east.api.find(`${FLEET}/gitrepos/causeway`);
  const labels = fieldOf(await east.api.find(`${FLEET}/clusters/${cluster.id}`), "metadata.labels") as Record<
    string,
    string
  >;
  assert.partialDeepStrictEqual(labels, fieldOf(gitRepo, "spec.targets.0.clusterSelector.matchLabels"));
  for (const path of fieldOf(gitRepo, "spec.paths") as string[]) {
    const folder = `${repository.clone}/${path}`;
    const { helm, defaultNamespace } = readBundle(folder);
    const input = JSON.stringify(await bundleValues(helmOf(cluster), folder, { name: cluster.id, labels }));
    await helmOf(cluster).ok(
      `-n ${defaultNamespace} upgrade --install --create-namespace --values - ${helm.releaseName}`,
      [folder],
      { input },
    );
  }
  await shell.run("kubectl -n causeway-system rollout status deployment causeway", cluster);
}

before(async () => {
  await repository.create();
  await east.kubectl.ok("create namespace fleet-default");
  await defineKinds(east, "fleet.cattle.io", ["Cluster", "GitRepo"]);
  await apply(
    east,
    clusters.map(({ id }) => ({
      apiVersion: "fleet.cattle.io/v1alpha1",
      kind: "Cluster",
      metadata: { name: id, namespace: "fleet-default" },
    })),
  );
  await startShop(shell, east, west);
  await repository.follow("Install");
  await Promise.all(clusters.map(deploy));
});

test("Helm 3 and 4 refuse a changed cluster id, and new pods still start with the old one", async () => {
  await east.kubectl.ok("-n fleet-default label clusters --all causeway.dev/cluster-id=north");
  await Promise.all(
    clusters.map(async (cluster) => {
      await assert.rejects(deploy(cluster), /causeway-cluster-id.*immutable/);
      await shell.run(
        "for step in restart status; do kubectl -n causeway-system rollout $step deployment causeway; done",
        cluster,
      );
      assert.equal(
        await cluster.kubectl.ok("get clustersetmembers -o jsonpath={..metadata.name}"),
        cluster.id,
      );
    }),
  );
  await east.kubectl.ok("-n fleet-default label clusters --all causeway.dev/cluster-id-");
});

test("the Fleet page leads to an imported service", async () => {
  await repository.follow("Join");
  await Promise.all(clusters.map(deploy));
  await exportAndReachOrders(shell, east, west);
});

test("helm uninstall drains first with Fleet's settings: no timeout", async (t) => {
  // Fleet would repeat a failed attempt only minutes later. The test repeats it at once, because a busy machine can exceed 30 s.
  const attempt = async (): Promise<true | undefined> => {
    const { code, stderr } = await helmOf(east).run("-n causeway-system uninstall causeway --timeout 0");
    t.diagnostic(`helm uninstall ended with ${code}: ${stderr}`);
    return code === 0 || undefined;
  };
  await assertUninstalls(east, west, () => waitFor("helm uninstall to succeed", attempt, WAIT));
});
