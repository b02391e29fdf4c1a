import assert from "node:assert/strict";
import { test } from "node:test";
import { POLICIES } from "../../../kubernetes/world.ts";
import { EAST, NORTH, WEST } from "../../../resolve/builders.ts";
import { type JoiningPeer, JoiningScene, NOTHING } from "./joining-scene.ts";
import { CALICO } from "./networks.ts";

const OWN_PODS = ["192.168.1.1", "192.168.2.1"];
const NO_ROUTE = { hasRoute: false };
const HIDDEN = { hidden: "everything" } as const;
const ONLY_EAST = [EAST, EAST];
const ONLY_WEST = [WEST, WEST];
const BOTH = [EAST, EAST, WEST, WEST];
/** The time for which clients may fail after a join. */
const DETECTION_SECONDS = 4;

function peerIn(prefix: string, more: Partial<JoiningPeer>): JoiningPeer {
  return { daemon: `${prefix}.0.1`, pods: [`${prefix}.1.1`, `${prefix}.2.1`], hasRoute: true, ...more };
}

async function joinWest(more: Partial<JoiningPeer>): Promise<JoiningScene> {
  const scene = new JoiningScene(CALICO);
  scene.setOwnPods(OWN_PODS);
  await scene.restart();
  scene.join(WEST, peerIn("10.2", more));
  return scene;
}

/** Asserts what clients reach, from `afterSeconds` on. */
async function assertReached(
  scene: JoiningScene,
  expected: readonly string[],
  afterSeconds = 0,
): Promise<void> {
  await scene.run(afterSeconds);
  await scene.run(15, () => assert.deepEqual(scene.reached, expected));
}

function warningsOf(scene: JoiningScene): readonly string[] {
  return scene.problems.flatMap(({ severity, code }) => (severity === "info" ? [] : code));
}

test("a new peer without a route loses its traffic within seconds, and gets it once the route exists", async () => {
  await using scene = await joinWest(NO_ROUTE);
  await scene.run(1);
  assert.ok(scene.reached.includes(NOTHING));
  await assertReached(scene, ONLY_EAST, DETECTION_SECONDS - 1);
  assert.deepEqual(warningsOf(scene), ["PathNotVerified"]);
  assert.match(scene.problems[0]!.message, /west is only a last resort .* port 7301: `.*pause` brings/);
  scene.peers.get(WEST)!.hasRoute = true;
  await assertReached(scene, BOTH, 3);
  await scene.run(60); // A pod that has never responded is tried once a minute.
  assert.deepEqual(warningsOf(scene), []);
});

test("a new peer without a route stays out across rollouts, restarts and a change of the leader", async () => {
  await using scene = await joinWest(NO_ROUTE);
  const west = scene.peers.get(WEST)!;
  await scene.run(DETECTION_SECONDS);
  west.pods = ["10.2.1.2", "10.2.2.2", "10.2.3.2"];
  await assertReached(scene, ONLY_EAST);
  west.verdict = "restarting";
  await assertReached(scene, ONLY_EAST);
  west.verdict = undefined;
  await scene.restart(5_000);
  await assertReached(scene, ONLY_EAST);
  await scene.startFollower();
  await assertReached(scene, ONLY_EAST);
  await scene.handOver();
  await assertReached(scene, ONLY_EAST);
});

test("a new peer without a route stays out after its slice of replicas becomes empty", async () => {
  await using scene = await joinWest(NO_ROUTE);
  await scene.run(DETECTION_SECONDS);
  await scene.unlistDaemonOf(WEST);
  await assertReached(scene, ONLY_EAST);
});

test("a peer that exports its first service after a restart of this daemon is still new", async () => {
  await using scene = await joinWest({ ...NO_ROUTE, pods: [] });
  await scene.run(15);
  await scene.restart(5_000);
  await scene.run(15);
  scene.peers.get(WEST)!.pods = ["10.2.1.1"];
  await assertReached(scene, ONLY_EAST, DETECTION_SECONDS);
});

test("a new peer gets its traffic within a minute after the route, if port 7301 stays closed", async () => {
  await using scene = await joinWest({ ...NO_ROUTE, hidden: "port 7301" });
  await assertReached(scene, ONLY_EAST, DETECTION_SECONDS);
  scene.peers.get(WEST)!.hasRoute = true;
  await assertReached(scene, BOTH, 65);
});

for (const hidden of [undefined, "port 7301"] as const)
  test(`a new peer whose pods respond never waits${hidden ? ", although port 7301 is closed" : ""}`, async () => {
    await using scene = await joinWest({ hidden });
    await assertReached(scene, BOTH, 0.5);
  });

test("one response ends the state of a new peer, also if that service is removed later", async () => {
  await using scene = await joinWest({ ...HIDDEN, blogPods: ["10.2.1.77"] });
  await assertReached(scene, BOTH, 0.5);
  scene.peers.get(WEST)!.blogPods = [];
  await scene.run(15);
  await scene.restart(5_000);
  await assertReached(scene, BOTH, 15);
});

const TAKEOVERS: Readonly<Record<string, (scene: JoiningScene) => void>> = {
  "has no pods": (scene) => scene.setOwnPods([]),
  "is drained": (scene) => scene.cluster.setMember(EAST, { drain: {} }),
  "has weight 0": (scene) => scene.cluster.setMember(EAST, { weight: 0 }),
};

for (const [name, change] of Object.entries(TAKEOVERS))
  test(`a new peer that a policy hides from the daemon takes over if this cluster ${name}`, async () => {
    await using scene = await joinWest(HIDDEN);
    await assertReached(scene, ONLY_EAST, DETECTION_SECONDS);
    change(scene);
    await assertReached(scene, ONLY_WEST, 2);
    const problem = scene.problems.find(({ code }) => code === "LastResort");
    assert.deepEqual(problem?.clusters, [WEST]);
  });

test("pause gives a new peer that a policy hides its traffic", async () => {
  await using scene = await joinWest(HIDDEN);
  await assertReached(scene, ONLY_EAST, DETECTION_SECONDS);
  scene.cluster.setMember(EAST, { pause: {} });
  await assertReached(scene, BOTH, 2);
});

test("a service with a policy keeps using a new peer that a policy hides", async () => {
  await using scene = await joinWest(HIDDEN);
  const metadata = { namespace: "shop", name: "cart" };
  scene.cluster.api.put(POLICIES, {
    metadata,
    spec: { targetRef: { name: "cart" }, tiers: [{ type: "Clusters", clusters: [EAST, WEST] }] },
  });
  await assertReached(scene, BOTH, 1);
});

test("traffic leaves a dead peer for a new one, if a policy hides both from the daemon", async () => {
  await using scene = await joinWest(HIDDEN);
  const north = scene.join(NORTH, peerIn("10.3", HIDDEN));
  scene.cluster.annotate("legacy", {
    "causeway.dev/attach": "cart",
    "causeway.dev/attach-clusters": "west,north",
  });
  scene.attachedService = "legacy";
  await assertReached(scene, [NORTH, NORTH, WEST, WEST], DETECTION_SECONDS);
  north.verdict = "unreachable";
  await assertReached(scene, ONLY_WEST, 1);
});
