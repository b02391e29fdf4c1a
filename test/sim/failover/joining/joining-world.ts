import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { type ClusterId, parseClusterId } from "../../../../src/model/names.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { LAST_RELEASE } from "../../../released/released.ts";
import { whyNoRelease } from "../../../released/source.ts";
import { between, pick, seededRandom } from "../../world/random.ts";
import { extractVersion, loadVersion, type Version } from "../against/version.ts";
import { JoiningJudge, type Place } from "./joining-judge.ts";
import { type JoiningPeer, JoiningScene } from "./joining-scene.ts";
import { CALICO, CILIUM_WITH_ROOM } from "./networks.ts";

export const JOINING_STEPS = 14;
const PEERS = ["west", "north", "south"].map(parseClusterId);
const PLACES: readonly Place[] = ["own range", "own range", "own range", "unused part", "overlap"];
const HIDDEN = [undefined, undefined, "port 7301", "everything"] as const;
const OWN_PODS = ["192.168.1.1", "192.168.2.1"];

let lastRelease: Promise<Version> | undefined;

/**
 * Peers join from Git, with and without routes, inside and outside the pod ranges of east, and some are hidden from its daemon. Routes are
 * added and policies removed, between rollouts, restarts, changes of the leader, and times in which no EndpointSlice lists a daemon. Some
 * seeds begin with the last release, and upgrade.
 */
export class JoiningWorld implements AsyncDisposable {
  readonly steps: string[] = [];
  readonly judge: JoiningJudge;
  readonly #random: Random;
  readonly #scene: JoiningScene;
  /** The first three parts of the pod addresses of each peer. */
  readonly #subnets = new Map<ClusterId, string>();
  #lastHost = 10;

