import { globSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments, stringify } from "yaml";
import type { Authority } from "../../../../src/certificates/authority.ts";
import { DAEMON_HTTP_PORT, GOSSIP_PORT, trustSettings } from "../../harness/daemon.ts";
import type { Site } from "../../harness/site.ts";
import { type ClusterPlan, type NodePlan, planCluster } from "../../harness/topology.ts";
import type { ApiClient, KubeObject } from "../../support/api-client.ts";
import { waitFor } from "../../wait.ts";
import { Mirror } from "../judge/mirror.ts";
import { NAMESPACE, POD_PORTS } from "../services.ts";
import { Balancer } from "./balancer.ts";
import { ControlPlane } from "./control-plane.ts";
import { insist, PATIENCE } from "./patience.ts";
import { Replica } from "./replica.ts";

const DEPLOY = join(import.meta.dirname, "../../../../deploy");
const MANIFESTS = ["crds/*.yaml", "rbac.yaml", "components/admission-policy/admission-policy.yaml"];
const CHECK_PORT = 7301;

/** A running cluster. Its programs end with this process. */
export interface Cluster {
  readonly plan: ClusterPlan;
  readonly controlPlane: ControlPlane;
  readonly replicas: readonly Replica[];
  readonly mirror: Mirror;
}

interface ClusterOptions {
  readonly others: readonly ClusterPlan[];
  /** Issues the certificates of the API servers and the daemons. */
  readonly authority: Authority;
  readonly hasSecondServer: boolean;
  readonly daemonMain: string;
}

/** The first node of a cluster has the control plane and all pods. Each of the other two has a replica of the daemon. */
export function planNodes(ids: readonly string[]): readonly ClusterPlan[] {
  return ids.map((id, at) => planCluster({ id, region: "eu", zones: [id, id, id] }, at + 1, ["IPv4"], 16));
}

export async function startCluster(site: Site, options: ClusterOptions): Promise<Cluster> {
  const controlPlane = await ControlPlane.start(site, options.authority);
  const node = {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name: site.plan.nodes[0].name },
    status: {
      addresses: [{ type: "InternalIP", address: site.address }],
      conditions: [{ type: "Ready", status: "True" }],
    },
  };
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } };
  for (const object of [...readManifests(), node, namespace]) await createObject(controlPlane.api, object);
  if (options.hasSecondServer) await controlPlane.startSecond();
  const mirror = new Mirror(controlPlane.facts);
  await waitFor("the CRDs", async () => mirror.isCurrent || undefined, PATIENCE);
  controlPlane.startControllers();
  await site.runInside(["ip", "route", "add", "local", site.plan.nodes[0].podCidrs[0]!, "dev", "lo"]);
  site.start(process.execPath, [join(import.meta.dirname, "pods-process.ts"), ...POD_PORTS.map(String)], {
    name: "pods",
  });
  return {
    plan: site.plan,
    controlPlane,
    mirror,
    replicas: await startReplicas(site, controlPlane, options),
  };
}

/** Returns the replica that the Lease has named last. */
export function leaderOf({ replicas, mirror }: Cluster): Replica {
  return replicas.find(({ name }) => mirror.leaseHolder.startsWith(name)) ?? replicas[0]!;
}

/** Creates an object without kubectl, which needs much more CPU time. @returns its path */
export async function createObject(
  api: ApiClient,
  object: KubeObject & { readonly spec?: object },
): Promise<string> {
  const { apiVersion, kind = "", metadata } = object;
  const group = apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
  const scope = metadata.namespace === undefined ? "" : `/namespaces/${metadata.namespace}`;
  const path = `${group}${scope}/${kind.toLowerCase().replace(/y$/, "ie")}s`;
  await insist(`${kind} ${metadata.name}`, () => api.create(path, object));
  return `${path}/${metadata.name}`;
}

function readManifests(): readonly KubeObject[] {
  return MANIFESTS.flatMap((pattern) => globSync(join(DEPLOY, pattern)))
    .flatMap((file) => [...parseAllDocuments(readFileSync(file, "utf8"))])
    .flatMap((document) => (document.toJS() as KubeObject | null) ?? []);
}

async function startReplicas(
  site: Site,
  { api, first }: ControlPlane,
  options: ClusterOptions,
): Promise<readonly Replica[]> {
  const nodes = daemonNodes(site.plan);
  const runFolder = await writeServiceAccount(site, api);
  const shared = {
    clusterId: site.plan.id,
    ...(await trustSettings(site, nodes, options.authority)),
    status: { listen: `:${DAEMON_HTTP_PORT}` },
    // Without these two, the missing kube-proxy and CoreDNS would cause warnings.
    dataPlane: "kube-proxy",
    dns: { forwardingCheck: { mode: "off" } },
    checks: { advertise: addressesOf(nodes, CHECK_PORT) },
    gossip: {
      advertise: addressesOf(nodes, GOSSIP_PORT),
      peers: addressesOf(options.others.flatMap(daemonNodes), GOSSIP_PORT),
    },
  };
  return Promise.all(
    nodes.map(async (node) => {
      const balancer = await Balancer.start(first);
      const settings = {
        ...shared,
        replica: { name: node.name, addresses: addressesOf(nodes, GOSSIP_PORT) },
      };
      const configFile = site.write(`${node.name}.yaml`, stringify(settings));
      return new Replica({ site, node, balancer, configFile, runFolder, main: options.daemonMain });
    }),
  );
}

/** @returns the folder that stands for a pod's /var/run */
async function writeServiceAccount(site: Site, api: ApiClient): Promise<string> {
  const folder = "run/secrets/kubernetes.io/serviceaccount";
  mkdirSync(join(site.folder, folder), { recursive: true });
  site.write(`${folder}/token`, await waitFor("the daemon's token", () => requestToken(api), PATIENCE));
  site.write(`${folder}/ca.crt`, site.caPem);
  return join(site.folder, "run");
}

async function requestToken(api: ApiClient): Promise<string> {
  const request = {
    metadata: { name: "causeway" },
    spec: { expirationSeconds: 86_400 },
    status: { token: "" },
  };
  const { status } = await api.create(
    "/api/v1/namespaces/causeway-system/serviceaccounts/causeway/token",
    request,
  );
  return status.token;
}

function daemonNodes({ nodes }: ClusterPlan): readonly NodePlan[] {
  return nodes.slice(1);
}

function addressesOf(nodes: readonly NodePlan[], port: number): readonly string[] {
  return nodes.map(({ addresses }) => `${addresses[0]}:${port}`);
}
