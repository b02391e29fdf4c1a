export const NAMESPACE = "names";
/** A service with a ClusterSet IP. */
export const SMALL = "small";
/** A headless service whose answer does not fit into a UDP packet. */
export const LARGE = { name: "large", addressCount: 100 };
/** Longer than a resolver waits, so that the results show how late an answer is. */
export const TIMEOUT_MS = 8_000;

/** The names of `cached` and `large` lookups were answered before. Each `uncached` lookup has a new name. */
export const KINDS = ["cached", "large", "uncached"] as const;
export type LookupKind = (typeof KINDS)[number];

export interface Lookup {
  /** Index of the block. */
  readonly block: number;
  readonly kind: LookupKind;
  readonly atMs: number;
  readonly tookMs: number;
  readonly outcome: "right" | "wrong" | "no reply";
}
