import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { isOf, type Request, SYN_SENT_MS, type Traffic, type TrafficStats } from "../../support/traffic.ts";
import { seconds } from "./results.ts";
import { CONTROL } from "./shop.ts";
import { type Group, OBSERVED_MS, type Stage } from "./stage.ts";
import { CHECKED } from "./trial.ts";
import { TIMEOUT_MS, Workload, type WorkloadOptions } from "./workload.ts";

// The clients prefer their own cluster, and no pod fails. The control has equal pods and load, and `returnSeconds: 0`.

/** Time between a scale-down and the next release. The size falls after one minute. */
const BETWEEN_CHANGES_MS = 75_000;
/** Time for the daemon and kube-proxy to apply a change. */
const APPLY_MS = 5_000;
/** Each time that the service is awake is shorter than its return. */
const [RETURN_MS, AWAKE_MS] = [30_000, 12_000];

export const SCALING_CASES: Group = {
  name: "a Deployment stays smaller than it was",
  cases: [
    {
      name: "a rollout after a scale-down sends nothing to the standby",
      async run(stage) {
        const pair = await Pair.open(stage, "scaled-rollout", 7, { ownReplicas: 3, standbyReplicas: 3 });
        const sinceMs = Date.now();
        await pair.each((workload) => workload.scale(1));
        await sleep(BETWEEN_CHANGES_MS);
        await pair.each((workload) => workload.release());
        await pair.expectAllToStay("with the new pod");
        pair.assertNoneCrossed("since the scale-down", sinceMs);
        await assertNoWarning(stage, "scaled-rollout");
      },
    },
    {
      name: "a Recreate after a scale-down leaves nothing on a busy standby",
      async run(stage) {
        const deploymentSpec = { strategy: { type: "Recreate" } };
        const options = { ownReplicas: 6, standbyReplicas: 2, deploymentSpec };
        const pair = await Pair.open(stage, "scaled-recreate", 14, options);
        // Its own clients use 75 % of the standby.
        const ofStandby = pair.workloads.map((workload) => workload.startClient(15, stage.server));
        await pair.each((workload) => workload.scale(2));
        await sleep(BETWEEN_CHANGES_MS);
        await pair.each((workload) => workload.release());
        const sinceMs = await pair.expectAllToStay("with the new pods");
        for (const [checked, control] of [pair.clients, ofStandby])
          stage.expectNoHarm({
            checked: checked!.stats(CHECKED, sinceMs),
            control: control!.stats(CONTROL, sinceMs),
          });
        await assertNoWarning(stage, "scaled-recreate");
      },
    },
    {
      name: "a service that scales between zero and one pod forgets its four pods while it is awake",
      async run(stage) {
        const options = { ownReplicas: 4, standbyReplicas: 3, returnSeconds: RETURN_MS / 1_000 };
        const pair = await Pair.open(stage, "scaled-to-zero", 7, options);
        const sleepAndWake = () =>
          pair.each(async (workload, client) => {
            await workload.scale(0);
            await workload.untilAnswered(client, stage.server);
            await workload.scale(1);
            await workload.untilAnswered(client, stage.client);
          });
        await sleepAndWake();
        const wokenMs = Date.now();
        await sleep(AWAKE_MS);
        const [first] = pair.statsSince("in the first wake", wokenMs + APPLY_MS);
        assert.ok(first.worse > 0, "the first pod got the traffic of four");
        for (let leftMs = RETURN_MS - AWAKE_MS; leftMs > 0; leftMs -= AWAKE_MS) {
          await sleepAndWake();
          await sleep(Math.min(leftMs, AWAKE_MS));
        }
        await pair.expectAllToStay(`after ${seconds(RETURN_MS)} s awake`);
        await sleepAndWake();
        await pair.expectAllToStay("in the next wake");
      },
    },
  ],
};

