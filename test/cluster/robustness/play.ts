import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "../../sim/world/random.ts";
import { waitFor } from "../wait.ts";
import { FAULTS } from "./faults.ts";
import { findListStorm, findUnrest, fullLists, type Period, REST } from "./judge/bounds.ts";
import { DEADLINE_MS, Judge, type Violation } from "./judge/judge.ts";
import { Observer } from "./judge/observer.ts";
import { type Fault, formatFault, type Plan, traitsOf } from "./plan.ts";
import { type Cluster, leaderOf } from "./rig/cluster.ts";
import { PATIENCE } from "./rig/patience.ts";
import type { Workload } from "./workload.ts";

const SAMPLE_MS = 2_000;
/** Time after the healing by which the writes must have ended. An unused derived Service is deleted a minute after its import. */
const REST_WITHIN_MS = DEADLINE_MS + 60_000 + REST.ms;

export interface Outcome {
  readonly violations: readonly Violation[];
  /** One line with what was measured. */
  readonly figures: string;
}

/** Adds a line to `plan.log`, with the time in the format of the daemons' logs. */
export function note(text: string): void {
  process.stdout.write(`${new Date().toISOString()} ${text}\n`);
}

/** Plays a plan on running clusters. */
export class Player {
  readonly #clusters: readonly Cluster[];
  readonly #workload: Workload;
  readonly #newMain: string;
  readonly #judge = new Judge(Date.now, ({ rule, message }) => note(`VIOLATION ${rule}: ${message}`));
  readonly #observer: Observer;
  readonly #played: (Period & { readonly cluster: Cluster })[] = [];

  /** @param newMain the file that starts the daemon after an upgrade */
  constructor(clusters: readonly Cluster[], workload: Workload, newMain: string) {
    this.#clusters = clusters;
    this.#workload = workload;
    this.#newMain = newMain;
    this.#observer = new Observer(clusters, workload.services, this.#judge);
  }

  async play({ seed, faults }: Plan): Promise<Outcome> {
    await this.#setUp();
    const startMs = Date.now();
    const healed = new AbortController();
    await Promise.all([
      Promise.all(faults.map((fault) => this.#playFault(fault, seed))).then(() => healed.abort()),
      this.#workload.keepChanging(seed, healed.signal),
      this.#keepSampling(healed.signal),
    ]);
    note("all faults have ended");
    const healingMs = await this.#untilAtRest();
    await this.#observer.countOpenFiles("at rest");
    note(`warnings at the end: ${JSON.stringify(await this.#observer.readWarnings())}`);
    const listCounts = this.#clusters.map((cluster) => this.#judgeLists(cluster, startMs));
    const figures = [
      `wrong for ${inSeconds(healingMs)} after the healing`,
      `objects wrong for up to ${inSeconds(this.#judge.longestWrongMs)}`,
      `no leader for up to ${inSeconds(Math.max(...this.#clusters.map(({ mirror }) => mirror.longestLeaseGapMs)))}`,
      `${listCounts.join(" + ")} full lists`,
      `up to ${this.#observer.mostOpenFiles} open files`,
    ];
    return { violations: [...this.#judge.violations.values()], figures: figures.join(", ") };
  }

  async #setUp(): Promise<void> {
    await this.#workload.populate();
    const isHealthy = async (): Promise<true> => {
      if (!(await this.#observer.sample())) throw new Error(this.#judge.differences.join("\n"));
      // A warning that is always there would count as the report of any fault.
      const warnings = (await this.#observer.readWarnings()).flatMap((each) => each.warnings);
      if (warnings.length > 0) throw new Error(`warnings: ${JSON.stringify(warnings)}`);
      return true;
    };
    await waitFor("healthy clusters", isHealthy, PATIENCE);
    // The health check must have reached each pod once. Until then, only gossip keeps traffic in a cluster.
    await sleep(3 * SAMPLE_MS);
    await waitFor("healthy clusters", isHealthy, PATIENCE);
    this.#judge.start();
    await this.#observer.sample();
    for (const { mirror } of this.#clusters) mirror.longestLeaseGapMs = 0;
  }

  async #playFault(planned: Fault, seed: number): Promise<void> {
    await sleep(planned.atSeconds * 1_000);
    const startMs = Date.now();
    const cluster = this.#clusters.find(({ plan }) => plan.id === planned.cluster)!;
    const leader = leaderOf(cluster);
    const follower = cluster.replicas.find((each) => each !== leader)!;
    const [replica, otherReplica] = planned.role === "leader" ? [leader, follower] : [follower, leader];
    const { cuts } = traitsOf(planned.kind);
    const cut = this.#clusters.filter(
      (each) => cuts === "all clusters" || (cuts === "its cluster" && each === cluster),
    );
    const text = `${formatFault(planned)} (${replica.name})`;
    note(`begin: ${text}`);
    using fault = this.#judge.beginFault(cut.map(({ plan }) => plan.id));
    const healing = new AsyncDisposableStack();
    const staged = FAULTS[planned.kind]({
      cluster,
      otherClusters: this.#clusters.filter((each) => each !== cluster),
      replica,
      otherReplica,
      workload: this.#workload,
      random: seededRandom(`${seed} ${formatFault(planned)}`),
      fault,
      healing,
      newMain: this.#newMain,
    });
    await Promise.all([staged, sleep(planned.seconds * 1_000)]);
    await healing.disposeAsync();
    note(`end: ${text}`);
    this.#played.push({ cluster, startMs, endMs: Date.now() });
  }

  async #keepSampling(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) await Promise.all([this.#observer.sample(), sleep(SAMPLE_MS)]);
  }

  /** Waits until everything has been right, and without writes, for a while. @returns the time until it was last wrong */
  async #untilAtRest(): Promise<number> {
    const healedMs = Date.now();
    let wrongMs = healedMs;
    let unrest: readonly string[] = [];
    while (Date.now() - healedMs < REST_WITHIN_MS) {
      await sleep(SAMPLE_MS);
      if (!(await this.#observer.sample())) {
        wrongMs = Date.now();
        const [difference = "an API server does not respond", ...others] = this.#judge.differences;
        note(`still wrong: ${difference}, and ${others.length} more`);
        if (wrongMs - healedMs <= DEADLINE_MS) continue;
        this.#judge.report("stale", "the end", `after the healing: ${difference}`);
        break;
      }
      if (Date.now() - wrongMs < REST.ms) continue;
      unrest = this.#clusters.flatMap(({ plan, controlPlane }) => {
        const message = findUnrest(controlPlane.requests(), Date.now());
        return message === undefined ? [] : [`${plan.id}: ${message}`];
      });
      if (unrest.length === 0) break;
    }
    for (const message of unrest) this.#judge.report("writes at rest", message, message);
    return wrongMs - healedMs;
  }

  /** @returns the number of full lists */
  #judgeLists(cluster: Cluster, sinceMs: number): number {
    const lists = fullLists(cluster.controlPlane.requests(), sinceMs);
    const storm = findListStorm(
      lists,
      this.#played.filter((fault) => fault.cluster === cluster),
    );
    if (storm !== undefined)
      this.#judge.report("full lists", cluster.plan.id, `${cluster.plan.id}: ${storm}`);
    return lists.length;
  }
}

function inSeconds(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}
