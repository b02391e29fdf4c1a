import {
  type ImportException,
  type ImportExceptionReason,
  type ImportReport,
  MAX_DETAIL_LENGTH,
} from "../../model/import-report.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { byText, type ClusterId, nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import { toPrintable } from "../../model/printable.ts";
import { samplesOf } from "../table/compact-endpoints.ts";

/** Limits for each namespace, so that one tenant cannot fill the report. */
const MAX_SERVICES_LISTED = 100;
const MAX_SERVICES_WITH_DETAIL = 10;
/** Together with the list of exporters, the exceptions fit into one record of 64 KiB. */
const MAX_EXCEPTIONS_BYTES = 48 * 1024;
/** Upper limit of what the encoding adds to the texts of an exception. */
const OVERHEAD_BYTES = 16;

/** An exception, with the clusters whose exports it matches. */
export interface FoundException extends ImportException {
  readonly concerns: readonly ClusterId[];
}

/** An exception for all exports of a cluster, or for those in one namespace. */
export function exporterException(
  exporter: ClusterId,
  reason: ImportExceptionReason,
  namespace = "",
): FoundException {
  return { exporter, namespace, name: "", reason, detail: "", concerns: [exporter] };
}

export function serviceException(
  exporter: ClusterId,
  service: ServiceName,
  reason: ImportExceptionReason,
  detail = "",
): FoundException {
  const text = toPrintable(detail, MAX_DETAIL_LENGTH - "...".length);
  return {
    ...exporterException(exporter, reason, namespaceOf(service)),
    name: nameOf(service),
    detail: text,
  };
}

/** @param notReady why the import is not ready; undefined if it is */
export function findExceptions(
  { service, clusters, namespaceExists }: ImportedService,
  notReady: string | undefined,
): readonly FoundException[] {
  const forAll = { exporter: "", concerns: clusters.map(({ cluster }) => cluster) };
  const first = clusters[0]!.cluster;
  if (!namespaceExists)
    return [{ ...exporterException(first, "NamespaceMissing", namespaceOf(service)), ...forAll }];
  if (notReady !== undefined)
    return [{ ...serviceException(first, service, "ImportNotReady", notReady), ...forAll }];
  return clusters.flatMap((exporter) => {
    if (exporter.refused === undefined) return [];
    const reason = samplesOf(exporter).length === 0 ? "EndpointsRefused" : "SomeEndpointsRefused";
    // Leave out the address of the example, so that the report does not change with each rollout.
    return serviceException(
      exporter.cluster,
      service,
      reason,
      exporter.refused.example.replace(/^\S+: /, ""),
    );
  });
}

/**
 * Builds a report that fits into one record. If there are too many exceptions, the exporters with the most of them lose their
 * place in `exporters`, so that one cluster cannot displace the reports for the others.
 * @param exporters the clusters whose exports are all known
 */
export function buildReport(exporters: readonly ClusterId[], found: readonly FoundException[]): ImportReport {
  const byExporter = new Map(exporters.toSorted(byText).map((cluster) => [cluster, [] as ImportException[]]));
  for (const { concerns, ...exception } of limitPerNamespace(mergeEqual(found)))
    for (const cluster of concerns) byExporter.get(cluster)?.push(exception);
  const smallestFirst = Array.from(byExporter, ([cluster, needed]) => ({
    cluster,
    needed,
    sizeBytes: needed.reduce((sum, exception) => sum + sizeOf(exception), 0),
  })).sort((a, b) => a.sizeBytes - b.sizeBytes);
  const listed = new Set<ImportException>();
  let leftBytes = MAX_EXCEPTIONS_BYTES;
  const tryAdd = (exception: ImportException): boolean => {
    if (listed.has(exception)) return true;
    if (sizeOf(exception) > leftBytes) return false;
    leftBytes -= sizeOf(exception);
    listed.add(exception);
    return true;
  };
  const complete = smallestFirst.filter(({ needed }) => needed.every(tryAdd));
  return { exporters: complete.map(({ cluster }) => cluster), exceptions: [...listed] };
}

/** Joins exceptions that match the same services. The result is sorted, so that equal states give equal reports. */
function mergeEqual(found: readonly FoundException[]): readonly FoundException[] {
  const groups = Map.groupBy(found, ({ namespace, name, exporter }) => `${namespace}/${name}/${exporter}`);
  return [...groups]
    .sort(([a], [b]) => byText(a, b))
    .map(([, equal]) => ({ ...equal[0]!, concerns: concernedBy(equal) }));
}

function limitPerNamespace(found: readonly FoundException[]): readonly FoundException[] {
  const forServices = found.filter(({ name }) => name !== "");
  const limited = [...Map.groupBy(forServices, ({ namespace }) => namespace)].flatMap(([namespace, all]) => {
    const listed = all
      .slice(0, MAX_SERVICES_LISTED)
      .map((exception, at) => (at < MAX_SERVICES_WITH_DETAIL ? exception : { ...exception, detail: "" }));
    const unlisted = concernedBy(all.slice(MAX_SERVICES_LISTED));
    return [
      ...listed,
      ...unlisted.map((cluster) => exporterException(cluster, "TooManyExceptions", namespace)),
    ];
  });
  return [...found.filter(({ name }) => name === ""), ...limited];
}

function concernedBy(found: readonly FoundException[]): readonly ClusterId[] {
  return [...new Set(found.flatMap(({ concerns }) => concerns))].sort(byText);
}

function sizeOf({ exporter, namespace, name, detail }: ImportException): number {
  return OVERHEAD_BYTES + exporter.length + namespace.length + name.length + detail.length;
}
