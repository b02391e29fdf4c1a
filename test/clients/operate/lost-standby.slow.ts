import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { nameOf } from "../../../src/model/names.ts";
import { BusyCluster, preferring, servicesNamed } from "../../daemon/busy/busy-cluster.ts";
import { extractRelease, whyNoRelease } from "../../released/source.ts";
import { NORTH, WEST } from "../../resolve/builders.ts";
import type { SimulatedDaemon } from "../../sim/failover/daemon.ts";

/** West is the unused standby of 2,000 services, and is lost. @returns after how many ms a deleted pod of a service in use is written */
async function timeDeletedPod(program?: typeof SimulatedDaemon): Promise<number> {
  await using cluster = new BusyCluster();
  const services = servicesNamed("s", 2_000);
  const used = services.at(-1)!;
  cluster.setPolicy("north-first", preferring(NORTH));
  for (const id of [NORTH, WEST]) cluster.setPods(id, services, 2);
  const { kubernetes } = await cluster.start(true, program);
  await cluster.settle();
  cluster.loseWest();
  await cluster.pass(200);
  cluster.queried.add(used);
  if (program !== undefined) {
    // The simulated daemon of that release does not read `queried`.
    const resolved = kubernetes.controllers!.servicesResolved.bind(kubernetes.controllers);
    kubernetes.controllers!.servicesResolved = (changed) =>
      resolved(changed, new Map([[used, "critical" as never]]));
  }
  const deletedMs = cluster.clock.now();
  cluster.change(NORTH, [used], (state) => ({ ...state, endpoints: state.endpoints.slice(1) }));
  await cluster.pass(400);
  assert.ok(cluster.writes.length < services.length / 2, "the loss of the standby is still being written");
  return (cluster.writes.findLast(({ sliceOf }) => sliceOf === nameOf(used))?.atMs ?? Infinity) - deletedMs;
}

test("while an unused standby is lost, a deleted pod of a service in use leaves no later than in 0.10.0", {
  skip: whyNoRelease(),
}, async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
  extractRelease(folder.path, "1130928e", ["test"]);
  const released = (await import(`${folder.path}/test/sim/failover/daemon.ts`)) as {
    SimulatedDaemon: typeof SimulatedDaemon;
  };
  const [ownMs, releasedMs] = [await timeDeletedPod(), await timeDeletedPod(released.SimulatedDaemon)];
  assert.ok(ownMs <= releasedMs && releasedMs < Infinity, `${ownMs} ms against ${releasedMs} ms`);
});
