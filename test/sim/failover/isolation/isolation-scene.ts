import assert from "node:assert/strict";
import { DEFAULT_RULES, type FailoverRules } from "../../../../src/model/failover.ts";
import type { MemberView } from "../../../../src/model/member.ts";
import { type ClusterId, parseClusterId } from "../../../../src/model/names.ts";
import { CHECK_PORT, Network } from "../../../health/network.ts";
import { memberView } from "../../../kubernetes/world.ts";
import { CART, HTTP, makeEndpoint, makeState } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { startIdleSet } from "../../detection.ts";
import { clusterNames, type Simulation } from "../../simulation.ts";
import { WALL_START_MS } from "../../world/local-clock.ts";
import { seededRandom } from "../../world/random.ts";
import { FailoverCluster } from "../cluster.ts";
import { SimulatedDaemon } from "../daemon.ts";
import { type Log, logOf, memberRecord } from "../gossip.ts";

/** The cluster with the clients, the one that their policy prefers, and a third member. */
export const [OWN, PREFERRED, THIRD] = clusterNames(3).map(parseClusterId) as [
  ClusterId,
  ClusterId,
  ClusterId,
];
const STEP_MS = 100;

export interface IsolationSetup {
  readonly seed: string;
  readonly clusterCount: number;
  readonly hubs?: readonly string[];
  readonly outboundOnly?: readonly string[];
  readonly rules?: Partial<FailoverRules>;
  /** Whether the health check runs. Default: true. */
  readonly isChecked?: boolean;
}

/**
 * A daemon with a `Freeze` policy, whose peer states come from the real gossip protocol. A cut affects both gossip and the health
 * check, so their conclusions arrive in the order and at the times that they have in a real isolation.
 */
export class IsolationScene implements AsyncDisposable {
  readonly set: Simulation;
  readonly clock: VirtualClock;
  readonly peers: readonly ClusterId[];
  /** Description of each step, for error messages. */
  readonly steps: string[] = [];
  /** The peers whose pods cannot be reached, whatever gossip reaches. */
  readonly brokenPaths = new Set<ClusterId>();
  daemon!: SimulatedDaemon;
  readonly #setup: IsolationSetup;
  readonly #cluster: FailoverCluster;
  readonly #network: Network;
  readonly #logs: ReadonlyMap<ClusterId, Log>;
  #states = "";

  static async open(setup: IsolationSetup): Promise<IsolationScene> {
    const scene = new IsolationScene(setup);
    await scene.#startDaemon();
    await scene.run(6);
    scene.assertFrozen();
    return scene;
  }

