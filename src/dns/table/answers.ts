import { familyOf } from "../../model/address.ts";
import type { ImportedCluster, ImportedService, Nearness } from "../../model/imported-service.ts";
import { isReachable } from "../../model/member.ts";
import { isDnsLabel, nameOf, namespaceOf } from "../../model/names.ts";
import type { EndpointPort, IpFamily, Protocol } from "../../model/record.ts";

/** Records grouped by the nearness of their endpoints, nearest first. Each reply rotates the records within a group. */
export type Tiers<T> = readonly (readonly T[])[];

/** Target of an SRV record. */
export interface Target {
  /** Name relative to the zone. */
  readonly name: string;
  readonly port: number;
  /** All addresses of the target, of both families. */
  readonly addresses: readonly string[];
  /** Priority and weight (RFC 2782), if a failover policy ranks the clusters. If absent, all targets are equal. */
  readonly rank?: { readonly priority: number; readonly weight: number };
}

/** The records of one type at one name. Never empty. */
export type RecordSet =
  | { readonly kind: "soa" }
  | { readonly kind: "ns"; readonly target: string; readonly addresses: readonly string[] }
  | { readonly kind: "txt"; readonly text: string; readonly ttlSeconds: number }
  | { readonly kind: "address"; readonly family: IpFamily; readonly tiers: Tiers<string> }
  | { readonly kind: "srv"; readonly tiers: Tiers<Target> };

/** The record sets of a name. A name without record sets exists, too: its answer is NODATA (RFC 8020). */
export interface NameAnswers {
  /** Name relative to the zone. "" is the zone itself. */
  readonly name: string;
  readonly sets: readonly RecordSet[];
  /** Whether all records come from unreachable clusters (RFC 8914, Stale Answer). */
  readonly stale: boolean;
}

interface ServiceAnswers {
  /** SRV targets are listed before the SRV records that point to them. Empty if the service has no DNS name. */
  readonly names: readonly NameAnswers[];
  /** Number of endpoints and ports omitted because of a limit, or because their name would be invalid. */
  readonly omittedCount: number;
}

interface AnswerLimits {
  readonly maxAddresses: number;
}

/** Collects the record sets of each name. Several endpoints can have the same name. */
class NameTable {
  omittedCount = 0;
  readonly #names = new Map<string, { sets: RecordSet[]; stale: boolean }>();

  /** Adds the name if it is new, and appends the sets to it. */
  add(name: string, sets: readonly RecordSet[], stale = false): void {
    const known = this.#names.get(name);
    if (known === undefined) this.#names.set(name, { sets: [...sets], stale });
    else {
      known.sets.push(...sets);
      known.stale ||= stale;
    }
  }

