import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import timers from "node:timers/promises";
import { planInstallation } from "../../../src/cli/install/install-plan.ts";
import { readInstallation } from "../../../src/cli/install/installation.ts";
import { lostNameLines } from "../../../src/cli/install/uninstall/lost-names.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import {
  ADMISSION_POLICY_FILE,
  CRD_FILES,
  INSTALL_FILES,
  NAMESPACE,
  readManifests,
} from "../../../src/setup/deploy-files.ts";
import { apiWith, FORBIDDEN, Refusal } from "../common/fake-api.ts";
import { startEmptyApi } from "./empty-api.ts";
import { MemoryCluster, OF_HELM } from "./memory-cluster.ts";

const [OWN, DAEMON] = ["ClusterSetMember/e1", "Deployment/causeway"];
const MANIFESTS = [
  ...INSTALL_FILES.filter((file) => !CRD_FILES.includes(file)),
  ADMISSION_POLICY_FILE,
  "openshift.yaml",
  "components/cluster-properties/cluster-properties.yaml",
  "with/istio/rbac.yaml",
].flatMap((file) => readManifests(file, "causeway:1"));
const STEPS = [
  '1. Leave the clusterset, with 60 s … "e1"',
  "2. Remove … CoreDNS",
  "3. Stop the daemon",
  "4. Delete the imported …",
  "5. Reset spec.leave …",
  "6. Delete the certificate controller…",
];
const REMOVED = [
  "✓ Causeway is removed",
  "Next, if the cluster will not join again…",
  "kubectl --context east delete namespace causeway-system",
];

/** A cluster with all optional parts, whose daemon leaves and stops when the command waits for that. */
function installed(t: TestContext): MemoryCluster {
  t.mock.method(timers, "setTimeout", async () => {});
  const east = new MemoryCluster(t);
  for (const object of MANIFESTS) east.apply(object);
  for (const name of ["clustersetmembers", "failoverpolicies"])
    east.put(`CustomResourceDefinition/${name}.causeway.dev`);
  east.put(OWN, { status: { sequencer: "one" } });
  east.whileWaiting = [
    () => {
      assert.deepEqual(east.objects.get(OWN)?.spec, { leave: { drainSeconds: 60 } });
      east.put(OWN, { status: { verdict: "left" } });
    },
    () => east.objects.delete(DAEMON),
  ];
  return east;
}

test("uninstall --crds leaves, stops the daemon, and deletes all but the settings and the objects of others", async (t) => {
  const east = installed(t);
  east.addImport("cart", "west");
  east.put("Service/derived", { metadata: { labels: { "causeway.dev/managed-by": "causeway" } }, spec: {} });
  east.put("EndpointSlice/imported", {
    metadata: { labels: { "endpointslice.kubernetes.io/managed-by": "causeway.dev" } },
  });
  const others = ["Service/other", "EndpointSlice/other", "ServiceImport/other"];
  for (const key of others) east.put(key, { spec: {} });
  await east.expect(
    "uninstall --yes --crds",
    0,
    "! Clients in this cluster lose 1 imported service: shop/cart",
    ...STEPS,
    "7. Delete the CRDs…",
    ...REMOVED,
    "kubectl --context OTHER delete clustersetmembers.causeway.dev e1",
  );
  assert.deepEqual(east.waits, [
    "traffic to move away; Ctrl-C undoes this step (120 s)",
    "the daemon's pods to end (60 s)",
  ]);
  assert.deepEqual(
    [...east.objects.keys()],
    ["Namespace/causeway-system", "ConfigMap/causeway", OWN, ...others],
  );
  assert.deepEqual(east.objects.get(OWN)?.spec, {});
});

