/** Tests what `status` reports about local pods that refuse connections on one port but accept them on another. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import type { Endpoint } from "../../../../src/model/record.ts";
import { ATTACH_ANNOTATION, ATTACH_MODE_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { adviceOf } from "../../../../src/problems/next-step.ts";
import type { JsonObject } from "../../../../src/text/json.ts";
import { among } from "../../../health/world.ts";
import { CART, EAST, HTTP } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { listOwnPodProblems, onNodes, podsOn } from "./local-layout.ts";
import { ENDPOINT_MS, OwnScene } from "./own-scene.ts";

const PODS = podsOn(1, 1, 2, 3).map((pod, at) => ({ ...pod, hostname: `zk-${at}` }));
const ATTACHED = { [ATTACH_ANNOTATION]: "cart" };
const ELECTED_PORT = 2888;
const isFollowerPort = ({ host, port }: HostPort): boolean => port === ELECTED_PORT && host !== "10.1.1.1";

/** Starts a scene with three pods, of which only the first listens on `ELECTED_PORT`. */
async function startEnsemble(
  isHeadless: boolean,
  annotations: JsonObject,
  spec: JsonObject = {},
): Promise<OwnScene> {
  const elected = {
    name: "follower",
    protocol: "TCP",
    port: ELECTED_PORT,
    targetPort: ELECTED_PORT,
  } as const;
  const scene = new OwnScene(seededRandom("ensemble"), DEFAULT_RULES, [
    { ...HTTP, targetPort: 8080 },
    elected,
  ]);
  scene.network.fail(isFollowerPort, "refused");
  scene.cluster.serve(CART, isHeadless);
  scene.cluster.annotate("cart", annotations, { ipFamilies: ["IPv4"], ...spec });
  scene.cluster.setPods(CART, PODS);
  await scene.restart();
  return scene;
}

for (const [what, isHeadless, annotations, spec] of [
  ["a Service", false, {}, {}],
  ["an attached Service", false, ATTACHED, {}],
  ["a node-local Service", false, {}, { internalTrafficPolicy: "Local" }],
  ["a headless Service", true, {}, {}],
  [
    "a headless Service that is attached local-first",
    true,
    { ...ATTACHED, [ATTACH_MODE_ANNOTATION]: "local-first" },
    {},
  ],
  [
    "a headless Service that is attached with all pods",
    true,
    { ...ATTACHED, [ATTACH_MODE_ANNOTATION]: "all-pods" },
    {},
  ],
] as const) {
  test(`a port at which only the elected pod listens is ${isHeadless ? "information" : "a warning"} for ${what}, also after a restart`, async () => {
    await using scene = await startEnsemble(isHeadless, annotations, spec);
    const expected = isHeadless ? [] : [`warning EndpointsUnreachable ${CART}`];
    await scene.run(ENDPOINT_MS);
    assert.deepEqual(await scene.listProblems(), expected);
    await scene.restart();
    for (let second = 0; second < 6; second += 1) {
      await scene.run(1_000);
      assert.deepEqual(await scene.listProblems(), expected);
    }
    const [problem] = listOwnPodProblems(scene);
    assert.match(problem!.message, /10\.1\.2\.1:2888.*10\.1\.3\.1:2888/);
    assert.match(adviceOf(problem!), /elected pod.*causeway\.dev\/handshakes=off/);
  });
}

test("refusals of an attached ensemble do not become critical when a new policy blocks the daemon", async () => {
  await using scene = await startEnsemble(false, ATTACHED);
  await scene.run(ENDPOINT_MS);
  scene.network.faults.clear();
  scene.network.fail(onNodes(1, 2, 3));
  for (let second = 0; second < 15; second += 1) {
    await scene.run(1_000);
    assert.doesNotMatch((await scene.listProblems()).join(), /critical/);
  }
});

for (const [what, isRefusing] of [
  ["no pod accepts at that port any more", ({ port }: HostPort) => port === ELECTED_PORT],
  ["a pod refuses at all its ports", onNodes(3)],
] as const) {
  test(`refusals of an attached ensemble are critical if ${what}`, async () => {
    await using scene = await startEnsemble(false, ATTACHED);
    await scene.run(ENDPOINT_MS);
    scene.network.fail(isRefusing, "refused");
    await scene.run(ENDPOINT_MS);
    assert.ok((await scene.listProblems()).includes(`critical FailedEndpointsInUse Service ${CART}`));
  });
}

