import { listText } from "../text/printable.ts";

/**
 * A witness is an idle pod of Causeway on a node. No tenant's NetworkPolicy selects it, so its silence shows that the node's pod network
 * has failed. This is the name of their DaemonSet, headless Service and NetworkPolicy, in the daemon's namespace.
 */
export const WITNESS_NAME = "causeway-witness";
const MAX_NAMED = 5;

/** Why the pods on these nodes count as failed. */
export function witnessEvidence(nodes: readonly string[]): string {
  const names = listText(nodes.toSorted(), MAX_NAMED);
  return nodes.length === 1
    ? `the witness on node ${names} and the exported pods beside it do not respond, but most witnesses do`
    : `the witnesses on nodes ${names} and the exported pods beside them do not respond, but most witnesses do`;
}
