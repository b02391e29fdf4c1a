import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { runTool } from "../../../deploy/release/project.ts";
import { REGISTRY } from "../../clients/release/local-release.ts";
import { RELEASES } from "../../released/released.ts";
import { readFacts } from "../harness/facts.ts";
import { addImage, configOf } from "../harness/images.ts";
import { cached } from "../programs/cache.ts";
import { openClusters } from "../support/test-cluster.ts";
import { expectReleasedPods, openShellWithRelease, releaseCommands } from "./local-release.ts";
import {
  expectHistoryKept,
  expectPropagation,
  listAddresses,
  recordAnswers,
  recordRequests,
} from "./upgrade-checks.ts";
import { exportAndReachOrders, startShop } from "./user.ts";

const PREVIOUS = RELEASES[12];
const PREVIOUS_IMAGE = "causeway:0.12.0";

const clusters = openClusters().clusters.slice(0, 2);
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = await openShellWithRelease();
const UPGRADES = [
  [east, "kubectl causeway install --context east"],
  [west, releaseCommands("Upgrade to a release with Helm")],
] as const;

/** Returns a folder with a checkout of the previous release in `source/`, and the files that its Dockerfile builds in `image/`. */
function buildPrevious(): Promise<string> {
  return cached(`checkout-and-image-${PREVIOUS}`, async (folder) => {
    mkdirSync(`${folder}/source`);
    await runTool("git", ["archive", `--output=${folder}/source.tar`, PREVIOUS]);
    const build = `tar -xf ../source.tar
      npm ci --ignore-scripts --prefer-offline --no-audit
      node_modules/node-linux-${process.arch}/bin/node deploy/release/root-files.ts ../image`;
    await runTool("sh", ["-ec", build], `${folder}/source`);
  });
}

/** Installs the previous release with its own command in east, and with its own charts in west. */
async function installPrevious(): Promise<void> {
  const folder = await buildPrevious();
  const dockerfile = readFileSync(`${folder}/source/deploy/Dockerfile`, "utf8");
  addImage(readFacts().images, PREVIOUS_IMAGE, { ...configOf(dockerfile), Layers: [`${folder}/image`] });
  await shell.run(`cd ${folder}/source
    src/cli/causeway install --context east --image ${REGISTRY}/${PREVIOUS_IMAGE}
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
