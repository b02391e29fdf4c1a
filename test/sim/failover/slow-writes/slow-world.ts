import assert from "node:assert/strict";
import { OWN_ENDPOINTS_LABEL } from "../../../../src/model/well-known-labels.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { labelsOf } from "../../../kubernetes/world.ts";
import { pick, seededRandom } from "../../world/random.ts";
import { chosenIn } from "../data-plane.ts";
import type { SimulatedPlane } from "../judge/data-planes.ts";
import { CART, EAST, SECOND_MS } from "../scene.ts";
import { PROMPT, type WriteFate } from "./slow-api.ts";
import { SlowScene, WEST_POD } from "./slow-scene.ts";

export const SLOW_STEPS = 3;
const TICK_MS = 500;
const WATCHED = ["services", "endpointslices", "serviceimports", "clustersetmembers"];
const WATCH_LAGS_MS = [0, 0, 200, 1_500];
const SLOWEST_WRITE_MS = 12 * SECOND_MS;
/** Time to react to a change through lagging watches. It is too short for the slowest write of a Service. */
const REACTION_MS = 6 * SECOND_MS;
/** All holds, returns and suspensions of the selector end within this time. */
const RECOVERY_MS = 1_000 * SECOND_MS;

/** Makes changes and undoes them while their writes of the derived Service are in flight. It judges a client in `east` throughout. */
export class SlowWorld implements AsyncDisposable {
  readonly #scene: SlowScene;
  readonly #random: Random;
  /** Separate, so that the changes of a seed do not depend on the number of writes. */
  readonly #writeRandom: Random;
  /** Since when each rule is broken. */
  readonly #brokenSinceMs = new Map<string, number>();

  constructor(seed: string, dataPlane: SimulatedPlane) {
    this.#scene = new SlowScene(seed, dataPlane);
    if (this.#scene.cluster.linkerd !== undefined) this.#scene.cluster.linkerd.reusesNames = false;
    this.#random = seededRandom(seed);
    this.#writeRandom = seededRandom(`${seed} writes`);
  }

  get steps(): readonly string[] {
    return this.#scene.steps;
  }

  begin(): Promise<void> {
    return this.#scene.begin();
  }

  /** Plays one slow period with up to two overlapping changes. Afterwards, everything must be as before. */
  async step(): Promise<void> {
    const [scene, random] = [this.#scene, this.#random];
    this.#slowDown();
    const all = Object.entries(this.#changes());
    const changes = [pick(random, all), pick(random, all)];
    const active = new Set<string>();
    // A change that is picked twice is made, undone, and then repeated.
    for (const [name, apply] of [...changes, ...(random() < 0.5 ? changes : changes.toReversed())]) {
      const isOn = !active.delete(name);
      if (isOn) active.add(name);
      scene.steps.push(`${name} ${isOn ? "begins" : "ends"}`);
      apply(isOn);
      await this.#judgeFor(pick(random, [0.5, 1, 3, 8, 14]) * SECOND_MS);
    }
    await this.#judgeFor(2 * SLOWEST_WRITE_MS);
    scene.api.nextFate = () => PROMPT;
    await scene.passTime(RECOVERY_MS);
    this.#brokenSinceMs.clear();
    assert.deepEqual(scene.reached, scene.localPods, "all traffic has returned");
    scene.cluster.checkCilium(CART);
    scene.cluster.checkLinkerd();
    assert.equal(labelsOf(scene.cluster.derivedOf(CART))[OWN_ENDPOINTS_LABEL], "kubernetes");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }

  #changes(): Readonly<Record<string, (isOn: boolean) => void>> {
    const scene = this.#scene;
    return {
      "a drain": (isOn) => scene.setDrained(isOn),
      "a promotion": (isOn) => scene.setPromoted(isOn),
      "a port rename": (isOn) => scene.renamePort(isOn ? pick(this.#random, ["web", "api"]) : "http"),
      "a node failure": (isOn) => scene.setDownNodes(EAST, new Set(isOn ? ["node-0"] : [])),
      "an outage of the local pods": (isOn) => scene.replacePods(isOn ? 0 : 4),
      "a rollout": () => scene.replacePods(),
    };
  }

  #slowDown(): void {
    const { api, steps } = this.#scene;
    const fates = [1, 2].map(
      (): WriteFate => ({
        result: pick(this.#random, ["succeeds", "fails", "late"] as const),
        afterMs: pick(this.#random, [SECOND_MS, SLOWEST_WRITE_MS, SLOWEST_WRITE_MS]),
      }),
    );
    api.nextFate = () => pick(this.#writeRandom, fates);
    for (const resource of WATCHED) api.watchLagsMs.set(resource, pick(this.#random, WATCH_LAGS_MS));
    steps.push(`writes: ${JSON.stringify(fates)}; lag of watches: ${JSON.stringify([...api.watchLagsMs])}`);
  }

  async #judgeFor(ms: number): Promise<void> {
    const { clock, cluster, steps } = this.#scene;
    steps.push(`${ms / SECOND_MS} s pass`);
    // Each change gives the daemon a new time to react.
    this.#brokenSinceMs.clear();
    for (let passedMs = 0; passedMs < ms; passedMs += TICK_MS) {
      await clock.advance(TICK_MS);
      if (cluster.failure !== undefined) throw cluster.failure;
      this.#judge();
    }
  }

  #judge(): void {
    const { reached, localPods, imported, isPromoted, cluster, dataPlane, daemon } = this.#scene;
    const local = reached.filter((address) => address !== WEST_POD);
    const chosen = [...chosenIn(imported)];
    // On these data planes, a reserve may need the daemon.
    const hasReserve = dataPlane !== "kube-router" && dataPlane !== "ovn-kubernetes";
    this.#expect("the port has an endpoint", reached.length > 0, hasReserve ? 0 : REACTION_MS);
    this.#expect(
      "each local address has a pod",
      local.every((address) => localPods.includes(address)),
    );
    const isWaiting = isPromoted && local.length > 0;
    this.#expect("clients reach one database", !(isWaiting && reached.includes(WEST_POD)));
    this.#expect(
      "clients reach each chosen pod",
      isWaiting || chosen.every((each) => reached.includes(each)),
    );
    const isDrained = imported.clusters.some(({ eligibility }) => eligibility?.kind === "draining");
    const isReportedDone = isPromoted
      ? daemon!.kubernetes.reports.termProgress(imported).applied
      : isDrained && daemon!.kubernetes.reports.importFacts(imported).drainedInUse === undefined;
    this.#expect(
      "a drain or promotion that is reported as done is done",
      !isReportedDone || local.length === 0,
    );
    if (dataPlane !== "cilium") return;
    const lacksPod = cluster.missingInCilium(CART).some((backend) => chosen.includes(backend.split(":")[0]!));
    this.#expect(
      "Cilium lacks no chosen pod for longer than one write",
      !lacksPod,
      SLOWEST_WRITE_MS + REACTION_MS,
    );
  }

  #expect(rule: string, holds: boolean, graceMs = REACTION_MS): void {
    const nowMs = this.#scene.clock.now();
    if (holds) this.#brokenSinceMs.delete(rule);
    else if (nowMs - this.#brokenSinceMs.getOrInsert(rule, nowMs) >= graceMs)
      assert.fail(`broken rule: ${rule}. Clients reach [${this.#scene.reached.join(", ")}]`);
  }
}
