import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { run } from "../commands.ts";
import { addOverlay } from "./overlay.ts";
import { NAMESPACE_FILES } from "./runs.ts";
import {
  type ClusterPlan,
  familyOf,
  NODE_PREFIX,
  type NodePlan,
  nameServerOf,
  UPSTREAM_ADDRESS,
} from "./topology.ts";

const LINK = "eth0";

interface NetworkOptions {
  readonly hasRealNodes?: boolean;
  /** The end of the name of the bridge's namespace. */
  readonly bridgeName?: string;
  /** Whether the bridge has {@link UPSTREAM_ADDRESS}. Default: only with real nodes. */
  readonly hasUpstream?: boolean;
}

/** One network namespace for each node, and one with a bridge that connects them. */
export interface Network extends AsyncDisposable {
  /** Name of a node's namespace, for `ip netns exec`. */
  readonly namespaceOf: (node: NodePlan) => string;
  /** Names of the namespaces with a bridge: one, or one for each site. */
  readonly bridges: readonly string[];
}

/**
 * Creates the network, which is not visible outside of its namespaces.
 *
 * Each node has a route to every other node's pods. It also has a default route: without one, packets to the address of a
 * Service would be refused before kube-proxy's rules apply. The node program adds a route for each pod of its node; other
 * addresses of the node's pod range are unreachable. A cluster with an overlay or Cilium has such routes only to the other clusters.
 * @param prefix prefix of the names of all namespaces
 */
export async function createNetwork(
  prefix: string,
  clusters: readonly ClusterPlan[],
  { hasRealNodes = false, bridgeName = "net", hasUpstream = hasRealNodes }: NetworkOptions = {},
): Promise<Network> {
  await using parts = new AsyncDisposableStack();
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  const namespaceOf = (node: NodePlan) => `${prefix}-${node.name}`;
  const bridge = `${prefix}-${bridgeName}`;
  await addNamespace(bridge, parts);
  await inNamespace(bridge, "link add br0 type bridge");
  await inNamespace(bridge, "link set br0 up");
  if (hasUpstream) await addUpstream(bridge, nodes);
  for (const cluster of clusters) {
    for (const node of cluster.nodes) {
      const namespace = namespaceOf(node);
      await addNamespace(namespace, parts);
      writeResolvConf(namespace, nameServerOf(cluster, hasRealNodes), parts);
      await setForwarding(namespace);
      await connect(namespace, node, bridge);
      const hasTunnels = cluster.hasOverlay || cluster.hasCilium;
      const routed = hasTunnels ? nodes.filter((other) => !cluster.nodes.includes(other)) : nodes;
      for (const other of routed) await addPodRoutes(namespace, node, other);
      if (cluster.hasOverlay) await addOverlay(namespace, node, cluster);
    }
  }
  const opened = parts.move();
  return { namespaceOf, bridges: [bridge], [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

async function addNamespace(name: string, parts: AsyncDisposableStack): Promise<void> {
  await run("ip", ["netns", "add", name]);
  parts.defer(async () => {
    await run("ip", ["netns", "delete", name]);
  });
  await inNamespace(name, "link set lo up");
}

/** Gives the bridge an address that nodes and pods reach. */
async function addUpstream(bridge: string, nodes: readonly NodePlan[]): Promise<void> {
  // By default, the MAC address of a bridge changes with its ports.
  await inNamespace(bridge, "link set br0 address 02:00:00:00:00:01");
  await inNamespace(bridge, `address add ${UPSTREAM_ADDRESS}/${NODE_PREFIX.IPv4} dev br0`);
  for (const { podCidrs, addresses } of nodes)
    await inNamespace(bridge, `route add ${podCidrs[0]} via ${addresses[0]}`);
}

/** Makes programs in the namespace, including commands in pods, use the CoreDNS of their cluster. */
function writeResolvConf(namespace: string, nameServer: string, parts: AsyncDisposableStack): void {
  const folder = `${NAMESPACE_FILES}/${namespace}`;
  mkdirSync(folder, { recursive: true });
  parts.defer(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(
    `${folder}/resolv.conf`,
    [
      `nameserver ${nameServer}`,
      "search svc.cluster.local cluster.local",
      "options ndots:5 timeout:2 attempts:2",
      "",
    ].join("\n"),
  );
}

async function setForwarding(namespace: string): Promise<void> {
  await run("ip", [
    "netns",
    "exec",
    namespace,
    "sysctl",
    "-q",
    "-w",
    "net.ipv4.ip_forward=1",
    "net.ipv6.conf.all.forwarding=1",
    // Duplicate address detection would delay the use of an address.
    "net.ipv6.conf.default.accept_dad=0",
  ]);
}

async function connect(namespace: string, node: NodePlan, bridge: string): Promise<void> {
  // The ports of a bridge need different names, of 15 characters at most.
  const port = `to-${node.name}`;
  await inNamespace(namespace, `link add ${LINK} type veth peer name ${port} netns ${bridge}`);
  await inNamespace(bridge, `link set ${port} master br0 up`);
  await inNamespace(namespace, `link set ${LINK} up`);
  for (const address of node.addresses) {
    await inNamespace(namespace, `address add ${address}/${NODE_PREFIX[familyOf(address)]} dev ${LINK}`);
    await inNamespace(namespace, `${version(address)} route add default dev ${LINK}`);
  }
}

async function addPodRoutes(namespace: string, node: NodePlan, other: NodePlan): Promise<void> {
  for (const [at, range] of other.podCidrs.slice(0, node.addresses.length).entries()) {
    const route = other === node ? `unreachable ${range}` : `${range} via ${other.addresses[at]} dev ${LINK}`;
    await inNamespace(namespace, `${version(range)} route add ${route}`);
  }
}

function version(address: string): string {
  return familyOf(address) === "IPv6" ? "-6" : "-4";
}

function inNamespace(namespace: string, command: string): Promise<string> {
  return run("ip", ["-n", namespace, ...command.split(" ")]);
}
