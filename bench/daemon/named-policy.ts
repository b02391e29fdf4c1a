import assert from "node:assert/strict";
import { nameOf } from "../../src/model/names.ts";
import { BusyCluster, preferring, servicesNamed } from "../../test/daemon/busy/busy-cluster.ts";
import { recordResolved } from "../../test/daemon/busy/record-resolved.ts";
import { NORTH, WEST } from "../../test/resolve/builders.ts";
import { checkFigure } from "../support/goal.ts";

// Counts the services that a daemon resolves when a FailoverPolicy names one of the 2,000 services of a namespace, and then another.
// It runs in virtual time. The daemon is a follower, because the leader's first writes would take most of the run.

const services = servicesNamed("s", 2_000);
await using cluster = new BusyCluster();
for (const exporter of [NORTH, WEST]) cluster.setPods(exporter, services);
const daemon = await cluster.start(false);
await cluster.pass(10_000, 1_000);
const resolved = recordResolved(daemon);
for (const [what, service, atMost] of [
  ["a new policy", services[7]!, 1],
  ["a changed target", services[8]!, 2],
] as const) {
  resolved.clear();
  cluster.setPolicy("one", { ...preferring(WEST), targetRef: { name: nameOf(service) } });
  await cluster.pass(3_000, 1_000);
  assert.equal(daemon.table.get(service)?.failover?.source.kind, "policy");
  checkFigure(`services resolved for ${what}`, resolved.size, "", { atMost });
}
