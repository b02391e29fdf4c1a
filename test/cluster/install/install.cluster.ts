/** Applies the manifests of the daemon to a real API server. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { openClusters } from "../support/test-cluster.ts";
import { hasKubernetes } from "../support/versions.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
const cluster = clusters[0]!;
const NAMESPACE = "causeway-install";

test("the API server accepts every field of the daemon's manifests, and its pods pass the restricted Pod Security Standard", async () => {
  // The test uses its own namespace, because the running daemon has its objects in `causeway-system`.
  await cluster.kubectl.ok(`create namespace ${NAMESPACE}`);
  try {
    await cluster.kubectl.ok(`label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=restricted`);
    await cluster.kubectl.ok(`create serviceaccount causeway -n ${NAMESPACE}`);
    const files = ["replicas.yaml", "dns/service.yaml", "daemon.yaml"];
    const manifests = files.map((file) =>
      readFileSync(new URL(`../../../deploy/${file}`, import.meta.url), "utf8"),
    );
    const all = manifests.join("---\n").replaceAll("namespace: causeway-system", `namespace: ${NAMESPACE}`);
    // deploy/manual/topics/platforms.md names this change for Kubernetes 1.25.
    const input = hasKubernetes("1.26") ? all : all.replace(/^ *unhealthyPodEvictionPolicy:.*\n/m, "");
    await cluster.kubectl.ok("apply --server-side --validate=strict -f -", [], { input });
    const pods = await waitFor(
      "both pods were admitted",
      async () => {
        const found = await cluster.pods(NAMESPACE, "app.kubernetes.io/name=causeway");
        return found.length === 2 ? found : undefined;
      },
      { timeoutMs: 60_000 },
    );
    assert.equal(pods.length, 2);
  } finally {
    await cluster.kubectl.ok(`delete namespace ${NAMESPACE} --wait=false`);
  }
});

test("the restricted Pod Security Standard admits the pods of the guide's examples", async () => {
  const namespace = "causeway-examples";
  await cluster.kubectl.ok(`create namespace ${namespace}`);
  try {
    await cluster.kubectl.ok(`label namespace ${namespace} pod-security.kubernetes.io/enforce=restricted`);
    const create = (input: string) =>
      cluster.kubectl.ok(`create -n ${namespace} --validate=strict -f -`, [], { input });
    const unrestricted = `run unrestricted -n ${namespace} --image=client --dry-run=server`;
    await waitFor(
      "the refusal of an ordinary pod",
      () => assert.rejects(cluster.kubectl.ok(unrestricted), /violates PodSecurity/).then(() => true),
      { timeoutMs: 60_000 },
    );
    for (const name of ["cart", "orders", "db", "client"]) {
      const file = new URL(`../../../deploy/examples/${name}.yaml`, import.meta.url);
      await create(readFileSync(file, "utf8").replaceAll("namespace: shop", `namespace: ${namespace}`));
    }
    await waitFor(
      "a pod of each workload",
      async () => {
        const names = (await cluster.pods(namespace, "")).map(({ metadata }) => metadata.name.split("-")[0]);
        assert.deepEqual(new Set(names), new Set(["cart", "orders", "db", "client"]));
        return true;
      },
      { timeoutMs: 60_000 },
    );
  } finally {
    await cluster.kubectl.ok(`delete namespace ${namespace} --wait=false`);
  }
});
