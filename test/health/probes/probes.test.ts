import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { HealthCheckOptions } from "../../../src/health/health-check.ts";
import type { ProbeRules } from "../../../src/model/failover.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { CART, EAST, WEST, wishes } from "../../resolve/builders.ts";
import { PROBE } from "../../sim/failover/settings.ts";
import { addressesOf, among, CART_PODS, inWest, onNode, pod, podsOn, World } from "../world.ts";

const OFF = { whyOff: "The check is off" };
const HUNG = CART_PODS.slice(0, 1);
/** With the default rules and six pods: two rounds until a pod has its turn, and three timeouts. */
const POD_MS = 14_000;
/** The same for three whole rounds. */
const SERVICE_MS = 17_000;

function exportProbed(
  world: World,
  name: string,
  pods: readonly Endpoint[],
  rules: Partial<ProbeRules> = {},
) {
  const failover = wishes({ rules: { probe: { ...PROBE, ...rules } } });
  const service = parseServiceName(name);
  const policy = { ...failover.policies[0]!, target: { kind: "import", service } as const };
  world.export(name, pods, { setting: { failover: { ...failover, policies: [policy] } } });
}

async function start(options: Partial<HealthCheckOptions> = {}, rules: Partial<ProbeRules> = {}) {
  const world = new World(options);
  exportProbed(world, "shop/cart", CART_PODS, rules);
  await world.run(15_100);
  return world;
}

async function timeUntil(world: World, isReached: () => boolean): Promise<number> {
  const startMs = world.clock.now();
  while (!isReached()) {
    assert.ok(world.clock.now() - startMs < 600_000, "it never happens");
    await world.run(200);
  }
  return world.clock.now() - startMs;
}

const SETTINGS: Readonly<Record<string, Partial<HealthCheckOptions>>> = {
  "the default settings": {},
  "checks.path off": OFF,
  "conservative failure detection": { movesTraffic: false },
  "a system that completes every handshake": { whyNoEndpoints: "gVisor" },
};

for (const [name, options] of Object.entries(SETTINGS))
  describe(`probes with ${name}`, () => {
    test("leave out a pod that hangs, also across a restart, until it responds again", async () => {
      using world = await start(options);
      world.network.hangs = among(HUNG);
      await world.run(POD_MS);
      const isLeft = () => assert.deepEqual(world.avoided(), addressesOf(HUNG));
      isLeft();
      assert.deepEqual(world.west.findings, [
        { cause: "probeFailed", service: CART, address: "10.2.1.1:8080" },
      ]);
      assert.equal(world.check.coverageOf(CART, WEST).isChecked, true);
      world.restart();
      isLeft();
      await world.run(20_000, isLeft);
      world.network.hangs = () => false;
      await world.run(16_000);
      assert.deepEqual(world.avoided(), []);
    });

    test("leave a cluster whose pods all hang, also across a restart, and blame no single pod", async () => {
      using world = await start(options);
      world.network.hangs = inWest;
      await world.run(SERVICE_MS);
      const isLeft = () => assert.equal(world.check.healthOf(CART, WEST).probeResult, "unresponsive");
      world.restart();
      isLeft();
      await world.run(20_000, isLeft);
      world.network.hangs = () => false;
      await world.run(5_400);
      assert.deepEqual(world.avoided(), []);
    });

    test("a replica follows the leader's results, and keeps them when it becomes the leader", async () => {
      using leader = await start(options);
      using replica = await start(options);
      leader.network.hangs = among(HUNG);
      await leader.run(POD_MS);
      replica.isFollowing = true;
      replica.stored.set(WEST, leader.stored.get(WEST)!);
      await replica.run(200);
      assert.deepEqual(replica.avoided(), addressesOf(HUNG));
      replica.network.hangs = among(HUNG);
      replica.isFollowing = false;
      await replica.run(20_000, () => assert.deepEqual(replica.avoided(), addressesOf(HUNG)));
    });
  });

test("with checks.path off, no handshake is sent, and nothing is stored without a probe", async () => {
  using world = new World(OFF);
  world.export("shop/cart", CART_PODS);
  await world.run(20_000);
  assert.deepEqual([world.network.attempts, world.network.probes, world.check.toStore(WEST)], [[], [], null]);
  assert.deepEqual(world.west, { state: "notChecked", message: OFF.whyOff, tried: [] });
});

