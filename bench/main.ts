import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { join } from "node:path";
import { exitOnBrokenPipe } from "../src/demo/broken-pipe.ts";

// `npm run bench` runs all benchmarks one after the other, except the long ones. `npm run bench -- propagation pair` runs only
// the named ones, and `npm run bench -- spread --clusters 50` runs one benchmark with its own options.

const BENCHES: readonly {
  readonly name: string;
  readonly about: string;
  /** If true, the benchmark runs only when its name is given. */
  readonly isLong?: true;
}[] = [
  { name: "propagation", about: "time from a new ServiceExport to another cluster's DNS answer" },
  { name: "imports", about: "memory, event loop and writes while 1,000 services are imported" },
  {
    name: "churn",
    about: "CPU time for one changed endpoint, compared with the last release and a trivial client",
    isLong: true,
  },
  {
    name: "ageing",
    about: "live heap of daemons while services, namespaces and nodes come and go",
    isLong: true,
  },
  { name: "ingest", about: "CPU time to export and import a service with 10,000 endpoints" },
  {
    name: "slice-burst",
    about: "CPU time until a small service is written, after 100 slices of a large one have changed",
    isLong: true,
  },
  {
    name: "forecast",
    about: "CPU time of a forecast for 3,000 services, compared with resolving each of them once",
    isLong: true,
  },
  { name: "many-ports", about: "CPU time of `explain` and of the history with 100 ports, compared with few" },
  { name: "named-policy", about: "services that are resolved for a policy that names one of 2,000" },
  {
    name: "attach-namespace",
    about:
      "writes and CPU time to attach 1,000 Services by their Namespace, compared with their own annotations",
    isLong: true,
  },
  {
    name: "scale",
    about: "memory with 10,000 imports and 150,000 endpoints, and time until half are imported",
  },
  {
    name: "host-cluster",
    about: "CPU time of an event, memory and the Lease in clusters of 500 and 5,000 nodes",
    isLong: true,
  },
  { name: "health", about: "handshakes and CPU time of the health check with 150,000 endpoints" },
  {
    name: "health-memory",
    about: "memory with the health check on, compared with another checkout: --beside DIR",
    isLong: true,
  },
  {
    name: "idle",
    about: "CPU time of an idle daemon among 50 clusters, compared with the last release",
    isLong: true,
  },
  {
    name: "handover",
    about: "a change of the leader, and idle CPU time with two replicas, compared with the last release",
    isLong: true,
  },
  {
    name: "rest-memory",
    about: "memory of the certificate controller, and of an idle daemon, compared with the last release",
    isLong: true,
  },
  {
    name: "idle-gc",
    about: "longest pause of a daemon that becomes idle, compared with the last release",
    isLong: true,
  },
  { name: "page", about: "CPU time and bytes for an open status page, with 10,000 imports" },
  {
    name: "scrape",
    about: "CPU time for /metrics with 10,000 failed services, compared with the last release",
  },
  { name: "check", about: "CPU time and logins of the command `check`, compared with the last release" },
  {
    name: "status-bytes",
    about: "bytes that commands read from the daemons, with 1,000 and 10,000 services",
  },
  {
    name: "attached-commands",
    about: "CPU time of reconnect, export, drain, whatif and game-day with 100 and 1,000 attached Services",
    isLong: true,
  },
  { name: "status", about: "the commands `status` and `services` with 50 clusters and 10,000 services" },
  {
    name: "failover",
    about: "failover when a cluster fails silently, returns or flaps, and when all peers are silent",
  },
  {
    name: "history",
    about: "entries, CPU time and memory of the history when 5,000 services fail over",
    isLong: true,
  },
  {
    name: "real-failover",
    about: "failover of 500 services with real API servers and kube-proxy; needs root and Go",
    isLong: true,
  },
  {
    name: "node-agent",
    about: "memory and CPU time of the node agent; needs nft and conntrack",
    isLong: true,
  },
  {
    name: "spread",
    about:
      "time until 10 and 50 clusters have a change, compared with models of memberlist, chitchat, Corrosion",
  },
  { name: "links", about: "false demotions while all links lose packets, compared with the last release" },
  { name: "verdicts", about: "time to detect a failed cluster, and number of false demotions" },
  { name: "quiet", about: "traffic of an idle clusterset, and synchronization after a partition" },
  {
    name: "star",
    about: "255 teams around one centre: changes, failures and the traffic of the centre",
    isLong: true,
  },
  { name: "pair", about: "first synchronization, changes and a restart of two clusters 100 ms apart" },
  {
    name: "cold-start",
    about:
      "a new daemon joins 49 clusters that export the same 10,000 services, compared with the last release",
    isLong: true,
  },
  {
    name: "xds",
    about: "time until 1,000 xDS streams have a change of 500 services, beside the EndpointSlices",
  },
  { name: "kubernetes", about: "propagation with real API servers and kube-proxy; needs root and Go" },
  {
    name: "floor",
    about: "500 imports on real API servers, compared with a trivial client; needs root and Go",
  },
  {
    name: "lighthouse",
    about: "the same imports, compared with Submariner Lighthouse: --agent FILE [--crds DIR]",
  },
  { name: "relist", about: "listing 20,000 EndpointSlices, compared with client-node's informer" },
  { name: "abuse", about: "delay of changes while a malicious member floods a daemon" },
  {
    name: "dns",
    about: "DNS answers per second and CPU time per answer, compared with Knot, CoreDNS and dns2",
  },
  { name: "dns-latency", about: "DNS latency at 20,000 queries per second, compared with Knot and CoreDNS" },
  { name: "dns-load", about: "DNS latency while 1,000 services arrive and 20,000 slices are listed again" },
  { name: "dns-flood", about: "event loop delay of the main thread while DNS is flooded" },
  {
    name: "dns-outside",
    about:
      "time until outside clients no longer get a drained or cut-off cluster from Unbound; needs root and Go",
  },
  {
    name: "dns-headless",
    about: "CPU time of the DNS table for one changed pod of a large headless service",
  },
  { name: "dns-restart", about: "time without DNS answers after a DNS thread has crashed" },
  {
    name: "dns-table",
    about: "memory and compile time of 100,000 DNS names, and time from a change to the new answer",
  },
];

