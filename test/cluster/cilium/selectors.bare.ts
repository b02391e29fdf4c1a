/** Many derived Services lose their selectors at once. Cilium drops the local pods if it reads the changes of their slices separately. */
import assert from "node:assert/strict";
import { before, type TestContext, test } from "node:test";
import { OWN_ENDPOINTS_LABEL } from "../../../src/model/well-known-labels.ts";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { IMAGE } from "../harness/images.ts";
import { east, SHOP, shell, west } from "../kubelet/shop.ts";
import type { Traffic } from "../support/traffic.ts";
import { Client, PACE, Server, untilAnswers } from "./pods.ts";
import { addPolicy, BOTH, exportFrom } from "./services.ts";

const NAMES = Array.from({ length: 30 }, (_, at) => `cart-${at}`);
/** The result depends on when Cilium's batches of 500 ms end. */
const ROUNDS = 3;

let client: Client;
let local: Server;
let remote: Server;
const targets: Record<string, string> = {};

before(async () => {
  for (const cluster of [east, west]) await createNamespace(cluster, SHOP);
  [client, local, remote] = await Promise.all([
    Client.start(east, SHOP),
    Server.start(east, SHOP, east.facts.nodes[1]!),
    Server.start(west, SHOP, west.facts.nodes[0]!),
    ...[east, west].map((each) => shell.run(`causeway install --image ${IMAGE}`, each)),
  ]);
  await shell.run(`causeway join ${BOTH} --timeout 3m`);
  for (const name of NAMES) await exportFrom(east, name);
  for (const name of NAMES) {
    const readIp = async () => (await east.serviceImport(SHOP, name))?.spec.ips?.[0];
    await until(`the import of ${name}`, async () => (await readIp()) !== undefined);
    targets[name] = `tcp=${await readIp()}:80`;
  }
});

function preferLocalPods(): Promise<void> {
  return addPolicy(east, "all", { targetRef: { selector: {} } });
}

/** Waits until Kubernetes alone lists the local pods of so many derived Services. */
function untilSelectors(count: number): Promise<void> {
  return until(`${count} selectors`, async () => {
    const query = `fieldSelector=metadata.namespace=${SHOP}&labelSelector=${OWN_ENDPOINTS_LABEL}=kubernetes`;
    assert.equal((await east.api.list("/api/v1/services", query)).length, count);
  });
}

function untilAllUse(traffic: Traffic, { address }: Server): Promise<void> {
  return untilAnswers(traffic, Object.fromEntries(NAMES.map((name) => [name, [address]])));
}

/**
 * Makes a change that removes all selectors, and prints the losses.
 * @param next the pod that all services use afterwards
 * @returns the number of lost connections
 */
async function countLost(t: TestContext, change: () => Promise<unknown>, next: Server): Promise<number> {
  await untilSelectors(NAMES.length);
  using traffic = client.send(targets);
  await untilAllUse(traffic, local);
  const sinceMs = Date.now();
  await change();
  await untilSelectors(0);
  // The second wait outlasts the time limit of a connection that began during the change.
  for (const _ of [1, 2]) await untilAllUse(traffic, next);
  const requests = traffic.since(sinceMs);
  const lost = requests.filter(({ pod }) => pod === undefined);
  const byService = Map.groupBy(lost, ({ target }) => target);
  const longestMs = Math.max(0, ...byService.values().map(({ length }) => length * PACE.everyMs));
  t.diagnostic(
    `${lost.length} of ${requests.length} connections lost, in ${byService.size} services, for up to ${longestMs} ms`,
  );
  return lost.length;
}

test("30 services without a reserve lose no connection when their policy is deleted", async (t) => {
  let lost = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    await preferLocalPods();
    lost += await countLost(t, () => east.kubectl.ok(`-n ${SHOP} delete failoverpolicy all`), local);
  }
  assert.equal(lost, 0);
});

test("30 services that prefer their local pods lose no connection at a drain", async (t) => {
  for (const name of NAMES) await exportFrom(west, name);
  await preferLocalPods();
  assert.equal(await countLost(t, () => shell.run(`causeway drain east ${BOTH} --yes`), remote), 0);
});