/** The checked service and its control, each with a client in the client's cluster. */
class Pair {
  readonly workloads: readonly [checked: Workload, control: Workload];
  readonly clients: readonly Traffic[];
  readonly #stage: Stage;

  private constructor(stage: Stage, workloads: readonly [Workload, Workload], perSecond: number) {
    this.#stage = stage;
    this.workloads = workloads;
    this.clients = workloads.map((workload) => workload.startClient(perSecond));
  }

  /** @param perSecond the connections of each client */
  static async open(
    stage: Stage,
    namespace: string,
    perSecond: number,
    options: Omit<WorkloadOptions, "namespace" | "name" | "own" | "standby">,
  ): Promise<Pair> {
    const { client: own, server: standby, undo } = stage;
    await stage.createNamespace(namespace);
    const shared = { namespace, own, standby, ...options };
    const workloads = await Promise.all([
      Workload.open({ ...shared, name: CHECKED }, undo),
      Workload.open({ ...shared, name: CONTROL, returnSeconds: 0 }, undo),
    ]);
    const pair = new Pair(stage, workloads, perSecond);
    await sleep(APPLY_MS);
    await pair.each((workload, client) => workload.untilAnswered(client, own));
    return pair;
  }

  /** Changes both services at the same time. */
  async each(change: (workload: Workload, client: Traffic) => Promise<void>): Promise<void> {
    await Promise.all(this.workloads.map((workload, at) => change(workload, this.clients[at]!)));
  }

  /** Observes the clients once the last change is applied. No connection may reach the standby. @returns the start of that time */
  async expectAllToStay(when: string): Promise<number> {
    await this.each((workload, client) => workload.untilAnswered(client, this.#stage.client));
    const sinceMs = Date.now() + APPLY_MS;
    await sleep(APPLY_MS + OBSERVED_MS + TIMEOUT_MS);
    this.assertNoneCrossed(when, sinceMs);
    return sinceMs;
  }

  assertNoneCrossed(when: string, sinceMs: number): void {
    const { client: own, notes } = this.#stage;
    for (const { sent, lost } of this.statsSince(when, sinceMs)) assert.ok(lost < sent, notes.at(-1));
    for (const client of this.clients)
      for (const request of client.since(sinceMs)) {
        const { target, pod, atMs, sourcePort } = request;
        if (pod === undefined || isOf(own, pod)) continue;
        const crossing = `${when}, ${target} reached the standby after ${seconds(atMs - sinceMs)} s`;
        assert.ok(reusesLostPort(client, request, sinceMs), crossing);
        notes.push(`${crossing}: source port ${sourcePort} had lost a connection before`);
      }
  }

  /** Adds the results to the notes, too. */
  statsSince(when: string, sinceMs: number): readonly [checked: TrafficStats, control: TrafficStats] {
    const statsAt = (at: 0 | 1) =>
      this.clients[at]!.stats(this.workloads[at].name, sinceMs, this.#stage.client);
    const [checked, control] = [statsAt(0), statsAt(1)];
    this.#stage.notes.push(
      `${when}, ${checked.worse} of ${checked.sent} connections reached the standby, and ${control.worse} of the control's ${control.sent}`,
    );
    return [checked, control];
  }
}

/**
 * Whether a request has the source port of one that was lost before `beforeMs`. An overloaded standby drops SYNs, and connection
 * tracking then sends the next connection from that port to the same pod, whatever the EndpointSlices say.
 */
function reusesLostPort(client: Traffic, request: Request, beforeMs: number): boolean {
  return client
    .since(request.atMs - SYN_SENT_MS)
    .some(
      ({ pod, atMs, sourcePort }) =>
        pod === undefined && atMs < beforeMs && sourcePort === request.sourcePort,
    );
}

async function assertNoWarning({ set }: Stage, namespace: string): Promise<void> {
  const { problems } = await set.status();
  assert.deepEqual(
    problems.filter((text) => text.includes(`${namespace}/`) && !text.startsWith("info")),
    [],
  );
}
