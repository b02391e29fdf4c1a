import { hasFailure, type ImportedCluster, type ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { addressesOf } from "../table/compact-endpoints.ts";

/** Ready endpoints of one cluster that stopped responding, or respond again. */
interface ResponsivenessChange {
  readonly cluster: ClusterId;
  readonly isUnresponsive: boolean;
  readonly addresses: readonly string[];
}

export function findResponsivenessChanges(
  before: ImportedService | undefined,
  after: ImportedService | undefined,
): readonly ResponsivenessChange[] {
  return (after?.clusters ?? []).flatMap((exporter) => {
    const { cluster, endpoints } = exporter;
    const was = listUnresponsive(before?.clusters.find((each) => each.cluster === cluster));
    const is = listUnresponsive(exporter);
    if (was.size === 0 && is.size === 0) return [];
    const ready = new Set(endpoints.flatMap(({ endpoint }) => (endpoint.ready ? endpoint.address : [])));
    return [
      { cluster, isUnresponsive: true, addresses: [...ready.intersection(is.difference(was))] },
      { cluster, isUnresponsive: false, addresses: [...ready.intersection(was.difference(is))] },
    ].filter(({ addresses }) => addresses.length > 0);
  });
}

function listUnresponsive(cluster: ImportedCluster | undefined): ReadonlySet<string> {
  return new Set(cluster && addressesOf(cluster, hasFailure));
}
