import type {
  Demotion,
  ImportedCluster,
  ImportedEndpoint,
  ImportedService,
} from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { haveSameEndpoints, isSomeLost } from "./compact-endpoints.ts";
import type { Table } from "./table.ts";

/** Finds changed services with endpoints that clients must no longer use. These services are written first. */
export function servicesWithLostEndpoints(
  changes: ReadonlyMap<ServiceName, ImportedService | undefined>,
  before: Table,
): ReadonlySet<ServiceName> {
  const lost = new Set<ServiceName>();
  for (const [service, after] of changes) {
    const old = before.get(service);
    if (old !== undefined && hasLosses(old, after)) lost.add(service);
  }
  return lost;
}

/** Whether an endpoint was removed, is no longer ready, or was demoted (it is still ready, but others are now preferred). */
export function hasLosses(before: ImportedService, after: ImportedService | undefined): boolean {
  const now = new Map(after?.clusters.map((each) => [each.cluster, each]));
  return after === undefined || before.clusters.some((each) => hasClusterLosses(each, now.get(each.cluster)));
}

function hasClusterLosses(before: ImportedCluster, after: ImportedCluster | undefined): boolean {
  if (after === undefined) return before.endpoints.some(({ endpoint }) => endpoint.ready);
  const known = new Set(before.demotions?.map(demotionKey));
  if (after.demotions?.some((demotion) => !known.has(demotionKey(demotion)))) return true;
  return haveSameEndpoints(before, after) !== true && isSomeLost(before, after, isUsable);
}

function isUsable({ endpoint, failure, failedPorts }: ImportedEndpoint): boolean {
  return endpoint.ready && (failure ?? failedPorts) === undefined;
}

function demotionKey({ role, family, port }: Demotion): string {
  return `${role} ${family} ${port}`;
}
