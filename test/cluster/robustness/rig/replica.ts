import { Resolver } from "node:dns/promises";
import { readdir } from "node:fs/promises";
import { NODE_FLAGS } from "../../../../src/demo/daemon-process.ts";
import { run } from "../../commands.ts";
import { DAEMON_DNS_PORT, DAEMON_HTTP_PORT, daemonEnvironment } from "../../harness/daemon.ts";
import type { Site } from "../../harness/site.ts";
import { type NodePlan, UPSTREAM_ADDRESS } from "../../harness/topology.ts";
import type { Answer } from "../judge/views.ts";
import type { Balancer } from "./balancer.ts";
import { Program } from "./program.ts";

const TIMEOUT_MS = 5_000;

interface ReplicaOptions {
  readonly site: Site;
  readonly node: NodePlan;
  readonly balancer: Balancer;
  readonly configFile: string;
  /** Has the service account. The daemon sees this folder as /var/run. */
  readonly runFolder: string;
  readonly main: string;
}

export interface Warning {
  readonly code: string;
  readonly object: string;
}

interface Status {
  readonly problems: readonly {
    readonly severity: string;
    readonly code: string;
    readonly object: string;
    readonly service?: string;
    readonly policy?: string;
  }[];
}

/**
 * A daemon on a node of its own, which reaches the API servers through its own balancer. It has the environment of a pod, so it
 * checks pods and nodes. All their addresses are in the plan's network namespaces, which have no link to the machine's network.
 */
export class Replica {
  readonly name: string;
  readonly address: string;
  readonly balancer: Balancer;
  readonly program: Program;
  /** A message for each time that the daemon has ended by itself. */
  readonly exits: string[] = [];
  /** The file that the next start runs. */
  main: string;
  readonly #namespace: string;
  readonly #resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
  #readyPid: number | undefined;

  constructor({ site, node, balancer, configFile, runFolder, main }: ReplicaOptions) {
    this.name = node.name;
    this.address = node.addresses[0]!;
    this.balancer = balancer;
    this.main = main;
    this.#namespace = site.namespaceOf(node);
    this.#resolver.setServers([`${this.address}:${DAEMON_DNS_PORT}`]);
    const options = {
      name: "daemon",
      node,
      stopSignal: "SIGTERM",
      environment: {
        ...daemonEnvironment(site),
        KUBERNETES_SERVICE_HOST: UPSTREAM_ADDRESS,
        KUBERNETES_SERVICE_PORT: String(balancer.port),
      },
    } as const;
    const inPod = ["--mount", "sh", "-c", 'mount --bind "$0" /var/run && exec "$@"', runFolder];
    this.program = new Program(
      (onUnexpectedExit) =>
        site.start(
          "unshare",
          [...inPod, process.execPath, ...NODE_FLAGS, this.main, "--config", configFile],
          {
            ...options,
            onUnexpectedExit,
          },
        ),
      (text) => this.exits.push(text),
    );
  }

  /** Whether the current process runs and has been ready, so that a Service would send it queries. */
  async isServing(): Promise<boolean> {
    const pid = this.program.runningPid;
    if (pid === undefined) return false;
    if (pid !== this.#readyPid && (await this.#get("/readyz")) !== undefined) this.#readyPid = pid;
    return pid === this.#readyPid;
  }

  async resolve(name: string): Promise<Answer> {
    try {
      return (await this.#resolver.resolve4(name)).sort();
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "ENOTFOUND" || code === "ENODATA") return [];
      return code === "ETIMEOUT" || code === "ECONNREFUSED" ? "no response" : "an error";
    }
  }

  /**
   * Returns the warnings and critical problems, except those of single services, which the workload causes itself.
   * @returns undefined without a response
   */
  async warnings(): Promise<readonly Warning[] | undefined> {
    const body = await this.#get("/status");
    if (body === undefined) return undefined;
    const { problems } = JSON.parse(body) as Status;
    const general = problems.filter(
      ({ severity, service, policy }) => severity !== "info" && !service && !policy,
    );
    return general.map(({ code, object }) => ({ code, object }));
  }

  /** @returns 0 unless the daemon runs */
  async countOpenFiles(): Promise<number> {
    const pid = this.program.runningPid;
    return pid === undefined ? 0 : (await readdir(`/proc/${pid}/fd`).catch(() => [])).length;
  }

  /** Drops packets on this replica's node until the result is disposed. @param match a chain and options of iptables */
  async drop(match: string): Promise<AsyncDisposable> {
    const iptables = async (action: string): Promise<void> => {
      await run("ip", [
        "netns",
        "exec",
        this.#namespace,
        "iptables",
        "--wait",
        action,
        ...match.split(" "),
        "-j",
        "DROP",
      ]);
    };
    await iptables("-A");
    return { [Symbol.asyncDispose]: () => iptables("-D") };
  }

  /** @returns the body of a successful response */
  async #get(path: string): Promise<string | undefined> {
    try {
      const response = await fetch(`http://${this.address}:${DAEMON_HTTP_PORT}${path}`, {
        headers: { accept: "application/json" },
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      const body = await response.text();
      return response.ok ? body : undefined;
    } catch {
      return undefined;
    }
  }
}
