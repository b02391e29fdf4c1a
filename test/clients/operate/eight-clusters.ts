/** Eight clusters with 200 services. To use them by hand: `src/cli/run-node test/clients/operate/eight-clusters.ts`. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import type { DemoPlace } from "../../../src/demo/clusters.ts";
import type { Demo, RunningCluster } from "../../../src/demo/demo.ts";
import { untilDaemonsReady } from "../../../src/demo/ready.ts";
import type { Draft, ResourceName } from "../../../src/embedded-kubernetes/api/objects.ts";
import { status } from "../../daemon/demo-clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";

const FIRST_PORT_BASE = 12_300;
const IMPORTS: ResourceName = "serviceimports.multicluster.x-k8s.io";
const REGIONS = { eu: "eu-west-1", us: "us-east-1", ap: "ap-south-1" } as const;
const IDS = ["eu-1", "eu-2", "eu-3", "us-1", "us-2", "us-3", "ap-1", "ap-2"];
const NAMESPACES = "shop payments search media accounts billing shipping support catalog analytics".split(
  " ",
);
const NAMES =
  "db queue cart api web cache auth worker gateway index events reports files mail admin orders rates quotes audit jobs".split(
    " ",
  );
/** The clusters in Asia lack this namespace. */
const MISSING_NAMESPACE = "analytics";

interface EightClusters extends Demo {
  /** Has contexts as EKS names them, and one more whose login fails. */
  readonly userKubeconfig: string;
}

function regionOf(id: string): string {
  return REGIONS[id.slice(0, 2) as keyof typeof REGIONS];
}

export function contextOf(id: string): string {
  return `arn:aws:eks:${regionOf(id)}:123456789012:cluster/prod-${id}`;
}

/** In each namespace, `db` runs in one cluster, `queue` in two clusters of one region, and the others in three clusters. */
export async function startEightClusters(folder: string): Promise<EightClusters> {
  const places = IDS.map((id): DemoPlace => {
    const region = regionOf(id);
    return { id, region, zones: [`${region}a`], examples: [] };
  });
  // With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
  const settings = { gossip: { heartbeatMs: 5_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } };
  await using parts = new AsyncDisposableStack();
  const demo = parts.use(await startDemoOnFreePorts(FIRST_PORT_BASE, { folder, places, settings }));
  await untilDaemonsReady(demo, new AbortController().signal);
  for (const [first, namespace] of NAMESPACES.entries()) {
    const clusters = demo.clusters.filter(
      ({ id }) => namespace !== MISSING_NAMESPACE || !id.startsWith("ap"),
    );
    for (const cluster of clusters)
      create(cluster, "namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
    for (const [at, name] of NAMES.entries()) {
      const places = [[first], [0, 1]][at] ?? [first + at, first + at + 1, first + at + 3];
      for (const place of places)
        exportService(clusters[place % clusters.length]!, { namespace, name }, first * NAMES.length + at);
    }
    // One namespace at a time, so that the API servers, which share this process, keep answering in time.
    for (const { id, api } of clusters)
      await eventually(
        `${id} imports ${namespace}`,
        () =>
          api.storage.list(IMPORTS).filter(({ metadata }) => metadata.namespace === namespace).length ===
          NAMES.length,
      );
  }
  for (const cluster of demo.clusters)
    await eventually(`${cluster.id} is healthy`, async () => {
      const { imports, exports, problems } = await status(cluster);
      for (const { imported } of exports) assert.doesNotMatch(imported!.message, /not reported/);
      assert.equal(imports.length, NAMESPACES.length * NAMES.length);
      assert.deepEqual(
        problems.filter(({ severity }) => severity !== "info"),
        [],
      );
    });
  const userKubeconfig = `${folder}/user-kubeconfig`;
  writeFileSync(userKubeconfig, JSON.stringify(kubeconfigOf(demo)), { mode: 0o600 });
  const opened = parts.move();
  return { ...demo, userKubeconfig, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

function create({ api }: RunningCluster, resource: ResourceName, object: object): void {
  api.storage.create(resource, object as Draft);
}

/** @param number of the service, below 256 */
function exportService(
  cluster: RunningCluster,
  metadata: { readonly namespace: string; readonly name: string },
  number: number,
): void {
  const network = cluster.podCidrs[0]!.split(".", 2).join(".");
  const spec = { ports: [{ name: "http", port: 80 }] };
  create(cluster, "services", { apiVersion: "v1", kind: "Service", metadata, spec });
  create(cluster, "endpointslices.discovery.k8s.io", {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { ...metadata, labels: { "kubernetes.io/service-name": metadata.name } },
    addressType: "IPv4",
    ports: [{ name: "http", protocol: "TCP", port: 8_080 }],
    endpoints: Array.from({ length: 2 + (number % 3) }, (_, pod) => ({
      addresses: [`${network}.${number}.${pod + 1}`],
      conditions: { ready: true },
      zone: cluster.zones[0],
    })),
  });
  create(cluster, "serviceexports.multicluster.x-k8s.io", {
    apiVersion: "multicluster.x-k8s.io/v1beta1",
    kind: "ServiceExport",
    metadata,
  });
}

function kubeconfigOf({ clusters }: Demo): object {
  const all = clusters.map(({ id, api }) => api.kubeconfig(contextOf(id)));
  const gather = (key: string) => all.flatMap((config) => config[key] ?? []);
  const current = contextOf(clusters[0]!.id);
  const exec = { apiVersion: "client.authentication.k8s.io/v1", command: "false", interactiveMode: "Never" };
  return {
    apiVersion: "v1",
    kind: "Config",
    // The login fails first, so nothing connects to this server.
    clusters: [...gather("clusters"), { name: "sandbox", cluster: { server: "https://127.0.0.1:0" } }],
    users: [...gather("users"), { name: "logged-out", user: { exec } }],
    contexts: [
      ...gather("contexts"),
      { name: "sandbox", context: { cluster: "sandbox", user: "logged-out" } },
    ],
    "current-context": current,
  };
}

if (import.meta.main) {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-eight-`);
  await using eight = await startEightClusters(folder.path);
  console.log(`export KUBECONFIG=${eight.userKubeconfig}   # Ctrl-C stops the clusters`);
  await Promise.race(["SIGINT", "SIGTERM"].map((signal) => once(process, signal)));
}
