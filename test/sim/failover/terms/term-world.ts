import assert from "node:assert/strict";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { type ClusterId, parseClusterId, type ServiceName } from "../../../../src/model/names.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { between, pick, seededRandom } from "../../world/random.ts";
import { judge, type Violation } from "../judge/judge.ts";
import { JudgeError } from "../judge-scene.ts";
import { CART, DB, SECOND_MS, WRITTEN_MS } from "../scene.ts";
import { type Backup, Site, type Term } from "./site.ts";

const IDS = ["east", "west", "north", "late"].map(parseClusterId);

/**
 * Clusters with real daemons export a service that has a primary. Promotions alternate with partitions, restarts, lowered annotations,
 * restores, deleted exports and a late member. In each cluster, clients may use only the primary of the highest term that has reached it.
 */
export class TermWorld implements AsyncDisposable {
  /** Description of each step, for error messages. */
  readonly steps: string[] = [];
  readonly #random: Random;
  /** Separate, so that the changes of a seed stay the same when the daemon's code changes. */
  readonly #daemonRandom: Random;
  readonly #clock = new VirtualClock();
  readonly #service: ServiceName;
  readonly #sites: Site[] = [];
  /** All promotions so far, the oldest first. */
  readonly #terms: Term[] = [];
  readonly #backups = new Map<Site, Backup[]>();

  constructor(seed: string) {
    this.#random = seededRandom(seed);
    this.#daemonRandom = seededRandom(`${seed} daemon`);
    this.#service = pick(this.#random, [CART, CART, DB]);
  }

