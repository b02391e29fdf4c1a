/**
 * A witness is an idle pod of Causeway on a node. No tenant's NetworkPolicy selects it, so its silence shows that the node's pod network
 * has failed. This is the name of their DaemonSet, headless Service and NetworkPolicy, in the daemon's namespace.
 */
export const WITNESS_NAME = "causeway-witness";
