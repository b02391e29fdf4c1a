import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { ORDERS, WAIT } from "../install/user.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { waitFor } from "../wait.ts";

/** Number of successive responses after which the client counts as working. */
const STREAK = 10;

/** The truth: a client in the pod `shop/client` that resolves the name of `orders` and connects to it, a few times per second. */
export class Client implements Disposable {
  readonly #child: ChildProcess;
  readonly #requests: { readonly atMs: number; readonly isOk: boolean }[] = [];

  constructor(cluster: TestCluster) {
    const loop = `while :; do echo "$(nc -w 1 ${ORDERS}. 80 < /dev/null 2>&1 | head -n 1)" || exit; sleep 0.3; done`;
    this.#child = cluster.kubectl.start("exec -n shop client -- sh -c", [loop]);
    let atMs = performance.now();
    createInterface(this.#child.stdout!).on("line", (line) => {
      this.#requests.push({ atMs, isOk: line.startsWith("pod ip") });
      atMs = performance.now(); // The next request starts now.
    });
  }

  /** @returns the start time of the first request that failed after `sinceMs` */
  untilFailure(sinceMs: number): Promise<number> {
    const find = async () => this.#requests.find(({ atMs, isOk }) => atMs >= sinceMs && !isOk)?.atMs;
    return waitFor("the client to fail", find, { ...WAIT, timeoutMs: 120_000 });
  }

  async untilWorking(): Promise<void> {
    const known = this.#requests.length;
    const isWorking = async () =>
      (this.#requests.length >= known + STREAK && this.#requests.slice(-STREAK).every(({ isOk }) => isOk)) ||
      undefined;
    await waitFor("the client to work", isWorking, WAIT);
  }

  [Symbol.dispose](): void {
    this.#child.kill();
  }
}