test("install after uninstall restores the user's annotations, but not those of the load balancer's controller", async (t) => {
  const east = installed(t);
  const [id, subnet] = ["load-balancer-id", "subnet-id"].map((name) => `loadbalancer.openstack.org/${name}`);
  const owning = (key = "") => ({ "f:metadata": { "f:annotations": { ".": {}, [`f:${key}`]: {} } } });
  const manager = "openstack-cloud-controller-manager";
  const managedFields = [
    { manager: "kubectl-annotate", fieldsV1: owning(subnet) },
    { manager, fieldsV1: owning(id) },
    { manager, subresource: "status", fieldsV1: { "f:status": { "f:loadBalancer": { "f:ingress": {} } } } },
  ];
  east.put("Service/causeway-gossip", {
    metadata: { annotations: { [id!]: "deleted", [subnet!]: "mine" }, managedFields },
    spec: { type: "LoadBalancer", ports: [{ port: 7300 }] },
  });
  await east.expect("uninstall --yes", 0, "…");
  await east.expect("install --image=causeway:1 --no-dns --no-wait", 0, "…");
  const { annotations = {} } = east.objects.get("Service/causeway-gossip")!.metadata;
  assert.deepEqual([annotations[id!], annotations[subnet!]], [undefined, "mine"]);
  assert.doesNotMatch(Object.keys(annotations).join(), /internal/, "it was public, and stays so");
});

test("uninstall saves the gossip Service and the pull secrets for the next install", async (t) => {
  const east = installed(t);
  const service = {
    metadata: { annotations: { internal: "true" } },
    spec: { sessionAffinity: "ClientIP", loadBalancerSourceRanges: ["192.0.2.0/24"] },
  };
  const daemon = { spec: { template: { spec: { imagePullSecrets: [{ name: "a" }, { name: "b" }] } } } };
  east.put("Service/causeway-gossip", service);
  east.put("Service/causeway-gossip", {
    spec: { clusterIP: "allocated", clusterIPs: ["allocated"], healthCheckNodePort: "allocated" },
  });
  east.put(DAEMON, daemon);
  await east.expect("uninstall --yes", 0, "…");
  const plan = async (serviceType?: string) =>
    planInstallation(
      { clusterId: "e1", namespace: NAMESPACE, image: "causeway:2", serviceType },
      await readInstallation(new Kubectl("east"), NAMESPACE),
    ).objects;
  const objects = await plan();
  assert.partialDeepStrictEqual(objects, [service, daemon]);
  assert.doesNotMatch(JSON.stringify(objects), /allocated/);
  assert.doesNotMatch(
    JSON.stringify(await plan("NodePort")),
    /externalTrafficPolicy|loadBalancerSourceRanges/,
  );
  for (const damaged of ['{"metadata":{}}', '{"spec":{"ports":[]}}']) {
    east.put("ConfigMap/causeway", {
      metadata: { annotations: { "install.causeway.dev/gossip-service": damaged } },
    });
    await assert.rejects(plan(), /is not a Service: remove it/);
  }
});

test("uninstall changes nothing with --dry-run, or without the user's consent", async (t) => {
  const east = installed(t);
  await east.expect("uninstall --dry-run", 0, ...STEPS);
  assert.deepEqual(east.writes, []);
  east.consents = false;
  assert.partialDeepStrictEqual(await east.json("uninstall --dry-run", ...STEPS), {
    schema: "causeway.dev/cli/uninstall/v1",
    cluster: "e1",
    steps: ["Stop the daemon"],
  });
  await east.expect("uninstall", 2, "Nothing was changed");
  assert.deepEqual([east.questions, east.writes], [["Remove Causeway from east?"], []]);
  east.consents = true;
  await east.expect("uninstall", 0, ...STEPS, "…");
  east.consents = false;
  await east.expect("uninstall --yes", 0, "1. Remove … CoreDNS", "…");
});

