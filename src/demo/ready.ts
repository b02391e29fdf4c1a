import { setTimeout as sleep } from "node:timers/promises";
import { NAMESPACES } from "../embedded-kubernetes/api/kinds/resources.ts";
import type { Condition } from "../embedded-kubernetes/api/kinds/types.ts";
import type { KubeObject, ResourceName } from "../embedded-kubernetes/api/objects.ts";
import { httpGet } from "../runtime/http-get.ts";
import type { Demo, RunningCluster } from "./demo.ts";
import { DEMO_HOST } from "./ports.ts";

const READY_TIMEOUT_MS = 60_000;
/** Maximum time to wait for the imports. Some may never appear: saved clusters can contain an export that cannot be imported. */
const IMPORT_TIMEOUT_MS = 5_000;
const CHECK_INTERVAL_MS = 50;

interface ServiceExport extends KubeObject {
  readonly status?: { readonly conditions?: readonly Condition[] };
}
interface ServiceImport extends KubeObject {
  readonly status?: { readonly clusters?: readonly { readonly cluster: string }[] };
}
const EXPORTS: ResourceName<ServiceExport> = "serviceexports.multicluster.x-k8s.io";
const IMPORTS: ResourceName<ServiceImport> = "serviceimports.multicluster.x-k8s.io";

/**
 * Waits until all daemons are ready and all exports are imported, or until the signal fires.
 * @throws Error if a daemon does not become ready
 */
export async function untilReady(demo: Demo, signal: AbortSignal): Promise<void> {
  const { clusters } = demo;
  await untilDaemonsReady(demo, signal);
  const deadline = performance.now() + IMPORT_TIMEOUT_MS;
  while (!signal.aborted && !areExportsImported(clusters) && performance.now() < deadline)
    await sleep(CHECK_INTERVAL_MS);
}

/** @throws Error if a daemon does not become ready */
export async function untilDaemonsReady({ clusters }: Demo, signal: AbortSignal): Promise<void> {
  const replicas = clusters.flatMap((cluster) => [cluster, ...cluster.others]);
  await Promise.all(replicas.map((replica) => waitForDaemon(replica, signal)));
}

async function waitForDaemon(cluster: RunningCluster, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + READY_TIMEOUT_MS;
  while (!signal.aborted) {
    // `fetch` would load a large library, and slow down the start.
    const url = `http://${DEMO_HOST}:${cluster.ports.http}/readyz`;
    const answer = await httpGet(url, AbortSignal.timeout(READY_TIMEOUT_MS)).catch(() => undefined);
    if (answer?.status === 200) return;
    if (!cluster.daemon.isRunning || performance.now() > deadline) {
      throw new Error(`The daemon of ${cluster.id} did not become ready. Log: ${cluster.logFile}`);
    }
    await sleep(CHECK_INTERVAL_MS);
  }
}

/** Whether each valid export is imported in all clusters that have its namespace. */
function areExportsImported(clusters: readonly RunningCluster[]): boolean {
  return clusters.every(({ id, api }) =>
    api.storage
      .list(EXPORTS)
      .filter(({ status }) => !isInvalid(status?.conditions))
      .every(({ metadata }) => clusters.every((importer) => isImported(importer, metadata, id))),
  );
}

function isInvalid(conditions: readonly Condition[] | undefined): boolean {
  return conditions?.some(({ type, status }) => type === "Valid" && status === "False") === true;
}

function isImported(
  { api: { storage } }: RunningCluster,
  { namespace = "", name }: KubeObject["metadata"],
  origin: string,
): boolean {
  if (storage.get(NAMESPACES, { name: namespace }) === undefined) return true;
  const imported = storage.get(IMPORTS, { namespace, name });
  return imported?.status?.clusters?.some(({ cluster }) => cluster === origin) === true;
}
