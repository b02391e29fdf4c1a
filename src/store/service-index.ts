import { DaemonError } from "../model/errors.ts";
import { byText, type ClusterId, type ServiceName } from "../model/names.ts";
import type { ServiceExportState, Version } from "../model/record.ts";
import { InternTable } from "../runtime/intern-table.ts";
import { toBytes } from "../wire/binary.ts";
import type { WireRecord } from "../wire/frames.ts";
import { Interner } from "../wire/interner.ts";
import { parseKey } from "../wire/keys.ts";
import { decodeMember } from "../wire/member-record.ts";
import type { Evidence } from "./export-age.ts";
import type { RecordChange } from "./hash-tree.ts";
import type { ImportedObjects, MemoryBudget } from "./memory-budget.ts";
import { type IndexQuota, OriginServices } from "./origin-services.ts";
import { ServiceMap } from "./service-map.ts";
import type { RecordRefusal } from "./withheld.ts";

export interface ChangeSource {
  readonly version: Version;
  readonly evidence?: Evidence;
}

/** Called for each changed record of a service. `version` is undefined for a change that is not in this cluster's log yet. */
export type IndexListener = (origin: ClusterId, service: ServiceName, version: Version | undefined) => void;

/** Removing records frees quota, so records over the quota are tried again. The retries stop after this many failures. */
const MAX_FAILED_RETRIES = 16;

const MAX_SHARED_NAMES = 16_384;

/** Estimated memory of a service, in addition to that of its exports. */
const SERVICE_BYTES = 2_500;

/** Finds the exports of a service in the logs of all exporting clusters ("origins"), and reports which services changed. */
export class ServiceIndex {
  onIndexed: IndexListener | undefined;
  onChanged: (() => void) | undefined;
  readonly #quota: IndexQuota;
  readonly #memory: MemoryBudget;
  readonly #objects: ImportedObjects;
  readonly #interner = new Interner();
  /** All exports of a service share one string with its name. */
  readonly #names = new InternTable<ServiceName>(MAX_SHARED_NAMES);
  readonly #origins = new Map<ClusterId, OriginServices>();
  /** The origins that export each service, sorted. Includes origins that were passed to {@link restore} or {@link hide}. */
  readonly #exporters = new ServiceMap<readonly ClusterId[]>();
  readonly #importedBefore = new Set<ServiceName>();
  #changed = new Set<ServiceName>();

  constructor(quota: IndexQuota, memory: MemoryBudget, objects: ImportedObjects) {
    this.#objects = objects;
    this.#memory = memory;
    this.#quota = quota;
  }

  takeChanged(): ReadonlySet<ServiceName> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  of(origin: ClusterId): OriginServices | undefined {
    return this.#origins.get(origin);
  }

  statesOf(service: ServiceName): readonly ServiceExportState[] {
    return (this.#exporters.get(service) ?? []).flatMap((origin) => this.of(origin)?.stateOf(service) ?? []);
  }

  services(): IterableIterator<ServiceName> {
    return this.#exporters.keys();
  }

  servicesIn(namespace: string): readonly ServiceName[] {
    return this.#exporters.keysIn(namespace);
  }

  /** Uses exports that were restored from the Kubernetes API instead of those in the origin's log, until {@link dropRestored}. */
  restore(origin: ClusterId, states: readonly ServiceExportState[]): void {
    const restored = new Map(states.map((state) => [state.record.service, state]));
    this.#originOf(origin).restored = restored;
    for (const service of restored.keys()) {
      this.#importedBefore.add(service);
      this.#update(origin, service);
    }
  }

  dropRestored(origin: ClusterId, only?: ServiceName): void {
    const services = this.#origins.get(origin);
    const restored = services?.restored;
    if (services === undefined || restored === undefined) return;
    for (const service of only === undefined ? restored.keys() : [only])
      if (restored.delete(service)) this.#update(origin, service);
    if (restored.size === 0) services.restored = undefined;
  }

  hide(origin: ClusterId, isHidden: boolean): void {
    const services = this.#originOf(origin);
    if (services.isHidden === isHidden) return;
    services.isHidden = isHidden;
    for (const service of services.names()) this.#update(origin, service);
  }

  forget(origin: ClusterId): void {
    const services = this.of(origin)?.names() ?? [];
    this.#memory.addExports(-(this.of(origin)?.sizeBytes ?? 0));
    this.#origins.delete(origin);
    for (const service of services) this.#update(origin, service);
  }

  /**
   * Applies changes of an origin's log. If a new record is invalid, the previous record stays in use.
   * @param source absent for changes of this cluster that are not in its log yet
   */
  apply(origin: ClusterId, changes: readonly RecordChange[], source?: ChangeSource): RecordRefusal[] {
    const refusals: RecordRefusal[] = [];
    const { withheld } = this.#originOf(origin);
    for (const { before, after } of changes) {
      const { key } = (after ?? before)!;
      const refusal = this.#applyOne(origin, after ?? { key }, source);
      if (refusal !== undefined) refusals.push(refusal);
      if (refusal !== undefined && after !== undefined) withheld.set(after, refusal);
      else withheld.delete(key);
    }
    if (changes.some(({ after }) => after === undefined)) this.#retryOverQuota(origin, source);
    return refusals;
  }

  #retryOverQuota(origin: ClusterId, source: ChangeSource | undefined): void {
    const { withheld } = this.#originOf(origin);
    let failureCount = 0;
    for (const record of withheld.overQuota()) {
      if (this.#applyOne(origin, record, source) === undefined) {
        withheld.delete(record.key);
      } else {
        failureCount += 1;
        if (failureCount >= MAX_FAILED_RETRIES) return;
      }
    }
  }

