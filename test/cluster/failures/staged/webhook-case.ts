import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { DRAIN_ANNOTATION, OWN_ENDPOINTS_LABEL } from "../../../../src/model/well-known-labels.ts";
import type { EndpointSlice, Service } from "../../support/objects.ts";
import { unplug } from "../../support/packets.ts";
import { resourcePath } from "../../support/test-cluster.ts";
import { isOf, Traffic } from "../../support/traffic.ts";
import { admitServices, exemptDaemon } from "../../support/webhook.ts";
import { nodeAddress } from "./addresses.ts";
import { until } from "./pods.ts";
import { seconds } from "./results.ts";
import { ACTIVE_PASSIVE } from "./services.ts";
import { APP, CLIENT_TIMEOUT_MS, PORT, type Shop } from "./shop.ts";
import type { Case, Stage } from "./stage.ts";

/** Four times the number of concurrent writes in one namespace. */
const WAITING = Array.from({ length: 16 }, (_, at) => `local-${at}`);
const ROUNDS = 3;
/** Longer than kube-proxy's minimum interval between two updates, which would otherwise decide the measured time. */
const REST_MS = 2_000;

/** The drain of each waiting service needs a write of its derived Service, which hangs. Another service must still fail over. */
export const DEAD_WEBHOOK: Case = {
  name: "a node dies with a webhook for Services",
  async run(stage) {
    const { client, undo } = stage;
    const shop = await stage.openShop("webhook", { services: [ACTIVE_PASSIVE] });
    const { namespace } = shop;
    const dying = client.facts.nodes[1]!;
    undo.use(
      await admitServices(client, namespace, { namespace: dying.namespace, address: nodeAddress(dying) }),
    );
    await exportWaiting(stage, shop);
    const usualMs = await timeFailovers(shop);
    undo.use(await unplug([dying]));
    for (const name of WAITING) await setDrain(shop, "client", name, "true");
    const besideMs = await timeFailovers(shop);
    stage.expectAtMost(
      besideMs,
      2 * usualMs,
      `a failover took ${seconds(besideMs)} s, and usually ${seconds(usualMs)} s`,
    );
    await expectTrueReports(stage, shop);
  },
};

/** The commands report the drained pods while kube-proxy can use them, and the manual's exemption ends that. */
async function expectTrueReports(stage: Stage, shop: Shop): Promise<void> {
  const { namespace, client, server } = shop;
  using traffic = await connectToWaiting(shop);
  const command = `drain ${client.id} --service ${namespace}/${WAITING[0]} --force`;
  const drain = await stage.set.command(client, command);
  assert.equal(drain.exitStatus, 1);
  assert.match(drain.output, /can still get new connections for .* failed calling webhook/);
  await stage.expectStatus(2, /drained pods of \w+ can still get new connections/);
  assert.equal(await countWithReadyLocalPods(shop), WAITING.length);
  // Another slice lists the same pods as a last resort. Which of the two kube-proxy reads is random, so this number can be 0.
  const reached = WAITING.filter((name) => traffic.stats(name, 0, server).worse > 0);
  stage.notes.push(`the client reached drained pods of ${reached.length} of ${WAITING.length} services`);

  await exemptDaemon(client, namespace);
  const hasMoved = async (): Promise<void> => {
    assert.equal(await countWithReadyLocalPods(shop), 0);
    const requests = traffic.since(Date.now() - 2 * REST_MS);
    assert.ok(requests.length > 10 * WAITING.length);
    assert.ok(requests.every(({ pod }) => pod !== undefined && isOf(server, pod)));
  };
  await until("the drained pods to lose their traffic", hasMoved, 120_000);
  assert.equal((await stage.set.command(client, command)).exitStatus, 0);
}

async function connectToWaiting({ namespace, client, clientPod }: Shop): Promise<Traffic> {
  const targets: Record<string, string> = {};
  for (const name of WAITING)
    targets[name] = `tcp=${(await client.serviceImport(namespace, name))!.spec.ips![0]}`;
  return new Traffic(
    client,
    targets,
    { namespace, pod: clientPod.name },
    { everyMs: 200, timeoutMs: CLIENT_TIMEOUT_MS },
  );
}

/** Counts the derived Services for which kube-proxy has a slice with a ready pod of the client's cluster. */
async function countWithReadyLocalPods({ namespace, client }: Shop): Promise<number> {
  const slices = await client.api.list<EndpointSlice>(resourcePath("endpointslices", namespace));
  const services = slices
    .filter(({ endpoints }) =>
      endpoints?.some(({ addresses, conditions }) => conditions?.ready && isOf(client, addresses[0]!)),
    )
    .map(({ metadata }) => metadata.labels?.["kubernetes.io/service-name"]);
  return new Set(services.filter((name) => name?.startsWith("derived-"))).size;
}

/** Exports services that prefer the client's cluster, and waits until their derived Services have selectors. */
async function exportWaiting({ undo }: Stage, { namespace, client, server }: Shop): Promise<void> {
  for (const name of WAITING) {
    const metadata = { name };
    await client.create(resourcePath("failoverpolicies", namespace), {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata,
      spec: { targetRef: metadata },
    });
    for (const cluster of [client, server]) {
      await cluster.create(resourcePath("services", namespace), {
        metadata,
        spec: { selector: { app: APP }, ports: [PORT] },
      });
      await cluster.export(namespace, name);
      undo.defer(() => cluster.unexport(namespace, name));
    }
  }
  await until("the selectors", async () => {
    const selecting = await client.api.list<Service>(
      resourcePath("services", namespace),
      `labelSelector=${OWN_ENDPOINTS_LABEL}=kubernetes`,
    );
    assert.equal(selecting.length, WAITING.length);
  });
}

/** Drains the server's export several times. @returns the mean time until a pod of the client's cluster answers the client */
async function timeFailovers(shop: Shop): Promise<number> {
  const { name } = ACTIVE_PASSIVE;
  let totalMs = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    await sleep(REST_MS);
    const sinceMs = Date.now();
    await setDrain(shop, "server", name, "true");
    await until("the failover", () => {
      const moved = shop.traffic
        .since(sinceMs)
        .find(({ target, pod }) => target === name && pod !== undefined && isOf(shop.client, pod));
      totalMs += (moved ?? assert.fail("the server still answers")).atMs - sinceMs;
    });
    await setDrain(shop, "server", name, null);
    await shop.untilHealthy();
  }
  return totalMs / ROUNDS;
}

async function setDrain(
  shop: Shop,
  side: "client" | "server",
  name: string,
  value: string | null,
): Promise<void> {
  const metadata = { annotations: { [DRAIN_ANNOTATION]: value } };
  await shop[side].api.merge(resourcePath("serviceexports", shop.namespace, name), { metadata });
}
