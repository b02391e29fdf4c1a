import type { Random } from "../../../../src/runtime/random.ts";
import { between } from "../../world/random.ts";
import type { Pod } from "../judge/truth.ts";

export interface Strategy {
  readonly maxSurge: number;
  readonly maxUnavailable: number;
  readonly minReadySeconds: number;
  /** Each pod needs up to this long to become ready. */
  readonly maxStartSeconds: number;
}

/** All times are seconds. */
interface ModelPod {
  readonly address: string;
  readonly revision: number;
  /** Until then it is Pending, and in no EndpointSlice. */
  readonly runsAt: number;
  readonly readyAt: number;
  goneAt?: number;
}

/**
 * The pods of a Deployment with the strategy RollingUpdate, second by second. No pod ever fails.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#strategy
 */
export class Deployment {
  replicas: number;
  strategy: Strategy = { maxSurge: 1, maxUnavailable: 0, minReadySeconds: 0, maxStartSeconds: 5 };
  readonly #random: Random;
  readonly #newAddress: () => string;
  #pods: readonly ModelPod[];
  #revision = 0;
  #now = 0;

  constructor(replicas: number, random: Random, newAddress: () => string) {
    this.replicas = replicas;
    this.#random = random;
    this.#newAddress = newAddress;
    const running = { revision: 0, runsAt: 0, readyAt: Number.NEGATIVE_INFINITY };
    this.#pods = Array.from({ length: replicas }, () => ({ address: newAddress(), ...running }));
  }

  /** The pods that have an address. */
  get listed(): ReadonlyMap<string, Pod["state"]> {
    const stateOf = ({ goneAt, readyAt }: ModelPod) =>
      goneAt !== undefined ? "terminating" : readyAt <= this.#now ? "ready" : "unready";
    return new Map(
      this.#pods.filter(({ runsAt }) => runsAt <= this.#now).map((pod) => [pod.address, stateOf(pod)]),
    );
  }

  get isComplete(): boolean {
    const isDone = (pod: ModelPod) =>
      pod.revision === this.#revision && !pod.goneAt && this.#isAvailable(pod);
    return this.#pods.length === this.replicas && this.#pods.every(isDone);
  }

  rollOut(): void {
    this.#revision += 1;
  }

  tick(): void {
    const { maxSurge, maxUnavailable, maxStartSeconds } = this.strategy;
    this.#now += 1;
    this.#pods = this.#pods.filter(({ goneAt }) => goneAt === undefined || goneAt > this.#now);
    const active = this.#pods.filter(({ goneAt }) => goneAt === undefined);
    const current = active.filter(({ revision }) => revision === this.#revision);
    const spare = active.filter((pod) => this.#isAvailable(pod)).length - (this.replicas - maxUnavailable);
    const old = active.filter((pod) => !current.includes(pod)).slice(0, Math.max(0, spare));
    const deleted = [...old, ...current.slice(this.replicas)];
    for (const pod of deleted) pod.goneAt = this.#now + between(this.#random, 1, 10);
    const room = this.replicas + maxSurge - (active.length - deleted.length);
    const added = Array.from({ length: Math.min(room, this.replicas - current.length) }, (): ModelPod => {
      const runsAt = this.#now + between(this.#random, 0, 2);
      const readyAt = runsAt + between(this.#random, 1, maxStartSeconds);
      return { address: this.#newAddress(), revision: this.#revision, runsAt, readyAt };
    });
    this.#pods = [...this.#pods, ...added];
  }

  #isAvailable({ readyAt }: ModelPod): boolean {
    return readyAt + this.strategy.minReadySeconds <= this.#now;
  }
}
