import type { ImportedService } from "../../model/imported-service.ts";
import { isDnsLabel } from "../../model/names.ts";
import { familyOf } from "../../model/network/address.ts";
import type { IpFamily, Protocol } from "../../model/record.ts";

/** Records grouped by preference, the most preferred first. Each reply rotates the records within a group. */
export type Tiers<T> = readonly (readonly T[])[];

/** A name relative to the zone, with all its addresses of both families. */
export interface Host {
  readonly name: string;
  readonly addresses: readonly string[];
}

/** Target of an SRV record. */
export interface Target {
  /** Name relative to the zone. */
  readonly name: string;
  /** The target has a record for each of these ports. Never empty. */
  readonly ports: readonly number[];
  /** The cluster of a pod. */
  readonly cluster?: string;
  /** Priority and weight (RFC 2782), if a failover policy ranks the clusters. If absent, all targets are equal. */
  readonly rank?: { readonly priority: number; readonly weight: number } | undefined;
}

/** The records of one type at one name. Never empty. */
export type RecordSet =
  | { readonly kind: "soa" }
  | { readonly kind: "ns"; readonly target: string; readonly addresses: readonly string[] }
  /** NS records whose targets are full names in other zones. */
  | { readonly kind: "externalNs"; readonly hosts: readonly string[]; readonly ttlSeconds: number }
  | { readonly kind: "txt"; readonly text: string; readonly ttlSeconds: number }
  | { readonly kind: "ptr"; readonly targets: readonly string[] }
  | { readonly kind: "address"; readonly family: IpFamily; readonly tiers: Tiers<string> }
  | SrvSet;

export interface SrvSet {
  readonly kind: "srv";
  readonly tiers: Tiers<Target>;
  /** The targets for the additional section: all of them, or none if they are too many. */
  readonly glue: readonly Host[];
  /** Decides which targets of a cluster stay if not all fit into a message. */
  readonly seed: string;
  /** Replaces the ports of each target. The sets of many ports can then share `tiers`, which is compared and encoded only once. */
  readonly port?: number;
}

export function portsIn({ port }: SrvSet, { ports }: Target): readonly number[] {
  return port === undefined ? ports : [port];
}

/** The record sets of a name. A name without record sets exists, too: its answer is NODATA (RFC 8020). */
export interface NameAnswers {
  /** Name relative to the zone. "" is the zone itself. */
  readonly name: string;
  readonly sets: readonly RecordSet[];
  /** Whether all records come from unreachable clusters (RFC 8914, Stale Answer). */
  readonly stale: boolean;
}

export interface ServiceAnswers {
  /** SRV targets are listed before the SRV records that point to them. Empty if the service has no DNS name. */
  readonly names: readonly NameAnswers[];
  /** Number of endpoints and ports omitted because of a limit, or because their name would be invalid. */
  readonly omittedCount: number;
  /** How many of these are omitted because their name would be too long. Default: 0. */
  readonly longNameCount?: number;
  /** The name of each endpoint of a headless service, with its addresses. Reverse names point to these names. */
  readonly hosts?: ReadonlyMap<string, readonly string[]>;
}

/** The answers of a service before and after a change. Both may lack the same unchanged names, with their hosts and their counts. */
export interface AnswersChange {
  readonly before: ServiceAnswers;
  readonly after: ServiceAnswers;
}

/** Defines the names of a zone. All are relative to the zone. */
export interface ZoneContent {
  /** The names that exist even without services. */
  readonly fixedNames: readonly NameAnswers[];
  /** The parent of the names of a namespace's services. */
  namespaceName(namespace: string): string;
  answersOf(service: ImportedService): ServiceAnswers;
  /** A cheaper way to compare two versions of a service. @returns undefined if there is none for them */
  changeOf?(before: ImportedService, after: ImportedService): AnswersChange | undefined;
}

/** Collects the record sets of each name. Several endpoints can have the same name. */
export class NameTable {
  omittedCount = 0;
  #longNameCount = 0;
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

