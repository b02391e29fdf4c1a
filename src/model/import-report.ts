import type { ClusterId } from "./names.ts";

/**
 * Why a cluster does not import a service, or imports it only in part.
 * - `effect`: `imported` counts as imported, `refused` as not imported, and `unknown` as not reported.
 * - `text`: follows the id of the importing cluster in the condition `Imported` of the ServiceExport.
 */
export const IMPORT_EXCEPTIONS = {
  NamespaceMissing: { effect: "refused", text: "the namespace does not exist" },
  NamespaceNotGranted: {
    effect: "refused",
    text: "the namespace is not granted to the exporting cluster (spec.grants of its ClusterSetMember there)",
  },
  TooManyServices: {
    effect: "refused",
    text: "the exporting cluster has reached its limit of services (spec.grants.maxServices of its ClusterSetMember there)",
  },
  ImportNotReady: { effect: "refused", text: "the import is not ready" },
  EndpointsRefused: { effect: "refused", text: "all endpoints are refused" },
  SomeEndpointsRefused: { effect: "imported", text: "some endpoints are refused" },
  RecordsRefused: {
    effect: "unknown",
    text: "not reported, because it refuses some records of the exporting cluster",
  },
  TooManyExceptions: {
    effect: "unknown",
    text: "not reported, because too many imports of this namespace fail there",
  },
  ImportsQueued: { effect: "unknown", text: "not reported yet" },
  /** A reason that a later version has added. */
  NotImported: { effect: "refused", text: "not imported" },
} as const satisfies Record<string, { effect: "imported" | "refused" | "unknown"; text: string }>;

export type ImportExceptionReason = keyof typeof IMPORT_EXCEPTIONS;

/** Services that a cluster does not import as they are exported. An empty `exporter`, `namespace` or `name` matches all. */
export interface ImportException {
  readonly exporter: string;
  readonly namespace: string;
  readonly name: string;
  readonly reason: ImportExceptionReason;
  /** Printable ASCII, such as the message of an API server. It never names another namespace's services. May be empty. */
  readonly detail: string;
}

/** The detail of `NamespaceMissing` while the namespace is being deleted. */
export const TERMINATING_DETAIL = "the namespace is being deleted";

export const MAX_DETAIL_LENGTH = 400;

/** What a cluster publishes about its imports. */
export interface ImportReport {
  /** The cluster imports every service of these clusters that no exception matches. */
  readonly exporters: readonly ClusterId[];
  readonly exceptions: readonly ImportException[];
}

/** The part of an {@link ImportReport} that concerns one exporting cluster. */
export interface ReceivedReport {
  /** Whether the exporting cluster is in {@link ImportReport.exporters}. */
  readonly isComplete: boolean;
  readonly exceptions: readonly ImportException[];
}
