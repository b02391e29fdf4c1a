import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import type { TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

/** A client has moved when it has used one cluster for this time. It exceeds the deadline, so no earlier request is pending. */
export const STEADY_MS = 6_000;
const LINE = /^(\S+) (\d+) (\d+) (.*)/;

/** A request, or a message or the end of a stream. Times are wall clock. */
export interface Result {
  readonly startMs: number;
  readonly endMs: number;
  /** The id of the cluster that has responded, or `failed` and the error. */
  readonly outcome: string;
}

export function hasFailed({ outcome }: Result): boolean {
  return outcome.startsWith("failed");
}

export function isStream(client: string): boolean {
  return client.endsWith("-stream");
}

/** Follows the log of a pod whose clients print a line `CLIENT START_MS END_MS OUTCOME` for each result. */
export class Results implements Disposable {
  readonly #byClient = new Map<string, Result[]>();
  readonly #kubectl: ChildProcess;

  constructor(cluster: TestCluster, namespace: string, pod: string) {
    this.#kubectl = cluster.kubectl.start(`-n ${namespace} logs --follow ${pod}`);
    createInterface({ input: this.#kubectl.stdout! }).on("line", (line) => {
      const [, client, start, end, outcome = ""] = LINE.exec(line) ?? [];
      if (client === undefined) return;
      this.#byClient.getOrInsert(client, []).push({ startMs: Number(start), endMs: Number(end), outcome });
    });
  }

  /** The results that ended at or after `sinceMs`, in the order of their start. */
  of(client: string, sinceMs = 0): readonly Result[] {
    const all = this.#byClient.get(client) ?? [];
    return all.filter(({ endMs }) => endMs >= sinceMs).sort((a, b) => a.startMs - b.startMs);
  }

  failures(client: string, sinceMs = 0): readonly Result[] {
    return this.of(client, sinceMs).filter(hasFailed);
  }

  /** Time until the response from which on all came from this cluster; undefined if the client has not moved there. */
  movedAfterMs(client: string, to: TestCluster, sinceMs: number): number | undefined {
    // A stream also ends at each connection age, so only its messages count.
    const all = this.of(client, sinceMs).filter((each) => !(isStream(client) && hasFailed(each)));
    const first = all[all.findLastIndex(({ outcome }) => outcome !== to.id) + 1];
    return first && all.at(-1)!.startMs - first.startMs >= STEADY_MS ? first.endMs - sinceMs : undefined;
  }

  /** Waits until the client's newest result has this outcome. */
  async untilOutcome(client: string, outcome: string): Promise<void> {
    const matches = async (): Promise<true> => {
      const newest = this.of(client).at(-1)?.outcome;
      assert.ok(newest?.startsWith(outcome), `the newest result is ${newest}`);
      return true;
    };
    await waitFor(`${client} to report ${outcome}`, matches, { timeoutMs: 120_000 });
  }

  [Symbol.dispose](): void {
    this.#kubectl.kill("SIGKILL");
  }
}
