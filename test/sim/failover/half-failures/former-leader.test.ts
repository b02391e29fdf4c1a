import assert from "node:assert/strict";
import { test } from "node:test";
import { explainService } from "../../../../src/daemon/facts/explain-service.ts";
import type { Started } from "../../../../src/daemon/facts/started.ts";
import { gatherStatus } from "../../../../src/daemon/facts/status-facts.ts";
import { parseServiceName } from "../../../../src/model/names.ts";
import { PROBLEMS } from "../../../../src/model/problems.ts";
import { findProblems } from "../../../../src/problems/find-problems.ts";
import { importProblems } from "../../../../src/problems/service-problems.ts";
import { fields } from "../../../../src/text/json.ts";
import { status } from "../../../kubernetes/memory-api.ts";
import { CRDS, IMPORTS, SLICES, selectedPods } from "../../../kubernetes/world.ts";
import { EAST } from "../../../resolve/builders.ts";
import { CONFIG } from "../daemon.ts";
import { SERVICE_ENTRIES } from "../judge/clients.ts";
import { HalfFailureScene, NEW_POD, type SceneReplica } from "./scene.ts";

const SERVICES = ["cart", "grown", "deleted", "contested"];
const LEASE = "causeway-system/causeway-sequencer";
const REFUSAL = status(403, "Forbidden", "denied by a webhook");

/** The problems of `/status` and of `/explain`. */
function reportOf({ daemon, elector, balancer }: SceneReplica, numberingProblem?: string) {
  const { kubernetes, pipeline } = daemon;
  const started: Started = {
    config: CONFIG,
    startedAtMs: 0,
    cluster: EAST,
    client: balancer,
    kubernetes,
    pipeline,
  };
  const facts = gatherStatus(started);
  const self = { ...facts.self, sequencer: elector.isLeader, ...(numberingProblem && { numberingProblem }) };
  return {
    problems: findProblems({ ...facts, self }, facts.imports.flatMap(importProblems)),
    explanations: SERVICES.map((name) => explainService(started, parseServiceName(`shop/${name}`))?.problems),
  };
}

/** Starts a leader, and makes its writes fail in every way that it reports. */
async function startTroubledLeader(scene: HalfFailureScene): Promise<SceneReplica> {
  const { api, clock } = scene;
  scene.hasIstio = true;
  api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
  for (const [at, name] of SERVICES.entries()) scene.export(name, `10.1.1.${at}`);
  const leader = await scene.start();
  api.remove(IMPORTS, "shop/deleted");
  for (let edit = 0; edit < 20; edit += 1) {
    api.put(IMPORTS, { metadata: { namespace: "shop", name: "contested" }, spec: { type: "Headless" } });
    await clock.advance(600);
  }
  api.fault = ({ verb, resource }) =>
    verb !== "list" && (resource === SLICES || resource === SERVICE_ENTRIES) ? REFUSAL : undefined;
  scene.setPod("cart", NEW_POD);
  api.put(SLICES, selectedPods("grown", ["10.1.1.1", "10.1.2.1"]));
  await clock.advance(20_000);
  return leader;
}

const LOSSES: Record<string, (scene: HalfFailureScene, leader: SceneReplica) => void> = {
  "it releases the Lease": (_scene, { elector }) => void elector.release(),
  "its renewals fail": ({ api }) => {
    const { fault } = api;
    api.fault = (request) =>
      fields(request.body.spec).holderIdentity === "replica-0_1" ? REFUSAL : fault(request);
  },
  "another process takes the Lease": ({ api }) =>
    api.edit("leases.coordination.k8s.io", LEASE, (lease) => {
      lease.spec = { ...fields(lease.spec), holderIdentity: "other_1", leaseDurationSeconds: 60 };
    }),
};

test("the staged leader has every problem that only a leader reports", async () => {
  await using scene = new HalfFailureScene();
  const { problems } = reportOf(await startTroubledLeader(scene), "The claim has failed");
  const missing = Object.entries(PROBLEMS)
    .filter(
      ([code, { reportedBy }]) => reportedBy === "leader" && !problems.some((each) => each.code === code),
    )
    .map(([code]) => code);
  // This one needs stalled watches, which a fresh follower does not have. The last test covers it.
  assert.deepEqual(missing, ["ExportsWaiting"]);
});

for (const [name, loseLease] of Object.entries(LOSSES)) {
  test(`a former leader reports what a fresh follower does after ${name}`, async () => {
    await using scene = new HalfFailureScene();
    const former = await startTroubledLeader(scene);
    const fresh = await scene.connect();
    await fresh.elector.release(); // It stays a follower.
    loseLease(scene, former);
    await scene.clock.advance(8_000);
    assert.deepEqual([former.elector.isLeader, fresh.elector.isLeader], [false, false]);
    assert.deepEqual(reportOf(former, "The claim has failed"), reportOf(fresh));
  });
}

test("a former leader does not report the exports that waited for its watches", async () => {
  await using scene = new HalfFailureScene();
  const [first, second] = [await scene.start(), await scene.start()];
  second.balancer.stall(/services/);
  second.balancer.isNextSick = () => true;
  scene.setPort("cart", 81);
  await scene.clock.advance(1_000);
  await first.elector.release();
  await scene.clock.advance(31_000);
  const isReported = (): boolean => reportOf(second).problems.some(({ code }) => code === "ExportsWaiting");
  assert.equal(isReported(), true);
  await second.elector.release();
  assert.equal(isReported(), false);
});
