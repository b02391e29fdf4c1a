import { test } from "node:test";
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
    'This cluster has the id "local", which cannot change to "new"…',
    "… delete namespace …",
    "Then repeat this command…",
    "kubectl --context OTHER delete csm local",
  );
});
