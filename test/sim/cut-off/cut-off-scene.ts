import { Pipeline } from "../../../src/daemon/pipeline/pipeline.ts";
import { GOSSIP_LIMITS } from "../../../src/gossip/context/limits.ts";
import { Gossip } from "../../../src/gossip/driver.ts";
import { Kubernetes } from "../../../src/kubernetes/kubernetes.ts";
import { LeaderElector } from "../../../src/kubernetes/leader-election/leader-election.ts";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { Store } from "../../../src/store/store.ts";
import { TestNetwork } from "../../gossip/test-network.ts";
import { CHECK_PORT, Network } from "../../health/network.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { silentLog } from "../../support/silent-log.ts";
import { testIdentity, testVerifier } from "../../support/test-identities.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { FailoverCluster } from "../failover/cluster.ts";
import { CONFIG, finish, QUIET_MS } from "../failover/daemon.ts";
import { seededRandom } from "../world/random.ts";

const NAMESPACE = "causeway-system";
/** Long enough that a test notices each hold. */
const HOLD = { initialMs: 300_000, maxMs: 300_000 };

export interface EastReplica {
  readonly elector: LeaderElector;
  readonly pipeline: Pipeline;
}

/**
 * The replicas of `east`, each with the daemon's pipeline, health check, gossip and leader election, on a virtual clock. Both clusters
 * export one pod of `cart`, and the clients in `east` prefer that of `west`. The first replica is the leader.
 */
export class CutOffScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly replicas = new Map<string, EastReplica>();
  /** The replicas in the order in which they have become the leader. */
  readonly leaders: string[] = [];
  readonly #network = new TestNetwork(this.clock);
  readonly #east = new FailoverCluster(this.clock, [{ ...HTTP, targetPort: 8080 }]);
  readonly #west = new Store(WEST);
  readonly #stack = new AsyncDisposableStack();
  readonly #names: readonly string[];
  #epoch = 0n;

  static async open(names: readonly string[], rules: Partial<FailoverRules> = {}): Promise<CutOffScene> {
    const scene = new CutOffScene(names, rules);
    for (const name of names) await scene.#startReplica(name);
    await scene.run(14);
    return scene;
  }

  private constructor(names: readonly string[], rules: Partial<FailoverRules>) {
    this.#names = names;
    this.#east.api.put("namespaces", { metadata: { name: NAMESPACE } });
    this.#east.setMember(EAST, {});
    this.#east.serve(CART, false);
    const tiers = [{ kind: "clusters", clusters: [WEST] }] as const;
    this.#east.setRules(CART, { ...DEFAULT_RULES, tiers, recoveryDelay: HOLD, ...rules });
    this.#startGossip(WEST, WEST, this.#west, () => true).handle({ kind: "complete" });
    this.setPods("10.1.1.1", "10.2.1.1");
  }

  /** The pods that get the connections to the ClusterSet IP in `east`. */
  get reached(): readonly string[] {
    return this.#east.reached(CART, HTTP.name);
  }

  /** The pods of `east` that `west` knows. */
  get knownInWest(): readonly string[] {
    return this.#west.stateOf(EAST, CART)?.endpoints.map(({ address }) => address) ?? [];
  }

  setPods(inEast: string, inWest: string): void {
    this.#east.setPods(CART, [makeEndpoint(inEast)]);
    this.#west.publish(makeState(WEST, {}, [makeEndpoint(inWest, { node: "node" })]));
  }

  /** Drops all packets between a host and some others. A host is a replica, or `west` with its pods. */
  cut(host: string, ...others: readonly string[]): void {
    for (const other of others) this.#network.cut(host, other);
  }

  heal(): void {
    this.#network.heal();
  }

  async run(seconds: number): Promise<void> {
    await this.clock.advance(seconds * 1_000);
    if (this.#east.failure !== undefined) throw this.#east.failure;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await finish(this.clock, this.#stack.disposeAsync());
    this.#east.close();
  }

  async #startReplica(name: string): Promise<void> {
    const { clock } = this;
    const base = { client: this.#east.client, clock, random: seededRandom(name), log: silentLog };
    const electorNow = () => this.replicas.get(name)?.elector;
    const isLeader = () => electorNow()?.isLeader ?? false;
    const kubernetes = this.#stack.use(
      new Kubernetes({
        ...base,
        cluster: EAST,
        region: "",
        zone: "",
        isLeader,
        watchLimits: { idleMs: QUIET_MS },
      }),
    );
    await finish(clock, kubernetes.synced());
    const packets = new Network(clock, base.random);
    packets.fail(({ host }) => host.startsWith("10.2.") && this.#network.isCut(name, WEST));
    const pipeline = new Pipeline({
      ...base,
      config: CONFIG,
      self: EAST,
      kubernetes,
      replica: {
        namespace: NAMESPACE,
        get isLeader() {
          return isLeader();
        },
        get hasReliableLeader() {
          return electorNow()?.hasReliableLeader ?? false;
        },
        get wasCutOff() {
          return electorNow()?.wasCutOff ?? false;
        },
        get leaseWatch() {
          return electorNow()?.watch;
        },
        describe: (own) => own,
      },
      dns: { wasQueried: () => false },
      outside: undefined,
      network: {
        ...packets.options,
        families: ["IPv4"],
        whyForbidden: () => undefined,
        controlPods: () => [{ host: "10.1.9.9", port: 9153 }],
      },
    });
    await pipeline.restore();
    const gossip = this.#startGossip(EAST, name, pipeline.store, isLeader);
    this.#stack.use(pipeline).connect(gossip);
    const { leaseMs, renewMs, retryMs } = CONFIG.replica;
    const elector = new LeaderElector({
      ...base,
      namespace: NAMESPACE,
      name,
      processId: name,
      contacts: gossip.view.contacts,
      times: { leaseDurationMs: leaseMs, renewDeadlineMs: renewMs, retryPeriodMs: retryMs },
      onChange: () => {
        if (isLeader()) this.leaders.push(name);
        pipeline.roleChanged();
      },
    });
    this.replicas.set(name, { elector: this.#stack.use(elector), pipeline });
    pipeline.startControllers();
    await this.run(1);
  }

  #startGossip(cluster: ClusterId, host: string, store: Store, isLeader: () => boolean): Gossip {
    const addresses = (cluster === EAST ? this.#names : [host]).map((each) => `${each}:7300`);
    const gossip = new Gossip({
      self: {
        cluster,
        clusterset: "set",
        instanceUid: cluster === EAST ? this.#east.instanceUid : cluster,
        replica: host,
        addresses,
        checkAddresses: cluster === WEST ? [`10.2.0.250:${CHECK_PORT}`] : [],
        region: "",
        zone: "",
        network: CONFIG.network,
        softwareVersion: "",
      },
      store,
      identity: () => testIdentity(cluster),
      verifier: testVerifier,
      transport: this.#network.transportOf(cluster, host),
      seeds: [`${WEST}:7300`],
      restoredMembers: [],
      claimEpoch: async () => ({ epoch: ++this.#epoch, nonce: "ab".repeat(16) }),
      replicaAddresses: addresses,
      isLeader,
      policyOf: () => ({ pinned: false, revoked: false }),
      clock: this.clock,
      random: seededRandom(host),
      limits: GOSSIP_LIMITS,
      log: silentLog,
    });
    this.#network.listen(`${host}:7300`, cluster, gossip.accept);
    return this.#stack.use(gossip);
  }
}
