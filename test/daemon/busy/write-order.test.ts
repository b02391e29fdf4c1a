import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOf, type ServiceName } from "../../../src/model/names.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { CRDS, MEMBERS, SLICES } from "../../kubernetes/world.ts";
import { NORTH, WEST } from "../../resolve/builders.ts";
import type { SimulatedDaemon } from "../../sim/failover/daemon.ts";
import { SERVICE_ENTRIES } from "../../sim/failover/judge/clients.ts";
import { BusyCluster, preferring, servicesNamed } from "./busy-cluster.ts";

const CHURNING = servicesNamed("churning-", 200);
const MOVING = servicesNamed("moving-", 20);
/** One run in 17 has a lower priority, and some writes begin before the daemon has resolved the change. */
const FEW_WRITES = 10;

function withEndpoints(change: (endpoint: ServiceExportState["endpoints"][number], at: number) => object) {
  return (state: ServiceExportState): ServiceExportState => ({
    ...state,
    endpoints: state.endpoints.map((each, at) => ({ ...each, ...change(each, at) })),
  });
}

/** Clients use all services, and north replaces its pods faster than the daemon can write. */
async function startChurn(cluster: BusyCluster): Promise<void> {
  cluster.setPods(NORTH, CHURNING);
  for (const id of [NORTH, WEST]) cluster.setPods(id, MOVING, 3, { claim: { term: 0 } });
  for (const service of CHURNING) cluster.queried.add(service);
  await cluster.start();
  await cluster.settle();
  await cluster.churn(CHURNING, 600);
  cluster.writes.length = 0;
}

const FAILOVERS: Readonly<Record<string, (cluster: BusyCluster) => void>> = {
  "a lost cluster": (cluster) => cluster.loseWest(),
  "a drain": ({ api }) => api.put(MEMBERS, { metadata: { name: WEST }, spec: { drain: {} } }),
  "a new policy": (cluster) => cluster.setPolicy("north-first", preferring(NORTH)),
  "a promotion": (cluster) =>
    cluster.change(NORTH, MOVING, (state) => ({
      ...state,
      record: { ...state.record, claim: { term: 1 }, followed: { term: 1, cluster: NORTH } },
    })),
  "a deleted export": (cluster) => cluster.change(WEST, MOVING, () => undefined),
  "a cluster without ready pods": (cluster) =>
    cluster.change(
      WEST,
      MOVING,
      withEndpoints(() => ({ ready: false, serving: false })),
    ),
  "a dead node": (cluster) =>
    cluster.change(
      WEST,
      MOVING,
      withEndpoints((_, at) => (at === 0 ? { isNodeDown: true } : {})),
    ),
};

for (const [cause, fail] of Object.entries(FAILOVERS))
  test(`the failover after ${cause} is written before the pods that are being replaced`, async () => {
    await using cluster = new BusyCluster();
    await startChurn(cluster);
    fail(cluster);
    await cluster.churn(CHURNING, 1_500);
    assert.ok(
      cluster.countWritesAheadOf(MOVING) <= FEW_WRITES,
      `${cluster.countWritesAheadOf(MOVING)} writes`,
    );
  });

test("the drain of a cluster that has a dead node is written before the pods that are being replaced", async () => {
  await using cluster = new BusyCluster();
  await startChurn(cluster);
  FAILOVERS["a dead node"]!(cluster);
  await cluster.churn(CHURNING, 600);
  cluster.writes.length = 0;
  FAILOVERS["a drain"]!(cluster);
  await cluster.churn(CHURNING, 1_000);
  assert.ok(cluster.countWritesAheadOf(MOVING) <= FEW_WRITES, `${cluster.countWritesAheadOf(MOVING)} writes`);
});

test("one unready pod does not overtake the pods of services in use", async () => {
  await using cluster = new BusyCluster();
  await startChurn(cluster);
  cluster.change(
    WEST,
    MOVING,
    withEndpoints((_, at) => ({ ready: at > 0, serving: at > 0 })),
  );
  await cluster.churn(CHURNING, 1_000);
  assert.ok(cluster.countWritesAheadOf(MOVING) > 100);
});

/** Creates Services that are attached to the imports {@link MOVING}. */
function attach({ api }: BusyCluster): readonly ServiceName[] {
  const attached = servicesNamed("attached-", MOVING.length);
  for (const [at, service] of attached.entries()) {
    const annotations = { "causeway.dev/attach": nameOf(MOVING[at]!) };
    const spec = { selector: { app: "own" }, ports: [{ name: "http", protocol: "TCP", port: 80 }] };
    api.put("services", { metadata: { namespace: "shop", name: nameOf(service), annotations }, spec });
  }
  return attached;
}

function setOwnPods({ api }: BusyCluster, services: readonly ServiceName[], ready: boolean): void {
  for (const [at, name] of services.map(nameOf).entries()) {
    const labels = {
      "kubernetes.io/service-name": name,
      "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
    };
    api.put(SLICES, {
      metadata: { namespace: "shop", name: `${name}-own`, labels },
      addressType: "IPv4",
      ports: [{ name: "http", protocol: "TCP", port: 8080 }],
      endpoints: [{ addresses: [`10.1.0.${at + 1}`], conditions: { ready, serving: ready } }],
    });
  }
}

test("an attached Service that loses its own pods is written before the pods that are being replaced", async () => {
  await using cluster = new BusyCluster();
  const attached = attach(cluster);
  setOwnPods(cluster, attached, true);
  await startChurn(cluster);
  setOwnPods(cluster, attached, false);
  await cluster.churn(CHURNING, 1_500);
  assert.ok(
    cluster.countWritesAheadOf(attached) <= FEW_WRITES,
    `${cluster.countWritesAheadOf(attached)} writes`,
  );
});

