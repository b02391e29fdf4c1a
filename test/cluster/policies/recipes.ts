/** The NetworkPolicies of the manual, and the changes that a reader makes to them. */
import assert from "node:assert/strict";
import { allYamlOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";
import type { TestCluster } from "../support/test-cluster.ts";

/** The comments of the lines of {@link serverPolicy} that a test may leave out. */
const PARTS = {
  nodes: /^.*# The nodes of west.*\n/m,
  localDaemon: /^.*# The local daemon.*\n(.*\n){3}/m,
  port4: /^.*- port: 4 .*\n/m,
} as const;
export type Part = keyof typeof PARTS;

/** Returns the policy with this name, exactly as a page has it. */
export function policyOf(page: string, name: string): string {
  const policy = allYamlOf(readManual(page)).find(
    (text) => text.includes("kind: NetworkPolicy") && text.includes(`{name: ${name},`),
  );
  return policy ?? assert.fail(`${page} has no NetworkPolicy ${name}`);
}

/** Returns the manual's policy that admits the clients of west to `cart`, for this service and without some parts. */
export function serverPolicy(service = "cart", ...without: readonly Part[]): string {
  let policy = policyOf("topics/network-policies", "cart").replaceAll("cart", service);
  for (const part of without) {
    assert.match(policy, PARTS[part]);
    policy = policy.replace(PARTS[part], "");
  }
  return policy;
}

/** Replaces the ranges of west with those of east. */
export function forClientsOfEast(policy: string): string {
  return policy.replace("10.20.0.0/16", "10.10.0.0/16").replace("172.30.2.0/24", "172.30.1.0/24");
}

export function networkPolicy(namespace: string, name: string, spec: object): string {
  return JSON.stringify({
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name, namespace },
    spec,
  });
}

/** Applies manifests. Disposal of the result deletes their objects. */
export async function applyText(cluster: TestCluster, input: string): Promise<AsyncDisposable> {
  await cluster.kubectl.ok("apply -f -", [], { input });
  const remove = async () => {
    await cluster.kubectl.ok("delete --ignore-not-found -f -", [], { input });
  };
  return { [Symbol.asyncDispose]: remove };
}
