/**
 * The HorizontalPodAutoscaler of kube-controller-manager scales a service in two clusters, by the connections that its pods receive.
 * The clients prefer their own cluster. Both the autoscaler and Causeway have their default times, so the tests take half an hour.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { untilDaemonsRun } from "../failures/staged/daemon-pods.ts";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { seconds } from "../failures/staged/results.ts";
import { HTTP_PORT, TIMEOUT_MS, Workload } from "../failures/staged/workload.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell } from "../install/user.ts";
import { log } from "../log.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf, type Request, type Traffic } from "../support/traffic.ts";
import { addRule } from "../truth/faults.ts";
import { installAdapter, METRIC } from "./adapter.ts";

const [NAMESPACE, NAME] = ["shop", "cart"];
/** Connections per second: the target for each pod, which can answer ten, and what each client opens. */
const [TARGET, PER_CLIENT] = [6, 5.5];
const PEAK_PODS = 6;
/** The default of `hold.returnSeconds`, and 30 s. */
const RETURN_LIMIT_MS = 630_000;
/** The autoscaler scales down five minutes after the load has fallen. This limit only ends a test that hangs. */
const SCALING_LIMIT_MS = 600_000;
/** Longer than the minute after which a number of pods becomes the size. */
const STEADY_MS = 75_000;

const [standby, own] = openClusters().clusters as [TestCluster, TestCluster];
const parts = new AsyncDisposableStack();
/** All clients that have run, and those that still do. Each produces the load for one pod. */
const [clients, running]: [Traffic[], Traffic[]] = [[], []];
let workload: Workload;

before(async () => {
  const shell = new Shell();
  await Promise.all(
    [own, standby].map(async (cluster) => {
      await shell.run(`causeway install --image ${IMAGE} --no-wait`, cluster);
      await Promise.all([
        untilDaemonsRun(cluster),
        installAdapter(cluster),
        createNamespace(cluster, NAMESPACE),
      ]);
    }),
  );
  await shell.run(`causeway join --contexts ${own.id},${standby.id} --timeout 4m`);
  const options = { namespace: NAMESPACE, name: NAME, own, standby };
  workload = await Workload.open({ ...options, ownReplicas: PEAK_PODS, standbyReplicas: PEAK_PODS }, parts);
  setLoad(PEAK_PODS);
  await Promise.all([autoscale(own, 1), autoscale(standby, 4)]);
});

after(() => parts.disposeAsync());

test("no connection reaches the standby while the load falls and rises", async (t) => {
  const sinceMs = Date.now();
  setLoad(2);
  await untilPods((count) => count <= 2);
  await sleep(STEADY_MS);
  setLoad(PEAK_PODS);
  await untilPods(isEnoughForPeak);
  await sleep(STEADY_MS);
  const requests = requestsSince(sinceMs);
  t.diagnostic(describeRequests(requests, sinceMs));
  assert.ok(requests.length > 0 && !requests.some(hasCrossed), describeRequests(requests, sinceMs));
});

test("all traffic returns in time after an outage in which the autoscaler has removed all pods but one", async (t) => {
  {
    await using outage = new AsyncDisposableStack();
    const failProbes = `OUTPUT -d ${own.facts.podCidrs[0]} -p tcp --dport ${HTTP_PORT} -j REJECT`;
    await addRule(own.facts.nodes, failProbes, outage);
    await untilPods((count) => count === 0);
    await workload.untilAnswered(running[0]!, standby);
    const hasOnePod = async () => assert.equal((await own.pods(NAMESPACE, `app=${NAME}`)).length, 1);
    await until("the autoscaler to remove the idle pods", hasOnePod, SCALING_LIMIT_MS);
  }
  const repairedMs = Date.now();
  await untilPods(isEnoughForPeak, RETURN_LIMIT_MS + STEADY_MS);
  await sleep(Math.max(0, repairedMs + RETURN_LIMIT_MS - Date.now()) + STEADY_MS + TIMEOUT_MS);
  const requests = requestsSince(repairedMs);
  t.diagnostic(describeRequests(requests, repairedMs));
  const late = requestsSince(repairedMs + RETURN_LIMIT_MS);
  assert.ok(late.length > 0 && !late.some(hasCrossed), describeRequests(requests, repairedMs));
  // A pod that got the traffic of all would lose two thirds of it.
  assert.ok(requests.filter(isLost).length <= 0.02 * requests.length, describeRequests(requests, repairedMs));
});

async function autoscale(cluster: TestCluster, minReplicas: number): Promise<void> {
  const pods = { metric: { name: METRIC }, target: { type: "AverageValue", averageValue: String(TARGET) } };
  await cluster.create(`/apis/autoscaling/v2/namespaces/${NAMESPACE}/horizontalpodautoscalers`, {
    metadata: { name: NAME },
    spec: {
      scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: NAME },
      minReplicas,
      maxReplicas: 2 * PEAK_PODS,
      metrics: [{ type: "Pods", pods }],
    },
  });
}

/** Starts or stops clients, until they need this number of pods. */
function setLoad(pods: number): void {
  while (running.length > pods) running.pop()![Symbol.dispose]();
  while (running.length < pods) {
    clients.push(workload.startClient(PER_CLIENT));
    running.push(clients.at(-1)!);
  }
}

/** Waits for a number of ready pods in the own cluster, and reports each number on the way. */
async function untilPods(isWanted: (count: number) => boolean, timeoutMs = SCALING_LIMIT_MS): Promise<void> {
  const sinceMs = Date.now();
  let last: number | undefined;
  const check = async () => {
    const { length } = await workload.readyPods();
    if (length !== last) log(`${own.id} has ${length} ready pods after ${seconds(Date.now() - sinceMs)} s.`);
    last = length;
    assert.ok(isWanted(length), `${length} are ready`);
  };
  await until(`the pods of ${own.id}`, check, timeoutMs);
}

/** The autoscaler tolerates a load of 10 % above its target, so it may stop one pod short. */
function isEnoughForPeak(count: number): boolean {
  return count >= PEAK_PODS - 1;
}

function requestsSince(sinceMs: number): readonly Request[] {
  return clients.flatMap((client) => client.since(sinceMs)).sort((a, b) => a.atMs - b.atMs);
}

function hasCrossed({ pod }: Request): boolean {
  return pod !== undefined && isOf(standby, pod);
}

function isLost({ pod }: Request): boolean {
  return pod === undefined;
}

function describeRequests(requests: readonly Request[], sinceMs: number): string {
  const crossed = requests.filter(hasCrossed);
  const last = crossed.length === 0 ? "" : `, the last after ${seconds(crossed.at(-1)!.atMs - sinceMs)} s`;
  return `of ${requests.length} connections, ${requests.filter(isLost).length} were lost, and ${crossed.length} reached the standby${last}`;
}
