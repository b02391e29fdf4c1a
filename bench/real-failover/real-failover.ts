import { parseArgs } from "node:util";
import { unplug } from "../../test/cluster/support/packets.ts";
import { Scene } from "../../test/cluster/support/scene.ts";
import type { TestCluster } from "../../test/cluster/support/test-cluster.ts";
import { isOf, type Request, SYN_SENT_MS } from "../../test/cluster/support/traffic.ts";
import { waitFor } from "../../test/cluster/wait.ts";
import { integer } from "../../test/sim/options.ts";
import { ClusterPair } from "../bulk-import/cluster-pair.ts";
import { serviceNames } from "../bulk-import/comparison.ts";
import { seconds } from "../failover/cluster-death.ts";
import { percentile } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { ManyImports, WAIT } from "./many-imports.ts";
import { type Change, OrdinaryService } from "./ordinary-service.ts";
import { prepareReplay } from "./replay.ts";

// Two clusters with real API servers and kube-proxies export the same services (test/README.md lists the requirements). West prefers
// east, and a pod in west connects to the first and the last service. East loses power. Then a trivial client sends the same writes
// as west's daemon, with the same concurrency. An ordinary Service of west changes its endpoint before and during both.
// The first failover shows which services are the first and the last, so only the later ones report lost connections.
// Options: `--services 500`, and `--runs 3` for the number of failovers of each.

const CHANGES_AT_REST = 20;
/** The clients have moved once they lose no connection for this time, which is above their timeout and kube-proxy's interval. */
const MOVED_MS = 4_000;
/** It assumes that each program gets an equal share of the CPU: see bench/README.md. */
const MAX_TIME_RATIO = 1.3;

/** The start times of the lost connections to one service: wall clock, ms. */
interface Losses {
  readonly counted: readonly number[];
  /** Those that an old entry of connection tracking explains. */
  readonly excused: readonly number[];
}

/** Times are wall clock, ms. */
interface Failover {
  readonly startedMs: number;
  /** The names of the EndpointSlices, in the order of their writes. */
  readonly written: readonly string[];
  readonly firstWriteMs: number;
  readonly lastWriteMs: number;
  /** For the first and the last service. */
  readonly losses: readonly Losses[];
  /** Those that began between the first write and the last. */
  readonly changes: readonly Change[];
}

interface Bench {
  readonly imports: ManyImports;
  readonly ordinary: OrdinaryService;
  /** For each target and source port whose last connection was lost: when that began. */
  readonly lostPorts: Map<string, number>;
}

/** The programs of the cluster also stop, so that they leave the cores to the other one. */
async function powerOff({ facts, daemon, apiServer }: TestCluster): Promise<AsyncDisposable> {
  const parts = new AsyncDisposableStack();
  parts.use(await unplug(facts.nodes));
  for (const program of [daemon, apiServer]) parts.use(program.paused());
  return parts;
}

/**
 * A lost connection leaves an entry in the connection tracking for two minutes, which sends a later one with the same source port
 * to the lost cluster too. No write changes that, so such a connection is reported separately. A response shows that the entry is gone.
 */
function findLosses(requests: readonly Request[], lostPorts: Map<string, number>): Losses {
  const counted: number[] = [];
  const excused: number[] = [];
  for (const { atMs, target, pod, sourcePort } of requests.toSorted((a, b) => a.atMs - b.atMs)) {
    const port = `${target} ${sourcePort}`;
    const lostMs = lostPorts.get(port);
    lostPorts.delete(port);
    if (pod !== undefined) continue;
    (lostMs !== undefined && atMs - lostMs <= SYN_SENT_MS ? excused : counted).push(atMs);
    lostPorts.set(port, atMs);
  }
  return { counted, excused };
}

/** Until the clients have moved, it sends no request that would slow the API server. */
async function measure(
  { imports, ordinary, lostPorts }: Bench,
  start: () => Promise<unknown>,
): Promise<Failover> {
  using clients = await imports.startClients();
  await waitFor("the clients to start", async () => clients.since(0)[0], WAIT);
  const startedMs = Date.now();
  const haveMoved = async () => {
    const recent = clients.since(Date.now() - MOVED_MS);
    const isAnswered = recent.every(({ pod }) => pod !== undefined && isOf(imports.west, pod));
    return (recent.length > 0 && isAnswered) || undefined;
  };
  const moving = Promise.all([start(), waitFor("the clients to move", haveMoved, WAIT)]);
  const changes = await ordinary.changeDuring(moving);
  const losses = clients.targets.map((name) =>
    findLosses(
      clients.since(0).filter(({ target }) => target === name),
      lostPorts,
    ),
  );
  await imports.untilServedBy(imports.west);
  const writes = imports
    .listWrites(startedMs)
    .filter(({ objectRef }) => objectRef!.resource === "endpointslices");
  const firstWriteMs = Math.min(...writes.map((each) => Date.parse(each.requestReceivedTimestamp)));
  const lastWriteMs = Math.max(...writes.map((each) => Date.parse(each.stageTimestamp)));
  return {
    startedMs,
    written: writes.map(({ objectRef }) => objectRef!.name!),
    firstWriteMs,
    lastWriteMs,
    losses,
    changes: changes.filter(({ atMs }) => atMs >= firstWriteMs && atMs <= lastWriteMs),
  };
}

