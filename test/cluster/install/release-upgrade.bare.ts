import assert from "node:assert/strict";
import { test } from "node:test";
import { REGISTRY } from "../../clients/release/local-release.ts";
import { openClusters } from "../support/test-cluster.ts";
import { expectReleasedPods, openShellWithRelease, releaseCommands } from "./local-release.ts";
import { addReleasedImage, RELEASED_IMAGE } from "./released-image.ts";
import {
  expectHistoryKept,
  expectPropagation,
  listAddresses,
  recordAnswers,
  recordRequests,
} from "./upgrade-checks.ts";
import { exportAndReachOrders, startShop } from "./user.ts";

const clusters = openClusters().clusters.slice(0, 2);
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = await openShellWithRelease();
const UPGRADES = [
  [east, "kubectl causeway install --context east"],
  [west, releaseCommands("Upgrade to a release with Helm")],
] as const;

/** Installs the previous release with its own command in east, and with its own charts in west. */
async function installPrevious(): Promise<void> {
  await shell.run(`cd ${await addReleasedImage()}
    src/cli/causeway install --context east --image ${REGISTRY}/${RELEASED_IMAGE}
    helm --kube-context west -n causeway-system upgrade --install causeway-crds deploy/charts/causeway-crds --create-namespace --wait
    helm --kube-context west -n causeway-system upgrade --install causeway deploy/charts/causeway --wait \\
      --set clusterId=west --set image.repository=${REGISTRY}/causeway
    src/cli/causeway check --context west --only dns --fix dns --yes --fail-on critical
    src/cli/causeway join --contexts east,west`);
}

test("the registry's command and charts upgrade the previous release without a lost request or a changed address", async (t) => {
  await installPrevious();
  await startShop(shell, east, west);
  await exportAndReachOrders(shell, east, west);
  const requests = await Promise.all(clusters.map((cluster) => recordRequests(t, cluster)));
  const addresses = await listAddresses(clusters);
  const answers = await Promise.all(clusters.map((cluster) => recordAnswers(t, cluster)));

  for (const [cluster, commands] of UPGRADES) {
    t.diagnostic(await shell.run(commands));
    await expectReleasedPods(cluster);
    await expectPropagation(shell, east, west, `upgraded-${cluster.id}`);
  }

  assert.deepEqual(await listAddresses(clusters), addresses);
  for (const [at, cluster] of clusters.entries()) {
    t.diagnostic(`${cluster.id}: ${requests[at]!.length} requests, ${answers[at]!.length} queries`);
    assert.deepEqual(
      requests[at]!.filter((result) => result !== "answered"),
      [],
    );
    assert.deepEqual([...new Set(answers[at])], (await cluster.serviceImport("shop", "orders"))?.spec.ips);
  }
});

test("a repeated install and helm upgrade keep the history", async () => {
  for (const { id } of clusters)
    await shell.run(
      `kubectl causeway pause --context ${id} --for 1h; kubectl causeway resume --context ${id}`,
    );
  for (const [cluster, commands] of UPGRADES)
    await expectHistoryKept(shell, cluster, "no longer paused", () => shell.run(commands));
});
