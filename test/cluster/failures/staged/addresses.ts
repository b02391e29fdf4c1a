import type { NodeFacts } from "../../harness/facts.ts";
import { MAX_CLUSTERS, planClusters } from "../../harness/topology.ts";
import { isInSubnet } from "../../support/addresses.ts";
import type { TestCluster } from "../../support/test-cluster.ts";

// The IPv4 addresses of clusters and nodes, as iptables reads them.

const PLANS = planClusters({
  clusterCount: MAX_CLUSTERS,
  families: ["IPv4"],
  reverse: false,
  isForFailures: true,
});

function planOf({ name }: NodeFacts) {
  return PLANS.flatMap(({ nodes }) => nodes).find((node) => node.name === name)!;
}

export function nodeAddress(node: NodeFacts): string {
  return planOf(node).addresses[0]!;
}

export function podRange(node: NodeFacts): string {
  return planOf(node).podCidrs[0]!;
}

export function loadBalancerRange(cluster: TestCluster): string {
  return `${PLANS.find(({ id }) => id === cluster.id)!.loadBalancerPrefix}.0/24`;
}

/** All addresses that the packets of a cluster can have as their source. */
export function allAddresses(cluster: TestCluster): string {
  const { podCidrs, nodes } = cluster.facts;
  return [podCidrs[0], ...nodes.map(nodeAddress), loadBalancerRange(cluster)].join();
}

/** Returns a function that tells whether an address is that of a pod on these nodes. */
export function isOnNodes(nodes: readonly NodeFacts[]): (address: string) => boolean {
  return (address) => nodes.some((node) => isInSubnet(address, podRange(node)));
}