test("refusals of an attached Service are critical if the pod's other port has never accepted", async () => {
  await using scene = await startEnsemble(false, ATTACHED);
  scene.network.fail(({ port }) => port === ELECTED_PORT, "refused");
  await scene.restart();
  await scene.run(ENDPOINT_MS);
  scene.network.fail(onNodes(3), "refused");
  await scene.run(ENDPOINT_MS);
  assert.ok((await scene.listProblems()).includes(`critical FailedEndpointsInUse Service ${CART}`));
});

/** Makes all pods except the given ones refuse connections on `ELECTED_PORT`. */
function listenAt({ network }: OwnScene, ...pods: readonly Endpoint[]): void {
  network.faults.clear();
  network.fail((address) => address.port === ELECTED_PORT && !among(pods)(address), "refused");
}

for (const [what, listening, forMs] of [
  ["both pods listen", PODS.slice(0, 2), 1_000],
  ["the old one stalls with an open port", PODS.slice(0, 2), 10_000],
  ["no pod listens", [], 1_000],
] as const) {
  test(`a change of the elected pod is not critical if ${what} for ${forMs / 1_000} s, also after a restart`, async () => {
    await using scene = await startEnsemble(false, ATTACHED);
    await scene.run(ENDPOINT_MS);
    listenAt(scene, ...listening);
    await scene.run(forMs);
    listenAt(scene, PODS[1]!);
    await scene.run(2 * ENDPOINT_MS);
    assert.deepEqual(await scene.listProblems(), [`warning EndpointsUnreachable ${CART}`]);
    await scene.restart();
    await scene.run(ENDPOINT_MS);
    assert.deepEqual(await scene.listProblems(), [`warning EndpointsUnreachable ${CART}`]);
  });
}

test("a daemon that restarts while all pods listen learns again that their port is shared", async () => {
  await using scene = await startEnsemble(false, ATTACHED);
  listenAt(scene, ...PODS);
  await scene.run(ENDPOINT_MS);
  await scene.restart();
  await scene.run(ENDPOINT_MS);
  listenAt(scene, PODS[0]!);
  await scene.run(ENDPOINT_MS);
  assert.ok((await scene.listProblems()).includes(`critical FailedEndpointsInUse Service ${CART}`));
});

test("a restart during a long election does not make the elected port critical afterwards", async () => {
  await using scene = await startEnsemble(false, ATTACHED);
  await scene.run(ENDPOINT_MS);
  listenAt(scene);
  await scene.run(ENDPOINT_MS);
  await scene.restart();
  listenAt(scene, PODS[1]!);
  await scene.run(2 * ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [`warning EndpointsUnreachable ${CART}`]);
});

for (const [what, isHeadless, annotations, spec, expected] of [
  ["an attached Service", false, ATTACHED, {}, `critical FailedEndpointsInUse Service ${CART}`],
  [
    "a node-local Service",
    false,
    {},
    { internalTrafficPolicy: "Local" },
    `critical FailedEndpointsInUse ${CART}`,
  ],
  ["a headless Service", true, {}, {}, `warning EndpointsUnreachable ${EAST}`],
] as const) {
  test(`programs of ${what} that stop listening beside a sidecar have failed, also after a restart and a lapse of readiness`, async () => {
    await using scene = await startEnsemble(isHeadless, annotations, spec);
    const expectFailure = async () => {
      await scene.run(ENDPOINT_MS);
      const problems = await scene.listProblems();
      assert.ok(problems.includes(expected), problems.join());
    };
    listenAt(scene, ...PODS);
    await scene.run(ENDPOINT_MS);
    listenAt(scene, PODS[0]!);
    await expectFailure();
    await scene.restart();
    await expectFailure();
    scene.cluster.setPods(
      CART,
      PODS.map((pod) => ({ ...pod, ready: false, serving: false })),
    );
    await scene.run(3_000);
    scene.cluster.setPods(CART, PODS);
    await expectFailure();
  });
}