  private constructor(setup: IsolationSetup) {
    const { clusterCount, seed, rules } = setup;
    this.#setup = setup;
    this.set = startIdleSet(clusterCount, { ...setup, isSettled: false });
    const { nowMs } = this.set.timeline;
    this.clock = new VirtualClock(nowMs, WALL_START_MS + nowMs);
    this.peers = this.set.clusters.slice(1).map(({ cluster }) => cluster);
    this.#logs = new Map(this.peers.map((peer) => [peer, logOfPeer(peer)]));
    this.#network = new Network(this.clock, seededRandom(seed));
    this.#network.fail(({ host }) =>
      this.peers.some(
        (peer) => host.startsWith(prefixOf(peer)) && (this.#isCut(peer) || this.brokenPaths.has(peer)),
      ),
    );
    this.#cluster = new FailoverCluster(this.clock, [{ ...HTTP, targetPort: 8080 }]);
    this.#cluster.setMember(OWN, {});
    this.#cluster.serve(CART, false);
    this.#cluster.setPods(
      CART,
      podsOf(OWN).map((address) => makeEndpoint(address)),
    );
    const tiers = [{ kind: "clusters", clusters: [PREFERRED] }] as const;
    this.#cluster.setRules(CART, { ...DEFAULT_RULES, tiers, onIsolation: "freeze", ...rules });
  }

  /** The clusters that get the connections to the ClusterSet IP. */
  get inUse(): readonly ClusterId[] {
    const reached = this.#cluster.reached(CART, HTTP.name);
    return [OWN, PREFERRED].filter((cluster) => podsOf(cluster).some((pod) => reached.includes(pod)));
  }

  readonly assertFrozen = (): void => {
    if (this.inUse.join() === PREFERRED) return;
    const { eligibility } = this.daemon.table.get(CART)!.clusters.find(({ own }) => !own)!;
    this.#note(`traffic goes to ${this.inUse.join()}, and ${PREFERRED} is ${eligibility?.kind}`);
    assert.fail(this.steps.join("\n"));
  };

  /** Drops all packets between this cluster and some peers. */
  cut(peers = this.peers): void {
    this.#note(`cut from ${peers.join()}`);
    const { network } = this.set;
    for (const peer of peers)
      for (const path of [network.path(OWN, peer), network.path(peer, OWN)]) path.isCut = true;
  }

  heal(peers = this.peers): void {
    this.#note(`packets pass to ${peers.join()}`);
    for (const peer of peers) {
      this.set.network.heal(OWN, peer);
      this.set.network.heal(peer, OWN);
    }
  }

  kill(peer: ClusterId): void {
    this.cut([peer]);
    this.set.cluster(peer).failPermanently();
  }

  async restart(): Promise<void> {
    this.#note("the daemon restarts");
    const own = this.set.cluster(OWN);
    own.saveMembers();
    own.crash(false);
    await this.daemon[Symbol.asyncDispose]();
    own.start();
    await this.#startDaemon();
  }

  /** Lets time pass, and calls `check` after each step. */
  async run(seconds: number, check: () => void = () => {}): Promise<void> {
    for (let leftMs = seconds * 1_000; leftMs > 0; leftMs -= STEP_MS) {
      this.set.advance(this.clock.now() - this.set.timeline.nowMs);
      this.#copyPeerStates();
      await this.clock.advance(STEP_MS);
      if (this.#cluster.failure !== undefined) throw this.#cluster.failure;
      check();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.daemon[Symbol.asyncDispose]();
    this.#cluster.close();
  }

  get #members(): readonly MemberView[] {
    return this.set.cluster(OWN).core!.members();
  }

  #isCut(peer: ClusterId): boolean {
    return this.set.network.path(OWN, peer).isCut;
  }

  #note(step: string): void {
    this.steps.push(`${(this.clock.now() / 1_000).toFixed(1)} s: ${step}`);
  }

  async #startDaemon(): Promise<void> {
    const { seed, isChecked = true } = this.#setup;
    this.daemon = await SimulatedDaemon.start({
      member: memberRecord(OWN, { instanceUid: this.#cluster.instanceUid }),
      client: this.#cluster.client,
      clock: this.clock,
      random: seededRandom(seed),
      ...(isChecked && { network: this.#network.options }),
    });
    this.daemon.gossip.lastHeardMsOf = ({ cluster }) =>
      this.#members.find((each) => each.cluster === cluster)?.lastHeardMs;
    this.#states = "";
  }

  #copyPeerStates(): void {
    const members = this.#members;
    const states = members
      .flatMap(({ self, cluster, verdict }) => (self ? [] : `${cluster} ${verdict}`))
      .join(", ");
    if (states === this.#states) return;
    this.#states = states;
    this.#note(states);
    const { gossip } = this.daemon;
    gossip.setMembers(
      members.map(({ cluster, verdict, sinceMs }) => memberView(cluster, { verdict, sinceMs, rttMs: 100 })),
      this.set.cluster(OWN).core!.isIsolated,
    );
    // Any connected peer relays the logs of all others.
    if (members.some(({ self, verdict }) => !self && verdict === "connected"))
      for (const log of this.#logs.values()) gossip.receive(log);
  }
}

function prefixOf(cluster: ClusterId): string {
  return `10.${Number(cluster.slice(1)) + 1}.`;
}

function podsOf(cluster: ClusterId): readonly string[] {
  return [1, 2, 3].map((node) => `${prefixOf(cluster)}${node}.1`);
}

function logOfPeer(peer: ClusterId): Log {
  const pods = podsOf(peer).map((address, at) => makeEndpoint(address, { node: `node-${at}` }));
  const member = memberRecord(peer, { checkAddresses: [`${prefixOf(peer)}0.250:${CHECK_PORT}`] });
  return logOf(member, peer === PREFERRED ? [makeState(peer, {}, pods)] : []);
}