function listBenches(): string {
  return BENCHES.map(
    ({ name, about, isLong }) => `  ${name.padEnd(14)} ${about}${isLong === true ? " (long)" : ""}`,
  ).join("\n");
}

async function run(name: string, options: readonly string[]): Promise<boolean> {
  const file = join(import.meta.dirname, globSync(`*/${name}.ts`, { cwd: import.meta.dirname })[0]!);
  const child = spawn(process.execPath, ["--expose-gc", file, ...options], { stdio: "inherit" });
  const [code] = (await once(child, "exit")) as [number | null];
  return code === 0;
}

async function main(args: readonly string[]): Promise<number> {
  if (args[0] === "--help" || args[0] === "-h") {
    console.log(
      `Usage: npm run bench                     run all benchmarks except those marked "long"
       npm run bench -- NAME …          run the named benchmarks
       npm run bench -- NAME --OPTION   run one benchmark with its options (see the top of its file)

${listBenches()}`,
    );
    return 0;
  }
  const optionsAt = args.findIndex((arg) => /^[-\d]/.test(arg));
  const names = optionsAt < 0 ? args : args.slice(0, optionsAt);
  const options = args.slice(names.length);
  if (options.length > 0 && names.length !== 1) {
    process.stderr.write(
      `Options need exactly one benchmark: got ${options.join(" ")} for ${names.length} benchmarks\n`,
    );
    return 2;
  }
  const unknown = names.filter((name) => !BENCHES.some((bench) => bench.name === name));
  if (unknown.length > 0) {
    process.stderr.write(`Unknown benchmark: ${unknown.join(", ")}. The benchmarks are:\n${listBenches()}\n`);
    return 2;
  }
  let failed = 0;
  for (const { name, about, isLong = false } of BENCHES) {
    if (names.length > 0 ? !names.includes(name) : isLong) continue;
    console.log(`\n== ${name}: ${about}`);
    if (!(await run(name, options))) failed += 1;
  }
  return failed === 0 ? 0 : 1;
}

exitOnBrokenPipe();
process.exitCode = await main(process.argv.slice(2));
