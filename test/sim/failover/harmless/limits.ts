import type { Clock } from "../../../../src/runtime/clock.ts";
import { listReady, type Pod, type Workload, type Workloads } from "./workloads.ts";

/** A local pod counts as having responded after this time. */
const RESPONDED_MS = 2_000;
/** The daemon has tried the pods of a node again, and its hold has ended. */
const RETURN_MS = 30_000;

/**
 * The limit that the manual states: a new NetworkPolicy for some running pods of a service moves traffic, if they are the only checked
 * pods on their node. For the daemon, that looks exactly like a node whose pod network has failed.
 */
export class StatedLimits {
  readonly #clock: Clock;
  readonly #workloads: Workloads;
  /** When each node last looked as if it had failed. */
  readonly #lookedFailedMs = new Map<number, number>();

  constructor(clock: Clock, workloads: Workloads) {
    this.#clock = clock;
    this.#workloads = workloads;
  }

  /** Must be called after each change. */
  update(): void {
    const pods = this.#workloads.all
      .filter(({ hasHostNetwork }) => !hasHostNetwork)
      .flatMap((workload) => listReady(workload).map((pod) => ({ workload, pod })));
    for (const [node, onNode] of Map.groupBy(pods, ({ pod }) => pod.node)) {
      if (!onNode.every(({ pod }) => this.#workloads.isBlocked(pod))) continue;
      if (this.#isExcused(node) || onNode.some(({ workload, pod }) => this.#isSingledOut(workload, pod)))
        this.#lookedFailedMs.set(node, this.#clock.now());
    }
  }

  mayLoseTraffic({ hasHostNetwork }: Workload, { node }: Pod): boolean {
    return !hasHostNetwork && this.#isExcused(node);
  }

  /** The nodes whose pods may lose their traffic. */
  get nodes(): readonly number[] {
    return [...this.#lookedFailedMs.keys()].filter((node) => this.#isExcused(node));
  }

  #isExcused(node: number): boolean {
    return this.#clock.now() < (this.#lookedFailedMs.get(node) ?? -Infinity) + RETURN_MS;
  }

  /** Whether a policy has blocked a pod that had responded, and has left out another pod of its service that had responded too. */
  #isSingledOut(workload: Workload, { readyMs, blockedMs }: Pod): boolean {
    const isWitness = (pod: Pod) => pod.blockedMs === Infinity && pod.readyMs + RESPONDED_MS <= blockedMs;
    return readyMs + RESPONDED_MS <= blockedMs && listReady(workload).some(isWitness);
  }
}
