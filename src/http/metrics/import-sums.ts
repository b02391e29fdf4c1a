import type { ServiceName } from "../../model/names.ts";
import type { ImportFacts } from "../../problems/facts.ts";
import { importProblems } from "../../problems/service-problems.ts";
import { availabilityOf, isElsewhere } from "../../resolve/report/availability.ts";
import { destinationOf } from "../../resolve/report/traffic.ts";
import type { Shard, Table } from "../../resolve/table/table.ts";
import { routesOf } from "../../resolve/traffic/routes.ts";
import { sharesOf } from "../../resolve/traffic/shares.ts";
import { Sums } from "./sums.ts";

/** Counts of imports for the gauges. */
export interface ImportSums {
  /** Number of problems by code and severity. */
  readonly problems: Sums;
  /** Number of imports by type and state. */
  readonly states: Sums;
  /** Number of imports whose namespace exists, by the destination of their traffic. */
  readonly traffic: Sums;
  /** Number of endpoints left out because they or their nodes do not respond, by cluster. */
  readonly leftOut: Sums;
}

/** Caches the counts for each shard of the table, because reading every import at each scrape would take tens of milliseconds. */
const cache = new WeakMap<Shard, ImportSums>();

/** @param refusals the error message for each import that the API server rejects */
export function sumImports(table: Table, refusals: Iterable<readonly [ServiceName, string]>): ImportSums {
  const sums = noSums();
  for (const shard of table.shards) addAll(sums, sumsOf(shard));
  for (const [service, refusal] of refusals) {
    const imported = table.get(service);
    if (imported === undefined) continue;
    addAll(sums, sumFacts([{ imported }]), -1);
    addAll(sums, sumFacts([{ imported, refusal }]));
  }
  return sums;
}

function sumsOf(shard: Shard): ImportSums {
  const cached = cache.get(shard);
  if (cached !== undefined) return cached;
  const sums = sumFacts(Array.from(shard.values(), (imported) => ({ imported })));
  cache.set(shard, sums);
  return sums;
}

export function sumFacts(facts: readonly ImportFacts[]): ImportSums {
  const { problems, states, traffic, leftOut } = noSums();
  for (const fact of facts) {
    const { imported } = fact;
    for (const { code, severity } of importProblems(fact)) problems.add({ code, severity });
    states.add({ type: imported.type, state: stateOf(fact) });
    if (imported.namespaceExists) traffic.add({ to: destinationOf(imported) });
    for (const share of sharesOf(routesOf(imported)))
      if (imported.failover || share.leftOut > 0) leftOut.add({ peer: share.cluster }, share.leftOut);
  }
  return { problems, states, traffic, leftOut };
}

function noSums(): ImportSums {
  return { problems: new Sums(), states: new Sums(), traffic: new Sums(), leftOut: new Sums() };
}

function addAll(sums: ImportSums, others: ImportSums, times?: number): void {
  for (const name of ["problems", "states", "traffic", "leftOut"] as const)
    sums[name].addAll(others[name], times);
}

function stateOf({ imported, refusal }: ImportFacts): string {
  if (!imported.namespaceExists) return "missing_namespace";
  if (refusal !== undefined || imported.problem !== undefined) return "refused";
  const availability = availabilityOf(imported);
  if (availability !== "nothing") return availability;
  return isElsewhere(imported) ? "node_local" : "nothing_ready";
}
