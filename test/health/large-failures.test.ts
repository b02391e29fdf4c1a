import assert from "node:assert/strict";
import { test } from "node:test";
import { LargePeer } from "./large-peer.ts";

for (const [hasZones, maxSeconds] of [
  [true, 5],
  [false, 48],
] as const)
  test(`HealthCheck finds a third of 1,000 nodes ${hasZones ? "with" : "without"} zone labels within ${maxSeconds} s, and within its budget`, async () => {
    using peer = new LargePeer({ nodeCount: 1_000, podCount: 150_000, serviceCount: 1_000, hasZones });
    await peer.world.clock.advance(120_000);
    peer.loseZone();
    const seconds = await peer.untilZoneIsLeft();
    assert.ok(seconds <= maxSeconds, `${seconds} s`);
    assert.deepEqual(peer.countLeftNodes(), { inZone: 333, elsewhere: 0 });
    assert.ok(peer.world.peakPerSecond(0) <= 600, `${peer.world.peakPerSecond(0)} per second`);
  });

for (const { percent, ...layout } of [
  { nodeCount: 300, podCount: 6_000, serviceCount: 2_000, percent: 80, isRandom: true },
  { nodeCount: 300, podCount: 6_000, serviceCount: 1_000, percent: 90, isRandom: true },
  { nodeCount: 1_000, podCount: 20_000, serviceCount: 2_000, percent: 90, isRandom: true },
  { nodeCount: 20, podCount: 60, serviceCount: 30, percent: 80 },
])
  test(`new NetworkPolicies in ${percent} % of the namespaces on ${layout.nodeCount} nodes take out no pod`, async () => {
    using peer = new LargePeer(layout);
    await peer.world.clock.advance(60_000);
    peer.addPolicies(percent / 100);
    const counts = await peer.sampleHealthyPodsLeftOut(60);
    assert.equal(Math.max(...counts), 0, counts.join(" "));
  });
