import assert from "node:assert/strict";
import { test } from "node:test";
import { status } from "../../../kubernetes/memory-api.ts";
import { MEMBERS } from "../../../kubernetes/world.ts";
import { WEST } from "../../../resolve/builders.ts";
import {
  ciliumNode,
  ipPool,
  type JoiningPeer,
  JoiningScene,
  type LocalNetwork,
  OTHER_APPLICATION,
} from "./joining-scene.ts";
import { CALICO, CILIUM, VPC } from "./networks.ts";

function peerAt(daemon: string, ...pods: readonly string[]): JoiningPeer {
  return { daemon, pods, hasRoute: true };
}

const SAME_CALICO = {
  ...peerAt("192.168.99.9", "192.168.84.3", "192.168.99.4", "192.168.120.5"),
  hasRoute: false,
};
const SAME_CILIUM = { ...peerAt("10.0.2.200", "10.0.1.17", "10.0.0.33", "10.0.2.81"), hasRoute: false };
const IN_POOL = peerAt("192.168.200.9", "192.168.200.4", "192.168.201.5");
/** Inside the ranges of {@link CILIUM}, at addresses that no local pod has. */
const BETWEEN_PODS = peerAt("10.0.2.200", "10.0.1.18", "10.0.0.33");
const NEXT_DOOR = peerAt("10.20.0.9", "10.20.1.1", "10.20.2.1");
const NO_PROOF = { hidden: "port 7301" } as const;

async function startWith(local: LocalNetwork, west: JoiningPeer): Promise<JoiningScene> {
  const scene = new JoiningScene(local);
  scene.join(WEST, { ...west });
  await scene.restart();
  return scene;
}

/** Runs across a restart, after which west is out of contact for a while. */
async function runWithRestart(scene: JoiningScene, check: () => void): Promise<void> {
  await scene.run(15, check);
  await scene.restart(5_000);
  await scene.run(15, check);
}

function assertNoOtherApplication(scene: JoiningScene): void {
  assert.ok(!scene.reached.includes(OTHER_APPLICATION));
}

function assertAllInUse(scene: JoiningScene): void {
  const { pods, balancer } = scene.peers.get(WEST)!;
  assert.deepEqual(scene.reached, balancer ? [WEST] : pods.map(() => WEST));
}

function messageOf(scene: JoiningScene, code: string): string {
  return scene.problems.find((problem) => problem.code === code)?.message ?? "";
}

function withPool(more: Parameters<typeof ipPool>[1]): LocalNetwork {
  return { ...CALICO, objects: [...CALICO.objects, ipPool("10.20.0.0/16", more)] };
}

const OVERLAPS: Readonly<Record<string, readonly [LocalNetwork, JoiningPeer]>> = {
  "equal pools of Calico": [CALICO, SAME_CALICO],
  "equal pools in the group projectcalico.org": [
    { ...CALICO, objects: [ipPool("192.168.0.0/16", {}, "projectcalico.org")] },
    SAME_CALICO,
  ],
  "equal pools, and replicas in a pool for selected pods": [
    { ...withPool({ assignmentMode: "Manual" }), replicas: ["10.20.0.5"] },
    SAME_CALICO,
  ],
  "equal ranges of Cilium": [CILIUM, SAME_CILIUM],
};

for (const [name, [local, west]] of Object.entries(OVERLAPS))
  test(`no client reaches another application with ${name}`, async () => {
    await using scene = await startWith(local, west);
    await runWithRestart(scene, () => assertNoOtherApplication(scene));
    assert.match(
      messageOf(scene, "PodRangesOverlap"),
      /3 endpoints .* TCP port 7301, or list .* in podRanges; otherwise translate/,
    );
    assert.doesNotMatch(messageOf(scene, "PathNotVerified"), /set podRanges/);
  });

const EMPTY_SLICES: Readonly<Record<string, (scene: JoiningScene) => void | Promise<void>>> = {
  "this cluster's": (scene) => scene.listReplicas([]),
  "the peer's": (scene) => scene.unlistDaemonOf(WEST),
};

for (const [whose, emptySlice] of Object.entries(EMPTY_SLICES))
  test(`no client reaches another application after ${whose} slice of replicas becomes empty`, async () => {
    await using scene = await startWith(CALICO, SAME_CALICO);
    await scene.run(5);
    await emptySlice(scene);
    await scene.run(15, () => assertNoOtherApplication(scene));
    assert.notEqual(messageOf(scene, "PodRangesOverlap"), "");
    scene.peers.get(WEST)!.verdict = "unreachable";
    await scene.run(15, () => assertNoOtherApplication(scene));
  });

test("the ranges of Cilium follow its nodes", async () => {
  await using scene = await startWith(CILIUM, { ...SAME_CILIUM, pods: ["10.0.1.17", "10.0.3.17"] });
  await scene.run(5);
  scene.cluster.api.remove("ciliumnodes.cilium.io", "n0");
  scene.put(ciliumNode("n3", "10.0.3.0/24"));
  await scene.run(2, () => assertNoOtherApplication(scene));
  scene.others.add("10.0.3.17");
  await scene.run(10, () => assertNoOtherApplication(scene));
  assert.deepEqual(scene.leader.kubernetes.local.allPodRanges, ["10.0.1.0/24", "10.0.2.0/24", "10.0.3.0/24"]);
});

