import assert from "node:assert/strict";
import { test } from "node:test";
import { waitForDaemon } from "../../../src/cli/install/wait-for-daemon.ts";
import { FORBIDDEN } from "../common/fake-api.ts";
import { podWith } from "../common/fake-cluster.ts";
import { expectStep } from "./expect-step.ts";
import { MemoryCluster, ROLLED_OUT } from "./memory-cluster.ts";

const NEXT = ["Next, find the cause…", "kubectl --context east --namespace=causeway-system get events"];

test("waitForDaemon looks for failures every 3 s, and reports each once", async (t) => {
  const east = new MemoryCluster(t);
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const change =
    (atMs: number, message: string, rollout: object = {}) =>
    () => {
      nowMs = atMs;

      east.put("Deployment/causeway", {
        metadata: { generation: 2 },
        spec: { replicas: 2 },
        status: {
          observedGeneration: 2,
          ...rollout,
          conditions: [
            { type: "Available", message: "no" },
            { type: "ReplicaFailure", message },
          ],
        },
      });
    };
  east.whileWaiting = [
    change(2_999, "brief", { replicas: 3, updatedReplicas: 2, availableReplicas: 2 }),
    change(3_000, "webhook", { replicas: 2, availableReplicas: 1 }),
    change(6_000, "quota", { ...ROLLED_OUT, observedGeneration: 1 }),
    change(9_000, "past", ROLLED_OUT),
  ];
  change(0, "quota")();
  await expectStep(waitForDaemon, "! quota", "! webhook", "✓ the daemon is ready");
  assert.deepEqual(east.waits, [
    "the rollout: 0 of 2 pods are updated (300 s)",
    "the rollout: 1 old pod must end (300 s)",
    "the rollout: 1 of 2 pods are available (300 s)",
    "the rollout to begin (300 s)",
  ]);
});

test("waitForDaemon reports no pod that is starting, ready again or terminating, and lists all at the end", async (t) => {
  const east = new MemoryCluster(t);
  const lastState = { terminated: { exitCode: 1, reason: "Error" } };
  const pods = {
    failing: { lastState },
    starting: {},
    ready: { ready: true, lastState },
    ending: { lastState },
  };
  for (const [name, container] of Object.entries(pods))
    east.put(`Pod/${name}`, {
      ...podWith(container),
      metadata: { labels: { "app.kubernetes.io/name": "causeway" } },
    });
  east.put("Pod/ending", { metadata: { deletionTimestamp: "now" } });
  const table = ["NAME", ...Object.keys(pods)].map((name) => `${name}…`);
  east.put("Deployment/causeway", {
    spec: {},
    status: { conditions: [{ reason: "ProgressDeadlineExceeded" }] },
  });
  await expectStep(waitForDaemon, "! failing: …", "✗ … past its deadline", ...table, ...NEXT);
  east.refusals.set("labelSelector", FORBIDDEN);
  const skipped = "- east: you may not list pods…";
  await expectStep(waitForDaemon, skipped, skipped, "✗ … past its deadline", ...table, ...NEXT);
  east.refusals.set("/deployments/", "timeout");
  await expectStep(
    waitForDaemon,
    skipped,
    "✗ The daemon is not ready. Cannot read …: timeout",
    ...table,
    ...NEXT,
  );
});
