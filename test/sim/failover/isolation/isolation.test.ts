import assert from "node:assert/strict";
import { test } from "node:test";
import { pathProblems } from "../../../../src/problems/path-problems.ts";
import { PROBE } from "../settings.ts";
import { IsolationScene, type IsolationSetup, OWN, PREFERRED, THIRD } from "./isolation-scene.ts";
import { TOPOLOGIES } from "./isolation-world.ts";

function open(setup: Partial<IsolationSetup> = {}): Promise<IsolationScene> {
  return IsolationScene.open({ seed: "isolation", clusterCount: 3, ...setup });
}

async function isolate(scene: IsolationScene, seconds: number): Promise<void> {
  scene.cut();
  await scene.run(seconds, scene.assertFrozen);
}

test("Freeze keeps the traffic in a hub that is unreachable long before the clusters behind it", async () => {
  await using scene = await open({ ...TOPOLOGIES["a set whose hub is preferred"], isChecked: false });
  await isolate(scene, 70);
});

for (const [situation, seconds, rules] of [
  ["an isolation", 15, { mode: "activePassive" }],
  ["an isolation in which probes have failed", 25, { probe: PROBE }],
  ["an isolation that only the health check has noticed", 3, {}],
] as const)
  test(`Freeze gives local pods no traffic at the end of ${situation}`, async () => {
    const recoveryDelay = { initialMs: 60_000, maxMs: 60_000 };
    await using scene = await open({ rules: { ...rules, recoveryDelay } });
    await isolate(scene, seconds);
    scene.heal();
    await scene.run(28, scene.assertFrozen);
  });

test("Freeze leaves a cluster that died in the isolation 20 s after a peer returns, whatever the wall clock does", async () => {
  await using scene = await open({ isChecked: false });
  await isolate(scene, 20);
  scene.kill(PREFERRED);
  scene.heal([THIRD]);
  for (const jumpMs of [600_000, -3_600_000]) {
    await scene.run(9, scene.assertFrozen);
    scene.clock.jump(jumpMs);
  }
  await scene.run(9);
  assert.deepEqual(scene.inUse, [OWN]);
});

test("Freeze leaves a path that stays broken 20 s after gossip returns", async () => {
  await using scene = await open({ clusterCount: 2 });
  await isolate(scene, 10);
  scene.brokenPaths.add(PREFERRED);
  scene.heal();
  await scene.run(19, scene.assertFrozen);
  await scene.run(8);
  assert.deepEqual(scene.inUse, [OWN]);
});

test("Freeze continues if the daemon restarts after the first peer has returned", async () => {
  await using scene = await open({ isChecked: false });
  await isolate(scene, 20);
  scene.kill(PREFERRED);
  scene.heal([THIRD]);
  await scene.run(10, scene.assertFrozen);
  await scene.restart();
  await scene.run(10, scene.assertFrozen);
  await scene.run(15);
  assert.deepEqual(scene.inUse, [OWN]);
});

test("Freeze leaves a dead cluster, and a suspicion of the last peer sends no traffic back to it", async () => {
  await using scene = await open();
  const assertLocal = () => assert.deepEqual(scene.inUse, [OWN]);
  scene.kill(PREFERRED);
  await scene.run(5);
  await scene.run(5, assertLocal);
  const third = scene.set.cluster(THIRD);
  third.stop();
  while (!scene.steps.at(-1)!.endsWith(`${THIRD} suspect`)) await scene.run(0.1, assertLocal);
  third.resume();
  await scene.run(3, assertLocal);
});

const HOLD = { recoveryDelay: { initialMs: 30_000, maxMs: 30_000 } };

for (const restarts of [false, true]) {
  const suffix = restarts ? ", across a restart" : "";

  test(`Freeze leaves the traffic on local pods if an isolation begins during a hold${suffix}`, async () => {
    await using scene = await open({ rules: HOLD });
    const assertLocal = () => assert.deepEqual(scene.inUse, [OWN], scene.steps.join("\n"));
    scene.brokenPaths.add(PREFERRED);
    await scene.run(6);
    scene.brokenPaths.clear();
    await scene.run(12, assertLocal);
    scene.cut();
    await scene.run(15, assertLocal);
    if (restarts) await scene.restart();
    await scene.run(20, assertLocal);
    scene.heal();
    await scene.run(29, assertLocal);
    await scene.run(20);
    // The hold is over, so Freeze covers the cluster again.
    await isolate(scene, 10);
  });

  test(`Freeze gives local pods no traffic in a repeated isolation${suffix}`, async () => {
    await using scene = await open({ rules: HOLD });
    await isolate(scene, 10);
    scene.heal();
    await scene.run(27, scene.assertFrozen);
    if (restarts) await scene.restart();
    await scene.run(1, scene.assertFrozen);
    await isolate(scene, 10);
  });
}

test("Freeze respects the hold of a cluster that was unreachable, without the health check", async () => {
  await using scene = await open({ rules: HOLD, isChecked: false });
  const assertLocal = () => assert.deepEqual(scene.inUse, [OWN], scene.steps.join("\n"));
  const preferred = scene.set.cluster(PREFERRED);
  preferred.crash(false);
  await scene.run(15);
  preferred.start();
  await scene.run(10, assertLocal);
  scene.cut();
  await scene.run(30, assertLocal);
});

test("PathBroken stays after a restart while Freeze sends all requests over that path", async () => {
  await using scene = await open({ clusterCount: 2 });
  const assertReported = () => {
    const problems = scene.daemon.pipeline.members().flatMap(pathProblems);
    assert.deepEqual(
      problems.map(({ code, severity }) => `${severity} ${code}`),
      ["critical PathBroken"],
    );
  };
  await isolate(scene, 12);
  assertReported();
  await scene.restart();
  await scene.run(1);
  await scene.run(35, assertReported);
  scene.assertFrozen();
  scene.set.cluster(PREFERRED).failPermanently();
  scene.heal();
  await scene.run(65);
  assert.deepEqual(
    scene.daemon.pipeline.members().flatMap(pathProblems),
    [],
    "it ends when the pods respond",
  );
});

test("Freeze survives a restart at which gossip has returned, but not the path", async () => {
  await using scene = await open();
  await isolate(scene, 10);
  scene.heal([THIRD]);
  await scene.run(10, scene.assertFrozen);
  await scene.restart();
  await scene.run(5, scene.assertFrozen);
});
