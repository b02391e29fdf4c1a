import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import type { KubeObject, ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import { ready, status } from "../../test/daemon/demo-clusters.ts";
import { eventually } from "../../test/support/eventually.ts";
import { SliceWatch } from "../failover/slice-watch.ts";
import { buildBundles, RELEASE } from "../support/bundles.ts";
import { clusterOf, percentile, withDemo } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import {
  createExport,
  createService,
  exportOne,
  nameOf,
  toggleOneEndpoint,
} from "../support/many-services.ts";
import { threadsCpuMsOf, untilAtRest } from "../support/process-usage.ts";

// Compares daemons with two replicas with those of the last release: `npm run bench -- handover [--rounds 15] [--seconds 140]`.
// Two demos run at the same time. First both are idle. Then they take turns: the leader of east shuts down, and a service changes at the
// moment that the Lease is released. The handover has ended when west has that change in an EndpointSlice.

const LEASES: ResourceName<KubeObject & { readonly spec?: { readonly holderIdentity?: string } }> =
  "leases.coordination.k8s.io";
const SERVICE_COUNT = 20;
/** By then, the daemons have collected the garbage of their start. */
const WARM_UP_MS = 45_000;
/** Lists count as caused by a handover for this time after its end. The former leader, whose start lists everything, waits as long. */
const AFTERMATH_MS = 3_000;
const CHANGES = ["a changed endpoint", "a new export", "the export of an existing Service"] as const;

interface Handover {
  readonly change: (typeof CHANGES)[number];
  readonly tookMs: number;
  readonly fullLists: number;
}

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "15" },
    // Two intervals of the checks of watches.
    seconds: { type: "string", default: "140" },
  },
});
const [rounds, seconds] = [Number(values.rounds), Number(values.seconds)];
if (!(rounds >= 1 && seconds > 0)) {
  console.error("Usage: npm run bench -- handover [--rounds N] [--seconds N]");
  process.exit(2);
}

/** Counts the lists that an API server receives. A check of a watch lists one item. */
function countLists({ api: { faults } }: RunningCluster): Disposable & { full: number; checks: number } {
  const findFor = faults.findFor.bind(faults);
  const counts = { full: 0, checks: 0, [Symbol.dispose]: () => void Object.assign(faults, { findFor }) };
  faults.findFor = (request) => {
    if (request.target?.verb === "list") counts[request.query.get("limit") === "1" ? "checks" : "full"] += 1;
    return findFor(request);
  };
  return counts;
}

/** @returns the mean CPU time of a daemon, in ms per second */
async function measureIdle(demo: Demo, title: string): Promise<number> {
  const east = clusterOf(demo, "east");
  for (let at = 0; at < SERVICE_COUNT; at += 1) exportOne(east, at, 1);
  for (let round = 0; round < rounds; round += 1) createService(east, SERVICE_COUNT + rounds + round, 1);
  await sleep(WARM_UP_MS);
  const replicas = demo.clusters.flatMap((cluster) => [cluster, ...cluster.others]);
  const cpuMs = () => replicas.reduce((sum, { daemon }) => sum + threadsCpuMsOf(daemon.pid!), 0);
  using lists = countLists(east);
  const beforeMs = cpuMs();
  await sleep(seconds * 1_000);
  const mean = (cpuMs() - beforeMs) / seconds / replicas.length;
  console.log(
    `  ${title}, idle: ${mean.toFixed(2)} ms of CPU time per second; ${lists.checks} checks and ${lists.full} full lists in east`,
  );
  return mean;
}

async function handOver(demo: Demo, change: Handover["change"], round: number): Promise<Handover> {
  const east = clusterOf(demo, "east");
  const leader = (await status(east)).self.sequencer ? east : east.others[0]!;
  const at = {
    "a changed endpoint": 0,
    "a new export": SERVICE_COUNT + round,
    "the export of an existing Service": SERVICE_COUNT + rounds + round,
  }[change];
  using imported = new SliceWatch(clusterOf(demo, "west"), east.id);
  using lists = countLists(east);
  await shutDown(leader);
  const releasedMs = performance.now();
  if (change === "a new export") exportOne(east, at, 1);
  else if (change === "a changed endpoint") toggleOneEndpoint(east, nameOf(at));
  else createExport(east, at); // No event of a Service or an EndpointSlice confirms the caches of the new leader.
  await eventually(`west has ${change}`, () => imported.changedAt.has(nameOf(at)));
  const tookMs = imported.changedAt.get(nameOf(at))! - releasedMs;
  await sleep(AFTERMATH_MS);
  const fullLists = lists.full;
  await restart(leader);
  return { change, tookMs, fullLists };
}

/** Returns when the leader has released the Lease. It is then killed, because the demo restarts a daemon that ends by itself. */
async function shutDown({ api, daemon }: RunningCluster): Promise<void> {
  const released = Promise.withResolvers<void>();
  using _subscription = api.storage.subscribe(LEASES, ({ object }) => {
    if (object.metadata.name === "causeway-sequencer" && !object.spec?.holderIdentity) released.resolve();
  });
  daemon.kill("SIGTERM");
  await released.promise;
  daemon.kill("SIGKILL");
}

async function restart(replica: RunningCluster): Promise<void> {
  replica.daemon.startAgain();
  await ready(replica);
  await eventually("the follower has its own sessions", async () => {
    const { self, peers } = await status(replica);
    return self.replica.siblings.length > 0 && peers.every(({ cause }) => cause === "Connected directly");
  });
  await untilAtRest(replica.daemon.pid!);
}

/** @returns the median */
function printTimes(title: string, handovers: readonly Handover[], change: Handover["change"]): number {
  const times = handovers.filter((each) => each.change === change).map(({ tookMs }) => tookMs);
  const [least, median, most] = [0, 0.5, 1].map((share) => percentile(times, share).toFixed(0));
  console.log(`  ${title}, handover with ${change}: median ${median} ms, from ${least} to ${most} ms`);
  return percentile(times, 0.5);
}

async function compare(own: Demo, released: Demo): Promise<void> {
  const unit = ` × ${RELEASE}`;
  const [ownMs, releasedMs] = await Promise.all([measureIdle(own, "today"), measureIdle(released, RELEASE)]);
  checkFigure("CPU time of an idle daemon", ownMs / releasedMs, unit, { atMost: 1.1 });
  const [ofOwn, ofReleased]: [Handover[], Handover[]] = [[], []];
  for (let round = 0; round < rounds; round += 1) {
    for (const change of CHANGES) {
      ofOwn.push(await handOver(own, change, round));
      ofReleased.push(await handOver(released, change, round));
    }
  }
  for (const change of CHANGES) {
    const ratio = printTimes("today", ofOwn, change) / printTimes(RELEASE, ofReleased, change);
    checkFigure(`time of a handover with ${change}`, ratio, unit, { atMost: 1.2 });
  }
  const sumLists = (all: readonly Handover[]) => all.reduce((sum, { fullLists }) => sum + fullLists, 0);
  console.log(`  ${RELEASE}: ${sumLists(ofReleased)} full lists`);
  checkFigure(`full lists in ${ofOwn.length} handovers`, sumLists(ofOwn), "", { atMost: 0 });
}

function withTwoReplicas(program: string, run: (demo: Demo) => Promise<void>): Promise<void> {
  return withDemo({}, run, 2, () => program);
}

using bundles = await buildBundles();
await withTwoReplicas(bundles.own, (own) =>
  withTwoReplicas(bundles.released, (released) => compare(own, released)),
);
