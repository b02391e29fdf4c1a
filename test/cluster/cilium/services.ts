/** The services of the tests with real Cilium. Their pods are those of `Server` in pods.ts. */
import assert from "node:assert/strict";
import { OWN_ENDPOINTS_LABEL } from "../../../src/model/well-known-labels.ts";
import { until } from "../failures/staged/pods.ts";
import { apply } from "../gitops/cluster-steps.ts";
import { east, inSystem, SHOP, west } from "../kubelet/shop.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";

export const BOTH = "--contexts east,west";
export const WEB = { name: "web", port: 80, targetPort: 8080 };

export function nameOf(service: string): string {
  return `${service}.${SHOP}.svc.clusterset.local.`;
}

/** @param spec replaces fields of a Service with the port 80 */
export async function exportFrom(cluster: TestCluster, name: string, spec: object = {}): Promise<void> {
  const metadata = { name, namespace: SHOP };
  await apply(cluster, [
    {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { selector: { app: "server" }, ports: [WEB], ...spec },
    },
    { apiVersion: "multicluster.x-k8s.io/v1beta1", kind: "ServiceExport", metadata },
  ]);
}

export async function exportFromBoth(name: string, spec: object = {}): Promise<void> {
  for (const cluster of [east, west]) await exportFrom(cluster, name, spec);
}

/** Without `spec`, the policy prefers the local pods. */
export async function addPolicy(cluster: TestCluster, name: string, spec: object = {}): Promise<void> {
  await cluster.create(resourcePath("failoverpolicies", SHOP), {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name },
    spec: { targetRef: { name }, ...spec },
  });
}

/** Waits until Kubernetes alone lists the local pods in the derived Service. */
export function untilHandedOver(name: string): Promise<void> {
  return until(`the selector of ${name}`, async () => {
    const ip = (await east.serviceImport(SHOP, name))?.spec.ips?.[0];
    const derived = await east.kubectl.ok(
      `-n ${SHOP} get services -l ${OWN_ENDPOINTS_LABEL}=kubernetes -o jsonpath={..clusterIP}`,
    );
    assert.ok(ip !== undefined && derived.split(" ").includes(ip));
  });
}

export async function stopDaemons(...clusters: readonly TestCluster[]): Promise<AsyncDisposable> {
  const inAll = (command: string) => Promise.all(clusters.map((cluster) => inSystem(cluster, command)));
  await inAll("scale deployment causeway --replicas=0");
  for (const cluster of clusters)
    await until("the daemons to end", async () =>
      assert.deepEqual(await cluster.pods("causeway-system", "app.kubernetes.io/name=causeway"), []),
    );
  return {
    [Symbol.asyncDispose]: async () => {
      await inAll("scale deployment causeway --replicas=2");
      await inAll("rollout status deployment causeway");
    },
  };
}
