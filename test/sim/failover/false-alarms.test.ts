/** In each scene the daemon is right, so the checks of the simulation must not throw. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import { EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { AttachedServices } from "./attached.ts";
import { checkClients } from "./judge-scene.ts";
import { RuleChecker } from "./rule-checker.ts";
import { CART, DB, DNS_PORT, PORTS, Scene, SECOND_MS, SETTLE_MS } from "./scene.ts";
import { NOT_PROBED } from "./scripted-checks.ts";
import { PROBE } from "./settings.ts";

/** All pods have two ports, but west exports only one of them for the headless service. */
async function startScene(): Promise<Scene> {
  const scene = new Scene(
    "false alarms",
    [HTTP, DNS_PORT].map((each) => ({ ...each, targetPort: each.port })),
  );
  for (const [at, service] of [CART, DB].entries()) {
    scene.cluster.serve(service, service === DB);
    scene.setOwnPods(service, [makeEndpoint(`10.1.${at}.1`, { ports: PORTS })]);
    const record = service === DB ? ({ type: "Headless" } as const) : { ports: PORTS };
    scene.setExport(
      makeState(WEST, { service, ...record }, [makeEndpoint(`10.2.${at}.1`, { ports: PORTS })]),
    );
  }
  await scene.start();
  return scene;
}

test("the judge does not expect a port in the pods of a cluster that does not export it", async () => {
  await using scene = await startScene();
  scene.setMemberPolicy(EAST, { duty: { kind: "maintenance", reason: "" } });
  await scene.passTime(40 * SECOND_MS);
  await checkClients(scene);
});

test("RuleChecker.checkRestart allows the writes of a drain that ends just after the restart", async () => {
  await using scene = await startScene();
  const endsAtMs = scene.clock.wall() + 60 * SECOND_MS + SETTLE_MS / 2;
  scene.setMemberPolicy(WEST, { duty: { kind: "draining", reason: "", endsAtMs } });
  await scene.passTime(60 * SECOND_MS);
  const { writes } = scene.cluster;
  await new RuleChecker(scene, new AttachedServices(scene.cluster, [])).checkRestart(false);
  assert.ok(scene.cluster.writes > writes);
});

for (const [check, failure] of [
  ["path check", { path: "unresponsive" }],
  ["probe", { result: "unresponsive" }],
] as const)
  test(`the judge allows the hold of a cluster whose ${check} fails until a restart`, async () => {
    await using scene = await startScene();
    scene.setRules({ ...DEFAULT_RULES, tiers: [{ kind: "clusters", clusters: [WEST] }], probe: PROBE });
    scene.setProbeResults(WEST, { ...NOT_PROBED, ...failure });
    await scene.passTime(DEFAULT_RULES.recoveryDelay.maxMs + SETTLE_MS);
    await scene.stop();
    await scene.start();
    await scene.passTime(3 * SECOND_MS);
    assert.deepEqual(scene.cluster.reached(CART, "http"), ["10.1.0.1"]);
    await checkClients(scene);
    await scene.passTime(DEFAULT_RULES.recoveryDelay.initialMs);
    assert.deepEqual(scene.cluster.reached(CART, "http"), ["10.2.0.1"]);
  });
