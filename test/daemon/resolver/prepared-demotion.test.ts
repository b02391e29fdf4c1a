import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { MemberView, PeerState } from "../../../src/model/member.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { CART, EAST, NORTH, WEST, wishes } from "../../resolve/builders.ts";
import { Fixture, memberOf } from "./resolver-fixture.ts";

describe("Resolver during a suspicion timeout", () => {
  async function setWest(
    fixture: Fixture,
    state: PeerState,
    more: readonly MemberView[] = [],
  ): Promise<void> {
    await fixture.clock.advance(500);
    const others = [...[EAST, NORTH].map((cluster) => memberOf(cluster, "connected", 0)), ...more];
    fixture.resolver.membersChanged([...others, memberOf(WEST, state, fixture.clock.wall())], false);
    await fixture.resolver.settled();
  }

  async function start(state: PeerState): Promise<Fixture> {
    const fixture = new Fixture();
    fixture.policies = wishes({ rules: {} }).policies;
    await setWest(fixture, "connected");
    await fixture.exportCart(NORTH, WEST);
    await setWest(fixture, state);
    return fixture;
  }

  test("prepares the same demotion that it would compute afterwards", async ({ mock }) => {
    const [prepared, unprepared] = [await start("suspect"), await start("connected")];
    assert.deepEqual(prepared.westDemotions, unprepared.westDemotions);
    const reads = mock.method(prepared.states, "get");
    for (const fixture of [prepared, unprepared]) await setWest(fixture, "unreachable");
    assert.equal(reads.mock.callCount(), 0);
    assert.deepEqual(prepared.cart, unprepared.cart);
  });

  for (const onIsolation of ["preferLocal", "freeze"] as const)
    test(`prepares the loss of the only peer, unless it freezes: ${onIsolation}`, async ({ mock }) => {
      const [prepared, unprepared] = [new Fixture(), new Fixture()];
      for (const fixture of [prepared, unprepared]) {
        fixture.policies = wishes({ rules: { onIsolation } }).policies;
        await fixture.members("connected", 0);
        await fixture.exportCart(EAST, WEST);
      }
      await prepared.members("suspect", prepared.clock.wall());
      const reads = mock.method(prepared.states, "get");
      for (const fixture of [prepared, unprepared])
        await fixture.members("unreachable", fixture.clock.wall(), true);
      assert.equal(reads.mock.callCount() > 0, onIsolation === "freeze");
      assert.deepEqual(prepared.cart, unprepared.cart);
    });

  test("freezes a service when the last peer is lost, although that peer does not export it", async () => {
    const fixture = new Fixture();
    fixture.policies = wishes({ rules: { onIsolation: "freeze" } }).policies;
    await fixture.exportCart(EAST, WEST);
    const lostMs = fixture.clock.wall();
    const westWhileNorthIs = async (state: PeerState) => {
      const peers = [memberOf(WEST, "unreachable", lostMs), memberOf(NORTH, state, lostMs)];
      fixture.resolver.membersChanged([memberOf(EAST, "connected", 0), ...peers], false);
      await fixture.resolver.settled();
      return fixture.cart?.clusters.find(({ cluster }) => cluster === WEST)?.eligibility?.kind;
    };
    assert.equal(await westWhileNorthIs("connected"), "unreachable");
    assert.equal(await westWhileNorthIs("unreachable"), "frozen");
    assert.equal(await westWhileNorthIs("connected"), "frozen");
    await fixture.clock.advance(20_000);
    assert.equal(await westWhileNorthIs("connected"), "unreachable");
  });

  test("resolves each service of a failing cluster only once", async ({ mock }) => {
    const fixture = await start("connected");
    const reads = mock.method(fixture.states, "get");
    fixture.resolver.enqueue([CART]);
    await fixture.resolver.settled();
    const readsOfOneRun = reads.mock.callCount();
    for (const state of ["suspect", "unreachable"] as const) await setWest(fixture, state);
    await fixture.clock.advance(10_000);
    await fixture.resolver.settled();
    assert.equal(reads.mock.callCount(), 2 * readsOfOneRun);
  });

  test("shows a suspicion that lasts, and keeps the prepared demotion", async ({ mock }) => {
    const fixture = await start("suspect");
    await fixture.clock.advance(2_000);
    await fixture.resolver.settled();
    assert.equal(fixture.cart?.clusters.find(({ cluster }) => cluster === WEST)?.verdict, "suspect");
    const reads = mock.method(fixture.states, "get");
    await setWest(fixture, "unreachable");
    assert.equal(reads.mock.callCount(), 0);
  });

  test("keeps the demotion while clusters change that do not export the service", async ({ mock }) => {
    const [prepared, unprepared] = [await start("connected"), await start("connected")];
    const others = (rttMs: number) =>
      ["south", "far"].map((id) => ({ ...memberOf(parseClusterId(id), "connected", 0), rttMs }));
    await setWest(prepared, "suspect", others(200));
    await setWest(unprepared, "connected", others(200));
    const reads = mock.method(prepared.states, "get");
    for (const fixture of [prepared, unprepared]) await setWest(fixture, "unreachable", others(2));
    assert.equal(reads.mock.callCount(), 0);
    assert.deepEqual(prepared.cart, unprepared.cart);
  });

  test("discards the demotion if another exporter fails at the same time", async () => {
    const [prepared, unprepared] = [await start("suspect"), await start("connected")];
    for (const { resolver, clock } of [prepared, unprepared]) {
      const failed = [NORTH, WEST].map((cluster) => memberOf(cluster, "unreachable", clock.wall()));
      const alive = [EAST, parseClusterId("south")].map((cluster) => memberOf(cluster, "connected", 0));
      resolver.membersChanged([...alive, ...failed], false);
      await resolver.settled();
    }
    assert.deepEqual(prepared.cart, unprepared.cart);
  });

  test("prepares the same result for a cluster that has just recovered and answers probes", async () => {
    const times = { intervalMs: 5_000, timeoutMs: 1_000 };
    const counts = { sampleCount: 3, failures: 3, successes: 1, maxLeftOutRatio: 0.5 };
    const probe = { kind: "TCP", path: "/", service: "", ...times, ...counts } as const;
    const [prepared, unprepared] = [await start("unreachable"), await start("unreachable")];
    for (const fixture of [prepared, unprepared]) {
      fixture.policies = wishes({ rules: { probe } }).policies;
      fixture.probeResult = "responsive";
      await setWest(fixture, "connected");
      await setWest(fixture, fixture === prepared ? "suspect" : "connected");
      await setWest(fixture, "unreachable");
    }
    assert.deepEqual(prepared.cart, unprepared.cart);
  });

  test("discards the demotion if the cluster answers", async () => {
    const [prepared, unprepared] = [await start("suspect"), await start("connected")];
    for (const fixture of [prepared, unprepared]) await setWest(fixture, "connected");
    assert.deepEqual(prepared.cart, unprepared.cart);
  });

  test("discards the demotion of a service that changes", async () => {
    const fixture = await start("suspect");
    await fixture.exportCart(WEST);
    await setWest(fixture, "unreachable");
    assert.deepEqual(
      fixture.cart?.clusters.map(({ cluster }) => cluster),
      [WEST],
    );
  });
});
