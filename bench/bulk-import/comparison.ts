import { ClusterPair, isWrite, type Measurement, type Memory } from "./cluster-pair.ts";
import type { Pair } from "./driver.ts";
import { type Recording, record } from "./replay.ts";

/** A cluster can export at most this many services. */
const MAX_SERVICES = 10_000;

/** @param count the value of `--services`. The process ends if it is invalid */
export function serviceNames(count: string): readonly string[] {
  if (!/^[1-9]\d*$/.test(count) || Number(count) > MAX_SERVICES) {
    console.error(`--services must be an integer from 1 to ${MAX_SERVICES}: got "${count}"`);
    process.exit(2);
  }
  return Array.from({ length: Number(count) }, (_, at) => `many-${at}`);
}

/** Measures Causeway on new clusters, and records the objects that it wrote. */
export async function measureCauseway(names: readonly string[]): Promise<Measurement & Pair<Recording>> {
  await using pair = await ClusterPair.start({ withDaemons: true });
  const pids = pair.both.map(({ daemon }) => daemon.pid);
  return {
    ...(await pair.measure({ names, version: "v1beta1" }, pids)),
    exporter: await record(pair.exporter, names),
    importer: await record(pair.importer, names),
  };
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
  const writes = requests.filter(isWrite);
  const kinds = Map.groupBy(writes, ({ objectRef }) =>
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
    ["reads in both clusters", String(requests.length - writes.length)],
    ["writes in both clusters", String(writes.length)],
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
