/** Version 0.11.0 takes single silent local pods out of use, and stores that. Today's daemon takes over from it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HANDSHAKES_ANNOTATION } from "../../src/model/well-known-labels.ts";
import { fields, items, text } from "../../src/text/json.ts";
import { addressesOf, among } from "../health/world.ts";
import { EXPORTS, MEMBERS } from "../kubernetes/world.ts";
import { CART, EAST, makeEndpoint } from "../resolve/builders.ts";
import {
  expectAtHome,
  type Layout,
  onNodes,
  podsOn,
  startScene,
  WEB,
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

test("an upgrade from 0.11.0 keeps the stored finding about a broken node", async () => {
  await using scene = await openRecorded("a broken node", THREE);
  scene.network.fail(onNodes(3));
  await scene.restart();
  await scene.run(20_000, () => assert.ok(!scene.reached().includes("10.1.3.1")));
  assert.deepEqual(listStored(scene), ["noRoute node-3"]);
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

/** Version 0.11.0 blames a healthy node, because an old policy reaches its new pods late. The finding survives the upgrade. */
async function upgradeWithFalseFinding(): Promise<{
  readonly scene: OwnScene;
  readonly admitDaemon: () => void;
}> {
  const layout = { cart: podsOn(1, 4), web: podsOn(2, 4), api: podsOn(3, 1, 2) };
  const scene = await openRecorded("a false finding", layout);
  const admitDaemon = scene.network.fail(onNodes(4));
  await scene.restart();
  await scene.run(ENDPOINT_MS);
  assert.deepEqual([listStored(scene), scene.reached().includes("10.1.4.1")], [["noRoute node-4"], false]);
  return { scene, admitDaemon };
}

test("a false finding of 0.11.0 about a node ends when the policy admits the daemon", async () => {
  const upgraded = await upgradeWithFalseFinding();
  await using scene = upgraded.scene;
  upgraded.admitDaemon();
  await scene.run(20_000);
  await expectAtHome(scene, podsOn(1, 4), 1_000);
  assert.deepEqual(listStored(scene), []);
});

test("a false finding of 0.11.0 about a node ends for good when its exports turn handshakes off for two minutes", async () => {
  await using scene = (await upgradeWithFalseFinding()).scene;
  const annotateExports = (annotations: Readonly<Record<string, string>>) => {
    for (const service of [CART, WEB])
      scene.cluster.api.edit(EXPORTS, service, (object) => {
        object.metadata = { ...fields(object.metadata), annotations };
      });
  };
  annotateExports({ [HANDSHAKES_ANNOTATION]: "off" });
  await scene.run(120_000);
  annotateExports({});
  await expectAtHome(scene, podsOn(1, 4), 70_000);
  assert.deepEqual([listStored(scene), await scene.listProblems()], [[], []]);
});
