import { join } from "node:path";
import { type Authority, createAuthority } from "../../../../src/certificates/authority.ts";
import { apply } from "../../gitops/cluster-steps.ts";
import type { TestCluster } from "../../support/test-cluster.ts";
import { mutatePods } from "../../support/webhook.ts";
import { installIstioCrds, startIstiod } from "../istiod.ts";
import { untilPasses } from "../pages.ts";
import { PORTS } from "./ports.ts";

/** Upstream Envoy lacks Istio's own filters. Those for telemetry are off without Istio's chart. */
const WITHOUT_ISTIO_FILTERS = { PILOT_ENABLE_METADATA_EXCHANGE: "false", PILOT_ENABLE_ALPN_FILTER: "false" };

/** Paths of the programs. */
export interface MeshPrograms {
  readonly istiod: string;
  readonly envoy: string;
}

/** Runs an istiod in each cluster, with a common root CA. Until disposal, new pods in `shop` get a sidecar. */
export async function startMesh(
  clusters: readonly TestCluster[],
  { istiod, envoy }: MeshPrograms,
): Promise<AsyncDisposable> {
  await using parts = new AsyncDisposableStack();
  const root = await createAuthority("Istio");
  for (const cluster of clusters) {
    await installIstioCrds(cluster);
    parts.use(await startIstiod(istiod, cluster, WITHOUT_ISTIO_FILTERS));
    await cluster.kubectl.ok("label namespace shop istio-injection=enabled");
    parts.use(await mutatePods(cluster, "shop", await injection(cluster, envoy, root)));
    await untilPasses("the injection of sidecars", async () => {
      const pod = await cluster.kubectl.ok("-n shop run trial --image=app --dry-run=server -o yaml");
      if (!pod.includes("istio-proxy")) throw new Error("a new pod has no sidecar");
    });
  }
  return parts.move();
}

/** Returns a JSON Patch with the changes of Istio's injector. */
async function injection(
  { id, facts }: TestCluster,
  envoy: string,
  root: Authority,
): Promise<readonly object[]> {
  const uris = ["spiffe://cluster.local/ns/shop/sa/default"];
  const { certificatePem, keyPem } = await root.issue({ commonName: "default", uris });
  const variables = {
    ENVOY: envoy,
    ISTIOD: facts.coreDns, // An address of the first node.
    CLUSTER: id,
    NAMESPACE: "shop",
    CERTIFICATE: certificatePem,
    KEY: keyPem,
    ROOT: root.certificatePem,
  };
  const sidecar = {
    name: "istio-proxy",
    image: "istio-proxy",
    command: [process.execPath, join(import.meta.dirname, "proxy-process.ts")],
    env: [
      ...Object.entries(variables).map(([name, value]) => ({ name, value })),
      { name: "POD_IP", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } },
    ],
  };
  const probe = { httpGet: { port: PORTS.readiness }, periodSeconds: 1, timeoutSeconds: 5 };
  return [
    { op: "add", path: "/metadata/labels/security.istio.io~1tlsMode", value: "istio" },
    { op: "add", path: "/spec/containers/0/readinessProbe", value: probe },
    { op: "add", path: "/spec/containers/-", value: sidecar },
  ];
}

/** Creates or changes a PeerAuthentication in `shop`. Without a selector, it applies to the whole namespace. */
export function setPeerAuthentication(cluster: TestCluster, name: string, spec: object): Promise<void> {
  const metadata = { name, namespace: "shop" };
  return apply(cluster, [{ apiVersion: "security.istio.io/v1", kind: "PeerAuthentication", metadata, spec }]);
}
