import type { ClusterId, ServiceName } from "../model/names.ts";
import type { Endpoint, ServiceExportState, ServiceRecord, Version } from "../model/record.ts";
import { toBytes } from "../wire/binary.ts";
import type { WireRecord } from "../wire/frames.ts";
import type { Interner } from "../wire/interner.ts";
import { endpointsKey, type RecordKey } from "../wire/keys.ts";
import { decodeEndpoints } from "../wire/services/endpoints-record.ts";
import { decodeService } from "../wire/services/service-record.ts";
import { mergeShards, replaceShard, reuseEqual } from "./endpoint-lists.ts";
import { countsFrom, type Evidence } from "./export-age.ts";
import { ExportEntry, type Shard } from "./export-entry.ts";
import { type RecordRefusal, WithheldRecords } from "./withheld.ts";

/** Limits for each origin (exporting cluster). Records above a limit stay in the origin's log, but are not imported. */
export interface IndexQuota {
  readonly services: number;
  readonly endpointsPerService: number;
}

/** Estimated memory of an export in the index and in the imported service, without its records. */
const EXPORT_BYTES = 300;
const ENDPOINT_BYTES = 45;
/** The endpoints of an export with several shards also stay decoded. */
const DECODED_ENDPOINT_BYTES = 110;
/** An export in a namespace that exists here also has Kubernetes objects, which the daemon caches, and DNS names. */
const IMPORTED_FACTOR = 4;

type ServiceKey = RecordKey & { readonly kind: "service" | "endpoints" };

/** The exports in one origin's log. Records stay encoded, which needs less memory, until an export is read. */
export class OriginServices {
  readonly withheld = new WithheldRecords();
  /** Exports that were restored from the Kubernetes API after a restart. They take precedence over those in the log. */
  restored: Map<ServiceName, ServiceExportState> | undefined;
  isHidden = false;
  readonly #origin: ClusterId;
  readonly #quota: IndexQuota;
  readonly #interner: Interner;
  readonly #entries = new Map<ServiceName, ExportEntry>();
  #serviceCount = 0;
  #endpointCount = 0;
  #sizeBytes = 0;

  constructor(origin: ClusterId, quota: IndexQuota, interner: Interner) {
    this.#origin = origin;
    this.#quota = quota;
    this.#interner = interner;
  }

