import { DaemonError } from "../../../../src/model/errors.ts";
import type { FailoverRules } from "../../../../src/model/failover.ts";
import {
  type ClusterId,
  parseClusterId,
  type ServiceName,
  serviceName,
} from "../../../../src/model/names.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { makeState } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { type Log, logOf, memberRecord } from "../gossip.ts";
import { Promotion, spreadPromotions } from "../judge/promotions.ts";
import { checkFailovers, checkHistory } from "../judge-history.ts";
import { SECOND_MS, WRITTEN_MS } from "../scene.ts";
import { type Annotations, planAnnotations } from "./annotations.ts";
import { expectNone, judgeSites, judgeStart, watchWrite } from "./judge-sites.ts";
import { type Annotation, type Backup, Site } from "./site.ts";

const GREEDY = memberRecord(parseClusterId("greedy"));
/** A promotion reaches all connected clusters within this time. */
const REACTION_MS = 6_000;

export interface InstallOptions {
  readonly side?: number;
  readonly rules?: FailoverRules | undefined;
  /** The annotation in its manifest, which is a copy. */
  readonly copy?: Annotation | undefined;
  readonly isExported?: boolean;
}

/** Clusters with real daemons, and what people do to them. It records which of these actions are promotions. */
export class TermScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  /** The present installation of each cluster. */
  readonly sites: Site[] = [];
  readonly service: ServiceName;
  /** Whether the daemons keep a history, for {@link judgeHistories}. Must be set before the first installation. */
  keepsHistory = false;
  readonly #random: Random;
  readonly #promotions: Promotion[] = [];
  /** The terms of all annotations so far. */
  readonly #terms: number[] = [];
  /** Annotations that were set without consent. They are no promotions, until an export gets term 0. */
  readonly #stray = new Map<Promotion, Site>();
  #otherLogs: readonly Log[] = [];
  /** All installations so far. */
  readonly #installations: Site[] = [];

  constructor(service: ServiceName, random: Random) {
    this.service = service;
    this.#random = random;
  }

  /** Whether all clusters are connected. */
  get isWhole(): boolean {
    return this.sites.every((site) => site.isConnectedTo(this.sites[0]!));
  }

  /** Whether the service certainly has no primary. */
  get isOrdinary(): boolean {
    return this.sites.every(({ knowledge }) =>
      knowledge.candidates.every((each) => each?.primary === undefined),
    );
  }

  /** Adds a cluster, or rebuilds the one with this id. */
  async install(
    id: ClusterId,
    { side = 0, rules, copy, isExported = true }: InstallOptions = {},
  ): Promise<Site> {
    const former = this.sites.find((each) => each.id === id);
    await former?.stop();
    former?.cluster.close();
    await this.clock.advance(SECOND_MS); // Each export is younger than the one before.
    const { service, clock, keepsHistory } = this;
    const number = this.#installations.length + 1;
    const site = new Site({ id, number, service, clock, rules, keepsHistory });
    this.#installations.push(site);
    site.side = side;
    site.isRevoked = former?.isRevoked ?? false;
    site.cluster.onWrite = () => watchWrite(site, service, this.#promotions);
    this.sites.splice(former ? this.sites.indexOf(former) : this.sites.length, 1, site);
    for (const other of this.sites) if (other.isRevoked && other !== site) site.setRevoked(other.id, true);
    if (copy !== undefined) this.copy(site, copy);
    if (isExported) site.setExported(true);
    await site.start(this.#random);
    return site;
  }

  async restart(site: Site): Promise<void> {
    await site.stop();
    await site.start(this.#random);
    await judgeStart(site);
  }

  recreateNamespace(site: Site): void {
    const { candidates } = site.knowledge;
    const stored = site.daemon !== undefined && candidates.length === 1 ? candidates[0] : undefined;
    for (const each of this.#promotions) if (each.primary === site) site.emptied.set(each, each === stored);
    site.recreateNamespace();
  }

  /** Its annotation may count again, unless its export says that it is a standby. */
  async reinstall(site: Site): Promise<void> {
    await site.stop();
    site.uninstall();
    if (!site.hasForgotten) this.#annotate(site, site.annotation, false);
    await this.restart(site);
  }

  /** Runs `promote --force` with the daemons of these contexts. @returns whether the command has run */
  async promote(to: Site | undefined, contexts: readonly Site[]): Promise<boolean> {
    const plan = this.#plan(to, contexts);
    if (plan === undefined) return false;
    const named = (id: string) => this.sites.find((site) => site.id === id)!;
    const holder = named(plan.holder);
    const isRepeated = to !== undefined && this.#isRepeated(to, contexts);
    if (isRepeated && String(plan.term) !== to.annotation?.value)
      expectNone("term", holder, ["a repeated command raises the term"]);
    const promotion = isRepeated ? to.knowledge.candidates[0]! : this.#newPromotion(to, contexts, plan);
    if (plan.value !== undefined) this.#annotate(holder, { value: plan.value, promotion });
    await this.#exchange();
    const consenting = plan.consenting === undefined ? [] : [named(plan.consenting)];
    if (consenting.every((site) => site.isConnectedTo(holder)))
      for (const site of [...consenting, ...plan.standbys.map(named)])
        this.#annotate(site, to && { value: "0" });
    await this.#exchange();
    const { term, primary } = holder.daemon?.explain(this.service)?.terms ?? {};
    const isConfirmed = term === plan.term && primary === to?.id;
    if (isConfirmed && (to !== undefined || plan.value !== undefined)) holder.knowledge.learn(promotion);
    const mustConfirm = to !== undefined && this.isWhole && contexts.length === this.sites.length;
    if (mustConfirm && !isConfirmed)
      expectNone("served", holder, ["promote with all contexts has no effect"]);
    return true;
  }

  /** An operator sets an annotation that is higher than all before. The service must have a primary in that cluster. */
  raise(site: Site, step: number): string {
    const value = String(Math.max(0, ...this.#terms) + step);
    const promotion = this.#add(new Promotion(`term ${value} of ${site.id}`, site, site.knowledge.certain));
    this.#annotate(site, { value, promotion });
    if (site.daemon !== undefined) site.knowledge.learn(promotion);
    return value;
  }

  /** Sets a term on an ordinary service, although the oldest export is another one and does not consent. */
  claimWithoutConsent(site: Site, step: number): string {
    const value = String(Math.max(0, ...this.#terms) + step);
    const promotion = this.#add(new Promotion(`the ignored term ${value} of ${site.id}`, site));
    this.#terms.push(Number(value));
    this.#stray.set(promotion, site);
    site.annotate({ value, promotion });
    return value;
  }

  /** Applies the annotation of another installation. It may count where the original is not known, and nowhere else. */
  copy(site: Site, { value, promotion: original }: Annotation): void {
    if (original === undefined) {
      this.#annotate(site, { value });
      return;
    }
    const promotion = new Promotion(`a copy of ${original.label} in ${site.id}`, original.primary && site);
    for (const each of this.#promotions)
      if (each === original || each.replaces.has(original)) each.replaces.add(promotion);
    this.#annotate(site, { value, promotion: this.#add(promotion) });
  }

  /** Sets the annotation to an earlier value, as GitOps does. */
  revert(site: Site, annotation: Annotation | undefined): void {
    if (annotation !== site.annotation) this.#annotate(site, annotation, false);
  }

  restore(site: Site, backup: Backup): void {
    const isChanged = backup.annotation !== site.annotation;
    site.restore(backup);
    if (isChanged) this.#annotate(site, backup.annotation, false);
  }

  setRevoked(site: Site, isRevoked: boolean): void {
    site.isRevoked = isRevoked;
    for (const other of this.sites) if (other !== site) other.setRevoked(site.id, isRevoked);
  }

  /** Another member promotes itself for more services than it may store. @param withdraws whether it then deletes the exports */
  async fillStores(withdraws = true): Promise<void> {
    const { cluster } = GREEDY;
    const exports = Array.from({ length: 1_200 }, (_, at) => {
      const service = serviceName(`team-${at % 12}`, `db-${at}`);
      return makeState(cluster, { service, claim: { term: 1 }, followed: { term: 1, cluster } }, []);
    });
    for (const some of withdraws ? [exports, []] : [exports]) {
      this.#otherLogs = [logOf(GREEDY, some)];
      await this.#exchange();
    }
  }

  /**
   * Lets the connected sites exchange their logs for some seconds, and judges the clients of each site.
   * @param waitMs more time, in which the exports of silent clusters may expire
   */
  async settle(waitMs = 0): Promise<void> {
    await this.#exchange();
    await this.#pass(waitMs);
    await this.#exchange();
    await this.#pass(WRITTEN_MS);
    for (const site of this.sites) spreadPromotions(this.sites.filter((other) => site.isConnectedTo(other)));
    for (const site of this.sites) site.noteExports(this.sites);
    for (const site of this.sites) site.backUp();
    await judgeSites(this.sites, this.service);
  }

  /**
   * @param firstFaultMs when the script first did more than promote with all contexts, or restart a daemon
   * @param isHealed whether all clusters have worked for longer than any hold
   */
  async judgeHistories(firstFaultMs: number, isHealed = false): Promise<void> {
    for (const site of this.sites) {
      if (site.daemon?.history === undefined) continue;
      const problems = isHealed ? (await site.readOutputs()).problems.map(({ code }) => code) : undefined;
      // Only another promotion helps clients whose primary is lost.
      const isDown = problems?.some((code) => code === "NothingReady" || code === "AttachedServiceDown");
      const healed = problems && !isDown ? { problems } : undefined;
      await checkHistory(this, site.daemon.history, site.script, {
        reactionMs: REACTION_MS,
        firstFaultMs,
        healed,
      });
      const truth = site.certainTruth;
      if (truth === undefined) continue;
      await checkFailovers(this, site.daemon.history, site.script, {
        truth,
        outputs: await site.readOutputs(),
      });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const site of this.sites) {
      await site.stop();
      site.cluster.close();
    }
  }

  async #pass(durationMs: number): Promise<void> {
    const homeOf = (address: string) => this.#installations.find((site) => site.isHome(address))!.id;
    for (const site of this.sites) site.noteActions(this.sites);
    await this.clock.advance(durationMs);
    for (const site of this.sites) site.noteReach(homeOf);
  }

  async #exchange(): Promise<void> {
    for (let round = 0; round < 3; round += 1) {
      await this.#pass(SECOND_MS);
      for (const site of this.sites) site.receiveFrom(this.sites, this.#otherLogs);
      for (const { daemon } of this.sites) await daemon?.settled();
    }
    await this.#pass(SECOND_MS);
  }

  #plan(to: Site | undefined, contexts: readonly Site[]): Annotations | undefined {
    try {
      const explained = contexts.map(({ id, daemon }) => [id, daemon!.explain(this.service)] as const);
      return planAnnotations(this.service, to?.id, new Map(explained));
    } catch (error) {
      if (error instanceof DaemonError) return undefined;
      throw error;
    }
  }

  /** Whether all contexts certainly have this primary, and no other annotation has ever had its term. */
  #isRepeated(to: Site, contexts: readonly Site[]): boolean {
    const [only, ...others] = new Set(contexts.flatMap(({ knowledge }) => knowledge.candidates));
    const isUnique = this.#terms.filter((term) => term === Number(to.annotation?.value)).length === 1;
    const isShown = only?.primary === to && to.annotation?.promotion === only && !to.emptied.has(only);
    return others.length === 0 && isShown && isUnique && contexts.every((site) => site.isConnectedTo(to));
  }

  #newPromotion(to: Site | undefined, contexts: readonly Site[], { term }: Annotations): Promotion {
    // A daemon without any export does not tell the command its term.
    const known = contexts.flatMap(({ oldest, knowledge }) =>
      oldest === undefined ? [] : [...knowledge.certain],
    );
    const isShown = ([promotion, site]: [Promotion, Site]) =>
      site.isExported && site.annotation?.promotion === promotion;
    const ignored = [...this.#stray].filter(
      (entry) => isShown(entry) && contexts.some((site) => site.isConnectedTo(entry[1])),
    );
    const label =
      to === undefined ? `the clearing with term ${term}` : `the promotion of ${to.id} with term ${term}`;
    return this.#add(new Promotion(label, to, [...known, ...ignored.map(([promotion]) => promotion)]));
  }

  #add(promotion: Promotion): Promotion {
    this.#promotions.push(promotion);
    return promotion;
  }

  #annotate(site: Site, annotation: Annotation | undefined, isNew = true): void {
    site.annotate(annotation);
    if (annotation?.promotion !== undefined) site.knowledge.possible.add(annotation.promotion);
    if (annotation !== undefined && isNew) this.#terms.push(Number.parseInt(annotation.value, 10));
    if (annotation?.value === "0")
      for (const [promotion, claimant] of this.#stray) claimant.knowledge.possible.add(promotion);
  }
}