  omitLongName(count = 1): void {
    this.omittedCount += count;
    this.#longNameCount += count;
  }

  toAnswers(): ServiceAnswers {
    const names = Array.from(this.#names, ([name, { sets, stale }]) => ({ name, sets, stale }));
    return { names, omittedCount: this.omittedCount, longNameCount: this.#longNameCount };
  }
}

/** Returns the names of `after` that `before` lacks, or has with other records. */
export function listChanged(
  before: readonly NameAnswers[],
  after: readonly NameAnswers[],
): readonly NameAnswers[] {
  const known = new Map(before.map((answers) => [answers.name, answers]));
  let last: { readonly a: Tiers<Target>; readonly b: Tiers<Target>; readonly isSame: boolean } | undefined;
  const isSameSet = (a: RecordSet, b: RecordSet): boolean => {
    if (a.kind === "address" && b.kind === "address")
      return a.family === b.family && areSameTiers(a.tiers, b.tiers, Object.is);
    if (a.kind !== "srv" || b.kind !== "srv" || a.port !== b.port) return false; // A service has no sets of other kinds.
    if (last?.a !== a.tiers || last.b !== b.tiers)
      last = { a: a.tiers, b: b.tiers, isSame: areSameTiers(a.tiers, b.tiers, isSameTarget) };
    return last.isSame && areSame(a.glue, b.glue, (x, y) => areSame(x.addresses, y.addresses, Object.is));
  };
  return after.filter(({ name, stale, sets }) => {
    const old = known.get(name);
    return old?.stale !== stale || !areSame(old.sets, sets, isSameSet);
  });
}

function isSameTarget(a: Target, b: Target): boolean {
  const isSameRank = a.rank?.priority === b.rank?.priority && a.rank?.weight === b.rank?.weight;
  return a.name === b.name && isSameRank && areSame(a.ports, b.ports, Object.is);
}

function areSameTiers<T>(a: Tiers<T>, b: Tiers<T>, isSame: (x: T, y: T) => boolean): boolean {
  return areSame(a, b, (x, y) => areSame(x, y, isSame));
}

function areSame<T>(a: readonly T[], b: readonly T[], isSame: (x: T, y: T) => boolean): boolean {
  return a.length === b.length && a.every((value, index) => isSame(value, b[index]!));
}

/** A and AAAA records of these addresses, without duplicates (RFC 2181, section 5). */
export function addressSets(tiers: Tiers<string>): RecordSet[] {
  const sets: RecordSet[] = [];
  const seen = new Set<string>();
  const once = tiers.map((tier) => tier.filter((address) => !seen.has(address) && seen.add(address)));
  for (const family of ["IPv4", "IPv6"] as const) {
    const own = filled(once.map((tier) => tier.filter((address) => familyOf(address) === family)));
    if (own.length > 0) sets.push({ kind: "address", family, tiers: own });
  }
  return sets;
}

export function srvSets(tiers: Tiers<Target>, glue: readonly Host[], seed = ""): SrvSet[] {
  const own = filled(tiers);
  return own.length > 0 ? [{ kind: "srv", tiers: own, glue, seed }] : [];
}

export function byPriority<T extends { readonly priority: number }, V>(
  items: Iterable<T>,
  toValue: (item: T) => V,
): Tiers<V> {
  const groups = [...Map.groupBy(items, ({ priority }) => priority)];
  return groups.sort(([a], [b]) => a - b).map(([, group]) => group.map(toValue));
}

function filled<T>(tiers: Tiers<T>): Tiers<T> {
  return tiers.filter((tier) => tier.length > 0);
}

/** @returns undefined for an invalid label. With the underscore, a port name of 63 characters is too long. */
export function portName(port: string, protocol: Protocol, base: string): string | undefined {
  return port.length > 62 || !isDnsLabel(port) ? undefined : `_${port}._${protocol.toLowerCase()}.${base}`;
}

export function parentOf(name: string): string {
  return name.slice(name.indexOf(".") + 1);
}
