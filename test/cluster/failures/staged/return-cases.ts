import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { resourcePath, type TestCluster } from "../../support/test-cluster.ts";
import { isOf, PRINT_DELAY_MS, Traffic } from "../../support/traffic.ts";
import { rollOut } from "../../truth/faults.ts";
import { SYSTEM } from "./daemon-pods.ts";
import { deletePods, LIMITED_POD, type Pod, startPods, until, untilRulesExist } from "./pods.ts";
import { CONTROL, listUnusedAddresses, PORT } from "./shop.ts";
import type { Case, Stage } from "./stage.ts";

// All six pods of the preferred cluster are lost, and one comes back. The control has equal pods and load, and no policy.

const RETURNING = "returning";
const SERVICES = [RETURNING, CONTROL];
const PODS = 6;
const COMPARED_MS = 60_000;
const TIMEOUT_MS = 3_000;

export const RETURN_CASES: readonly Case[] = [
  {
    name: "one of six pods returns, and the others are not ready",
    async run(stage) {
      // 45 connections per second are too many for four pods.
      await compareReturn(stage, { namespace: "return-unready", unready: PODS - 1, everyMs: 22 });
      const { output } = await stage.set.command(stage.client, "status");
      assert.match(output, /is in failback: 1 of 6 pods/);
      assert.doesNotMatch(output, /minReady/);
    },
  },
  {
    name: "one of six pods returns, and the others are Pending",
    async run(stage) {
      await compareReturn(stage, { namespace: "return-pending", unready: 0, everyMs: 37 });
      await stage.expectStatus(1, /is in failback: 1 of 6 pods.*minReady.*drain/s);
      await rollOut(stage.client, SYSTEM, "causeway");
      const { output } = await stage.set.command(stage.client, `explain return-pending/${RETURNING}`);
      assert.match(output, /is in failback: 1 of 6 pods/, "the new replicas have forgotten the return");
    },
  },
];

interface Scene {
  readonly namespace: string;
  /** The lost pods that stay in the slices. A Pending pod has no address, and is in none. */
  readonly unready: number;
  readonly everyMs: number;
}

async function compareReturn(stage: Stage, { namespace, unready, everyMs }: Scene): Promise<void> {
  const { server, client, undo } = stage;
  const start = async (
    cluster: TestCluster,
    count: number,
    spec: object,
    apps = SERVICES,
  ): Promise<readonly Pod[]> => {
    const { nodes } = cluster.facts;
    const places = Array.from({ length: count }, (_, at) => nodes[at % nodes.length]!);
    return (await Promise.all(apps.map((app) => startPods(cluster, namespace, app, places, spec)))).flat();
  };
  await stage.createNamespace(namespace);
  const [lost, standby, [clientPod]] = await Promise.all([
    start(server, PODS, {}),
    start(client, PODS, LIMITED_POD),
    start(client, 1, {}, ["client"]),
  ]);
  undo.defer(() => deletePods(client, namespace, [...standby, clientPod!]));
  const targets = await exportServices(stage, namespace);
  await untilRulesExist(clientPod!.node, lost);
  await deletePods(server, namespace, lost);
  for (const name of SERVICES) await listUnusedAddresses(server, namespace, name, unready, { ready: false });
  const pace = { everyMs, timeoutMs: TIMEOUT_MS };
  using traffic = new Traffic(client, targets, { namespace, pod: clientPod!.name }, pace);
  const reachedSince = (sinceMs: number, name: string) => [
    ...new Set(traffic.podsSince(sinceMs, name).flatMap((pod) => pod ?? [])),
  ];
  await until("the standby to carry the load", () => {
    for (const name of SERVICES) assert.equal(reachedSince(0, name).length, PODS);
  });
  const returned = await start(server, 1, LIMITED_POD);
  undo.defer(() => deletePods(server, namespace, returned));
  const sinceMs = Date.now();
  await sleep(COMPARED_MS + TIMEOUT_MS + PRINT_DELAY_MS);
  stage.expectNoHarm({
    checked: traffic.stats(RETURNING, sinceMs),
    control: traffic.stats(CONTROL, sinceMs),
  });
  const inUse = reachedSince(sinceMs + COMPARED_MS / 2, RETURNING);
  assert.deepEqual(
    [server, client].map((cluster) => inUse.filter((pod) => isOf(cluster, pod)).length),
    [1, PODS - 1],
  );
}

/** @returns the targets for the client */
async function exportServices(
  { server, client, undo }: Stage,
  namespace: string,
): Promise<Record<string, string>> {
  const tiers = [server, client].map(({ id }) => ({ type: "Clusters", clusters: [id] }));
  await client.create(resourcePath("failoverpolicies", namespace), {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: RETURNING },
    spec: { targetRef: { name: RETURNING }, tiers },
  });
  const targets: Record<string, string> = {};
  for (const name of SERVICES) {
    for (const cluster of [client, server]) {
      const spec = { selector: { app: name }, ports: [PORT] };
      await cluster.create(resourcePath("services", namespace), { metadata: { name }, spec });
      await cluster.export(namespace, name);
      undo.defer(() => cluster.unexport(namespace, name));
    }
    await until(`the ClusterSet IP of ${name}`, async () => {
      const ip = (await client.serviceImport(namespace, name))?.spec.ips?.[0];
      targets[name] = `tcp=${ip ?? assert.fail("it has none")}`;
    });
  }
  return targets;
}
