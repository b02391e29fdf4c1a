/**
 * Applies each kind of failure, and each harmless change, while a client opens connections. Prints the lost connections and the
 * times. Causeway runs in pods with its default settings, and no FailoverPolicy exists.
 */
import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { IMAGE } from "../harness/images.ts";
import { Shell, WAIT } from "../install/user.ts";
import { HELLO, helloService, helloWorkload } from "../support/hello.ts";
import { openClusters, resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { isOf, Traffic } from "../support/traffic.ts";
import { untilPath, untilRolledOut } from "../truth/faults.ts";
import { waitFor } from "../wait.ts";
import { type Change, FAILURES, type Failure, HARMLESS_CHANGES, NAMESPACE } from "./cases.ts";

const TARGET = "TCP";
/** The Service in the client's own cluster, which Causeway does not touch. If it loses connections, the machine has stalled. */
const CONTROL = "control";
/** A failover is complete when no connection has been lost for this time. */
const STEADY_MS = 5_000;
/** The client is observed for this time after a harmless change, because a wrong conclusion would need some seconds. */
const AFTERMATH_MS = 12_000;

const { clusters } = openClusters();
const [server, client, third] = [clusters[0]!, clusters[1]!, clusters[2]];
const shell = new Shell();
/** The third cluster joins for the first case that needs it. So the cases for a set of two come first. */
let members: readonly TestCluster[] = [];
let traffic: Traffic;

before(async () => {
  await Promise.all([join([server, client]), deploy(server), deploy(client)]);
  const readIp = async () => (await client.serviceImport(NAMESPACE, HELLO))?.spec.ips?.[0];
  await Promise.all([server, client].map((cluster) => cluster.export(NAMESPACE, HELLO)));
  const clusterSetIp = await waitFor("the ClusterSet IP", readIp, WAIT);
  const ownIp = await client.kubectl.ok(`-n ${NAMESPACE} get service ${HELLO} -o jsonpath={.spec.clusterIP}`);
  traffic = new Traffic(client, { [TARGET]: `tcp=${clusterSetIp}`, [CONTROL]: `tcp=${ownIp}` });
});
after(() => traffic?.[Symbol.dispose]());

async function join(added: readonly TestCluster[]): Promise<void> {
  await Promise.all(added.map((cluster) => shell.run(`causeway install --image ${IMAGE}`, cluster)));
  members = [...members, ...added];
  await shell.run(`causeway join --contexts ${members.map(({ id }) => id).join()} --timeout 4m`);
}

/** Starts the service with two pods. */
async function deploy(cluster: TestCluster): Promise<void> {
  await cluster.create("/api/v1/namespaces", { metadata: { name: NAMESPACE } });
  const service = helloService({ sessionAffinity: "None", sessionAffinityConfig: null });
  await cluster.create(resourcePath("services", NAMESPACE), service);
  await cluster.create(resourcePath("deployments", NAMESPACE), helloWorkload("Deployment", 2));
  await untilRolledOut(cluster, NAMESPACE, HELLO);
}

function isFromServer(pod: string | undefined): boolean {
  return pod !== undefined && isOf(server, pod);
}

function until(what: string, isTrue: () => boolean, timeoutMs = WAIT.timeoutMs): Promise<true> {
  return waitFor(what, async () => isTrue() || undefined, { timeoutMs, everyMs: 100 });
}

async function untilHealthy({ needsThird }: Change): Promise<void> {
  if (needsThird && !members.includes(third!)) await join([third!]);
  for (const cluster of members) await untilRolledOut(cluster, "causeway-system", "causeway");
  await untilRolledOut(server, NAMESPACE, HELLO);
  await untilPath(client, server, "Working");
  const startMs = Date.now();
  await until("both clusters to respond, without a lost connection", () => {
    const pods = traffic.podsSince(Date.now() - STEADY_MS, TARGET);
    return Date.now() - startMs > STEADY_MS && pods.some(isFromServer) && !pods.includes(undefined);
  });
}

async function applyFailure(t: TestContext, failure: Failure): Promise<void> {
  await untilHealthy(failure);
  await using undo = new AsyncDisposableStack();
  const scene = { server, client, undo };
  await failure.prepare?.(scene);
  const failedMs = Date.now();
  await failure.apply(scene);
  const isComplete = () => {
    const { lost, lastLostMs } = traffic.stats(TARGET, failedMs);
    return lost > 0 && Date.now() - failedMs - lastLostMs > STEADY_MS;
  };
  await until("connections to fail, and then to succeed", isComplete, 90_000);
  const { lost, sent, lastLostMs } = traffic.stats(TARGET, failedMs);
  const limit = `limit ${failure.limitSeconds} s`;
  t.diagnostic(`${lost} of ${sent} connections lost, the last after ${seconds(lastLostMs)} (${limit})`);
  const repairedMs = Date.now();
  await undo.disposeAsync();
  await until(`traffic to reach ${server.id}`, () =>
    traffic.podsSince(repairedMs, TARGET).some(isFromServer),
  );
  t.diagnostic(`${server.id} received traffic ${seconds(Date.now() - repairedMs)} after the repair began`);
  assert.ok(lastLostMs <= failure.limitSeconds * 1_000, `lost a connection after ${seconds(lastLostMs)}`);
}

async function applyHarmless(t: TestContext, change: Change): Promise<void> {
  await untilHealthy(change);
  const startMs = Date.now();
  {
    await using undo = new AsyncDisposableStack();
    await change.apply({ server, client, undo });
  }
  await sleep(AFTERMATH_MS);
  const { lost, sent, lastLostMs } = traffic.stats(TARGET, startMs);
  const gap = longestGap(traffic.podsSince(startMs, TARGET));
  t.diagnostic(`${lost} of ${sent} connections lost; at most ${gap} in a row did not reach ${server.id}`);
  t.diagnostic(`${traffic.stats(CONTROL, startMs).lost} connections lost without Causeway`);
  assert.equal(lost, 0, `lost a connection after ${seconds(lastLostMs)}`);
  // About half of the connections reach the server, so such a series is no accident.
  assert.ok(gap < 60, `traffic left ${server.id}`);
}

/** The highest number of successive connections that the server did not answer. */
function longestGap(pods: readonly (string | undefined)[]): number {
  let gap = 0;
  return Math.max(0, ...pods.map((pod) => (gap = isFromServer(pod) ? 0 : gap + 1)));
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

for (const needsThird of [false, true]) {
  const options = { skip: needsThird && third === undefined && "needs three clusters" };
  const isDue = (change: Change) => (change.needsThird ?? false) === needsThird;
  for (const failure of FAILURES.filter(isDue))
    test(`traffic moves when ${failure.name}`, options, (t) => applyFailure(t, failure));
  for (const change of HARMLESS_CHANGES.filter(isDue))
    test(`no connection is lost during ${change.name}`, options, (t) => applyHarmless(t, change));
}
