import { run } from "../commands.ts";
import { createNetwork, type Network } from "./network.ts";
import { type ClusterPlan, UPSTREAM_ADDRESS } from "./topology.ts";

/** The link between the routers, which stands for the internet. */
export const INTERNET_LINK = "wan";
/** The ports that the first site forwards to its first node. */
export const OPEN_PORTS = { udp: 51_820, tcp: 30_730 } as const;
const PUBLIC_ADDRESSES = ["203.0.113.10", "203.0.113.20"] as const;

/**
 * Creates a network for each of two clusters, with a router that masquerades and drops new incoming connections. Only the first
 * site has open ports. The routers send every packet for an unknown address over their link, so a test can see what leaves a site.
 * They drop packets for the site's own Service range: a node sends those by its default route while kube-proxy has no rule for a
 * new or deleted Service.
 */
export async function createSites(
  prefix: string,
  clusters: readonly ClusterPlan[],
  hasRealNodes: boolean,
): Promise<Network> {
  await using parts = new AsyncDisposableStack();
  const sites: Network[] = [];
  for (const cluster of clusters)
    sites.push(
      parts.use(
        await createNetwork(prefix, [cluster], {
          hasRealNodes,
          hasUpstream: true,
          bridgeName: `${cluster.id}-router`,
        }),
      ),
    );
  const bridges = sites.flatMap((site) => site.bridges);
  const { namespaceOf } = sites[0]!;
  await runIn(bridges[0]!, [
    `ip link add ${INTERNET_LINK} type veth peer name ${INTERNET_LINK} netns ${bridges[1]}`,
  ]);
  for (const [at, { nodes, podCidrs, serviceCidrs }] of clusters.entries()) {
    await runIn(bridges[at]!, routerCommands(at, nodes[0].addresses[0]!, serviceCidrs[0]!));
    for (const node of nodes) await runIn(namespaceOf(node), nodeCommands(podCidrs[0]!));
  }
  const opened = parts.move();
  return { namespaceOf, bridges, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

function routerCommands(at: number, firstNode: string, serviceRange: string): readonly string[] {
  const forwarded = Object.entries(at === 0 ? OPEN_PORTS : {});
  return [
    "sysctl -qw net.ipv4.ip_forward=1",
    `ip address add ${PUBLIC_ADDRESSES[at]}/24 dev ${INTERNET_LINK}`,
    `ip link set ${INTERNET_LINK} up`,
    `ip route add default via ${PUBLIC_ADDRESSES[1 - at]}`,
    `ip route add blackhole ${serviceRange}`,
    `iptables -w -t nat -A POSTROUTING -o ${INTERNET_LINK} -j MASQUERADE`,
    ...forwarded.map(
      ([protocol, port]) =>
        `iptables -w -t nat -A PREROUTING -i ${INTERNET_LINK} -p ${protocol} --dport ${port} -j DNAT --to ${firstNode}`,
    ),
    ...["INPUT", "FORWARD"].map(
      (chain) =>
        `iptables -w -A ${chain} -i ${INTERNET_LINK} -m conntrack ! --ctstate ESTABLISHED,RELATED,DNAT -j DROP`,
    ),
  ];
}

/** As with flannel, a node masquerades what leaves the pod range. */
function nodeCommands(podRange: string): readonly string[] {
  return [
    "sysctl -qw net.ipv4.conf.all.rp_filter=1",
    `ip route replace default via ${UPSTREAM_ADDRESS}`,
    `iptables -w -t nat -A POSTROUTING -s ${podRange} ! -d ${podRange} -j MASQUERADE`,
  ];
}

async function runIn(namespace: string, commands: readonly string[]): Promise<void> {
  for (const command of commands) await run("ip", ["netns", "exec", namespace, ...command.split(" ")]);
}
