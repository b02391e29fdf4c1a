/**
 * The pod network of k3s, for IPv4: a bridge on each node, VXLAN between the nodes of a cluster, masquerading with random ports,
 * and the firewall of kube-router, which enforces NetworkPolicies. The devices have the names that flannel gives them.
 */
import { run } from "../commands.ts";
import { HarnessError } from "../errors.ts";
import { log } from "../log.ts";
import { buildProgram } from "../programs/build.ts";
import { isOnPath } from "../programs/requirements.ts";
import type { Site } from "./site.ts";
import type { ClusterPlan, NodePlan } from "./topology.ts";

export const POD_BRIDGE = "cni0";
/** The chain of the table `nat` that masquerades. A rule with the target RETURN at its start exempts a range. */
export const MASQUERADE_CHAIN = "FLANNEL-POSTRTG";
const TUNNEL = "flannel.1";
/** The mark of the packets that kube-proxy masquerades itself. */
const KUBE_PROXY_MARK = "0x4000/0x4000";

/** Creates the devices and routes of one node. The node program, or the CNI plugin of a real node, connects the pods to the bridge. */
export async function addOverlay(namespace: string, node: NodePlan, cluster: ClusterPlan): Promise<void> {
  const inside = (command: string, lines: readonly string[]) =>
    run("ip", ["netns", "exec", namespace, ...command.split(" ")], { input: `${lines.join("\n")}\n` });
  const others = cluster.nodes.filter((other) => other !== node);
  await inside("ip -batch -", [
    // By default, the MAC address of a bridge changes with its ports.
    `link add ${POD_BRIDGE} address 02:00:00:00:00:02 type bridge`,
    `address add ${node.podCidrs[0]!.replace(".0/", ".1/")} dev ${POD_BRIDGE}`,
    `link set ${POD_BRIDGE} up`,
    `link add ${TUNNEL} address ${tunnelMac(node)} type vxlan id 1 local ${node.addresses[0]} dev eth0 dstport 8472 nolearning`,
    `address add ${tunnelAddress(node)}/32 dev ${TUNNEL}`,
    `link set ${TUNNEL} up`,
    ...others.flatMap((other) => [
      `neighbour add ${tunnelAddress(other)} lladdr ${tunnelMac(other)} dev ${TUNNEL}`,
      `route add ${other.podCidrs[0]} via ${tunnelAddress(other)} dev ${TUNNEL} onlink`,
    ]),
  ]);
  for (const other of others)
    await run("bridge", [
      "-n",
      namespace,
      "fdb",
      "add",
      tunnelMac(other),
      "dev",
      TUNNEL,
      "dst",
      other.addresses[0]!,
    ]);
  // Services and NetworkPolicies must also apply between the pods of one node. The setting belongs to the namespace.
  await run("ip", ["netns", "exec", namespace, "sysctl", "-q", "-w", "net.bridge.bridge-nf-call-iptables=1"]);
}

/** Masquerades traffic that leaves the cluster, and traffic from outside that this node passes on to another node. */
function masqueradeRules(nodeRange: string, clusterRange: string): readonly string[] {
  const rules = [
    `-m mark --mark ${KUBE_PROXY_MARK} -j RETURN`,
    `-d ${nodeRange} -j RETURN`,
    `-s ${clusterRange} ! -d ${clusterRange} -j MASQUERADE --random-fully`,
    `! -s ${clusterRange} -d ${clusterRange} -j MASQUERADE --random-fully`,
  ];
  return [
    "*nat",
    `:${MASQUERADE_CHAIN} -`,
    `-A POSTROUTING -j ${MASQUERADE_CHAIN}`,
    ...rules.map((rule) => `-A ${MASQUERADE_CHAIN} ${rule}`),
    "COMMIT",
  ];
}

/** The first address of the node's pod range. */
function tunnelAddress({ podCidrs }: NodePlan): string {
  return podCidrs[0]!.split("/")[0]!;
}

function tunnelMac(node: NodePlan): string {
  const bytes = tunnelAddress(node).split(".");
  return ["02", "01", ...bytes.map((byte) => Number(byte).toString(16).padStart(2, "0"))].join(":");
}

/**
 * Builds kube-router's firewall unless it is in the cache.
 * @returns its path
 * @throws HarnessError
 */
export async function findPolicyController(signal: AbortSignal): Promise<string> {
  if (!isOnPath("ipset"))
    throw new HarnessError(
      "ipset is missing; it is needed by kube-router: install it (Debian: apt-get install ipset).",
      {
        isUsageError: true,
      },
    );
  return buildProgram("kube-router", undefined, log, signal);
}

/** Starts masquerading and kube-router's firewall on each node. The Nodes must exist, and a real node must not boot again. */
export async function startFirewalls(site: Site, signal: AbortSignal): Promise<void> {
  const program = await findPolicyController(signal);
  const flags = [
    `--kubeconfig=${site.writeKubeconfig("admin")}`,
    `--service-range=${site.plan.serviceCidrs[0]}`,
  ];
  for (const node of site.plan.nodes) {
    const input = `${masqueradeRules(node.podCidrs[0]!, site.plan.podCidrs[0]!).join("\n")}\n`;
    await run("ip", ["netns", "exec", site.namespaceOf(node), "iptables-restore", "--noflush"], { input });
    site.parts.use(site.start(program, [...flags, `--node=${node.name}`], { name: "kube-router", node }));
  }
}
