import type { DnsServer } from "../../dns/server.ts";
import type { Priority } from "../../kubernetes/reconcile/priority.ts";
import type { ServiceName } from "../../model/names.ts";
import { hasLosses } from "../../resolve/table/lost-endpoints.ts";
import type { Table } from "../../resolve/table/table.ts";
import { isFailover, outlineOf } from "../../resolve/traffic/failover-outline.ts";
import type { ResolvedChanges } from "../resolver/resolver.ts";

/** The priorities of the changed services that fail over or have lost endpoints. The other changes have the default priority. */
export function findWritePriorities(
  changes: ResolvedChanges,
  before: Table,
  dns: Pick<DnsServer, "wasQueried">,
): ReadonlyMap<ServiceName, Priority> {
  const priorities = new Map<ServiceName, Priority>();
  for (const [service, after] of changes) {
    const old = before.get(service);
    if (old === undefined) continue;
    const isInUse = dns.wasQueried(service);
    if (after !== undefined && isFailover(outlineOf(old), outlineOf(after)))
      priorities.set(service, isInUse ? "failoverInUse" : "failover");
    else if (hasLosses(old, after)) priorities.set(service, isInUse ? "urgentInUse" : "urgent");
  }
  return priorities;
}
