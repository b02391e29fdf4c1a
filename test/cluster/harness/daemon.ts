import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { stringify } from "yaml";
import type { Authority } from "../../../src/certificates/authority.ts";
import { NODE_ENVIRONMENT, NODE_FLAGS } from "../../../src/demo/daemon-process.ts";
import { CLUSTER_ID_PROPERTY } from "../../../src/kubernetes/clusterset-member/cluster-property-controller.ts";
import { HarnessError } from "../errors.ts";
import { compareVersions } from "../programs/programs.ts";
import { waitFor } from "../wait.ts";
import type { ReplicaFacts } from "./facts.ts";
import type { Site } from "./site.ts";
import { Supervised } from "./supervised.ts";
import { type ClusterPlan, hostPort, type NodePlan } from "./topology.ts";

export const DAEMON_DNS_PORT = 1053;
export const DAEMON_HTTP_PORT = 8300;
export const GOSSIP_PORT = 7300;
const CLUSTERSET = "test";
const TRUST_DOMAIN = "causeway.dev";
const MAIN = fileURLToPath(new URL("../../../src/main.ts", import.meta.url));
const CRDS = fileURLToPath(new URL("../../../deploy/crds", import.meta.url));
const RBAC = ["rbac.yaml", "components/cluster-properties/cluster-properties.yaml"].map((file) =>
  fileURLToPath(new URL(`../../../deploy/${file}`, import.meta.url)),
);
const POLICY = fileURLToPath(
  new URL("../../../deploy/components/admission-policy/admission-policy.yaml", import.meta.url),
);
const REPLICAS = fileURLToPath(new URL("../../../deploy/replicas.yaml", import.meta.url));
const TOKEN_FOR = "24h";
const READY_WITHIN_MS = 60_000;

/** Installs the manifests that deploy/README.md lists. */
export async function installCauseway(site: Site): Promise<void> {
  await site.kubectl(["apply", "--server-side", "-f", CRDS]);
  await site.kubectl(["apply", ...RBAC.flatMap((file) => ["-f", file])]);
  if (compareVersions(site.programs.kubernetesVersion, "1.30") >= 0)
    await site.kubectl(["apply", "-f", POLICY]);
  await site.kubectl(["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"]);
}

export interface DaemonOptions {
  readonly clusters: readonly ClusterPlan[];
  /** Issues the daemon's certificate. */
  readonly clusterset: Authority;
  /** Whether a replica of the daemon runs on every node. Otherwise, one runs on the first node. */
  readonly isReplicated: boolean;
  /** The file that starts the daemon. Default: `src/main.ts`. */
  readonly daemonMain?: string | undefined;
  /** URL at which programs outside of the network namespaces reach the first node's daemon. */
  readonly httpUrl: string;
}

/** Returns the nodes on which the daemon runs. */
function daemonNodes({ nodes }: ClusterPlan, isReplicated: boolean): readonly NodePlan[] {
  return isReplicated ? nodes : nodes.slice(0, 1);
}

/** Describes the replicas of a cluster's daemon for tests. */
export function replicaFacts(site: Site, isReplicated: boolean): readonly ReplicaFacts[] {
  return daemonNodes(site.plan, isReplicated).map((node) => ({
    name: node.name,
    pidFile: pidFile(site, node),
    dns: { address: node.addresses[0]!, port: DAEMON_DNS_PORT },
  }));
}

function pidFile(site: Site, node: NodePlan): string {
  return site.pidFile(`daemon-${node.name}`);
}

/**
 * Starts the daemon of a cluster and waits until it is ready. The daemon uses its ServiceAccount, which has only the permissions
 * of deploy/rbac.yaml.
 */
export async function startDaemon(site: Site, options: DaemonOptions, signal: AbortSignal): Promise<void> {
  const nodes = daemonNodes(site.plan, options.isReplicated);
  const shared = await sharedSettings(site, nodes, options);
  if (options.isReplicated) await installReplicas(site, nodes);
  for (const node of nodes) await startReplica(site, node, shared, options, signal);
}

async function startReplica(
  site: Site,
  node: NodePlan,
  { peers, ...settings }: SharedSettings,
  { httpUrl, daemonMain = MAIN }: DaemonOptions,
  signal: AbortSignal,
): Promise<void> {
  const config = site.write(
    `daemon-${node.name}.yaml`,
    stringify({ ...settings, ...ownSettings(node, peers, site.address) }),
  );
  const daemon = site.parts.use(
    new Supervised({
      start: (onUnexpectedExit) =>
        site.start(process.execPath, [...NODE_FLAGS, daemonMain, "--config", config], {
          name: "daemon",
          node,
          stopSignal: "SIGTERM",
          environment: daemonEnvironment(site),
          onUnexpectedExit,
        }),
      pidFile: pidFile(site, node),
      onFailure: site.onUnexpectedExit,
    }),
  );
  const isFirst = node === site.plan.nodes[0];
  try {
    await waitFor(
      `the daemon on ${node.name}`,
      async () => (isFirst ? (await fetch(`${httpUrl}/readyz`)).ok : answers(site, node)) || undefined,
      { timeoutMs: READY_WITHIN_MS, signal },
    );
  } catch (cause) {
    if (!(cause instanceof HarnessError)) throw cause;
    throw new HarnessError(`${cause.message}; ${daemon.tail()}`, { cause });
  }
}

