import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { type ClusterId, parseClusterId } from "../../../../src/model/names.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { between, pick, seededRandom } from "../../world/random.ts";
import { CART, DB, SECOND_MS } from "../scene.ts";
import type { Annotation, Site } from "./site.ts";
import { TermScene } from "./term-scene.ts";

export const TERM_STEPS = 14;
/** Longer than any hold and failback. */
const HEALED_MS = 1_000 * SECOND_MS;
/** The last one joins late, and has the smallest id. */
const IDS = ["east", "west", "north", "aster"].map(parseClusterId);

/** Returns a description of the change; undefined if it is not possible now. */
type Change = (site: Site) => Promise<string | undefined> | string | undefined;

/** Draws the service and the first clusters. In a few seeds, another member fills their stores of terms. */
export function drawSetup(random: Random) {
  const service = pick(random, [CART, CART, DB]);
  const sites = IDS.slice(0, pick(random, [2, 3, 3])).map((id) => ({
    id,
    isExported: id !== "north" || random() < 0.5,
    rules: random() < 0.3 ? DEFAULT_RULES : undefined,
  }));
  return { service, sites, hasFullStores: random() < 0.04 };
}

/** Random changes of a {@link TermScene}. Clients may reach another primary only after a promotion, and connected clusters agree. */
export class TermWorld implements AsyncDisposable {
  /** Description of each step, for error messages. */
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #setup: ReturnType<typeof drawSetup>;
  readonly #scene: TermScene;
  #firstFaultMs = Infinity;

  constructor(seed: string) {
    this.#random = seededRandom(seed);
    this.#setup = drawSetup(this.#random);
    // The daemons have their own random numbers, so that the changes of a seed stay the same when their code changes.
    this.#scene = new TermScene(this.#setup.service, seededRandom(`${seed} daemon`));
    this.#scene.keepsHistory = true;
  }

  async begin(): Promise<void> {
    const scene = this.#scene;
    for (const { id, isExported, rules } of this.#setup.sites) {
      await scene.install(id, { rules, isExported });
      this.steps.push(`${id} joins${isExported ? "" : " without an export"}`);
    }
    await scene.settle();
    if (this.#setup.hasFullStores) {
      this.steps.push("another member fills the stores");
      await scene.fillStores();
    }
  }

  async step(): Promise<void> {
    const scene = this.#scene;
    const changes =
      scene.isOrdinary && scene.isWhole && this.#random() < 0.8 ? this.#ordinaryChanges : this.#changes;
    const index = this.steps.push("a change fails") - 1;
    let step: string | undefined;
    const startMs = scene.clock.wall();
    while (step === undefined) step = await pick(this.#random, changes)(pick(this.#random, scene.sites));
    this.steps[index] = step;
    await scene.settle(pick(this.#random, [0, 0, 0, 0, 1_000 * SECOND_MS]));
    const isHarmless = changes === this.#ordinaryChanges && /^promote|restarts$/.test(step);
    if (!isHarmless) this.#firstFaultMs = Math.min(this.#firstFaultMs, startMs);
    await scene.judgeHistories(this.#firstFaultMs);
  }

  async end(): Promise<void> {
    const scene = this.#scene;
    this.steps.push("all clusters run with pods, and are admitted and connected");
    await this.#heal();
    for (const site of scene.sites) site.setPods(2);
    await scene.settle(HEALED_MS);
    await scene.judgeHistories(this.#firstFaultMs, true);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scene[Symbol.asyncDispose]();
  }

  readonly #ordinaryChanges: readonly Change[] = [
    (site) => this.#promote(site, this.#scene.sites),
    (site) => this.#promote(site, this.#scene.sites),
    (site) => this.#claimWithoutConsent(site),
    (site) => this.#claimWithoutConsent(site),
    (site) => this.#redeploy(site),
    (site) => this.#restart(site),
  ];

  readonly #changes: readonly Change[] = [
    (site) => this.#promote(site, this.#pickContexts(site)),
    (site) => this.#promote(site, this.#pickContexts(site)),
    (site) => this.#repeat(site),
    (site) => (this.#random() < 0.4 ? this.#promote(undefined, this.#pickContexts(site)) : undefined),
    (site) => this.#raise(site),
    (site) => this.#moveToSide(site),
    (site) => this.#moveToSide(site),
    () => this.#heal(),
    () => this.#heal(),
    (site) => this.#restart(site),
    (site) => (this.#random() < 0.5 ? this.#stop(site) : this.#scale(site)),
    (site) => this.#revert(site),
    (site) => this.#restore(site),
    (site) => this.#restore(site),
    (site) => this.#redeploy(site),
    (site) => this.#recreateNamespace(site),
    (site) => this.#reinstall(site),
    (site) => this.#revoke(site),
    (site) => this.#copy(site),
    (site) => this.#install(site.id),
    () => (this.#scene.sites.length < IDS.length ? this.#install(IDS.at(-1)!) : undefined),
  ];

  #pickContexts(site: Site): readonly Site[] {
    const share = pick(this.#random, [0, 0.5, 1, 1]);
    return this.#scene.sites.filter(
      (other) => other === site || (this.#random() < share && other.daemon !== undefined),
    );
  }

  async #promote(to: Site | undefined, contexts: readonly Site[]): Promise<string | undefined> {
    if (to?.isExported === false || contexts.some(({ daemon }) => daemon === undefined)) return undefined;
    const command = `promote ${to ? `--to ${to.id}` : "--clear"} --contexts ${contexts.map(({ id }) => id).join()}`;
    return (await this.#scene.promote(to, contexts)) ? command : `${command} is refused`;
  }

  /** A pipeline promotes the cluster that believes itself to be the primary. */
  #repeat(site: Site): ReturnType<Change> {
    return site.knowledge.candidates.every((each) => each?.primary === site)
      ? this.#promote(site, [site])
      : undefined;
  }

  #raise(site: Site): string | undefined {
    if (!site.isExported || !site.knowledge.hasPrimary) return undefined;
    return `an operator sets term ${this.#scene.raise(site, between(this.#random, 1, 3))} in ${site.id}`;
  }

  #claimWithoutConsent(site: Site): string | undefined {
    const oldest = this.#scene.sites.find(({ id }) => id === site.oldest);
    if (!site.isExported || oldest === site || oldest?.consents) return undefined;
    return `${site.id} claims term ${this.#scene.claimWithoutConsent(site, between(this.#random, 1, 5))} without consent`;
  }

  #moveToSide(site: Site): string {
    site.side = 1 - site.side;
    return `${site.id} is on side ${site.side}`;
  }

  async #heal(): Promise<string | undefined> {
    const scene = this.#scene;
    if (scene.isWhole) return undefined;
    for (const site of scene.sites) {
      site.side = 0;
      if (site.isRevoked) scene.setRevoked(site, false);
      if (site.daemon === undefined) await scene.restart(site);
    }
    return "all clusters run, and are admitted and connected";
  }

  async #stop(site: Site): Promise<string> {
    await site.stop();
    return `the daemon of ${site.id} stops`;
  }

