/** Version 0.10.0 does not check the pods of its own cluster. Today's daemon takes over from it in a cluster whose pods work. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { DEFAULT_RULES } from "../../src/model/failover.ts";
import { ATTACH_ANNOTATION } from "../../src/model/well-known-labels.ts";
import { addressesOf, among } from "../health/world.ts";
import { CART } from "../resolve/builders.ts";
import type * as daemons from "../sim/failover/daemon.ts";
import { ENDPOINT_MS, OwnScene, podAt } from "../sim/failover/own-pods/own-scene.ts";
import { seededRandom } from "../sim/world/random.ts";
import { extractRelease, whyNoRelease } from "./source.ts";

const OWN = ["10.1.1.1", "10.1.2.1", "10.1.3.1"].map(podAt);

const skip = whyNoRelease();
const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
after(() => folder.remove());
if (!skip) extractRelease(folder.path, "1130928e", ["test"]);

async function importOldDaemon(): Promise<typeof daemons.SimulatedDaemon> {
  return ((await import(`${folder.path}/test/sim/failover/daemon.ts`)) as typeof daemons).SimulatedDaemon;
}

for (const [policy, result] of [
  ["no policy", undefined],
  ["a policy that drops the daemon's packets", "timedOut"],
  ["a policy that answers the daemon with RST", "refused"],
] as const)
  test(`an upgrade from 0.10.0 under ${policy} moves nothing, rewrites no Service and causes no warning`, {
    skip,
  }, async () => {
    await using scene = new OwnScene(seededRandom("upgrade"), DEFAULT_RULES);
    const { api } = scene.cluster;
    scene.export(CART, OWN, [podAt("10.2.1.1")]);
    scene.cluster.annotate("cart", { [ATTACH_ANNOTATION]: "cart" });
    if (result !== undefined) scene.network.fail(among(OWN), result);
    await scene.restart(await importOldDaemon());
    await scene.run(10_000);
    assert.deepEqual([scene.hasSelector, scene.network.attempts.filter(among(OWN))], [true, []]);
    const readServices = () => structuredClone(api.keys("services").map((key) => api.get("services", key)));
    const services = readServices();

    await scene.restart();
    // Remote pods that have never responded are reported after a minute.
    for (let round = 0; round < 15; round += 1) {
      await scene.run(5_000, () => assert.deepEqual(scene.reached(), addressesOf(OWN)));
      assert.deepEqual(await scene.listProblems(), []);
    }
    assert.ok(scene.network.attempts.some(among(OWN)));
    assert.deepEqual(readServices(), services);
  });

test("an upgrade from 0.10.0 ignores the failures of local pods from before a rollback", {
  skip,
}, async () => {
  await using scene = new OwnScene(seededRandom("rollback"), DEFAULT_RULES);
  const standbys = [podAt("10.2.1.1")];
  scene.export(CART, OWN, standbys);
  await scene.restart();
  await scene.run(ENDPOINT_MS);
  scene.network.fail(among(OWN), "refused");
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(scene.reached(), addressesOf(standbys));

  await scene.restart(await importOldDaemon());
  await scene.run(60_000);
  await scene.restart();
  await scene.run(ENDPOINT_MS, () => assert.deepEqual(scene.reached(), addressesOf(OWN)));
  assert.deepEqual(await scene.listProblems(), []);
});
