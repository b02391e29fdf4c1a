import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "../../../src/runtime/random.ts";
import { between, pick } from "../../sim/world/random.ts";
import { GOSSIP_PORT } from "../harness/daemon.ts";
import { UPSTREAM_ADDRESS } from "../harness/topology.ts";
import type { ActiveFault } from "./judge/judge.ts";
import type { FaultKind } from "./plan.ts";
import type { Backend } from "./rig/balancer.ts";
import { type Cluster, createObject } from "./rig/cluster.ts";
import { insist } from "./rig/patience.ts";
import type { Replica } from "./rig/replica.ts";
import { PATHS } from "./services.ts";
import type { Workload } from "./workload.ts";

/** Time for the daemons to replace reset connections, or for a follower to try to take the Lease. */
const RECONNECT_MS = 10_000;
/** Time for a change to reach the other clusters. */
const SPREAD_MS = 3_000;

export interface Stage {
  readonly cluster: Cluster;
  readonly otherClusters: readonly Cluster[];
  /** The replica that has the fault's role. */
  readonly replica: Replica;
  readonly otherReplica: Replica;
  readonly workload: Workload;
  readonly random: Random;
  readonly fault: ActiveFault;
  /** Is disposed at the end of the fault. */
  readonly healing: AsyncDisposableStack;
  /** The file that starts the daemon after an upgrade. */
  readonly newMain: string;
}

/** Each function begins a fault, and adds the steps that end it to `healing`. */
export const FAULTS: Readonly<Record<FaultKind, (stage: Stage) => unknown>> = {
  kill: async ({ replica, healing }) => healing.use(await replica.program.stop()),
  terminate: async ({ replica, healing }) => healing.use(await replica.program.stop("orderly")),
  pause: ({ replica, healing }) => healing.use(replica.program.pause()),
  async "kill-both"({ cluster, healing }) {
    for (const { program } of cluster.replicas) healing.use(await program.stop());
  },
  async upgrade({ replica, otherReplica, newMain }) {
    const old = replica.main === newMain ? otherReplica : replica;
    old.main = newMain;
    using _stopped = await old.program.stop("orderly");
  },
  "delete-lease": ({ cluster }) =>
    insist("the Lease's deletion", () => cluster.controlPlane.api.delete(PATHS.leases)),

  /** A replica's watches stall silently. It misses a new export, and the other replica then shuts down. */
  async "stale-takeover"({ cluster, replica, otherReplica, workload, fault }) {
    for (const connection of otherReplica.balancer.connections) connection.isStalled = true;
    await Promise.all([workload.exportNew(cluster.plan.id), workload.roll(cluster.plan.id)]);
    await sleep(SPREAD_MS);
    using _stopped = await replica.program.stop("orderly");
    await sleep(RECONNECT_MS);
    fault.mustBeSurvived();
  },

  async "restart-api"({ cluster: { controlPlane }, healing }) {
    healing.defer(() => controlPlane.untilReady());
    healing.use(await controlPlane.first.program.stop());
  },
  "pause-api": ({ cluster, healing }) => healing.use(cluster.controlPlane.first.program.pause()),
  "throttle-api": throttle,
  "pause-etcd": ({ cluster, healing }) => healing.use(cluster.controlPlane.etcd.pause()),
  "compact-etcd": ({ cluster }) => cluster.controlPlane.compact(),
  async restore(stage) {
    await stage.cluster.controlPlane.backUp();
    stage.healing.defer(() => restore(stage));
  },

  /** etcd is restored while the daemons are paused, so they see no outage. */
  async "unseen-restore"(stage) {
    const { cluster, replica, otherReplica, workload, fault } = stage;
    await cluster.controlPlane.backUp();
    await workload.roll(cluster.plan.id);
    await sleep(SPREAD_MS);
    using _one = replica.program.pause();
    using _other = otherReplica.program.pause();
    await restore(stage);
    await sleep(SPREAD_MS);
    fault.mustBeSurvived();
  },

  /** The watches are on a server that loses etcd. The balancers send it no new connections, but leave the open ones. */
  async "sick-watches"(stage) {
    await moveToSecondServer(stage, "read");
    cutSecondServerFromEtcd(stage);
    stage.fault.mustBeSurvived();
  },

  /** The connections for writes reach a server without etcd, before the balancers remove it. */
  async "sick-writes"(stage) {
    cutSecondServerFromEtcd(stage);
    await moveToSecondServer(stage, "write");
    stage.fault.mustBeSurvived();
  },

  /** The balancers keep sending every second new connection to a server without etcd. */
  "sick-backend"(stage) {
    const { cluster, healing } = stage;
    const { first, second } = cluster.controlPlane;
    cutSecondServerFromEtcd(stage);
    balanceTo(cluster, [first, second]);
    healing.defer(() => balanceTo(cluster, [first]));
  },

  /** A request on a new connection takes over two seconds, and the open connections fail once. */
  async "slow-api"({ cluster, random, healing }) {
    const balancers = cluster.replicas.map(({ balancer }) => balancer);
    for (const balancer of balancers) addDelay(balancer, between(random, 600, 800), healing);
    await sleep(SPREAD_MS);
    for (const balancer of balancers) balancer.reset();
  },
  "reset-connections": ({ replica }) => replica.balancer.reset(),
  "stall-connections"({ replica, random, fault }) {
    for (const connection of replica.balancer.connections) connection.isStalled ||= random() < 0.5;
    fault.mustBeSurvived();
  },
  "delay-connections"({ replica, random, healing }) {
    for (const connection of replica.balancer.connections)
      if (random() < 0.3) addDelay(connection, between(random, 1_000, 12_000), healing);
  },
  "drop-requests": (stage) =>
    disableReplica(stage, [`OUTPUT -d ${UPSTREAM_ADDRESS} -p tcp --dport ${stage.replica.balancer.port}`]),
  "drop-responses": (stage) =>
    disableReplica(stage, [`INPUT -s ${UPSTREAM_ADDRESS} -p tcp --sport ${stage.replica.balancer.port}`]),

  /** The cluster receives no gossip from one other cluster. The pods stay reachable. */
  "drop-gossip": ({ cluster, otherClusters, random, healing }) =>
    dropFrom([pick(random, otherClusters)], cluster, `-p tcp -m multiport --ports ${GOSSIP_PORT}`, healing),
  /** Only the gossip connections that this cluster opens work. */
  "drop-dials": ({ cluster, otherClusters, healing }) =>
    dropFrom(otherClusters, cluster, `-p tcp --dport ${GOSSIP_PORT}`, healing),
  "split-replicas": async ({ replica, otherReplica, healing }) =>
    healing.use(await replica.drop(`INPUT -s ${otherReplica.address}`)),
  /** The replica reaches only its API server, as on a node with a broken pod network. */
  "cut-off": (stage) =>
    disableReplica(stage, [
      `INPUT -i eth0 ! -s ${UPSTREAM_ADDRESS}`,
      `OUTPUT -o eth0 ! -d ${UPSTREAM_ADDRESS}`,
    ]),
  async partition({ cluster, otherClusters, healing }) {
    await dropFrom(otherClusters, cluster, "-p all", healing);
    for (const other of otherClusters) await dropFrom([cluster], other, "-p all", healing);
  },
};

