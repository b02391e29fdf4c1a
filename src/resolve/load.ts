/** How the load on the pods of a service changes. Causeway sees no requests, so it calculates from pods and shares. */
import type { ImportedCluster, ImportedService } from "../model/imported-service.ts";
import { isDraining } from "../model/record.ts";
import type { Reach } from "./report/traffic-share.ts";

/** The ready pods of a cluster that receives traffic, and its part of the traffic of one client cluster, 0 to 1. */
interface ClusterUse {
  readonly cluster: string;
  readonly pods: number;
  readonly share: number;
}

/** Where the clients of one cluster send their traffic before and after a change. Names of fields are a public interface. */
export interface Usage {
  readonly before: readonly ClusterUse[];
  readonly after: readonly ClusterUse[];
}

/** Names of fields are a public interface. */
export interface Load {
  readonly podsBefore: number;
  readonly podsAfter: number;
  /** By how much the load on each pod grows, rounded up to a tenth. Absent if no pod serves before or after. */
  readonly factor?: number;
}

/** Above this factor, a forecast warns. */
export const HIGH_LOAD_FACTOR = 2;

export function listUses(imported: ImportedService | undefined, reach: Reach): readonly ClusterUse[] {
  return (imported?.clusters ?? []).flatMap((exporter) => {
    const share = reach.get(exporter.cluster);
    return share === undefined ? [] : { cluster: exporter.cluster, pods: countServing(exporter), share };
  });
}

/** A pod with two addresses counts once. Failed and terminating pods count only if the cluster has no others. */
function countServing({ endpoints, backingPods }: ImportedCluster): number {
  if (backingPods?.ready) return backingPods.ready;
  const ready = endpoints.filter(({ endpoint }) => endpoint.ready);
  const working = ready.filter(({ failure }) => failure === undefined);
  const serving =
    [working, ready].find(({ length }) => length > 0) ??
    endpoints.filter(({ endpoint }) => isDraining(endpoint));
  const ipv4 = serving.filter(({ endpoint }) => endpoint.family === "IPv4").length;
  return Math.max(ipv4, serving.length - ipv4, 1);
}

/**
 * The factor is the ratio of the pods that serve. If tiers or weights make the load of the busiest pod grow more, it is that growth.
 * @param usages one for each cluster with clients; all are assumed to send equal traffic
 */
export function loadOf(usages: readonly Usage[]): Load {
  const before = sumUp(usages.flatMap((usage) => usage.before));
  const after = sumUp(usages.flatMap((usage) => usage.after));
  const pods = { podsBefore: before.pods, podsAfter: after.pods };
  if (before.pods === 0 || after.pods === 0) return pods;
  const factor = Math.max(before.pods / after.pods, after.busiest / before.busiest);
  // Without the tolerance, an error of floating point could round 2 up to 2.1.
  return { ...pods, factor: Math.ceil(10 * factor - 1e-6) / 10 };
}

/** @returns the number of pods in use, and the traffic of the busiest one */
function sumUp(uses: readonly ClusterUse[]): { readonly pods: number; readonly busiest: number } {
  const clusters = Array.from(Map.groupBy(uses, ({ cluster }) => cluster).values(), (same) => ({
    pods: Math.max(...same.map(({ pods }) => pods)),
    traffic: same.reduce((sum, { share }) => sum + share, 0),
  }));
  return {
    pods: clusters.reduce((sum, { pods }) => sum + pods, 0),
    busiest: Math.max(0, ...clusters.map(({ pods, traffic }) => traffic / pods)),
  };
}

/** For example `12 pods -> 1, 12 times the load on each pod`. */
export function loadText({ podsBefore, podsAfter, factor }: Load): string {
  const pods = `${podsBefore} ${podsBefore === 1 ? "pod" : "pods"} -> ${podsAfter}`;
  if (factor === undefined) return pods;
  return `${pods}, ${factor === 1 ? "the same" : `${factor} times the`} load on each pod`;
}