  async begin(): Promise<void> {
    const count = between(this.#random, 2, 3);
    while (this.#sites.length < count) this.steps.push(await this.#join());
    // The first promotion needs the oldest export.
    this.steps.push(this.#promote(this.#sites[0]!, false));
    await this.#settle();
  }

  async step(): Promise<void> {
    const random = this.#random;
    const site = pick(random, this.#sites);
    const change = pick(random, [
      () => this.#promote(site, random() < 0.15),
      () => this.#promote(site, false),
      () => this.#promote(site, false),
      () => this.#moveToSide(site),
      () => this.#moveToSide(site),
      () => this.#restart(site),
      () => this.#restart(site),
      () => this.#stop(site),
      () => this.#lower(site),
      () => this.#restore(site),
      () => this.#scale(site),
      () => this.#toggleExport(site),
      () => (this.#sites.length < IDS.length ? this.#join() : this.#restart(site)),
    ]);
    this.steps.push(await change());
    await this.#settle();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const site of this.#sites) {
      await site.stop();
      site.cluster.close();
    }
  }

  // The following methods make random changes. Each returns a description of its change.

  async #join(): Promise<string> {
    const count = this.#sites.length;
    const rules = this.#random() < 0.4 ? DEFAULT_RULES : undefined;
    await this.#clock.advance(SECOND_MS); // Each export is younger than the one before.
    const site = new Site(IDS[count]!, count + 1, this.#service, this.#clock, rules);
    site.side = count === 0 || this.#terms.length === 0 ? 0 : pick(this.#random, this.#sites).side;
    site.cluster.onWrite = () => this.#checkWrite(site);
    this.#sites.push(site);
    await site.start(this.#daemonRandom);
    return `${site.id} joins on side ${site.side}, ${rules ? "and prefers its own pods" : "without a policy"}`;
  }

  #promote(site: Site, isCleared: boolean): string {
    // A cluster that knows no term would need the consent of the oldest export.
    if (!site.isExported || (site.known === undefined && this.#terms.length > 0)) return "no change";
    const number = (this.#terms.at(-1)?.number ?? 0) + between(this.#random, 1, 3);
    const term = { number, primary: isCleared ? undefined : site.id };
    this.#terms.push(term);
    site.annotate(term);
    return `${site.id} claims term ${number}${isCleared ? " without a primary" : ""}`;
  }

  #moveToSide(site: Site): string {
    site.side = 1 - site.side;
    return `${site.id} is on side ${site.side}`;
  }

  async #stop(site: Site): Promise<string> {
    await site.stop();
    return `the daemon of ${site.id} stops`;
  }

  /** The first answers of the new daemon come from the API server alone. */
  async #restart(site: Site): Promise<string> {
    await site.stop();
    await site.start(this.#daemonRandom);
    const violations = await this.#judge(site, this.#listPrimariesSince(site.known));
    const ofTerms = violations.filter(({ rule }) => rule === "term");
    if (ofTerms.length > 0) throw new JudgeError(ofTerms);
    return `the daemon of ${site.id} restarts`;
  }

  /** Sets the annotation to an earlier value, as GitOps does. */
  #lower(site: Site): string {
    if (!site.isExported) return "no change";
    const { annotation } = pick(this.#random, this.#backups.get(site)!);
    site.annotate(annotation);
    return `the annotation in ${site.id} is set back to ${annotation?.number ?? "none"}`;
  }

  #restore(site: Site): string {
    const backup = pick(this.#random, this.#backups.get(site)!);
    site.restore(backup);
    return `${site.id} is restored to term ${backup.known?.number ?? "none"}, with annotation ${backup.annotation?.number ?? "none"}`;
  }

  #scale(site: Site): string {
    const count = pick(this.#random, [0, 0, 1, 3]);
    site.setPods(count);
    return `${site.id} has ${count} pods`;
  }

  #toggleExport(site: Site): string {
    site.setExported(!site.isExported);
    return `${site.id} ${site.isExported ? "exports again" : "deletes its export"}`;
  }

  /** Lets the connected sites exchange their exports, and then the terms that they follow. Judges the clients of each site. */
  async #settle(): Promise<void> {
    const running = this.#sites.filter(({ daemon }) => daemon !== undefined);
    for (const waitMs of [SECOND_MS, SECOND_MS, pick(this.#random, [0, 0, 0, 1_000 * SECOND_MS]), 0]) {
      await this.#clock.advance(waitMs);
      for (const site of running) site.receiveFrom(this.#sites);
    }
    await this.#clock.advance(WRITTEN_MS);
    // A site may consent only after it has learned a term, and then publishes that it is superseded.
    for (let round = 0; round < 3; round += 1) for (const site of running) site.learnFrom(this.#sites);
    for (const site of this.#sites) this.#backups.getOrInsert(site, []).push(site.backUp());
    for (const site of running) {
      if (site.cluster.failure !== undefined) throw site.cluster.failure;
      const violations = await this.#judge(site, site.primaries);
      if (violations.length > 0) throw new JudgeError(violations);
    }
  }

  async #judge(site: Site, primaries: readonly ClusterId[] | undefined): Promise<readonly Violation[]> {
    const truth = site.truth(primaries);
    if (truth.exports.length === 0) return [];
    const where = `in ${site.id}, at term ${site.known?.number ?? "none"}`;
    return judge(truth, await site.readOutputs()).map(({ rule, message }) => ({
      rule,
      message: `${message} ${where}`,
    }));
  }

  /** Called before a write. The returned function checks that it has added no endpoint of a former primary, not even briefly. */
  #checkWrite(site: Site): () => void {
    const before = site.cluster.backendsInUse(this.#service);
    return () => {
      const primaries = this.#listPrimariesSince(site.known);
      if (primaries === undefined) return;
      const allowed = this.#sites.filter(({ id }) => primaries.includes(id));
      const added = [...site.cluster.backendsInUse(this.#service).difference(before)];
      const wrong = added.filter((backend) => !allowed.some((each) => each.isHome(backend)));
      assert.deepEqual(
        wrong,
        [],
        `a write in ${site.id} adds endpoints of a cluster that is not the primary`,
      );
    };
  }

  /** @returns the primaries of this term and of all later ones; undefined if one of them has none */
  #listPrimariesSince(term: Term | undefined): readonly ClusterId[] | undefined {
    const primaries = this.#terms
      .filter(({ number }) => number >= (term?.number ?? 0))
      .map(({ primary }) => primary);
    return term !== undefined && primaries.every((each) => each !== undefined) ? primaries : undefined;
  }
}
