import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { readDnsRecords } from "../kubernetes/cluster-dns.ts";
import { HTTP, makeEndpoint, makeState, WEST } from "../resolve/builders.ts";
import { SimulatedDaemon } from "../sim/failover/daemon.ts";
import { DB, Scene, SETTLE_MS } from "../sim/failover/scene.ts";
import { extractRelease, whyNoRelease } from "./source.ts";

const VERSION_0_8 = "0fbacace";

test("going back to 0.8.0 removes the remote names of all-pods, and an upgrade restores them", {
  skip: whyNoRelease(),
}, async ({ mock }) => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
  extractRelease(folder.path, VERSION_0_8, ["test"]);
  const released = (await import(`${folder.path}/test/sim/failover/daemon.ts`)) as {
    SimulatedDaemon: typeof SimulatedDaemon;
  };
  await using scene = new Scene("attach-mode", [{ ...HTTP, targetPort: 8080 }]);
  const annotations = { "causeway.dev/attach": "db", "causeway.dev/attach-mode": "all-pods" };
  scene.cluster.serve(DB, true);
  scene.cluster.annotate("db", annotations, { ipFamilies: ["IPv4"] });
  scene.setOwnPods(DB, [makeEndpoint("10.1.0.1", { hostname: "db-0" })]);
  scene.setExport(
    makeState(WEST, { service: DB, type: "Headless" }, [makeEndpoint("10.2.0.1", { hostname: "db-1" })]),
  );
  const namesAfterRestart = async () => {
    await scene.stop();
    await scene.start();
    await scene.passTime(SETTLE_MS);
    return readDnsRecords(scene.cluster.api, "db").map(({ hostname }) => hostname);
  };

  assert.deepEqual(await namesAfterRestart(), ["db-0", "db-1"]);
  const start = mock.method(
    SimulatedDaemon,
    "start",
    released.SimulatedDaemon.start.bind(released.SimulatedDaemon),
  );
  assert.deepEqual(await namesAfterRestart(), ["db-0"]);
  assert.ok(scene.daemon?.warnings.some(({ reason }) => reason === "NotAttached"));
  start.mock.restore();
  assert.deepEqual(await namesAfterRestart(), ["db-0", "db-1"]);
});