  /** @param record without a payload if it was removed */
  #applyOne(
    origin: ClusterId,
    record: WireRecord,
    source: ChangeSource | undefined,
  ): RecordRefusal | undefined {
    try {
      const parsed = parseKey(record.key);
      if (parsed.kind === "member") return checkMember(parsed.cluster, origin, record);
      if (!("service" in parsed)) return undefined;
      const key = { ...parsed, service: this.#names.intern(parsed.service, parsed.service) };
      const services = this.#originOf(origin);
      const bytesBefore = services.sizeBytes;
      if (record.payload === undefined) {
        services.remove(key);
        this.#names.delete(key.service);
      } else {
        // Keep the decoded record only if an `onChanged` listener exists. Otherwise the record will not be read soon.
        const keepDecoded = this.onChanged !== undefined;
        const refusal = services.put(key, record, this.#evidenceFor(key.service, source), keepDecoded);
        if (refusal !== undefined) return refusal;
      }
      services.updateSize(key.service, this.#objects.namespaceExists(key.service));
      this.#memory.addExports(services.sizeBytes - bytesBefore);
      if (source !== undefined) services.setVersion(key.service, source.version);
      this.onIndexed?.(origin, key.service, source?.version);
      this.#update(origin, key.service);
      return undefined;
    } catch (cause) {
      if (cause instanceof DaemonError) return { reason: "RecordInvalid", message: cause.message };
      throw cause;
    }
  }

  /**
   * Returns the times against which the creation time of an export is checked (see export-age.ts). For the first log after a
   * restart, `absentAtMs` is left out, unless the service was imported before the restart.
   */
  #evidenceFor(service: ServiceName, source: ChangeSource | undefined): Evidence | undefined {
    const evidence = source?.evidence;
    if (evidence?.isAfterRestart !== true || this.#importedBefore.has(service)) return evidence;
    return { nowMs: evidence.nowMs };
  }

  #originOf(origin: ClusterId): OriginServices {
    const known = this.#origins.get(origin);
    if (known !== undefined) return known;
    const services = new OriginServices(origin, this.#quota, this.#interner);
    this.#origins.set(origin, services);
    return services;
  }

  /** Updates the exporters of a service, and reports it as changed. */
  #update(origin: ClusterId, service: ServiceName): void {
    const exporters = this.#exporters.get(service) ?? [];
    const countBefore = this.#exporters.size;
    if (this.#origins.get(origin)?.has(service) !== true) {
      const others = exporters.filter((exporter) => exporter !== origin);
      if (others.length > 0) this.#exporters.set(service, others);
      else this.#exporters.delete(service);
    } else if (!exporters.includes(origin)) {
      this.#exporters.set(service, [...exporters, origin].toSorted(byText));
    }
    this.#memory.addExports(SERVICE_BYTES * (this.#exporters.size - countBefore));
    this.markChanged(service);
  }

  markChanged(service: ServiceName): void {
    const isFirst = this.#changed.size === 0;
    this.#changed.add(service);
    if (isFirst) this.onChanged?.();
  }
}

function checkMember(cluster: string, origin: ClusterId, { payload }: WireRecord): RecordRefusal | undefined {
  if (cluster !== origin) {
    return {
      reason: "WrongCluster",
      message: `The log of "${origin}" contains a member record of "${cluster}"`,
    };
  }
  if (payload !== undefined) decodeMember(toBytes(payload), origin);
  return undefined;
}
