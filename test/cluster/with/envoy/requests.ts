import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { TestCluster } from "../../support/test-cluster.ts";
import { untilPasses } from "../pages.ts";

/** A flow counts as steady after this many successive responses, which take two seconds. */
const STEADY_COUNT = 20;

/** A series of requests: on one open connection, or each on a new connection with HTTP/1.1. */
export interface Flow {
  readonly kind: "openHttp1" | "openHttp2" | "newConnections";
  readonly url: string;
}
/** The test chooses the keys, which name the flows. */
export type Flows = Readonly<Record<string, Flow>>;

export interface Result {
  readonly flow: string;
  /** When the request began. */
  readonly atMs: number;
  /** The cluster that responded. Absent after a failure. */
  readonly cluster?: string;
  readonly sourcePort?: number | undefined;
  readonly error?: string;
}

/** Sends requests from pods in the namespace `shop`, and records their results until disposal. */
export class Requests implements Disposable {
  readonly #flows: Flows;
  readonly #children: readonly ChildProcess[];
  readonly #results: Result[] = [];

  constructor({ kubectl }: TestCluster, flowsByPod: Readonly<Record<string, Flows>>) {
    this.#flows = Object.fromEntries(Object.values(flowsByPod).flatMap(Object.entries));
    const program = [process.execPath, join(import.meta.dirname, "client-process.ts")];
    this.#children = Object.entries(flowsByPod).map(([pod, flows]) => {
      const child = kubectl.start(`exec -i -n shop ${pod} -c app --`, [...program, JSON.stringify(flows)]);
      createInterface(child.stdout!).on("line", (line) => this.#results.push(JSON.parse(line) as Result));
      child.stderr!.pipe(process.stderr);
      return child;
    });
  }

  [Symbol.dispose](): void {
    for (const child of this.#children) child.kill();
  }

  /**
   * Waits until only this cluster responds to new requests of the flows.
   * @returns the time at which that held
   */
  async untilServedBy({ id }: TestCluster, flows = Object.keys(this.#flows)): Promise<number> {
    const sinceMs = Date.now();
    await untilPasses(`responses of ${id}`, async () => {
      for (const flow of flows) {
        const outcomes = this.#since(sinceMs, flow).map(({ cluster, error }) => cluster ?? error);
        const last = outcomes.slice(-STEADY_COUNT);
        const isSteady = last.length === STEADY_COUNT && last.every((outcome) => outcome === id);
        assert.ok(isSteady, `${flow} has ${last.length} results: ${[...new Set(last)].join(", ")}`);
      }
    });
    return Date.now();
  }

  /** Waits until the last `STEADY_COUNT` requests of each {@link Flow} have failed. */
  async untilFailing(): Promise<void> {
    await untilPasses("failed requests", async () => {
      for (const flow of Object.keys(this.#flows)) {
        const last = this.#since(0, flow).slice(-STEADY_COUNT);
        const clusters = last.flatMap(({ cluster }) => cluster ?? []);
        assert.ok(last.length === STEADY_COUNT && clusters.length === 0, `${flow}: ${clusters.join(", ")}`);
      }
    });
  }

  /** The clusters that have responded to a flow, one for each request. */
  clustersSince(sinceMs: number, flow: string): readonly string[] {
    return this.#since(sinceMs, flow).flatMap(({ cluster }) => cluster ?? []);
  }

  assertNoFailure(sinceMs: number): void {
    assert.deepEqual(
      this.#results.filter(({ atMs, error }) => atMs >= sinceMs && error !== undefined),
      [],
    );
  }

  /** Asserts that each HTTP/2 flow has used one connection. An HTTP/1.1 client closes its own after a timeout. */
  assertHttp2StayedOpen(sinceMs: number): void {
    for (const [flow, { kind }] of Object.entries(this.#flows)) {
      const ports = new Set(this.#since(sinceMs, flow).flatMap(({ sourcePort }) => sourcePort ?? []));
      if (kind === "openHttp2") assert.equal(ports.size, 1, `connections of ${flow}`);
    }
  }

  /** Says for each flow how many requests have failed, and since when only this cluster has responded. */
  describeMove(sinceMs: number, { id }: TestCluster): string {
    const describe = (flow: string) => {
      const results = this.#since(sinceMs, flow);
      const failedCount = results.filter(({ error }) => error !== undefined).length;
      const moved = results[results.findLastIndex(({ cluster }) => cluster !== id) + 1]!;
      return `${flow}: moved after ${((moved.atMs - sinceMs) / 1_000).toFixed(1)} s, ${failedCount} of ${results.length} failed`;
    };
    return Object.keys(this.#flows).map(describe).join("\n");
  }

  #since(sinceMs: number, flow: string): readonly Result[] {
    return this.#results.filter((each) => each.flow === flow && each.atMs >= sinceMs);
  }
}
