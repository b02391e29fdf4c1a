import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "../wait.ts";
import { POD_BRIDGE } from "./overlay.ts";
import type { Site } from "./site.ts";
import { type NodePlan, nameServerOf } from "./topology.ts";

const READY_WITHIN_MS = 90_000;

/** Starts the nodes of a cluster, each with a kube-proxy and the node program, and waits until all are ready. */
export async function startNodes(site: Site, signal: AbortSignal): Promise<void> {
  const { nodes } = site.plan;
  for (const node of nodes) {
    site.parts.use(startNode(site, node));
    site.parts.use(startKubeProxy(site, node));
  }
  const wait = { timeoutMs: READY_WITHIN_MS, signal };
  await waitFor(
    `the nodes of ${site.plan.id}`,
    async () => {
      const ready = await site.kubectl([
        "get",
        "nodes",
        '-o=jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}',
      ]);
      return ready.split(" ").filter((status) => status === "True").length === nodes.length || undefined;
    },
    wait,
  );
  await waitFor("the service account of new namespaces", () => site.kubectl(["get", "sa", "default"]), wait);
}

/** Starts the node program. It accepts all clients, because only programs in the test's network can reach it. */
function startNode(site: Site, node: NodePlan): AsyncDisposable {
  const folder = join(site.folder, `pods-${node.name}`);
  mkdirSync(folder);
  return site.start(
    site.programs.node,
    [
      `--name=${node.name}`,
      `--kubeconfig=${site.writeKubeconfig("kubelet")}`,
      `--tls-cert-file=${join(site.folder, "api.crt")}`,
      `--tls-private-key-file=${join(site.folder, "api.key")}`,
      `--folder=${folder}`,
      `--images=${site.images}`,
      `--name-server=${nameServerOf(site.plan)}`,
      ...(site.plan.hasOverlay ? [`--bridge=${POD_BRIDGE}`] : []),
      `--label=topology.kubernetes.io/region=${site.plan.region}`,
      `--label=topology.kubernetes.io/zone=${node.zone}`,
      ...node.addresses.map((address) => `--address=${address}`),
      ...node.podCidrs.map((range) => `--pod-cidr=${range}`),
    ],
    { name: "node", node },
  );
}

/**
 * Starts kube-proxy. The conntrack limits can be set only in the initial network namespace, so they are 0 here, which leaves them
 * unchanged.
 */
function startKubeProxy(site: Site, node: NodePlan): AsyncDisposable {
  return site.start(
    site.programs.kubeProxy,
    [
      `--kubeconfig=${site.writeKubeconfig("proxy")}`,
      `--hostname-override=${node.name}`,
      "--proxy-mode=iptables",
      `--cluster-cidr=${site.plan.podCidrs.join(",")}`,
      "--conntrack-max-per-core=0",
      "--conntrack-tcp-timeout-established=0",
      "--conntrack-tcp-timeout-close-wait=0",
    ],
    { name: "kube-proxy", node },
  );
}
