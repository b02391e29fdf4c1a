import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { IMAGE } from "../harness/images.ts";
import { kubeconfig } from "../harness/kubeconfig.ts";
import { ManagedProcess } from "../harness/processes.ts";
import { type Shell, startShop } from "../install/user.ts";
import { log } from "../log.ts";
import { downloadModule, ISTIOD_MODULE } from "../programs/build.ts";
import type { TestCluster } from "../support/test-cluster.ts";

/** These ports are in the network namespace of a node, so they are free. */
const HTTP = "127.0.0.1:15014";
const XDS_PORT = 15_010;

/** An Envoy cluster, listener, route configuration or list of endpoints, as far as the tests read it. */
export interface EnvoyResource {
  readonly name?: string;
  readonly clusterName?: string;
  /** The TLS for all endpoints of a cluster. Absent if each endpoint decides. */
  readonly transportSocket?: object;
  readonly virtualHosts?: readonly { readonly domains: readonly string[] }[];
  readonly endpoints?: readonly {
    readonly locality?: { readonly region: string; readonly zone: string };
    readonly priority?: number;
    readonly lbEndpoints: readonly {
      readonly endpoint: {
        readonly address: {
          readonly socketAddress: { readonly address: string; readonly portValue: number };
        };
      };
      readonly loadBalancingWeight: number;
      readonly metadata: { readonly filterMetadata: Readonly<Record<string, { readonly tlsMode?: string }>> };
    }[];
  }[];
}

/** Creates Istio's CRDs and its namespace. */
export async function installIstioCrds({ kubectl }: TestCluster): Promise<void> {
  const istio = await downloadModule("istio.io/istio", ISTIOD_MODULE);
  await kubectl.ok("create -f", [`${istio}/manifests/charts/base/files/crd-all.gen.yaml`]);
  await kubectl.ok("create namespace istio-system");
}

/** Installs Causeway in both clusters, Istio's CRDs and the pod `client` in east, and `orders` in west. */
export async function installBesideIstio(shell: Shell, east: TestCluster, west: TestCluster): Promise<void> {
  await installIstioCrds(east);
  await Promise.all([east, west].map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
  await shell.run("causeway join --contexts east,west");
  await startShop(shell, west, east);
}

/** Writes an administrator's kubeconfig that works on the nodes. @returns its path */
export async function writeNodeKubeconfig({ id, facts, kubectl }: TestCluster): Promise<string> {
  const address = await kubectl.ok(
    "get endpointslice kubernetes -o jsonpath={.endpoints[0].addresses[0]}:{.ports[0].port}",
  );
  const file = join(facts.folder, "istiod.kubeconfig");
  writeFileSync(file, kubeconfig([{ ...facts.api, name: id, server: `https://${address}` }]), {
    mode: 0o600,
  });
  return file;
}

/** Starts istiod on the first node of a cluster. From there, only the nodes and pods of the test can be reached. */
export async function startIstiod(
  program: string,
  cluster: TestCluster,
  settings: Readonly<Record<string, string>> = {},
): Promise<AsyncDisposable> {
  const { id, folder, nodes } = cluster.facts;
  const args = [
    "discovery",
    `--kubeconfig=${await writeNodeKubeconfig(cluster)}`,
    `--clusterID=${id}`,
    `--httpAddr=${HTTP}`,
    `--grpcAddr=:${XDS_PORT}`,
    "--httpsAddr=",
    "--secureGRPCAddr=",
    "--monitoringAddr=",
    "--ctrlz_port=0",
  ];
  // CLOUD_PLATFORM turns off Istio's search for the metadata server of a cloud.
  const environment = {
    PATH: process.env.PATH,
    HOME: folder,
    CLOUD_PLATFORM: "none",
    POD_NAMESPACE: "istio-system",
    CLUSTER_ID: id,
    ...settings,
  };
  const logFile = join(folder, "istiod.log");
  return new ManagedProcess(
    { name: "istiod", program, args, namespace: nodes[0]!.namespace, logFile, environment },
    ({ text }) => log(text),
  );
}

export async function requestIstiod(cluster: TestCluster, path: string, body?: object): Promise<unknown> {
  const data = body === undefined ? [] : ["--json", JSON.stringify(body)];
  return JSON.parse(
    await cluster.inside(["curl", "-fsS", "--noproxy", "*", ...data, `http://${HTTP}${path}`]),
  );
}

/** Returns what istiod sends to a sidecar of the pod shop/client. */
export async function sidecarConfig(
  cluster: TestCluster,
  envoyClusters: readonly string[],
): Promise<readonly EnvoyResource[]> {
  const podIp = await cluster.kubectl.ok("-n shop get pod client -o jsonpath={.status.podIP}");
  const script = join(import.meta.dirname, "sidecar-process.ts");
  const output = await cluster.inside([
    process.execPath,
    script,
    `127.0.0.1:${XDS_PORT}`,
    HTTP,
    podIp,
    cluster.id,
    ...envoyClusters,
  ]);
  return (JSON.parse(output) as { configs: EnvoyResource[] }).configs;
}
