/** Version 0.11.0 takes single silent local pods out of use, and stores that. Today's daemon takes over from it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items, text } from "../../src/text/json.ts";
import { addressesOf, among } from "../health/world.ts";
import { MEMBERS } from "../kubernetes/world.ts";
import { CART, EAST, makeEndpoint } from "../resolve/builders.ts";
import {
  expectAtHome,
  type Layout,
  onNodes,
  podsOn,
  startScene,
} from "../sim/failover/own-pods/local-layout.ts";
import { ENDPOINT_MS, type OwnScene } from "../sim/failover/own-pods/own-scene.ts";
import { readRecorded, restoreSnapshot, type Snapshot } from "./recorded.ts";

const THREE = { cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) };

const RECORDED = readRecorded<Record<string, Snapshot>>("51c547d4", "local-timeouts");

/** Opens a cluster with the objects that 0.11.0 has left in it. No daemon runs. */
async function openRecorded(name: string, layout: Layout): Promise<OwnScene> {
  const scene = await startScene({ ...layout, ageMs: 0 });
  await scene.daemon[Symbol.asyncDispose]();
  await restoreSnapshot(RECORDED[name]!, scene.clock, scene.cluster.api);
  return scene;
}

/** The stored findings about east, as `CAUSE SUBJECT`. */
function listStored({ cluster }: OwnScene): readonly string[] {
  const { findings } = fields(fields(cluster.api.get(MEMBERS, EAST)!.status).health);
  return items(findings)
    .map(fields)
    .map(({ cause, node, address }) => `${text(cause)} ${text(node ?? address)}`)
    .sort();
}

test("an upgrade from 0.11.0 drops the stored timeouts of single local pods, and keeps the refusals", async () => {
  const cart = podsOn(1, 1, 2, 3, 4);
  await using scene = await openRecorded("single pods", { cart, web: podsOn(2, 1, 2, 3, 4) });
  scene.network.fail(among([cart[1]!]), "timedOut");
  scene.network.fail(among([cart[2]!]), "rejected");
  scene.network.fail(among([cart[3]!]), "refused");
  assert.deepEqual(listStored(scene), [
    "noRoute 10.1.3.1:8080",
    "refuses 10.1.4.1:8080",
    "silent 10.1.2.1:8080",
  ]);

  await scene.restart();
  await scene.run(500);
  const listLocal = () => scene.reached().filter((address) => address.startsWith("10.1."));
  await scene.run(ENDPOINT_MS, () => assert.deepEqual(listLocal(), addressesOf(cart.slice(0, 3))));
  assert.deepEqual(listStored(scene), ["refuses 10.1.4.1:8080"]);
});

test("an upgrade from 0.11.0 gives a silent node its traffic back, and warns until it responds", async () => {
  await using scene = await openRecorded("a broken node", THREE);
  const repair = scene.network.fail(onNodes(3));
  await scene.restart();
  await scene.run(500);
  await expectAtHome(scene, THREE.cart);
  assert.deepEqual([listStored(scene), await scene.listProblems()], [[], [`warning NodePodsSilent ${EAST}`]]);
  repair();
  await scene.run(70_000);
  assert.deepEqual(await scene.listProblems(), []);
});

test("an upgrade from 0.11.0 keeps the stored timeout of a local VM", async () => {
  const vms = [makeEndpoint("192.0.2.10"), makeEndpoint("192.0.2.11")];
  const prepare = ({ cluster }: OwnScene) => cluster.setMachines(CART, vms);
  await using scene = await openRecorded("a VM", { cart: [], web: THREE.web, prepare });
  scene.network.fail(among(vms.slice(1)));
  await scene.restart();
  await scene.run(20_000, () => assert.ok(!scene.reached().includes("192.0.2.11")));
  assert.deepEqual(listStored(scene), ["silent 192.0.2.11:8080"]);
});

test("an upgrade ends a false finding of 0.11.0 about a node whose pods a policy hides", async () => {
  const layout = { cart: podsOn(1, 4), web: podsOn(2, 4), api: podsOn(3, 1, 2) };
  await using scene = await openRecorded("a false finding", layout);
  assert.deepEqual(listStored(scene), ["noRoute node-4"]);
  scene.network.fail(onNodes(4));
  await scene.restart();
  await scene.run(500);
  await expectAtHome(scene, layout.cart);
  assert.deepEqual(listStored(scene), []);
});
