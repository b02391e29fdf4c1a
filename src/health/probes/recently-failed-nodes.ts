/** Node and zone of an endpoint; undefined if its cluster does not publish them. */
export interface Location {
  readonly node: string | undefined;
  readonly zone: string | undefined;
}

const MAX_NODES = 1_024;

/**
 * Nodes of one cluster where an endpoint recently began to fail its probes. Endpoints of any Service on these nodes may have
 * failed too, so they are probed sooner.
 */
export class RecentlyFailedNodes {
  readonly #byNode = new Map<string, { readonly zone: string | undefined; readonly untilMs: number }>();

  /** @returns whether the node was added, and had not failed recently */
  add({ node, zone }: Location, nowMs: number, untilMs: number): boolean {
    for (const [known, entry] of this.#byNode) if (entry.untilMs <= nowMs) this.#byNode.delete(known);
    if (node === undefined || this.#byNode.size >= MAX_NODES) return false;
    const isNew = !this.#byNode.has(node);
    this.#byNode.set(node, { zone, untilMs });
    return isNew;
  }

  /** Whether an endpoint is on a node that failed recently, or in a zone with at least two such nodes. */
  has({ node, zone }: Location, nowMs: number): boolean {
    if (this.#byNode.size === 0) return false;
    let failedInZone = 0;
    for (const [known, entry] of this.#byNode) {
      if (entry.untilMs <= nowMs) continue;
      if (known === node) return true;
      if (zone !== undefined && entry.zone === zone) failedInZone += 1;
    }
    return failedInZone > 1;
  }
}