test("probes reach a cluster that runs 0.1.0, and no endpoint of this cluster", async () => {
  using world = await start();
  world.setPeer(WEST, "connected", { checkAddresses: undefined! });
  const setting = { failover: wishes({ rules: { probe: PROBE } }) };
  world.export("shop/cart", [pod("10.1.1.1")], { cluster: EAST, setting });
  world.network.hangs = among(HUNG);
  await world.run(POD_MS);
  assert.deepEqual(world.avoided(), addressesOf(HUNG));
  assert.ok(world.network.probes.every(inWest));
});

test("each round probes a sample from different zones, and one endpoint that has just responded", async () => {
  using world = new World(OFF);
  const pods = podsOn([1, 2, 3], 10).map((each) => ({ ...each, zone: each.node! }));
  exportProbed(world, "shop/cart", pods);
  await world.run(50_200);
  const rounds = [...Map.groupBy(world.network.probes, ({ atMs }) => atMs).values()];
  assert.deepEqual(world.check.probeRounds, { answered: 10, silent: 0 });
  assert.ok(rounds.every(({ length }) => length === 3 || length === 4));
  for (const round of rounds) for (const node of [1, 2, 3]) assert.ok(round.some(onNode(node)));
  assert.equal(new Set(world.network.probes.map(({ host }) => host)).size, pods.length);
});

test("a dead cluster causes no more probes than a healthy one", async () => {
  using world = new World(OFF);
  exportProbed(world, "shop/cart", podsOn([1, 2, 3], 10));
  await world.run(20_000);
  world.network.fail(inWest);
  world.network.probes.length = 0;
  await world.run(50_000);
  assert.ok(world.network.probes.length <= 10 * 4, String(world.network.probes.length));
});

test("probes find exactly the pods that hang, however many they are", async () => {
  const pods = podsOn([1, 2, 3, 4], 15);
  for (const count of [1, 17, 40, 57]) {
    using world = new World(OFF);
    exportProbed(world, "shop/cart", pods);
    await world.run(15_000);
    world.network.hangs = among(pods.slice(0, count));
    await world.run(400_000);
    assert.deepEqual(world.avoided(), addressesOf(pods.slice(0, count)));
    world.network.hangs = () => false;
    await world.run(120_000);
    assert.deepEqual(world.avoided(), []);
  }
});

test("probe.failures and probe.successes set the number of rounds", async () => {
  using world = await start(OFF, { failures: 5, successes: 3 });
  world.network.fail(inWest, "refused");
  const before = world.check.probeRounds.silent;
  await timeUntil(world, () => world.avoided().length > 0);
  const { answered, silent } = world.check.probeRounds;
  assert.equal(silent - before, 5);
  world.network.faults.clear();
  await timeUntil(world, () => world.avoided().length === 0);
  assert.equal(world.check.probeRounds.answered - answered, 3);
});

test("the hold of a pod grows with each failure, and status no longer lists the pod as failed", async () => {
  using world = await start();
  const awayMs: number[] = [];
  for (const _ of [1, 2, 3]) {
    world.network.hangs = among(HUNG);
    await timeUntil(world, () => world.avoided().length > 0);
    world.network.hangs = () => false;
    await timeUntil(world, () => world.west.findings?.[0]?.isRecovering === true);
    awayMs.push(await timeUntil(world, () => world.avoided().length === 0));
  }
  for (const [at, holdMs] of [5_000, 10_000, 20_000].entries())
    assert.ok(awayMs[at]! >= holdMs - 200 && awayMs[at]! <= holdMs + 5_200, awayMs.join());
});

test("a probe names the port of endpoints that share an address", async () => {
  using world = new World(OFF);
  const endpoints = [8080, 9090].map((port) =>
    pod("10.2.1.1", { ports: [{ name: "http", protocol: "TCP", port }] }),
  );
  exportProbed(world, "shop/cart", endpoints);
  world.network.hangs = ({ port }) => port === 8080;
  await world.run(POD_MS);
  assert.deepEqual(
    world.check.findingsOf(WEST).ofProbes.list.map(({ address }) => address),
    ["10.2.1.1:8080"],
  );
});

