import type { KubeClient } from "../../../../src/kubernetes/client/client.ts";
import { LeaderElector } from "../../../../src/kubernetes/leader-election/leader-election.ts";
import { parseServiceName } from "../../../../src/model/names.ts";
import type { ServiceExportState } from "../../../../src/model/record.ts";
import type { JsonObject } from "../../../../src/text/json.ts";
import { MemoryApi } from "../../../kubernetes/memory-api.ts";
import {
  CRDS,
  crd,
  EXPORTS,
  IMPORTS,
  MEMBERS,
  memberView,
  SLICES,
  selectedPods,
} from "../../../kubernetes/world.ts";
import { EAST, WEST } from "../../../resolve/builders.ts";
import { silentLog } from "../../../support/silent-log.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { finish, SimulatedDaemon } from "../daemon.ts";
import { memberRecord } from "../gossip.ts";
import { Balancer } from "./balancer.ts";

export const [OLD_POD, NEW_POD, THIRD_POD] = ["10.1.0.1", "10.1.0.2", "10.1.0.3"];
/** The kinds that a daemon watches here, including the Lease. */
export const KIND_COUNT = 9;
export const ALL = /./;
export const EXCEPT_LEASE = /^(?!leases)/;

export interface SceneReplica {
  readonly daemon: SimulatedDaemon;
  readonly elector: LeaderElector;
  readonly balancer: Balancer;
}

