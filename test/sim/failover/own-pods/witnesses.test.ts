/** The check of the witnesses in a daemon, on a model of the network. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../../src/model/names.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import { SERVICE_NAME_LABEL } from "../../../../src/model/well-known-labels.ts";
import { WITNESS_NAME } from "../../../../src/model/witness.ts";
import { nodeProblems } from "../../../../src/problems/node-problems.ts";
import { SLICES } from "../../../kubernetes/world.ts";
import { isWitness, removeWitnesses, setWitnesses, successorOf, witnessOn } from "../witnesses.ts";
import {
  addNodes,
  expectAtHome,
  expectLeft,
  isLocal,
  type Layout,
  listOwnPodProblems,
  onNodes,
  podsOn,
  startScene,
  WEB,
} from "./local-layout.ts";
import type { OwnScene } from "./own-scene.ts";

const NODES = [1, 2, 3, 4];
const PODS = podsOn(1, ...NODES);
const FOUND_MS = 4_000;
const isTenant = (address: HostPort): boolean => isLocal(address) && !isWitness(address);
const isWitnessOn =
  (...nodes: readonly number[]) =>
  (address: HostPort): boolean =>
    isWitness(address) && onNodes(...nodes)(address);

function start({ prepare, ...layout }: Partial<Layout> = {}, nodes = NODES): Promise<OwnScene> {
  const prepareAll = (scene: OwnScene) => {
    scene.checksNodes = true;
    setWitnesses(scene.cluster.api, nodes.map(witnessOn));
    prepare?.(scene);
  };
  return startScene({ cart: podsOn(1, ...nodes), ...layout, prepare: prepareAll });
}

/** The daemon has never reached a pod of a tenant. */
function startBehindDeny(nodes = NODES): Promise<OwnScene> {
  return start({ prepare: ({ network }) => network.fail(isTenant) }, nodes);
}

function listMessages({ daemon }: OwnScene): readonly string[] {
  return nodeProblems({ nodes: daemon.nodeChecks!.states }).map(({ message }) => message);
}

test("traffic leaves a node without a pod network behind a default deny, and returns after a hold", async () => {
  await using scene = await startBehindDeny();
  const repair = scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
  await scene.run(200_000, () => assert.deepEqual(scene.reached(), ["10.1.1.1", "10.1.2.1", "10.1.4.1"]));
  assert.match(
    listMessages(scene).join(),
    /^Node node-3 lost the pod network: the witness on node node-3 and/,
  );
  repair();
  await expectLeft(scene, "10.1.3.1", 10_000);
  assert.deepEqual([listMessages(scene), scene.daemon.nodeChecks!.states.held], [[], ["node-3"]]);
  await scene.run(6_000);
  assert.ok(scene.reached().includes("10.1.3.1"));
});

