import { IMPORT_ANNOTATION, SOURCE_SERVICE_LABEL } from "../../src/model/well-known-labels.ts";
import type { KubeObject } from "../../test/cluster/support/api-client.ts";
import { type Resource, resourcePath, type TestCluster } from "../../test/cluster/support/test-cluster.ts";
import type { ApiSession } from "./api-session.ts";

/** The namespace of all services, in both clusters. */
export const NAMESPACE = "many";

interface StoredObject extends KubeObject {
  readonly metadata: KubeObject["metadata"] & { readonly ownerReferences?: readonly object[] };
  readonly spec?: { readonly clusterIPs?: readonly string[] | undefined };
  readonly status?: object;
  readonly involvedObject?: { readonly name: string };
}

/** The objects that Causeway wrote for one service in one cluster. */
export interface Written {
  readonly derived: StoredObject;
  readonly slice: StoredObject;
  readonly serviceImport: StoredObject;
  /** Only the exporting cluster has these two. */
  readonly serviceExport: StoredObject | undefined;
  readonly event: StoredObject | undefined;
}

/** {@link Written} by the name of the service. */
export type Recording = Readonly<Record<string, Written>>;

export async function record({ api }: TestCluster, names: readonly string[]): Promise<Recording> {
  const byService = async (resource: Resource, serviceOf: (object: StoredObject) => string | undefined) => {
    const objects = await api.list<StoredObject>(resourcePath(resource, NAMESPACE));
    return new Map(objects.map((object) => [serviceOf(object), withoutServerFields(object)]));
  };
  const services = await byService("services", ({ metadata }) => metadata.annotations?.[IMPORT_ANNOTATION]);
  const slices = await byService("endpointslices", ({ metadata }) => metadata.labels?.[SOURCE_SERVICE_LABEL]);
  const imports = await byService("serviceimports", ({ metadata }) => metadata.name);
  const exports = await byService("serviceexports", ({ metadata }) => metadata.name);
  const events = await byService("events", ({ involvedObject }) => involvedObject?.name);
  const writtenFor = (name: string): Written => ({
    derived: services.get(`${NAMESPACE}/${name}`)!,
    slice: slices.get(name)!,
    serviceImport: imports.get(name)!,
    serviceExport: exports.get(name),
    event: events.get(name),
  });
  return Object.fromEntries(names.map((name) => [name, writtenFor(name)]));
}

function withoutServerFields(object: StoredObject): StoredObject {
  const metadata = Object.entries(object.metadata).filter(([key]) =>
    ["name", "labels", "annotations", "ownerReferences"].includes(key),
  );
  return { ...object, metadata: { name: object.metadata.name, ...Object.fromEntries(metadata) } };
}

/** Sends the four writes of an import. Each needs a part of the previous response, as in the daemon. */
export async function replayImport(api: ApiSession, written: Written): Promise<void> {
  const { derived, slice, serviceImport } = written;
  const service = await api.write<StoredObject>("POST", resourcePath("services", NAMESPACE), {
    ...derived,
    spec: Object.fromEntries(Object.entries(derived.spec!).filter(([key]) => !key.startsWith("clusterIP"))),
  });
  const ownerReferences = slice.metadata.ownerReferences?.map((owner) => ({
    ...owner,
    uid: service.metadata.uid,
  }));
  await api.write("POST", resourcePath("endpointslices", NAMESPACE), {
    ...slice,
    metadata: { ...slice.metadata, ownerReferences },
  });
  const { status, ...wanted } = serviceImport;
  const created = await api.write("POST", resourcePath("serviceimports", NAMESPACE), {
    ...wanted,
    spec: { ...wanted.spec, ips: service.spec?.clusterIPs },
  });
  const path = resourcePath("serviceimports", NAMESPACE, created.metadata.name);
  await api.write("PUT", `${path}/status`, { ...created, status });
}

/** Writes the status of the ServiceExport. The daemon does so twice: `Imported` is known only later. */
export async function replayExportStatus(
  api: ApiSession,
  { serviceExport }: Written,
  isImported: boolean,
): Promise<void> {
  const { apiVersion, kind, metadata, status } = serviceExport!;
  const conditions = (status as { readonly conditions: readonly { readonly type: string }[] }).conditions;
  const path = resourcePath("serviceexports", NAMESPACE, metadata.name);
  await api.write("PATCH", `${path}/status?fieldManager=floor&force=true`, {
    apiVersion,
    kind,
    metadata: { name: metadata.name },
    status: { conditions: conditions.filter(({ type }) => isImported || type !== "Imported") },
  });
}

export async function replayEvent(api: ApiSession, { event }: Written): Promise<void> {
  if (event !== undefined) await api.write("POST", resourcePath("events", NAMESPACE), event);
}
