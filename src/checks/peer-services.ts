import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../model/names.ts";
import type { HostPort } from "../model/network/host-port.ts";
import { hasFamily, isUndisturbed } from "../resolve/report/availability.ts";
import { effectiveRoutes } from "../resolve/report/traffic-share.ts";
import { addressesOf, samplesOf } from "../resolve/table/compact-endpoints.ts";
import { type Shard, Table } from "../resolve/table/table.ts";

/** A ready endpoint of an imported service, at its first TCP port. */
export interface RealEndpoint extends HostPort {
  readonly service: ServiceName;
  readonly node: string | undefined;
}

interface Counts {
  /** Services for which the peer has ready endpoints. */
  ready: number;
  /** Services whose traffic goes to the peer. */
  inUse: number;
  /** Increases with each change of one of the peer's services. */
  revision: number;
}

/** Maximum number of services of a peer among whose endpoints the path check chooses. */
const MAX_CANDIDATE_SERVICES = 16;
const MAX_CANDIDATES_PER_SERVICE = 32;

/** The imported services by peer. An update costs time only for the services that have changed. */
export class PeerServices {
  #table = Table.empty;
  readonly #counts = new Map<ClusterId, Counts>();
  readonly #countedShards = [...Table.empty.shards];

  /** @returns false if `shouldPause` interrupted the update; call it again to continue */
  update(table: Table, shouldPause: () => boolean = () => false): boolean {
    this.#table = table;
    for (const [at, shard] of table.shards.entries()) {
      const before = this.#countedShards[at]!;
      if (shard === before) continue;
      this.#countChanges(shard, before, 1);
      this.#countChanges(before, shard, -1);
      this.#countedShards[at] = shard;
      if (shouldPause()) return false;
    }
    return true;
  }

  countInUse(cluster: ClusterId): number {
    return this.#counts.get(cluster)?.inUse ?? 0;
  }

  revisionOf(cluster: ClusterId): number {
    return this.#counts.get(cluster)?.revision ?? 0;
  }

  isReady(cluster: ClusterId, { service, host, port }: RealEndpoint): boolean {
    const imported = this.#table.get(service);
    const exporter = imported && readyExporter(imported, cluster);
    if (imported === undefined || exporter === undefined) return false;
    return addressesOf(exporter, (each) => readyPort(imported, each) === port).includes(host);
  }

  /** Lists some ready endpoints of a peer. */
  candidatesOf(cluster: ClusterId): readonly RealEndpoint[] {
    return Iterator.from(this.#table.values())
      .filter((imported) => readyExporter(imported, cluster) !== undefined)
      .take(Math.min(this.#counts.get(cluster)?.ready ?? 0, MAX_CANDIDATE_SERVICES))
      .flatMap((imported) => listEndpoints(imported, cluster).slice(0, MAX_CANDIDATES_PER_SERVICE))
      .toArray();
  }

  /** Adds `sign` to the counts for each service of `shard` that differs in `other`. */
  #countChanges(shard: Shard, other: Shard, sign: 1 | -1): void {
    for (const [service, imported] of shard) {
      if (other.get(service) === imported || !imported.namespaceExists) continue;
      const isInUse = receivesTraffic(imported);
      for (const exporter of imported.clusters) {
        const { cluster } = exporter;
        const counts = this.#counts.getOrInsertComputed(cluster, () => ({ ready: 0, inUse: 0, revision: 0 }));
        counts.revision += 1;
        if (hasReadyPort(imported, exporter)) counts.ready += sign;
        if (isInUse(exporter)) counts.inUse += sign;
      }
    }
  }
}

/** Returns a function that tests whether an exporter receives traffic of the service. */
function receivesTraffic(imported: ImportedService): (exporter: ImportedCluster) => boolean {
  if (isUndisturbed(imported))
    return (exporter) => samplesOf(exporter).some(({ endpoint }) => hasFamily(imported, endpoint));
  const shares = effectiveRoutes(imported).flatMap(({ tiers }) => tiers.flatMap(({ clusters }) => clusters));
  const reached = new Set(shares.flatMap(({ cluster, reachedRatio }) => (reachedRatio > 0 ? cluster : [])));
  return ({ cluster }) => reached.has(cluster);
}

function readyExporter(imported: ImportedService, cluster: ClusterId): ImportedCluster | undefined {
  const exporter = imported.clusters.find((each) => each.cluster === cluster);
  return imported.namespaceExists && exporter && hasReadyPort(imported, exporter) ? exporter : undefined;
}

function hasReadyPort(imported: ImportedService, exporter: ImportedCluster): boolean {
  return samplesOf(exporter).some((each) => readyPort(imported, each) !== undefined);
}

function readyPort(
  imported: ImportedService,
  { endpoint, ports, failure }: ImportedEndpoint,
): number | undefined {
  if (!endpoint.ready || failure !== undefined || !hasFamily(imported, endpoint)) return undefined;
  return ports.find(({ protocol }) => protocol === "TCP")?.port;
}

function listEndpoints(imported: ImportedService, cluster: ClusterId): readonly RealEndpoint[] {
  return readyExporter(imported, cluster)!.endpoints.flatMap((each) => {
    const port = readyPort(imported, each);
    const { address: host, node } = each.endpoint;
    return port === undefined ? [] : { service: imported.service, host, port, node };
  });
}