  toAnswers(): ServiceAnswers {
    const names = Array.from(this.#names, ([name, { sets, stale }]) => ({ name, sets, stale }));
    return { names, omittedCount: this.omittedCount };
  }
}

export function isSameAnswers(a: NameAnswers, b: NameAnswers): boolean {
  if (a.name !== b.name || a.stale !== b.stale || a.sets.length !== b.sets.length) return false;
  return a.sets.every((set, index) => isSameSet(set, b.sets[index]!));
}

function isSameSet(a: RecordSet, b: RecordSet): boolean {
  if (a.kind === "address" && b.kind === "address") {
    return a.family === b.family && areSameTiers(a.tiers, b.tiers, (x, y) => x === y);
  }
  if (a.kind === "srv" && b.kind === "srv") return areSameTiers(a.tiers, b.tiers, isSameTarget);
  return false; // Sets of other kinds belong to the zone, and never change.
}

function isSameTarget(a: Target, b: Target): boolean {
  const isSameRank = a.rank?.priority === b.rank?.priority && a.rank?.weight === b.rank?.weight;
  return (
    a.name === b.name &&
    a.port === b.port &&
    isSameRank &&
    areSame(a.addresses, b.addresses, (x, y) => x === y)
  );
}

function areSameTiers<T>(a: Tiers<T>, b: Tiers<T>, isSame: (x: T, y: T) => boolean): boolean {
  return areSame(a, b, (x, y) => areSame(x, y, isSame));
}

function areSame<T>(a: readonly T[], b: readonly T[], isSame: (x: T, y: T) => boolean): boolean {
  return a.length === b.length && a.every((value, index) => isSame(value, b[index]!));
}

/**
 * Returns the names of an imported service with their records. Names are relative to the zone. Takes O(endpoints × ports).
 * @see KEP-1645, "Multicluster DNS" (kubernetes/enhancements,
 *   keps/sig-multicluster/1645-multi-cluster-services-api/specification.md)
 */
export function answersOf(service: ImportedService, limits: AnswerLimits): ServiceAnswers {
  if (!service.namespaceExists) return { names: [], omittedCount: 0 };
  const base = `${nameOf(service.service)}.${namespaceOf(service.service)}.svc`;
  return service.type === "Headless"
    ? headlessAnswers(service, base, limits)
    : clusterSetIpAnswers(service, base);
}

/**
 * Returns the names of a ClusterSetIP service. They exist even without ready endpoints, and have no records until IPs are
 * allocated.
 */
function clusterSetIpAnswers(service: ImportedService, base: string): ServiceAnswers {
  const table = new NameTable();
  table.add(base, addressSets([service.ips]));
  const target = { name: base, addresses: service.ips };
  const ports = new Map<number, Target>();
  for (const port of service.ports) {
    if (port.name === "") continue; // Unnamed ports have no SRV record (KEP-1645).
    ports.set(port.port, { ...target, port: port.port });
    const name = portName(port.name, port.protocol, base);
    if (name === undefined) table.omittedCount += 1;
    else {
      table.add(parentOf(name), []);
      table.add(name, service.ips.length === 0 ? [] : srvSets([[ports.get(port.port)!]]));
    }
  }
  if (service.ips.length > 0) table.add(base, srvSets([[...ports.values()]]));
  return table.toAnswers();
}

/** A ready endpoint, which has its own name. */
interface NamedEndpoint {
  readonly cluster: ImportedCluster;
  readonly host: string;
  readonly address: string;
  readonly family: IpFamily;
  readonly ports: readonly EndpointPort[];
  /** Whether the name of the service resolves to this address. */
  readonly isSelected: boolean;
  /** Priority and weight, if a failover policy ranks the clusters. If set, even an unselected endpoint has SRV records. */
  readonly rank: Target["rank"];
}

/**
 * Names of a headless service. The service's own name resolves to the selected endpoints. Each ready endpoint also has its own
 * name, for clients that need one pod. Without a ready endpoint, no name exists (KEP-1645: NXDOMAIN).
 */
function headlessAnswers(service: ImportedService, base: string, limits: AnswerLimits): ServiceAnswers {
  const table = new NameTable();
  const named = nameEndpoints(table, service, base, limits);
  if (named.length === 0) return table.toAnswers();
  const selected = named.filter(({ isSelected }) => isSelected);
  const stale = selected.length > 0 && !selected.some(({ cluster }) => isReachable(cluster.verdict));
  const hosts = addHosts(table, named, base, limits);
  table.add(base, addressSets(addressesByTier(selected)), stale);
  const targets = named.filter(({ isSelected, rank }) => isSelected || rank !== undefined);
  addPorts(table, targets, hosts, base, stale);
  return table.toAnswers();
}

/** Gives each ready endpoint a DNS name. Selects the nearest ones, up to `maxAddresses`, for the name of the service. */
function nameEndpoints(
  table: NameTable,
  service: ImportedService,
  base: string,
  limits: AnswerLimits,
): NamedEndpoint[] {
  const named: NamedEndpoint[] = [];
  const counts = { IPv4: 0, IPv6: 0 };
  for (const cluster of [...service.clusters].sort((a, b) => a.nearness - b.nearness)) {
    for (const { endpoint, ports, listed, srv } of cluster.endpoints) {
      const { address, family, hostname } = endpoint;
      const isChosen = listed || srv !== undefined;
      if (!isChosen && (!endpoint.ready || isRemoved(cluster, family))) continue;
      const isOmitted = isChosen && counts[family] >= limits.maxAddresses;
      if (isOmitted) table.omittedCount += 1;
      else if (isChosen) counts[family] += 1;
      const host = `${hostLabel(hostname, address)}.${cluster.cluster}.${base}`;
      const rank = isOmitted ? undefined : srv;
      named.push({ cluster, host, address, family, ports, isSelected: listed && !isOmitted, rank });
    }
  }
  return named;
}

/** Whether the cluster has been unreachable for so long that its endpoints of this IP family are removed. */
function isRemoved({ demotions = [] }: ImportedCluster, of: IpFamily): boolean {
  return demotions.some(({ role, family }) => role === "removed" && family === of);
}

/**
 * Adds the name `<hostname>.<cluster id>` of each endpoint. Also adds `<cluster id>`, without records: an NXDOMAIN for this name
 * would also deny the names below it (RFC 8020).
 */
function addHosts(
  table: NameTable,
  named: readonly NamedEndpoint[],
  base: string,
  limits: AnswerLimits,
): ReadonlyMap<string, readonly string[]> {
  const addressesOf = new Map<string, Set<string>>();
  for (const { cluster, host, address } of named) {
    let addresses = addressesOf.get(host);
    if (addresses === undefined) {
      addresses = new Set();
      addressesOf.set(host, addresses);
      for (let name = parentOf(host); name !== base; name = parentOf(name)) table.add(name, []);
    }
    // Endpoints may share a hostname.
    if (addresses.size < limits.maxAddresses) addresses.add(address);
    else if (!addresses.has(address)) table.omittedCount += 1;
    if (!isReachable(cluster.verdict)) table.add(host, [], true);
  }
  const hosts = new Map(Array.from(addressesOf, ([host, addresses]) => [host, [...addresses]]));
  for (const [host, addresses] of hosts) table.add(host, addressSets([addresses]));
  return hosts;
}

/** Adds an SRV record for each target and port, both at `_port._protocol` and, as CoreDNS does, at the service's own name. */
function addPorts(
  table: NameTable,
  chosen: readonly NamedEndpoint[],
  hosts: ReadonlyMap<string, readonly string[]>,
  base: string,
  stale: boolean,
): void {
  const targets = new Map<string, { tier: Nearness; target: Target }>();
  const byPort = new Map<string, Map<string, { tier: Nearness; target: Target }>>();
  for (const { cluster, host, ports, rank } of chosen) {
    for (const { name, protocol, port } of ports) {
      if (name === "") continue;
      const key = `${host}:${port}`;
      const known = targets.get(key);
      const entry = known ?? {
        tier: cluster.nearness,
        target: { name: host, port, addresses: hosts.get(host)!, ...(rank && { rank }) },
      };
      targets.set(key, entry);
      const owner = portName(name, protocol, base);
      if (owner === undefined) table.omittedCount += 1;
      else byPort.getOrInsertComputed(owner, () => new Map()).set(key, entry);
    }
  }
  table.add(base, targetSets(targets.values()), stale);
  for (const [owner, entries] of byPort) {
    table.add(parentOf(owner), []);
    table.add(owner, targetSets(entries.values()), stale);
  }
}

function targetSets(entries: Iterable<{ tier: Nearness; target: Target }>): RecordSet[] {
  const tiers: [Target[], Target[], Target[], Target[]] = [[], [], [], []];
  for (const { tier, target } of entries) tiers[tier].push(target);
  return srvSets(tiers);
}

function addressesByTier(endpoints: readonly NamedEndpoint[]): Tiers<string> {
  const tiers: [string[], string[], string[], string[]] = [[], [], [], []];
  for (const { cluster, address } of endpoints) tiers[cluster.nearness].push(address);
  return tiers;
}

/** A and AAAA records of these addresses, without duplicates (RFC 2181, section 5). */
function addressSets(tiers: Tiers<string>): RecordSet[] {
  const sets: RecordSet[] = [];
  const seen = new Set<string>();
  const once = tiers.map((tier) => tier.filter((address) => !seen.has(address) && seen.add(address)));
  for (const family of ["IPv4", "IPv6"] as const) {
    const own = filled(once.map((tier) => tier.filter((address) => familyOf(address) === family)));
    if (own.length > 0) sets.push({ kind: "address", family, tiers: own });
  }
  return sets;
}

function srvSets(tiers: Tiers<Target>): RecordSet[] {
  const own = filled(tiers);
  return own.length > 0 ? [{ kind: "srv", tiers: own }] : [];
}

function filled<T>(tiers: Tiers<T>): Tiers<T> {
  return tiers.filter((tier) => tier.length > 0);
}

/**
 * Returns the DNS label of an endpoint: its hostname, or else its address with dashes. A label must not begin or end with a
 * dash, so a 0 is added there, as in CoreDNS (plugin/kubernetes).
 */
function hostLabel(hostname: string | undefined, address: string): string {
  if (hostname !== undefined && isDnsLabel(hostname)) return hostname;
  const dashed = address.replaceAll(/[.:]/g, "-");
  return `${dashed.startsWith("-") ? "0" : ""}${dashed}${dashed.endsWith("-") ? "0" : ""}`;
}

/** @returns undefined for an invalid label. With the underscore, a port name of 63 characters is too long. */
function portName(port: string, protocol: Protocol, base: string): string | undefined {
  return port.length > 62 || !isDnsLabel(port) ? undefined : `_${port}._${protocol.toLowerCase()}.${base}`;
}

function parentOf(name: string): string {
  return name.slice(name.indexOf(".") + 1);
}

/** Version of the DNS schema (KEP-1645, "Record for schema version"). */
const SCHEMA_VERSION = "1.0.0";
const SCHEMA_VERSION_TTL_SECONDS = 28_800;
const NAME_SERVER = "ns.dns";

/**
 * Returns the names that a zone has even without services.
 * @param nameServers addresses of this server for the zone's NS record; may be empty
 */
export function zoneAnswers(nameServers: readonly string[]): NameAnswers[] {
  const stale = false;
  return [
    { name: NAME_SERVER, sets: addressSets([nameServers]), stale },
    { name: "dns", sets: [], stale },
    { name: "", sets: [{ kind: "soa" }, { kind: "ns", target: NAME_SERVER, addresses: nameServers }], stale },
    {
      name: "dns-version",
      sets: [{ kind: "txt", text: SCHEMA_VERSION, ttlSeconds: SCHEMA_VERSION_TTL_SECONDS }],
      stale,
    },
    { name: "svc", sets: [], stale },
  ];
}
