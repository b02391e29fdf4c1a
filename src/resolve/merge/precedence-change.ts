import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";

interface PrecedenceChange {
  readonly by: ClusterId;
  readonly from: ClusterId;
  readonly message: string;
}

/** Detects that a cluster has just begun to export the service, but claims the oldest export and therefore wins conflicts. */
export function findPrecedenceChange(
  before: ImportedService,
  after: ImportedService,
): PrecedenceChange | undefined {
  const from = before.clusters[0]?.cluster;
  const by = after.clusters[0]?.cluster;
  if (from === undefined || by === undefined || by === from) return undefined;
  const isNew = !before.clusters.some(({ cluster }) => cluster === by);
  const stillExports = after.clusters.some(({ cluster }) => cluster === from);
  if (!isNew || !stillExports || after.conflicts.length === 0) return undefined;
  const reasons = after.conflicts.map(({ reason }) => reason).join(", ");
  return {
    by,
    from,
    message: `Cluster "${by}" exports ${after.service} only now but claims an older export than "${from}": where they differ (${reasons}) its values count`,
  };
}
