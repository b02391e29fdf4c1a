/**
 * Tests upgrades from and rollbacks to 0.12.0. The EndpointSlices of that version make Linkerd's clients lose endpoints, and let a proxy in
 * Envoy's panic mode send traffic to a standby.
 */
import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { DEFAULT_RULES } from "../../src/model/failover.ts";
import { extractVersion, loadVersion, type Version } from "../sim/failover/against/version.ts";
import { SimulatedDaemon } from "../sim/failover/daemon.ts";
import { checkClients } from "../sim/failover/judge-scene.ts";
import { LinkerdScene, LOCAL_PODS, WEST_POD } from "../sim/failover/linkerd-scene.ts";
import { play, replaceRealTime } from "../sim/failover/play.ts";
import { READER_STEPS, ReaderWorld } from "../sim/failover/reader-world.ts";
import { CART, DB } from "../sim/failover/scene.ts";
import { whyNoRelease } from "./source.ts";

const FIRST_SEED = Number(process.env.FIRST_UPGRADE_SEED ?? 1);
const SEED_COUNT = Number(process.env.UPGRADE_SEEDS ?? 2);
const ALL_PODS = [...LOCAL_PODS, WEST_POD];

const skip = whyNoRelease();
const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
after(() => folder.remove());
if (!skip) extractVersion(folder.path, "b7a5c1d8");

async function loadRelease(): Promise<Version["start"]> {
  return (await loadVersion(folder.path)).start;
}

async function replaceDaemon(scene: LinkerdScene, start: Version["start"]): Promise<void> {
  await scene.stop();
  scene.startDaemon = start;
  await scene.begin();
}

const startToday: Version["start"] = (options, prepare) => SimulatedDaemon.start(options, prepare);

test("with 0.12.0, a policy cuts Linkerd's client off, and an upgrade does not repair its stream", {
  skip,
}, async () => {
  await using scene = new LinkerdScene();
  await replaceDaemon(scene, await loadRelease());
  scene.cluster.setRules(CART, DEFAULT_RULES);
  await scene.settle();
  assert.throws(() => scene.cluster.checkLinkerd(), /Linkerd's client has exactly the ready endpoints/);
  await replaceDaemon(scene, startToday);
  assert.deepEqual(scene.reachedByLinkerd(), []);
  scene.cluster.linkerd!.model.restartBrokenStreams();
  assert.deepEqual(scene.reachedByLinkerd(), LOCAL_PODS);
});

test("Linkerd's client keeps the local pods in an upgrade from 0.12.0, and loses them in a rollback", {
  skip,
}, async () => {
  await using scene = new LinkerdScene();
  await replaceDaemon(scene, await loadRelease());
  await replaceDaemon(scene, startToday);
  assert.deepEqual(scene.reachedByLinkerd(), ALL_PODS);
  await replaceDaemon(scene, await loadRelease());
  assert.deepEqual(scene.reachedByLinkerd(), [WEST_POD]);
  // A 0.12.0 replica can become the leader again during an upgrade. The next leader of the current version must repair its slices.
  await replaceDaemon(scene, startToday);
  assert.deepEqual(scene.reachedByLinkerd(), ALL_PODS);
});

test("a proxy in panic mode finds an excluded cluster with 0.12.0, also after a rollback", {
  skip,
}, async () => {
  await using scene = new LinkerdScene("kube-proxy");
  scene.cluster.serve(DB, true);
  scene.setRules({ ...DEFAULT_RULES, tiers: [{ kind: "ownCluster" }], after: "nothing" });
  await scene.begin();
  await checkClients(scene);
  await replaceDaemon(scene, await loadRelease());
  await assert.rejects(checkClients(scene), /a proxy in panic mode finds no standby/);
  await replaceDaemon(scene, startToday);
  await checkClients(scene);
});

test("Linkerd and a panic mode keep their rules under random changes, after an upgrade from 0.12.0", {
  skip,
}, async () => {
  const startRelease = await loadRelease();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEED_COUNT; seed += 1) {
    using _ = replaceRealTime(seed);
    await play(seed, new ReaderWorld(`readers ${seed}`, startRelease), READER_STEPS);
  }
});
