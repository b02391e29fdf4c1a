import {
  hasFailure,
  type ImportedCluster,
  type ImportedEndpoint,
  type ImportedService,
} from "../../model/imported-service.ts";
import { samplesOf } from "../table/compact-endpoints.ts";
import { followsHints, partsOf, routesOf } from "./routes.ts";

/** What must be known of a service to recognise a failover. It is calculated without unpacking the endpoints. */
export interface FailoverOutline {
  /** Each cluster that receives traffic, once for each IP family and port. */
  readonly used: ReadonlySet<string>;
  /** Each endpoint and port that a check has taken out of use. The value is the entry that `used` has for its cluster. */
  readonly leftOut: ReadonlyMap<string, string>;
  readonly hasReadyEndpoint: boolean;
}

/**
 * Whether a change takes traffic off a cluster, or off endpoints that a check has found. A change in a cluster without traffic
 * is no failover. Neither is the loss of the last ready pod, because the traffic then has no other place to go.
 */
export function isFailover(before: FailoverOutline, after: FailoverOutline): boolean {
  if (!after.hasReadyEndpoint) return false;
  if (!before.used.isSubsetOf(after.used)) return true;
  return after.leftOut.entries().some(([key, use]) => before.used.has(use) && !before.leftOut.has(key));
}

export function outlineOf(imported: ImportedService): FailoverOutline {
  const [used, leftOut] = [new Set<string>(), new Map<string, string>()];
  let hasReadyEndpoint = false;
  for (const exporter of imported.clusters) {
    const isAvoided = isAvoidedByHints(imported, exporter);
    for (const each of samplesOf(exporter)) {
      const { ready, family, address } = each.endpoint;
      hasReadyEndpoint ||= ready;
      if (!ready || isAvoided) continue;
      for (const port of portsOf(imported, each)) {
        const use = `${exporter.cluster} ${family} ${port}`;
        if (receivesTraffic(imported, exporter, each, port)) used.add(use);
        else if (hasFailure(each)) leftOut.set(`${use} ${address}`, use);
      }
    }
  }
  return { used, leftOut, hasReadyEndpoint };
}

/** Whether a cluster receives traffic on any port of a service. This function is faster than {@link outlineOf}. */
export function hasTraffic(imported: ImportedService, exporter: ImportedCluster): boolean {
  const isUsed = (each: ImportedEndpoint) =>
    each.endpoint.ready &&
    portsOf(imported, each).some((port) => receivesTraffic(imported, exporter, each, port));
  return samplesOf(exporter).some(isUsed) && !isAvoidedByHints(imported, exporter);
}

/** The address records of a headless service do not depend on a port. */
function portsOf({ type }: ImportedService, { ports }: ImportedEndpoint): readonly string[] {
  return type === "Headless" ? [""] : ports.map(({ name }) => name);
}

function receivesTraffic(
  { type }: ImportedService,
  exporter: ImportedCluster,
  { endpoint, listed, demotions = exporter.demotions }: ImportedEndpoint,
  port: string,
): boolean {
  if (type === "Headless") return listed;
  return !demotions?.some((each) => each.family === endpoint.family && each.port === port);
}

/** Topology hints keep traffic away from endpoints that are ready and not demoted. */
function isAvoidedByHints(imported: ImportedService, { cluster }: ImportedCluster): boolean {
  if (!followsHints(imported)) return false;
  return !routesOf(imported).some((route) =>
    partsOf(route).some((part) => part.cluster === cluster && part.reachedRatio > 0),
  );
}
