/** The node check and the check of local pods in one daemon. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeChecks } from "../../../../src/daemon/pipeline/node-checks.ts";
import { parseServiceName } from "../../../../src/model/names.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import { ATTACH_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { foldProblems } from "../../../../src/problems/causes.ts";
import { nodeProblems } from "../../../../src/problems/node-problems.ts";
import { CART, EAST } from "../../../resolve/builders.ts";
import { silentLog } from "../../../support/silent-log.ts";
import { CONFIG } from "../daemon.ts";
import { InstantLease } from "../witnesses.ts";
import {
  addNodes,
  expectLeft,
  isLocal,
  type Layout,
  listOwnPodProblems,
  onNodes,
  podsOn,
  startScene,
  WEB,
} from "./local-layout.ts";
import { ENDPOINT_MS, type OwnScene, podAt } from "./own-scene.ts";

const isOnThirdMachine = (address: HostPort): boolean =>
  onNodes(3)(address) || address.host === "192.168.3.1";

function startWithNodes({ prepare, ...layout }: Layout): Promise<OwnScene> {
  const prepareAll = (scene: OwnScene) => {
    addNodes(scene, 1, 2, 3);
    prepare?.(scene);
  };
  return startScene({ ...layout, prepare: prepareAll });
}

async function checkNodes(scene: OwnScene): Promise<NodeChecks> {
  const { kubernetes, pipeline } = scene.daemon;
  const replica = new InstantLease().join();
  const context = {
    config: CONFIG,
    log: silentLog,
    client: scene.cluster.client,
    kubernetes,
    pipeline,
    replica,
  };
  const handshakes = { attempt: scene.network.options.handshake };
  const check = new NodeChecks(
    context,
    kubernetes.controllers!.exports.nodes,
    handshakes,
    ["IPv4"],
    scene.clock,
  );
  await scene.run(3_000);
  return check;
}

const listCodes = ({ states }: NodeChecks): readonly string[] =>
  nodeProblems({ nodes: states }).map(({ code }) => code);

for (const [what, web] of [
  ["beside other pods", podsOn(2, 1, 2, 3)],
  ["without other pods", []],
] as const) {
  test(`clients leave a pod with hostNetwork on a dead node, ${what}`, async () => {
    await using scene = await startWithNodes({
      cart: [1, 2, 3].map((node) => podAt(`192.168.${node}.1`)),
      web,
    });
    using check = await checkNodes(scene);
    scene.network.fail(isOnThirdMachine);
    await expectLeft(scene, "192.168.3.1", 5_000);
    assert.deepEqual([scene.reached(), listCodes(check)], [["192.168.1.1", "192.168.2.1"], ["NodeDown"]]);
  });
}

test("the hold of a node that has returned is reported as a hold, and nothing is critical", async () => {
  await using scene = await startWithNodes({
    cart: podsOn(1, 1, 2, 3),
    web: podsOn(2, 3),
    prepare: ({ cluster }) => cluster.annotate("cart", { [ATTACH_ANNOTATION]: "cart" }),
  });
  using check = await checkNodes(scene);
  const repair = scene.network.fail(isOnThirdMachine);
  await scene.run(ENDPOINT_MS);
  assert.ok((await scene.listProblems()).includes(`critical NoReachableEndpoint ${WEB}`));
  repair();
  await scene.run(2_000);
  for (let second = 2; second < 14; second += 1) {
    assert.deepEqual([listCodes(check), await scene.listProblems()], [[], [`warning LastResort ${WEB}`]]);
    assert.ok(!scene.reached().includes("10.1.3.1"), "the hold applies");
    await scene.run(1_000);
  }
  const lastResort = (await scene.readOutputs()).problems.find(({ code }) => code === "LastResort");
  assert.match(lastResort!.message, /respond again, and wait for the end of the hold/);
  const { endpoints } = scene.daemon.explain(CART)!.clusters.find(({ cluster }) => cluster === EAST)!;
  assert.equal(endpoints[2]!.because, "its node node-3 has failed recently, and waits for the hold");
  await scene.run(ENDPOINT_MS);
  assert.deepEqual([scene.reached().includes("10.1.3.1"), await scene.listProblems()], [true, []]);
});

for (const [downMs, upMs] of [
  [6_000, 10_000],
  [1_000, 9_000],
] as const) {
  test(`status reports a node without a break if it is down for ${downMs} ms in every ${downMs + upMs} ms`, async () => {
    await using scene = await startWithNodes({ cart: podsOn(1, 1, 2, 3) });
    using check = await checkNodes(scene);
    const dropOut = async (forMs: number, expectation?: () => void) => {
      const repair = scene.network.fail(isOnThirdMachine);
      await scene.run(forMs, expectation);
      repair();
    };
    const expectReport = () => assert.deepEqual(listCodes(check), ["NodeDown"]);
    await dropOut(6_000);
    await scene.run(upMs);
    await dropOut(downMs);
    for (let left = 2; left > 0; left -= 1) {
      await scene.run(upMs, expectReport);
      await dropOut(downMs, expectReport);
    }
    await scene.run(17_000);
    assert.deepEqual(listCodes(check), []);
    await dropOut(6_000);
    await scene.run(2_000);
    assert.deepEqual(check.states.held, ["node-3"], "a later single outage ends with an ordinary hold");
  });
}

test("a node is not held if Kubernetes had taken its pods out of use", async () => {
  const pods = podsOn(1, 1, 2, 3);
  await using scene = await startWithNodes({ cart: pods });
  using check = await checkNodes(scene);
  const repair = scene.network.fail(isOnThirdMachine);
  await scene.run(ENDPOINT_MS);
  scene.cluster.setPods(CART, pods.with(2, { ...pods[2]!, ready: false, serving: false }));
  await scene.run(ENDPOINT_MS);
  repair();
  scene.cluster.setPods(CART, pods);
  await scene.run(2_000, () => assert.deepEqual(check.states.down, []));
});

test("under an egress policy on the daemon, the silence of the nodes is the cause of all warnings about local pods", async () => {
  await using scene = await startWithNodes({ cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) });
  using check = await checkNodes(scene);
  scene.network.fail((address) => isLocal(address) || address.host.startsWith("192.168."));
  await scene.run(ENDPOINT_MS);
  const incidents = foldProblems(
    [...listOwnPodProblems(scene), ...nodeProblems({ nodes: check.states })],
    EAST,
  );
  assert.deepEqual(
    incidents.map(({ code, consequences }) => [code, consequences.map(({ object }) => object).sort()]),
    [["NodeCheckInconclusive", [WEB, CART]]],
  );
});

for (const ageSeconds of [20, 50, 80])
  test(`clients leave a hidden node with nine services at its next check, if it dies after ${ageSeconds} s`, async () => {
    await using scene = await startWithNodes({
      cart: podsOn(1, 1, 2, 3),
      prepare: (each) => {
        each.checksNodes = true;
        for (let at = 2; at <= 9; at++) each.export(parseServiceName(`shop/s${at}`), podsOn(at, 1, 2, 3), []);
        each.network.fail(({ host }) => host === "192.168.3.1");
      },
    });
    await scene.run(ageSeconds * 1_000);
    scene.network.fail(isOnThirdMachine);
    await expectLeft(scene, "10.1.3.1", 35_000);
  });
