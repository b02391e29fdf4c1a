import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { writeBundle } from "../../deploy/release/bundle.ts";
import { run } from "../../test/cluster/commands.ts";
import { startClusters } from "../../test/cluster/harness/clusters.ts";
import type { ApiFacts } from "../../test/cluster/harness/facts.ts";
import { Run, removeLeftovers } from "../../test/cluster/harness/runs.ts";
import { API_PORT } from "../../test/cluster/harness/site.ts";
import { findPrograms } from "../../test/cluster/programs/programs.ts";
import { requireMachine } from "../../test/cluster/programs/requirements.ts";
import { type AuditEvent, auditEvents } from "../../test/cluster/support/audit.ts";
import { HELLO_PORTS } from "../../test/cluster/support/hello.ts";
import { resourcePath, TestCluster } from "../../test/cluster/support/test-cluster.ts";
import { limitTo } from "./api-session.ts";
import type { ImportTimes, Pair, Plan } from "./driver.ts";
import { NAMESPACE } from "./replay.ts";

const DRIVER = fileURLToPath(new URL("driver.ts", import.meta.url));
const ENDPOINTS = 3;
/** Time for kube-proxy and the agents to process the Services, and for the daemons' first import reports. */
const REST_MS = 8_000;
/** The import has ended after this time without a write. The last status of an export comes up to about 14 s after the first. */
const QUIET_MS = 15_000;
const IMPORTED_WITHIN_MS = 3_600_000;
/** Linux counts CPU time in /proc in hundredths of a second. */
const TICKS_PER_SECOND = 100;

export interface Memory {
  readonly residentMiB: number;
  readonly anonymousMiB: number;
}

export interface AgentCost {
  readonly cpuSeconds: number;
  readonly before: Memory;
  readonly after: Memory;
}

export interface Measurement extends ImportTimes {
  /** Requests of both agents, without watches, and without those for Leases and ClusterSetMembers. */
  readonly requests: readonly AuditEvent[];
  readonly apiServerCpuSeconds: number;
  /** The exporter and the importer. Empty for the floor. */
  readonly agents: readonly AgentCost[];
}

/** Two new clusters with real API servers and kube-proxies. Both have the namespace of the services. */
export class ClusterPair implements Pair<TestCluster>, AsyncDisposable {
  readonly exporter: TestCluster;
  readonly importer: TestCluster;
  readonly #run: Run;
  readonly #failure: AbortController;

  private constructor(harness: Run, failure: AbortController, clusters: readonly TestCluster[]) {
    this.#run = harness;
    this.#failure = failure;
    this.exporter = clusters[0]!;
    this.importer = clusters[1]!;
  }

  /** @param withDaemons whether Causeway runs in the clusters, from the bundle of a release */
  static async start({ withDaemons }: { readonly withDaemons: boolean }): Promise<ClusterPair> {
    requireMachine();
    const failure = new AbortController();
    const wanted = { folder: undefined, kubernetes: undefined };
    const programs = await findPrograms(wanted, console.log, failure.signal);
    await removeLeftovers();
    await using starting = new AsyncDisposableStack();
    const harness = starting.use(new Run());
    const bundle = join(harness.folder, "bundle");
    if (withDaemons) await writeBundle(bundle, "package");
    const options = {
      clusterCount: 2,
      families: ["IPv4"],
      reverse: false,
      withDaemons,
      daemonMain: join(bundle, "src/main.js"),
      isBare: false,
      isReplicated: false,
    } as const;
    const onExit = (text: string) => failure.abort(new Error(text));
    const { facts } = await startClusters(harness, options, programs, onExit, failure.signal);
    const clusters = facts.clusters.map((each) => harness.parts.use(new TestCluster(each, facts.kubectl)));
    for (const cluster of clusters)
      await cluster.create("/api/v1/namespaces", { metadata: { name: NAMESPACE } });
    starting.move();
    return new ClusterPair(harness, failure, clusters);
  }

  get both(): readonly TestCluster[] {
    return [this.exporter, this.importer];
  }

  /** Ends the measurement with an error. */
  fail(message: string): void {
    this.#failure.abort(new Error(message));
  }