  get counts(): { readonly services: number; readonly endpoints: number } {
    return { services: this.#serviceCount, endpoints: this.#endpointCount };
  }

  /** Estimated memory of all exports. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Call it after {@link put}, and after {@link remove}. @param isImported whether Kubernetes objects are written for the service */
  updateSize(service: ServiceName, isImported: boolean): void {
    const entry = this.#entries.get(service);
    if (entry === undefined) return;
    const bytes = EXPORT_BYTES + (entry.service?.payload?.length ?? 0) + ENDPOINT_BYTES * entry.endpointCount;
    const decodedBytes = entry.shards.length > 1 ? DECODED_ENDPOINT_BYTES * entry.endpointCount : 0;
    this.#setSize(entry, (isImported ? IMPORTED_FACTOR * bytes : bytes) + decodedBytes);
  }

  has(service: ServiceName): boolean {
    return this.#entries.has(service) || this.restored?.has(service) === true;
  }

  *names(): Generator<ServiceName> {
    yield* this.#entries.keys();
    for (const service of this.restored?.keys() ?? []) if (!this.#entries.has(service)) yield service;
  }

  stateOf(service: ServiceName): ServiceExportState | undefined {
    if (this.isHidden) return undefined;
    const restored = this.restored?.get(service);
    if (restored !== undefined) return restored;
    const entry = this.#entries.get(service);
    if (entry?.service === undefined) return undefined;
    entry.decoded ??= this.#decodeService(service, entry.service);
    return {
      cluster: this.#origin,
      record: entry.decoded,
      endpoints: this.#endpointsOf(service, entry),
      ...(entry.version && { version: entry.version }),
      ...(entry.countsFromMs !== undefined && { countsFromMs: entry.countsFromMs }),
    };
  }

  versionOf(service: ServiceName): Version | undefined {
    return this.#entries.get(service)?.version;
  }

  setVersion(service: ServiceName, version: Version): void {
    const entry = this.#entries.get(service);
    if (entry !== undefined) entry.version = version;
  }

  /**
   * @param keepDecoded whether the export will be read soon
   * @throws DaemonError RECORD_INVALID
   */
  put(
    key: ServiceKey,
    record: WireRecord,
    evidence: Evidence | undefined,
    keepDecoded: boolean,
  ): RecordRefusal | undefined {
    const entry = this.#entries.get(key.service) ?? new ExportEntry();
    const refusal =
      key.kind === "service"
        ? this.#putService(key.service, entry, record, evidence, keepDecoded)
        : this.#putShard(key.service, entry, record, keepDecoded);
    if (refusal === undefined) this.#entries.set(key.service, entry);
    return refusal;
  }

  remove(key: ServiceKey): void {
    const entry = this.#entries.get(key.service);
    if (entry === undefined) return;
    if (key.kind === "service" && entry.service !== undefined) {
      entry.service = undefined;
      entry.decoded = undefined;
      this.#serviceCount -= 1;
    }
    if (key.kind === "endpoints") {
      const removed = endpointsKey(key.service, key.shard);
      const others = entry.shards.filter(({ record }) => record.key !== removed);
      this.#setShards(entry, others);
      entry.ordered = undefined;
    }
    if (entry.service !== undefined || entry.shards.length > 0) return;
    this.#setSize(entry, 0);
    this.#entries.delete(key.service);
  }

  #setSize(entry: ExportEntry, sizeBytes: number): void {
    this.#sizeBytes += sizeBytes - entry.sizeBytes;
    entry.sizeBytes = sizeBytes;
  }

  #putService(
    service: ServiceName,
    entry: ExportEntry,
    record: WireRecord,
    evidence: Evidence | undefined,
    keepDecoded: boolean,
  ): RecordRefusal | undefined {
    const decoded = this.#decodeService(service, record);
    if (entry.service === undefined) {
      // An origin may publish more services than the quota. A restart of this daemon must not remove one that is in use.
      if (this.#serviceCount >= this.#quota.services && !this.restored?.has(service))
        return overQuota(`service ${service}`, this.#quota.services, "services");
      this.#serviceCount += 1;
    }
    if (evidence !== undefined) {
      const { exportedAtMs } = decoded;
      const fromMs = countsFrom(exportedAtMs, this.#countsFromMs(service, entry), evidence);
      entry.countsFromMs = fromMs === exportedAtMs ? undefined : fromMs;
    }
    entry.service = record;
    entry.decoded = keepDecoded ? decoded : undefined;
    return undefined;
  }

  #countsFromMs(service: ServiceName, entry: ExportEntry): number | undefined {
    const restored = this.restored?.get(service);
    if (restored !== undefined) return restored.countsFromMs ?? restored.record.exportedAtMs;
    if (entry.countsFromMs !== undefined || entry.service === undefined) return entry.countsFromMs;
    return (entry.decoded ?? this.#decodeService(service, entry.service)).exportedAtMs;
  }

  #putShard(
    service: ServiceName,
    entry: ExportEntry,
    record: WireRecord,
    keepDecoded: boolean,
  ): RecordRefusal | undefined {
    const decoded = this.#decodeEndpoints(service, record);
    const endpointCount = decoded.length;
    const { shards } = entry;
    const before = shards.find((shard) => shard.record.key === record.key);
    const added = endpointCount - (before?.endpointCount ?? 0);
    if (entry.endpointCount + added > this.#quota.endpointsPerService)
      return overQuota(`endpoints of ${service}`, this.#quota.endpointsPerService, "endpoints");
    const endpoints = before?.endpoints === undefined ? decoded : reuseEqual(decoded, before.endpoints);
    entry.ordered =
      before?.endpoints && entry.ordered && replaceShard(entry.ordered, before.endpoints, endpoints);
    const shard = { record, endpointCount, endpoints: keepDecoded ? endpoints : undefined };
    // `concat` saves memory: a spread reserves extra space in the array.
    this.#setShards(
      entry,
      before === undefined ? shards.concat(shard) : shards.with(shards.indexOf(before), shard),
    );
    return undefined;
  }

  #setShards(entry: ExportEntry, shards: readonly Shard[]): void {
    this.#endpointCount -= entry.endpointCount;
    entry.shards = shards;
    this.#endpointCount += entry.endpointCount;
  }

  #decodeEndpoints(service: ServiceName, { payload }: WireRecord): readonly Endpoint[] {
    return decodeEndpoints(toBytes(payload!), service, this.#interner);
  }

  #decodeService(service: ServiceName, { payload }: WireRecord): ServiceRecord {
    return decodeService(toBytes(payload!), service, this.#interner);
  }

  #endpointsOf(service: ServiceName, entry: ExportEntry): readonly Endpoint[] {
    if (entry.ordered !== undefined) return entry.ordered;
    const { shards } = entry;
    const lists = shards.map(({ record, endpoints }) => endpoints ?? this.#decodeEndpoints(service, record));
    // A single shard is decoded again quickly, so it need not stay in memory.
    const isSingle = shards.length === 1;
    if (isSingle && shards[0]!.endpoints === undefined) return lists[0]!;
    entry.shards = shards.map((shard, at) => ({ ...shard, endpoints: isSingle ? undefined : lists[at] }));
    if (isSingle) return lists[0]!;
    entry.ordered = mergeShards(lists);
    return entry.ordered;
  }
}

function overQuota(what: string, max: number, unit: string): RecordRefusal {
  return {
    reason: "OverQuota",
    message: `Cannot show ${what}: the limit for one cluster is ${max} ${unit}`,
  };
}
