/** Name of the ConfigMap in which the leader lists failed addresses. It is in the namespace of the node agent. */
export const FAILED_ADDRESSES_NAME = "causeway-failed-addresses";
/** Name of the agent's DaemonSet, service account and default namespace. */
export const NODE_AGENT_NAME = "causeway-node-agent";
/** Exit status of an agent that cannot use the kernel, `nft` or `conntrack`. */
export const NODE_AGENT_UNUSABLE_STATUS = 3;
