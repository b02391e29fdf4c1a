import type { Authority } from "../../../src/certificates/authority.ts";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { startControlPlane } from "./control-plane.ts";
import { COREDNS_MULTICLUSTER_PORT, deployCoreDns, startCoreDns } from "./coredns.ts";
import { installCauseway, replicaFacts, startDaemon } from "./daemon.ts";
import type { ClusterFacts } from "./facts.ts";
import { LoadBalancers } from "./load-balancers.ts";
import { startNodes } from "./nodes.ts";
import { startFirewalls } from "./overlay.ts";
import { startWithKubeadm } from "./real-nodes/kubeadm.ts";
import { openPortForwards } from "./relay/port-forwards.ts";
import { Site, type SiteOptions } from "./site.ts";
import { type ClusterPlan, nameServerOf } from "./topology.ts";

export interface ClusterOptions extends Omit<SiteOptions, "caPem"> {
  /** The clusters in the same network, including this one. */
  readonly clusters: readonly ClusterPlan[];
  /** Issues the daemons' certificates. */
  readonly clusterset: Authority;
  /** Whether a daemon runs in the cluster. */
  readonly withDaemon: boolean;
  /** The file that starts the daemon. Default: `src/main.ts`. */
  readonly daemonMain?: string | undefined;
  readonly isBare: boolean;
  readonly hasRealNodes: boolean;
  /** Whether a daemon runs on every node. */
  readonly isReplicated: boolean;
}

/** Starts a cluster: API server and controllers, Causeway's manifests, nodes, DNS, and the daemon. */
export async function startCluster(options: ClusterOptions, signal: AbortSignal): Promise<ClusterFacts> {
  const { plan, withDaemon, isBare, hasRealNodes, isReplicated, namespaceOf } = options;
  const authority = await createAuthority(`Kubernetes of ${plan.id}`);
  const site = new Site({ ...options, caPem: authority.certificatePem });
  const forwards = await openPortForwards(site, signal);
  if (hasRealNodes) {
    await startWithKubeadm(site, authority, signal);
    if (plan.hasOverlay) await startFirewalls(site, signal);
  } else {
    await startControlPlane(site, authority, signal);
    if (!isBare) await installCauseway(site);
    await startNodes(site, signal);
    if (plan.hasOverlay) await startFirewalls(site, signal);
    await (isBare ? deployCoreDns(site, signal) : startCoreDns(site, options.clusters, signal));
  }
  const api = { url: forwards.apiUrl, caPem: site.caPem, token: site.tokenOf("admin") };
  if (isBare) {
    const otherNodes = options.clusters.flatMap((other) => (other === plan ? [] : other.nodes));
    site.parts.use(new LoadBalancers(plan, api, otherNodes.map(namespaceOf)));
  }
  if (withDaemon) await startDaemon(site, { ...options, httpUrl: forwards.httpUrl }, signal);
  const replicas = replicaFacts(site, isReplicated);
  return {
    id: plan.id,
    kubeconfig: site.outsideKubeconfig,
    api,
    internalApiUrl: site.server,
    serviceCidrs: plan.serviceCidrs,
    podCidrs: plan.podCidrs,
    nodes: plan.nodes.map((node) => ({
      name: node.name,
      zone: node.zone,
      namespace: namespaceOf(node),
      ...(hasRealNodes && { pidFile: site.pidFile(node.name) }),
    })),
    coreDns: nameServerOf(plan, hasRealNodes),
    coreDnsMulticluster: { address: site.address, port: COREDNS_MULTICLUSTER_PORT },
    daemonDns: replicas[0]!.dns,
    httpUrl: forwards.httpUrl,
    folder: site.folder,
    pidFiles: { daemon: replicas[0]!.pidFile, apiServer: site.pidFile("kube-apiserver") },
    replicas,
  };
}
