import assert from "node:assert/strict";
import { DEFAULT_RULES, type FailoverRules } from "../../../../src/model/failover.ts";
import { DRAIN_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { CART, EAST, HTTP, WEST } from "../../../resolve/builders.ts";
import { between, pick, seededRandom } from "../../world/random.ts";
import { CLIENT_FACTS } from "../client-facts.ts";
import { SECOND_MS } from "../scene.ts";
import { DayScene } from "./day-scene.ts";
import type { DaySite } from "./day-site.ts";

export const DAY_STEPS = 4;
// Times in seconds.
const WRITTEN = 3;
/** The check has found a failed address, and the daemon has stored what a restart needs. */
const STORED = 12;
const MAX_HOLD = 10;
/** All holds have ended, and the check has tried every address again. */
const CALM = 30;
const PREFIXES = ["10.2.", "10.102.", "10.202."];

/**
 * The ordinary day of a service that prefers one cluster to a standby. Each step is an episode that begins and ends with healthy
 * pods. Promotions, translations and restarts happen between the episodes and in the middle of them.
 */
export class DayWorld implements AsyncDisposable {
  readonly #random: Random;
  readonly #scene: DayScene;
  readonly #preferred: DaySite;
  readonly #standby: DaySite;

  constructor(seed: string, { isJudged = true } = {}) {
    const random = seededRandom(seed);
    const first = pick(random, [EAST, WEST, WEST]);
    const rules: FailoverRules = {
      ...DEFAULT_RULES,
      tiers: [{ kind: "clusters", clusters: [first] }],
      mode: random() < 0.85 ? "spill" : "activePassive",
      recoveryDelay: { initialMs: 5 * SECOND_MS, maxMs: MAX_HOLD * SECOND_MS },
      returnMs: pick(random, [120_000, 120_000, DEFAULT_RULES.returnMs]),
    };
    const isChecked = random() < 0.65;
    this.#random = random;
    this.#scene = new DayScene(seededRandom(`${seed} daemon`), rules, isChecked);
    const { east, west } = this.#scene;
    [this.#preferred, this.#standby] = first === EAST ? [east, west] : [west, east];
    this.#scene.isJudged = isJudged;
    CLIENT_FACTS.set(east.cluster.api, {
      lossAt: ({ host }, service) => Number(!this.#scene.serves(host, service)),
      isPreferred: (address, service) =>
        service !== CART ||
        address.startsWith(east.prefix) === ((this.#scene.primary ?? this.#preferred) === east),
      describe: () => this.steps.at(-1)!,
    });
    const size = between(random, 2, 6);
    this.#preferred.add(size);
    this.#standby.add(Math.ceil(size * pick(random, [0.5, 1, 1, 2, 10])));
    const { mode, returnMs } = rules;
    this.#scene.note(
      JSON.stringify({ first, size, standby: this.#standby.pods.size, mode, returnMs, isChecked }),
    );
  }

  get steps(): readonly string[] {
    return this.#scene.steps;
  }

  async begin(): Promise<void> {
    await this.#scene.begin();
    await this.#calmDown();
  }

  async step(): Promise<void> {
    const scene = this.#scene;
    if (scene.primary !== undefined && this.#random() < 0.7) await scene.promote(undefined);
    if (await this.#interfere(0.5)) await this.#calmDown();
    await pick(this.#random, [
      () => this.#rollOut(pick(this.#random, scene.sites)),
      () => this.#failAndReturn(),
      () => this.#failAndReturn(),
      () => this.#deployWithoutContact(),
      () => this.#deployWithoutContact(),
      () => this.#evictHalf(),
      () => this.#refuseWest(),
      () => this.#drainExport(pick(this.#random, [this.#preferred, ...scene.sites])),
      () => this.#pauseWrongCheck(),
    ])();
    await this.#calmDown();
    await scene.judgeHistory();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }

  async #calmDown(): Promise<void> {
    await this.#scene.run(CALM);
    await this.#scene.judge();
  }

  /** Makes a change that has nothing to do with the episode. @returns whether it did */
  async #interfere(probability: number): Promise<boolean> {
    const [scene, random] = [this.#scene, this.#random];
    if (random() >= probability) return false;
    await scene.run(STORED);
    const translate = () => scene.setAccess({ prefix: pick(random, PREFIXES) });
    await pick<() => unknown>(random, [
      () => scene.restart(scene.east),
      () => scene.restart(scene.east),
      () => scene.promote(scene.isConnected ? pick(random, scene.sites) : scene.east),
      translate,
      translate,
    ])();
    await scene.run(WRITTEN);
    return true;
  }

  /** Replaces a quarter of the pods at a time, as a Deployment does. That costs no connection, and causes no warning. */
  async #rollOut(site: DaySite): Promise<void> {
    const scene = this.#scene;
    const old = [...site.ready];
    const surge = Math.ceil(old.length / 4);
    const run = () => scene.run(between(this.#random, 2, 4), () => scene.checkNoLoss());
    const warnings = async () =>
      (await scene.judge()).problems.filter(({ severity }) => severity !== "info").map(({ code }) => code);
    const before = await warnings();
    scene.note(`${site.id} rolls out`);
    while (old.length > 0) {
      const replaced = old.splice(0, surge);
      const added = site.add(replaced.length, "unready");
      await run();
      site.set(added, "ready");
      site.set(replaced, "terminating");
      await run();
      site.set(replaced, undefined);
      await run();
      if (site === scene.west) site.addToBlog(replaced.slice(0, 1));
      if (!scene.isJudged) continue;
      assert.deepEqual(
        (await warnings()).filter((code) => !before.includes(code)),
        [],
        "a rollout causes no warning",
      );
    }
  }

  /** All preferred pods fail, and return one by one. Until then they are not ready, or Pending. */
  async #failAndReturn(): Promise<void> {
    const [scene, random, site] = [this.#scene, this.#random, this.#preferred];
    const pods = site.ready;
    const arePending = random() < 0.6;
    const gap = pick(random, [0, WRITTEN, STORED]);
    scene.note(`the pods of ${site.id} fail, ${gap} s apart`);
    for (const pod of pods) {
      site.set([pod], "unready");
      await scene.run(gap);
      if (gap > 0) await scene.judge();
    }
    await scene.run(WRITTEN);
    if (arePending) site.set(pods, undefined);
    await scene.run(pick(random, [WRITTEN, CALM]));
    const sinceMs = scene.clock.now();
    for (const [at, pod] of pods.entries()) {
      scene.note(`${at + 1} pods are ready, and the others ${arePending ? "Pending" : "not"}`);
      site.set([arePending ? site.newAddress() : pod], "ready");
      await scene.run(pick(random, [WRITTEN, WRITTEN, CALM]));
      await this.#interfere(0.15);
      await this.#judgeReturn(pods.length, sinceMs);
      if (at > 0 || random() >= 0.15) continue;
      scene.note("no further pod returns for hold.returnSeconds");
      await scene.run(scene.rules.returnMs / SECOND_MS + CALM);
      await this.#judgeReturn(pods.length, sinceMs);
    }
  }

  /** Half of the preferred pods fail. Later they are evicted, and their replacements are Pending: the others must get no more. */
  async #evictHalf(): Promise<void> {
    const [scene, site] = [this.#scene, this.#preferred];
    const failed = site.ready.slice(0, site.pods.size / 2);
    const countInUse = () => scene.east.cluster.reached(CART, HTTP.name).length;
    scene.note(`${failed.length} pods of ${site.id} fail, and are evicted`);
    site.set(failed, "unready");
    await this.#calmDown();
    const before = Math.min(countInUse(), site.pods.size);
    site.set(failed, undefined);
    await scene.run(WRITTEN, () => assert.ok(countInUse() >= before, `${before} pods stay in use`));
    site.add(failed.length);
  }

  /** The remembered size falls to the present one, from the first ready pod or at the latest from the end of its hold. */
  async #judgeReturn(size: number, sinceMs: number): Promise<void> {
    const { clock, rules, primary } = this.#scene;
    const present = this.#preferred.pods.size;
    const passedMs = clock.now() - sinceMs;
    const leftRatio = Math.max(0, 1 - passedMs / rules.returnMs);
    const known = {
      mayBeHeld: passedMs < CALM * SECOND_MS,
      ...(primary === undefined && { rememberedPods: present + Math.floor((size - present) * leftRatio) }),
      ...(passedMs >= rules.returnMs + CALM * SECOND_MS && { mostPods: present }),
    };
    await this.#scene.judge((site) => (site === this.#preferred ? known : {}));
  }

  /** While west is unreachable, it replaces pods, and another application gets their addresses. */
  async #deployWithoutContact(): Promise<void> {
    const [scene, random] = [this.#scene, this.#random];
    const { west } = scene;
    const runAndJudge = async (seconds: number) => {
      await scene.run(seconds);
      await scene.judge();
    };
    scene.setContact("suspect");
    await scene.run(2);
    scene.setContact("unreachable");
    await runAndJudge(STORED);
    const replaced = west.ready.slice(0, pick(random, [1, between(random, 1, west.pods.size)]));
    scene.note(`west replaces ${replaced.join(", ")}`);
    west.set(replaced, undefined);
    west.add(replaced.length);
    await runAndJudge(STORED);
    scene.note("pods of blog/web get these addresses");
    west.addToBlog(replaced);
    await runAndJudge(WRITTEN);
    if (await this.#interfere(0.4)) await scene.judge();
    await runAndJudge(CALM);
    scene.setContact("unreachable"); // Also for a daemon that has restarted.
    await runAndJudge(STORED);
    scene.setContact("connected");
    await scene.run(WRITTEN);
  }

  /** A harmless rule takes the traffic from west, except during a pause. */
  async #pauseWrongCheck(): Promise<void> {
    const scene = this.#scene;
    const judgeAsFailed = () =>
      scene.judge((site) =>
        site === scene.west && scene.isChecked ? { faults: [{ kind: "serviceFailed" }] } : {},
      );
    scene.note("the pods of west refuse the daemon");
    scene.refusesDaemon = true;
    await scene.run(STORED);
    await judgeAsFailed();
    scene.pause(3_600);
    await scene.run(WRITTEN);
    await scene.judge();
    await this.#interfere(0.5);
    await this.#rollOut(scene.west);
    await scene.run(STORED);
    const seconds = pick(this.#random, [0, STORED]);
    scene.pause(seconds);
    await scene.run(seconds + WRITTEN);
    await judgeAsFailed();
    scene.refusesDaemon = false;
  }

  /** A team drains its export, until it removes the annotation or its time ends. The preferred workload shrinks without traffic. */
  async #drainExport(site: DaySite): Promise<void> {
    const [scene, random] = [this.#scene, this.#random];
    const run = (seconds: number) => scene.run(seconds, () => scene.checkNoLoss());
    const judge = () => scene.judge((each) => ({ isDrained: each === site }));
    const endsAtMs = random() < 0.5 ? scene.clock.wall() + 4 * CALM * SECOND_MS : undefined;
    scene.note(`${site.id} drains its export${endsAtMs ? ", with an end time" : ""}`);
    site.annotate(DRAIN_ANNOTATION, endsAtMs ? new Date(endsAtMs).toISOString() : "true");
    await run(WRITTEN);
    await judge();
    if (random() < 0.3) await this.#useLastResort(site, judge);
    const size = site.ready.length;
    if (site === this.#preferred) site.set(site.ready.slice(between(random, 1, size)), undefined);
    await scene.run(STORED);
    if (random() < 0.3) await scene.restart(site);
    await this.#interfere(0.3);
    await run(WRITTEN);
    await judge();
    if (endsAtMs) await run(Math.ceil((endsAtMs - scene.clock.wall()) / SECOND_MS));
    else site.annotate(DRAIN_ANNOTATION, undefined);
    scene.note(`the drain ends with ${site.ready.length} of ${size} pods`);
    const sinceMs = scene.clock.now();
    await run(WRITTEN);
    if (site === this.#preferred) await this.#judgeReturn(size, sinceMs);
    site.add(size - site.ready.length);
  }

  async #useLastResort(drained: DaySite, judge: () => Promise<unknown>): Promise<void> {
    const other = drained === this.#preferred ? this.#standby : this.#preferred;
    const pods = other.ready;
    for (const [state, seconds] of [
      ["unready", WRITTEN],
      ["ready", CALM],
    ] as const) {
      this.#scene.note(`the pods of ${other.id} are ${state}`);
      other.set(pods, state);
      await this.#scene.run(seconds);
      await judge();
    }
  }

  /** For some time, east may not use the pods of west. */
  async #refuseWest(): Promise<void> {
    const scene = this.#scene;
    const refused = pick(this.#random, ["translation", "translation", "namespace", "addresses"] as const);
    const prefix = pick(this.#random, refused === "translation" ? PREFIXES.slice(1) : PREFIXES);
    scene.setAccess({ prefix });
    await this.#calmDown();
    scene.setAccess({ prefix, refused });
    await scene.run(WRITTEN);
    await scene.judge();
    if (this.#random() < 0.3) await scene.restart(scene.east);
    await this.#calmDown();
    scene.setAccess({ prefix });
  }
}
