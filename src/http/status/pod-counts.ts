import { addressesOf } from "../../resolve/table/compact-endpoints.ts";
import type { ImportFacts } from "./status.ts";

/** Adds the pods of an import to the sums of their clusters. A pod with two addresses counts once. */
export function addPods(sums: Map<string, number>, { imported }: ImportFacts): Map<string, number> {
  for (const exporter of imported.clusters) {
    const countIn = (family: string) =>
      addressesOf(exporter, ({ endpoint }) => endpoint.family === family).length;
    const pods = exporter.backingPods?.total ?? Math.max(countIn("IPv4"), countIn("IPv6"));
    sums.set(exporter.cluster, (sums.get(exporter.cluster) ?? 0) + pods);
  }
  return sums;
}
