import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { PeerState } from "../../../src/model/member.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import type { PathEvidence } from "../../../src/model/path.ts";
import { OUTSIDE_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { RECONNECT_MS } from "../../../src/resolve/selection/total-outage.ts";
import { TURN_BUDGET_MS } from "../../../src/runtime/event-loop.ts";
import { CART, EAST, makeEndpoint, makeState, NORTH, WEST, wishes } from "../../resolve/builders.ts";
import { EXPIRE_AFTER_MS, Fixture } from "./resolver-fixture.ts";

describe("Resolver with a zone for outside clients", () => {
  const HOLD_MS = 5_000;

  /** Both functions return which clients are sent to west afterwards. */
  function start(hasPolicy: boolean) {
    const fixture = new Fixture();
    const tiers = [{ kind: "clusters", clusters: [EAST, WEST] }] as const;
    const recoveryDelay = { initialMs: HOLD_MS, maxMs: HOLD_MS };
    if (hasPolicy) fixture.policies = wishes({ rules: { tiers, recoveryDelay } }).policies;
    const record = { annotations: [[OUTSIDE_ANNOTATION, "Pods"]] } as const;
    fixture.states.set(
      CART,
      [EAST, WEST].map((cluster, at) => makeState(cluster, record, [makeEndpoint(`10.${at + 1}.0.1`)])),
    );
    const clients = (): string => {
      const { addresses } = fixture.cart!.outside!.clusters.find(({ cluster }) => cluster === WEST)!;
      return [fixture.westDemotions.length === 0 && "pods", addresses.length > 0 && "outside"]
        .filter(Boolean)
        .join(" and ");
    };
    return {
      setWest: async (state: PeerState, evidence?: PathEvidence): Promise<string> => {
        fixture.pathEvidence = evidence;
        await fixture.members(state, fixture.clock.wall());
        return clients();
      },
      wait: async (ms: number): Promise<string> => {
        await fixture.clock.advance(ms);
        await fixture.resolver.settled();
        return clients();
      },
    };
  }

  test("a broken path from this cluster moves no outside clients, also after it is repaired", async () => {
    const { setWest } = start(true);
    assert.equal(await setWest("connected"), "pods and outside");
    for (const state of ["connected", "suspect", "relayed", "restarting", "connected"] as const)
      assert.equal(await setWest(state, "unresponsive"), "outside", state);
    assert.equal(await setWest("connected"), "outside");
  });

  test("a cluster that is shut down in order loses its outside clients for good", async () => {
    const { setWest } = start(false);
    assert.equal(await setWest("connected"), "pods and outside");
    for (const state of ["restarting", "suspect", "unreachable"] as const)
      assert.equal(await setWest(state, "unresponsive"), "", state);
  });

  test("outside clients return to a cluster after the hold, although the path stays broken", async () => {
    const { setWest, wait } = start(true);
    await setWest("connected", "unresponsive");
    assert.equal(await setWest("unreachable", "unresponsive"), "");
    assert.equal(await setWest("connected", "unresponsive"), "");
    assert.equal(await wait(HOLD_MS), "outside");
  });
});

describe("Resolver", () => {
  test("resolves a service only once if it is enqueued several times", async () => {
    const fixture = new Fixture();
    fixture.states.set(CART, [makeState(WEST)]);
    fixture.resolver.enqueue([CART]);
    fixture.resolver.enqueue([CART, CART]);
    await fixture.resolver.settled();
    assert.deepEqual(
      fixture.batches.map((batch) => [...batch.keys()]),
      [[CART]],
    );
  });

  test("does not report a service with an equal result", async () => {
    const fixture = new Fixture();
    await fixture.exportCart(WEST);
    await fixture.exportCart(WEST);
    fixture.resolver.enqueueAll();
    await fixture.resolver.settled();
    assert.equal(fixture.batches.length, 1);
  });

  test("limits how often a large service is resolved, and always resolves its last change", async () => {
    const fixture = new Fixture();
    const orders = parseServiceName("shop/orders");
    const changesOf = (service: ServiceName) => fixture.batches.filter((batch) => batch.has(service)).length;
    const others = Array.from({ length: 99 }, (_, host) => makeEndpoint(`10.2.0.${host + 1}`));
    for (let at = 1; at <= 100; at += 1) {
      fixture.states.set(CART, [makeState(WEST, {}, [makeEndpoint(`10.1.0.${at}`), ...others])]);
      fixture.resolver.enqueue([CART]);
      await fixture.resolver.settled();
      await fixture.clock.advance(20);
    }
    const inTwoSeconds = changesOf(CART);
    assert.ok(inTwoSeconds >= 12 && inTwoSeconds <= 17, `${inTwoSeconds} times`);
    fixture.states.set(orders, [makeState(WEST)]);
    fixture.resolver.enqueue([orders]);
    await fixture.resolver.settled();
    assert.equal(changesOf(orders), 1);
    await fixture.clock.advance(250);
    await fixture.resolver.settled();
    assert.equal(fixture.cart?.clusters[0]?.endpoints[0]?.endpoint.address, "10.1.0.100");
  });

  test("resolves a service that is enqueued right after it was reported", async () => {
    const fixture = new Fixture();
    fixture.onResolved = () => {
      fixture.clusterIps = ["10.96.0.8"];
      queueMicrotask(() => fixture.resolver.enqueue([CART]));
    };
    await fixture.exportCart(WEST);
    await fixture.resolver.settled();
    assert.deepEqual(fixture.cart?.ips, ["10.96.0.8"]);
  });

  test("resolves nothing after it is disposed of", async () => {
    const fixture = new Fixture();
    fixture.resolver[Symbol.dispose]();
    await fixture.exportCart(WEST);
    assert.deepEqual(fixture.batches, []);
  });

  test("reports undefined for a service that no cluster exports any more", async () => {
    const fixture = new Fixture();
    await fixture.exportCart(WEST);
    await fixture.exportCart();
    assert.deepEqual([...(fixture.batches.at(-1) ?? [])], [[CART, undefined]]);
    assert.equal(fixture.cart, undefined);
    assert.equal(fixture.resolver.table.size, 0);
  });

  test("stops a forecast when its signal fires", async () => {
    const fixture = new Fixture();
    await fixture.members("connected", 0);
    for (let at = 0; at < 2_000; at += 1) {
      const state = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
      fixture.states.set(parseServiceName(`shop/s-${at}`), [state]);
    }
    fixture.resolver.enqueueAll();
    await fixture.resolver.settled();
    const client = new AbortController();
    const losses = [{ kind: "cluster", name: WEST }] as const;
    assert.equal((await fixture.resolver.forecaster.forecast(losses, client.signal))?.nothing.length, 2_000);
    let visited = 0;
    const forecast = fixture.resolver.forecaster.forecast(losses, client.signal, () => {
      visited += 1;
      // Use up the first turn.
      if (visited === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * TURN_BUDGET_MS);
      return [];
    });
    client.abort();
    assert.equal(await forecast, undefined);
    assert.equal(visited, 1);
  });

  test("reads ClusterIPs and namespaces again when a service is enqueued", async () => {
    const fixture = new Fixture();
    fixture.clusterIps = [];
    await fixture.exportCart(WEST);
    assert.deepEqual(fixture.cart?.ips, []);
    fixture.clusterIps = ["10.96.0.9"];
    fixture.hasNamespace = false;
    fixture.resolver.enqueue([CART]);
    await fixture.resolver.settled();
    assert.deepEqual(fixture.cart?.ips, ["10.96.0.9"]);
    assert.equal(fixture.cart?.namespaceExists, false);
  });

  test("enqueueWithAddress enqueues services with that address or with refused endpoints", async () => {
    const fixture = new Fixture();
    const names = ["named", "refused", "other"].map((name) => parseServiceName(`shop/${name}`));
    const refused = { count: 1, example: "10.0.0.9" };
    const [named, without, other] = ["10.0.0.1", "10.0.0.2", "10.0.0.3"].map((address) =>
      makeState(WEST, {}, [makeEndpoint(address)]),
    );
    for (const [at, state] of [named!, { ...without!, refused }, other!].entries())
      fixture.states.set(names[at]!, [state]);
    fixture.resolver.enqueueAll();
    await fixture.resolver.settled();
    fixture.clusterIps = ["10.96.0.8"];
    fixture.batches.length = 0;
    fixture.resolver.enqueueWithAddress(new Set(["10.0.0.1"]));
    await fixture.resolver.settled();
    // On a busy machine, these services may be resolved in several batches.
    const again = fixture.batches.flatMap((batch) => [...batch.keys()]);
    assert.deepEqual(again.sort(), names.slice(0, 2));
  });

  test("resolves only the services of a cluster whose state changed", async () => {
    const fixture = new Fixture();
    await fixture.members("connected", 0);
    await fixture.exportCart(EAST, WEST);
    const other = parseServiceName("shop/other");
    fixture.states.set(other, [makeState(NORTH, { service: other })]);
    fixture.resolver.enqueue([other]);
    await fixture.resolver.settled();
    fixture.batches.length = 0;
    await fixture.members("unreachable", fixture.clock.wall());
    assert.deepEqual(
      fixture.batches.map((batch) => [...batch.keys()]),
      [[CART]],
    );
    assert.deepEqual(fixture.westDemotions, ["lastResort"]);
    await fixture.members("connected", fixture.clock.wall());
    assert.deepEqual(fixture.westDemotions, []);
  });

  test("uses a cluster as soon as it is connected after its first failure if there is no policy", async () => {
    const fixture = new Fixture();
    await fixture.members("connected", 0);
    await fixture.exportCart(EAST, WEST);
    for (const verdict of ["unreachable", "connected"] as const) {
      await fixture.clock.advance(1_000);
      await fixture.members(verdict, fixture.clock.wall());
      assert.deepEqual(fixture.westDemotions, verdict === "connected" ? [] : ["lastResort"]);
    }
    assert.equal(fixture.cart?.failover, undefined);
  });

  for (const { title, lost, isExported = true, eligibility } of [
    {
      title: "delays the return of a cluster whose endpoints failed",
      lost: [{ ready: false }],
      eligibility: "recovering",
    },
    { title: "does not delay a cluster that was scaled to zero", lost: [], eligibility: undefined },
    {
      title: "does not delay a cluster whose pods were replaced",
      lost: [{ ready: false, terminating: true }],
      eligibility: undefined,
    },
    {
      title: "does not delay a cluster that exports the service again",
      lost: [],
      isExported: false,
      eligibility: undefined,
    },
  ]) {
    test(`${title}, with a policy`, async () => {
      const fixture = new Fixture();
      fixture.policies = wishes({ rules: {} }).policies;
      await fixture.members("connected", 0);
      await fixture.exportCart(EAST, WEST);
      const left = lost.map((conditions) => makeEndpoint("10.2.0.1", conditions));
      const own = makeState(EAST, {}, [makeEndpoint("10.1.0.1")]);
      fixture.states.set(CART, isExported ? [own, makeState(WEST, {}, left)] : [own]);
      fixture.resolver.enqueue([CART]);
      await fixture.resolver.settled();
      await fixture.exportCart(EAST, WEST);
      assert.equal(
        fixture.cart?.clusters.find(({ cluster }) => cluster === WEST)?.eligibility?.kind,
        eligibility,
      );
    });
  }

  test("removes an unreachable cluster after expireAfterMs without any other event", async () => {
    const fixture = new Fixture();
    await fixture.members("connected", 0);
    await fixture.exportCart(EAST, WEST);
    await fixture.members("unreachable", fixture.clock.wall());
    await fixture.clock.advance(EXPIRE_AFTER_MS - 1);
    assert.deepEqual(fixture.westDemotions, ["lastResort"]);
    await fixture.clock.advance(2);
    await fixture.resolver.settled();
    assert.deepEqual(fixture.westDemotions, ["removed"]);
  });

  test("does not count the time of isolation towards expiry", async () => {
    const fixture = new Fixture();
    await fixture.members("connected", 0);
    await fixture.exportCart(EAST, WEST);
    const since = fixture.clock.wall();
    await fixture.members("unreachable", since, true);
    await fixture.clock.advance(10 * EXPIRE_AFTER_MS);
    await fixture.resolver.settled();
    assert.deepEqual(fixture.westDemotions, ["lastResort"]);
    await fixture.members("unreachable", since, false);
    await fixture.clock.advance(EXPIRE_AFTER_MS + 1);
    await fixture.resolver.settled();
    assert.deepEqual(fixture.westDemotions, ["removed"]);
  });

  test("leaves no timer when a cluster is connected again or the resolver is disposed of", async () => {
    const fixture = new Fixture();
    await fixture.members("unreachable", fixture.clock.wall());
    assert.equal(fixture.clock.sleeperCount, 1);
    await fixture.members("connected", fixture.clock.wall());
    await fixture.clock.advance(RECONNECT_MS);
    assert.equal(fixture.clock.sleeperCount, 0);
    await fixture.members("unreachable", fixture.clock.wall());
    fixture.resolver[Symbol.dispose]();
    assert.equal(fixture.clock.sleeperCount, 0);
  });

  test("lets the event loop run while it resolves many services", async () => {
    const fixture = new Fixture();
    const endpoints = Array.from({ length: 250 }, (_, at) =>
      makeEndpoint(`10.1.${at >> 7}.${(at % 128) + 1}`),
    );
    for (let at = 0; at < 400; at += 1) {
      const service = parseServiceName(`shop/s-${at}`);
      fixture.states.set(service, [makeState(WEST, { service }, endpoints)]);
    }
    fixture.resolver.enqueueAll();
    let turns = 0;
    let isDone = false;
    const count = () => {
      turns += 1;
      if (!isDone) setImmediate(count);
    };
    setImmediate(count);
    await fixture.resolver.settled();
    isDone = true;
    assert.equal(fixture.resolver.table.size, 400);
    assert(
      fixture.batches.length > 1 && turns >= fixture.batches.length - 1,
      `${fixture.batches.length} batches, ${turns} turns`,
    );
  });
});
