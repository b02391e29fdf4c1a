/**
 * One client process in a pod requests `http://cart` through all tests, and knows no other name. Each test prints how many
 * requests were lost. The pods of `cart` answer for 2 s after SIGTERM, and those of `abrupt` end at once.
 */
import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { REQUEST } from "../support/hello.ts";
import { endpointsOf } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { isOf, Traffic } from "../support/traffic.ts";
import { needsKubernetes } from "../support/versions.ts";
import { answeredBy, deployWeb, lossText, scaleWeb, untilReserve, WEB_REPLICAS } from "../support/web.ts";

const { clusters } = openClusters();
const [other, own] = [clusters[0]!, clusters.at(-1)!];
const NAMES = ["cart", "abrupt"];

let scene: Scene;
let traffic: Traffic;

before(async () => {
  scene = await Scene.open(clusters);
  for (const cluster of [other, own]) {
    await deployWeb(scene, cluster, "cart");
    await deployWeb(scene, cluster, "abrupt", 0);
  }
  const targets = Object.fromEntries(NAMES.map((name) => [`http://${name}`, `http=${name}`]));
  traffic = new Traffic(own, targets, { namespace: scene.namespace, pod: REQUEST });
  await answeredBy(traffic, own);
});

after(async () => {
  traffic?.[Symbol.dispose]();
  await scene?.[Symbol.asyncDispose]();
});

async function scaleAll(replicas: number): Promise<void> {
  await Promise.all(NAMES.map((name) => scaleWeb(scene, own, name, replicas)));
}

async function untilAllInReserve(): Promise<void> {
  for (const name of NAMES) await untilReserve(scene, own, name);
}

/** Removes all pods of the client's cluster, and brings them back. */
async function loseAllPods(t: TestContext, whileLost = async () => {}): Promise<void> {
  const failedMs = Date.now();
  await scaleAll(0);
  await answeredBy(traffic, other);
  for (const target of traffic.targets) {
    t.diagnostic(`pods lost, ${lossText(traffic, target, failedMs)}`);
    assert.ok(traffic.stats(target, failedMs).lastLostMs < 10_000);
  }
  await whileLost();
  const returnedMs = Date.now();
  await scaleAll(WEB_REPLICAS);
  await answeredBy(traffic, own);
  for (const target of traffic.targets) t.diagnostic(`pods back, ${lossText(traffic, target, returnedMs)}`);
}

test("the annotation moves no traffic while the own pods are healthy", async () => {
  const sinceMs = Date.now();
  for (const name of NAMES)
    await own.kubectl.ok(`-n ${scene.namespace} annotate service ${name} causeway.dev/attach=${name}`);
  await untilAllInReserve();
  await answeredBy(traffic, own);
  for (const target of traffic.targets) assert.equal(traffic.stats(target, sinceMs, own).worse, 0);
  assert.match(
    await own.kubectl.ok(`-n ${scene.namespace} describe service cart`),
    /Attached to import cart/,
  );
});

test("the client of an attached Service survives the loss of all pods, and the export gets no address of the other cluster", async (t) => {
  await loseAllPods(t, async () => {
    const exported = endpointsOf(await other.importedSlices(scene.namespace, "cart", own.id));
    assert.deepEqual(
      exported.flatMap(({ addresses }) => addresses).filter((address) => !isOf(own, address)),
      [],
    );
  });
});

test(
  "the client of an attached Service survives the loss of all pods while no daemon runs",
  needsKubernetes("1.26"),
  async (t) => {
    await untilAllInReserve();
    {
      using _stopped = own.daemon.stopped();
      await loseAllPods(t);
    }
    await own.waitUntilReady();
  },
);

test("the first own pod that returns gets only its share, also after a restart of the daemon", async (t) => {
  const target = "http://cart";
  const ownRatio = async (): Promise<number> => {
    const sinceMs = Date.now();
    return await scene.within(60_000, "100 requests", async () => {
      const { sent, worse } = traffic.stats(target, sinceMs, own);
      return sent >= 100 ? 1 - worse / sent : undefined;
    });
  };
  const assertHalf = (ratio: number) => assert.ok(ratio > 0.25 && ratio < 0.75, `its share is ${ratio}`);
  await untilAllInReserve();
  await loseAllPods(t, async () => {
    const sinceMs = Date.now();
    await scaleWeb(scene, own, "cart", 1);
    await scene.within(60_000, "an answer of the own pod", async () =>
      traffic.podsSince(sinceMs, target).find((pod) => pod !== undefined && isOf(own, pod)),
    );
    assertHalf(await ownRatio());
    own.daemon.stopped()[Symbol.dispose]();
    await own.waitUntilReady();
    assertHalf(await ownRatio());
    assert.equal(traffic.stats(target, sinceMs).lost, 0);
  });
});

test("without the annotation, the Service has only the slices of Kubernetes again", async () => {
  await own.kubectl.ok(`-n ${scene.namespace} annotate service cart abrupt causeway.dev/attach-`);
  await scene.within(60_000, "the attached slices to be deleted", async () => {
    const slices = await own.api.list(
      scene.path("endpointslices"),
      "labelSelector=causeway.dev/attached-cluster",
    );
    return slices.length === 0 || undefined;
  });
  await answeredBy(traffic, own);
});
