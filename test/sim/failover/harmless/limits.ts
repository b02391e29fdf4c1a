import type { Problem } from "../../../../src/problems/problem.ts";
import type { Clock } from "../../../../src/runtime/clock.ts";
import type { Replicas } from "./replicas.ts";
import { listReady, type Pod, type Workload, type Workloads } from "./workloads.ts";

/** A local pod counts as having responded after this time. */
const RESPONDED_MS = 2_000;
/** The daemon has tried the pods of a node again, and its hold has ended. */
const RETURN_MS = 30_000;

/**
 * The limits that the manual states. For the daemon, both look exactly like a failure:
 * - A new NetworkPolicy for some running pods of a service moves traffic, if they are the only checked pods on their node.
 * - A port that only the elected pod opens counts as failed while the daemon sees only the other pods, and just after an election.
 *
 * A pod that has never responded is tried only once a minute, so it does not count as checked in the first minute after a policy ends.
 */
export class StatedLimits {
  readonly #clock: Clock;
  readonly #workloads: Workloads;
  readonly #replicas: Replicas;
  /** When each node last looked as if it had failed. */
  readonly #lookedFailedMs = new Map<number, number>();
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
    this.#updateNodes();
    for (const workload of this.#workloads.all) if (workload.hasElection) this.#updateElection(workload);
  }

  mayLoseTraffic({ hasHostNetwork }: Workload, { node }: Pod): boolean {
    return !hasHostNetwork && this.#isExcused(node);
  }

  get isAnyNodeExcused(): boolean {
    return this.#lookedFailedMs.keys().some((node) => this.#isExcused(node));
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

  #updateNodes(): void {
    const pods = this.#workloads.all
      .filter(({ hasHostNetwork }) => !hasHostNetwork)
      .flatMap((workload) => listReady(workload).map((pod) => ({ workload, pod })));
    for (const [node, onNode] of Map.groupBy(pods, ({ pod }) => pod.node)) {
      if (!onNode.every(({ pod }) => this.#workloads.isBlocked(pod) || this.#replicas.isUntried(pod)))
        continue;
      if (this.#isExcused(node) || onNode.some(({ workload, pod }) => this.#isSingledOut(workload, pod)))
        this.#lookedFailedMs.set(node, this.#clock.now());
    }
  }

  #isExcused(node: number): boolean {
    return this.#clock.now() < (this.#lookedFailedMs.get(node) ?? -Infinity) + RETURN_MS;
  }

  /** Whether a policy has blocked a pod that had responded, and has left out another pod of its service that was ready by then. */
  #isSingledOut(workload: Workload, { readyMs, blockedMs }: Pod): boolean {
    const isWitness = (pod: Pod) => pod.blockedMs === Infinity && pod.readyMs <= blockedMs;
    return readyMs + RESPONDED_MS <= blockedMs && listReady(workload).some(isWitness);
  }
}
