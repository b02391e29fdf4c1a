/**
 * Each cluster has one server with a sidecar, and exports it as `orders` and as `ledger`. The clients are in east. The policy
 * for `orders` prefers west, and `ledger` is for promotions.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { apply } from "../../gitops/cluster-steps.ts";
import { IMAGE } from "../../harness/images.ts";
import { Shell } from "../../install/user.ts";
import { log } from "../../log.ts";
import { buildProgram } from "../../programs/build.ts";
import { installEnvoy } from "../../programs/envoy.ts";
import { openClusters, type TestCluster } from "../../support/test-cluster.ts";
import { stepsOf, untilPasses } from "../pages.ts";
import { setPeerAuthentication, startMesh } from "./mesh.ts";
import { PORTS } from "./ports.ts";

const SERVICES = ["orders", "ledger"] as const;
export type Service = (typeof SERVICES)[number];
/** The ports of both Services. Only `open` accepts plain text. */
export const SERVICE_PORTS = { open: 80, http1: 90, http2: 91 } as const;
/** The client with a sidecar. */
export const MESHED = "meshed";

const { clusters } = openClusters();
export const [east, west] = [clusters[0]!, clusters[1]!];
export const shell = new Shell();
const [istiod, envoy] = await Promise.all([
  buildProgram("istiod", undefined, log, new AbortController().signal),
  installEnvoy(),
]);

/** The client without a sidecar. Its pod also runs a plain Envoy for this service. */
export function plainPodOf(service: Service): string {
  return `plain-${service}`;
}

export async function openShop(): Promise<AsyncDisposable> {
  await Promise.all(clusters.map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
  await shell.run(
    `kubectl -n causeway-system set env deployment/causeway CAUSEWAY_XDS_LISTEN=:7302
    kubectl -n causeway-system expose deployment causeway --name causeway-xds --port 7302 --labels app=causeway-xds
    kubectl -n causeway-system rollout status deployment/causeway`,
    east,
  );
  await shell.run("causeway join --contexts east,west");
  for (const each of clusters) await shell.run("kubectl apply -f deploy/examples/namespace.yaml", each);
  // These pods are created before the injection begins.
  for (const service of SERVICES) await createPod(east, plainPodOf(service), plainEnvoyOf(service));
  await using parts = new AsyncDisposableStack();
  parts.use(await startMesh(clusters, { istiod, envoy }));
  for (const each of clusters) await exportServer(each);
  await preferWest();
  await createPod(east, MESHED, ["sleep", "infinity"]);
  await untilPasses("the client's sidecar", () => requestSidecar("/ready"));
  return parts.move();
}

function readDeployFile(path: string): string {
  return readFileSync(join(shell.folder, "deploy", path), "utf8");
}

function plainEnvoyOf(service: Service): readonly string[] {
  const bootstrap = readDeployFile("examples/envoy/bootstrap.yaml").replaceAll("orders", service);
  return [envoy, "--concurrency", "1", "--disable-hot-restart", "-l", "warning", "--config-yaml", bootstrap];
}

function createPod(cluster: TestCluster, name: string, command: readonly string[]): Promise<void> {
  const metadata = { name, namespace: "shop", labels: { app: name } };
  const spec = { containers: [{ name: "app", image: "app", command }] };
  // Kubernetes refuses pods until the namespace has its ServiceAccount.
  return untilPasses(`the pod ${name}`, () =>
    apply(cluster, [{ apiVersion: "v1", kind: "Pod", metadata, spec }]),
  );
}

async function exportServer(cluster: TestCluster): Promise<void> {
  const selector = { app: "server" };
  await setPeerAuthentication(cluster, "server", {
    selector: { matchLabels: selector },
    mtls: { mode: "STRICT" },
    portLevelMtls: { [PORTS.application]: { mode: "PERMISSIVE" } },
  });
  const ports = [
    { name: "http-open", port: SERVICE_PORTS.open, targetPort: PORTS.application },
    { name: "http", port: SERVICE_PORTS.http1, targetPort: PORTS.strictHttp1 },
    { name: "http2", port: SERVICE_PORTS.http2, targetPort: PORTS.strictHttp2 },
  ];
  await apply(
    cluster,
    SERVICES.flatMap((name) => [
      { apiVersion: "v1", kind: "Service", metadata: { name, namespace: "shop" }, spec: { selector, ports } },
      parse(readDeployFile("with/istio/orders-export.yaml").replaceAll("orders", name)) as object,
    ]),
  );
  const program = [process.execPath, join(import.meta.dirname, "server-process.ts"), cluster.id];
  await createPod(cluster, selector.app, program);
}

export async function preferWest(): Promise<void> {
  const tiers = [west, east].map(({ id }) => ({ type: "Clusters", clusters: [id] }));
  const spec = { targetRef: { name: "orders" }, mode: "ActivePassive", tiers };
  const metadata = { name: "orders", namespace: "shop" };
  for (const each of clusters)
    await apply(each, [{ apiVersion: "causeway.dev/v1alpha1", kind: "FailoverPolicy", metadata, spec }]);
}

let writesServiceEntries = false;

/** Takes the steps of the page in both clusters, unless an earlier test has. */
export async function writeServiceEntries(): Promise<void> {
  if (writesServiceEntries) return;
  const steps = stepsOf("istio", "istiod sees only its own cluster");
  await Promise.all(clusters.map((each) => shell.run(steps, each)));
  writesServiceEntries = true;
  await shell.run("causeway status --contexts east,west --wait --timeout 90s");
}

/** Runs curl in a pod of east. @returns its output */
export function curl(pod: string, ...args: readonly string[]): Promise<string> {
  return east.kubectl.ok(`-n shop exec ${pod} -c app -- curl -sS --max-time 10`, args);
}

/** Requests a page of the admin interface of the client's sidecar. */
export function requestSidecar(path: string): Promise<string> {
  return curl(MESHED, "--fail", `http://127.0.0.1:${PORTS.admin}${path}`);
}
