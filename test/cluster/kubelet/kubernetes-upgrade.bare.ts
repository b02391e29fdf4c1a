import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { daemonPods, placeDaemons, SYSTEM, untilDaemonsRun } from "../failures/staged/daemon-pods.ts";
import { isReady, until } from "../failures/staged/pods.ts";
import { runInNode } from "../harness/real-nodes/machine.ts";
import { WAIT } from "../install/user.ts";
import { HELLO } from "../support/hello.ts";
import { Program } from "../support/program.ts";
import { resourcePath } from "../support/test-cluster.ts";
import type { Traffic } from "../support/traffic.ts";
import { delayWrites } from "../support/webhook.ts";
import {
  describeLoss,
  east,
  expectPropagation,
  inSystem,
  ON_REAL_NODES,
  openShop,
  SHOP,
  shell,
  startClient,
  TARGET,
  untilAnsweredBy,
  untilHealthy,
  west,
  withoutLoss,
} from "./shop.ts";

const OUTAGE_MS = 180_000;
const WRITE_MS = 300;
/** For each node, a client may lose this many more connections than a client of the plain Service. */
const MAX_EXTRA_LOSSES = 3;
const PLAIN = `${HELLO}.${SHOP}.svc.cluster.local.`;
/** The client stays, so that it can count. CoreDNS stays, because the lookups that its eviction loses would hide other losses. */
const DRAIN = "kubectl drain --ignore-daemonsets --pod-selector='app!=client,k8s-app!=kube-dns' --timeout=3m";
const EVICTIONS = 3;

const [controlPlane, worker] = [east.facts.nodes[0]!, east.facts.nodes[1]!];

/** Removes the static pod of east's API server until disposal. */
async function stopApiServer(): Promise<AsyncDisposable> {
  const { pid } = new Program(controlPlane.pidFile!);
  const paths = ["/etc/kubernetes/manifests/kube-apiserver.yaml", "/etc/kubernetes/kube-apiserver.yaml"];
  const ping = () => east.kubectl.ok("get --raw /readyz --request-timeout=5s");
  await runInNode(pid, ["mv", ...paths]);
  await until("the API server to stop", () => assert.rejects(ping));
  return {
    [Symbol.asyncDispose]: async () => {
      await runInNode(pid, ["mv", ...paths.toReversed()]);
      await until("the API server to start", ping, WAIT.timeoutMs);
    },
  };
}

/** Makes the leader hand over at once after SIGTERM, as a control. */
async function turnLameduckOff(): Promise<void> {
  await inSystem(east, "set env deployment/causeway CAUSEWAY_LAMEDUCK_SECONDS=0");
  await inSystem(east, "rollout status deployment causeway");
  await until("the old pods to end", async () => assert.equal((await daemonPods(east)).length, 2));
}

/** Deletes the leader and a pod of the service at once. @returns for how long connections still went to that pod */
async function evictWithLeader(traffic: Traffic): Promise<{ usedMs: number; lost: number }> {
  const [leader] = await untilDaemonsRun(east);
  await untilAnsweredBy(traffic, 2);
  const { metadata, status } = (await east.pods(SHOP, `app=${HELLO}`)).find(isReady)!;
  const paths = [
    resourcePath("pods", SYSTEM, leader!.metadata.name),
    resourcePath("pods", SHOP, metadata.name),
  ];
  await Promise.all(paths.map((path) => east.api.delete(path)));
  const sinceMs = Date.now();
  for (const path of paths)
    await until("the pod to end", async () => assert.ok(!(await east.api.find(path))));
  await untilAnsweredBy(traffic, 2);
  const late = traffic
    .since(sinceMs)
    .filter(({ pod }) => pod === undefined || pod === status!.podIPs![0]!.ip);
  const usedMs = Math.max(0, ...late.map(({ atMs }) => atMs - sinceMs));
  return { usedMs, lost: traffic.stats(TARGET, sinceMs).lost };
}

describe("an upgrade of Kubernetes in east", ON_REAL_NODES, () => {
  let traffic: Traffic;
  before(async () => {
    traffic = await openShop();
  });
  after(() => traffic?.[Symbol.dispose]());

  test("three minutes without the API server lose no request and restart no daemon, and west warns", (t) =>
    withoutLoss(t, traffic, async () => {
      {
        await using _stopped = await stopApiServer();
        await sleep(OUTAGE_MS);
        const status = await shell.run("causeway status || true", west);
        t.diagnostic(status);
        assert.match(status, /PeerApiUnavailable.*east.*pause\s+rollouts/s);
      }
      await untilHealthy();
      await expectPropagation(traffic);
      assert.equal(await inSystem(east, "get pods -o jsonpath={..restartCount}"), "0 0 0");
    }));

  test("with slow writes, the drain of each node ends, and loses about as much as with a plain Service", async (t) => {
    // With this start, each drain evicts the leader.
    await placeDaemons(east, controlPlane, worker);
    using local = await startClient(east, [TARGET, PLAIN]);
    await using _slow = await delayWrites(east, WRITE_MS);
    await untilAnsweredBy(local, 2);
    const extraLosses: number[] = [];
    for (const { name } of east.facts.nodes) {
      const sinceMs = Date.now();
      await shell.run(`${DRAIN} ${name}; kubectl uncordon ${name}`, east);
      await untilDaemonsRun(east);
      await Promise.all([traffic, local].map((client) => untilAnsweredBy(client, 2)));
      const countLosses = (where: string, client: Traffic, target: string): number => {
        const sent = client.since(sinceMs).filter((request) => request.target === target);
        const lost = sent.filter(({ pod }) => pod === undefined);
        t.diagnostic(
          `${name}, ${where}: ${lost.length} of ${sent.length} lost ${lost.map(describeLoss).join(", ")}`,
        );
        return lost.length;
      };
      const worst = Math.max(countLosses("in east", local, TARGET), countLosses("in west", traffic, TARGET));
      extraLosses.push(worst - countLosses("plain Service", local, PLAIN));
    }
    assert.ok(Math.max(...extraLosses) <= MAX_EXTRA_LOSSES, `extra losses: ${extraLosses.join(", ")}`);
    await untilHealthy();
  });

  test("traffic leaves a pod that ends together with the leader sooner than if the leader hands over at once", async (t) => {
    const measureMedianMs = async (label: string): Promise<number> => {
      await using _slow = await delayWrites(east, WRITE_MS);
      const timesMs: number[] = [];
      while (timesMs.length < EVICTIONS) {
        const { usedMs, lost } = await evictWithLeader(traffic);
        t.diagnostic(`${label}: traffic left after ${usedMs} ms, ${lost} lost`);
        timesMs.push(usedMs);
      }
      return timesMs.toSorted((a, b) => a - b)[Math.floor(EVICTIONS / 2)]!;
    };
    const defaultMs = await measureMedianMs("default");
    await turnLameduckOff();
    assert.ok(defaultMs < (await measureMedianMs("control")));
  });
});
