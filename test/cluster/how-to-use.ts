import { FACTS_VARIABLE, type Facts } from "./harness/facts.ts";
import { IMAGE } from "./harness/images.ts";

/** Returns the text that `npm run cluster` prints once everything runs. */
export function howToUse(facts: Facts, factsFile: string, isBare: boolean): string {
  const { clusters, kubeconfig, kubectl, families } = facts;
  const first = clusters[0];
  return `
${clusters.length} clusters (${families.join(" and ")}) run until Ctrl-C.

  kubeconfig   ${kubeconfig}
  contexts     ${clusters.map(({ id }) => id).join(", ")}
  kubectl      ${kubectl}
${clusters.map((cluster) => describe(cluster, isBare)).join("")}
To use the clusters:
  export KUBECONFIG=${kubeconfig}
  ${isBare ? `src/cli/causeway install --image ${IMAGE}` : `${kubectl} get csm`} --context ${first?.id}
  ip netns exec ${first?.nodes[0]?.namespace} nslookup kubernetes.default.svc.cluster.local.

Pods with an unknown image run programs of this machine. "kubectl exec", "logs" and "port-forward" work. A container without a
command and without ports answers with "pod ip ADDRESS" at port 42 (TCP and UDP).

To run a test file against them:
  ${FACTS_VARIABLE}=${factsFile} src/cli/run-node --test FILE
`;
}

function describe(
  { id, nodes, podCidrs, serviceCidrs, daemonDns, httpUrl, folder }: Facts["clusters"][number],
  isBare: boolean,
): string {
  const daemon = `${httpUrl}/status; DNS at ${daemonDns.address} port ${daemonDns.port}, from any node`;
  return `
  ${id}
    pods       ${podCidrs.join(", ")}
    services   ${serviceCidrs.join(", ")}
    nodes      ${nodes.map(({ name, zone, namespace }) => `${name} (zone ${zone}, namespace ${namespace})`).join(", ")}
    daemon     ${isBare ? "not installed" : daemon}
    logs       ${folder}
`;
}
