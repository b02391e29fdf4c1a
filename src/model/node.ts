/** A node of this cluster that the node check can connect to. */
export interface CheckedNode {
  readonly name: string;
  /** Empty if the node has no zone. */
  readonly zone: string;
  readonly address: string;
  /** Whether Kubernetes reports the node as ready. */
  readonly isReady: boolean;
}

/**
 * What the node check knows about a node with exported endpoints.
 * - `down`: it responded before, and has stopped or has not responded for long enough since.
 * - `inconclusive`: it does not respond, and neither do most other nodes.
 * - `blocked`: it has never responded, or Kubernetes still reports it as ready long after its last response.
 */
export const NODE_STATES = ["responding", "down", "inconclusive", "blocked"] as const;
export type NodeState = (typeof NODE_STATES)[number];

/** Names of the nodes in each state. */
export type NodesByState = Readonly<Record<NodeState, readonly string[]>>;
