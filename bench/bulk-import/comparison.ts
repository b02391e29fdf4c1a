import { setTimeout as sleep } from "node:timers/promises";
import { writes } from "../../test/cluster/support/audit.ts";
import type { TestCluster } from "../../test/cluster/support/test-cluster.ts";
import { ClusterPair, isWrite, type Measurement, type Memory } from "./cluster-pair.ts";
import type { Pair } from "./driver.ts";
import { type Recording, record } from "./replay.ts";

/** With many more services, the API servers would rotate their audit logs, and requests would not be counted. */
const MAX_SERVICES = 2_000;
/** How long the writes of a restarted daemon are counted. */
const RESTART_MS = 10_000;

/** @param count the value of `--services`. The process ends if it is invalid */
export function serviceNames(count: string): readonly string[] {
  if (!/^[1-9]\d*$/.test(count) || Number(count) > MAX_SERVICES) {
    console.error(`--services must be an integer from 1 to ${MAX_SERVICES}: got "${count}"`);
    process.exit(2);
  }
  return Array.from({ length: Number(count) }, (_, at) => `many-${at}`);
}

/** Measures Causeway on new clusters, and records the objects that it wrote. Then it restarts the importer. */
export async function measureCauseway(names: readonly string[]): Promise<Measurement & Pair<Recording>> {
  await using pair = await ClusterPair.start({ withDaemons: true });
  const pids = pair.both.map(({ daemon }) => daemon.pid);
  const measurement = await pair.measure({ names, version: "v1beta1" }, pids);
  const [exporter, importer] = [await record(pair.exporter, names), await record(pair.importer, names)];
  await printWritesOfRestart(pair.importer);
  return { ...measurement, exporter, importer };
}

async function printWritesOfRestart(cluster: TestCluster): Promise<void> {
  const sinceMs = Date.now();
  await cluster.restart("SIGTERM");
  await sleep(RESTART_MS);
  const groups = Map.groupBy(writes(cluster, sinceMs), (write) => write);
  const counts = Array.from(groups, ([write, { length }]) => `${length} × ${write}`);
  console.log(`  Causeway's writes after a restart without changes: ${counts.join(", ")}`);
}

function memoryText({ residentMiB, anonymousMiB }: Memory): string {
  return `${residentMiB.toFixed(0)} (${anonymousMiB.toFixed(0)})`;
}

function figuresOf({
  allMs,
  halfMs,
  requests,
  apiServerCpuSeconds,
  agents,
}: Measurement): [string, string][] {
  const written = requests.filter(isWrite);
  const kinds = Map.groupBy(written, ({ objectRef }) =>
    [objectRef?.resource, objectRef?.subresource].filter(Boolean).join("/"),
  );
  const ofAgents = (what: string, figure: (agent: Measurement["agents"][number]) => string) =>
    [`${what}: exporter, importer`, agents.map(figure).join(", ")] as [string, string];
  return [
    ["all imported after", `${(allMs / 1_000).toFixed(1)} s`],
    ["half of them after", `${(halfMs / 1_000).toFixed(1)} s`],
    ["CPU time of both API servers", `${apiServerCpuSeconds.toFixed(1)} s`],
    ofAgents("CPU time", ({ cpuSeconds }) => `${cpuSeconds.toFixed(1)} s`),
    ofAgents("MiB before, resident (anonymous)", ({ before }) => memoryText(before)),
    ofAgents("MiB after, resident (anonymous)", ({ after }) => memoryText(after)),
    ["reads in both clusters", String(requests.length - written.length)],
    ["writes in both clusters", String(written.length)],
    ...Array.from(kinds, ([kind, { length }]): [string, string] => [`  ${kind}`, String(length)]),
  ];
}

/** Prints a table with one column for each system. */
export function printComparison(systems: Readonly<Record<string, Measurement>>): void {
  const columns = Object.entries(systems).map(([name, each]) => new Map([["", name], ...figuresOf(each)]));
  for (const row of new Set(columns.flatMap((column) => [...column.keys()]))) {
    const cells = columns.map((column) => (column.get(row) ?? "0").padEnd(24));
    console.log(`  ${row.padEnd(56)}${cells.join("")}`.trimEnd());
  }
}
