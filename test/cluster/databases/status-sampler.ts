import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { TestCluster } from "../support/test-cluster.ts";
import { clusters, type Members, shell, until } from "./members.ts";

/** A daemon learns of an unready pod through the API server and gossip. That needs seconds if all clusters share a busy machine. */
const LAG_MS = 15_000;
/** Each sample starts a program, which competes with the database for CPU time. */
const PAUSE_MS = 2_000;

interface Sample {
  readonly time: string;
  readonly cluster: string;
  readonly exitStatus: number;
  /** Set if no member was ready after the command: how long that had lasted before the command. */
  readonly outageMs: number | undefined;
}

/** Runs `causeway status` in one cluster after the other, and compares its exit status with the readiness of the pods. */
export class StatusSampler {
  readonly #members: Members;
  readonly #samples: Sample[] = [];
  /** Whether every cluster has had a member. A cluster without the namespace does not import the service. */
  #isInstalled = false;
  #outageStartMs: number | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(members: Members) {
    this.#members = members;
  }

  start(): void {
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Waits until each cluster has a new sample from an outage that it must know. */
  untilOutageSampled(): Promise<void> {
    const first = this.#samples.length;
    return until("samples of the outage", () => {
      const sampled = this.#samples.slice(first).filter(isInLastingOutage);
      return new Set(sampled.map(({ cluster }) => cluster)).size === clusters.length;
    });
  }

  /** Asserts that the exit status was 0 only while a member was ready. @returns a summary of the samples */
  assertTruthful(): string {
    const good = this.#samples.filter(({ exitStatus }) => exitStatus === 0);
    assert.ok(good.length > 0, "status never exited with 0");
    assert.deepEqual(good.filter(isInLastingOutage), []);
    const failed = this.#samples.filter(({ exitStatus }) => exitStatus > 2);
    assert.deepEqual(failed.filter(isInLastingOutage), [], "status failed instead of reporting the outage");
    const inOutage = this.#samples.filter(({ outageMs }) => outageMs !== undefined);
    const late = inOutage.filter(({ exitStatus }) => exitStatus === 0);
    return `${this.#samples.length} samples, ${good.length} with 0, ${inOutage.length} without a ready member. Both: ${JSON.stringify(late)}`;
  }

  async #run(): Promise<void> {
    for (let turn = 0; !this.#isStopped; turn++) {
      this.#samples.push(await this.#sample(clusters[turn % clusters.length]!));
      await sleep(PAUSE_MS);
    }
  }

  async #sample(cluster: TestCluster): Promise<Sample> {
    const startMs = Date.now();
    const exitStatus = Number(await shell.run("causeway status > /dev/null && echo 0 || echo $?", cluster));
    const readiness = await this.#members.readiness();
    this.#isInstalled ||= readiness.length === clusters.length;
    if (readiness.includes(true)) this.#outageStartMs = undefined;
    else if (this.#isInstalled) this.#outageStartMs ??= Date.now();
    const outageMs = this.#outageStartMs && Math.max(0, startMs - this.#outageStartMs);
    return { time: new Date(startMs).toISOString(), cluster: cluster.id, exitStatus, outageMs };
  }
}

function isInLastingOutage({ outageMs = 0 }: Sample): boolean {
  return outageMs > LAG_MS;
}