  constructor(seed: string) {
    this.#random = seededRandom(seed);
    this.#scene = new JoiningScene(pick(this.#random, [CALICO, CILIUM_WITH_ROOM]), seed);
    this.judge = new JoiningJudge(this.#scene);
  }

  async begin(): Promise<void> {
    const scene = this.#scene;
    scene.setOwnPods(OWN_PODS);
    // A copy of the code, as in `sim:bugs`, has no Git history.
    if (this.#random() < 0.4 && !whyNoRelease()) return this.#upgrade();
    await scene.restart();
    await this.#play(this.#join());
  }

  async step(): Promise<void> {
    const changes = [
      () => this.#join(),
      () => this.#addRoute(),
      () => this.#removePolicy(),
      () => this.#rollOut(),
      () => this.#restartPeer(),
      () => this.#scaleOwnPods(),
      () => this.#unlistPeer(),
      () => this.#unlistReplicas(),
      () => this.#restart(),
      () => this.#changeLeader(),
      () => this.#changeLeader(),
    ];
    await this.#play(await pick(this.#random, changes)());
  }

  /** After all repairs, each peer without an overlap must have its traffic. */
  async end(): Promise<void> {
    for (const [id, peer] of this.#scene.peers) {
      peer.hasRoute = this.judge.placeOf(id) !== "overlap";
      peer.hidden = undefined;
    }
    await this.#play("all routes exist, and no policy hides a peer", 20);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }

  async #play(step: string, seconds = pick(this.#random, [0.5, 1, 3, 12, 12, 30, 75])): Promise<void> {
    this.steps.push(`${(this.#scene.clock.now() / 1_000).toFixed(1)} s: ${step}`);
    await this.#scene.run(seconds, () => this.judge.check());
  }

  async #upgrade(): Promise<void> {
    const scene = this.#scene;
    lastRelease ??= loadLastRelease();
    await scene.restart(0, (await lastRelease).start);
    for (let count = between(this.#random, 1, 2); count > 0; count -= 1)
      this.steps.push(`with the last release: ${this.#join()}`);
    await scene.run(between(this.#random, 15, 70));
    this.judge.beforeUpgrade();
    const isRolling = this.#random() < 0.5;
    if (isRolling) {
      await scene.startFollower();
      await scene.run(between(this.#random, 1, 20));
      await scene.handOver();
    } else await scene.restart();
    this.judge.leaderChanged(0);
    await this.#play(isRolling ? "a rolling upgrade" : "an upgrade");
  }

  #join(): string {
    const scene = this.#scene;
    const index = scene.peers.size;
    const id = PEERS[index];
    if (id === undefined) return "no change";
    const place = pick(this.#random, PLACES);
    const subnet = place === "own range" ? `10.${index + 2}.1` : `192.168.${200 + index}`;
    this.#subnets.set(id, subnet);
    const hasRoute = place !== "overlap" && this.#random() < 0.6;
    const hidden = HIDDEN[between(this.#random, 0, HIDDEN.length - 1)];
    this.judge.joined(id, place);
    scene.join(id, { daemon: `${subnet}.1`, pods: this.#createPods(id), hasRoute, hidden });
    return `${id} joins: ${place}, ${hasRoute ? "a" : "no"} route, ${hidden ?? "nothing"} is hidden`;
  }

  /** With an overlap, a local pod of another application has the address of the first pod. */
  #createPods(id: ClusterId): readonly string[] {
    const length = between(this.#random, 1, 4);
    const pods = Array.from({ length }, () => `${this.#subnets.get(id)}.${++this.#lastHost}`);
    if (this.judge.placeOf(id) === "overlap") this.#scene.others.add(pods[0]!);
    return pods;
  }

  #pickPeer(): readonly [ClusterId, JoiningPeer] {
    return pick(this.#random, [...this.#scene.peers]);
  }

  #addRoute(): string {
    const [id, peer] = this.#pickPeer();
    if (this.judge.placeOf(id) === "overlap") return "no change";
    peer.hasRoute = true;
    return `${id} has a route`;
  }

  #removePolicy(): string {
    const [id, peer] = this.#pickPeer();
    const isPartial = peer.hidden === "everything" && this.#random() < 0.5;
    peer.hidden = isPartial ? "port 7301" : undefined;
    return `of ${id}, ${peer.hidden ?? "nothing"} is hidden`;
  }

  #rollOut(): string {
    const [id, peer] = this.#pickPeer();
    peer.pods = this.#createPods(id);
    return `${id} has the pods ${peer.pods.join(", ")}`;
  }

  async #restartPeer(): Promise<string> {
    const [id, peer] = this.#pickPeer();
    peer.verdict = "restarting";
    await this.#play(`the daemon of ${id} restarts`, between(this.#random, 2, 15));
    peer.verdict = undefined;
    peer.publishedHosts = undefined;
    return `the daemon of ${id} is back`;
  }

  async #unlistPeer(): Promise<string> {
    const [id] = this.#pickPeer();
    await this.#scene.unlistDaemonOf(id);
    return `no slice lists the daemon of ${id}`;
  }

  /** This lasts until the next replica starts. */
  #unlistReplicas(): string {
    this.#scene.listReplicas([]);
    return "no slice lists the replicas of east";
  }

  #scaleOwnPods(): string {
    const pods = this.judge.hasOwnPods ? [] : OWN_PODS;
    this.#scene.setOwnPods(pods);
    return `east has ${pods.length} pods`;
  }

  async #restart(): Promise<string> {
    const delayMs = pick(this.#random, [0, 1_000, 8_000]);
    this.#scene.listReplicas(CALICO.replicas);
    await this.#scene.restart(delayMs);
    this.judge.leaderChanged(delayMs);
    return `east restarts, and has contact after ${delayMs} ms`;
  }

  async #changeLeader(): Promise<string> {
    if (!this.#scene.hasFollower) {
      this.#scene.listReplicas(CALICO.replicas);
      await this.#scene.startFollower();
      return "a follower starts";
    }
    await this.#scene.handOver();
    this.judge.leaderChanged(0);
    return "the follower becomes the leader";
  }
}

async function loadLastRelease(): Promise<Version> {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-joining-`);
  extractVersion(folder.path, LAST_RELEASE);
  return await loadVersion(folder.path);
}
