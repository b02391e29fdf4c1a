import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { CART, EAST, makeEndpoint, NORTH, WEST } from "../../resolve/builders.ts";
import { ListScene } from "./list-scene.ts";

const ADMIN = parseServiceName("shop/admin");

function addressesOf(count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `10.2.${10 + (at >> 7)}.${at % 128}`).sort();
}

/** Exports pods from west. All but the first ones are on dead nodes. */
function exportWest(scene: ListScene, addresses: readonly string[], workingCount: number): void {
  scene.export(
    WEST,
    addresses.map((address, at) => makeEndpoint(address, at < workingCount ? {} : { isNodeDown: true })),
  );
}

async function startWithList(addresses: readonly string[]): Promise<ListScene> {
  const scene = await ListScene.start({ hasChecks: false });
  exportWest(scene, addresses, 0);
  await scene.expectAfter(1, addresses);
  return scene;
}

test("while 3,000 addresses return over 50 s, a node receives a quarter of the bytes of a write per second", async (t) => {
  const addresses = addressesOf(3_000);
  await using scene = await startWithList(addresses);
  scene.sentBytes = 0;
  let bytesOfEverySecond = 0;
  for (let second = 1; second <= 50; second += 1) {
    exportWest(scene, addresses, second * 60);
    await scene.pass(1);
    bytesOfEverySecond += JSON.stringify(addresses.slice(second * 60).join("\n")).length;
    assert.ok(scene.listed.length <= 3_000 - (second - 4) * 60, "a removal has waited for over 5 s");
  }
  assert.deepEqual(scene.listed, []);
  t.diagnostic(`${scene.sentBytes} of ${bytesOfEverySecond} bytes`);
  assert.ok(scene.sentBytes <= bytesOfEverySecond / 4);
});

const ADDRESSES = addressesOf(200);
const URGENT: Readonly<Record<string, readonly [(scene: ListScene) => void, readonly string[]]>> = {
  "an addition": [
    (scene) => exportWest(scene, [...ADDRESSES, "10.2.9.1"], 1),
    [...ADDRESSES.slice(1), "10.2.9.1"],
  ],
  "a pause": [(scene) => scene.cluster.setMember(EAST, { pause: {} }), []],
  "a dead address that a service needs": [
    (scene) => scene.export(WEST, [makeEndpoint(ADDRESSES[1]!, { isNodeDown: true })], { service: ADMIN }),
    ADDRESSES.slice(2),
  ],
};

for (const [name, [change, expected]] of Object.entries(URGENT))
  test(`a large list waits with a recovery, but not with ${name}`, async () => {
    await using scene = await startWithList(ADDRESSES);
    exportWest(scene, ADDRESSES, 1);
    await scene.expectAfter(1, ADDRESSES);
    change(scene);
    await scene.expectAfter(1, expected);
  });

test("a large list does not wait with the pods of an unreachable cluster that Freeze begins to cover", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  const pod = makeEndpoint("10.3.0.1");
  for (const service of [CART, ADMIN]) {
    scene.cluster.serve(service, false);
    scene.cluster.setPods(service, [makeEndpoint("10.1.0.1")]);
  }
  scene.export(NORTH, [pod]);
  scene.export(WEST, []);
  scene.export(
    WEST,
    ADDRESSES.map((address) => makeEndpoint(address)),
    { service: ADMIN },
  );
  await scene.pass(2);
  for (const cluster of [WEST, NORTH]) scene.cutGossip(cluster);
  await scene.expectAfter(1, [...ADDRESSES, pod.address]);
  scene.cluster.setRules(CART, { ...DEFAULT_RULES, onIsolation: "freeze" });
  await scene.expectAfter(1, ADDRESSES);
});

test("urgent writes do not extend the wait of a recovery beyond 5 s", async () => {
  await using scene = await startWithList(ADDRESSES);
  exportWest(scene, ADDRESSES, 1);
  await scene.expectAfter(3.5, ADDRESSES);
  Object.defineProperty(scene.daemon!.kubernetes.limiter, "hasUrgentKeys", { value: true });
  await scene.expectAfter(1.5, ADDRESSES.slice(1));
});

test("the times of withdrawn endpoints add less than half to the list", async () => {
  await using scene = await startWithList(ADDRESSES);
  const before = JSON.stringify(scene.data).length;
  scene.export(WEST, []);
  await scene.expectAfter(31, ADDRESSES);
  const ratio = JSON.stringify(scene.data).length / before;
  assert.ok(ratio > 1 && ratio < 1.5, String(ratio));
});

test("a leader continues the times of withdrawn endpoints that 0.8.0 has written after a newer leader", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  const wallMs = scene.clock.wall();
  scene.data = {
    addresses: "10.2.7.1\n10.2.7.2",
    renewTime: new Date(wallMs).toISOString(),
    withdrawnUntilMs: JSON.stringify({ "10.2.7.1": wallMs + 100_000, "10.2.7.2": wallMs + 200_000 }),
    withdrawnSeconds: "900,5",
  };
  await scene.restart();
  await scene.expectAfter(95, ["10.2.7.1", "10.2.7.2"]);
  await scene.restart();
  await scene.expectAfter(10, ["10.2.7.2"]);
  await scene.expectAfter(100, []);
});