/** The cluster east, whose replicas run the real leader election and export `cart`, and west, which receives each signed log. */
export class HalfFailureScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly api = createApi(this.clock);
  readonly westApi = createApi(this.clock);
  /** Whether the replicas of east have a session. */
  areConnected = true;
  /** Whether the next replicas of east write ServiceEntries. */
  hasIstio = false;
  /** Every address that west has had for `cart`, in order. */
  readonly cartHistory: string[] = [];
  /** Called when west has received a log. */
  onLog = (_signer: SceneReplica): void => {};
  readonly #replicas: SceneReplica[] = [];
  readonly #withoutLastLog = new Set<SceneReplica>();
  #west: SimulatedDaemon | undefined;

  constructor() {
    this.export("cart", OLD_POD);
  }

  /** Starts a replica of east, and waits until its start is over. The first one becomes the leader. */
  async start(): Promise<SceneReplica> {
    const replica = await this.connect();
    await this.clock.advance(6_000);
    Object.assign(replica.balancer.counts, { lists: 0, checks: 0, watches: 0 });
    return replica;
  }

  /** @param ownClient replaces the balancer */
  async connect(ownClient?: KubeClient): Promise<SceneReplica> {
    const balancer = new Balancer(this.api, this.clock);
    const parts = { client: ownClient ?? balancer, clock: this.clock, random: () => 0.5 };
    this.#west ??= await SimulatedDaemon.start({
      ...parts,
      member: memberRecord(WEST),
      client: this.westApi,
    });
    const daemon = await SimulatedDaemon.start(
      { ...parts, member: memberRecord(EAST), isLeader: false, hasIstio: this.hasIstio },
      ({ gossip }) => {
        gossip.maySign = false;
      },
    );
    for (const { gossip } of [this.#west, daemon])
      gossip.setMembers([memberView(EAST), memberView(WEST)], false);
    const elector: LeaderElector = new LeaderElector({
      ...parts,
      namespace: "causeway-system",
      name: `replica-${this.#replicas.length}`,
      processId: "1",
      log: silentLog,
      times: { leaseDurationMs: 6_000, renewDeadlineMs: 4_000, retryPeriodMs: 1_000 },
      contacts: {
        hasPeers: true,
        isReplicaMissing: false,
        hasHeardPeerAfter: () => true,
        replicaLateAtMs: () => (this.areConnected ? Number.POSITIVE_INFINITY : undefined),
      },
      onChange: () => void changeRole(daemon, elector),
    });
    daemon.join(elector);
    const replica = { daemon, elector, balancer };
    daemon.gossip.afterSigning = () => this.#sendLog(replica);
    if (this.#replicas.push(replica) > 1) this.#withoutLastLog.add(replica);
    this.#sendCurrentLog();
    return replica;
  }

  /** Gives the replicas their session back. */
  reconnect(): void {
    this.areConnected = true;
    this.#sendCurrentLog();
  }

  /** Whether a replica has not received the last log of another leader. */
  hasMissedLog(replica: SceneReplica): boolean {
    return this.#withoutLastLog.has(replica);
  }

  export(name: string, pod: string): void {
    this.setPort(name, 80);
    this.setPod(name, pod);
    this.annotate(name, {});
  }

  setPort(name: string, port: number): void {
    const spec = { ports: [{ name: "http", protocol: "TCP", port }] };
    this.api.put("services", { metadata: { namespace: "shop", name }, spec });
  }

  setPod(name: string, pod: string): void {
    this.api.put(SLICES, selectedPods(name, [pod]));
  }

  annotate(name: string, annotations: JsonObject): void {
    this.api.put(EXPORTS, { metadata: { namespace: "shop", name, annotations } });
  }

  inWest(name: string): ServiceExportState | undefined {
    return this.#west?.pipeline.store.stateOf(EAST, parseServiceName(`shop/${name}`));
  }

  podInWest(name = "cart"): string | undefined {
    return this.inWest(name)?.endpoints[0]?.address;
  }

  /** The objects that the daemons of both clusters have deleted. */
  get deletions(): readonly string[] {
    return [...this.api.writes, ...this.westApi.writes].flatMap(({ verb, name }) =>
      verb === "delete" ? name : [],
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { daemon, elector } of this.#replicas.toReversed()) {
      await finish(this.clock, elector[Symbol.asyncDispose]());
      await daemon[Symbol.asyncDispose]();
    }
    await this.#west?.[Symbol.asyncDispose]();
  }

  #sendCurrentLog(): void {
    for (const replica of this.#replicas) if (replica.daemon.gossip.maySign) this.#sendLog(replica);
  }

  #sendLog(leader: SceneReplica): void {
    const { log } = leader.daemon.gossip;
    this.#west?.gossip.receive(log);
    const pod = this.podInWest() ?? "none";
    if (pod !== this.cartHistory.at(-1)) this.cartHistory.push(pod);
    this.onLog(leader);
    for (const follower of this.#replicas.filter((each) => each !== leader)) {
      if (this.areConnected) {
        follower.daemon.gossip.receive(log);
        this.#withoutLastLog.delete(follower);
      } else this.#withoutLastLog.add(follower);
    }
  }
}

export function warningsOf({ daemon }: SceneReplica): readonly string[] {
  return daemon.pipeline.warnings().map(({ reason }) => reason);
}

/** The messages of the problem `WatchUnreliable`. */
export function faultsOf({ daemon }: SceneReplica): string {
  return daemon.kubernetes.reports
    .status()
    .kinds.flatMap(({ stats }) => stats.fault?.message ?? [])
    .join("\n");
}

async function changeRole(daemon: SimulatedDaemon, elector: LeaderElector): Promise<void> {
  daemon.gossip.maySign = false;
  if (!elector.isLeader) return daemon.loseLease();
  daemon.becomeLeader();
  await daemon.pipeline.takeover.readyToSign();
  daemon.gossip.maySign = elector.isLeader;
  // The first head of a new epoch replaces the log of the peers, even if no record has changed here.
  if (elector.isLeader) daemon.gossip.afterSigning();
}

function createApi(clock: VirtualClock): MemoryApi {
  const api = new MemoryApi(clock);
  for (const name of ["kube-system", "causeway-system", "shop"])
    api.put("namespaces", { metadata: { name } });
  for (const name of [EXPORTS, IMPORTS, MEMBERS]) api.put(CRDS, crd(name));
  return api;
}
