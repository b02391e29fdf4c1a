import assert from "node:assert/strict";
import type { Random } from "../../../../src/runtime/random.ts";
import { fields } from "../../../../src/text/json.ts";
import { status } from "../../../kubernetes/memory-api.ts";
import { EXPORTS, IMPORTS } from "../../../kubernetes/world.ts";
import { pick, seededRandom } from "../../world/random.ts";
import { ALL, EXCEPT_LEASE, HalfFailureScene, type SceneReplica } from "./scene.ts";

/** The last step ends all faults. */
export const TAKEOVER_STEPS = 31;
const MAX_REPLICAS_STARTED = 5;
/** Two checks of the watches: the first may have begun during a fault. */
const CONVERGENCE_MS = 150_000;
const STALLED_KINDS = [ALL, EXCEPT_LEASE, /services/, /serviceexports/, /endpointslices/];

interface Service {
  readonly name: string;
  /** The last byte of the only pod's address. Each pod has a higher one than all before it. */
  pod: number;
  port: number;
  isDrained: boolean;
  isExported: boolean;
  /** What west had after the last log. */
  readonly inWest: { pod: number; isExported: boolean };
  /** How often the export has been deleted or created, and west has not followed. */
  pendingToggles: number;
  /** The replicas whose watch was late at a creation of the export. Each may publish that creation once. */
  readonly missedCreation: Set<SceneReplica>;
  /** The replicas whose watch of EndpointSlices was late at its last creation. Each may publish an old pod once. */
  createdWithOldPods: Set<SceneReplica>;
}

/**
 * The Lease passes between replicas whose watches stall, whose reads fail, and that lose their session, while services change.
 * West must never return to an older pod, nor gain or lose an export by itself. The only exceptions are the prices of D66.
 */
export class TakeoverWorld implements AsyncDisposable {
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #scene = new HalfFailureScene();
  readonly #services: readonly Service[];
  /** All replicas that were started, in that order. */
  readonly #replicas: SceneReplica[] = [];
  readonly #stopped = new Set<SceneReplica>();
  readonly #violations: string[] = [];
  #lastPod = 10;

