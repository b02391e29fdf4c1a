import assert from "node:assert/strict";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { fields, isSameJson } from "../../../../src/text/json.ts";
import { CART, EAST, WEST } from "../../../resolve/builders.ts";
import { between, pick, seededRandom } from "../../world/random.ts";
import { listClients } from "../judge/clients.ts";
import { SECOND_MS } from "../scene.ts";
import { ADMIN_PORT, DayScene, HTTP_PORT } from "./day-scene.ts";
import type { DaySite } from "./day-site.ts";
import { Deployment, type Strategy } from "./deployment.ts";

export const QUIET_STEPS = 4;
/** Seconds from the end of one change to the start of the next. */
const PAUSES = [75, 75, 90, 150];
const MAX_PODS = 20;
/** A pod without a readiness probe listens at most this long after it is ready. */
const MAX_LISTEN_SECONDS = 8;
/** From then until its hold has ended, and traffic has returned. */
const RETURN_SECONDS = 10;

/** A rollout that keeps at least 75 % of the pods ready. */
export function randomStrategy(random: Random, replicas: number): Strategy {
  const maxUnavailable = pick(random, [0, Math.floor(replicas / 4)]);
  const surges = [1, Math.ceil(replicas / 4), Math.ceil(replicas / 2), replicas];
  return {
    maxUnavailable,
    maxSurge: pick(random, maxUnavailable > 0 ? [0, ...surges] : surges),
    minReadySeconds: pick(random, [0, 0, 30, between(random, 1, 30)]),
    maxStartSeconds: pick(random, [2, 10, 60]),
  };
}

/** Chooses the next change of a Deployment. @returns its description */
export function changeRandomly(deployment: Deployment, random: Random, mayScale = true): string {
  if (mayScale && random() < 0.5) deployment.replicas = pick(random, [1, 2, 4, between(random, 1, MAX_PODS)]);
  else deployment.rollOut();
  deployment.strategy = randomStrategy(random, deployment.replicas);
  return `${deployment.replicas} pods, ${JSON.stringify(deployment.strategy)}`;
}

/**
 * A day without any failure: only rollouts and scaling. So no traffic may leave the first tier, and nothing may warn. On some days, pods
 * have two ports, and are ready before they listen. They may be left out for that, but this must have no later effect.
 */
export class QuietWorld implements AsyncDisposable {
  readonly #random: Random;
  readonly #scene: DayScene;
  readonly #preferred: DaySite;
  readonly #deployments = new Map<DaySite, Deployment>();
  /** Chooses the delays of pods that listen late. Undefined if no pod does. */
  readonly #delays: Random | undefined;
  /** When each pod that has become ready listens at each port. */
  readonly #listensAtMs = new Map<string, ReadonlyMap<number, number>>();
  readonly #mostReplicas = new Map<DaySite, number>();
  #startingUntilMs = 0;

