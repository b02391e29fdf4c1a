import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { ATTACH_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { withShortage } from "../../../../src/resolve/forecast/consequence.ts";
import { explain } from "../../../../src/resolve/report/explain/explain.ts";
import { addressesOf, among } from "../../../health/world.ts";
import { SLICES } from "../../../kubernetes/world.ts";
import { CART, EAST, HTTP, WEST } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { ENDPOINT_MS, OwnScene, podAt } from "./own-scene.ts";

const OWN = ["10.1.1.1", "10.1.2.1", "10.1.3.1"].map(podAt);
const STANDBYS = ["10.2.1.1", "10.2.2.1"].map(podAt);
const FAILED_PODS = "warning EndpointsUnreachable east";

/** East prefers its own pods of shop/cart. */
async function start(prepare: (scene: OwnScene) => void = () => {}): Promise<OwnScene> {
  const scene = new OwnScene(seededRandom("own pods"), DEFAULT_RULES);
  scene.export(CART, OWN, STANDBYS);
  prepare(scene);
  await scene.restart();
  await scene.run(ENDPOINT_MS);
  assert.deepEqual([scene.reached(), await scene.listProblems()], [addressesOf(OWN), []]);
  return scene;
}

function explainOwnPods({ daemon: { table, pipeline } }: OwnScene) {
  const { clusters } = explain(table.get(CART)!, {
    pathTo: (cluster) => pipeline.pathTo(cluster),
    coverageOf: (cluster) => pipeline.health.coverageOf(CART, cluster),
  });
  return clusters.find(({ cluster }) => cluster === EAST)!;
}

test("clients leave local pods that refuse, also across a restart, and the export stays as it is", async () => {
  await using scene = await start();
  const exported = () => scene.daemon.pipeline.store.statesOf(CART).find(({ cluster }) => cluster === EAST);
  const before = exported();
  const repair = scene.network.fail(among(OWN), "refused");
  await scene.run(ENDPOINT_MS);
  assert.deepEqual([scene.reached(), scene.hasSelector], [addressesOf(STANDBYS), false]);
  assert.deepEqual(exported(), before);
  assert.deepEqual(await scene.listProblems(), [FAILED_PODS]);

  await scene.restart();
  await scene.run(ENDPOINT_MS, () => assert.deepEqual(scene.reached(), addressesOf(STANDBYS)));
  repair();
  await scene.run(20_000);
  assert.deepEqual([scene.reached(), scene.hasSelector], [addressesOf(OWN), true]);
  assert.deepEqual(await scene.listProblems(), []);
});

test("a pause returns the traffic to local pods that refuse only the daemon", async () => {
  await using scene = await start();
  scene.network.fail(among(OWN), "refused");
  await scene.run(ENDPOINT_MS);
  scene.cluster.setMember(EAST, { pause: {} });
  await scene.run(3_000);
  assert.deepEqual(scene.reached(), addressesOf(OWN));
  assert.equal(explainOwnPods(scene).checked?.message, "Failures are only reported during the pause");
});

test("an attached Service keeps its failed pods, and is reported as critical", async () => {
  await using scene = await start(({ cluster }) => cluster.annotate("cart", { [ATTACH_ANNOTATION]: "cart" }));
  const expectProblem = async (code: string) => {
    await scene.run(ENDPOINT_MS, () =>
      assert.deepEqual(scene.cluster.reachedAt("cart", HTTP.name), addressesOf(OWN)),
    );
    assert.deepEqual(await scene.listProblems(), [`critical ${code} Service ${CART}`, FAILED_PODS]);
  };
  scene.network.fail(among(OWN.slice(2)), "refused");
  await expectProblem("FailedEndpointsInUse");
  scene.network.fail(among(OWN), "refused");
  await expectProblem("AttachedServiceDown");
});

test("a node-local service keeps its pods, and is reported as critical only if they refuse", async () => {
  await using scene = await start(({ cluster }) =>
    cluster.annotate("cart", {}, { internalTrafficPolicy: "Local" }),
  );
  const countSliceWrites = () =>
    scene.cluster.api.writes.filter(({ resource }) => resource === SLICES).length;
  const writes = countSliceWrites();
  const repair = scene.network.fail(among(OWN.slice(2)));
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [`warning EndpointsSilent ${CART}`]);
  repair();
  await scene.run(ENDPOINT_MS);
  scene.network.fail(among(OWN.slice(2)), "refused");
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [`critical FailedEndpointsInUse ${CART}`, FAILED_PODS]);
  assert.match(
    explainOwnPods(scene).endpoints[2]!.because,
    /^it refuses connections, but a client uses only/,
  );
  scene.network.fail(among(OWN), "refused");
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [`critical NoReachableEndpoint ${CART}`, FAILED_PODS]);
  const forecast = withShortage({ kind: "same" }, scene.daemon.table.get(CART));
  assert.equal(forecast.kind === "same" && forecast.shortage?.kind, "nothing");
  assert.deepEqual([scene.reached(), countSliceWrites()], [addressesOf(OWN), writes]);
});

test("the surge pod of a rollout is not expected later, although it has refused at first", async () => {
  await using scene = await start();
  const added = ["10.1.1.2", "10.1.2.2", "10.1.3.2"].map(podAt);
  const listen = scene.network.fail(among(added), "refused");
  for (const pods of [[...OWN, added[0]!], added]) {
    scene.cluster.setPods(CART, pods);
    await scene.run(5_000);
  }
  listen();
  await scene.run(20_000);
  scene.cluster.setPods(CART, added.with(0, { ...added[0]!, ready: false, serving: false }));
  await scene.run(3_000);
  assert.deepEqual(scene.reached(), addressesOf(added.slice(1)));
});

test("whatif counts failed local pods as no replacement for the standby", async () => {
  await using scene = await start();
  const forecast = async () => {
    const { forecaster } = scene.daemon.pipeline.resolver;
    const result = forecaster.forecast([{ kind: "cluster", name: WEST }], new AbortController().signal);
    await scene.run(500);
    const { nothing, lastResort } = (await result)!;
    return [...nothing, ...lastResort].map(({ service }) => service);
  };
  assert.deepEqual(await forecast(), []);
  scene.network.fail(among(OWN), "refused");
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await forecast(), [CART]);
});
