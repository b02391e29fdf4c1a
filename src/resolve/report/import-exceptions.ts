import {
  type ImportException,
  type ImportExceptionReason,
  type ImportReport,
  MAX_DETAIL_LENGTH,
  TERMINATING_DETAIL,
} from "../../model/import-report.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { byText, type ClusterId, nameOf, namespaceOf, type ServiceName } from "../../model/names.ts";
import { toPrintable } from "../../text/printable.ts";
import { samplesOf } from "../table/compact-endpoints.ts";

/** Limits for each namespace, so that one tenant cannot fill the report. */
const MAX_SERVICES_LISTED = 100;
const MAX_SERVICES_WITH_DETAIL = 10;
/** Together with the list of exporters, the exceptions fit into one record of 64 KiB. */
const MAX_EXCEPTIONS_BYTES = 48 * 1024;
/** Upper limit of what the encoding adds to the texts of an exception. */
const OVERHEAD_BYTES = 16;

/** The exceptions that match the exports of one cluster. */
interface Exporter {
  readonly exceptions: Set<ImportException>;
  sizeBytes: number;
}

/** Collects exceptions for a report that fits into one record. The limits apply while they are added. */
export class ImportExceptions {
  readonly #exporters: ReadonlyMap<ClusterId, Exporter>;
  /** By `<exporter>/<namespace>/<name>`, so that exporters share equal exceptions. */
  readonly #all = new Map<string, ImportException>();
  /** Number of exceptions for single services, by namespace. */
  readonly #counts = new Map<string, number>();

  /** @param exporters the clusters whose exports are all known. Exceptions for other clusters are ignored */
  constructor(exporters: readonly ClusterId[]) {
    this.#exporters = new Map(
      exporters.toSorted(byText).map((cluster) => [cluster, { exceptions: new Set(), sizeBytes: 0 }]),
    );
  }

  /**
   * @param notReady why the import is not ready; undefined if it is
   * @returns whether the import has an exception
   */
  addImport(
    { service, clusters, namespaceExists, isNamespaceTerminating }: ImportedService,
    notReady: string | undefined,
  ): boolean {
    const whyMissing = isNamespaceTerminating ? TERMINATING_DETAIL : "";
    for (const imported of clusters) {
      const { cluster, refused } = imported;
      if (!namespaceExists) this.#add(cluster, "", namespaceOf(service), "", "NamespaceMissing", whyMissing);
      else if (notReady !== undefined)
        this.#add(cluster, "", namespaceOf(service), nameOf(service), "ImportNotReady", notReady);
      else if (refused !== undefined) {
        const reason = samplesOf(imported).length === 0 ? "EndpointsRefused" : "SomeEndpointsRefused";
        // Leave out the address of the example, so that the report does not change with each rollout.
        this.addService(cluster, service, reason, refused.example.replace(/^\S+: /, ""));
      }
    }
    return (
      !namespaceExists || notReady !== undefined || clusters.some(({ refused }) => refused !== undefined)
    );
  }

  /** Adds an import that waits for its turn to be written. All such imports of a namespace are one exception. */
  addQueued({ service, clusters }: ImportedService): void {
    for (const { cluster } of clusters) this.#add(cluster, "", namespaceOf(service), "", "ImportsQueued");
  }

  addService(exporter: ClusterId, service: ServiceName, reason: ImportExceptionReason, detail = ""): void {
    this.#add(exporter, exporter, namespaceOf(service), nameOf(service), reason, detail);
  }

  /** @param namespace empty for all exports of the cluster */
  addNamespace(exporter: ClusterId, namespace: string, reason: ImportExceptionReason): void {
    this.#add(exporter, exporter, namespace, "", reason);
  }

  /**
   * If not all exceptions fit, the exporters with the most of them are left out of `exporters`, so that one cluster cannot displace
   * the reports for the others.
   */
  toReport(): ImportReport {
    const listed = new Set<ImportException>();
    let leftBytes = MAX_EXCEPTIONS_BYTES;
    const tryAdd = (exception: ImportException): boolean => {
      if (listed.has(exception)) return true;
      if (sizeOf(exception) > leftBytes) return false;
      leftBytes -= sizeOf(exception);
      listed.add(exception);
      return true;
    };
    const complete = [...this.#exporters]
      .sort(([, a], [, b]) => a.sizeBytes - b.sizeBytes)
      .filter(([, { exceptions }]) => exceptions.values().every(tryAdd));
    return {
      exporters: complete.map(([cluster]) => cluster),
      exceptions: [...listed].sort(
        (a, b) =>
          byText(a.namespace, b.namespace) || byText(a.name, b.name) || byText(a.exporter, b.exporter),
      ),
    };
  }

  /** @param exporter `cluster`, or empty if the exception applies to all exporters */
  #add(
    cluster: ClusterId,
    exporter: string,
    namespace: string,
    name: string,
    reason: ImportExceptionReason,
    detail = "",
  ): void {
    const concerned = this.#exporters.get(cluster);
    if (concerned === undefined || concerned.sizeBytes > MAX_EXCEPTIONS_BYTES) return;
    const key = `${exporter}/${namespace}/${name}`;
    let exception = this.#all.get(key);
    if (exception === undefined) {
      const count = this.#counts.get(namespace) ?? 0;
      if (name !== "" && count >= MAX_SERVICES_LISTED) {
        this.addNamespace(cluster, namespace, "TooManyExceptions");
        return;
      }
      if (name !== "") this.#counts.set(namespace, count + 1);
      const text =
        count < MAX_SERVICES_WITH_DETAIL ? toPrintable(detail, MAX_DETAIL_LENGTH - "...".length) : "";
      exception = { exporter, namespace, name, reason, detail: text };
      this.#all.set(key, exception);
    }
    if (!concerned.exceptions.has(exception)) concerned.sizeBytes += sizeOf(exception);
    concerned.exceptions.add(exception);
  }
}

function sizeOf({ exporter, namespace, name, detail }: ImportException): number {
  return OVERHEAD_BYTES + exporter.length + namespace.length + name.length + detail.length;
}