  async #restart(site: Site): Promise<string> {
    await this.#scene.restart(site);
    return `the daemon of ${site.id} restarts`;
  }

  #scale(site: Site): string {
    const count = pick(this.#random, [0, 0, 1, 3]);
    site.setPods(count);
    return `${site.id} has ${count} pods`;
  }

  #revert(site: Site): string {
    const { annotation } = pick(this.#random, site.backups);
    this.#scene.revert(site, annotation);
    return `the annotation in ${site.id} is set back to ${annotation?.value ?? "none"}`;
  }

  async #restore(site: Site): Promise<string> {
    const backup = pick(this.#random, site.backups);
    const isRunning = site.daemon !== undefined && this.#random() < 0.25;
    if (!isRunning) await site.stop();
    this.#scene.restore(site, backup);
    if (!isRunning) await this.#scene.restart(site);
    const when = `backup ${site.backups.indexOf(backup) + 1} of ${site.backups.length}`;
    return `${site.id} is restored to ${when}${isRunning ? " while its daemon runs" : ""}`;
  }

  /** Deletes the export, applies it, or both. The manifest may lack the annotation. */
  async #redeploy(site: Site): Promise<string> {
    if (site.isExported) {
      site.setExported(false);
      if (this.#random() < 0.4) return `${site.id} deletes its export`;
      this.steps.push(`${site.id} deletes its export, to deploy it again`);
      await this.#scene.settle();
      this.steps.pop();
    }
    if (this.#random() < 0.5) site.annotate(undefined);
    site.setExported(true);
    return `${site.id} deploys its export again, with annotation ${site.annotation?.value ?? "none"}`;
  }

  #recreateNamespace(site: Site): string {
    if (this.#random() < 0.5) site.annotate(undefined);
    this.#scene.recreateNamespace(site);
    return `${site.id} creates its namespace again, with annotation ${site.annotation?.value ?? "none"}`;
  }

  /** Until it joins again, a reinstalled cluster has no contact. */
  async #reinstall(site: Site): Promise<string> {
    site.side = pick(this.#random, [0, 1]);
    await this.#scene.reinstall(site);
    return `${site.id} is reinstalled on side ${site.side}`;
  }

  #revoke(site: Site): string | undefined {
    if (this.#scene.sites.some((other) => other !== site && other.isRevoked)) return undefined;
    this.#scene.setRevoked(site, !site.isRevoked);
    return `${site.id} is ${site.isRevoked ? "revoked" : "admitted again"}`;
  }

  #copy(site: Site): string | undefined {
    const { annotation } = pick(this.#random, this.#scene.sites);
    if (annotation === undefined || annotation === site.annotation) return undefined;
    this.#scene.copy(site, annotation);
    return `${site.id} gets a copy of annotation ${annotation.value}`;
  }

  /** Rebuilds a cluster, or adds one. It may start with the manifest of any cluster, and without contact. */
  async #install(id: ClusterId): Promise<string> {
    const { sites } = this.#scene;
    const verb = sites.some((site) => site.id === id) ? "is rebuilt" : "joins";
    const copy: Annotation | undefined =
      this.#random() < 0.6 ? pick(this.#random, sites).annotation : undefined;
    const side = pick(this.#random, [0, 0, 1]);
    await this.#scene.install(id, { side, copy, rules: this.#random() < 0.3 ? DEFAULT_RULES : undefined });
    return `${id} ${verb} on side ${side}, with annotation ${copy?.value ?? "none"}`;
  }
}