test("uninstall refuses another namespace, and needs --force if a tool manages Causeway", async (t) => {
  const east = installed(t);
  await east.expect(
    "uninstall --yes -n shop",
    2,
    'Causeway is installed in namespace "causeway-system", not in "shop"…',
  );
  east.put(DAEMON, OF_HELM);
  await east.expect(
    "uninstall --yes",
    2,
    'Helm release "mcs" manages …: use helm uninstall',
    "Nothing was changed… add --force",
  );
  await east.expect("uninstall --dry-run", 0, ...STEPS, "! Helm … needs --force");
  await east.expect("uninstall --yes --force", 0, "…", "! Helm … may undo the changes of this command");
});

test("uninstall undoes an interrupted first step, and keeps an earlier leave", async (t) => {
  const east = installed(t);
  const interrupt = () => assert.fail("stopped");
  for (const spec of [{}, { leave: { drainSeconds: 5 } }]) {
    east.put(OWN, { spec });
    east.whileWaiting = [interrupt];
    await east.expect("uninstall --yes", 1, STEPS[0]!, "The step was undone…", "stopped");
    assert.deepEqual(east.objects.get(OWN)?.spec, spec);
  }
  east.refusals.set("PATCH", new Refusal(403, "denied"));
  await east.expect("uninstall --yes", 1, STEPS[0]!, "Causeway is partly removed…", "…");
});

test("uninstall deletes no import while pods run, and says how to keep Causeway", async (t) => {
  const east = installed(t);
  east.whileWaiting = [];
  await east.expect(
    "uninstall --yes",
    1,
    STEPS[0]!,
    "! The daemon did not confirm it…",
    ...STEPS.slice(1, 3),
    "Causeway is partly removed…",
    "kubectl --context east patch clustersetmembers.causeway.dev e1 …",
    "causeway install --image causeway:1 --context east",
    "The daemon's pods have not ended within 60 s…",
  );
});

test("uninstall only warns if it may not change DNS, save the pull secret or delete the policy", async (t) => {
  const east = installed(t);
  east.objects.delete("Service/causeway-gossip");
  for (const words of ["/configmaps", "/validatingadmission"])
    east.refusals.set(words, new Refusal(403, "denied"));
  await east.expect(
    "uninstall --yes",
    0,
    "…",
    "! Remove the block yourself. … denied",
    "…",
    "! A later install … pull secret: … denied",
    "…",
    "! The admission policy stays… denied",
    "…",
  );
});

test("uninstall finishes without a daemon, and reports the progress of many deletions", async (t) => {
  const east = new MemoryCluster(t);
  for (let at = 0; at < 1_010; at += 1) east.addImport(`s${at}`);
  east.refusals.set("DELETE", new Refusal(403, "denied"));
  await east.expect(
    "uninstall --yes",
    1,
    "…",
    "Causeway is partly removed…",
    "causeway install --context east",
    "Cannot delete ServiceImport shop/s0: HTTP 403 denied",
  );
  east.refusals.clear();
  await east.expect(
    "uninstall --yes",
    0,
    "! … 1010 imported services: shop/s0, … and 1000 more",
    "1. …",
    "2. …",
    "3. …",
    ...REMOVED,
    "… clustersetmembers.causeway.dev CLUSTER_ID",
    "Deleted 1000 of 1010",
  );
  assert.equal(east.objects.size, 0);
});

const POD = {
  metadata: { labels: { "app.kubernetes.io/name": "causeway" } },
  spec: { containers: [{ name: "causeway", ports: [{ name: "gossip" }] }] },
};
const LEASE = "Lease/causeway-sequencer";

function renewLease(east: MemoryCluster, agoMs: number): void {
  const renewTime = new Date(Date.now() - agoMs).toISOString();
  east.put(LEASE, { spec: { holderIdentity: "vm_1f", leaseDurationSeconds: 600, renewTime } });
}

