import type { GroupedLog } from "../../kubernetes/reconcile/grouped-log.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Table } from "../../resolve/table/table.ts";
import type { ResolvedChanges } from "../resolver/resolver.ts";

/** Logs when this cluster starts or stops importing a service, and why. The lines are grouped by exporting cluster. */
export function logImports(groupedLog: GroupedLog, changes: ResolvedChanges, table: Table): void {
  for (const [service, after] of changes) {
    const before = table.get(service);
    const [old, current] = [exportersOf(before), exportersOf(after)];
    for (const [peer, exporter] of current) {
      if (!old.has(peer)) {
        const cause = before?.namespaceExists === false ? "their namespace was created" : undefined;
        groupedLog.log("info", "services imported from peer", service, { peer, cause });
      }
      if (isExpired(exporter) && !isExpired(old.get(peer)))
        groupedLog.log(
          "warn",
          "peer unreachable for failover.expireAfterSeconds; its endpoints are removed where other clusters have ready ones",
          service,
          { peer },
        );
    }
    const isWithoutNamespace = after?.namespaceExists === false;
    const cause = isWithoutNamespace
      ? "their namespace was deleted in this cluster"
      : "the peer withdrew the export, or may no longer export it here";
    for (const peer of old.keys())
      if (!current.has(peer))
        groupedLog.logEach("info", "services no longer imported from peer", service, { peer, cause });
    if (isWithoutNamespace && before === undefined)
      groupedLog.log(
        "info",
        after.isNamespaceTerminating
          ? "services not imported: their namespace is being deleted in this cluster"
          : "services not imported: their namespace does not exist in this cluster",
        service,
      );
  }
}

function exportersOf(imported: ImportedService | undefined): ReadonlyMap<ClusterId, ImportedCluster> {
  const peers = imported?.namespaceExists ? imported.clusters.filter(({ own }) => !own) : [];
  return new Map(peers.map((exporter) => [exporter.cluster, exporter]));
}

function isExpired(exporter: ImportedCluster | undefined): boolean {
  return exporter?.eligibility?.kind === "expired";
}
