import assert from "node:assert/strict";
import { test } from "node:test";
import { waitForDaemon } from "../../../src/cli/install/wait-for-daemon.ts";
import { podWith } from "../common/fake-cluster.ts";
import { expectStep } from "./expect-step.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const NEXT = ["Next, find the cause…", "kubectl --context east --namespace=causeway-system get events"];

test("waitForDaemon looks for failures every 3 s, and reports each once", async (t) => {
  const east = new MemoryCluster(t);
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const change =
    (atMs: number, message: string, rollout = "Waiting for 1.5 pods...\n") =>
    () => {
      nowMs = atMs;
      east.rollout = rollout;
      east.put("Deployment/causeway", {
        status: {
          conditions: [
            { type: "Available", message: "no" },
            { type: "ReplicaFailure", message },
          ],
        },
      });
    };
  east.whileWaiting = [
    change(2_999, "brief"),
    change(3_000, "webhook"),
    change(6_000, "quota"),
    change(9_000, "past", east.rollout),
  ];
  change(0, "quota")();
  await expectStep(waitForDaemon, "! quota", "! webhook", "✓ the daemon is ready");
  assert.deepEqual(east.waits, Array(4).fill("1.5 pods (300 s)"));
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
  const table = Object.keys(pods).map((name) => `${name}…`);
  east.refusals.set("rollout", "exceeded its progress deadline");
  await expectStep(waitForDaemon, "! failing: …", "✗ … past its deadline", ...table, ...NEXT);
  east.refusals.set("labelSelector", "forbidden");
  await expectStep(waitForDaemon, "✗ … past its deadline", ...table, ...NEXT);
  east.refusals.set("rollout", "timeout");
  await expectStep(waitForDaemon, "✗ The daemon is not ready. timeout", ...table, ...NEXT);
});
