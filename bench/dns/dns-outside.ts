import { setTimeout as sleep } from "node:timers/promises";
import { startClusters } from "../../test/cluster/harness/clusters.ts";
import { Run, removeLeftovers } from "../../test/cluster/harness/runs.ts";
import { type Outcome, OutsideScene, TTL_MS } from "../../test/cluster/outside/outside-scene.ts";
import { findPrograms } from "../../test/cluster/programs/programs.ts";
import { requireMachine } from "../../test/cluster/programs/requirements.ts";
import { TestCluster } from "../../test/cluster/support/test-cluster.ts";

// Measures how long a client outside the clusters gets the address of a cluster that is drained, or cut off together with its
// name server. The clusters are real (test/README.md lists the requirements), BIND has the parent zone, and Unbound resolves.
// `npm run bench -- dns-outside 5 3` cuts the cluster off five times, with three clusters. Two clusters detect a failure later.

const [ROUNDS = 2, CLUSTERS = 2] = process.argv.slice(2).map(Number);

function report(what: string, { attempts, lastOldAnswerMs }: Outcome, detectedMs?: number): void {
  const seconds = (ms: number) => `${(ms / 1_000).toFixed(1)} s`;
  const failed = attempts.filter(({ errors }) => errors.length > 0).length;
  const parts = [
    ...(detectedMs === undefined ? [] : [`detected after ${seconds(detectedMs)}`]),
    `last answer with its address after ${seconds(lastOldAnswerMs)}`,
    `slowest lookup ${Math.max(...attempts.map(({ slowestMs }) => slowestMs))} ms`,
    `of ${attempts.length} attempts, ${failed} had a failed lookup and ${attempts.filter(({ isConnected }) => !isConnected).length} no connection`,
  ];
  console.log(`${what}: ${parts.join("; ")}`);
  if (failed > 0) process.exitCode = 1;
}

async function measure(clusters: readonly TestCluster[]): Promise<void> {
  await using world = await OutsideScene.open(clusters);
  console.log(`${CLUSTERS} clusters, TTL ${TTL_MS / 1_000} s`);
  // The pauses spread the failures over the time for which the resolver keeps an answer.
  const pause = () => sleep(Math.random() * TTL_MS);
  await world.untilNormal();
  await pause();
  report("drain", await world.drain());
  for (let round = 0; round < ROUNDS; round += 1) {
    await world.untilNormal();
    await pause();
    const outcome = await world.cutOff();
    report("cut off", outcome, outcome.detectedMs);
  }
}

requireMachine();
const stop = new AbortController();
const programs = await findPrograms({ folder: undefined, kubernetes: undefined }, console.log, stop.signal);
await removeLeftovers();
const options = {
  clusterCount: CLUSTERS,
  families: ["IPv4"],
  reverse: false,
  withDaemons: true,
  isBare: false,
  isReplicated: false,
} as const;
await using harness = new Run();
const { facts } = await startClusters(
  harness,
  options,
  programs,
  (text) => stop.abort(new Error(text)),
  stop.signal,
);
using opened = new DisposableStack();
await measure(facts.clusters.map((each) => opened.use(new TestCluster(each, facts.kubectl))));