test("the failover of imports comes before attached Services that only lose their reserve", async () => {
  await using cluster = new BusyCluster();
  setOwnPods(cluster, attach(cluster), true);
  await startChurn(cluster);
  cluster.loseWest();
  await cluster.churn(CHURNING, 1_500);
  assert.ok(cluster.countWritesAheadOf(MOVING) <= FEW_WRITES, `${cluster.countWritesAheadOf(MOVING)} writes`);
});

/** Each of these loses west while no replica can write, and then lets one write. */
const HANDOVERS: Readonly<Record<string, (cluster: BusyCluster, leader: SimulatedDaemon) => Promise<void>>> =
  {
    "a lapse of the Lease": async (cluster, leader) => {
      leader.loseLease();
      cluster.loseWest();
      await cluster.churn(CHURNING, 600);
      leader.becomeLeader();
    },
    "a change of the leader": async (cluster, leader) => {
      const follower = await cluster.start(false);
      await cluster.pass(2_000, 100);
      await cluster.stop(leader);
      cluster.loseWest();
      await cluster.churn(CHURNING, 600);
      follower.becomeLeader();
    },
  };

for (const [event, handOver] of Object.entries(HANDOVERS))
  test(`after ${event}, the service in use fails over first, and the other services before any replaced pod`, async () => {
    await using cluster = new BusyCluster();
    const attached = attach(cluster);
    cluster.setPods(NORTH, [...CHURNING, ...MOVING]);
    cluster.setPods(WEST, MOVING);
    const used = MOVING.at(-1)!;
    for (const service of [used, ...CHURNING]) cluster.queried.add(service);
    const leader = await cluster.start();
    await cluster.settle();
    await handOver(cluster, leader);
    cluster.writes.length = 0;
    await cluster.churn(CHURNING, 1_500);
    const [inUse, all] = [
      [used, ...attached],
      [...MOVING, ...attached],
    ];
    assert.ok(cluster.countWritesAheadOf(inUse) <= FEW_WRITES, `${cluster.countWritesAheadOf(inUse)} writes`);
    assert.ok(cluster.countWritesAheadOf(all) <= 2 * FEW_WRITES, `${cluster.countWritesAheadOf(all)} writes`);
  });

test("after a change of the leader, the ServiceEntries of a failover are written before any replaced pod", async () => {
  await using cluster = new BusyCluster();
  cluster.hasIstio = true;
  cluster.api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
  cluster.setPods(NORTH, [...CHURNING, ...MOVING]);
  cluster.setPods(WEST, MOVING);
  const leader = await cluster.start();
  await cluster.settle();
  await HANDOVERS["a change of the leader"]!(cluster, leader);
  cluster.writes.length = 0;
  await cluster.churn(CHURNING, 300);
  const written = cluster.writes.filter(
    ({ resource, name = "" }) => resource === SERVICE_ENTRIES && name.includes("moving-"),
  );
  assert.equal(written.length, MOVING.length);
});

test("a new leader does not hurry the services whose failover its predecessor has written", async () => {
  await using cluster = new BusyCluster();
  for (const id of [NORTH, WEST]) cluster.setPods(id, [...CHURNING, ...MOVING]);
  const [leader, follower] = [await cluster.start(), await cluster.start(false)];
  await cluster.settle();
  cluster.loseWest();
  await cluster.pass(10_000, 100);
  await cluster.stop(leader);
  for (const service of MOVING) cluster.queried.add(service);
  cluster.setPods(NORTH, [...CHURNING, ...MOVING]);
  cluster.sendExports([NORTH]);
  await cluster.pass(600);
  cluster.writes.length = 0;
  follower.becomeLeader();
  await cluster.pass(1_000);
  assert.ok(cluster.countWritesAheadOf(MOVING) <= FEW_WRITES, `${cluster.countWritesAheadOf(MOVING)} writes`);
});

const UNUSED_STANDBYS: Readonly<Record<string, (cluster: BusyCluster) => void>> = {
  "a policy": (cluster) => cluster.setPolicy("north-first", preferring(NORTH)),
  "a drain": ({ api }) => api.put(MEMBERS, { metadata: { name: WEST }, spec: { drain: {} } }),
};

for (const [cause, leaveUnused] of Object.entries(UNUSED_STANDBYS))
  test(`the loss of a cluster that ${cause} leaves unused does not delay a deleted pod of a service in use`, async () => {
    await using cluster = new BusyCluster();
    const [standbys, used] = [CHURNING.slice(0, 100), MOVING.slice(0, 1)];
    leaveUnused(cluster);
    for (const id of [NORTH, WEST]) cluster.setPods(id, standbys);
    cluster.setPods(NORTH, used, 2);
    cluster.queried.add(used[0]!);
    await cluster.start();
    await cluster.settle();
    cluster.loseWest();
    cluster.change(
      WEST,
      standbys,
      withEndpoints(() => ({ ready: false, serving: false })),
    );
    await cluster.pass(40);
    cluster.writes.length = 0;
    cluster.change(NORTH, used, (state) => ({ ...state, endpoints: state.endpoints.slice(1) }));
    await cluster.pass(1_000);
    assert.ok(cluster.writes.length > 50);
    assert.ok(cluster.countWritesAheadOf(used) <= FEW_WRITES, `${cluster.countWritesAheadOf(used)} writes`);
  });
