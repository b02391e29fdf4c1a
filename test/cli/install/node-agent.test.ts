import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryCluster } from "./memory-cluster.ts";

const INSTALL = "install --image=causeway:1 --no-dns --no-wait";
const [ON, OFF] = [`${INSTALL} --node-agent=on`, `${INSTALL} --node-agent=off`];
const [AGENT, NAMESPACE] = ["DaemonSet/causeway-node-agent", "Namespace/causeway-node-agent"];

function withPod(spec: object): object {
  return { spec: { template: { spec } } };
}

function assertNoTrace({ objects }: MemoryCluster): void {
  assert.doesNotMatch(JSON.stringify([...objects.values()]), /node-?agent/i);
}

test("install adds the node agent only on request, keeps it with the user's changes, and removes all of it", async (t) => {
  const east = new MemoryCluster(t);
  await east.expect(INSTALL, 0, "…");
  assertNoTrace(east);
  await east.expect(ON, 0, "…");
  assert.match(
    JSON.stringify(east.objects.get("ConfigMap/causeway")),
    /nodeAgent:\\n +namespace: causeway-node-agent/,
  );
  east.put(AGENT, withPod({ tolerations: [] }));
  await east.expect(
    `${INSTALL} --image=causeway:2`,
    0,
    "…",
    "- kept your change of DaemonSet …tolerations",
    "…",
  );
  assert.partialDeepStrictEqual(east.objects.get(AGENT), withPod({ containers: [{ image: "causeway:2" }] }));
  await east.expect(OFF, 0, "…", "✓ node agent deleted", "…");
  assertNoTrace(east);
});

test("install changes nothing for a wrong value, or while the agent's namespace is unusable", async (t) => {
  const east = new MemoryCluster(t);
  await east.expect(`${INSTALL} --node-agent=yes`, 2, "--node-agent must be …");
  await east.expect(`${ON} -n causeway-node-agent`, 2, "The node agent needs namespace … for itself…");
  east.put("Secret/login", { type: "kubernetes.io/dockerconfigjson" });
  await east.expect(`${INSTALL} --pull-secret=login`, 0, "…");
  await east.expect(
    ON,
    2,
    "Namespace causeway-node-agent has no Secret login…",
    "… create namespace causeway-node-agent",
    "… -n causeway-node-agent create secret docker-registry login …",
  );
  assert.deepEqual(east.writes, []);
  east.put("Secret/login", { metadata: { namespace: "causeway-node-agent" } });
  east.put(NAMESPACE, { metadata: { deletionTimestamp: "2026-01-01T00:00:00Z" } });
  await east.expect(ON, 1, `✗ ${NAMESPACE} is still being deleted…`, "…");
  assert.deepEqual(east.writes, []);
  east.whileWaiting = [() => east.objects.delete(NAMESPACE)];
  await east.expect(ON, 0, "…");
  assert.partialDeepStrictEqual(east.objects.get(AGENT), withPod({ imagePullSecrets: [{ name: "login" }] }));
});

test("install reports the node agent as ready only when its rollout has finished", async (t) => {
  const east = new MemoryCluster(t);
  await east.expect(`${ON} --service-type=ClusterIP`, 0, "…");
  east.put("ClusterSetMember/east", { status: { sequencer: "one" } });
  for (const [numberAvailable, updatedNumberScheduled, mark] of [
    [1, 2, "!"],
    [2, 1, "!"],
    [2, 2, "✓"],
  ]) {
    east.put(AGENT, { status: { desiredNumberScheduled: 2, numberAvailable, updatedNumberScheduled } });
    await east.expect(
      "install --no-dns",
      0,
      "…",
      `${mark} the node agent is ready on ${numberAvailable} of 2 nodes…`,
      "…",
    );
  }
});

test("uninstall deletes the agent's namespace, or only its DaemonSet in a namespace of the user", async (t) => {
  const east = new MemoryCluster(t);
  east.put(NAMESPACE);
  east.put(AGENT, { metadata: { namespace: "causeway-node-agent" } });
  for (const command of ["uninstall --yes", OFF]) await east.expect(command, 0, "…");
  assert.ok(east.objects.has(NAMESPACE) && !east.objects.has(AGENT));
  await east.expect(ON, 0, "…");
  east.whileWaiting = [() => east.objects.delete("Deployment/causeway")];
  await east.expect("uninstall --yes", 0, "…", "4. Delete the node agent…", "…");
  assert.ok(!east.objects.has(NAMESPACE));
});
