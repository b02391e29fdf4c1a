import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { ORDERS, WAIT } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { isOf } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";

/** Number of successive responses after which the client counts as working. */
const STREAK = 10;

/** The truth: a client in the pod `shop/client` that resolves the name of `orders` and connects to it, a few times per second. */
export class Client implements Disposable {
  readonly #child: ChildProcess;
  readonly #requests: { readonly atMs: number; readonly output: string; readonly pod: string | undefined }[] =
    [];

  constructor(cluster: TestCluster, timeoutSeconds = 1) {
    const loop = `while :; do echo $(nc -w ${timeoutSeconds} ${ORDERS}. 80 < /dev/null 2>&1) || exit; sleep 0.3; done`;
    this.#child = cluster.kubectl.start("exec -n shop client -- sh -c", [loop]);
    let atMs = performance.now();
    createInterface(this.#child.stdout!).on("line", (line) => {
      this.#requests.push({ atMs, output: line, pod: /^pod ip (\S+)/.exec(line)?.[1] });
      atMs = performance.now(); // The next request starts now.
    });
  }

  /** @returns the start time of the first request that failed after `sinceMs` */
  untilFailure(sinceMs: number): Promise<number> {
    const find = async () => this.#requests.find(({ atMs, pod }) => atMs >= sinceMs && !pod)?.atMs;
    return waitFor("the client to fail", find, { ...WAIT, timeoutMs: 120_000 });
  }

  /** @param server the cluster whose pods must respond. Default: any */
  async untilWorking(server?: TestCluster): Promise<void> {
    const known = this.#requests.length;
    const isExpected = (pod: string | undefined) => pod !== undefined && (!server || isOf(server, pod));
    const isWorking = async () => {
      const latest = this.#requests.slice(known).slice(-STREAK);
      const count = latest.filter(({ pod }) => isExpected(pod)).length;
      assert.equal(
        count,
        STREAK,
        `the latest results: ${JSON.stringify(latest.map(({ output }) => output))}`,
      );
      return true;
    };
    await waitFor(server ? `responses of ${server.id}` : "the client to work", isWorking, WAIT);
  }

  /** Asserts that the pods of `server` respond to all of the next requests. */
  async assertOnly(server: TestCluster, count: number): Promise<void> {
    const known = this.#requests.length;
    await waitFor(`${count} requests`, async () => this.#requests[known + count - 1], WAIT);
    const others = this.#requests.slice(known).filter(({ pod }) => pod === undefined || !isOf(server, pod));
    assert.deepEqual(
      others.map(({ output }) => output),
      [],
    );
  }

  /** Asserts that no request fails during a change, after which the pods of `server` respond. @returns the number of requests */
  async assertNoLoss(server: TestCluster, change: () => Promise<unknown>): Promise<number> {
    await this.untilWorking();
    const known = this.#requests.length;
    await change();
    await this.untilWorking(server);
    const requests = this.#requests.slice(known);
    const lost = requests.filter(({ pod }) => pod === undefined);
    const timeOf = (atMs: number) => new Date(performance.timeOrigin + atMs).toISOString();
    assert.deepEqual(
      lost.map(({ atMs, output }) => `${timeOf(atMs)} ${output}`),
      [],
    );
    return requests.length;
  }

  [Symbol.dispose](): void {
    this.#child.kill();
  }
}
