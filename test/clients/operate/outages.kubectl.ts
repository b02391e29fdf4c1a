/** Outages of a primary, as the person on call sees and ends them. Each test continues with the primary of the one before. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { exportService } from "../../daemon/demo-clusters.ts";
import { CONTEXTS, useDemo } from "./demo.ts";
import { cutLinks, expectUsedIn, reinstall, usedBy } from "./primaries.ts";

const { demo, folder, kubectl } = await useDemo({
  hasLinks: true,
  settings: { gossip: { heartbeatMs: 2_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];

function cutOffEast(): Disposable {
  return cutLinks(folder, "east-west", "east-north");
}

/** Deletes the namespace, and deploys cart into a new one. */
async function recreateNamespace(cluster: RunningCluster): Promise<void> {
  const here = `--context ${cluster.id} -n shop`;
  const { items } = JSON.parse(await kubectl.ok(`${here} get deployment/cart service/cart -o json`));
  for (const item of items) item.metadata = { name: "cart" };
  writeFileSync(`${folder}/cart.json`, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  await kubectl.ok(`${here} delete namespace shop`);
  await kubectl.ok(`${here} create namespace shop`);
  await kubectl.ok(`${here} create -f ${folder}/cart.json`);
  await kubectl.ok(`${here} rollout status deployment cart`);
  exportService(cluster, "cart");
}

test("a first promotion without the lost oldest export needs --force, and its refusal says so", async () => {
  {
    using _cut = cutOffEast();
    const command = "promote shop/cart --to west --contexts west,north";
    await awaitCommand(command, 3, /Add --force/);
    await expectCommand(`${command} --force`, 1, /✓ north: follows term 1/);
    await expectUsedIn([west, north], "cart", "west");
  }
  await expectUsedIn(demo.clusters, "cart", "west");
});

test("a primary in a new namespace gets no clients until it is promoted, which needs no --force", async () => {
  await recreateNamespace(west);
  for (const cluster of demo.clusters) {
    const printed = await awaitCommand(
      `status --context ${cluster.id}`,
      2,
      /namespace was created again/,
      /promote shop\/cart --to east --contexts? \S*east/,
    );
    assert.doesNotMatch(printed, /--to west|--clear/);
  }
  await expectUsedIn(demo.clusters, "cart", "");
  await expectCommand(`promote shop/cart --to west ${CONTEXTS}`, 0, /NEW NAMESPACE/, /north: follows term 2/);
  await expectUsedIn(demo.clusters, "cart", "west");
});

test("status shows the standby of a primary that is cut off, and the command that ends the outage", async () => {
  await expectCommand(`promote shop/cart --to east ${CONTEXTS}`, 0);
  {
    using _cut = cutOffEast();
    const advice = /Promote it: .*(promote shop\/cart --to west .*)/;
    const printed = await awaitCommand("status --context west", 2, advice);
    await expectCommand("status --services --context west", 2, /west \(by promote\)/);
    await expectCommand(advice.exec(printed)![1]!, 0);
  }
  await expectUsedIn(demo.clusters, "cart", "west");
});

test("a reinstalled standby ignores its old annotation, and is critical until it learns the primary", async () => {
  await kubectl.ok("--context east -n shop wait serviceexport cart --for=condition=Primary=False");
  {
    using _cut = cutOffEast();
    await reinstall(east, kubectl);
    await awaitCommand("status --context east", 2, /TermForgotten shop\/cart.*causeway join/s);
    assert.equal(usedBy(east), "");
  }
  await expectUsedIn(demo.clusters, "cart", "west");
});
