import assert from "node:assert/strict";
import { test } from "node:test";
import { pathProblems } from "../../src/problems/path-problems.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../src/resolve/report/explain/explain-text.ts";
import { timeText } from "../../src/runtime/format-time.ts";
import { expectCommand } from "../cli/common/expect-command.ts";
import { fakeCluster } from "../cli/common/fake-cluster.ts";
import { inWest, isDaemon, startWorld, type World } from "../health/world.ts";
import { facts, member } from "../http/facts.ts";
import { CART, WEST } from "../resolve/builders.ts";

/** West has no daemon, and its pods keep their traffic. */
async function withoutDaemon(): Promise<World> {
  const world = await startWorld();
  world.network.fail(isDaemon);
  world.setPeer(WEST, "unreachable");
  await world.run(20_000);
  return world;
}

function explainIn(world: World): string {
  const coverageOf = () => world.check.coverageOf(CART, WEST);
  return explanationText(explain(world.resolve(), { pathTo: () => world.west, coverageOf }));
}

test("status and explain name a short failure of the link that has moved the traffic from a cluster without a daemon", async () => {
  using world = await withoutDaemon();
  assert.doesNotMatch(explainIn(world), /stopped responding|last resort/);
  const times = [0, 1_000, 2_000].map((ms) => timeText(world.clock.wall() + ms));
  const repair = world.network.fail(inWest);
  await world.run(5_000);
  repair();
  await world.run(60_000);
  const failure = new RegExp(`pods of west stopped responding at (${times.join("|")}), and respond again`);
  assert.match(explainIn(world), failure);
  assert.match(explainIn(world), /endpoints: checked. They have not responded throughout/);

  const members = [member("west", { verdict: "unreachable", path: world.west })];
  const status = () => facts({ self: { ...facts().self, isolated: true }, members });
  await using _ = await fakeCluster({ leader: { status } });
  assert.doesNotMatch(await expectCommand("status", 1, failure), /keep their last endpoints/);

  world.setPeer(WEST, "connected");
  await world.run(1_000);
  assert.equal(world.west.interruption, undefined);
});

test("status and explain say that traffic stays in a cluster without a daemon, and until when", async () => {
  using world = await withoutDaemon();
  const [, until = ""] =
    /traffic stays there until (\S+) at the latest/.exec(explainIn(world)) ?? assert.fail();
  const status = () => facts({ members: [member("west", { verdict: "unreachable", path: world.west })] });
  await using _ = await fakeCluster({ leader: { status } });
  await world.run(Date.parse(until) - world.clock.wall() - 2_000);
  await expectCommand("status", 1, new RegExp(`Traffic stays with its pods that respond, until ${until}`));
  await world.run(10_000);
  assert.doesNotMatch(explainIn(world) + (await expectCommand("status", 1)), /traffic stays/i);
});

test("explain says why pods that respond lose their traffic after 15 minutes without their daemon", async () => {
  using world = await withoutDaemon();
  await world.run(900_000);
  assert.match(explainIn(world), /unreachable for over 15 minutes, so they are only a last resort/);
});

test("EndpointsSilent does not claim traffic for endpoints that have lost it with their cluster", async () => {
  using world = await startWorld();
  world.network.fail((each) => inWest(each) && !isDaemon(each));
  await world.run(30_000);
  world.setPeer(WEST, "unreachable");
  await world.run(20_000);
  assert.match(explainIn(world), /last resort/);
  const problems = pathProblems(member("west", { verdict: "unreachable", path: world.west }));
  const silent = problems.find(({ code }) => code === "EndpointsSilent");
  assert.match(silent?.message ?? "", /This alone moves no traffic. Clients that use them may be failing/);
});