test("uninstall changes nothing while the daemon has pods of another Deployment", async (t) => {
  const east = installed(t);
  east.objects.delete(DAEMON);
  east.put("Pod/team-causeway-0", POD);
  east.whileWaiting = [];
  const problem = "This command cannot stop the daemon: … but it has the pods team-causeway-0";
  await east.expect(
    "uninstall --yes --force",
    2,
    problem,
    "Nothing was changed…",
    "To withdraw this cluster's exports…",
    `kubectl --context east patch clustersetmembers.causeway.dev e1 … '{"spec":{"leave":{"drainSeconds":60}}}'`,
  );
  assert.deepEqual(east.writes, []);
  await east.expect("uninstall --dry-run", 0, "…", `! ${problem}. Without --dry-run…`);
});

test("uninstall refuses while a daemon renews the Lease, but not for the Lease of a killed one", async (t) => {
  const east = new MemoryCluster(t);
  renewLease(east, 5_000);
  east.whileWaiting = [() => renewLease(east, 0)];
  await east.expect(
    "uninstall --yes",
    2,
    "… but vm_1f renews Lease causeway-sequencer",
    "Nothing was changed…",
  );
  await east.expect("uninstall --yes", 0, "…", "✓ Causeway is removed", "…");
  renewLease(east, 700_000);
  await east.expect("uninstall --yes", 0, "…");
  assert.deepEqual(east.waits, []);
});

test("uninstall waits for the last pods of a deleted Deployment, but not for one on a dead node", async (t) => {
  const east = new MemoryCluster(t);
  east.put("Pod/causeway-0", POD);
  renewLease(east, 5_000);
  east.whileWaiting = [
    () => east.put("Pod/causeway-0", { metadata: { deletionTimestamp: "2027-01-01T00:00:00Z" } }),
    () => renewLease(east, 0),
    () => east.put(LEASE, { spec: { holderIdentity: "" } }),
  ];
  await east.expect("uninstall --yes", 0, "…", "✓ Causeway is removed", "…");
  assert.deepEqual(east.whileWaiting, []);
});

test("uninstall proceeds with a notice if it may not look for a daemon, or record the removal", async (t) => {
  const east = new MemoryCluster(t);
  east.put(OWN, { status: { sequencer: "one", verdict: "connected" } });
  for (const words of ["/pods", "/leases", "/status"]) east.refusals.set(words, FORBIDDEN);
  await east.expect(
    "uninstall --yes --drain=60s",
    0,
    "…",
    "! ClusterSetMembers and FailoverPolicies may keep their last status: …",
    "…",
    "- east: you may not list pods …, so a daemon that still runs may be overlooked",
    "- east: you may not read Lease …",
    "! --drain has no effect without Deployment causeway",
  );
});

test("uninstall --hook needs no kubectl, and leaves the release's other objects to Helm", async (t) => {
  await using parts = new AsyncDisposableStack();
  const { path } = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-hook-`));
  const { server } = await startEmptyApi("east", path, parts);
  const east = new MemoryCluster(t);
  east.refusals.set("", "The image has no kubectl");
  const hook = `uninstall --hook -n mcs --kubeconfig=${path}/east.kubeconfig`;
  await east.expect(hook, 2, "… from this cluster. Repeat the command with --yes");
  assert.equal(
    (await east.json(`${hook} --yes`, "1. Remove … CoreDNS", "2. Delete the imported …")).namespace,
    "mcs",
  );
  parts.use(server.faults.add({ resource: "configmaps", verbs: ["list"] }, { kind: "answer", code: 403 }));
  await east.expect(
    `${hook} --yes`,
    0,
    "…",
    "! this cluster: … Cannot list configmaps in namespace kube-system…",
  );
});

test("lostNameLines names ten services, and counts the others", async () => {
  const items = Array.from({ length: 500 }, (_, at) => ({
    metadata: { namespace: `team-${at}` },
    endpoints: [{ hostname: "db-0" }],
  }));
  const lines = await lostNameLines(apiWith({ endpointslices: { items } }), "east");
  assert.deepEqual(lines.slice(10), ["! The same applies to the pods of 490 more services"]);
});
