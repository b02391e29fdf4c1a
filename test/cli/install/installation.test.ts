import assert from "node:assert/strict";
import { test } from "node:test";
import { readInstallation } from "../../../src/cli/install/installation.ts";
import { readPolicyState } from "../../../src/cli/install/objects/admission-policy.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { FORBIDDEN, NOT_FOUND } from "../common/fake-api.ts";
import { MemoryCluster } from "./memory-cluster.ts";

test("readInstallation reads a custom kind only if its CRD exists", async (t) => {
  const east = new MemoryCluster(t);
  for (const key of ["Certificate/causeway", "Secret/causeway-tls", "ClusterSetMember/west"]) east.put(key);
  east.put("ClusterProperty/cluster.clusterset.k8s.io", { spec: { value: "e1" } });
  east.put("ClusterSetMember/e1", { status: { sequencer: "one" } });
  const read = async () => {
    const { propertyId, ownMembers, objects, secrets } = await readInstallation(
      new Kubectl("east"),
      "causeway-system",
    );
    return [propertyId, ownMembers.length, objects.has("Certificate/causeway"), ...secrets];
  };
  assert.deepEqual(await read(), ["", 0, false, "causeway-tls"]);
  for (const name of [
    "certificates.cert-manager.io",
    "clusterproperties.about.k8s.io",
    "clustersetmembers.causeway.dev",
  ])
    east.put(`CustomResourceDefinition/${name}`);
  assert.deepEqual(await read(), ["e1", 1, true, "causeway-tls"]);
});

test("readInstallation counts a control plane node if the daemon tolerates it", async (t) => {
  const east = new MemoryCluster(t);
  const taints = [{ key: "node-role.kubernetes.io/control-plane" }];
  east.put("Node/one", { spec: { taints } });
  east.put("Deployment/causeway", { spec: { template: { spec: { tolerations: taints } } } });
  assert.ok((await readInstallation(new Kubectl("east"), "causeway-system")).hasOneNode);
});

test("install changes nothing while one of its objects is being deleted", async (t) => {
  const east = new MemoryCluster(t);
  east.put("ConfigMap/causeway");
  east.put("Service/causeway-dns", { metadata: { deletionTimestamp: "now" } });
  await east.expect(
    "install",
    1,
    "✗ Service/causeway-dns is still being deleted…",
    "Next, see its finalizers…",
    "kubectl --context east -n causeway-system get services causeway-dns -o yaml",
  );
  assert.deepEqual([east.waits, east.writes], [["the deletion of Service/causeway-dns (300 s)"], []]);
});

test("install waits while its namespace is being deleted, and then installs", async (t) => {
  const east = new MemoryCluster(t);
  const install = "install --image=causeway:1 --no-dns --no-wait";
  east.put("Namespace/causeway-system", { metadata: { deletionTimestamp: "now" } });
  await east.expect(
    install,
    1,
    "✗ Namespace/causeway-system is still being deleted, so nothing was changed",
    "Next, see its finalizers…",
    "kubectl --context east … get namespaces causeway-system -o yaml",
  );
  assert.equal(east.writes.length, 0);
  east.whileWaiting = [() => east.objects.delete("Namespace/causeway-system")];
  await east.expect(install, 0, "…");
  assert.ok(east.writes.includes("apply Deployment/causeway"));
});

test("readPolicyState distinguishes a missing policy, permission and kind from an error", async (t) => {
  const east = new MemoryCluster(t);
  const read = () => readPolicyState(new Kubectl("east"));
  assert.equal(await read(), "absent");
  east.put("ValidatingAdmissionPolicyBinding/causeway");
  assert.equal(await read(), "present");
  east.creatable = /policies$/;
  assert.equal(await read(), "forbidden");
  east.refusals.set("GET", FORBIDDEN);
  assert.equal(await read(), "unreadable");
  east.refusals.set("GET", NOT_FOUND);
  assert.equal(await read(), "unsupported");
  east.refusals.set("GET", "timeout");
  await assert.rejects(read(), /timeout/);
});
