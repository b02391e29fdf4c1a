/**
 * The daemon finds dead nodes of its cluster by connecting to them. This file chooses the further targets of that check: other nodes
 * for comparison, and pods on a node that does not respond.
 */
import type { CheckedNode, PodOnNode } from "../model/node.ts";
import { hashText } from "../resolve/selection/hash.ts";

/**
 * Maximum number of reference nodes. These nodes are checked even if they have no exported endpoints. They show whether this daemon's own
 * network works, and whether kube-proxy runs.
 */
export const MAX_REFERENCES = 15;
/**
 * One round tries this many of the namespaces' first pods on a silent node, and as many further pods. Pods take turns, because
 * NetworkPolicies may block some of them.
 */
const PODS_PER_ROUND = 3;

/** Returns up to {@link MAX_REFERENCES} ready nodes, spread evenly over the zones. They need not have exported endpoints. */
export function pickReferences(nodes: Iterable<CheckedNode>): readonly CheckedNode[] {
  const zones = Map.groupBy(byHash([...nodes].filter(({ isReady }) => isReady)), ({ zone }) => zone);
  const ranked = [...zones.values()].flatMap((zone) => zone.map((node, rank) => ({ node, rank })));
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .slice(0, MAX_REFERENCES)
    .map(({ node }) => node);
}

export function byHash(nodes: readonly CheckedNode[]): readonly CheckedNode[] {
  const keyed = nodes.map((node) => ({ node, key: hashText(node.name) }));
  return keyed.sort((a, b) => a.key - b.key).map(({ node }) => node);
}

/**
 * Returns those of a silent node's pods that are tried after this number of misses. The first pod of each namespace takes turns only with
 * the other first pods. Further pods must not delay it, because only its sibling can show that the node is dead.
 */
export function takeTurn(pods: readonly PodOnNode[], misses: number): readonly PodOnNode[] {
  return [...Map.groupBy(pods, (pod) => isFirstOfNamespace(pod, pods)).values()].flatMap((group) => {
    const turns = Math.ceil(group.length / PODS_PER_ROUND);
    return group.filter((_, at) => at % turns === misses % turns);
  });
}

export function isFirstOfNamespace(pod: PodOnNode, pods: readonly PodOnNode[]): boolean {
  return pod === pods.find(({ namespace }) => namespace === pod.namespace);
}