  constructor(seed: string) {
    this.#random = seededRandom(seed);
    this.#services = ["cart", "orders", "search"].map((name) => {
      this.#lastPod += 1;
      const state = { pod: this.#lastPod, isExported: true };
      this.#scene.export(name, addressOf(state.pod));
      const history = {
        inWest: state,
        pendingToggles: 0,
        missedCreation: new Set<SceneReplica>(),
        createdWithOldPods: new Set<SceneReplica>(),
      };
      return { name, ...state, port: 80, isDrained: false, ...history };
    });
  }

  get #leader(): SceneReplica | undefined {
    return this.#replicas.find(({ elector }) => elector.isLeader);
  }

  async begin(): Promise<void> {
    this.#replicas.push(await this.#scene.start(), await this.#scene.start());
    this.#scene.onLog = (signer) => {
      for (const service of this.#services) this.#judge(service, signer);
    };
  }

  async step(): Promise<void> {
    if (this.steps.length === TAKEOVER_STEPS - 1) await this.#heal();
    else {
      const text = await (this.#random() < 0.5 ? this.#changeService() : this.#stageFault());
      const waitMs = pick(this.#random, [0, 50, 400, 1_500, 7_000]);
      this.steps.push(`${text}; ${waitMs} ms pass`);
      await this.#scene.clock.advance(waitMs);
    }
    assert.equal(this.#violations.join("\n"), "");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }

  #changeService(): string {
    const scene = this.#scene;
    const service = pick(this.#random, this.#services);
    const { name } = service;
    const change = pick(this.#random, ["pod", "pod", "port", "drain", "export"] as const);
    if (change === "pod") {
      this.#lastPod += 1;
      service.pod = this.#lastPod;
      scene.setPod(name, addressOf(service.pod));
    } else if (change === "port") {
      service.port += 1;
      scene.setPort(name, service.port);
    } else if (change === "drain" && service.isExported) {
      service.isDrained = !service.isDrained;
      scene.annotate(name, service.isDrained ? { "causeway.dev/drain": "true" } : {});
    } else {
      service.isExported = !service.isExported;
      service.isDrained = false;
      service.pendingToggles += 1;
      if (service.isExported) {
        const listLate = (plural: string) => this.#replicas.filter(({ balancer }) => balancer.isLate(plural));
        for (const each of listLate("serviceexports")) service.missedCreation.add(each);
        service.createdWithOldPods = new Set(listLate("endpointslices"));
        scene.annotate(name, {});
      } else scene.api.remove(EXPORTS, `shop/${name}`);
    }
    return `${name} becomes ${wantedText(service)}`;
  }

  #stageFault(): string | Promise<string> {
    const running = this.#replicas.filter((each) => !this.#stopped.has(each));
    const replica = pick(this.#random, running);
    const faults = [
      () => this.#stall(replica),
      () => this.#stall(replica),
      () => this.#changeServer(replica),
      () => this.#toggleSession(),
      () => this.#failRenewals(),
      () => this.#failRenewals(),
      () => this.#replaceLeader(),
      () => this.#interruptApi(),
    ];
    return pick(this.#random, faults)();
  }

  #stall(replica: SceneReplica): string {
    const kinds = pick(this.#random, STALLED_KINDS);
    const lagMs = pick(this.#random, [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 800, 3_000]);
    replica.balancer.stall(kinds, lagMs);
    return `the watches ${kinds} of ${this.#nameOf(replica)} lag by ${lagMs} ms`;
  }

  #changeServer(replica: SceneReplica): string {
    const isSick = this.#random() < 0.6;
    replica.balancer.isNextSick = () => isSick;
    return `new connections of ${this.#nameOf(replica)} reach a ${isSick ? "sick" : "working"} server`;
  }

  #toggleSession(): string {
    const scene = this.#scene;
    if (scene.areConnected) scene.areConnected = false;
    else scene.reconnect();
    return `the replicas ${scene.areConnected ? "regain" : "lose"} their session`;
  }

  #failRenewals(): string {
    const { api, clock } = this.#scene;
    const name = this.#nameOf(this.#leader);
    const durationMs = pick(this.#random, [4_500, 8_000]);
    const untilMs = clock.now() + durationMs;
    api.fault = ({ body }) =>
      fields(body.spec).holderIdentity === `${name}_1` && clock.now() < untilMs
        ? status(504, "Timeout", "too slow")
        : undefined;
    return `the renewals of ${name} fail for ${durationMs} ms`;
  }

  async #replaceLeader(): Promise<string> {
    const leader = this.#leader;
    if (leader === undefined || this.#replicas.length === MAX_REPLICAS_STARTED) return "nothing happens";
    this.#stopped.add(leader);
    void leader.elector.release();
    await this.#scene.clock.advance(10);
    this.#replicas.push(await this.#scene.connect());
    return `${this.#nameOf(leader)} releases the Lease, and ${this.#nameOf(this.#replicas.at(-1))} starts`;
  }

  async #interruptApi(): Promise<string> {
    const { api, clock } = this.#scene;
    const durationMs = pick(this.#random, [500, 7_000]);
    api.goAway();
    await clock.advance(durationMs);
    api.comeBack();
    return `the API server is away for ${durationMs} ms`;
  }

  async #heal(): Promise<void> {
    const scene = this.#scene;
    this.steps.push("all faults end");
    scene.reconnect();
    scene.api.fault = () => undefined;
    for (const { balancer } of this.#replicas) balancer.isNextSick = () => false;
    const endMs = scene.clock.now() + CONVERGENCE_MS;
    while (this.#findDifferences().length > 0 && scene.clock.now() < endMs) await scene.clock.advance(5_000);
    await scene.clock.advance(10_000);
    this.#violations.push(...this.#findDifferences());
    assert.equal(
      this.#leader?.daemon.pipeline.takeover.gate.waiting.size,
      0,
      "no export may wait at the end",
    );
  }

  #findDifferences(): readonly string[] {
    return this.#services.flatMap((service) => {
      const { name, isExported } = service;
      const state = this.#scene.inWest(name);
      const found = state
        ? exportText(
            state.endpoints[0]?.address,
            state.record.ports[0]?.port,
            state.record.drain !== undefined,
          )
        : "not exported";
      if (found !== wantedText(service))
        return `west has ${name} as ${found}, expected ${wantedText(service)}`;
      const isImported = this.#scene.api.get(IMPORTS, `shop/${name}`) !== undefined;
      return isImported === isExported ? [] : `east ${isImported ? "has an" : "has no"} import of ${name}`;
    });
  }

  #judge(service: Service, signer: SceneReplica): void {
    const { name, inWest } = service;
    const address = this.#scene.podInWest(name);
    const isExported = this.#scene.inWest(name) !== undefined;
    const pod = address === undefined ? inWest.pod : Number(address.split(".")[3]);
    // The prices of D66: the leader has missed a change both in a watch and in the log, or a watch was late at the export's creation.
    const lacksLog = this.#scene.hasMissedLog(signer);
    const report = (text: string, isPrice: boolean): void => {
      if (!isPrice) this.#violations.push(`${this.#nameOf(signer)} ${text}`);
    };
    if (pod < inWest.pod)
      report(
        `returned ${name} from pod ${addressOf(inWest.pod)} to ${address}`,
        signer.balancer.isLate("endpointslices") &&
          (lacksLog || !inWest.isExported || service.createdWithOldPods.delete(signer)),
      );
    if (isExported !== inWest.isExported) service.pendingToggles -= 1;
    if (service.pendingToggles < 0) {
      report(
        isExported ? `published the deleted export ${name}` : `withdrew the live export ${name}`,
        (signer.balancer.isLate("serviceexports") && lacksLog) ||
          (isExported && service.missedCreation.delete(signer)),
      );
      service.pendingToggles = 1; // Its correction.
    }
    Object.assign(inWest, { pod, isExported });
  }

  #nameOf(replica: SceneReplica | undefined): string {
    return replica ? `replica-${this.#replicas.indexOf(replica)}` : "no replica";
  }
}

function addressOf(pod: number): string {
  return `10.1.0.${pod}`;
}

function wantedText({ isExported, pod, port, isDrained }: Service): string {
  return isExported ? exportText(addressOf(pod), port, isDrained) : "not exported";
}

function exportText(address: string | undefined, port: number | undefined, isDrained: boolean): string {
  return `${address}:${port}${isDrained ? ", drained" : ""}`;
}
