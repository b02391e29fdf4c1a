/** In each scene the daemon is right, so the checks of the simulation must not throw. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { AttachedServices } from "./attached.ts";
import { checkClients } from "./judge-scene.ts";
import { RuleChecker } from "./rule-checker.ts";
import { CART, DB, DNS_PORT, PORTS, Scene, SECOND_MS, SETTLE_MS } from "./scene.ts";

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
