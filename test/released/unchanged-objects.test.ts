/** Today's daemon takes over from one of 0.9.0, with the objects that it writes differently for ambient mode and for Calico. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, type TestContext, test } from "node:test";
import type { MemoryApi } from "../kubernetes/memory-api.ts";
import { AMBIENT_NAMESPACE, CRDS } from "../kubernetes/world.ts";
import { makeEndpoint, makeState, WEST } from "../resolve/builders.ts";
import * as daemons from "../sim/failover/daemon.ts";
import { CART, PORTS, Scene } from "../sim/failover/scene.ts";
import { extractRelease, whyNoRelease } from "./source.ts";

const skip = whyNoRelease();
const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
after(() => folder.remove());
if (!skip) extractRelease(folder.path, "ae2a2ca2", ["test"]);

/** West is drained, and has a UDP port. The exported and an attached Service have `publishNotReadyAddresses`. */
async function countWritesOfUpgrade(t: TestContext, prepare?: (api: MemoryApi) => void): Promise<number> {
  const old = (await import(`${folder.path}/test/sim/failover/daemon.ts`)) as typeof daemons;
  const { mock } = t.mock.method(daemons.SimulatedDaemon, "start", (options: daemons.DaemonOptions) =>
    old.SimulatedDaemon.start(options),
  );
  await using scene = new Scene(
    "upgrade",
    PORTS.map((port) => ({ ...port, targetPort: port.port })),
  );
  const { cluster } = scene;
  prepare?.(cluster.api);
  cluster.serve(CART, false);
  cluster.annotate("cart", {}, { publishNotReadyAddresses: true });
  cluster.annotate("basket", { "causeway.dev/attach": "cart" }, { publishNotReadyAddresses: true });
  scene.setOwnPods(CART, [makeEndpoint("10.1.0.1")]);
  scene.setExport(makeState(WEST, { ports: PORTS }, [makeEndpoint("10.2.0.1", { ports: PORTS })]));
  cluster.setMember(WEST, { drain: {} });
  await scene.start();
  await scene.passTime(60_000);
  assert.deepEqual(cluster.reachedAt("basket", "dns"), ["10.1.0.1"]);
  await scene.stop();

  mock.restore();
  const before = cluster.writes;
  await scene.start();
  await scene.passTime(60_000);
  return cluster.writes - before;
}

test("an upgrade from 0.9.0 rewrites no Service and no slice without ambient mode and Calico", {
  skip,
}, async (t) => {
  assert.equal(await countWritesOfUpgrade(t), 0);
});

test("an upgrade from 0.9.0 rewrites the derived Service and the idle slices in ambient mode", {
  skip,
}, async (t) => {
  assert.equal(await countWritesOfUpgrade(t, (api) => api.put("namespaces", AMBIENT_NAMESPACE)), 3);
});

test("an upgrade from 0.9.0 rewrites the idle slices on Calico", { skip }, async (t) => {
  const crd = { metadata: { name: "felixconfigurations.crd.projectcalico.org" } };
  assert.equal(await countWritesOfUpgrade(t, (api) => api.put(CRDS, crd)), 2);
});
