/** A node dies while the clients of its own cluster prefer the local pods, so that the derived Service has a selector. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { IMAGE } from "../harness/images.ts";
import { Shell, WAIT } from "../install/user.ts";
import { HELLO, helloService } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { Traffic } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";
import { placeDaemons } from "./staged/daemon-pods.ts";
import { startPods } from "./staged/pods.ts";

const cluster = openClusters().clusters[0]!;
const { nodes, folder } = cluster.facts;
const shell = new Shell();
const POLICY = {
  apiVersion: "causeway.dev/v1alpha1",
  kind: "FailoverPolicy",
  metadata: { name: HELLO },
  spec: { targetRef: { name: HELLO }, tiers: [{ type: "OwnCluster" }] },
};

test("clients of the own cluster avoid a dead node, the commands name it, and the selector returns with the node", async (t) => {
  await shell.run(`causeway install --image ${IMAGE}`, cluster);
  await placeDaemons(cluster, nodes[0]!, nodes[1]!);
  await using scene = await Scene.open([cluster]);
  await cluster.create(
    scene.path("services"),
    helloService({ sessionAffinity: "None", sessionAffinityConfig: null }),
  );
  await startPods(cluster, scene.namespace, HELLO, nodes);
  await cluster.create(scene.path("failoverpolicies"), POLICY);
  await scene.export(cluster);
  const untilSelector = () =>
    waitFor("the selector", async () => (await scene.derived(cluster))?.spec.selector, WAIT);
  await untilSelector();
  using traffic = new Traffic(cluster, { TCP: `tcp=${(await scene.imported(cluster)).spec.ips![0]}` });
  await sleep(5_000);

  const failedMs = Date.now();
  {
    await using _cut = await unplug(nodes.slice(1));
    await sleep(12_000);
    const { lost, sent, lastLostMs } = traffic.stats("TCP", failedMs);
    t.diagnostic(`${lost} of ${sent} connections lost, the last after ${lastLostMs} ms`);
    assert.ok(lost > 0 && lastLostMs <= 6_000);
    const reports = await shell.run(
      `causeway status || true; causeway explain ${scene.namespace}/${HELLO}`,
      cluster,
    );
    t.diagnostic(reports);
    assert.match(reports, /NodeDown nodes: Node east-2 stopped responding/);
    assert.match(reports, /east reports that its node east-2 does not respond/);
  }

  const repairedMs = Date.now();
  await untilSelector();
  await sleep(5_000);
  assert.equal(traffic.stats("TCP", repairedMs).lost, 0);
  assert.equal(new Set(traffic.podsSince(Date.now() - 4_000, "TCP")).size, 2);
  const proxyLog = readFileSync(join(folder, "kube-proxy-east-1.log"), "utf8");
  assert.doesNotMatch(
    proxyLog,
    /connection reset|http: /,
    "kube-proxy does not log the connections of the check",
  );
});
