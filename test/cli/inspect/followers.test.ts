import assert from "node:assert/strict";
import { test } from "node:test";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { facts } from "../../http/facts.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster, readyPod } from "../common/fake-cluster.ts";

/** A replica without a session with the other one. */
function replicaWith(name: string, more: Partial<StatusFacts> = {}, disconnectedSeconds = 0) {
  const { self } = facts();
  const replica = { ...self.replica, name, holder: "leader", siblings: [], disconnectedSeconds };
  return { status: () => facts({ ...more, self: { ...self, replica } }) };
}

test("status warns once a follower has had no connection to the leader for 15 s", async () => {
  {
    await using _ = await fakeCluster({
      leader: replicaWith("leader"),
      second: replicaWith("second", {}, 14),
    });
    await expectCommand("status", 0);
  }
  await using _ = await fakeCluster({ leader: replicaWith("leader"), second: replicaWith("second", {}, 15) });
  await expectCommand("status", 1, /! LeaderNotConnected.*Reported by replica second/);
});

test("status shows that a follower cannot check its watches", async () => {
  const clusterWarnings = [{ reason: "WatchUnconfirmed", object: "east", message: "No response" }] as const;
  await using _ = await fakeCluster({
    leader: replicaWith("leader"),
    second: replicaWith("second", { clusterWarnings }),
  });
  await expectCommand("status", 1, /! WatchUnconfirmed.*Reported by replica second/);
});

test("status warns if only a follower has lost its API server", async () => {
  const api = { ...facts().api, available: false, downSeconds: 60, lastError: "timeout" };
  await using _ = await fakeCluster({
    leader: replicaWith("leader"),
    second: replicaWith("second", { api }),
  });
  await expectCommand("status", 1, /! WatchUnconfirmed.*timeout. Reported by replica second/);
});

test("status is not healthy if a ready follower responds neither to the leader nor to the command", async () => {
  await using _ = await fakeCluster({ leader: replicaWith("leader"), second: undefined });
  await expectCommand(
    "status",
    1,
    /! LeaderNotConnected.*Replica second responds neither/,
    /check the pod network of both nodes/,
  );
});

/** Lists the pods, each on a node of its own such as `node-of-second`. */
function podsOnNodes(...names: readonly string[]) {
  const items = names
    .map(readyPod)
    .map((pod) => ({ ...pod, spec: { ...pod.spec, nodeName: `node-of-${pod.metadata.name}` } }));
  return { items };
}

test("status skips only the disconnected follower whose own node is down", async () => {
  const nodes = { down: ["node-of-second"], inconclusive: [], blocked: [], responding: [] };
  await using cluster = await fakeCluster({
    leader: replicaWith("leader", { nodes }),
    third: replicaWith("third", {}, 15),
  });
  cluster.answer("/pods labelSelector=app", podsOnNodes("leader", "second", "third"));
  await expectCommand("status", 1, /NodeDown/, /! LeaderNotConnected.*Reported by replica third/);
  assert.equal(cluster.tunnels().length, 2);
});

test("status does not wait for a pod that is not ready, although its dead kubelet has left the container ready", async () => {
  await using cluster = await fakeCluster({ leader: replicaWith("leader") });
  const pod = readyPod("second");
  const conditions = [
    { type: "Ready", status: "False" },
    { type: "ContainersReady", status: "True" },
  ];
  cluster.answer("/pods labelSelector=app", {
    items: [readyPod("leader"), { ...pod, status: { ...pod.status, conditions } }],
  });
  await expectCommand("status", 0);
  assert.equal(cluster.tunnels().length, 1);
});
