/** Recognises services that differ only in names, addresses and the numbers of named ports, so that a loss has the same effect on them. */
import type { AttachedService } from "../../model/attached-service.ts";
import {
  hasFailure,
  type ImportedCluster,
  type ImportedEndpoint,
  type ImportedService,
} from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { attachImport } from "../attach/attach-import.ts";
import type { LostPart } from "../report/losses.ts";
import { isNodeLocal } from "../selection/node-local.ts";

/**
 * Describes an import and its attached Service. Only a service at rest has a shape: after a failure, the resolver remembers more
 * than the import shows.
 * @returns undefined if the forecast may depend on more than the shape
 */
export function shapeOf(
  imported: ImportedService,
  attached: AttachedService | undefined,
  self: ClusterId,
  losses: readonly LostPart[],
): string | undefined {
  const hasZones = losses.some(({ zone }) => zone !== undefined);
  const shape = describeService(imported, hasZones);
  if (shape === undefined || attached === undefined) return shape;
  const { service, request, trafficDistribution } = attached;
  // A loss of the own pods is compared with their history, which the view lacks.
  const losesOwnPods = losses.some(({ cluster }) => cluster === self);
  if (losesOwnPods || trafficDistribution !== undefined || request.mode === "all-pods") return undefined;
  const { view } = attachImport(attached, imported, self);
  const ofView = view && describeService(view, hasZones);
  return ofView && JSON.stringify([service === imported.service, request.clusters]) + shape + ofView;
}

/** Names the fields that do not count, so that a new field is part of the shape. */
function describeService(imported: ImportedService, hasZones: boolean): string | undefined {
  const {
    service: _service,
    ips: _ips,
    labels: _labels,
    annotations: _annotations,
    conflicts: _conflicts,
    outside: _outside,
    outsideClusters: _outsideClusters,
    clusters,
    ports,
    failover,
    ...rest
  } = imported;
  const { type, terms, trafficDistribution } = imported;
  const dependsOnNodes = isNodeLocal(imported) || trafficDistribution !== undefined;
  if (type === "Headless" || terms || dependsOnNodes || failover?.rules.onIsolation === "freeze")
    return undefined;
  const addresses = new Set<string>();
  const exporters = clusters.map((each) => describeCluster(each, hasZones, addresses));
  if (exporters.includes(undefined)) return undefined;
  // The forecast calls a port without a name by its number.
  const portNames = ports.map(({ name, port }) => name || port);
  return JSON.stringify([rest, portNames, failover?.source.kind, failover?.rules, exporters]);
}

/** @param addresses receives the addresses of the cluster. The forecast names one that occurs twice */
function describeCluster(
  { record: _record, version: _version, countsFromMs: _countsFromMs, endpoints, ...rest }: ImportedCluster,
  hasZones: boolean,
  addresses: Set<string>,
): unknown {
  if (rest.eligibility || rest.size || rest.backingPods || rest.refused || !endpoints.every(isPlain))
    return undefined;
  const expectedSize = addresses.size + endpoints.length;
  for (const { endpoint } of endpoints) addresses.add(endpoint.address);
  if (addresses.size < expectedSize) return undefined;
  const pods = endpoints.map(
    ({ endpoint: { family, zone }, ports }) => `${family} ${namesOf(ports)} ${hasZones ? zone : ""}`,
  );
  return [rest, pods.sort()];
}

function isPlain(each: ImportedEndpoint): boolean {
  const { ready, serving, terminating, isNodeDown, hostname } = each.endpoint;
  const works = ready && serving && !terminating && !isNodeDown && !hasFailure(each);
  return works && hostname === undefined && each.duplicates === undefined;
}

function namesOf(ports: readonly { readonly name: string }[]): string {
  return JSON.stringify(ports.map(({ name }) => name));
}
