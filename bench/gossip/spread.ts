import { parseArgs } from "node:util";
import { isMainThread, Worker } from "node:worker_threads";
import type { Random } from "../../src/runtime/random.ts";
import { PROTOCOL_MODELS, type Spreading, spreadOnce } from "../../test/sim/other-protocols.ts";
import { Simulation } from "../../test/sim/simulation.ts";
import { Geography } from "../../test/sim/world/cities.ts";
import { between, pick, seededRandom } from "../../test/sim/world/random.ts";
import { percentile } from "../support/demo.ts";

// Measures how long a changed service takes to reach all clusters, which are in 20 cities around the world. The daemon's own
// core and codec run in virtual time, and are compared with small models of other gossip protocols on the same network.
// `--clusters 1000 --runs 20` measures a large clusterset, which takes 4 GiB, and 15 minutes on one core.

interface Target {
  readonly p99Ms: number;
  readonly copies: number;
}

/** Targets for up to `upTo` clusters: `lossless` without packet loss, `lossy` with 10 % packet loss. */
const TARGETS: readonly { readonly upTo: number; readonly lossless: Target; readonly lossy: Target }[] = [
  { upTo: 64, lossless: { p99Ms: 300, copies: 1.05 }, lossy: { p99Ms: 1_500, copies: 2 } },
  { upTo: 1_000, lossless: { p99Ms: 600, copies: 5 }, lossy: { p99Ms: 1_500, copies: 5 } },
];
const STEP_MS = 2;
const GIVE_UP_MS = 60_000;
const STARTED_MS = 10_000;
/** Heap limits for 1,000 clusters. Each cluster stores the logs of all clusters, which are a million logs in total. */
const HEAP = { maxOldGenerationSizeMb: 6_000, maxYoungGenerationSizeMb: 128 };

const { values } = parseArgs({
  options: {
    clusters: { type: "string", default: "10,50" },
    runs: { type: "string", default: "200" },
    loss: { type: "string", default: "0.1" },
  },
});
const runs = Number(values.runs);
/** Ratio of lost packets in the second measurement. */
const lossy = Number(values.loss);

/** A simulation of Causeway without faults. */
class Ours {
  readonly #simulation: Simulation;
  readonly #random: Random;

  constructor(geography: Geography, seed: string) {
    const indexOf = (name: string): number => Number(name.slice(1));
    this.#random = seededRandom(`${seed} changes`);
    this.#simulation = new Simulation({
      seed,
      clusterCount: geography.count,
      faults: [],
      faultPhaseMs: 1,
      changesPerSecond: 0,
      services: [],
      isSettled: true,
      seedsOf: () => [],
      latencyOf: (from, to) => geography.latencyMs(indexOf(from), indexOf(to)),
      regionOf: (name) => `city-${geography.cityOf(indexOf(name))}`,
      path: { jitterMs: 1 },
    });
    this.#simulation.begin();
    this.#simulation.advance(STARTED_MS);
    // Check only a mesh. In an overlay, records spread at once, but it takes minutes until each cluster has a sign of life from
    // all others.
    if (this.#simulation.isMesh) this.#simulation.assertAgreement();
  }

  lose(ratio: number): void {
    this.#simulation.network.lose(ratio);
    this.#simulation.advance(STARTED_MS);
  }

  spreadOnce(): Spreading {
    const simulation = this.#simulation;
    simulation.advance(between(this.#random, 500, 1_500));
    const origin = pick(this.#random, simulation.clusters);
    const before = this.#deltas();
    const fromMs = simulation.timeline.nowMs;
    simulation.change(origin, "shop/cart");
    simulation.advance(STEP_MS);
    const head = origin.store!.logOf(origin.cluster)!.head.head;
    let left = simulation.clusters;
    while (left.length > 0 && simulation.timeline.nowMs < fromMs + GIVE_UP_MS) {
      simulation.advance(STEP_MS);
      left = left.filter(
        ({ store }) => (store!.logOf(origin.cluster)?.head.head.mark.seq ?? 0n) < head.mark.seq,
      );
    }
    const allMs = simulation.timeline.nowMs - fromMs;
    simulation.advance(500);
    return { allMs, copiesPerNode: (this.#deltas() - before) / (simulation.clusters.length - 1) };
  }

  #deltas(): number {
    return this.#simulation.clusters.reduce((sum, { core }) => {
      const got = core!.counters.frames.find(
        ({ direction, kind }) => direction === "received" && kind === "delta",
      );
      return sum + (got?.value ?? 0);
    }, 0);
  }
}

function row(name: string, spreadings: readonly Spreading[], target?: Target): boolean {
  const times = spreadings.map(({ allMs }) => allMs);
  const copies = spreadings.reduce((sum, { copiesPerNode }) => sum + copiesPerNode, 0) / spreadings.length;
  const [p50, p99] = [percentile(times, 0.5), percentile(times, 0.99)];
  const wanted = target === undefined ? "" : `   (target ${target.p99Ms} ms, ${target.copies} copies)`;
  const columns = [p50, p99].map((ms) => ms.toFixed(0).padStart(9)).join("");
  console.log(`  ${name.padEnd(18)}${columns}${copies.toFixed(2).padStart(9)}${wanted}`);
  return target === undefined || (p99 <= target.p99Ms && copies <= target.copies);
}

function main(): boolean {
  let isReached = true;
  for (const count of values.clusters.split(",").map(Number)) {
    const geography = new Geography(seededRandom(`${count} cities`), count);
    const target = TARGETS.find(({ upTo }) => count <= upTo)!;
    const ours = new Ours(geography, `spread ${count}`);
    for (const lossRatio of [0, lossy]) {
      console.log(
        `${count} clusters, ${100 * lossRatio} % loss, ${runs} changes: p50 and p99 ms until all clusters have a change, and copies per cluster`,
      );
      if (lossRatio > 0) ours.lose(lossRatio);
      const spreadings = Array.from({ length: runs }, () => ours.spreadOnce());
      isReached = row("Causeway", spreadings, lossRatio === 0 ? target.lossless : target.lossy) && isReached;
      for (const model of PROTOCOL_MODELS) {
        const random = seededRandom(`${model.name} ${count} ${lossRatio}`);
        row(
          model.name,
          Array.from({ length: runs }, () => spreadOnce(model, geography, random, lossRatio)),
        );
      }
    }
  }
  return isReached;
}

if (isMainThread) {
  const worker = new Worker(new URL(import.meta.url), { argv: process.argv.slice(2), resourceLimits: HEAP });
  worker.on("exit", (code) => {
    process.exitCode = code;
  });
} else {
  process.exitCode = main() ? 0 : 1;
}
