import assert from "node:assert/strict";
import { test } from "node:test";
import { LargePeer } from "./large-peer.ts";

test("HealthCheck finds a third of 1,000 nodes with 150,000 pods within 48 s, and within its budget", async () => {
  using peer = new LargePeer({ nodeCount: 1_000, podCount: 150_000, serviceCount: 1_000 });
  await peer.world.clock.advance(120_000);
  peer.loseZone();
  const seconds = await peer.untilZoneIsLeft();
  assert.ok(seconds <= 48, `${seconds} s`);
  assert.deepEqual(peer.countLeftNodes(), { inZone: 333, elsewhere: 0 });
  assert.ok(peer.world.peakPerSecond(0) <= 600, `${peer.world.peakPerSecond(0)} per second`);
});

/**
 * `released` is the baseline: the sum of the counts that `sampleHealthyPodsLeftOut` returned with version 0.12.0. Measure it again if you
 * change these sizes or the simulated network.
 */
const POLICY_SCENES = [
  { nodeCount: 300, podCount: 6_000, serviceCount: 2_000, percent: 80, released: 1_123 },
  { nodeCount: 300, podCount: 6_000, serviceCount: 1_000, percent: 90, released: 1_703 },
  { nodeCount: 1_000, podCount: 20_000, serviceCount: 2_000, percent: 90, released: 239 },
];

for (const { percent, released, ...layout } of POLICY_SCENES)
  test(`new NetworkPolicies in ${percent} % of the namespaces on ${layout.nodeCount} nodes take out about as few healthy pods as with 0.12.0`, async () => {
    using peer = new LargePeer({ ...layout, isRandom: true });
    await peer.world.clock.advance(60_000);
    peer.addPolicies(percent / 100);
    const counts = await peer.sampleHealthyPodsLeftOut(60);
    assert.ok(counts.reduce((sum, count) => sum + count) <= 1.2 * released, counts.join(" "));
  });
