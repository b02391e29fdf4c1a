/** Which pods of a large headless service fit into its DNS answers. The DNS server and the reports both use this file. */

import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import { MAX_ADDRESSES_PER_NAME } from "../../model/limits.ts";
import type { Endpoint, IpFamily } from "../../model/record.ts";
import { countEndpoints } from "../table/compact-endpoints.ts";
import { listDnsTargets, portViewsOf } from "./port-views.ts";
import { getsTrafficByDns, priorityOf } from "./select-headless.ts";
import { keepWithinCap } from "./shared-cap.ts";

/** A ready endpoint of a headless service. */
export interface DnsCandidate extends Pick<ImportedEndpoint, "endpoint" | "ports" | "listed" | "srv"> {
  readonly cluster: ImportedCluster;
  /** Position in answers: 0 for the tiers that receive traffic, then the reserves in their order. */
  readonly priority: number;
}

export function listCandidates(imported: ImportedService): readonly DnsCandidate[] {
  const candidates: DnsCandidate[] = [];
  for (const cluster of imported.clusters) {
    const priorities = {
      IPv4: priorityOf(imported, cluster, "IPv4"),
      IPv6: priorityOf(imported, cluster, "IPv6"),
    };
    const add = (
      { endpoint, ports }: Pick<ImportedEndpoint, "endpoint" | "ports">,
      listed: boolean,
      srv?: DnsCandidate["srv"],
    ) => {
      if (endpoint.ready)
        candidates.push({ endpoint, ports, listed, srv, cluster, priority: priorities[endpoint.family] });
    };
    for (const each of cluster.endpoints) {
      add(each, each.listed, each.srv);
      for (const other of each.duplicates ?? []) add(other, false);
    }
  }
  return candidates;
}

/** Whether an endpoint has SRV records if they fit. With priorities, even an endpoint without an address record has them. */
export function isSrvTarget({ listed, srv }: DnsCandidate): boolean {
  return listed || srv !== undefined;
}

/** Importing clusters keep different pods, so that a pod which one omits gets traffic from the others. */
export function sampleSeedOf({ importer, service }: ImportedService): string {
  return `${importer} ${service}`;
}

/** Keeps at most `maxCount` candidates of each IP family, in their order. */
export function fitIntoName<T extends DnsCandidate>(
  imported: ImportedService,
  candidates: readonly T[],
  maxCount = MAX_ADDRESSES_PER_NAME,
): readonly T[] {
  if (candidates.length <= maxCount) return candidates;
  // A pod with a host name keeps its place when its address changes, and has the same place in both families.
  const placeOf = ({ cluster, priority, endpoint }: T) => ({
    cluster: cluster.cluster,
    priority,
    key: endpoint.hostname ?? endpoint.address,
  });
  const keep = (some: readonly T[]) => keepWithinCap(some, maxCount, placeOf, sampleSeedOf(imported));
  const { family } = candidates[0]!.endpoint;
  if (candidates.every(({ endpoint }) => endpoint.family === family)) return keep(candidates);
  const kept = new Set(
    [...Map.groupBy(candidates, ({ endpoint }) => endpoint.family).values()].flatMap(keep),
  );
  return candidates.filter((each) => kept.has(each));
}

/** The cluster's DNS answers for an attached Service, and has no such cap. */
export function hasDnsCap({ type, isInClusterDns }: ImportedService): boolean {
  return type === "Headless" && !isInClusterDns;
}

/** Whether the name of a service lacks selected pods, because it has no room for them. */
export function exceedsDnsCap(imported: ImportedService): boolean {
  const countListed = (family: IpFamily) =>
    imported.clusters.reduce(
      (sum, cluster) =>
        sum + countEndpoints(cluster, ({ listed, endpoint }) => listed && endpoint.family === family),
      0,
    );
  return hasDnsCap(imported) && Math.max(countListed("IPv4"), countListed("IPv6")) > MAX_ADDRESSES_PER_NAME;
}

/** The endpoints that the address records of a service's name have. */
export function listAnswered(imported: ImportedService): readonly DnsCandidate[] {
  return fitIntoName(
    imported,
    listCandidates(imported).filter(({ listed }) => listed),
  );
}

/** The pods that the SRV answer of a port lists. Only the DNS server knows them, because the size of a record depends on its zone. */
export interface SrvAnswer {
  readonly port: string;
  readonly addresses: ReadonlySet<string>;
}

/** The SRV answers of some ports that have the same pods, and list the same ones. */
interface EqualSrvAnswers extends Pick<SrvAnswer, "addresses"> {
  readonly ports: readonly string[];
  /** The endpoints that the answers would list if they had room. */
  readonly candidates: readonly DnsCandidate[];
}

/** Lists the pods once for all equal answers, because a service can have 10,000 pods and 100 ports. */
export function groupSrvAnswers(
  imported: ImportedService,
  answers: readonly SrvAnswer[],
): readonly EqualSrvAnswers[] {
  if (answers.length === 0) return [];
  return portViewsOf(imported).flatMap((view) => {
    const names = new Set(view.ports.map(({ name }) => name));
    const ofView = answers.filter(({ port }) => names.has(port));
    const candidates = listCandidates(view).filter(isSrvTarget);
    return Array.from(Map.groupBy(ofView, ({ addresses }) => [...addresses].join()).values(), (equal) => ({
      ports: equal.map(({ port }) => port),
      addresses: equal[0]!.addresses,
      candidates,
    }));
  });
}

/** Finds the endpoints for which the SRV answer of some port has no room. @param imported unpacked */
export function findOmittedBySrv(
  imported: ImportedService,
  answers: readonly SrvAnswer[],
): ReadonlySet<Endpoint> {
  return new Set(
    groupSrvAnswers(imported, answers).flatMap(({ candidates, addresses }) =>
      candidates.flatMap(({ endpoint }) => (addresses.has(endpoint.address) ? [] : endpoint)),
    ),
  );
}

/**
 * Finds the endpoints to which the service's name and its SRV names would send clients if they had room.
 * @param imported unpacked, because the result is compared by reference
 */
export function findOmittedByDns(
  imported: ImportedService,
  srvAnswers: readonly SrvAnswer[],
): ReadonlySet<Endpoint> {
  if (!hasDnsCap(imported)) return new Set();
  const omitted = new Set(listDnsTargets(imported).map(({ endpoint }) => endpoint));
  const answered = new Map(srvAnswers.map(({ port, addresses }) => [port, addresses]));
  const hasSrvRecord = ({ address }: Endpoint, name: string) =>
    name !== "" && (answered.get(name)?.has(address) ?? true);
  const targets = portViewsOf(imported)
    .flatMap((view) => fitIntoName(view, listCandidates(view).filter(isSrvTarget)))
    .filter(
      (each) => getsTrafficByDns(each) && each.ports.some(({ name }) => hasSrvRecord(each.endpoint, name)),
    );
  for (const { endpoint } of [...listAnswered(imported), ...targets]) omitted.delete(endpoint);
  return omitted;
}
