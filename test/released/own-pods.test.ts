/** The check of local pods across an upgrade and a rollback. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../src/model/failover.ts";
import { ATTACH_ANNOTATION } from "../../src/model/well-known-labels.ts";
import { addressesOf, among } from "../health/world.ts";
import { CART } from "../resolve/builders.ts";
import { ENDPOINT_MS, OwnScene, podAt } from "../sim/failover/own-pods/own-scene.ts";
import { seededRandom } from "../sim/world/random.ts";
import { loadLastRelease } from "./last-daemon.ts";
import { readRecorded, restoreSnapshot } from "./recorded.ts";
import { whyNoRelease } from "./source.ts";

const OWN = ["10.1.1.1", "10.1.2.1", "10.1.3.1"].map(podAt);
const STANDBYS = [podAt("10.2.1.1")];

const skip = whyNoRelease();

for (const [policy, result] of [
  ["no policy", undefined],
  ["a policy that drops the daemon's packets", "timedOut"],
  ["a policy that answers the daemon with RST", "refused"],
] as const)
  test(`an upgrade from the last release under ${policy} moves nothing, changes no Service's spec and causes no warning`, {
    skip,
  }, async () => {
    await using scene = new OwnScene(seededRandom("upgrade"), DEFAULT_RULES);
    const { api } = scene.cluster;
    scene.export(CART, OWN, STANDBYS);
    scene.cluster.annotate("cart", { [ATTACH_ANNOTATION]: "cart" });
    if (result !== undefined) scene.network.fail(among(OWN), result);
    await scene.restart(await loadLastRelease());
    await scene.run(10_000);
    assert.ok(scene.hasSelector);
    const readServices = () =>
      structuredClone(api.keys("services").map((key) => api.get("services", key)?.spec));
    const services = readServices();

    await scene.restart();
    scene.network.attempts.length = 0;
    // Remote pods that have never responded are reported after a minute.
    for (let round = 0; round < 15; round += 1) {
      await scene.run(5_000, () => assert.deepEqual(scene.reached(), addressesOf(OWN)));
      assert.deepEqual(await scene.listProblems(), []);
    }
    assert.ok(scene.network.attempts.some(among(OWN)));
    assert.deepEqual(readServices(), services);
  });

test("local pods that refuse stay out of use in a rollback to the last release and in the next upgrade", {
  skip,
}, async () => {
  await using scene = new OwnScene(seededRandom("rollback"), DEFAULT_RULES);
  scene.export(CART, OWN, STANDBYS);
  await scene.restart();
  await scene.run(ENDPOINT_MS);
  const repair = scene.network.fail(among(OWN), "refused");
  await scene.run(ENDPOINT_MS);
  for (const version of [await loadLastRelease(), undefined]) {
    await scene.restart(version);
    await scene.run(2 * ENDPOINT_MS, () => assert.deepEqual(scene.reached(), addressesOf(STANDBYS)));
  }
  repair();
  await scene.run(60_000);
  assert.deepEqual(scene.reached(), addressesOf(OWN));
});

test("an upgrade from 0.10.0 ignores the failures of local pods from before a rollback", async () => {
  await using scene = new OwnScene(seededRandom("rollback"), DEFAULT_RULES);
  scene.export(CART, OWN, STANDBYS);
  // Version 0.11.0 has stored that the pods refuse. Then 0.10.0, which does not check them, has run for a minute.
  await restoreSnapshot(readRecorded("1130928e", "after-rollback"), scene.clock, scene.cluster.api);
  scene.network.fail(among(OWN), "refused");
  await scene.restart();
  await scene.run(ENDPOINT_MS, () => assert.deepEqual(scene.reached(), addressesOf(OWN)));
  assert.deepEqual(await scene.listProblems(), []);
});