/** East stays without power until `off` is disposed of. */
async function measureDaemon(bench: Bench, off: AsyncDisposableStack, isFirst: boolean): Promise<Failover> {
  const { imports } = bench;
  await imports.untilServedBy(imports.east);
  const failover = await measure(bench, async () => off.use(await powerOff(imports.east)));
  await imports.followOrderOf(failover.written);
  printWrites("daemon", failover);
  if (!isFirst) printLosses(failover);
  console.log(
    `    the first write came ${seconds(failover.firstWriteMs - failover.startedMs)} after the failure`,
  );
  return failover;
}

function printWrites(who: string, { written, firstWriteMs, lastWriteMs }: Failover): void {
  console.log(`  ${who}: ${written.length} writes in ${seconds(lastWriteMs - firstWriteMs)}`);
}

function printLosses({ firstWriteMs, losses }: Failover): void {
  const [first, last] = losses.map(({ counted }) => seconds((counted.at(-1) ?? Number.NaN) - firstWriteMs));
  console.log(
    `    last lost connection, after the first write: ${first} for the first service, ${last} for the last`,
  );
  const excused = losses.flatMap((each) => each.excused);
  const when = excused.length === 0 ? "" : `, the last after ${seconds(Math.max(...excused) - firstWriteMs)}`;
  console.log(`    also lost, to old entries of connection tracking: ${excused.length}${when}`);
}

function printDelays(when: string, changes: readonly Change[]): void {
  const delays = changes.map(({ delayMs }) => delayMs);
  const [median, slowest] = [0.5, 1].map((share) => seconds(percentile(delays, share)));
  const text = `median ${median}, slowest ${slowest}, of ${delays.length} changes`;
  console.log(`  ${when}: ${delays.length > 0 ? text : "no change began in that time"}`);
}

function medianWriteMs(failovers: readonly Failover[]): number {
  const times = failovers.map(({ firstWriteMs, lastWriteMs }) => lastWriteMs - firstWriteMs);
  return percentile(times, 0.5);
}

const { values } = parseArgs({
  options: { services: { type: "string", default: "500" }, runs: { type: "string", default: "3" } },
});
const names = serviceNames(values.services);
// More failures in a row would give east a long hold.
const runCount = integer("--runs", values.runs, 2, 5);

await using pair = await ClusterPair.start({ withDaemons: true });
const scene = await Scene.open(pair.both);
const imports = new ManyImports(scene, names);
const [, ownPods] = await Promise.all(pair.both.map((cluster) => scene.deploy(cluster, { replicas: 2 })));
using ordinary = await OrdinaryService.create(scene, imports.west, ownPods!);
await imports.createServices();
const withoutImports = await ordinary.changeTimes(CHANGES_AT_REST);
await imports.export();
await imports.untilServedBy(imports.east);
const withImports = await ordinary.changeTimes(CHANGES_AT_REST);
const slicesAtRest = await imports.listSlices();
const bench = { imports, ordinary, lostPorts: new Map<string, number>() };

const ofDaemon: Failover[] = [];
while (ofDaemon.length < runCount - 1) {
  await using off = new AsyncDisposableStack();
  ofDaemon.push(await measureDaemon(bench, off, ofDaemon.length === 0));
}
await using staysOff = new AsyncDisposableStack();
ofDaemon.push(await measureDaemon(bench, staysOff, false));

using _paused = imports.west.daemon.paused();
const moved = new Map((await imports.listSlices()).map((slice) => [slice.metadata.name, slice]));
const written = ofDaemon.at(-1)!.written.map((name) => moved.get(name)!);
const ofFloor: Failover[] = [];
while (ofFloor.length < runCount) {
  const replay = await prepareReplay(imports, slicesAtRest, written);
  await imports.untilQuiet();
  const failover = await measure(bench, replay);
  printWrites("trivial client", failover);
  printLosses(failover);
  ofFloor.push(failover);
}

const changesDuring = (failovers: readonly Failover[]) => failovers.flatMap(({ changes }) => changes);
console.log("A new endpoint of an ordinary Service is in use after");
printDelays(`beside ${names.length} other Services`, withoutImports);
printDelays(`with ${names.length} imports as well`, withImports);
printDelays("during the failover", changesDuring(ofDaemon));
printDelays("during the writes of the trivial client", changesDuring(ofFloor));
checkFigure("first write to last, median", medianWriteMs(ofDaemon) / medianWriteMs(ofFloor), " × floor", {
  atMost: MAX_TIME_RATIO,
});
