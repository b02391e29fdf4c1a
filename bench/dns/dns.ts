import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { requireInstalled } from "../../test/dns/reference/programs.ts";
import { choose } from "../support/choose.ts";
import { checkFigure } from "../support/goal.ts";
import {
  type BenchServer,
  CANNED,
  cpuSeconds,
  mixedQuestions,
  SERVER_NAMES,
  SERVICES,
  type ServerName,
  startServers,
} from "./dns-servers.ts";

/**
 * Measures answers per second and CPU time per answer with `dnsperf`, which must be installed:
 * `node bench/dns/dns.ts [--seconds 4] [--runs 3] [--servers ffi,knot] [--loads UDP,TCP]`.
 *
 * It compares the daemon's DNS server with Knot (from Debian's package), CoreDNS with its `multicluster` option (built from its
 * module; needs Go) and a server that uses the npm package `dns2`. The canned servers send a fixed reply, and so show the
 * maximum for their kind of socket.
 *
 * All servers run on processor 0, and dnsperf on processor 1. Each round measures all servers. The result of a server is the
 * median over the rounds, without the first one, which is a warm-up. If dnsperf cannot saturate a server, compare the answers
 * per CPU second.
 */

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "4" },
    runs: { type: "string", default: "3" },
    servers: { type: "string", default: SERVER_NAMES.join() },
    loads: { type: "string", default: "UDP,UDP with EDNS,TCP" },
  },
});
const SERVER_CORE = 0;
const CLIENT_CORE = 1;
const QUESTIONS = 20_000;

interface Load {
  readonly name: string;
  readonly transport: "udp" | "tcp";
  readonly options: readonly string[];
  /** Servers that are not measured with this load. */
  readonly without: readonly ServerName[];
}

const LOADS: readonly Load[] = [
  { name: "UDP", transport: "udp", options: ["-c", "8", "-q", "128"], without: [] },
  { name: "UDP with EDNS", transport: "udp", options: ["-c", "8", "-q", "128", "-e"], without: CANNED },
  // Without Knot: over TCP, dnsperf and Knot sometimes wait for each other until the run ends.
  {
    name: "TCP",
    transport: "tcp",
    options: ["-m", "tcp", "-c", "16", "-q", "128"],
    without: ["knot", ...CANNED],
  },
];

interface LoadGoal {
  readonly load: string;
  readonly ours: ServerName;
  readonly theirs: ServerName;
  /** Minimum ratio of the answers per CPU second: `ours` divided by `theirs`. */
  readonly atLeast: number;
}

/**
 * Limits against regression. The cost of a system call differs between processors, so over UDP each backend is compared with the
 * loop that makes the same calls. No such loop exists for TCP.
 */
const GOALS: readonly LoadGoal[] = [
  { load: "UDP", ours: "ffi", theirs: "canned-ffi", atLeast: 0.75 },
  { load: "UDP", ours: "dgram", theirs: "canned-dgram", atLeast: 0.45 },
  { load: "TCP", ours: "ffi", theirs: "coredns", atLeast: 1 },
  { load: "TCP", ours: "dgram", theirs: "coredns", atLeast: 1 },
];

interface Run {
  readonly perSecond: number;
  readonly perCpuSecond: number;
  /** Share of the CPU time that the kernel uses to receive, route and send. */
  readonly kernelShare: number;
  readonly lost: number;
}

async function main(): Promise<void> {
  requireInstalled("dnsperf", "taskset");
  const names = choose("--servers", values.servers, SERVER_NAMES);
  const loadNames = choose(
    "--loads",
    values.loads,
    LOADS.map(({ name }) => name),
  );
  const directory = await mkdtemp(join(tmpdir(), "bench-dns-"));
  try {
    const questions = join(directory, "questions");
    await writeFile(questions, mixedQuestions(QUESTIONS));
    await using started = await startServers(names, SERVER_CORE);
    console.log(
      `${SERVICES} services; A, AAAA, headless A, SRV and NXDOMAIN in equal parts; ${process.version}`,
    );
    const loads = LOADS.filter(({ name }) => loadNames.includes(name));
    for (const load of loads) {
      const servers = started.servers.filter(({ name }) => !load.without.includes(name));
      await measureLoad(load, servers, questions);
    }
  } finally {
    await rm(directory, { recursive: true });
  }
}

async function measureLoad(load: Load, servers: readonly BenchServer[], questions: string): Promise<void> {
  const runs = new Map<ServerName, Run[]>(servers.map(({ name }) => [name, []]));
  for (let round = 0; round <= Number(values.runs); round += 1) {
    for (const server of servers) {
      const run = await measureRun(server, load, questions);
      if (round > 0) runs.get(server.name)!.push(run); // The first round is a warm-up.
    }
  }
  const medians = new Map(Array.from(runs, ([name, all]) => [name, median(all)]));
  console.log(`\n${load.name.padEnd(14)}     q/s   q/CPU s   µs CPU   in kernel   lost`);
  for (const [name, run] of medians) console.log(rowOf(name, run));
  for (const { ours, theirs, atLeast } of GOALS.filter((goal) => goal.load === load.name)) {
    const [own, other] = [medians.get(ours), medians.get(theirs)];
    if (own === undefined || other === undefined) continue;
    checkFigure(`${ours} per CPU second`, own.perCpuSecond / other.perCpuSecond, ` × ${theirs}`, { atLeast });
  }
  const coredns = medians.get("coredns");
  for (const name of ["ffi", "dgram", "knot", ...CANNED] as const) {
    const other = medians.get(name);
    if (other === undefined || coredns === undefined) continue;
    console.log(`    ${name}: ${(other.perCpuSecond / coredns.perCpuSecond).toFixed(1)} × coredns`);
  }
}

function rowOf(name: string, run: Run): string {
  return [
    name.padEnd(14),
    run.perSecond.toFixed(0).padStart(9),
    run.perCpuSecond.toFixed(0).padStart(9),
    (1e6 / run.perCpuSecond).toFixed(2).padStart(8),
    `${(100 * run.kernelShare).toFixed(0)} %`.padStart(11),
    String(run.lost).padStart(6),
  ].join(" ");
}

function median(runs: readonly Run[]): Run {
  return [...runs].sort((a, b) => a.perCpuSecond - b.perCpuSecond)[runs.length >> 1]!;
}

async function measureRun(server: BenchServer, load: Load, questions: string): Promise<Run> {
  const { host, port } = server[load.transport];
  const before = cpuSeconds(server.pid);
  const pinned = ["-c", String(CLIENT_CORE), "dnsperf", "-s", host, "-p", String(port), "-d", questions];
  const printed = await run("taskset", [...pinned, "-l", values.seconds, "-T", "1", ...load.options]);
  const after = cpuSeconds(server.pid);
  const spent = after.all - before.all;
  const figure = (label: string) => Number(new RegExp(`${label}:\\s+([\\d.]+)`).exec(printed)?.[1]);
  return {
    perSecond: figure("Queries per second"),
    perCpuSecond: figure("Queries completed") / spent,
    kernelShare: (after.kernel - before.kernel) / spent,
    lost: figure("Queries lost"),
  };
}

function run(program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, (error, stdout) => (error === null ? resolve(stdout) : reject(error)));
  });
}

await main();