const TRANSLATED = {
  ...SAME_CILIUM,
  hasRoute: true,
  spec: { translatedRanges: [{ from: "10.0.0.0/16", to: "10.201.0.0/16" }] },
  translate: (address: string) => address.replace("10.0.", "10.201."),
};

/** Port 7301 is closed in all of these, so the peer never proves its identity. */
const WORKING_SETS: Readonly<Record<string, readonly [LocalNetwork, JoiningPeer]>> = {
  "other ranges": [CILIUM, NEXT_DOOR],
  "shared subnets": [VPC, BETWEEN_PODS],
  "shared subnets, and a chained Cilium with unused ranges": [
    { ...VPC, objects: CILIUM.objects },
    BETWEEN_PODS,
  ],
  "the CiliumNodes of a removed Cilium": [
    { ...VPC, objects: [ciliumNode("former", "10.0.0.0/22")] },
    BETWEEN_PODS,
  ],
  "translated ranges": [CILIUM, TRANSLATED],
  "a disabled pool for the peer": [withPool({ disabled: true }), NEXT_DOOR],
  "a pool for the peer that selects no node": [withPool({ nodeSelector: "!all()" }), NEXT_DOOR],
  "a pool for the peer with manual assignment": [withPool({ assignmentMode: "Manual" }), NEXT_DOOR],
  "a pool for the peer that is only for tunnels": [withPool({ allowedUses: ["Tunnel"] }), NEXT_DOOR],
  "equal pools, and a load balancer inside the pool": [
    { ...CALICO, network: "a" },
    { ...SAME_CALICO, network: "b", balancer: "192.168.1.240" },
  ],
  "a part of the pool, and the check off here": [{ ...CALICO, isCheckOff: true }, IN_POOL],
  "a part of the pool, and the check off there": [CALICO, { ...IN_POOL, isCheckOff: true }],
};

for (const [name, [local, west]] of Object.entries(WORKING_SETS))
  test(`a peer without a proof keeps its endpoints with ${name}`, async () => {
    await using scene = await startWith(local, { ...west, ...NO_PROOF });
    await runWithRestart(scene, () => assertAllInUse(scene));
    assert.equal(messageOf(scene, "PodRangesOverlap"), "");
  });

test("unused ranges do not count while the Service of the replicas lists none", async () => {
  await using scene = await startWith({ ...VPC, objects: CILIUM.objects }, { ...BETWEEN_PODS, ...NO_PROOF });
  await scene.run(5);
  scene.listReplicas([]);
  await runWithRestart(scene, () => assertAllInUse(scene));
});

for (const [name, local, west] of [
  ["an unused part of Calico's pool", CALICO, IN_POOL],
  ["the ranges of Cilium, such as a virtual cluster,", CILIUM, BETWEEN_PODS],
] as const)
  test(`a peer in ${name} is used once port 7301 is open, also after a restart`, async () => {
    await using scene = await startWith(local, { ...west, ...NO_PROOF });
    await scene.run(15, () => assert.deepEqual(scene.reached, []));
    assert.match(messageOf(scene, "PodRangesOverlap"), /let the daemons reach each other's TCP port 7301/);
    scene.peers.get(WEST)!.hidden = undefined;
    await scene.run(3);
    await runWithRestart(scene, () => assertAllInUse(scene));
    assert.deepEqual(
      scene.problems.filter(({ severity }) => severity !== "info"),
      [],
    );
  });

test("a proved peer keeps its endpoints if its member is created again, or it turns its check off", async () => {
  await using scene = await startWith(CALICO, IN_POOL);
  await scene.run(3);
  scene.cluster.api.remove(MEMBERS, WEST);
  scene.cluster.setMember(WEST, {});
  await runWithRestart(scene, () => assertAllInUse(scene));
  scene.peers.get(WEST)!.isCheckOff = true;
  await runWithRestart(scene, () => assertAllInUse(scene));
});

test("a peer in the pool whose daemon has a sidecar is missing for at most 5 s after a restart", async () => {
  await using scene = await startWith(CALICO, { ...IN_POOL, hasSidecar: true });
  await scene.run(70);
  await scene.restart();
  await scene.run(5);
  await scene.run(10, () => assertAllInUse(scene));
});

for (const [code, problem] of [
  [403, "forbidden"],
  [500, "unknown"],
] as const)
  test(`the daemon starts while the list of CiliumNodes fails with ${code}, and uses them afterwards`, async () => {
    await using scene = new JoiningScene(CILIUM);
    const { api } = scene.cluster;
    api.fault = ({ resource }) =>
      resource.startsWith("ciliumnodes") ? status(code, "Failed", "no") : undefined;
    scene.join(WEST, { ...SAME_CILIUM, pods: ["10.0.1.17"] });
    const startMs = scene.clock.now();
    await scene.restart();
    assert.ok(scene.clock.now() - startMs < 5_000);
    await scene.run(30);
    const kind = scene.leader.kubernetes.reports
      .status()
      .kinds.find((each) => each.kind.startsWith("ciliumnodes"));
    assert.equal(kind?.state, problem);
    assert.deepEqual(scene.reached, [OTHER_APPLICATION]);
    api.fault = () => undefined;
    await scene.run(65);
    assert.deepEqual(scene.reached, []);
  });

test("PathNotVerified names an overlap as a possible cause while the daemon knows no pod ranges", async () => {
  await using scene = await startWith(VPC, SAME_CILIUM);
  await scene.run(15);
  assert.match(messageOf(scene, "PathNotVerified"), /The pod ranges may overlap.* set podRanges/);
});
