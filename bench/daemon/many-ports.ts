import assert from "node:assert/strict";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { Port, ServiceType } from "../../src/model/record.ts";
import { findFailure } from "../../src/resolve/moves/faults.ts";
import { NO_LOSSES, updateLosses } from "../../src/resolve/moves/losses.ts";
import { findShift } from "../../src/resolve/moves/traffic-shift.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { Packer } from "../../src/resolve/table/compact-endpoints.ts";
import { InProcess } from "../../test/dns/in-process.ts";
import { CART, EAST, makeEndpoint, makeState, resolve, WEST } from "../../test/resolve/builders.ts";
import { percentile } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";

// Compares the CPU time for a service with many ports with that for few: of `explain`, and of the history's comparison of two results.
// The sizes take turns, and the medians count.

const ROUNDS = 7;
/** The clock of a thread can tick in steps of 4 ms, so this many changes are timed together. */
const CHANGES = 50;

interface Shape {
  readonly type: ServiceType;
  readonly pods: number;
  readonly portCount: number;
}

/** @param unready the index of a pod in east */
function createService({ type, pods, portCount }: Shape, unready?: number): ImportedService {
  const ports = Array.from(
    { length: portCount },
    (_, at): Port => ({ name: `p${at}`, protocol: "TCP", port: 8_000 + at }),
  );
  const states = [EAST, WEST].map((cluster, network) => {
    const endpoints = Array.from({ length: pods / 2 }, (_, at) => {
      const ready = cluster !== EAST || at !== unready;
      return makeEndpoint(`10.${network}.${at >> 7}.${1 + (at & 127)}`, {
        ports,
        ready,
        serving: ready,
        node: `node-${at % 20}`,
        ...(type === "Headless" && { hostname: `cart-${at}` }),
      });
    });
    return makeState(cluster, { type, ports }, endpoints);
  });
  return new Packer().pack(resolve(states));
}

function prepareExplain(shape: Shape): () => void {
  const imported = createService(shape);
  const { catalog } = InProcess.of([imported]);
  return () => {
    const { warnings } = explain(imported, {
      srvAnswers: catalog.srvAnswersOf(CART),
      hasServiceEntries: true,
    });
    assert.equal(warnings?.length, shape.type === "Headless" ? 2 : 1);
  };
}

function prepareHistory(shape: Shape): () => void {
  const before = createService(shape);
  const results = Array.from({ length: CHANGES }, (_, at) => createService(shape, at));
  return () => {
    for (const after of results) {
      const causes = findShift(before, after, [], 0)?.causes ?? [];
      const losses = updateLosses(NO_LOSSES, { before, after, causes, atMs: 0 });
      assert.equal(losses.size, shape.portCount);
      findFailure(after, losses, []);
    }
  };
}

function cpuMsOf(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1_000;
}

function compare(
  what: string,
  prepare: (shape: Shape) => () => void,
  few: Shape,
  portCount: number,
  atMost: number,
): void {
  const works = [prepare(few), prepare({ ...few, portCount })];
  const rounds = Array.from({ length: ROUNDS }, () => works.map(cpuMsOf));
  const [fewMs, manyMs] = works.map((_, at) =>
    percentile(
      rounds.map((round) => round[at]!),
      0.5,
    ),
  );
  console.log(`${what}, ${few.type}, ${few.pods} pods: ${fewMs!.toFixed(0)} and ${manyMs!.toFixed(0)} ms`);
  checkFigure(`CPU time with ${portCount} ports`, manyMs! / fewMs!, ` × with ${few.portCount}`, { atMost });
}

for (const type of ["Headless", "ClusterSetIP"] as const)
  compare("explain", prepareExplain, { type, pods: 10_000, portCount: 1 }, 100, 4);
for (const portCount of [3, 10])
  compare(
    `${CHANGES} changed pods in the history`,
    prepareHistory,
    { type: "ClusterSetIP", pods: 600, portCount },
    10 * portCount,
    8,
  );
