import type { ClusterId, ServiceName } from "./names.ts";

/**
 * The state of a cluster's tier, or `steady` if the cluster lacks no pod. Later states take precedence within a tier.
 * - `steady`: enough pods work.
 * - `short`: too few work, and the tier has kept a part of its traffic.
 * - `returning`: the tier was out, and too few pods are back.
 * - `out`: the tier has no pod that may get traffic, or fewer than `minReady`.
 * - `relapsed`: it is out because it has failed with all traffic on under half of its former pods.
 */
export const SIZE_PHASES = ["steady", "short", "returning", "out", "relapsed"] as const;
export type SizePhase = (typeof SIZE_PHASES)[number];

export function isAfterOutage(phase: SizePhase): boolean {
  return phase !== "steady" && phase !== "short";
}

export interface PodsSince {
  readonly pods: number;
  readonly sinceMs: number;
}

/** What is remembered about the pods of a service in one cluster. Times are monotonic, except in a {@link StoredSize}. */
export interface SizeState {
  readonly phase: SizePhase;
  /** The size: the number of pods that the cluster is known to need. */
  readonly pods: number;
  /**
   * The number with which the working pods are compared. It lacks pods that have just been deleted on purpose, and exceeds
   * `pods` while the first pods of a tier start.
   */
  readonly counted: number;
  /** The numbers of pods that become the size if they last, the oldest first. */
  readonly settling?: readonly PodsSince[] | undefined;
  /** The clock by which missing pods fade out. It has a start while it runs, and else the time that it has run. */
  readonly fade?: { readonly sinceMs: number } | { readonly pausedAfterMs: number } | undefined;
  /** The size before its missing pods faded out, for as long as the warning lasts. */
  readonly former?: PodsSince | undefined;
}

/** A {@link SizeState} at the time of a plan. */
export interface ClusterSize extends SizeState {
  /** A hash of the settings whose edit ends a return. */
  readonly policy: number;
  /** The pods that exist, ready or not. */
  readonly present: number;
  /** `counted`, without the pods that have faded out so far. */
  readonly expected: number;
  /** When all missing pods will have faded out (wall clock, ms). */
  readonly fadedAtMs?: number | undefined;
  /** When the size changes by itself. */
  readonly nextChangeMs?: number | undefined;
}

/** The clients of an import, those outside the clusters and those of an attached Service each have their own sizes. */
export type SizeView = "import" | "outside" | "attached";

/** Maximum number of failures, and of sizes, that are stored for one cluster. It is also in the CRD of ClusterSetMember. */
export const MAX_STORED_RECOVERIES = 500;

/** What another process needs to continue holds and returns. */
export interface Recovery {
  readonly failures: readonly StoredFailure[];
  readonly sizes: readonly StoredSize[];
}

/** Recent failures of a cluster, or of one service in it. */
export interface StoredFailure {
  readonly cluster: ClusterId;
  readonly service?: ServiceName;
  /** Tells apart the failures that are counted separately. Undefined for an outage of the cluster, or of all pods. */
  readonly cause: string | undefined;
  readonly count: number;
  readonly isFailing: boolean;
  /** The end of the last failure, or its start while it lasts (wall clock, ms). */
  readonly lastFailureMs: number;
}

/** Its times are wall clock. */
export interface StoredSize extends Pick<SizeState, "phase" | "pods" | "fade" | "former"> {
  readonly cluster: ClusterId;
  /** The name of the import, or of the attached Service. */
  readonly service: ServiceName;
  readonly view: SizeView;
  /** Undefined if only the working pods count. */
  readonly counted?: number | undefined;
  /** See {@link ClusterSize.policy}. If undefined, the size applies under every policy. */
  readonly policy?: number | undefined;
}
