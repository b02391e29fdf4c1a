/** The reports say only what a daemon knows. The tests build on each other. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { crashAndRestart, exportService, patchMember, unexportService } from "../../daemon/demo-clusters.ts";
import { CONTEXTS, useDemo } from "./demo.ts";
import { expectUsedIn } from "./primaries.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { demo, folder, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];

test("a move that is written is only unconfirmed during a later outage of the API server", async () => {
  const policy = {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: "cart", namespace: "shop" },
    spec: {
      targetRef: { name: "cart" },
      mode: "ActivePassive",
      tiers: [{ type: "Clusters", clusters: ["east"] }],
    },
  };
  writeFileSync(`${folder}/policy.json`, JSON.stringify(policy));
  await kubectl.ok(`--context east apply -f ${folder}/policy.json`);
  await awaitCommand("explain shop/cart --context east", 0, /rule: FailoverPolicy cart/);
  await kubectl.ok("--context east -n shop scale deployment cart --replicas 0");
  await expectUsedIn([east], "cart", "west");
  await awaitCommand("status --context east", 0, /shop\/cart have moved/);
  using _outage = east.api.faults.add({ userAgent: "causeway" }, { kind: "drop" });
  east.api.faults.dropConnections();
  const printed = [
    await awaitCommand("status --services --context east", 2, /is not confirmed/, /\(not confirmed\)/),
    await expectCommand(`status ${CONTEXTS}`, 2, /shop\/cart is not confirmed/),
    await expectCommand("services --context east", 2, /^shop\/cart .*moved, not confirmed in east/m),
  ];
  assert.doesNotMatch(printed.join(), /should have moved|not written/);
});

test("explain names the only exporter if it is revoked or has left, and advises no export", async () => {
  const explain = async (reason: RegExp): Promise<void> =>
    assert.doesNotMatch(
      await awaitCommand("explain shop/cart --context north", 2, reason),
      /No cluster exports|causeway export/,
    );
  unexportService(east, "cart");
  await patchMember(north, "west", { revoked: true });
  await explain(/north: west exported it, but is revoked in this cluster/);
  await patchMember(north, "west", { revoked: false });
  await expectUsedIn([north], "cart", "west");
  await patchMember(west, "west", { leave: { drainSeconds: 0 } });
  await explain(/north: west exported it, but has left the clusterset/);
});

test("explain names an invalid export of this cluster instead of a former member", async () => {
  await kubectl.ok("--context north -n shop delete service cart");
  exportService(north, "cart");
  await awaitCommand("explain shop/cart --context north", 2, /ServiceExport in this cluster is not valid/);
  unexportService(north, "cart");
});

test("after a restart, explain says that the exports of a revoked cluster are unknown", async () => {
  await patchMember(north, "west", { revoked: true });
  await crashAndRestart(north);
  await awaitCommand("explain shop/cart --context north", 2, /are unknown: west is revoked in this cluster/);
});
