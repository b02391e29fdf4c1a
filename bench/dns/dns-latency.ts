import { parseArgs } from "node:util";
import { choose } from "../support/choose.ts";
import { percentile } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { type Latencies, medianOf, probe } from "./dns-prober.ts";
import {
  type BenchServer,
  CANNED,
  mixedQuestions,
  SERVER_NAMES,
  type ServerName,
  startServers,
} from "./dns-servers.ts";

/**
 * Measures the latency of DNS answers at 20,000 queries per second, compared with Knot and CoreDNS:
 * `node bench/dns/dns-latency.ts [--seconds 5] [--runs 5] [--per-second 20000] [--servers ffi,knot]`. The server runs on
 * processor 0, and the client on processor 1. Each round measures all servers, and each figure is the median over the rounds.
 * Knot is measured twice per round: the difference between its two results shows the noise of the machine. The canned servers
 * send a fixed reply, and so show the latency of the socket alone.
 */

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "5" },
    runs: { type: "string", default: "5" },
    "per-second": { type: "string", default: "20000" },
    servers: { type: "string", default: "ffi,dgram,knot,coredns,canned-ffi,canned-dgram" },
  },
});
/**
 * Limits of the daemon's latency, as a multiple of that of the loop with the same system calls, whose cost differs between
 * processors.
 */
const AT_MOST = { ffi: { p50Micros: 1.2, p99Micros: 1.5 }, dgram: { p50Micros: 1.4, p99Micros: 3 } };
const FIGURES = ["p50Micros", "p99Micros"] as const;
const SERVER_CORE = 0;
const CLIENT_CORE = 1;

const names = choose("--servers", values.servers, SERVER_NAMES);
await using started = await startServers(names, SERVER_CORE);
const questions = mixedQuestions(20_000);
const SECOND_KNOT = "knot again";
const requested = started.servers.map((server) => ({
  name: server.name as ServerName | typeof SECOND_KNOT,
  server,
}));
const reference = started.servers.find(({ name }) => name === "knot");
if (reference !== undefined) requested.push({ name: SECOND_KNOT, server: reference });
const runs = new Map(requested.map(({ name }) => [name, [] as Latencies[]]));
for (let round = 0; round <= Number(values.runs); round += 1) {
  for (const { name, server } of requested) {
    const latencies = await measure(server);
    if (round > 0) runs.get(name)!.push(latencies); // The first round is a warm-up.
  }
}
console.log(`${values["per-second"]} queries per second for ${values.seconds} s; ${process.version}`);
console.log("µs              p50      p99    p99.9      max     lost     late");
const medians = new Map(Array.from(runs, ([name, all]) => [name, medianOf(all)]));
for (const [name, one] of medians) {
  const figures = [one.p50Micros, one.p99Micros, one.p999Micros, one.maxMicros, one.lost, one.late];
  console.log([name.padEnd(10), ...figures.map((figure) => figure.toFixed(0).padStart(8))].join(" "));
}
for (const name of ["ffi", "dgram", ...CANNED, SECOND_KNOT] as const) {
  if (!runs.has(name) || !runs.has("knot")) continue;
  const [p50, p99] = FIGURES.map((figure) => percentile(ratios(name, "knot", figure), 0.5).toFixed(2));
  console.log(`  ${name}: p50 ${p50}, p99 ${p99} × knot`);
}
for (const name of ["ffi", "dgram"] as const) {
  const loop = `canned-${name}` as const;
  if (!runs.has(name) || !runs.has(loop)) continue;
  for (const figure of FIGURES) {
    const all = ratios(name, loop, figure);
    const goal = { atMost: AT_MOST[name][figure] };
    checkFigure(`${name}, ${figure.slice(0, 3)}`, percentile(all, 0.5), ` × ${loop}`, goal);
    console.log(`    in single rounds ${Math.min(...all).toFixed(2)} to ${Math.max(...all).toFixed(2)}`);
  }
}

/** Calculates one ratio per round, because a slow phase of the machine affects both servers of a round. */
function ratios(
  name: ServerName | typeof SECOND_KNOT,
  other: ServerName,
  figure: (typeof FIGURES)[number],
): number[] {
  const theirs = runs.get(other)!;
  return runs.get(name)!.map((own, round) => own[figure] / theirs[round]![figure]);
}

function measure({ udp }: BenchServer): Promise<Latencies> {
  const settings = {
    server: udp,
    perSecond: Number(values["per-second"]),
    seconds: Number(values.seconds),
    questions,
  };
  return probe(settings, CLIENT_CORE);
}
