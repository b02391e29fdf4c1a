import { EndpointSet } from "../../model/endpoint-set.ts";
import { messageOf } from "../../model/errors.ts";
import { MAX_PORTS_PER_SERVICE } from "../../model/limits.ts";
import { byText, type ClusterId, isClusterId, isServiceName, type ServiceName } from "../../model/names.ts";
import { compareVersions, type Endpoint, type ServiceExportState } from "../../model/record.ts";
import { ORIGIN_ANNOTATION, RECORD_ANNOTATION, SOURCE_CLUSTER_LABEL } from "../../model/well-known-labels.ts";
import { UNKNOWN_ZONE } from "../../resolve/outputs/topology-hints.ts";
import { listText } from "../../text/printable.ts";
import { readOrigin } from "../endpoint-slice/origin-annotation.ts";
import { type PersistedRecord, readRecord, recordOfImport } from "../endpoint-slice/record-annotation.ts";
import { ownerOf } from "../informer/slice-owner.ts";
import { isCopiedImport, isCopiedSlice } from "../objects/copies.ts";
import { keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject, ServiceImportObject } from "../objects/types.ts";

export interface RestoreProblem {
  /** `<namespace>/<name>` of the EndpointSlice or ServiceImport. */
  readonly object: string;
  /** What cannot be read, and what is used instead. */
  readonly message: string;
}

interface RestoredService {
  /** One state for each cluster, in the order of their ids. */
  readonly states: readonly ServiceExportState[];
  readonly ignored: readonly ClusterId[];
  readonly problems: readonly RestoreProblem[];
}

/** What each cluster exported before this daemon was restarted. */
export interface RestoredRecords {
  readonly states: ReadonlyMap<ClusterId, readonly ServiceExportState[]>;
  /** Clusters that are no members, and that only the labels of EndpointSlices name. Nothing is restored for them. */
  readonly ignored: ReadonlySet<ClusterId>;
  readonly problems: readonly RestoreProblem[];
}

/** Maximum number of clusters without a ClusterSetMember that are restored from the status of one ServiceImport. */
const MAX_UNLISTED_CLUSTERS = 256;
const MAX_NAMED = 5;

/**
 * Restores all services. An error affects only its own service.
 * @param slices the EndpointSlices that this daemon wrote, with their content
 */
export function restoreAllRecords(
  slices: Iterable<EndpointSliceObject>,
  imports: Iterable<ServiceImportObject>,
  isMember: (cluster: ClusterId) => boolean,
): RestoredRecords {
  const managed = new Map(
    [...imports].filter(({ isManaged }) => isManaged).map((each) => [keyOf(each.meta), each]),
  );
  const slicesOf = Map.groupBy(slices, (slice) => {
    const owner = ownerOf(slice);
    return owner.kind === "import" ? owner.key : "";
  });
  const restored = [...new Set([...managed.keys(), ...slicesOf.keys()])]
    .filter(isServiceName)
    .map((service): RestoredService => {
      try {
        return restoreRecords(service, slicesOf.get(service) ?? [], managed.get(service), isMember);
      } catch (error) {
        const message = `Its objects cannot be read: ${messageOf(error)}`;
        return { states: [], ignored: [], problems: [{ object: service, message }] };
      }
    });
  const states = Map.groupBy(
    restored.flatMap((each) => each.states),
    ({ cluster }) => cluster,
  );
  return {
    states,
    ignored: new Set(restored.flatMap((each) => each.ignored)).difference(states),
    problems: restored.flatMap((each) => each.problems),
  };
}

/**
 * Reads what each cluster exported for a service from the objects that the daemon wrote before a restart. If an annotation
 * was edited and is invalid, the values of the ServiceImport are used, and DNS keeps answering the name.
 *
 * A user of the namespace can put any cluster id into the label of a slice. So a cluster that is no member counts only if the
 * status of the ServiceImport lists it too, as it does after the cluster's ClusterSetMember was lost.
 * @param slices the EndpointSlices of this import, with their content
 * @param imported the ServiceImport, if it exists
 */
