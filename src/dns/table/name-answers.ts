import type { ImportedService } from "../../model/imported-service.ts";
import { isDnsLabel } from "../../model/names.ts";
import { familyOf } from "../../model/network/address.ts";
import type { IpFamily, Protocol } from "../../model/record.ts";

/** Records grouped by preference, the most preferred first. Each reply rotates the records within a group. */
export type Tiers<T> = readonly (readonly T[])[];

/** Target of an SRV record. */
export interface Target {
  /** Name relative to the zone. */
  readonly name: string;
  readonly port: number;
  /** The cluster of a pod. */
  readonly cluster?: string;
  /** All addresses of the target, of both families. */
  readonly addresses: readonly string[];
  /** Priority and weight (RFC 2782), if a failover policy ranks the clusters. If absent, all targets are equal. */
  readonly rank?: { readonly priority: number; readonly weight: number };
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
  /** `seed` decides which targets of a cluster stay if not all fit into a message. */
  | { readonly kind: "srv"; readonly tiers: Tiers<Target>; readonly seed: string };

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

/** Defines the names of a zone. All are relative to the zone. */
export interface ZoneContent {
  /** The names that exist even without services. */
  readonly fixedNames: readonly NameAnswers[];
  /** The parent of the names of a namespace's services. */
  namespaceName(namespace: string): string;
  answersOf(service: ImportedService): ServiceAnswers;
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

  omitLongName(): void {
    this.omittedCount += 1;
    this.#longNameCount += 1;
  }

  toAnswers(): ServiceAnswers {
    const names = Array.from(this.#names, ([name, { sets, stale }]) => ({ name, sets, stale }));
    return { names, omittedCount: this.omittedCount, longNameCount: this.#longNameCount };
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
  return false; // A service has no sets of other kinds.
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

export function srvSets(tiers: Tiers<Target>, seed = ""): RecordSet[] {
  const own = filled(tiers);
  return own.length > 0 ? [{ kind: "srv", tiers: own, seed }] : [];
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