test("after a miss, all services are probed on that node, without waiting for their turns", async () => {
  using world = new World(OFF);
  const pods = podsOn([1, 2, 3, 4, 5, 6, 7, 8], 8);
  const names = Array.from({ length: 20 }, (_, at) => `shop/s-${at}`);
  for (const name of names) exportProbed(world, name, pods);
  await world.run(10_000);
  world.network.fail(onNode(3));
  await world.run(7_000);
  for (const name of names) assert.equal(world.avoided(name).length, 8, name);
});

test("a restart of a program within two timeouts moves nothing", async () => {
  using world = await start(OFF);
  const repair = world.network.fail(among(HUNG), "refused");
  world.network.probes.length = 0;
  await timeUntil(world, () => world.network.probes.some(among(HUNG)));
  const staysInUse = () => assert.deepEqual(world.avoided(), []);
  await world.run(1_600, staysInUse);
  repair();
  await world.run(10_000, staysInUse);
});

test("the findings end with their endpoint, and the probes with their policy", async () => {
  using world = await start();
  world.network.hangs = among(CART_PODS.slice(0, 2));
  await world.run(POD_MS);
  exportProbed(world, "shop/cart", CART_PODS.slice(1));
  await world.run(200);
  assert.deepEqual(
    world.stored.get(WEST)?.findings?.map(({ address }) => address),
    ["10.2.1.2:8080"],
  );
  world.export("shop/cart", CART_PODS);
  await world.run(200);
  world.network.probes.length = 0;
  await world.run(20_000);
  assert.deepEqual([world.stored.get(WEST)?.findings, world.network.probes], [[], []]);
});

test("probes that cannot be sent are no results", async () => {
  using world = new World(OFF);
  exportProbed(world, "shop/cart", CART_PODS);
  world.network.fail(inWest, "unknown");
  await world.run(60_000);
  assert.deepEqual([world.avoided(), world.check.probeRounds], [[], { answered: 0, silent: 0 }]);
  assert.equal(world.check.coverageOf(CART, WEST).isChecked, false);
});

test("probes that time out while the process is paused are no results", async () => {
  let pausedMs = 0;
  using world: World = new World({
    ...OFF,
    probe: async () => {
      pausedMs += 2_000;
      return false;
    },
  });
  const now = world.clock.now.bind(world.clock);
  world.clock.now = () => now() + pausedMs;
  exportProbed(world, "shop/cart", CART_PODS);
  await world.run(30_000);
  assert.ok(pausedMs > 0);
  assert.deepEqual(world.avoided(), []);
});

test("short stalls of the process do not hide a failure", async () => {
  using world = await start(OFF, { intervalMs: 10_000, timeoutMs: 10_000 });
  let stalledMs = 0;
  const now = world.clock.now.bind(world.clock);
  world.clock.now = () => now() + stalledMs;
  world.network.fail(inWest);
  for (let at = 0; at < 6; at += 1) {
    await world.run(8_000);
    stalledMs += 800;
  }
  assert.equal(world.check.healthOf(CART, WEST).probeResult, "unresponsive");
});

test("the rounds of many services stay spread over the interval after a restart and a suspicion", async () => {
  using world = new World(OFF);
  for (let at = 0; at < 50; at += 1) exportProbed(world, `shop/s-${at}`, CART_PODS);
  for (const state of ["unknown", "connected", "suspect", "connected"] as const) {
    world.setPeer(WEST, state);
    await world.run(1_000);
  }
  world.network.probes.length = 0;
  await world.run(30_000);
  const ticks = Map.groupBy(world.network.probes, ({ atMs }) => atMs).values();
  assert.ok(Math.max(...ticks.map(({ length }) => length)) <= 10 * 4);
});

test("a tenant with many slow probes delays no probe of another one, and the open probes are limited", async () => {
  using world = new World(OFF);
  const greedy = podsOn([9], 10);
  world.network.hangs = among(greedy);
  const rules = { timeoutMs: 60_000, intervalMs: 1_000, sampleCount: 10 };
  for (let at = 0; at < 5_100; at += 1) exportProbed(world, `greedy/s-${at}`, greedy, rules);
  await world.run(5_000);
  exportProbed(world, "shop/cart", CART_PODS);
  await world.run(10_000);
  world.network.hangs = among([...greedy, ...HUNG]);
  await world.run(POD_MS);
  assert.deepEqual(world.avoided(), addressesOf(HUNG));
  const open = world.network.probes.filter(among(greedy)).length;
  assert.ok(open >= 1_000 && open <= 1_280, String(open));
});