/** Whether a replica has synced. Until then, it answers DNS queries with SERVFAIL. */
async function answers(site: Site, { addresses }: NodePlan): Promise<boolean> {
  const server = [`@${addresses[0]}`, "-p", String(DAEMON_DNS_PORT)];
  const output = await site.runInside(["dig", ...server, "+short", "TXT", "dns-version.clusterset.local."]);
  return output.includes("1.0.0");
}

/**
 * Creates the Service through which replicas find each other. Also creates its EndpointSlice: Kubernetes does so only for pods,
 * and these daemons do not run in pods.
 */
async function installReplicas(site: Site, nodes: readonly NodePlan[]): Promise<void> {
  await site.kubectl(["apply", "-f", REPLICAS]);
  await site.apply("replicas", [
    {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: {
        name: "causeway-replicas-by-hand",
        namespace: "causeway-system",
        labels: { "kubernetes.io/service-name": "causeway-replicas" },
      },
      addressType: "IPv4",
      ports: [{ name: "gossip", port: GOSSIP_PORT, protocol: "TCP" }],
      endpoints: nodes.map(({ addresses }) => ({ addresses: addresses.slice(0, 1) })),
    },
  ]);
}

/** Settings that all replicas of a cluster share. `peers` becomes the setting `gossip.peers`. */
interface SharedSettings {
  readonly peers: readonly string[];
  readonly [setting: string]: unknown;
}

async function sharedSettings(
  site: Site,
  nodes: readonly NodePlan[],
  { clusters, clusterset, isReplicated }: DaemonOptions,
): Promise<SharedSettings> {
  const { plan } = site;
  const token = await site.kubectl([
    "create",
    "token",
    "causeway",
    "--namespace=causeway-system",
    `--duration=${TOKEN_FOR}`,
  ]);
  return {
    ...(await nameCluster(site, clusters)),
    ...(await trustSettings(site, nodes, clusterset)),
    kubernetes: {
      kubeconfig: site.write("daemon.kubeconfig", site.kubeconfigFor(token.trim())),
      context: plan.id,
    },
    lameduckSeconds: 0,
    peers: clusters
      .filter((other) => other !== plan)
      .flatMap((other) => daemonNodes(other, isReplicated))
      .map(({ addresses }) => hostPort(addresses[0]!, GOSSIP_PORT)),
  };
}

/** Issues the certificate of the daemons on `nodes`, and returns the settings that make them members of the clusterset. */
export async function trustSettings(
  site: Site,
  nodes: readonly NodePlan[],
  clusterset: Authority,
): Promise<object> {
  const certificate = await clusterset.issueCluster({
    trustDomain: TRUST_DOMAIN,
    clusterset: CLUSTERSET,
    cluster: site.plan.id,
    hosts: nodes.map(({ addresses }) => addresses[0]!),
  });
  return {
    clusterset: CLUSTERSET,
    tls: {
      certificateFile: site.write("daemon.crt", certificate.certificatePem),
      keyFile: site.write("daemon.key", certificate.keyPem),
    },
    trust: [{ caFile: site.write("clusterset-ca.crt", clusterset.certificatePem), clusters: ["*"] }],
  };
}

/** Settings of one replica: its name and its addresses. */
function ownSettings({ name, addresses }: NodePlan, peers: readonly string[], podDns: string): object {
  const at = (port: number) => hostPort(addresses[0]!, port);
  return {
    replica: { name },
    dns: { listen: [at(DAEMON_DNS_PORT)], forwardingCheck: { servers: [hostPort(podDns, 53)] } },
    http: { listen: at(DAEMON_HTTP_PORT) },
    status: { listen: at(DAEMON_HTTP_PORT) },
    gossip: { listen: at(GOSSIP_PORT), advertise: [at(GOSSIP_PORT)], peers },
  };
}

/**
 * Returns the settings for the cluster's id. The daemon of the first cluster reads its id from the configuration file, and
 * creates the ClusterProperties. For the other daemons, this function creates a ClusterProperty with the id.
 */
async function nameCluster(site: Site, clusters: readonly ClusterPlan[]): Promise<object> {
  const { plan } = site;
  if (plan === clusters[0]) return { clusterId: plan.id, clusterProperties: "keep" };
  await site.apply("cluster-id", [
    {
      apiVersion: "about.k8s.io/v1beta1",
      kind: "ClusterProperty",
      metadata: { name: CLUSTER_ID_PROPERTY },
      spec: { value: plan.id },
    },
  ]);
  return {};
}

/** Removes the `CAUSEWAY_` variables, so that the daemon reads its settings only from the configuration file. */
export function daemonEnvironment(site: Site): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith("CAUSEWAY_"));
  return {
    ...Object.fromEntries(kept),
    ...NODE_ENVIRONMENT,
    NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? join(site.folder, "..", "compile-cache"),
  };
}
