/** What `status` and `history` report after a daemon or its API server has stood still. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { WATCH_LIMITS } from "../../../src/kubernetes/informer/watch-limits.ts";
import { awaitCommand } from "../../cli/common/expect-command.ts";
import { causeway } from "../../support/run-command.ts";
import { useDemo } from "./demo.ts";

const { demo, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 2_000 }, replica: { leaseMs: 6_000, renewMs: 4_000 } },
});
const [east, , north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];

test("a daemon that was stopped for longer than a watch may be silent does not blame its watches", async () => {
  east.daemon.kill("SIGSTOP");
  try {
    await kubectl.ok("--context east -n shop scale deployment cart --replicas 3");
    await sleep(WATCH_LIMITS.idleMs);
  } finally {
    east.daemon.kill("SIGCONT");
  }
  await awaitCommand("status --services --context west", 0, /east 3\/3/);
  assert.doesNotMatch((await causeway("status", "--context=east")).stdout, /WatchUnreliable/);
  await awaitCommand("status --context east", 0, /2 of 2 peers reachable/);
});

test("the history does not say that a missing leader is back when the API server stops", async () => {
  using _refusal = north.api.faults.add(
    { userAgent: "causeway", resource: "leases.coordination.k8s.io", verbs: ["update"] },
    { kind: "answer", code: 500 },
  );
  await awaitCommand("history --context north", 0, /NoSequencer: /);
  using _outage = north.api.faults.add({ userAgent: "causeway" }, { kind: "drop" });
  north.api.faults.dropConnections();
  // The exit status says that the history cannot be stored.
  const history = await awaitCommand("history --context north", 1, /ApiUnavailable applies now/);
  assert.doesNotMatch(history, /NoSequencer is over/);
});