  /**
   * Creates the Services, then measures from their export until nothing is written any more.
   * @param agentPids the exporter's and the importer's process
   */
  async measure(plan: Omit<Plan, "administrators">, agentPids: readonly number[]): Promise<Measurement> {
    const { signal } = this.#failure;
    await this.#createServices(plan.names);
    await sleep(REST_MS, undefined, { signal });
    const file = join(this.#run.folder, "plan.json");
    const administrators = { exporter: insideOf(this.exporter), importer: insideOf(this.importer) };
    writeFileSync(file, JSON.stringify({ ...plan, administrators } satisfies Plan), { mode: 0o600 });
    const agents = agentPids.map((pid) => ({ pid, cpuSeconds: cpuSecondsOf(pid), before: memoryOf(pid) }));
    const apiServerCpuSeconds = this.#apiServerCpuSeconds();
    const sinceMs = Date.now();
    const command = [
      "netns",
      "exec",
      this.importer.facts.nodes[0]!.namespace,
      process.execPath,
      DRIVER,
      file,
    ];
    const times = JSON.parse(
      await run("ip", command, { timeoutMs: IMPORTED_WITHIN_MS, signal }),
    ) as ImportTimes;
    return {
      ...times,
      requests: agentPids.length > 0 ? await this.#requestsUntilQuiet(sinceMs) : this.#requests(sinceMs),
      apiServerCpuSeconds: this.#apiServerCpuSeconds() - apiServerCpuSeconds,
      agents: agents.map(({ pid, cpuSeconds, before }) => ({
        cpuSeconds: cpuSecondsOf(pid) - cpuSeconds,
        before,
        after: memoryOf(pid),
      })),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#run[Symbol.asyncDispose]();
  }

  /** The Services have no pods. Their addresses are in the exporter's pod range, and belong to no node. */
  async #createServices(names: readonly string[]): Promise<void> {
    const network = this.exporter.facts.podCidrs[0]!.replace(/\.0\.0\/16$/, "");
    const create = async (name: string, at: number) => {
      const service = { metadata: { name }, spec: { ports: HELLO_PORTS } };
      await this.exporter.create(resourcePath("services", NAMESPACE), service);
      await this.exporter.create(resourcePath("endpointslices", NAMESPACE), {
        metadata: { name, labels: { "kubernetes.io/service-name": name } },
        addressType: "IPv4",
        ports: HELLO_PORTS,
        endpoints: Array.from({ length: ENDPOINTS }, (_, each) => ({
          addresses: [`${network}.${16 + (at >> 6)}.${((at & 63) << 2) + each}`],
          conditions: { ready: true },
        })),
      });
    };
    const limited = limitTo(8);
    await Promise.all(names.map((name, at) => limited(() => create(name, at))));
  }

  async #requestsUntilQuiet(sinceMs: number): Promise<readonly AuditEvent[]> {
    for (;;) {
      const requests = this.#requests(sinceMs);
      const lastMs = requests
        .filter(isWrite)
        .reduce((latestMs, each) => Math.max(latestMs, Date.parse(each.requestReceivedTimestamp)), 0);
      const leftMs = lastMs + QUIET_MS - Date.now();
      if (leftMs <= 0) return requests;
      await sleep(leftMs, undefined, { signal: this.#failure.signal });
    }
  }

  #requests(sinceMs: number): readonly AuditEvent[] {
    return this.both
      .flatMap((cluster) => auditEvents(cluster, sinceMs))
      .filter(({ verb }) => verb !== "watch")
      .filter(({ objectRef }) => !["leases", "clustersetmembers"].includes(objectRef?.resource ?? ""));
  }

  #apiServerCpuSeconds(): number {
    return cpuSecondsOf(this.exporter.apiServer.pid) + cpuSecondsOf(this.importer.apiServer.pid);
  }
}

export function isWrite({ verb }: AuditEvent): boolean {
  return !["get", "list", "watch"].includes(verb);
}

/** The administrator's access to the API server from the nodes of both clusters. It runs on the node of the daemon. */
function insideOf({ facts }: TestCluster): ApiFacts {
  return { ...facts.api, url: `https://${facts.daemonDns.address}:${API_PORT}` };
}

/** Like {@link insideOf}, with Causeway's ServiceAccount: the audit log has only the requests of this account. */
export async function auditedAccount(cluster: TestCluster): Promise<ApiFacts> {
  const token = await cluster.kubectl.ok("create token causeway -n causeway-system --duration=24h");
  return { ...insideOf(cluster), token: token.trim() };
}

function cpuSecondsOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  // The fields utime and stime of proc_pid_stat(5). The name before them is in parentheses, and may contain spaces.
  const [user, system] = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .slice(11, 13);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

function memoryOf(pid: number): Memory {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const mib = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(status)?.[1]) / 1_024;
  return { residentMiB: mib("VmRSS"), anonymousMiB: mib("RssAnon") };
}
