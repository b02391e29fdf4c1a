import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOf } from "../../../src/model/names.ts";
import { BusyCluster, preferring, servicesNamed } from "../../daemon/busy/busy-cluster.ts";
import { loadLastRelease } from "../../released/last-daemon.ts";
import { whyNoRelease } from "../../released/source.ts";
import { NORTH, WEST } from "../../resolve/builders.ts";
import type { SimulatedDaemon } from "../../sim/failover/daemon.ts";

/** West is the unused standby of 2,000 services, and is lost. @returns after how many ms a deleted pod of a service in use is written */
async function timeDeletedPod(program?: Pick<typeof SimulatedDaemon, "start">): Promise<number> {
  await using cluster = new BusyCluster();
  const services = servicesNamed("s", 2_000);
  const used = services.at(-1)!;
  cluster.setPolicy("north-first", preferring(NORTH));
  for (const id of [NORTH, WEST]) cluster.setPods(id, services, 2);
  await cluster.start(true, program);
  await cluster.settle();
  cluster.loseWest();
  await cluster.pass(200);
  cluster.queried.add(used);
  const deletedMs = cluster.clock.now();
  cluster.change(NORTH, [used], (state) => ({ ...state, endpoints: state.endpoints.slice(1) }));
  await cluster.pass(400);
  assert.ok(cluster.writes.length < services.length / 2, "the loss of the standby is still being written");
  return (cluster.writes.findLast(({ sliceOf }) => sliceOf === nameOf(used))?.atMs ?? Infinity) - deletedMs;
}

test("while an unused standby is lost, a deleted pod of a service in use leaves no later than in the last release", {
  skip: whyNoRelease(),
}, async () => {
  const [ownMs, releasedMs] = [await timeDeletedPod(), await timeDeletedPod(await loadLastRelease())];
  assert.ok(ownMs <= releasedMs && releasedMs < Infinity, `${ownMs} ms against ${releasedMs} ms`);
});
