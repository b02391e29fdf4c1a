import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { MemoryCluster } from "./memory-cluster.ts";

/** Without an image, the command ends after it has chosen the id. */
const NO_IMAGE = "--image is missing…";

test("install proposes a cluster id for the context names of the platforms", async (t) => {
  const east = new MemoryCluster(t);
  for (const [context, id] of Object.entries({
    "arn:aws:eks:eu-west-1:111122223333:cluster/Shop_1": "shop-1",
    "ada@corp.example@shop.eu-west-1.eksctl.io": "shop",
    "gke_project_europe-west1_shop": "shop",
    "default/api-shop-example:6443/kube:admin": "shop-example",
    "default/shop:6443/admin": "shop",
    "admin@shop": "shop",
    "kubernetes-admin@kubernetes": "east",
    _My__gke_a_b_: "my-gke-a-b",
    _: "east",
  }))
    await east.expect(`install --context=${context}`, 2, `… --cluster-id ${id}`);
});

test("install warns of a common context name only if that becomes the id", async (t) => {
  const east = new MemoryCluster(t);
  for (const name of "admin default docker-desktop k0s kind-kind kubernetes local microk8s minikube rancher-desktop".split(
    " ",
  ))
    await east.expect(`install --context=${name}`, 2, `! The cluster id will be "${name}"…`, NO_IMAGE);
  await east.expect("install", 2, NO_IMAGE);
  await east.expect("install --cluster-id=local", 2, NO_IMAGE);
  east.put("ConfigMap/causeway-cluster-id", { data: { clusterId: "local" } });
  await east.expect("install", 2, NO_IMAGE);
  await east.expect(
    "install --cluster-id=new",
    2,
    '! Context "east" of kubeconfig … leads to the cluster "local". If you meant another cluster…',
    'This cluster has the id "local", which cannot change to "new"…',
    "… delete namespace …",
    "Then repeat this command…",
    "kubectl --context OTHER delete clustersetmembers.causeway.dev local",
  );
});

/** Sets KUBECONFIG to one file for each context. All files call their cluster `default`. */
function mergeKubeconfigs(t: TestContext, portsByContext: Readonly<Record<string, number>>): void {
  const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-kubeconfigs-`);
  const before = process.env.KUBECONFIG;
  t.after(() => {
    folder.remove();
    if (before === undefined) delete process.env.KUBECONFIG;
    else process.env.KUBECONFIG = before;
  });
  const files = Object.entries(portsByContext).map(([name, port]) => {
    const clusters = [{ name: "default", cluster: { server: `https://127.0.0.1:${port}` } }];
    const file = `${folder.path}/${name}.yaml`;
    writeFileSync(file, JSON.stringify({ clusters, contexts: [{ name, context: { cluster: "default" } }] }));
    return file;
  });
  process.env.KUBECONFIG = files.join(":");
}

test("install advises no deletion if merged kubeconfigs lead a context to another cluster", async (t) => {
  const north = new MemoryCluster(t);
  north.put("ConfigMap/causeway-cluster-id", { data: { clusterId: "north" } });
  mergeKubeconfigs(t, { north: 1, west: 2, alias: 1 });
  await north.expect(
    "install --context west --cluster-id west",
    2,
    '! Context "west" of kubeconfig …/west.yaml leads to the cluster of …/north.yaml, because both files call their cluster "default"…',
    '… leads to the cluster "north". Correct the kubeconfig, and repeat this command',
  );
  for (const context of ["north", "alias"]) await north.expect(`install --context ${context}`, 2, NO_IMAGE);
});
