import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { before, test } from "node:test";
import { commandsOf } from "../../clients/documents.ts";
import { plainSteps, readManual } from "../../clients/install/manual.ts";
import { IMAGE, REGISTRY } from "../harness/images.ts";
import { openClusters } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { addReleasedImage, RELEASED_IMAGE } from "./released-image.ts";
import { expectPropagation, listAddresses, recordAnswers } from "./upgrade-checks.ts";
import { exportAndReachOrders, Shell, startShop, WAIT } from "./user.ts";

const PAGE = readManual("topics/manifests");
const PREVIOUS_IMAGE = `${REGISTRY}/${RELEASED_IMAGE}`;

const clusters = openClusters().clusters.slice(0, 2);
const [server, client] = [clusters[0]!, clusters[1]!];
const shell = new Shell();

// The last release is installed with its own manifests and manual.
before(async () => {
  const source = await addReleasedImage();
  const steps = plainSteps(readFileSync(`${source}/deploy/manual/topics/manifests.md`, "utf8"));
  await shell.run(`mkdir released && cd released && ln -s ${source}/deploy deploy
    ${steps.replaceAll(/^IMAGE=.*/gm, `IMAGE=${PREVIOUS_IMAGE}`)}`);
  for (const cluster of clusters)
    await shell.run(
      `mkdir -p ${cluster.id}/previous && cd ${cluster.id}
       sed "s|image: .*|image: ${PREVIOUS_IMAGE}|" ${source}/deploy/daemon.yaml > previous/daemon.yaml
       causeway manifests --only crds > crds.yaml
       causeway manifests --image ${IMAGE} --only daemon > install.yaml`,
      cluster,
    );
  await startShop(shell, server, client);
  await exportAndReachOrders(shell, server, client);
});

for (const { heading, image, step } of [
  { heading: "Upgrade with manifests", image: IMAGE, step: "up" },
  { heading: "Go back with manifests", image: PREVIOUS_IMAGE, step: "back" },
]) {
  test(`"${heading}" changes no ClusterSet IP and no DNS answer`, async (t) => {
    const addresses = await listAddresses(clusters);
    const answers = await Promise.all(clusters.map((cluster) => recordAnswers(t, cluster)));
    for (const cluster of clusters) {
      await shell.run(`cd ${cluster.id}\n${commandsOf(PAGE, `## ${heading}`)}`, cluster);
      const get =
        "-n causeway-system get pods -l app.kubernetes.io/name=causeway -o jsonpath={..containers[0].image}";
      const isReplaced = async () => (await cluster.kubectl.ok(get)) === `${image} ${image}` || undefined;
      await waitFor("the old pods to end", isReplaced, WAIT);
      await expectPropagation(shell, server, client, `${step}-${cluster.id}`);
    }
    assert.deepEqual(await listAddresses(clusters), addresses);
    for (const [at, cluster] of clusters.entries()) {
      t.diagnostic(`${cluster.id}: ${answers[at]!.length} queries`);
      assert.deepEqual([...new Set(answers[at])], (await cluster.serviceImport("shop", "orders"))?.spec.ips);
    }
  });
}
