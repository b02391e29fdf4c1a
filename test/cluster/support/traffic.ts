import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { isInSubnet } from "./addresses.ts";
import type { TestCluster } from "./test-cluster.ts";

const PROGRAM = fileURLToPath(new URL("traffic-process.ts", import.meta.url));

/** Time for which connection tracking remembers an unanswered connection. */
export const SYN_SENT_MS = 120_000;
/** The client holds a result back for up to this time, to print several at once. */
export const PRINT_DELAY_MS = 50;

export interface Request {
  readonly atMs: number;
  readonly target: string;
  /** Undefined if there was no answer within a second. */
  readonly pod: string | undefined;
  /** 0 unless the request was a TCP connection. */
  readonly sourcePort: number;
}

/** Replaces the default of a request every 50 ms, which is lost after a second. */
export interface Pace {
  readonly everyMs: number;
  readonly timeoutMs: number;
}

/** Results of the requests in a period. */
export interface TrafficStats {
  readonly sent: number;
  readonly lost: number;
  /** Time from the start of the period to the last lost request. It is 0 if no request was lost. */
  readonly lastLostMs: number;
  /** Number of requests that were answered by pods of a cluster other than the best one. */
  readonly worse: number;
  readonly lastWorseMs: number;
}

/**
 * Clients on a node or in a pod that send 20 requests per second to each target, over TCP, UDP or HTTP. A target is an address or a name.
 * The results of all requests are recorded until disposal.
 */
export class Traffic implements Disposable {
  readonly #child: ChildProcess;
  /** In the order in which they have finished. */
  readonly #requests: Request[] = [];
  /** Running maximum of `atMs` over `#requests`. It lets `since` skip old requests. */
  readonly #latestStartsMs: number[] = [];
  readonly targets: readonly string[];

  /**
   * @param targets values such as `tcp=10.96.0.7`, `udp=…` or `name=hello.shop.svc.clusterset.local.`. The test chooses the
   *   keys.
   * @param where the index of a node, or a pod
   */
  constructor(
    from: TestCluster,
    targets: Readonly<Record<string, string>>,
    where: number | { readonly namespace: string; readonly pod: string } = 0,
    pace?: Pace,
  ) {
    this.targets = Object.keys(targets);
    const flags = pace ? [`--every-ms=${pace.everyMs}`, `--timeout-ms=${pace.timeoutMs}`] : [];
    const program = [process.execPath, PROGRAM, ...flags, ...Object.values(targets)];
    this.#child =
      typeof where === "number"
        ? spawn(
            "setpriv",
            ["--pdeathsig", "KILL", "ip", "netns", "exec", from.facts.nodes[where]!.namespace, ...program],
            {
              stdio: ["ignore", "pipe", "inherit"],
            },
          )
        : from.kubectl.start(`exec -n ${where.namespace} ${where.pod} --`, program);
    createInterface({ input: this.#child.stdout! }).on("line", (line) => {
      const [at, target, pod, port] = line.split(" ");
      const answered = pod === "-" ? undefined : pod;
      this.#latestStartsMs.push(Math.max(Number(at), this.#latestStartsMs.at(-1) ?? 0));
      this.#requests.push({
        atMs: Number(at),
        target: this.targets[Number(target)]!,
        pod: answered,
        sourcePort: Number(port),
      });
    });
  }

  /** The finished requests to all targets that started at or after `sinceMs`. */
  since(sinceMs: number): readonly Request[] {
    const first = this.#latestStartsMs.findLastIndex((startMs) => startMs < sinceMs) + 1;
    return this.#requests.slice(first).filter(({ atMs }) => atMs >= sinceMs);
  }

  /** Pods that answered requests to this target since `sinceMs`; undefined for each lost request. */
  podsSince(sinceMs: number, target: string): readonly (string | undefined)[] {
    return this.since(sinceMs)
      .filter((request) => request.target === target)
      .map(({ pod }) => pod);
  }

  /** @param best cluster whose pods should answer. Default: any. */
  stats(target: string, sinceMs: number, best?: TestCluster): TrafficStats {
    const requests = this.since(sinceMs).filter((each) => each.target === target);
    const lost = requests.filter(({ pod }) => pod === undefined);
    const worse = requests.filter(({ pod }) => pod !== undefined && best !== undefined && !isOf(best, pod));
    const last = (some: readonly Request[]) => Math.max(0, ...some.map(({ atMs }) => atMs - sinceMs));
    return {
      sent: requests.length,
      lost: lost.length,
      lastLostMs: last(lost),
      worse: worse.length,
      lastWorseMs: last(worse),
    };
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }
}

/** Whether a pod runs in a cluster. */
export function isOf(cluster: TestCluster, pod: string): boolean {
  return cluster.facts.podCidrs.some((range) => isInSubnet(pod, range));
}
