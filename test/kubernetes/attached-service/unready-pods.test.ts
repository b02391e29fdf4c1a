import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../src/model/names.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import type { JsonObject } from "../../../src/text/json.ts";
import { NORTH, WEST } from "../../resolve/builders.ts";
import type { World } from "../world.ts";
import {
  ALL_NAMES,
  ALL_PODS,
  ATTACH,
  exportFrom,
  IN_NORTH,
  IN_WEST,
  LOCAL_FIRST,
  OWN,
  pod,
  putService,
  recordsOf,
  setOwnPods,
  stretched,
  WITH_CLUSTER_IP,
} from "./stretched.ts";

/** The conditions of a pod that fails its readiness probe, in a Service with `publishNotReadyAddresses`. */
const UNREADY = { serving: false };
const WARNING = /^PartlyAttached: Pods of west that are not ready receive traffic[^\n]*$/;

/** The pod in west is not ready, and a second Service without a selector follows the import. */
async function withClientService(annotations: JsonObject, spec: JsonObject): Promise<World> {
  const world = await stretched({});
  putService(world, annotations, { selector: {}, ...spec }, "client");
  exportFrom(world, WEST, [pod("db-1", IN_WEST, UNREADY)]);
  return world;
}

async function problemsAfter(world: World, seconds: number): Promise<string> {
  await world.settle(seconds * 1_000);
  return world.kubernetes.reports
    .warnings()
    .map(({ reason, message }) => `${reason}: ${message}`)
    .join("\n");
}

for (const [what, annotations, spec] of [
  ["a Service with a ClusterIP", ATTACH, WITH_CLUSTER_IP],
  ["a headless Service", LOCAL_FIRST, {}],
] as const)
  test(`${what} warns of an unready pod after two minutes, and keeps using it`, async () => {
    await using world = await withClientService(annotations, spec);
    assert.equal(await problemsAfter(world, 115), "");
    assert.match(await problemsAfter(world, 10), WARNING);
    assert.ok((await recordsOf(world, "client")).some((record) => record.endsWith(IN_WEST)));
    const { view } = world.controllers.attached.services.attachmentOf(parseServiceName("shop/client"))!;
    const inWest = explain(view!).clusters.find(({ cluster }) => cluster === WEST)!;
    assert.match(
      inWest.endpoints[0]!.because,
      /^it is not ready, but its Service in west has publishNotReady/,
    );
    exportFrom(world, WEST, [pod("db-1", IN_WEST)]);
    assert.equal(await problemsAfter(world, 2), "");
  });

test("a rollout in which one pod after the other is unready causes no warning", async () => {
  await using world = await withClientService(ATTACH, WITH_CLUSTER_IP);
  for (const address of ["10.2.0.2", IN_WEST, "10.2.0.3"]) {
    assert.equal(await problemsAfter(world, 100), "");
    exportFrom(world, WEST, [pod("db-1", address, UNREADY)]);
  }
  assert.match(await problemsAfter(world, 125), WARNING);
});

for (const [what, change] of [
  ["the mode is all-pods", (world) => putService(world, ALL_PODS, { selector: {} }, "client")],
  [
    "the attached Service has publishNotReadyAddresses",
    (world) => putService(world, LOCAL_FIRST, { selector: {}, publishNotReadyAddresses: true }, "client"),
  ],
  ["it has no traffic", (world) => world.setFacts(WEST, { weight: 0 })],
  [
    "only a pod of a failed cluster serves",
    (world) => {
      setOwnPods(world);
      world.setPeerState(NORTH, "unreachable");
    },
  ],
] satisfies [string, (world: World) => void][])
  test(`an unready pod causes no warning if ${what}`, async () => {
    await using world = await withClientService(LOCAL_FIRST, {});
    change(world);
    assert.equal(await problemsAfter(world, 200), "");
  });

test("a Service that lists only unready named pods reports a last resort, until one of them is ready", async () => {
  await using world = await stretched(ALL_PODS, { publishNotReadyAddresses: true });
  setOwnPods(world, pod("db-0", OWN, UNREADY));
  exportFrom(world, WEST, [pod("db-1", IN_WEST, UNREADY)]);
  assert.equal(await problemsAfter(world, 20), "");
  exportFrom(world, NORTH, [pod("db-2", IN_NORTH, UNREADY)]);
  assert.match(await problemsAfter(world, 20), /^LastResort: No pod that the Service lists is ready/);
  assert.deepEqual(await recordsOf(world), ALL_NAMES);
  setOwnPods(world, pod("db-0", OWN));
  assert.equal(await problemsAfter(world, 20), "");
});
