import type { RunningCluster } from "../../../src/demo/demo.ts";
import { ready } from "../../daemon/demo-clusters.ts";
import { SLICES } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";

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
