import assert from "node:assert/strict";
import { test } from "node:test";
import type { DataPlane } from "../../../../src/model/data-plane.ts";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { parseServiceName } from "../../../../src/model/names.ts";
import { MOVED_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { importProblems } from "../../../../src/problems/service-problems.ts";
import { fields, stringMap } from "../../../../src/text/json.ts";
import { makeEndpoint, makeState, WEST } from "../../../resolve/builders.ts";
import { CART, EAST } from "../scene.ts";
import { PROMPT, type WriteFate } from "./slow-api.ts";
import { SlowScene, WEST_POD } from "./slow-scene.ts";

const SLOW: WriteFate = { result: "succeeds", afterMs: 10_000 };
const HANGING: WriteFate = { result: "fails", afterMs: 10_000 };
const LATE: WriteFate = { result: "late", afterMs: 10_000 };

async function begin(fate: WriteFate, dataPlane?: DataPlane): Promise<SlowScene> {
  const scene = new SlowScene("slow", dataPlane);
  await scene.begin();
  scene.api.nextFate = () => fate;
  return scene;
}

/** Lists where the traffic goes after each write, without repetitions. */
function recordTraffic(scene: SlowScene): readonly string[] {
  const seen: string[] = [];
  const record = (): void => {
    const clusters = [
      ...new Set(scene.reached.map((address) => (address === WEST_POD ? WEST : EAST))),
    ].join();
    if (seen.at(-1) !== clusters) seen.push(clusters);
  };
  record();
  scene.cluster.onWrite = () => record;
  return seen;
}

test("Cilium has the local pods of 40 services after a short drain with slow writes", async () => {
  await using scene = await begin(PROMPT, "cilium");
  const services = Array.from({ length: 40 }, (_, at) => parseServiceName(`shop/local-${at}`));
  for (const [at, service] of services.entries()) {
    scene.cluster.serve(service, false);
    scene.cluster.setRules(service, DEFAULT_RULES);
    scene.setOwnPods(service, [makeEndpoint(`10.1.100.${at + 1}`)]);
    scene.setExport(makeState(WEST, { service }, [makeEndpoint(`10.2.100.${at + 1}`)]));
  }
  await scene.passTime(20_000);
  scene.api.nextFate = () => ({ result: "succeeds", afterMs: 1_000 });
  scene.setDrained(true);
  await scene.passTime(5_000);
  scene.setDrained(false);
  await scene.passTime(60_000);
  assert.deepEqual(
    services.flatMap((each) => scene.cluster.missingInCilium(each)),
    [],
  );
});

for (const [change, apply] of Object.entries({
  "a drain": (scene: SlowScene, isOn: boolean) => scene.setDrained(isOn),
  "a node failure": (scene: SlowScene, isOn: boolean) =>
    scene.setDownNodes(EAST, new Set(isOn ? ["node-0"] : [])),
}))
  test(`Cilium keeps the local pods if ${change} ends while a webhook hangs`, async () => {
    await using scene = await begin(HANGING, "cilium");
    apply(scene, true);
    await scene.passTime(30_000);
    apply(scene, false);
    for (const fate of [HANGING, PROMPT]) {
      scene.api.nextFate = () => fate;
      await scene.passTime(120_000);
      assert.deepEqual([scene.reached, scene.cluster.missingInCilium(CART)], [scene.localPods, []]);
    }
  });

for (const [trouble, fate] of Object.entries({
  "is refused": HANGING,
  "times out": { ...LATE, afterMs: 3_600_000 },
}))
  test(`Cilium gets the local pods back if a write in the middle of a handover ${trouble}`, async () => {
    await using scene = await begin(PROMPT, "cilium");
    scene.setDrained(true);
    await scene.passTime(5_000);
    scene.api.nextFate = () => (fields(scene.cluster.derivedOf(CART)?.spec).selector ? fate : PROMPT);
    scene.setDrained(false);
    for (let count = 0; count < 50; count += 1) {
      await scene.passTime(19_000);
      assert.deepEqual(scene.cluster.missingInCilium(CART), []);
    }
  });

for (const result of ["succeeds", "fails"] as const)
  test(`Cilium keeps local pods that change slices while the removal of the selector hangs (step 2 of the move ${result})`, async () => {
    await using scene = await begin(HANGING, "cilium");
    const steps: (string | undefined)[] = [];
    scene.api.watchLagsMs.set("endpointslices", 200);
    scene.api.fateOf = ({ path, body }) => {
      const step = stringMap(fields(fields(body).metadata).annotations)[MOVED_ANNOTATION];
      if (path.includes("/endpointslices")) steps.push(step);
      return step === "left" ? { ...PROMPT, result } : PROMPT;
    };
    scene.setDownNodes(EAST, new Set(["node-0"]));
    await scene.passTime(3_000);
    for (const name of ["web", "http"]) {
      scene.renamePort(name);
      await scene.passTime(3_000);
      assert.deepEqual(scene.cluster.missingInCilium(CART), []);
    }
    assert.ok(steps.includes("left"));
    await scene.passTime(60_000);
    const afterMoves = steps.length;
    await scene.passTime(60_000);
    assert.equal(steps.length, afterMoves, "the writes end");
  });

for (const fate of [SLOW, LATE]) {
  test(`a first promotion never leads to two databases (the write ${fate.result === "late" ? "times out" : "is slow"})`, async () => {
    await using scene = await begin(fate);
    const traffic = recordTraffic(scene);
    const { kubernetes } = scene.daemon!;
    scene.setPromoted(true);
    await scene.passTime(2_000);
    assert.match(
      importProblems(kubernetes.reports.importFacts(scene.imported))[0]!.message,
      /west is only their reserve/,
    );
    assert.partialDeepStrictEqual(kubernetes.reports.termProgress(scene.imported), {
      applied: false,
      waitsForLocalPods: true,
    });
    await scene.passTime(10_000);
    assert.deepEqual(traffic, [EAST, WEST]);
    assert.equal(kubernetes.reports.termProgress(scene.imported).applied, true);
  });

  test(`a port keeps its pods if its rename is undone (the write ${fate.result === "late" ? "times out" : "is slow"})`, async () => {
    await using scene = await begin(fate);
    const traffic = recordTraffic(scene);
    scene.renamePort("web");
    await scene.passTime(2_000);
    scene.renamePort("http");
    await scene.passTime(60_000);
    assert.deepEqual(traffic, [EAST]);
  });
}

test("a waiting primary gets no traffic on a data plane that uses every serving endpoint", async () => {
  await using scene = await begin(SLOW, "kube-router");
  scene.setPromoted(true);
  for (const expected of [scene.localPods, [WEST_POD]]) {
    await scene.passTime(SLOW.afterMs - 1_000);
    assert.deepEqual(scene.cluster.reachedByKubeRouter(CART, "http"), expected);
  }
});

test("a primary that has waited gets traffic without a watch event on a data plane that has no reserve", async () => {
  await using scene = await begin(SLOW, "kube-router");
  scene.api.watchLagsMs.set("endpointslices", 2_000).set("services", 2_000);
  scene.setPromoted(true);
  await scene.passTime(SLOW.afterMs + 500);
  assert.deepEqual(scene.reached, [WEST_POD]);
});

test("a first promotion waits for a selector that is still in flight", async () => {
  await using scene = await begin(PROMPT);
  scene.setDrained(true);
  await scene.passTime(5_000);
  scene.api.nextFate = () => LATE;
  scene.setDrained(false);
  await scene.passTime(2_000);
  scene.setPromoted(true);
  await scene.passTime(5_000);
  assert.deepEqual(scene.reached, scene.localPods);
  await scene.passTime(30_000);
  assert.deepEqual(scene.reached, [WEST_POD]);
});

test("a first promotion stops waiting for a selector once its write can no longer succeed", async () => {
  await using scene = await begin(PROMPT);
  scene.setPromoted(true);
  await scene.passTime(5_000);
  scene.api.nextFate = () => ({ result: "lost", afterMs: 3_000 });
  scene.setPromoted(false);
  await scene.passTime(2_000);
  // The Service is already as this promotion needs it, so no write or watch event follows.
  scene.setPromoted(true);
  await scene.passTime(34_000);
  assert.deepEqual(scene.reached, scene.localPods);
  await scene.passTime(4_000);
  assert.deepEqual(scene.reached, [WEST_POD]);
});

for (const [event, apply] of Object.entries({
  "has stopped": (scene: SlowScene) => scene.replacePods(0),
  "is on a dead node": (scene: SlowScene) => scene.setDownNodes(EAST, new Set(["node-0"])),
}))
  test(`a hanging webhook does not delay a promotion once the old primary ${event}`, async () => {
    await using scene = await begin(HANGING);
    scene.replacePods(1);
    scene.setPromoted(true);
    await scene.passTime(15_000);
    assert.deepEqual(scene.reached, scene.localPods);
    apply(scene);
    await scene.passTime(500);
    assert.ok(scene.cluster.readyBackends(CART).has(`${WEST_POD}:8080/TCP`));
  });
