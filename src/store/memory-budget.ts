import type { ClusterId, ServiceName } from "../model/names.ts";

/**
 * Up to which share of the heap each kind of change is accepted. The least important kind stops first, so that the changes of
 * services in use keep arriving. The rest of the heap is for garbage, and for work in progress.
 */
const SHARES = { newExport: 0.7, largeGrowth: 0.75, smallGrowth: 0.85 } as const;
type Growth = keyof typeof SHARES;

/** Logs are stored before their exports are indexed, so they must leave room for that. */
const LOGS_SHARE = 0.35;
/** A log may always grow by this much at once while there is room for `smallGrowth`. */
const SMALL_LOG_GROWTH_BYTES = 256 * 1024;
/** Records may always be received up to the larger of these two limits, because they may make a log smaller. */
const MIN_PENDING = { bytes: 1024 * 1024, share: 0.02 } as const;

/** What the Kubernetes API of this cluster has for a service. */
export interface ImportedObjects {
  /** If it does, objects are written for the service. They need more memory than the service itself. */
  namespaceExists(service: ServiceName): boolean;
  /** If it has, the export is in use, even if this replica lacks it. */
  hasSlices(origin: ClusterId, service: ServiceName): boolean;
}

export const NO_OBJECTS: ImportedObjects = { namespaceExists: () => false, hasSlices: () => false };

export const MEMORY_REMEDY = "the daemon has too little memory; raise the memory limit of its container";

/**
 * Tracks how much of the heap is in use. The size of logs and exports is estimated when they arrive, because the objects for them
 * are created later. Measurements add all that the estimate misses, such as the caches of Kubernetes objects.
 */
export class MemoryBudget {
  readonly #heapBytes: number;
  #logBytes = 0;
  #exportBytes = 0;
  #otherBytes = 0;

  constructor(heapBytes: number) {
    this.#heapBytes = heapBytes;
  }

  addLogs(bytes: number): void {
    this.#logBytes += bytes;
  }

  addExports(bytes: number): void {
    this.#exportBytes += bytes;
  }

  /** @param liveBytes the size of the heap after a full garbage collection */
  measured(liveBytes: number): void {
    this.#otherBytes = Math.max(liveBytes - this.#logBytes - this.#exportBytes, 0);
  }

  /** The bytes that are still available for a kind of change. */
  roomFor(growth: Growth): number {
    return Math.max(
      SHARES[growth] * this.#heapBytes - this.#logBytes - this.#exportBytes - this.#otherBytes,
      0,
    );
  }

  /** The memory for records that have been received, and are not stored yet. */
  get roomForPending(): number {
    return Math.max(this.roomFor("smallGrowth"), MIN_PENDING.bytes, MIN_PENDING.share * this.#heapBytes);
  }

  /** By how many bytes one log may grow now. */
  get roomForLog(): number {
    const largeBytes = Math.min(LOGS_SHARE * this.#heapBytes - this.#logBytes, this.roomFor("largeGrowth"));
    return Math.max(largeBytes, Math.min(SMALL_LOG_GROWTH_BYTES, this.roomFor("smallGrowth")));
  }
}
