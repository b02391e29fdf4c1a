import type { Random } from "../../../src/runtime/random.ts";
import { HTTP } from "../../resolve/builders.ts";
import { pick, seededRandom } from "../world/random.ts";
import { AttachedServices } from "./attached.ts";
import { RandomChanges } from "./changes.ts";
import type { SimulatedPlane } from "./judge/data-planes.ts";
import { checkClients } from "./judge-scene.ts";
import { OtherControllers } from "./other-controllers.ts";
import { RuleChecker } from "./rule-checker.ts";
import { DNS_PORT, PORTS, Scene, SECOND_MS } from "./scene.ts";

const POD_PORTS = [
  { ...HTTP, targetPort: 8080 },
  { ...DNS_PORT, targetPort: 53 },
];

/** Makes random changes, also while the daemon still writes the previous ones, and checks the rules after each step and write. */
export class FailoverWorld implements AsyncDisposable {
  readonly #random: Random;
  readonly #scene: Scene;
  readonly #changes: RandomChanges;
  readonly #checker: RuleChecker;
  readonly #others: OtherControllers;

  /** @param troubleRatio the chance of each: a hanging webhook, finalizers, and defaults from admission */
  constructor(seed: string, dataPlane?: SimulatedPlane, troubleRatio = 0.3) {
    this.#random = seededRandom(seed);
    this.#scene = new Scene(seed, POD_PORTS, { dataPlane });
    const attached = new AttachedServices(
      this.#scene.cluster,
      PORTS.map(({ name }) => name),
    );
    const hasQuota = seededRandom(`${seed} slices`)() < 0.35;
    const hasWebhook = seededRandom(`${seed} webhook`)() < troubleRatio;
    this.#changes = new RandomChanges(this.#scene, attached, this.#random, { hasQuota, hasWebhook });
    this.#others = new OtherControllers(
      this.#scene.cluster.api,
      seededRandom(`${seed} admission`),
      troubleRatio,
    );
    this.#checker = new RuleChecker(this.#scene, attached);
  }

  get steps(): readonly string[] {
    return this.#scene.steps;
  }

  begin(): Promise<void> {
    return this.#changes.begin();
  }

  /** Makes a random change, or lets time pass, and checks all rules. */
  async step(): Promise<void> {
    const random = this.#random;
    const scene = this.#scene;
    if (random() < 0.45) await scene.passTime(pick(random, [0.05, 0.3, 1, 7, 7, 61, 400, 1_000]) * SECOND_MS);
    else {
      const isOwn = random() < 0.4;
      if (!isOwn) this.#checker.forgetReserve();
      scene.steps.push(await this.#changes.change(isOwn));
      const action = isOwn ? undefined : this.#others.act();
      if (action !== undefined) scene.steps.push(action);
      await scene.clock.advance(0);
      scene.disturbedMs = scene.clock.now();
    }
    this.#others.check();
    const isSettled = await this.#checker.check();
    if (isSettled) await checkClients(scene);
    if (isSettled && random() < 0.2) await this.#checker.checkRestart(this.#others.addsDefaults);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }
}
