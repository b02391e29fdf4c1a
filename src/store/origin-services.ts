import type { ClusterId, ServiceName } from "../model/names.ts";
import type { Endpoint, ServiceExportState, ServiceRecord, Version } from "../model/record.ts";
import { toBytes } from "../wire/binary.ts";
import { decodeEndpoints } from "../wire/endpoints-record.ts";
import type { WireRecord } from "../wire/frames.ts";
import type { Interner } from "../wire/interner.ts";
import type { RecordKey } from "../wire/keys.ts";
import { decodeService } from "../wire/service-record.ts";
import { mergeShards, replaceShard, reuseEqual } from "./endpoint-lists.ts";
import { countsFrom, type Evidence } from "./export-age.ts";
import { type RecordRefusal, WithheldRecords } from "./withheld.ts";

/** Limits for each origin (exporting cluster). Records above a limit stay in the origin's log, but are not imported. */
export interface IndexQuota {
  readonly services: number;
  readonly endpointsPerService: number;
}

/** Estimated memory of an export in the index and in the imported service, without its records. */
const EXPORT_BYTES = 300;
const ENDPOINT_BYTES = 45;
/** An export in a namespace that exists here also has Kubernetes objects, which the daemon caches, and DNS names. */
const IMPORTED_FACTOR = 4;

type ServiceKey = RecordKey & { readonly kind: "service" | "endpoints" };

interface Shard {
  /** Identifies the shard: one of the records among which the endpoints of a service are split. See `wire/shards.ts`. */
  readonly path: string;
  readonly record: WireRecord;
  readonly endpointCount: number;
  endpoints: readonly Endpoint[] | undefined;
}

/**
 * The valid records of one export. Each service of each cluster has an entry, so entries must be small. They have no maps, and
 * all fields are initialized: V8 needs extra memory for fields that are added later.
 */
class Entry {
  service: WireRecord | undefined = undefined;
  decoded: ServiceRecord | undefined = undefined;
  shards: readonly Shard[] = [];
  endpointCount = 0;
  /** The endpoints of all shards in order; cached if there are several shards. */
  ordered: readonly Endpoint[] | undefined = undefined;
  version: Version | undefined = undefined;
  countsFromMs: number | undefined = undefined;
  /** Estimated memory, see {@link EXPORT_BYTES}. */
  sizeBytes = 0;
}

/** The exports in one origin's log. Records stay encoded, which needs less memory, until an export is read. */
export class OriginServices {
  readonly withheld = new WithheldRecords();
  /** Exports that were restored from the Kubernetes API after a restart. They take precedence over those in the log. */
  restored: Map<ServiceName, ServiceExportState> | undefined;
  isHidden = false;
  readonly #origin: ClusterId;
  readonly #quota: IndexQuota;
  readonly #interner: Interner;
  readonly #entries = new Map<ServiceName, Entry>();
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
    this.#setSize(entry, isImported ? IMPORTED_FACTOR * bytes : bytes);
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
    const entry = this.#entries.get(key.service) ?? new Entry();
    const refusal =
      key.kind === "service"
        ? this.#putService(key.service, entry, record, evidence, keepDecoded)
        : this.#putShard(key, entry, record, keepDecoded);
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
    const shard = key.kind === "endpoints" && entry.shards.find(({ path }) => path === key.shard);
    if (shard) {
      this.#countEndpoints(entry, -shard.endpointCount);
      entry.shards = entry.shards.filter((other) => other !== shard);
      entry.ordered = undefined;
    }
    if (entry.service !== undefined || entry.shards.length > 0) return;
    this.#setSize(entry, 0);
    this.#entries.delete(key.service);
  }

  #setSize(entry: Entry, sizeBytes: number): void {
    this.#sizeBytes += sizeBytes - entry.sizeBytes;
    entry.sizeBytes = sizeBytes;
  }

  #putService(
    service: ServiceName,
    entry: Entry,
    record: WireRecord,
    evidence: Evidence | undefined,
    keepDecoded: boolean,
  ): RecordRefusal | undefined {
    const decoded = this.#decodeService(service, record);
    if (entry.service === undefined) {
      // Only older versions publish too many services. A restart of this daemon must not remove one that is in use.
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

  #countsFromMs(service: ServiceName, entry: Entry): number | undefined {
    const restored = this.restored?.get(service);
    if (restored !== undefined) return restored.countsFromMs ?? restored.record.exportedAtMs;
    if (entry.countsFromMs !== undefined || entry.service === undefined) return entry.countsFromMs;
    return (entry.decoded ?? this.#decodeService(service, entry.service)).exportedAtMs;
  }

  #putShard(
    { service, shard: path }: RecordKey & { readonly kind: "endpoints" },
    entry: Entry,
    record: WireRecord,
    keepDecoded: boolean,
  ): RecordRefusal | undefined {
    const decoded = decodeEndpoints(toBytes(record.payload!), service, this.#interner);
    const endpointCount = decoded.length;
    const before = entry.shards.find((shard) => shard.path === path);
    const added = endpointCount - (before?.endpointCount ?? 0);
    if (entry.endpointCount + added > this.#quota.endpointsPerService)
      return overQuota(`endpoints of ${service}`, this.#quota.endpointsPerService, "endpoints");
    const endpoints = before?.endpoints === undefined ? decoded : reuseEqual(decoded, before.endpoints);
    entry.ordered =
      before?.endpoints && entry.ordered && replaceShard(entry.ordered, before.endpoints, endpoints);
    const shard = { path, record, endpointCount, endpoints: keepDecoded ? endpoints : undefined };
    entry.shards =
      before === undefined
        ? [...entry.shards, shard]
        : entry.shards.map((other) => (other === before ? shard : other));
    this.#countEndpoints(entry, added);
    return undefined;
  }

  #countEndpoints(entry: Entry, added: number): void {
    entry.endpointCount += added;
    this.#endpointCount += added;
  }

  #decodeService(service: ServiceName, { payload }: WireRecord): ServiceRecord {
    return decodeService(toBytes(payload!), service, this.#interner);
  }

  #endpointsOf(service: ServiceName, entry: Entry): readonly Endpoint[] {
    if (entry.ordered !== undefined) return entry.ordered;
    const shards = entry.shards.map((shard) => {
      shard.endpoints ??= decodeEndpoints(toBytes(shard.record.payload!), service, this.#interner);
      return shard.endpoints;
    });
    if (shards.length === 1) {
      entry.shards[0]!.endpoints = undefined; // A single shard is decoded again quickly, so it need not stay in memory.
      return shards[0]!;
    }
    entry.ordered = mergeShards(shards);
    return entry.ordered;
  }
}

function overQuota(what: string, max: number, unit: string): RecordRefusal {
  return {
    reason: "OverQuota",
    message: `Cannot show ${what}: the limit for one cluster is ${max} ${unit}`,
  };
}
