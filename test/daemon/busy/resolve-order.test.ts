import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOf, type ServiceName } from "../../../src/model/names.ts";
import { NORTH, WEST } from "../../resolve/builders.ts";
import { BusyCluster, preferring, servicesNamed } from "./busy-cluster.ts";
import { slowDownResolver } from "./slow-resolver.ts";

// The number of services and the rate of changes are the same as in `npm run bench -- churn --failover`.
const MOVING = servicesNamed("moving-", 40);
const CHURNING = servicesNamed("churning-", 300);
const CHANGES_PER_SECOND = 250;
/** The time to resolve one service. It limits the resolver to 200 services per second, which is less than `CHANGES_PER_SECOND`. */
const RESOLVE_MS = 5;
const STANDBY = servicesNamed("standby-", 60);
/**
 * Maximum number of unrelated writes that may start before the last write of the failover. It is not zero, because the work queue also
 * serves lower priorities, and some writes start before the daemon has processed the failure.
 */
const FEW_WRITES = 10;

async function churn(cluster: BusyCluster, forMs: number): Promise<void> {
  const perStep = CHANGES_PER_SECOND / 10;
  for (let step = 0; step < forMs / 100; step += 1) {
    const first = (step * perStep) % CHURNING.length;
    cluster.setPods(NORTH, CHURNING.slice(first, first + perStep));
    cluster.sendExports([NORTH]);
    await cluster.clock.advance(100);
  }
}

test("a failover does not wait behind ordinary changes that the resolver cannot keep up with", async () => {
  await using cluster = new BusyCluster();
  cluster.setPods(NORTH, CHURNING);
  for (const id of [NORTH, WEST]) cluster.setPods(id, MOVING, 2);
  cluster.setPolicy("west-first", preferring(WEST));
  const daemon = await cluster.start();
  await cluster.settle();
  using _slow = slowDownResolver(daemon, cluster.clock, RESOLVE_MS);
  await churn(cluster, 1_200);
  cluster.writes.length = 0;
  cluster.loseWest();
  await churn(cluster, 800);
  assert.ok(cluster.countWritesAheadOf(MOVING) <= FEW_WRITES, `${cluster.countWritesAheadOf(MOVING)} writes`);
});

interface Failure {
  prepare(cluster: BusyCluster): void;
  /** Starts the failure. Every implementation must also call `cluster.loseWest()`. */
  begin(cluster: BusyCluster): Promise<void>;
}

const FAILURES: Readonly<Record<string, Failure>> = {
  "the services that use that cluster": {
    prepare(cluster) {
      cluster.setPods(WEST, MOVING, 2);
      for (const name of MOVING.map(nameOf))
        cluster.setPolicy(name, { ...preferring(WEST), targetRef: { name } });
    },
    begin: async (cluster) => cluster.loseWest(),
  },
  "a node that has just died in another cluster": {
    prepare() {},
    async begin(cluster) {
      cluster.change(NORTH, MOVING, (state) => ({
        ...state,
        endpoints: state.endpoints.with(0, { ...state.endpoints[0]!, isNodeDown: true }),
      }));
      await cluster.clock.advance(0);
      cluster.loseWest();
    },
  },
};

/**
 * Returns the time from the failure until the daemon starts its last write to an EndpointSlice of the {@link MOVING} services.
 * @param standbys additional services, for which west is only a standby and gets no traffic
 */
async function measureFailoverMs(failure: Failure, standbys: readonly ServiceName[]): Promise<number> {
  await using cluster = new BusyCluster();
  for (const id of [NORTH, WEST]) cluster.setPods(id, standbys);
  cluster.setPods(NORTH, MOVING, 2);
  cluster.setPolicy("north-first", preferring(NORTH));
  failure.prepare(cluster);
  const daemon = await cluster.start();
  await cluster.settle();
  using _slow = slowDownResolver(daemon, cluster.clock, RESOLVE_MS);
  const failedMs = cluster.clock.now();
  await failure.begin(cluster);
  await cluster.clock.advance(1_000);
  const writes = cluster.writes.filter(({ sliceOf }) => sliceOf?.startsWith("moving-"));
  assert.equal(new Set(writes.map(({ sliceOf }) => sliceOf)).size, MOVING.length);
  return writes.at(-1)!.atMs - failedMs;
}

for (const [what, failure] of Object.entries(FAILURES))
  test(`a lost standby does not delay the failover of ${what}`, async () => {
    const aloneMs = await measureFailoverMs(failure, []);
    const withStandbysMs = await measureFailoverMs(failure, STANDBY);
    assert.ok(withStandbysMs <= 1.1 * aloneMs, `${withStandbysMs} ms instead of ${aloneMs} ms`);
  });