export function restoreRecords(
  service: ServiceName,
  slices: readonly EndpointSliceObject[],
  imported: ServiceImportObject | undefined,
  isMember: (cluster: ClusterId) => boolean = () => true,
): RestoredService {
  const problems: RestoreProblem[] = [];
  const groups = groupByCluster(
    slices,
    imported && !isCopiedImport(imported) ? imported : undefined,
    problems,
  );
  for (const [cluster, all] of groups) {
    const own = all.filter((slice) => !isCopiedSlice(slice, service, cluster));
    if (own.length === 0 && all.length > 0) groups.delete(cluster);
    else groups.set(cluster, own);
  }
  const confirmed = new Set(imported?.status.clusters.slice(0, MAX_UNLISTED_CLUSTERS));
  const ignored = [...groups.keys()].filter((cluster) => !isMember(cluster) && !confirmed.has(cluster));
  for (const cluster of ignored) groups.delete(cluster);
  if (ignored.length > 0) {
    const message = `Slices of ${listText(ignored, MAX_NAMED)} are ignored: no ClusterSetMember has such a name`;
    problems.push({ object: service, message });
  }
  const states = [...groups]
    .sort(([a], [b]) => byText(a, b))
    .flatMap(([cluster, own]): readonly ServiceExportState[] => {
      const record = findRecord(service, cluster, own, imported, problems);
      return record === undefined ? [] : [{ cluster, ...record, endpoints: readEndpoints(own, problems) }];
    });
  return { states, ignored, problems };
}

function groupByCluster(
  slices: readonly EndpointSliceObject[],
  imported: ServiceImportObject | undefined,
  problems: RestoreProblem[],
): Map<ClusterId, readonly EndpointSliceObject[]> {
  const groups = new Map<ClusterId, EndpointSliceObject[]>();
  for (const cluster of imported?.status.clusters ?? []) if (isClusterId(cluster)) groups.set(cluster, []);
  for (const slice of slices) {
    const cluster = slice.meta.labels[SOURCE_CLUSTER_LABEL] ?? "";
    if (!isClusterId(cluster)) {
      const label = `${SOURCE_CLUSTER_LABEL}=${JSON.stringify(cluster)}`;
      problems.push({ object: keyOf(slice.meta), message: `Label ${label} is no cluster id: slice ignored` });
      continue;
    }
    groups.getOrInsert(cluster, []).push(slice);
  }
  return groups;
}

/**
 * Finds the newest readable record annotation, which describes a cluster's export. Usually only the cluster's first slice has the
 * annotation (see plan-slices.ts). Two slices have it while a new slice replaces the first one.
 */
function findRecord(
  service: ServiceName,
  cluster: ClusterId,
  slices: readonly EndpointSliceObject[],
  imported: ServiceImportObject | undefined,
  problems: RestoreProblem[],
): PersistedRecord | undefined {
  let newest: PersistedRecord | undefined;
  for (const slice of slices) {
    const text = slice.meta.annotations[RECORD_ANNOTATION];
    if (text === undefined) continue;
    const read = readRecord(text, service);
    if (read.kind === "invalid") {
      const message = `Annotation ${RECORD_ANNOTATION} cannot be read: ${read.problem}`;
      problems.push({ object: keyOf(slice.meta), message });
    } else if (newest === undefined || isNewer(read.record, newest)) newest = read.record;
  }
  if (newest !== undefined) return newest;
  const record = imported && recordOfImport(imported, service);
  const substitute =
    record === undefined
      ? "unknown until the cluster connects"
      : "the values of the ServiceImport are used until the cluster connects";
  problems.push({
    object: service,
    message: `No slice has the record of cluster "${cluster}": ${substitute}`,
  });
  return record && { record };
}

function isNewer({ version }: PersistedRecord, than: PersistedRecord): boolean {
  if (version === undefined) return false;
  return than.version === undefined || compareVersions(version, than.version) > 0;
}

function readEndpoints(
  slices: readonly EndpointSliceObject[],
  problems: RestoreProblem[],
): readonly Endpoint[] {
  const found = new EndpointSet();
  for (const slice of slices) {
    const { meta, endpoints, ports } = slice;
    const { origin, problem } = readOrigin(meta.annotations[ORIGIN_ANNOTATION], endpoints);
    if (problem !== undefined) {
      const message = `Annotation ${ORIGIN_ANNOTATION} cannot be read: ${problem}`;
      problems.push({ object: keyOf(slice.meta), message });
    }
    const reported = (origin.ports ?? ports).slice(0, MAX_PORTS_PER_SERVICE);
    endpoints.forEach(({ zone = UNKNOWN_ZONE, ...endpoint }, at) => {
      const restored = {
        ...endpoint,
        ...(zone !== UNKNOWN_ZONE && { zone }),
        ...origin.conditions?.[at],
        ports: reported,
      };
      found.add(restored.ready && origin.nodeDown?.has(at) ? { ...restored, isNodeDown: true } : restored);
    });
  }
  return found.sorted();
}
