import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { clusterOf, restartWithChecks, withDemo } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { create, exportOne, untilImported } from "../support/many-services.ts";

// Compares the memory of two importers of 150,000 endpoints whose checks are on: today's, and that of another checkout.
// Outside a pod the check dials only loopback addresses, so it holds all its state, and sends nothing to the made-up endpoints.

const { values } = parseArgs({
  options: { beside: { type: "string" }, services: { type: "string", default: "9990" } },
});
if (values.beside === undefined) throw new Error("name another checkout: --beside DIR");
const OTHER_MAIN = resolve(values.beside, "src/main.ts");
const SERVICES = Number(values.services);
const REST_MS = 60_000;

function residentMib({ daemon }: RunningCluster): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${daemon.pid}/status`, "utf8"))?.[1]) / 1_024;
}

await withDemo(
  {},
  async (demo) => {
    const [exporter, today, other] = [
      clusterOf(demo, "east"),
      clusterOf(demo, "north"),
      clusterOf(demo, "west"),
    ];
    const compare = (what: string): void => {
      const [own, theirs] = [residentMib(today), residentMib(other)];
      checkFigure(`${what}: ${own.toFixed(0)} MiB beside ${theirs.toFixed(0)} MiB`, own / theirs, " times", {
        atMost: 1.05,
      });
    };
    for (const cluster of demo.clusters)
      create(cluster, "namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name: "many" } });
    // The first start with checks fills the compile cache, and keeps the memory that the compiler used.
    for (const _ of [1, 2]) {
      await Promise.all(demo.clusters.map(restartWithChecks));
      await sleep(15_000);
    }
    compare("idle");
    for (let at = 0; at < SERVICES; at += 1) {
      exportOne(exporter, at, 15, "many");
      if (at % 50 === 0) await sleep(1);
    }
    await Promise.all([today, other].map((cluster) => untilImported(cluster, SERVICES, performance.now())));
    await sleep(REST_MS);
    compare(`${SERVICES} services`);
  },
  1,
  (cluster) => (cluster === "west" ? OTHER_MAIN : undefined),
);
