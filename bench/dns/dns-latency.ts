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
/** Limits of the daemon's latency for each backend, as a multiple of Knot's. */
const AT_MOST = { ffi: { p50Micros: 1.2, p99Micros: 1.2 }, dgram: { p50Micros: 1.4, p99Micros: 10 } };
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
for (const name of CANNED) {
  const [p50, p99] = (["p50Micros", "p99Micros"] as const).map((of) =>
    percentile(ratiosToKnot(name, of), 0.5),
  );
  if (runs.has(name))
    console.log(`  ${name}, socket only: p50 ${p50!.toFixed(2)}, p99 ${p99!.toFixed(2)} × knot`);
}
for (const name of ["ffi", "dgram", SECOND_KNOT] as const) {
  for (const figure of ["p50Micros", "p99Micros"] as const) {
    const ratios = ratiosToKnot(name, figure);
    if (ratios.length === 0) continue;
    const label = `${name}, ${figure.slice(0, 3)}`;
    const median = percentile(ratios, 0.5);
    if (name === SECOND_KNOT) console.log(`  ${label}: ${median.toFixed(2)} × knot`);
    else checkFigure(label, median, " × knot", { atMost: AT_MOST[name][figure] });
    console.log(
      `    in single rounds ${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    );
  }
}

/** Calculates one ratio per round, because a slow phase of the machine affects both servers of a round. */
function ratiosToKnot(name: ServerName | typeof SECOND_KNOT, figure: "p50Micros" | "p99Micros"): number[] {
  const knot = runs.get("knot") ?? [];
  return (runs.get(name) ?? []).flatMap((own, round) => {
    const theirs = knot[round];
    return theirs === undefined ? [] : [own[figure] / theirs[figure]];
  });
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
