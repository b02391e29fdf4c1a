import type { Problem } from "../../../../src/problems/problem.ts";
import type { Clock } from "../../../../src/runtime/clock.ts";
import type { Replicas } from "./replicas.ts";
import { listReady, type Pod, type Workload, type Workloads } from "./workloads.ts";

/** The daemon has tried the pods again, and their hold has ended. */
const RETURN_MS = 30_000;

/**
 * The limit that the manual states: a port that only the elected pod opens counts as failed while the daemon sees only the other pods, and
 * just after an election.
 */
export class StatedLimits {
  readonly #clock: Clock;
  readonly #workloads: Workloads;
  readonly #replicas: Replicas;
  readonly #elected = new Map<Workload, Pod>();
  /** When the elected port of each workload last looked closed. */
  readonly #lookedClosedMs = new Map<Workload, number>();

  constructor(clock: Clock, workloads: Workloads, replicas: Replicas) {
    this.#replicas = replicas;
    this.#clock = clock;
    this.#workloads = workloads;
  }

  /** Must be called after each change. */
  update(): void {
    this.#replicas.update();
    for (const workload of this.#workloads.all) if (workload.hasElection) this.#updateElection(workload);
  }

  mayBeCritical({ object }: Problem): boolean {
    return [...this.#lookedClosedMs].some(
      ([{ service }, atMs]) => object.endsWith(service) && this.#clock.now() < atMs + RETURN_MS,
    );
  }

  #updateElection(workload: Workload): void {
    const [elected, ...others] = listReady(workload) as [Pod, ...Pod[]];
    const isNew = this.#elected.getOrInsert(workload, elected) !== elected;
    this.#elected.set(workload, elected);
    const isHidden = this.#replicas.isSingledOut(elected, others);
    if (isNew || isHidden) this.#lookedClosedMs.set(workload, this.#clock.now());
  }
}