  constructor(seed: string) {
    const random = seededRandom(seed);
    const first = pick(random, [EAST, WEST]);
    const tiers = [{ kind: "clusters", clusters: [first] }] as const;
    const rules = { ...DEFAULT_RULES, tiers, returnMs: pick(random, [DEFAULT_RULES.returnMs, 120_000, 0]) };
    this.#random = random;
    const delays = seededRandom(`${seed} delays`);
    this.#delays = delays() < 0.4 ? delays : undefined;
    const ports = this.#delays ? [HTTP_PORT, ADMIN_PORT] : [HTTP_PORT];
    this.#scene = new DayScene(seededRandom(`${seed} daemon`), rules, random() < 0.65, ports);
    this.#scene.isStarting = ({ host, port }) =>
      this.#scene.clock.now() < (this.#listensAtMs.get(host)?.get(port) ?? 0);
    this.#preferred = first === EAST ? this.#scene.east : this.#scene.west;
    for (const site of this.#scene.sites) {
      const replicas = site === this.#preferred ? between(random, 1, MAX_PODS) : MAX_PODS;
      const deployment = new Deployment(replicas, random, () => site.newAddress());
      this.#deployments.set(site, deployment);
      site.replace(deployment.listed);
    }
    this.#scene.note(
      JSON.stringify({
        first,
        size: this.#preferred.pods.size,
        returnMs: rules.returnMs,
        ports: ports.length,
      }),
    );
  }

  get steps(): readonly string[] {
    return this.#scene.steps;
  }

  async begin(): Promise<void> {
    await this.#scene.begin();
    await this.#scene.run(PAUSES[0]!);
  }

  async step(): Promise<void> {
    const [scene, random] = [this.#scene, this.#random];
    const site = random() < 0.85 ? this.#preferred : pick(random, scene.sites);
    const deployment = this.#deployments.get(site)!;
    const { replicas } = deployment;
    scene.note(`${site.id} changes to ${changeRandomly(deployment, random, site === this.#preferred)}`);
    const [startMs, writesBefore] = [scene.clock.now(), this.#countWrites(site)];
    while (!deployment.isComplete) {
      deployment.tick();
      this.#delayListening(site, deployment);
      if (site.replace(deployment.listed)) await this.#runAndJudge(1);
      else await scene.run(1);
    }
    const seconds = (scene.clock.now() - startMs) / SECOND_MS;
    const minutes = Math.floor(seconds / 60);
    // Each group of pods that listens late can leave the tier too few working pods. The start and end of that shortage are stored.
    const shortages = this.#delays ? Math.ceil(seconds / MAX_LISTEN_SECONDS) : 0;
    for (let left = pick(random, PAUSES); left > 0; left -= 15) await this.#runAndJudge(15);
    await scene.judge();
    const { size } = scene.east.daemon!.table.get(CART)!.clusters.find(({ cluster }) => cluster === site.id)!;
    this.#mostReplicas.set(site, Math.max(this.#mostReplicas.get(site) ?? replicas, deployment.replicas));
    assert.ok(
      (size?.counted ?? 0) <= this.#mostReplicas.get(site)!,
      `surge pods are expected: ${JSON.stringify(size)}`,
    );
    await scene.judgeHistory();
    const writes = this.#countWrites(site) - writesBefore;
    if (deployment.replicas === replicas)
      assert.ok(
        writes <= 2 + 2 * minutes + 2 * shortages,
        `a rollout of ${minutes} minutes caused ${writes} writes of status.recovery`,
      );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }

  /** Chooses when the pods that have just become ready listen. */
  #delayListening(site: DaySite, deployment: Deployment): void {
    const delays = this.#delays;
    if (delays === undefined) return;
    const nowMs = this.#scene.clock.now();
    for (const [address, state] of deployment.listed) {
      if (state !== "ready" || site.pods.get(address) === "ready") continue;
      const times = [HTTP_PORT, ADMIN_PORT].map(
        ({ targetPort }) => [targetPort, nowMs + between(delays, 0, MAX_LISTEN_SECONDS) * SECOND_MS] as const,
      );
      this.#listensAtMs.set(address, new Map(times));
      this.#startingUntilMs = nowMs + (MAX_LISTEN_SECONDS + RETURN_SECONDS) * SECOND_MS;
    }
  }

  async #runAndJudge(seconds: number): Promise<void> {
    const scene = this.#scene;
    await scene.run(seconds);
    if (scene.clock.now() < this.#startingUntilMs) return;
    const { truth, outputs } = await scene.observe();
    for (const { kind, detail, destinations, attached } of listClients(truth, outputs)) {
      // Kubernetes lists the own pods of an attached Service, whatever the policy prefers.
      const allowed = attached?.hasOwnPods ? [this.#preferred, scene.east] : [this.#preferred];
      const left = destinations.filter(
        ({ address }) => !allowed.some(({ prefix }) => address.startsWith(prefix)),
      );
      const pods = [...this.#preferred.pods.values()].map((state) => state[0]).join("");
      assert.deepEqual(left, [], `no traffic leaves its tier: ${kind} (${detail}), pods ${pods}`);
    }
    // The warning about those own pods is true all day.
    const warnings = outputs.problems.filter(
      ({ severity, code }) => severity !== "info" && code !== "OwnPodsStay",
    );
    assert.deepEqual(warnings, [], "nothing warns");
  }

  /** How often the daemon of east has changed `status.recovery` of a member. */
  #countWrites({ id }: DaySite): number {
    const values = this.#scene.east.cluster.api.writes
      .filter(({ name, subresource }) => name === id && subresource === "status")
      .map(({ body }) => fields(body.status).recovery);
    return values.filter((value, at) => !isSameJson(value, values[at - 1])).length;
  }
}
