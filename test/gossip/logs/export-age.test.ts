import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import { CART, makeState, resolve } from "../../resolve/builders.ts";
import { Origin } from "../origin.ts";
import { EAST, NORTH, rememberedMember, TestCore, type TestPeer, WEST } from "../test-core.ts";

const HOUR_MS = 3_600_000;

/** Keeps a peer connected, although it sends no head. */
function sendOnlyHeartbeats(core: TestCore, peer: TestPeer, seconds: number): void {
  for (let second = 1; second <= seconds; second += 1) {
    peer.sendHeartbeat(BigInt(second));
    core.advance(1_000);
  }
  assert.equal(core.member(peer.cluster).verdict, "connected");
}

/** Returns east, which accepted an empty log of west an hour after the epoch. */
function withMember(): { east: TestCore; west: TestPeer; log: Origin } {
  const east = new TestCore();
  east.advance(HOUR_MS);
  const log = new Origin(WEST).flush();
  const west = east.accept(WEST).greet();
  west.send(log.snapshot());
  return { east, west, log };
}

test("a member that stays connected without sending heads cannot backdate an export", () => {
  const { east, west, log } = withMember();
  east.store.publish(makeState(EAST, { exportedAtMs: east.nowMs }), east.nowMs);
  sendOnlyHeartbeats(east, west, 100);
  log.store.publish(makeState(WEST, { type: "Headless", exportedAtMs: HOUR_MS - 30_000 }));
  west.send(log.flush().snapshot());
  assert.equal(east.store.statesOf(CART).length, 2);
  assert.equal(resolve(east.store.statesOf(CART)).type, "ClusterSetIP");
});

test("a member cannot backdate an export by withholding its first log after a restart", () => {
  const east = new TestCore({ restoredMembers: [rememberedMember({ lastHeardMs: 0 })] });
  const west = east.accept(WEST).greet();
  sendOnlyHeartbeats(east, west, 310);
  west.send(new Origin(WEST).export({ [CART]: 1 }).snapshot());
  assert.equal(east.store.stateOf(WEST, CART)?.countsFromMs, east.nowMs);
});

test("an export from the time of a partition keeps its date, even if its log arrives slowly", () => {
  const { east, west, log } = withMember();
  sendOnlyHeartbeats(east, west, 15);
  west.fail();
  east.advance(HOUR_MS);
  log.store.publish(makeState(WEST, { exportedAtMs: east.nowMs - HOUR_MS / 2 }));
  const again = east.accept(WEST).greet();
  sendOnlyHeartbeats(east, again, 25);
  again.send(log.flush().snapshot());
  assert.deepEqual(
    east.store.statesOf(CART).map(({ countsFromMs }) => countsFromMs),
    [undefined],
  );
});

test("two clustersets that merge keep their ports, and both report that the other may differ", () => {
  const exportOf = (cluster: ClusterId) =>
    makeState(cluster, {
      exportedAtMs: cluster === EAST ? 1_000 : 2_000,
      ports: [{ name: "sql", protocol: "TCP", port: cluster === EAST ? 5432 : 3306 }],
    });
  for (const [self, other] of [
    [EAST, NORTH],
    [NORTH, EAST],
  ] as const) {
    const core = new TestCore({ self });
    core.store.publish(exportOf(self), 2_000);
    core.accept(WEST).greet().send(new Origin(WEST).flush().snapshot());
    core.advance(70_000);
    const log = new Origin(other);
    log.store.publish(exportOf(other));
    core.accept(other).greet({ isNewMember: true }).send(log.flush().snapshot());
    const { ports, conflicts } = resolve(core.store.statesOf(CART), { self });
    assert.deepEqual(ports, exportOf(self).record.ports);
    assert.match(conflicts[0]!.message, new RegExp(`"${other}" dates its export .* clusters may disagree`));
  }
});
