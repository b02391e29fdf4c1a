import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import { fields, parseJson, text } from "../../src/text/json.ts";
import { prepare, until } from "../failover/cluster-death.ts";
import { IMPORT, SLICES, SliceWatch } from "../failover/slice-watch.ts";
import { clusterOf } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { exportOne, nameOf, toggleOneEndpoint, untilImported } from "../support/many-services.ts";

// West fails while east keeps changing endpoints of other services in the same namespace. North must write the failover first.

const MOVING = 40;
const CHURNING = 300;
const WARM_UP_MS = 15_000;
const MAX_OTHER_WRITES = 40;

interface Write {
  /** Wall clock, as in the daemon's log. */
  readonly atMs: number;
  readonly resource: string;
  readonly isOfFailover: boolean;
}

async function churn(exporter: RunningCluster, rate: number, signal: AbortSignal): Promise<void> {
  const startedAt = performance.now();
  for (let change = 0; !signal.aborted; change += 1) {
    await sleep(Math.max(0, startedAt + (1_000 * change) / rate - performance.now()));
    toggleOneEndpoint(exporter, nameOf(MOVING + (change % CHURNING)));
  }
}

/** Records when each write request arrives at an API server. */
function recordWrites({ api: { faults, storage } }: RunningCluster): readonly Write[] {
  const moving = new Set(Array.from({ length: MOVING }, (_, at) => nameOf(at)));
  const slices = storage.list(SLICES).filter(({ metadata }) => moving.has(metadata.labels?.[IMPORT] ?? ""));
  const names = new Set(slices.map(({ metadata }) => metadata.name));
  const writes: Write[] = [];
  const findFor = faults.findFor.bind(faults);
  faults.findFor = (request) => {
    const { verb = "get", name = "", plural = "" } = request.target ?? {};
    if (!["get", "list", "watch"].includes(verb))
      writes.push({ atMs: Date.now(), resource: plural, isOfFailover: names.has(name) });
    return findFor(request);
  };
  return writes;
}

/** When a daemon found west unreachable. */
function readVerdictMs({ logFile }: RunningCluster): number {
  const lines = readFileSync(logFile, "utf8").split("\n");
  const entries = lines.map((line) => fields(parseJson(line)));
  const verdict = entries.findLast(({ peer, to }) => peer === "west" && to === "unreachable");
  if (verdict === undefined) throw new Error(`${logFile} does not say that west is unreachable`);
  return Date.parse(text(verdict.time));
}

/** @param rate changes per second */
export async function measureFailoverDuringChurn(demo: Demo, rate: number): Promise<void> {
  const [east, west, north] = [clusterOf(demo, "east"), clusterOf(demo, "west"), clusterOf(demo, "north")];
  for (let at = MOVING; at < MOVING + CHURNING; at += 1) exportOne(east, at, 10);
  await prepare(demo, MOVING);
  await untilImported(north, MOVING + CHURNING, performance.now());
  const ended = new AbortController();
  const churning = churn(east, rate, ended.signal);
  await sleep(WARM_UP_MS);
  using watch = new SliceWatch(north, "west");
  const writes = recordWrites(north);
  west.daemon.kill("SIGKILL");
  await until(() => watch.readyCount === 0);
  await sleep(3_000);
  ended.abort();
  await churning;

  const verdictMs = readVerdictMs(north);
  const untilLast = writes.slice(0, writes.findLastIndex(({ isOfFailover }) => isOfFailover) + 1);
  const during = untilLast.filter(({ atMs }) => atMs >= verdictMs);
  const others = during.filter(({ isOfFailover }) => !isOfFailover);
  const firstMs = untilLast.find(({ isOfFailover }) => isOfFailover)!.atMs - verdictMs;
  const lastMs = untilLast.at(-1)!.atMs - verdictMs;
  console.log(`A failover of ${MOVING} services at ${rate} changes per second`);
  console.log(`  ${during.length - others.length} writes, from ${firstMs} to ${lastMs} ms after the verdict`);
  checkFigure("other writes that began in that time", others.length, "", { atMost: MAX_OTHER_WRITES });
  for (const [resource, { length }] of Map.groupBy(others, (each) => each.resource))
    console.log(`    ${length} to ${resource}`);
}