test("the cause of a move to the standby names the witness", async () => {
  await using scene = await start({ cart: podsOn(1, 3) });
  const causes: string[] = [];
  scene.daemon.pipeline.on("reported", ({ shift }) =>
    causes.push(...(shift?.causes ?? []).map(({ text }) => text)),
  );
  scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1");
  assert.match(causes.join(), /\(evidence: the witness on node node-3 and the exported pods beside it/);
});

test("without witnesses, the warning about a silent node names them, and no traffic moves", async () => {
  await using scene = await start({ web: podsOn(2, ...NODES) });
  removeWitnesses(scene.cluster.api);
  scene.network.fail(onNodes(3));
  await expectAtHome(scene, PODS);
  const problem = listOwnPodProblems(scene).find(({ code }) => code === "NodePodsSilent");
  assert.match(problem!.message, /docs witnesses/);
});

test("a new daemon finds a node whose pod network failed before it started", async () => {
  await using scene = await start({ prepare: ({ network }) => network.fail(onNodes(3)), ageMs: 0 });
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
});

test("a restart gives a broken node no traffic, and a node that was repaired during it no hold", async () => {
  await using scene = await startBehindDeny();
  const repair = scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
  await scene.restart();
  await scene.run(10_000, () => assert.ok(!scene.reached().includes("10.1.3.1")));
  repair();
  await scene.restart();
  await scene.run(2_000);
  assert.ok(scene.reached().includes("10.1.3.1"));
});

test("a silent witness moves nothing while the pods of one of many namespaces respond beside it", async () => {
  const services = ["a/x", "b/x", "c/x", "d/x", "e/x"].map(parseServiceName);
  await using scene = await start({
    prepare: (each) => {
      for (const [at, service] of services.entries()) each.export(service, podsOn(at + 2, ...NODES), []);
      each.network.fail((address) => isTenant(address) && !address.host.endsWith(".6"));
    },
  });
  scene.network.fail(isWitnessOn(3));
  await expectAtHome(scene, PODS);
});

test("a silent witness moves nothing while a pod of another service of a hidden namespace responds beside it", async () => {
  const hidden = ["shop/a", "shop/b", "shop/c", "shop/d"].map(parseServiceName);
  await using scene = await start({
    prepare: (each) => {
      for (const [at, service] of hidden.entries()) each.export(service, podsOn(at + 2, ...NODES), []);
      each.export(parseServiceName("shop/search"), podsOn(9, ...NODES), []);
      each.network.fail((address) => isTenant(address) && !address.host.endsWith(".9"));
    },
  });
  scene.network.fail(isWitnessOn(3));
  await expectAtHome(scene, PODS);
});

test("a silent witness moves nothing if packets are lost, and only the first of a namespace's nine services responds", async () => {
  await using scene = await start({
    prepare: (each) => {
      for (let at = 2; at <= 9; at++) each.export(parseServiceName(`shop/s${at}`), podsOn(at, ...NODES), []);
      each.network.fail((address) => isTenant(address) && !address.host.endsWith(".1"));
    },
  });
  scene.network.fail(isWitnessOn(3));
  scene.network.lossRatio = 0.03;
  await expectAtHome(scene, PODS, 300_000);
});

test("witnesses that are replaced at new addresses move nothing behind a default deny, and find a later fault", async () => {
  await using scene = await startBehindDeny();
  let witnesses = NODES.map(witnessOn);
  for (const [at, old] of witnesses.entries()) {
    witnesses = witnesses.with(at, successorOf(old));
    setWitnesses(scene.cluster.api, witnesses);
    scene.network.fail(({ host }) => host === old.address);
    await expectAtHome(scene, PODS, 5_000);
  }
  scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
});

/** Writes a further EndpointSlice of the witnesses. @returns its key */
function addSlice(
  { cluster }: OwnScene,
  addressType: string,
  addresses: ReadonlyMap<number, string>,
): string {
  const labels = { [SERVICE_NAME_LABEL]: WITNESS_NAME };
  cluster.api.put(SLICES, {
    metadata: { namespace: "causeway-system", name: `${WITNESS_NAME}-more`, labels },
    addressType,
    endpoints: Array.from(addresses, ([node, address]) => ({
      addresses: [address],
      nodeName: `node-${node}`,
    })),
  });
  return `causeway-system/${WITNESS_NAME}-more`;
}

test("a witness whose EndpointSlice is deleted moves nothing behind a default deny", async () => {
  await using scene = await startBehindDeny();
  setWitnesses(scene.cluster.api, [1, 2, 3].map(witnessOn));
  const slice = addSlice(scene, "IPv4", new Map([[4, witnessOn(4).address]]));
  await scene.run(2_000);
  scene.cluster.api.remove(SLICES, slice);
  scene.network.fail(isWitnessOn(4));
  await expectAtHome(scene, PODS, 10_000);
});

test("a daemon with only IPv4 ignores the IPv6 addresses of the witnesses", async () => {
  await using scene = await startBehindDeny();
  addSlice(scene, "IPv6", new Map(NODES.map((node) => [node, `fd00::${node}`])));
  scene.network.fail(({ host }) => host.includes(":"));
  scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
});

test("witnesses that are not ready or deleted move nothing behind a default deny", async () => {
  await using scene = await startBehindDeny();
  const witnesses = NODES.map(witnessOn);
  setWitnesses(scene.cluster.api, witnesses.with(2, { ...witnessOn(3), ready: false }));
  scene.network.fail(isWitnessOn(3));
  await expectAtHome(scene, PODS, 10_000);
  setWitnesses(scene.cluster.api, witnesses.toSpliced(2, 1));
  await expectAtHome(scene, PODS, 10_000);
});

test("a daemon that reaches only half of the witnesses moves nothing", async () => {
  await using scene = await startBehindDeny();
  scene.network.fail(onNodes(3, 4));
  await expectAtHome(scene, PODS);
  assert.deepEqual(listMessages(scene), []);
});

test("a rule that hides all witnesses, one node after the other, leaves no pod out and no hold", async () => {
  await using scene = await startBehindDeny();
  scene.network.fail(isWitnessOn(3));
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
  scene.network.fail(isWitness);
  await scene.run(FOUND_MS);
  assert.ok(scene.reached().includes("10.1.3.1"));
});

test("a pod with hostNetwork keeps its traffic on a node without a pod network", async () => {
  await using scene = await start({ prepare: (each) => each.export(WEB, addNodes(each, ...NODES), []) });
  scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
  assert.ok(scene.reached(WEB).includes("192.168.3.1"));
});

test("a dead machine is not reported as a failed pod network", async () => {
  await using scene = await start({ prepare: (each) => addNodes(each, ...NODES) });
  scene.network.fail((address) => onNodes(3)(address) || address.host === "192.168.3.1");
  await expectLeft(scene, "10.1.3.1", FOUND_MS);
  assert.match(listMessages(scene).join(), /^Node node-3 stopped responding\. The exported/);
});

test("among 250 nodes, a fifth without a pod network is found in time, and at rest 215 handshakes a second suffice", async () => {
  const nodes = Array.from({ length: 250 }, (_, at) => at);
  await using scene = await start({ ageMs: 2_000 }, nodes);
  const countSent = () => scene.network.attempts.filter(isWitness).length;
  const before = countSent();
  await scene.run(2_000);
  assert.ok(countSent() - before <= 2 * 215);
  scene.network.fail(onNodes(...nodes.slice(200)));
  await scene.run(2 * FOUND_MS);
  assert.equal(scene.daemon.nodeChecks!.states.withSilentWitness?.length, 50);
});
