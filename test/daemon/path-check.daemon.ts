import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { parseDocument } from "yaml";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { eventually } from "../support/eventually.ts";
import { openDemoClusters, ready, status } from "./demo-clusters.ts";

async function restartWithChecks(
  cluster: RunningCluster,
  path: "on" | "off",
  takenPort?: number,
): Promise<void> {
  const free = createServer().listen(0, DEMO_HOST);
  await once(free, "listening");
  const listen = `${DEMO_HOST}:${takenPort ?? (free.address() as AddressInfo).port}`;
  await free[Symbol.asyncDispose]();
  const config = parseDocument(readFileSync(cluster.configFile, "utf8"));
  config.set("checks", { path, listen, advertise: [listen] });
  writeFileSync(cluster.configFile, String(config));
  await cluster.daemon.replace();
  await ready(cluster);
}

async function pathOf(from: RunningCluster, to: string) {
  return (await status(from)).peers.find(({ cluster }) => cluster === to)?.path;
}

/** The lines of `explain` about the cluster's own part of shop/cart. */
async function explainOwnPods({ id, ports }: RunningCluster): Promise<string> {
  const url = `http://${DEMO_HOST}:${ports.http}/explain/shop/cart`;
  const text = await (await fetch(url, { headers: { accept: "text/plain" } })).text();
  return new RegExp(`^${id}: .*\\n(?: .*\\n?)+`, "m").exec(text)?.[0] ?? assert.fail(text);
}

test("the demo checks no path; with checks.advertise it checks loopback addresses, and no made-up endpoint", async () => {
  await using clusters = await openDemoClusters();
  const [east, west, north] = [clusters.of("east"), clusters.of("west"), clusters.of("north")];
  await eventually("east knows west", async () => (await pathOf(east, "west")) !== undefined);
  assert.deepEqual(await pathOf(east, "west"), {
    state: "notChecked",
    message: "This daemon does not run in a pod",
    tried: [],
  });

  await eventually("east explains its own pods", async () =>
    assert.doesNotMatch(await explainOwnPods(east), /checked/),
  );

  await Promise.all([
    restartWithChecks(east, "on"),
    restartWithChecks(west, "on"),
    restartWithChecks(north, "off"),
  ]);
  await eventually("east has tried the daemon and the endpoints of west", async () => {
    const { tried = [] } = (await pathOf(east, "west")) ?? {};
    return tried.length > 1 && tried[0]!.service === undefined && tried[0]!.error === undefined;
  });
  for (const { error = "" } of (await pathOf(east, "west"))!.tried.slice(1))
    assert.match(error, /^not tried, .* only to loopback addresses/);
  await eventually("east does not try its own pods either", async () =>
    /not tried, .* only to loopback addresses/.test(await explainOwnPods(east)),
  );
  await eventually("north is not checked, and checks nothing", async () => {
    assert.match((await pathOf(east, "north"))?.message ?? "", /its check is off/);
    return /checks\.path/.test((await pathOf(north, "east"))?.message ?? "");
  });

  for (const port of [north.ports.gossip, north.ports.http]) {
    await restartWithChecks(north, "on", port);
    await eventually("north runs although the port is taken", async () =>
      /checks\.listen/.test((await pathOf(north, "east"))?.message ?? ""),
    );
  }
});
