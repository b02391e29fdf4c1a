import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { seconds } from "../failures/staged/results.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { type Client, ClientPod, type Settings } from "./client-pod.ts";
import { STEADY_MS } from "./results.ts";

/** Pods with different settings whose clients go through a scene together. */
export class Measurement implements AsyncDisposable {
  readonly #pods: readonly ClientPod[];

  private constructor(pods: readonly ClientPod[]) {
    this.#pods = pods;
  }

  /** @param waitFile the clients start when this file is gone */
  static async start(
    clients: Partial<Record<Settings, readonly Client[]>>,
    waitFile?: string,
  ): Promise<Measurement> {
    const pods = Object.entries(clients).map(([settings, names]) =>
      ClientPod.start(settings as Settings, names, waitFile),
    );
    return new Measurement(await Promise.all(pods));
  }

  pod(settings: Settings): ClientPod {
    return this.#pods.find((pod) => pod.settings === settings)!;
  }

  async untilAnsweredBy(cluster: TestCluster): Promise<void> {
    for (const pod of this.#pods) await pod.untilAnsweredBy(cluster);
  }

  /** Prints after how many seconds each client has moved. It waits for all of them, but at most until `forMs` after `sinceMs`. */
  async observeMove(title: string, to: TestCluster, sinceMs: number, forMs: number): Promise<void> {
    const hasMoved = ({ clients, results }: ClientPod): boolean =>
      clients.every((client) => results.movedAfterMs(client, to, sinceMs) !== undefined);
    while (!this.#pods.every(hasMoved) && Date.now() < sinceMs + forMs + STEADY_MS) await sleep(2_000);
    this.print(`${title}: seconds until ${to.id} responds (failures)`, ({ results }, client) => {
      const time = seconds(results.movedAfterMs(client, to, sinceMs)) || `over ${forMs / 1_000}`;
      return `${time} (${results.failures(client, sinceMs).length})`;
    });
  }

  /** Asserts that clients have moved within the limit. */
  assertMoved(
    settings: Settings,
    clients: readonly Client[],
    to: TestCluster,
    sinceMs: number,
    limitMs: number,
  ): void {
    const late = clients.filter((client) => {
      const afterMs = this.pod(settings).results.movedAfterMs(client, to, sinceMs);
      return afterMs === undefined || afterMs > limitMs;
    });
    assert.deepEqual(
      late,
      [],
      `${settings}: ${late.join(", ")} did not move to ${to.id} within ${seconds(limitMs)} s`,
    );
  }

  /** Prints a table with a row for each client, and a column for each pod. */
  print(title: string, cell: (pod: ClientPod, client: Client) => string | number): void {
    const rows = Array.from(new Set(this.#pods.flatMap(({ clients }) => clients)), (client) => [
      client,
      ...this.#pods.map((pod) => (pod.clients.includes(client) ? String(cell(pod, client)) : "")),
    ]);
    const head = ["", ...this.#pods.map(({ settings }) => settings)];
    const lines = [head, ...rows].map((row) =>
      row
        .map((text) => text.padEnd(22))
        .join("")
        .trimEnd(),
    );
    console.log([title, ...lines].join("\n  "));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const pod of this.#pods) await pod[Symbol.asyncDispose]();
  }
}
