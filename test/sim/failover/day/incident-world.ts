import { DEFAULT_RULES, type FailoverRules } from "../../../../src/model/failover.ts";
import { DRAIN_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { EAST, WEST } from "../../../resolve/builders.ts";
import { between, pick, seededRandom } from "../../world/random.ts";
import { STABLE_MS } from "../judge/history-failovers.ts";
import { SECOND_MS } from "../scene.ts";
import { ADMIN_PORT, DayScene, HTTP_PORT } from "./day-scene.ts";
import type { DaySite } from "./day-site.ts";

export const INCIDENT_STEPS = 2;
// Times in seconds.
const STABLE = STABLE_MS / SECOND_MS + 1;
/** The check has found a failed address, and the daemon has stored what a restart needs. */
const STORED = 12;
const WRITTEN = 3;
const HOUR = 3_600;

type Undo = () => unknown;
/** Returns how to undo it; undefined if it is not possible now. */
type Change = (site: DaySite) => Promise<Undo | undefined> | Undo | undefined;

interface Made {
  readonly undo: Undo;
  /** The pods of west must not change while east cannot learn of that. */
  readonly needsContact: boolean;
}

/**
 * Each step is an incident: a fault, then decisions, further faults and restarts, which are undone in any order. The scene is stable
 * for a minute after most changes, so that the ongoing failovers can be compared with the state.
 */
export class IncidentWorld implements AsyncDisposable {
  readonly #random: Random;
  readonly #scene: DayScene;
  readonly #preferred: DaySite;
  /** By what they change. Two changes of the same thing never overlap. */
  readonly #made = new Map<string, Made>();

  constructor(seed: string) {
    const random = seededRandom(seed);
    const first = pick(random, [EAST, WEST]);
    const rules: FailoverRules = {
      ...DEFAULT_RULES,
      tiers: [{ kind: "clusters", clusters: [first] }],
      mode: pick(random, ["spill", "spill", "activePassive"]),
      recoveryDelay: { initialMs: 5 * SECOND_MS, maxMs: 10 * SECOND_MS },
    };
    const isChecked = random() < 0.75;
    this.#random = random;
    this.#scene = new DayScene(seededRandom(`${seed} daemon`), rules, isChecked, [HTTP_PORT, ADMIN_PORT]);
    this.#preferred = first === EAST ? this.#scene.east : this.#scene.west;
    const sizes = this.#scene.sites.map((site) => site.add(between(random, 2, 4)).length);
    this.#scene.note(JSON.stringify({ first, sizes, mode: rules.mode, isChecked }));
  }

  get steps(): readonly string[] {
    return this.#scene.steps;
  }

  async begin(): Promise<void> {
    // The unready pods of a new export can be its first deployment, which is no failure.
    await this.#scene.begin(HOUR * SECOND_MS);
    if (this.#random() < 0.25) this.#scene.setPolicy(undefined);
    await this.#scene.run(STABLE);
  }

  async step(): Promise<void> {
    const [scene, random] = [this.#scene, this.#random];
    const failed = pick(random, [this.#preferred, this.#preferred, ...scene.sites]);
    await this.#make(this.#faults, () => failed);
    for (let left = between(random, 1, 3); left > 0; left -= 1) {
      const changes = random() < 0.7 ? this.#decisions : this.#faults;
      await this.#make(changes, () => pick(random, [failed, ...scene.sites]));
    }
    while (this.#made.size > 0) {
      const possible = [...this.#made].filter(([, { needsContact }]) => scene.isConnected || !needsContact);
      // The last change is the most likely one, so that many decisions end before their fault.
      const [subject, { undo }] = random() < 0.5 ? possible.at(-1)! : pick(random, possible);
      this.#made.delete(subject);
      scene.note(`undone: ${subject}`);
      await undo();
      await this.#wait();
    }
    await scene.judgeHistory();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }

  /** By what they change. `SITE` stands for the cluster. */
  readonly #faults: readonly (readonly [string, Change])[] = [
    ["pods of SITE", (site) => this.#failReadiness(site, site.ready)],
    ["pods of SITE", (site) => this.#failReadiness(site, site.ready.slice(between(this.#random, 1, 2) * -1))],
    ["pods of SITE", (site) => this.#deletePods(site)],
    ["pods of SITE", (site) => this.#renamePort(site)],
    ["pods of SITE", (site) => this.#renamePort(site)],
    ["pods of SITE", (site) => this.#refuse(site, [HTTP_PORT, ADMIN_PORT])],
    ["pods of SITE", (site) => this.#refuse(site, [pick(this.#random, [HTTP_PORT, ADMIN_PORT])])],
    ["contact", (site) => this.#loseContact(site, true)],
    ["contact", (site) => this.#loseContact(site, false)],
  ];

  readonly #decisions: readonly (readonly [string, Change])[] = [
    ["drain of SITE", (site) => this.#drain(site)],
    ["drain of SITE", (site) => this.#drain(site)],
    ["weight of SITE", (site) => this.#setWeightToZero(site)],
    ["policy", (site) => this.#preferOther(site)],
    ["primary", (site) => this.#promoteOther(site)],
    ["pause", () => this.#pause()],
  ];

  async #make(changes: readonly (readonly [string, Change])[], pickSite: () => DaySite): Promise<void> {
    const scene = this.#scene;
    for (let tries = 0; tries < 20; tries += 1) {
      const [[pattern, change], site] = [pick(this.#random, changes), pickSite()];
      const subject = pattern.replace("SITE", site.id);
      const needsContact = /pods of west|drain of west|primary/.test(subject);
      if (this.#made.has(subject) || (needsContact && !scene.isConnected)) continue;
      const undo = await change(site);
      if (undo === undefined) continue;
      this.#made.set(subject, { undo, needsContact });
      return this.#wait();
    }
  }

  /** Now and then, the next change follows before the scene is stable, or the daemon restarts. */
  async #wait(): Promise<void> {
    const [scene, random] = [this.#scene, this.#random];
    await scene.run(STORED);
    if (this.#made.size > 0 && random() < 0.2) return;
    const restarts = random() < 0.12;
    if (restarts) await scene.restart(scene.east);
    if (restarts && !scene.isConnected) scene.setContact("unreachable");
    await scene.run(restarts ? STABLE : STABLE - STORED);
    await scene.judge();
  }

  #failReadiness(site: DaySite, pods: readonly string[]): Undo {
    this.#scene.note(`${pods.length} of ${site.pods.size} pods of ${site.id} are not ready`);
    site.set(pods, "unready");
    return () => site.set(pods, "ready");
  }

  #deletePods(site: DaySite): Undo {
    const pods = site.ready;
    this.#scene.note(`the pods of ${site.id} are deleted`);
    site.set(pods, undefined);
    return () => site.add(pods.length);
  }

  /** A rollout renames a container port, so that the Service's `targetPort` matches none. */
  async #renamePort(site: DaySite): Promise<Undo> {
    const { name } = pick(this.#random, [HTTP_PORT, ADMIN_PORT]);
    this.#scene.note(`${site.id} rolls out pods without port ${name}`);
    await this.#rollOut(site, name);
    return () => this.#rollOut(site, undefined);
  }

  async #rollOut(site: DaySite, lackedPort: string | undefined): Promise<void> {
    for (const old of site.ready) {
      const address = site.newAddress();
      if (lackedPort !== undefined) site.cluster.lackedPorts.set(address, lackedPort);
      site.set([address], "ready");
      site.set([old], "terminating");
      await this.#scene.run(WRITTEN);
      site.set([old], undefined);
    }
  }

  /** The pods stay ready. In east, they are local pods. */
  #refuse(site: DaySite, ports: readonly { readonly name: string }[]): Undo {
    this.#scene.note(`the pods of ${site.id} refuse connections at ${ports.map(({ name }) => name).join()}`);
    for (const { name } of ports) site.refusedPorts.add(name);
    return () => site.refusedPorts.clear();
  }

  /** @param isDown whether the pods of west fall silent too */
  async #loseContact(site: DaySite, isDown: boolean): Promise<Undo | undefined> {
    const scene = this.#scene;
    if (site !== scene.west) return undefined;
    if (isDown) scene.note("west loses power");
    scene.isWestDown = isDown;
    scene.setContact("suspect");
    await scene.run(2);
    scene.setContact("unreachable");
    return () => {
      scene.isWestDown = false;
      scene.setContact("connected");
    };
  }

  /** The drain is removed, or expires. */
  #drain(site: DaySite): Undo {
    const scene = this.#scene;
    const drainFor = (seconds: number) =>
      site.annotate(DRAIN_ANNOTATION, new Date(scene.clock.wall() + seconds * SECOND_MS).toISOString());
    scene.note(`${site.id} drains its export`);
    drainFor(HOUR);
    if (this.#random() < 0.5) return () => site.annotate(DRAIN_ANNOTATION, undefined);
    return async () => {
      drainFor(WRITTEN);
      await scene.run(WRITTEN);
    };
  }

  #setWeightToZero(site: DaySite): Undo {
    this.#scene.setWeight(site, 0);
    return () => this.#scene.setWeight(site, undefined);
  }

  /** If the service had no policy, undoing this deletes the new one. */
  #preferOther(site: DaySite): Undo {
    const scene = this.#scene;
    const { policy, rules } = scene;
    scene.setPolicy({ ...rules, tiers: [{ kind: "clusters", clusters: [this.#otherOf(site).id] }] });
    return () => scene.setPolicy(policy);
  }

  async #promoteOther(site: DaySite): Promise<Undo> {
    await this.#scene.promote(this.#otherOf(site));
    return () => this.#scene.promote(undefined);
  }

  #pause(): Undo {
    this.#scene.pause(HOUR);
    return () => this.#scene.pause(0);
  }

  #otherOf(site: DaySite): DaySite {
    return this.#scene.sites.find((each) => each !== site)!;
  }
}
