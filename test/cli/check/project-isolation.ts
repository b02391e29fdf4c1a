/** NetworkPolicies with the rules that Rancher's Project Network Isolation gives the daemon's namespace. */

const PROJECT_LABEL = "field.cattle.io/projectId";
/** The label of the namespaces in Rancher's System project. */
export const SYSTEM_PROJECT = `${PROJECT_LABEL}=p-system`;
export const OTHER_PROJECT = `${PROJECT_LABEL}=p-other`;

export function ingressPolicy(name: string, podSelector: object, ...ingress: readonly object[]): object {
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name, namespace: "causeway-system" },
    spec: { podSelector, policyTypes: ["Ingress"], ingress },
  };
}

/** They admit the own project, the System project, one address of each node, and everything that goes to a node port. */
export function projectIsolation(nodeAddresses: readonly string[]): readonly object[] {
  const projects = ["p-other", "p-system"].map((id) => ({
    namespaceSelector: { matchLabels: { [PROJECT_LABEL]: id } },
  }));
  const daemon = { matchLabels: { "app.kubernetes.io/name": "causeway" } };
  return [
    ingressPolicy(
      "hn-nodes",
      {},
      { from: nodeAddresses.map((address) => ({ ipBlock: { cidr: `${address}/32` } })) },
    ),
    ingressPolicy("np-causeway-gossip", daemon, { ports: [{ protocol: "TCP", port: "gossip" }] }),
    ingressPolicy("np-default", {}, { from: projects }),
  ];
}