function restore({ cluster, workload, fault }: Stage): Promise<void> {
  fault.restoresEtcd();
  workload.giveUpNewServices();
  return cluster.controlPlane.restore();
}

function addDelay(target: { delayMs: number }, delayMs: number, healing: AsyncDisposableStack): void {
  target.delayMs += delayMs;
  healing.defer(() => {
    target.delayMs -= delayMs;
  });
}

function balanceTo({ replicas }: Cluster, backends: readonly Backend[]): void {
  for (const { balancer } of replicas) balancer.backends = backends;
}

async function moveToSecondServer({ cluster }: Stage, purpose: "read" | "write"): Promise<void> {
  balanceTo(cluster, [cluster.controlPlane.second]);
  for (const { balancer } of cluster.replicas) balancer.reset(purpose);
  await sleep(RECONNECT_MS);
  balanceTo(cluster, [cluster.controlPlane.first]);
}

function cutSecondServerFromEtcd({ cluster: { controlPlane }, healing }: Stage): void {
  const { toEtcd } = controlPlane.second;
  const { backends } = toEtcd;
  toEtcd.backends = [];
  toEtcd.reset();
  healing.defer(() => {
    toEtcd.backends = backends;
  });
}

/** Drops packets of one replica. The other replica must then do the work. */
async function disableReplica({ replica, healing, fault }: Stage, matches: readonly string[]): Promise<void> {
  for (const match of matches) healing.use(await replica.drop(match));
  fault.mustBeSurvived(replica.name);
}

/** Drops the matching packets that the daemons and pods of `senders` send to the daemons of `receiver`. */
async function dropFrom(
  senders: readonly Cluster[],
  receiver: Cluster,
  match: string,
  healing: AsyncDisposableStack,
): Promise<void> {
  const sources = senders.flatMap(({ plan, replicas }) => [
    ...plan.podCidrs,
    ...replicas.map(({ address }) => address),
  ]);
  for (const replica of receiver.replicas)
    healing.use(await replica.drop(`INPUT -s ${sources.join(",")} ${match}`));
}

/** API Priority and Fairness rejects the daemons' requests for some kinds with status 429. */
async function throttle({ cluster, random, healing }: Stage): Promise<void> {
  const { api } = cluster.controlPlane;
  const common = { apiVersion: "flowcontrol.apiserver.k8s.io/v1", metadata: { name: "throttled" } };
  const limited = {
    nominalConcurrencyShares: 0,
    borrowingLimitPercent: 0,
    limitResponse: { type: "Reject" },
  };
  await createObject(api, {
    ...common,
    kind: "PriorityLevelConfiguration",
    spec: { type: "Limited", limited },
  });
  const resources = pick(random, [
    ["*"],
    ["services"],
    ["endpointslices"],
    ["clustersetmembers", "clustersetmembers/status"],
  ]);
  const rule = {
    subjects: [
      { kind: "ServiceAccount", serviceAccount: { name: "causeway", namespace: "causeway-system" } },
    ],
    resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources, clusterScope: true, namespaces: ["*"] }],
  };
  const spec = { matchingPrecedence: 50, priorityLevelConfiguration: common.metadata, rules: [rule] };
  const path = await createObject(api, { ...common, kind: "FlowSchema", spec });
  healing.defer(() => insist("the end of the throttling", () => api.delete(path)));
}
