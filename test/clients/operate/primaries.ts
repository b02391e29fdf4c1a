import { rmSync, writeFileSync } from "node:fs";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { exportService, ready } from "../../daemon/demo-clusters.ts";
import { SLICES } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import type { Kubectl } from "../kubectl.ts";

/** The clusters whose endpoints kube-proxy could use, also as a reserve. */
export function usedBy({ api }: RunningCluster, service = "cart"): string {
  const labelSelector = `multicluster.kubernetes.io/service-name=${service}`;
  const slices = api.storage.list(SLICES, { labelSelector });
  const used = slices
    .filter(({ endpoints }) => endpoints?.some(({ conditions }) => conditions?.ready || conditions?.serving))
    .map(({ metadata }) => metadata.labels?.["multicluster.kubernetes.io/source-cluster"] ?? "");
  return [...new Set(used)].sort().join();
}

export async function expectUsedIn(
  clusters: readonly RunningCluster[],
  service: string,
  exporters: string,
): Promise<void> {
  for (const each of clusters)
    await eventually(
      `${each.id} uses "${exporters}" for ${service}`,
      () => usedBy(each, service) === exporters,
    );
}

export async function restart(cluster: RunningCluster): Promise<void> {
  const before = cluster.daemon.pid;
  cluster.daemon.kill("SIGTERM");
  await eventually(
    `${cluster.id} runs again`,
    () => cluster.daemon.isRunning && cluster.daemon.pid !== before,
  );
  await ready(cluster);
}

/** Exports the pods of cart under another name. */
export function deployIn(cluster: RunningCluster, name: string): void {
  const spec = {
    selector: { "app.kubernetes.io/name": "cart" },
    ports: [{ name: "http", port: 80, targetPort: "http" }],
  };
  const service = { apiVersion: "v1", kind: "Service", metadata: { name, namespace: "shop" }, spec };
  cluster.api.storage.create("services", service);
  exportService(cluster, name);
}

export function cutLinks(folder: string, ...names: readonly string[]): Disposable {
  const links = names.map((name) => `${folder}/links/${name}`);
  for (const link of links) rmSync(link);
  return {
    [Symbol.dispose]() {
      for (const link of links) writeFileSync(link, "");
    },
  };
}

/** Replaces the daemon by one that finds no members and no imported endpoints. */
export async function reinstall(cluster: RunningCluster, kubectl: Kubectl): Promise<void> {
  const { id, daemon } = cluster;
  const { pid } = daemon;
  daemon.kill("SIGSTOP");
  try {
    await kubectl.ok(`--context ${id} delete clustersetmembers,leases --all -A`);
    await kubectl.ok(
      `--context ${id} -n shop delete endpointslices -l multicluster.kubernetes.io/source-cluster`,
    );
  } finally {
    await daemon.replace();
  }
  await eventually(`${id} runs again`, () => daemon.isRunning && daemon.pid !== pid);
  await ready(cluster);
}
