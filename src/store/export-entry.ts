import type { Endpoint, ServiceRecord, Version } from "../model/record.ts";
import type { WireRecord } from "../wire/frames.ts";

/** One of the records among which the endpoints of a service are split. See `wire/services/shards.ts`. */
export interface Shard {
  readonly record: WireRecord;
  readonly endpointCount: number;
  /** Undefined while the record is only stored in its encoded form. */
  readonly endpoints: readonly Endpoint[] | undefined;
}

const NO_SHARDS: readonly Shard[] = [];

/**
 * The valid records of one export. Each service of each cluster has an entry, so entries must be small. They have no maps, and
 * all fields are initialized: V8 needs extra memory for fields that are added later.
 */
export class ExportEntry {
  service: WireRecord | undefined = undefined;
  decoded: ServiceRecord | undefined = undefined;
  /** The endpoints of all shards in order; cached if there are several shards. */
  ordered: readonly Endpoint[] | undefined = undefined;
  version: Version | undefined = undefined;
  countsFromMs: number | undefined = undefined;
  /** Estimated memory of the export. */
  sizeBytes = 0;
  /** Most exports have a single shard that is not decoded. Then only its record is stored, without a list. */
  #shards: readonly Shard[] | WireRecord = NO_SHARDS;
  #endpointCount = 0;

  get endpointCount(): number {
    return this.#endpointCount;
  }

  get shards(): readonly Shard[] {
    const stored = this.#shards;
    if (!("key" in stored)) return stored;
    return [{ record: stored, endpointCount: this.#endpointCount, endpoints: undefined }];
  }

  set shards(shards: readonly Shard[]) {
    const only = shards.length === 1 ? shards[0] : undefined;
    this.#shards = only !== undefined && only.endpoints === undefined ? only.record : shards;
    this.#endpointCount = shards.reduce((sum, { endpointCount }) => sum + endpointCount, 0);
  }
}
