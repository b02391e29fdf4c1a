import type { MissingGrant, Notice, Withheld } from "../model/member.ts";
import { byText, type ClusterId, type ServiceName } from "../model/names.ts";
import type { ServiceExportState } from "../model/record.ts";

interface ServiceLimitsOptions {
  readonly self: ClusterId;
  readonly limitOf: (cluster: ClusterId) => number;
  /** Whether the service has a ServiceImport or a derived Service (which holds its ClusterIP), even an unused one. */
  readonly isImported: (service: ServiceName) => boolean;
  /** Whether the namespace of the service exists in this cluster. If not, the service is not imported and does not count. */
  readonly namespaceExists: (service: ServiceName) => boolean;
  readonly onReached: (cluster: ClusterId, message: string) => void;
}

/** Default limit if the range of ClusterIPs is unknown: about a quarter of the addresses in a /20 range. */
const DEFAULT_MAX_SERVICES = 1_000;
/** Lower bound of the default limit, so that small test clusters can be used. */
const LOWEST_DEFAULT = 10;

/**
 * The default limit is a quarter of the addresses for Services, so that one cluster cannot use up all of them.
 * @param addressCount undefined if the range of ClusterIPs is unknown
 */
export function maxServicesFor(addressCount: number | undefined): number {
  return addressCount === undefined
    ? DEFAULT_MAX_SERVICES
    : Math.max(Math.ceil(addressCount / 4), LOWEST_DEFAULT);
}

/** `NearServiceLimit` is reported when this share of the limit is used. */
const WARNING_RATIO = 0.8;
/** The maximum of `grants.maxServices` in the CRD. */
const HIGHEST_LIMIT = 10_000;

/**
 * Limits how many services each cluster can add to this one. Every import uses an address of this cluster's Service range.
 * Without free addresses, no Service can be created any more.
 *
 * A service counts towards the limit of one of its exporters, from the first import until its derived Service is deleted.
 * Existing imports are never removed because of a limit, so a restart does not change which services are imported.
 */
export class ServiceLimits {
  readonly #options: ServiceLimitsOptions;
  readonly #chargedTo = new Map<ServiceName, ClusterId>();
  readonly #counts = new Map<ClusterId, number>();
  /** Services that no cluster exports any more, but that still count towards a limit. */
  readonly #unused = new Set<ServiceName>();
  /** Content of `#unused` at the last call of {@link takeFreed}. */
  #unusedBefore: ReadonlySet<ServiceName> = new Set();
  readonly #refused = new Map<ClusterId, Set<ServiceName>>();

  constructor(options: ServiceLimitsOptions) {
    this.#options = options;
  }

  /** The services of each cluster that exceed its limit. */
  get refused(): ReadonlyMap<ClusterId, ReadonlySet<ServiceName>> {
    return this.#refused;
  }

