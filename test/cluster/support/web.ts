import { waitFor } from "../wait.ts";
import type { KubeObject } from "./api-client.ts";
import type { Scene } from "./scene.ts";
import type { TestCluster } from "./test-cluster.ts";
import { isOf, type Traffic } from "./traffic.ts";

const REPLY = `${import.meta.dirname}/http-reply.sh`;
export const WEB_PORTS = [{ name: "http", port: 80, targetPort: 8080 }];
export const WEB_REPLICAS = 2;
/** Traffic counts as moved when this many successive answers come from the expected cluster. */
const STEADY_COUNT = 30;

export interface ObjectWithSpec extends KubeObject {
  readonly spec: object;
}

/**
 * Creates and exports a Service whose pods answer HTTP requests.
 * @param drainSeconds how long a pod still answers after SIGTERM
 * @param serviceSpec replaces fields in the spec of the Service
 */
export async function deployWeb(
  scene: Scene,
  cluster: TestCluster,
  name: string,
  drainSeconds = 2,
  serviceSpec: object = {},
): Promise<void> {
  const labels = { app: name };
  const script = `trap 'sleep ${drainSeconds}; kill $server; exit' TERM; socat TCP4-LISTEN:8080,fork,reuseaddr,backlog=64 'EXEC:sh ${REPLY}' & server=$!; wait`;
  const containers = [{ name, image: name, command: ["sh", "-c", script] }];
  await cluster.create<ObjectWithSpec>(scene.path("deployments"), {
    metadata: { name },
    spec: {
      replicas: WEB_REPLICAS,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
  });
  const spec = { selector: labels, ports: WEB_PORTS, ...serviceSpec };
  await cluster.create<ObjectWithSpec>(scene.path("services"), { metadata: { name }, spec });
  await cluster.export(scene.namespace, name);
}

export async function scaleWeb(
  scene: Scene,
  cluster: TestCluster,
  name: string,
  replicas: number,
): Promise<void> {
  await cluster.api.merge(scene.path("deployments", name), { spec: { replicas } });
}

/** Waits until an attached Service has both pods of another cluster in reserve. */
export async function untilReserve(scene: Scene, cluster: TestCluster, name: string): Promise<void> {
  const selector = `kubernetes.io/service-name=${name},causeway.dev/attached-cluster`;
  const path = "jsonpath={.items[*].endpoints[*].conditions.terminating}";
  await scene.within(60_000, `the reserve of ${name}`, async () => {
    const found = await cluster.kubectl.ok(
      `-n ${scene.namespace} get endpointslices -l ${selector} -o ${path}`,
    );
    return found === "true true" || undefined;
  });
}

/** Waits until the answers to all targets come steadily from one cluster. */
export async function answeredBy(traffic: Traffic, cluster: TestCluster): Promise<void> {
  const sinceMs = Date.now();
  const isSteady = (target: string) => {
    const pods = traffic.podsSince(sinceMs, target).slice(-STEADY_COUNT);
    if (pods.length === STEADY_COUNT && pods.every((pod) => pod !== undefined && isOf(cluster, pod)))
      return true;
    throw new Error(`${target} is answered by ${[...new Set(pods)].map(String).join(", ")}`);
  };
  await waitFor(`all answers to be from ${cluster.id}`, async () => traffic.targets.every(isSteady), {
    timeoutMs: 60_000,
  });
}

export function lossText(traffic: Traffic, target: string, sinceMs: number): string {
  const { sent, lost, lastLostMs } = traffic.stats(target, sinceMs);
  return `${target}: ${lost} of ${sent} lost${lost === 0 ? "" : `, the last after ${(lastLostMs / 1_000).toFixed(1)} s`}`;
}
