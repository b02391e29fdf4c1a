/** A demo that other teams use too. A step must leave their services, the bystanders, as they are. */
import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { stringify } from "yaml";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import type { JsonObject } from "../../../src/embedded-kubernetes/api/objects.ts";
import { dig, exportService, patchMember, status } from "../../daemon/demo-clusters.ts";
import { EXPORTS, SLICES } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import { useDemo } from "../operate/demo.ts";
import { expectUsedIn, restart } from "../operate/primaries.ts";

export const { demo, folder, kubectl } = await useDemo({
  hasLinks: true,
  settings: { gossip: { heartbeatMs: 3_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
export const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];
export const POLICIES = "failoverpolicies.causeway.dev";

/** The tests cause many failures, and a hold doubles with each. */
const NO_HOLD = { initialSeconds: 0, maxSeconds: 0, returnSeconds: 0 };
/** `failover.default` of north. */
export const DEFAULT_POLICY = {
  tiers: [{ type: "Clusters", clusters: ["east", "west", "north"] }],
  after: "Nothing",
  hold: NO_HOLD,
};
/** The rules for all services of the namespace `pay` in north. */
export const SHARED_POLICY = {
  tiers: tiersOf("west", "east"),
  weights: [{ cluster: "east", weight: 100 }],
  minReady: 2,
  hold: NO_HOLD,
};
/** What north grants to west. East has the default. */
const WEST_GRANTS = { namespaces: ["shop", "pay*"], addresses: ["10.20.0.0/16", "fd00:20::/64"] };

export function tiersOf(...clusters: readonly string[]): JsonObject[] {
  return clusters.map((cluster) => ({ type: "Clusters", clusters: [cluster] }));
}

function keyOf(service: string): { namespace: string; name: string } {
  const [namespace = "", name = ""] = service.split("/");
  return { namespace, name };
}

export function createNamespace(name: string, clusters = demo.clusters): void {
  for (const { api } of clusters)
    api.storage.create("namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name } });
}

/** Runs two pods with a Service in each cluster, and exports it. @param fields of the Service's `spec` */
export function deploy(service: string, clusters = [east, west], fields: JsonObject = {}): void {
  const metadata = keyOf(service);
  const labels = { app: metadata.name };
  const template = { metadata: { labels }, spec: { containers: [{ name: "app", image: "app" }] } };
  const pods = { replicas: 2, selector: { matchLabels: labels }, template };
  const spec = { selector: labels, ports: [{ name: "http", port: 80 }], ...fields };
  for (const cluster of clusters) {
    const { storage } = cluster.api;
    storage.create("deployments.apps", {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata,
      spec: pods,
    } as never);
    storage.create("services", { apiVersion: "v1", kind: "Service", metadata, spec } as never);
    exportService(cluster, metadata.name, metadata.namespace);
  }
}

/** Deletes all objects of this name in all clusters. */
export function remove(service: string): void {
  for (const { api } of demo.clusters)
    for (const kind of [POLICIES, EXPORTS, "services", "deployments.apps"])
      if (api.storage.get(kind, keyOf(service))) api.storage.delete(kind, keyOf(service));
}

export function patch({ api }: RunningCluster, kind: string, service: string, change: JsonObject): void {
  api.storage.patch(kind, keyOf(service), change);
}

/** @param name follows `causeway.dev/` */
export function annotate(
  cluster: RunningCluster,
  kind: string,
  service: string,
  name: string,
  value: string | null,
): void {
  patch(cluster, kind, service, { metadata: { annotations: { [`causeway.dev/${name}`]: value } } });
}

export function scale(cluster: RunningCluster, service: string, replicas: number): void {
  patch(cluster, "deployments.apps", service, { spec: { replicas } });
}

export function createPolicy({ api }: RunningCluster, service: string, rules: JsonObject): void {
  const metadata = keyOf(service);
  const spec = { targetRef: { name: metadata.name }, ...rules };
  api.storage.create(POLICIES, {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata,
    spec,
  } as never);
}

export function expectUsed(service: string, exporters: string, clusters = demo.clusters): Promise<void> {
  return expectUsedIn(clusters, keyOf(service).name, exporters);
}

/** The clusters that get the traffic of a service. Unlike {@link expectUsed}, it leaves out the reserve. */
export function listReadyExporters(cluster: RunningCluster, service: string): string {
  const endpoints = listEndpoints(cluster, `multicluster.kubernetes.io/service-name=${keyOf(service).name}`);
  const hasReady = ({ podCidrs }: RunningCluster) =>
    endpoints.some((line) => line.startsWith(podCidrs[0]!.replace("0.0/16", "")) && line.endsWith("ready"));
  return demo.clusters
    .filter(hasReady)
    .map(({ id }) => id)
    .join();
}

/** Deploys a service in east and west, with east as its primary. */
export async function deployPrimary(service: string): Promise<void> {
  deploy(service);
  await expectUsed(service, "east,west");
  annotate(west, EXPORTS, service, "term", "0");
  annotate(east, EXPORTS, service, "term", "1");
  await expectUsed(service, "east");
}

export async function resetGrants(): Promise<void> {
  await patchMember(north, "east", { grants: null });
  await patchMember(north, "west", { grants: { ...WEST_GRANTS, maxServices: null } });
}

/** With the number of IPv4 addresses that get traffic in east, west and north. Those of `cart` include its attached Service. */
const BYSTANDERS: Readonly<Record<string, readonly number[]>> = {
  "shop/cart": [4, 4, 6],
  "shop/db": [4, 4, 4],
  "shop/stock": [2, 2, 2],
  "shop/ledger": [2, 2, 2],
  "shop/mail": [2, 2, 2],
  "pay/books": [4, 4, 2],
};

async function moveIn(): Promise<void> {
  appendFileSync(north.configFile, stringify({ failover: { default: DEFAULT_POLICY } }));
  await restart(north);
  await resetGrants();
  createNamespace("pay");
  // The policy of the namespace has the name of a service that some tests add.
  createPolicy(north, "pay/api", { ...SHARED_POLICY, targetRef: { selector: {} } });
  deploy("pay/books");
  deploy("shop/mail");
  deploy("shop/stock", [east]);
  for (const cluster of [east, west]) exportService(cluster, "db");
  annotate(north, "services", "shop/cart", "attach", "cart");
  await deployPrimary("shop/ledger");
  annotate(west, EXPORTS, "shop/mail", "drain", "true;migration");
}

interface Bystander {
  readonly name: string;
  readonly answer: string;
  readonly rule: unknown;
  readonly endpoints: readonly string[];
}

/** What the clients of a cluster get for each bystander. */
async function observe(cluster: RunningCluster): Promise<readonly Bystander[]> {
  const { imports } = await status(cluster);
  return Promise.all(
    Object.keys(BYSTANDERS).map(async (service) => {
      const { namespace, name } = keyOf(service);
      const { failover, primary, drains, clusters } = imports.find((each) => each.service === service) ?? {};
      return {
        name: `${service} in ${cluster.id}`,
        answer: await dig(cluster, `${name}.${namespace}.svc.clusterset.local`),
        rule: {
          policy: failover?.kind === "members" ? undefined : failover?.active,
          primary,
          drains,
          exporters: clusters?.map(({ cluster, ready }) => `${cluster} ${ready}`).sort(),
        },
        endpoints: [
          ...listEndpoints(cluster, `multicluster.kubernetes.io/service-name=${name}`),
          ...(cluster === north ? listEndpoints(cluster, `kubernetes.io/service-name=${name}`) : []),
        ],
      };
    }),
  );
}

function listEndpoints({ api }: RunningCluster, labelSelector: string): readonly string[] {
  const endpoints = api.storage.list(SLICES, { labelSelector }).flatMap((slice) => slice.endpoints ?? []);
  const lines = endpoints.map(
    ({ addresses, conditions }) => `${addresses[0]} ${conditions?.ready ? "ready" : "reserve"}`,
  );
  return [...new Set(lines)].sort();
}

/** Waits until each bystander has its intended endpoints. */
async function observeSettled(): Promise<readonly (readonly Bystander[])[]> {
  let seen: readonly (readonly Bystander[])[] = [];
  await eventually(async () => {
    const earlier = seen;
    seen = await Promise.all(demo.clusters.map(observe));
    const counts = Object.keys(BYSTANDERS).map((_, at) =>
      seen.map((each) => each[at]!.endpoints.filter((line) => /^10\..* ready/.test(line)).length),
    );
    assert.deepEqual(counts, Object.values(BYSTANDERS));
    assert.deepEqual(seen, earlier);
  });
  return seen;
}

await moveIn();
const before = await observeSettled();

/** Waits, because the staged problem can itself have moved their traffic. */
export async function expectBystandersUnchanged(clusters = demo.clusters): Promise<void> {
  for (const cluster of clusters)
    await eventually(async () =>
      assert.deepEqual(await observe(cluster), before[demo.clusters.indexOf(cluster)]),
    );
}
