import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { hashText } from "../selection/hash.ts";

/** Number of shards. A change copies only the shards that it touches. */
const SHARDS = 256;

export type Shard = ReadonlyMap<ServiceName, ImportedService>;
const NO_SERVICES: Shard = new Map();

/** All imported services. Immutable: a change returns a new table. */
export class Table {
  static readonly empty = new Table(
    Array.from({ length: SHARDS }, () => NO_SERVICES),
    0,
  );

  /** The services, split by the hash of their name. `with` reuses unchanged shards, so callers can cache a result per shard. */
  readonly shards: readonly Shard[];
  readonly size: number;

  private constructor(shards: readonly Shard[], size: number) {
    this.shards = shards;
    this.size = size;
  }

  get(service: ServiceName): ImportedService | undefined {
    return this.shards[shardOf(service)]!.get(service);
  }

  *values(): IterableIterator<ImportedService> {
    for (const shard of this.shards) yield* shard.values();
  }

  /** @param changes undefined deletes a service */
  with(changes: ReadonlyMap<ServiceName, ImportedService | undefined>): Table {
    if (changes.size === 0) return this;
    const shards = [...this.shards];
    const copied = new Map<number, Map<ServiceName, ImportedService>>();
    let size = this.size;
    for (const [service, imported] of changes) {
      const at = shardOf(service);
      const shard = copied.get(at) ?? new Map(shards[at]);
      copied.set(at, shard);
      size -= shard.size;
      if (imported === undefined) shard.delete(service);
      else shard.set(service, imported);
      size += shard.size;
    }
    for (const [at, shard] of copied) shards[at] = shard;
    return new Table(shards, size);
  }
}

function shardOf(service: ServiceName): number {
  return hashText(service) & (SHARDS - 1);
}