describe("probes of a cluster that gossip has lost", () => {
  test("keep the traffic of each service only after a new success of that service", async () => {
    using world = await start(OFF);
    exportProbed(world, "bank/db", podsOn([3], 2));
    await world.run(10_000);
    world.network.fail(among(CART_PODS));
    world.setPeer(WEST, "suspect");
    const results = () =>
      [CART, parseServiceName("bank/db")].map((each) => world.check.healthOf(each, WEST).probeResult);
    assert.deepEqual(results(), [undefined, undefined]);
    await world.run(1);
    assert.deepEqual(results(), [undefined, "responsive"]);
    world.setPeer(WEST, "unreachable");
    await world.run(1_000_000, () => assert.equal(results()[1], "responsive"));
  });

  test("do not count the extra round of each suspicion towards probe.failures", async () => {
    using world = await start(OFF, { intervalMs: 60_000 });
    world.network.fail(inWest);
    for (const _ of [1, 2, 3])
      for (const state of ["suspect", "connected"] as const) {
        world.setPeer(WEST, state);
        await world.run(1_200, () => assert.deepEqual(world.avoided(), []));
      }
  });

  test("have the service resolved again when they end", async () => {
    const changed: ServiceName[] = [];
    using world = await start({ ...OFF, onServicesChanged: (services) => changed.push(...services) });
    changed.length = 0; // The start reports every service once.
    world.setPeer(WEST, "unreachable");
    await world.run(200);
    exportProbed(world, "shop/cart", CART_PODS, { port: "missing" });
    await world.run(200);
    assert.deepEqual([changed, world.check.healthOf(CART, WEST).probeResult], [[CART, CART], undefined]);
  });

  test("have the service resolved again when the path breaks", async () => {
    const changed: ServiceName[] = [];
    using world = new World({ onServicesChanged: (services) => changed.push(...services) });
    // Only the handshakes with another service show the broken path.
    world.export("bank/db", podsOn([3], 2));
    const failover = wishes({ rules: { probe: { ...PROBE, intervalMs: 60_000 } } });
    world.export("shop/cart", CART_PODS, { record: { forbidsHandshakes: true }, setting: { failover } });
    await world.run(15_100);
    world.setPeer(WEST, "unreachable");
    await world.run(5_000);
    world.network.fail(inWest);
    await timeUntil(world, () => {
      const hasEnded = world.check.healthOf(CART, WEST).probeResult === undefined;
      if (!hasEnded) changed.length = 0;
      return hasEnded;
    });
    assert.ok(changed.includes(CART));
  });

  test("do not delay the conclusion from handshakes", async () => {
    using world = await start({}, { intervalMs: 60_000 });
    world.setPeer(WEST, "unreachable");
    await world.run(5_000);
    assert.equal(world.check.healthOf(CART, WEST).probeResult, "responsive");
    world.network.fail(inWest);
    await world.run(3_000);
    assert.deepEqual(
      [world.check.healthOf(CART, WEST).probeResult, world.avoided()],
      [undefined, addressesOf(CART_PODS)],
    );
  });

  test("stop keeping its traffic after the time of probe.failures rounds, even without a result", async () => {
    using world = await start(OFF);
    world.setPeer(WEST, "unreachable");
    await world.run(200);
    world.network.fail(inWest, "unknown");
    const keptMs = await timeUntil(world, () => world.check.healthOf(CART, WEST).probeResult === undefined);
    assert.ok(keptMs >= 15_000 && keptMs <= 17_000, String(keptMs));
  });

  test("keep its traffic across a pause of this process", async () => {
    using world = await start(OFF);
    world.setPeer(WEST, "unreachable");
    await world.run(1_000);
    const now = world.clock.now.bind(world.clock);
    world.clock.now = () => now() + 60_000;
    world.network.rttMs = 500;
    await world.run(20_000, () => assert.equal(world.check.healthOf(CART, WEST).probeResult, "responsive"));
  });
});