  /** @returns all states if the service may be imported, otherwise none */
  admit(service: ServiceName, states: readonly ServiceExportState[]): readonly ServiceExportState[] {
    const exporters = states.map(({ cluster }) => cluster);
    const isOwn = exporters.includes(this.#options.self);
    if (isOwn) this.#charge(service, undefined);
    if (isOwn || exporters.length === 0 || !this.#options.namespaceExists(service)) {
      if (this.#chargedTo.has(service)) this.#unused.add(service);
      this.#setRefused(service, []);
      return states;
    }
    const account = this.#accountFor(service, exporters);
    this.#setRefused(service, account === undefined ? exporters : []);
    if (account === undefined) return [];
    this.#unused.delete(service);
    this.#charge(service, account);
    return states;
  }

  /**
   * Stops counting services whose objects are deleted. To be called every few seconds.
   * @returns refused services that can be imported now
   */
  takeFreed(): readonly ServiceName[] {
    // Free only services that were already unused at the previous call: a write that creates an object may still be running.
    for (const service of this.#unusedBefore) {
      if (!this.#unused.has(service) || this.#options.isImported(service)) continue;
      this.#charge(service, undefined);
    }
    this.#unusedBefore = new Set(this.#unused);
    return [...this.#refused].flatMap(([cluster, services]) => {
      const remaining = this.#remainingOf(cluster);
      return remaining > 0 ? [...services].sort(byText).slice(0, remaining) : [];
    });
  }

  withheldOf(cluster: ClusterId): readonly Withheld[] {
    const refused = this.#refused.get(cluster);
    if (refused === undefined) return [];
    const [example] = refused;
    const message = `${refused.size} services are not imported, such as ${example}: ${this.#limitText(cluster)}`;
    return [{ reason: "TooManyServices", count: refused.size, message, grant: this.#missingGrant(cluster) }];
  }

  noticesOf(cluster: ClusterId): readonly Notice[] {
    const count = this.#counts.get(cluster) ?? 0;
    if (count === 0 || this.#refused.has(cluster) || count < WARNING_RATIO * this.#options.limitOf(cluster))
      return [];
    const message = `${count} services are imported from this cluster: ${this.#limitText(cluster)}`;
    return [{ reason: "NearServiceLimit", message, grant: this.#missingGrant(cluster) }];
  }

  excludedFrom(service: ServiceName): readonly { readonly cluster: ClusterId; readonly because: string }[] {
    return [...this.#refused].flatMap(([cluster, services]) =>
      services.has(service) ? [{ cluster, because: this.#limitText(cluster) }] : [],
    );
  }

  /** The lowest limit that admits all services of a cluster without a warning. */
  #missingGrant(cluster: ClusterId): MissingGrant {
    const wanted = (this.#counts.get(cluster) ?? 0) + (this.#refused.get(cluster)?.size ?? 0);
    return {
      field: "maxServices",
      sufficient: Math.min(Math.floor(wanted / WARNING_RATIO) + 1, HIGHEST_LIMIT),
    };
  }

  #limitText(cluster: ClusterId): string {
    const limit = this.#options.limitOf(cluster);
    return `the limit is ${limit} (spec.grants.maxServices of ClusterSetMember ${cluster})`;
  }

  /** @returns the exporter whose limit the service counts towards; undefined if all exporters have reached their limit */
  #accountFor(service: ServiceName, exporters: readonly ClusterId[]): ClusterId | undefined {
    const before = this.#chargedTo.get(service);
    if (before !== undefined && exporters.includes(before)) return before;
    const withCapacity = exporters.find((cluster) => this.#remainingOf(cluster) > 0);
    const exists = before !== undefined || this.#options.isImported(service);
    return withCapacity ?? (exists ? exporters[0] : undefined);
  }

  #remainingOf(cluster: ClusterId): number {
    return this.#options.limitOf(cluster) - (this.#counts.get(cluster) ?? 0);
  }

  #charge(service: ServiceName, cluster: ClusterId | undefined): void {
    const before = this.#chargedTo.get(service);
    if (before === cluster) return;
    if (before !== undefined) this.#counts.set(before, this.#counts.get(before)! - 1);
    if (cluster === undefined) {
      this.#chargedTo.delete(service);
      this.#unused.delete(service);
      return;
    }
    this.#chargedTo.set(service, cluster);
    this.#counts.set(cluster, (this.#counts.get(cluster) ?? 0) + 1);
  }

  #setRefused(service: ServiceName, clusters: readonly ClusterId[]): void {
    for (const [cluster, services] of this.#refused) {
      if (clusters.includes(cluster) || !services.delete(service)) continue;
      if (services.size === 0) this.#refused.delete(cluster);
    }
    for (const cluster of clusters) {
      const services = this.#refused.get(cluster);
      this.#refused.set(cluster, (services ?? new Set()).add(service));
      if (services === undefined) this.#options.onReached(cluster, this.withheldOf(cluster)[0]!.message);
    }
  }
}
