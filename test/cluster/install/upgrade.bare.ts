import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { type Authority, createAuthority } from "../../../src/certificates/authority.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { commandsOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import { readFacts } from "../harness/facts.ts";
import { addImage, configOf, findBaseLayer, IMAGE, REGISTRY } from "../harness/images.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";
import { findReleasedLayer } from "./released-image.ts";
import { dnsAddress, expectPropagation, listAddresses, recordAnswers } from "./upgrade-checks.ts";
import { exportAndReachOrders, Shell, startShop, WAIT } from "./user.ts";

const PAGE = readManual("topics/manifests");
const RELEASED_IMAGE = `${REGISTRY}/causeway:released`;

const clusters = openClusters().clusters.slice(0, 2);
const [server, client] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const released = join(await findReleasedLayer(), "causeway");
const readReleased = (file: string) => readFileSync(join(released, "deploy", file), "utf8");

/** Creates the image that the Dockerfile of the released version describes, on today's base layer. */
async function addReleasedImage(): Promise<void> {
  addImage(readFacts().images, "causeway:released", {
    ...configOf(readReleased("Dockerfile")),
    Layers: [await findBaseLayer(), join(released, "..")],
  });
}

/**
 * Applies the released manifests, and today's admission policy, under which both versions must work. The pods wait for their Secret.
 * @returns the address of the load balancer
 */
async function applyReleased(cluster: TestCluster): Promise<string> {
  const daemon = readReleased("daemon.yaml").replace("REGISTRY/causeway:0.1.0", RELEASED_IMAGE);
  mkdirSync(join(shell.folder, cluster.id, "previous"), { recursive: true });
  writeFileSync(join(shell.folder, cluster.id, "previous/daemon.yaml"), daemon);
  await shell.run(
    `kubectl apply -f deploy/components/admission-policy/admission-policy.yaml
     cd ${released}/deploy
     kubectl apply --server-side -f crds/
     kubectl apply -f rbac.yaml -f replicas.yaml -f dns/service.yaml -f ~/${cluster.id}/previous/daemon.yaml`,
    cluster,
  );
  const get = "-n causeway-system get service causeway-gossip -o jsonpath={..ingress[0].ip}";
  return waitFor("the load balancer", async () => (await cluster.kubectl.ok(get)) || undefined, WAIT);
}

async function configureReleased(
  cluster: TestCluster,
  ca: Authority,
  own: string,
  peer: string,
): Promise<void> {
  const pair = await ca.issueCluster({
    trustDomain: "causeway.dev",
    clusterset: "default",
    cluster: parseClusterId(cluster.id),
  });
  const files = { "tls.crt": pair.certificatePem, "tls.key": pair.keyPem, "ca.crt": ca.certificatePem };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(shell.folder, cluster.id, name), text);
  const block = readReleased("dns/coredns.Corefile").replace(
    /^( *forward \.) \S+/m,
    `$1 ${await dnsAddress(cluster)}`,
  );
  const corefile = await cluster.kubectl.ok(
    "-n kube-system get configmap coredns -o jsonpath={.data.Corefile}",
  );
  await cluster.api.merge("/api/v1/namespaces/kube-system/configmaps/coredns", {
    data: { Corefile: corefile + block },
  });
  await shell.run(
    `cd ${cluster.id}
     sed -i 's/CLUSTER_ID/${cluster.id}/; s/ADDRESS_OF_THIS_CLUSTER/${own}/; s/ADDRESS_OF_ANOTHER_CLUSTER/${peer}/' previous/daemon.yaml
     kubectl apply -f previous/daemon.yaml
     kubectl -n causeway-system create secret generic causeway-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt
     causeway manifests --only crds > crds.yaml
     causeway manifests --image ${IMAGE} --only daemon > install.yaml
     kubectl -n causeway-system rollout status deployment causeway`,
    cluster,
  );
}

before(async () => {
  await addReleasedImage();
  const ca = await createAuthority("Common CA");
  const addresses = await Promise.all(clusters.map(applyReleased));
  await Promise.all(
    clusters.map((cluster, at) => configureReleased(cluster, ca, addresses[at]!, addresses[1 - at]!)),
  );
  await startShop(shell, server, client);
  await exportAndReachOrders(shell, server, client);
});

for (const { heading, image, step } of [
  { heading: "Upgrade with manifests", image: IMAGE, step: "up" },
  { heading: "Go back with manifests", image: RELEASED_IMAGE, step: "back" },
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
