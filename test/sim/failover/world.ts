import assert from "node:assert/strict";
import { DEFAULT_RULES, type FailoverPolicy } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { MemberPolicy, MemberView, PeerState } from "../../../src/model/member.ts";
import {
  type ClusterId,
  parseClusterId,
  parseServiceName,
  type ServiceName,
} from "../../../src/model/names.ts";
import type { Endpoint, EndpointPort, Port, ServiceExportState } from "../../../src/model/record.ts";
import { SOURCE_CLUSTER_LABEL } from "../../../src/model/well-known-labels.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { status } from "../../kubernetes/memory-api.ts";
import { labelsOf, memberView, SLICES } from "../../kubernetes/world.ts";
import { HTTP, makeEndpoint, makeState } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { between, pick, seededRandom } from "../world/random.ts";
import { AttachedServices } from "./attached.ts";
import { FailoverCluster, ipv6Twin } from "./cluster.ts";
import { FailoverDaemon, type ProbeResults } from "./daemon.ts";
import { checkApproachesChosen, checkReadsChosen } from "./data-plane.ts";
import { checkDownNodesAvoided, checkOwnMarks, NODES, nodeOf, withDownNodes } from "./dead-nodes.ts";
import { DnsClient } from "./dns-client.ts";
import {
  checkAgreement,
  checkLoads,
  checkNames,
  checkSlices,
  expectedAt,
  hasReady,
  hasReserve,
  hasTrusted,
  isReady,
  listedIn,
  survivesRestart,
} from "./rules.ts";
import { randomMemberPolicy, randomRules } from "./settings.ts";

const SECOND_MS = 1_000;
const EXPIRE_MS = 900_000;
/** After this time without changes, the daemon has written everything. */
const SETTLE_MS = 6 * SECOND_MS;
const WRITTEN_MS = 2 * SECOND_MS;
/** After this time without a write, the daemon and Kubernetes have completed a change. */
const COMPLETED_MS = 900;
/** Maximum delay until a refused write is retried. */
const RETRIED_MS = 50 * SECOND_MS;
/**
 * After a restart, an unreachable cluster is `unknown` for this time, during which its state from before the restart applies.
 */
const UNKNOWN_MS = 30 * SECOND_MS;
const DNS_PORT = { name: "dns", protocol: "UDP", port: 53 } as const;
const PORTS = [HTTP, DNS_PORT];

const PLACES = {
  east: { region: "eu", zone: "eu-a", network: "near" },
  west: { region: "eu", zone: "eu-a", network: "near" },
  north: { region: "eu", zone: "eu-b", network: "near" },
  "south.asia": { region: "asia", zone: "", network: "far" },
} as const;
const EXTERNAL_ADDRESSES = {
  kind: "LoadBalancer",
  addresses: [
    { family: "IPv4", address: "192.0.2.1" },
    { family: "IPv6", address: "2001:db8::1" },
  ],
  ports: [HTTP, DNS_PORT],
} as const;
const CLUSTERS = Object.keys(PLACES).map(parseClusterId);
const [EAST] = CLUSTERS as [ClusterId];
const OTHERS = CLUSTERS.slice(1);

/** A service with a ClusterSet IP, and a headless one. */
const CART = parseServiceName("shop/cart");
const DB = parseServiceName("shop/db");
const SERVICES = [CART, DB];

/**
 * Simulates random changes of pods, clusters, policies, the daemon and the API server of cluster east. The real resolver and controllers
 * run on a virtual clock, and a model of kube-proxy reads what they write. The rules of failover are checked after each step and write.
 */
export class FailoverWorld implements AsyncDisposable {
  readonly #random: Random;
  /** Separate, so that the changes of a seed stay the same when the daemon's code changes. */
  readonly #daemonRandom: Random;
  readonly #clock = new VirtualClock();
  readonly #cluster: FailoverCluster;
  readonly #attached: AttachedServices;
  /** Current exports of the other clusters, even of unreachable ones. */
  readonly #exports = new Map<ClusterId, Map<ServiceName, ServiceExportState>>();
  /** When each unreachable cluster became unreachable. Wall clock, ms. */
  readonly #unreachableSince = new Map<ClusterId, number>();
  /** Ports of each cluster's Services. Default: `PORTS`. */
  readonly #ports = new Map<ClusterId, readonly Port[]>();
  /** Other clusters that export `cart` with both IP families. */
  readonly #dualStack = new Set(OTHERS);
  /** Age of the exports of the other clusters. If they are older than those of east, they decide the IP families of the import. */
  readonly #exportedAtMs: number;
  /** The nodes that the node check of each cluster has found to be down. */
  readonly #downNodes = new Map<ClusterId, ReadonlySet<string>>();
  readonly #memberPolicies = new Map<ClusterId, Partial<MemberPolicy>>();
  #policies: readonly FailoverPolicy[] = [];
  readonly #clients = [new DnsClient(), new DnsClient()];
  #daemon: FailoverDaemon | undefined;
  #startedMs = 0;
  #disturbedMs = 0;
  #busyMs = Number.NEGATIVE_INFINITY;
  #isApiDown = false;
  #isBusy = false;
  /** Cluster whose EndpointSlices the API server refuses. */
  #refused: ClusterId | undefined;
  #address: string | undefined;
  /**
   * The imported service `cart` at the last time when all its objects were written. Reset to undefined when another cluster or
   * a policy changes.
   */
  #cartWithReserve: ImportedService | undefined;
  /** Description of each step, for error messages. */
  readonly steps: string[] = [];

  constructor(seed: string) {
    this.#random = seededRandom(seed);
    this.#daemonRandom = seededRandom(`${seed} daemon`);
    this.#exportedAtMs = pick(this.#random, [1, 1, Date.UTC(2100, 0, 1)]);
    const podPorts = [
      { ...HTTP, targetPort: 8080 },
      { ...DNS_PORT, targetPort: 53 },
    ];
    this.#cluster = new FailoverCluster(this.#clock, podPorts);
    this.#attached = new AttachedServices(
      this.#cluster,
      PORTS.map(({ name }) => name),
    );
    this.#cluster.onWrite = () => this.#checkWrite();
  }

  async begin(): Promise<void> {
    for (const service of SERVICES) {
      this.#cluster.serve(service, service === DB);
      for (const cluster of CLUSTERS) this.#export(service, cluster);
    }
    this.#cluster.setDualStack(CART, true);
    this.#attached.begin();
    this.steps.push(this.#changePolicy());
    await this.#start();
    await this.#passTime(SETTLE_MS);
    // These changes matter most while the derived Service has a selector, which later steps often remove.
    this.steps.push(await (this.#random() < 0.5 ? this.#changeMachines() : this.#changeFamilies(EAST)));
  }

  /** Makes a random change, or lets time pass, and checks all rules. */
  async step(): Promise<void> {
    const random = this.#random;
    if (random() < 0.45) await this.#passTime(pick(random, [0.05, 0.3, 1, 7, 7, 61, 400, 1_000]) * SECOND_MS);
    else {
      const own = [
        () => this.#changeEndpoint(EAST),
        () => this.#changeEndpoint(EAST),
        () => this.#export(pick(random, SERVICES), EAST),
        () => this.#removeOwnPods(),
        () => this.#toggleApi(),
        () => this.#toggleBusy(),
        () => this.#toggleDaemon(),
      ];
      const others = [
        () => this.#changeEndpoint(pick(random, OTHERS)),
        () => this.#changeEndpoint(pick(random, OTHERS)),
        () => this.#export(pick(random, SERVICES), pick(random, OTHERS)),
        () => this.#movePort(),
        () => this.#changeMachines(),
        () => this.#changeFamilies(random() < 0.7 ? EAST : pick(random, OTHERS)),
        () => this.#changeReachability([pick(random, OTHERS)]),
        () => this.#changeReachability([pick(random, OTHERS)]),
        () => this.#changeReachability(OTHERS),
        () => this.#probe(),
        () => this.#changeNodes(EAST),
        () => this.#changeNodes(pick(random, OTHERS)),
        () => this.#changeMemberPolicy(),
        () => this.#changePolicy(),
        () => this.#attached.toggle(),
      ];
      const isOwn = random() < 0.4;
      if (!isOwn) {
        this.#cartWithReserve = undefined;
        this.#attached.forgetReserve();
      }
      this.steps.push(await pick(random, isOwn ? own : others)());
      await this.#clock.advance(0);
      this.#disturbedMs = this.#clock.now();
    }
    await this.#check();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cluster.api.comeBack();
    await this.#stop();
    this.#cluster.close();
  }

  // The following methods make random changes. Each returns a description of its change.

  async #passTime(ms: number): Promise<void> {
    this.steps.push(`${ms / SECOND_MS} s pass`);
    await this.#clock.advance(ms);
    this.#updateMembers();
    await this.#clock.advance(1);
  }

  #export(service: ServiceName, cluster: ClusterId): string {
    const count = between(this.#random, 0, 4);
    const prefix = `10.${CLUSTERS.indexOf(cluster) + 1}.${service === CART ? 0 : 1}`;
    const endpoints = Array.from({ length: count }, (_, at) =>
      this.#endpoint(`${prefix}.${at + 1}`, cluster),
    );
    this.#setEndpoints(service, cluster, endpoints);
    return `${cluster} has ${count} pods of ${service}`;
  }

  #removeOwnPods(): string {
    this.#setEndpoints(CART, EAST, []);
    return "all pods of cart in east are removed";
  }

  async #changeMachines(): Promise<string> {
    const count = pick(this.#random, [0, 1, 2]);
    const machines = Array.from({ length: count }, (_, at) => this.#endpoint(`10.1.9.${at + 1}`, EAST));
    this.#cluster.setMachines(CART, machines);
    return this.#complete(`east lists ${count} machines beside the pods of cart`);
  }

  async #changeFamilies(cluster: ClusterId): Promise<string> {
    const isDualStack = this.#random() < 0.4;
    if (cluster === EAST) this.#cluster.setDualStack(CART, isDualStack);
    else {
      this.#dualStack[isDualStack ? "add" : "delete"](cluster);
      this.#setEndpoints(CART, cluster, this.#endpointsOf(CART, cluster));
    }
    return this.#complete(`${cluster} exports cart with ${isDualStack ? "both IP families" : "IPv4 only"}`);
  }

  /** Usually lets the daemon complete a change before the next one, so that its result is checked. */
  async #complete(change: string): Promise<string> {
    this.#disturbedMs = this.#clock.now();
    if (this.#random() < 0.8) await this.#clock.advance(WRITTEN_MS);
    return change;
  }

  #endpoint(address: string, cluster: ClusterId): Endpoint {
    const ports = this.#podPortsOf(cluster);
    return makeEndpoint(address, {
      ports: cluster === EAST ? ports : ports.slice(0, between(this.#random, 1, 2)),
      zone: pick(this.#random, ["eu-a", "eu-b"]),
      node: nodeOf(address),
      ...this.#conditions(),
    });
  }

  #conditions(): Pick<Endpoint, "ready" | "serving" | "terminating"> {
    return pick(this.#random, [
      { ready: true, serving: true, terminating: false },
      { ready: true, serving: true, terminating: false },
      { ready: false, serving: false, terminating: false },
      { ready: false, serving: true, terminating: true },
    ]);
  }

  #changeEndpoint(cluster: ClusterId): string {
    const service = pick(this.#random, SERVICES);
    const endpoints = this.#endpointsOf(service, cluster);
    if (endpoints.length === 0) return "no change";
    const flipped = pick(this.#random, endpoints);
    const conditions = this.#conditions();
    this.#setEndpoints(
      service,
      cluster,
      endpoints.map((each) => (each === flipped ? { ...each, ...conditions } : each)),
    );
    return `${flipped.address} of ${cluster} is ${JSON.stringify(conditions)}`;
  }

  /** The IPv4 endpoints of a cluster's pods. */
  #endpointsOf(service: ServiceName, cluster: ClusterId): readonly Endpoint[] {
    if (cluster === EAST) return this.#cluster.podsOf(service);
    const endpoints = this.#exports.get(cluster)?.get(service)?.endpoints ?? [];
    return endpoints.filter(({ family }) => family === "IPv4");
  }

  #setEndpoints(service: ServiceName, cluster: ClusterId, endpoints: readonly Endpoint[]): void {
    if (cluster === EAST) {
      this.#cluster.setPods(service, endpoints);
      return;
    }
    const type = service === CART ? "ClusterSetIP" : "Headless";
    const externalAddresses = service === CART ? { externalAddresses: EXTERNAL_ADDRESSES } : {};
    const ports = this.#ports.get(cluster) ?? PORTS;
    const isDualStack = service === CART && this.#dualStack.has(cluster);
    const record = {
      service,
      ipFamilies: isDualStack ? (["IPv4", "IPv6"] as const) : (["IPv4"] as const),
      type,
      exportedAtMs: this.#exportedAtMs,
      ports,
      trafficDistribution: "PreferClose",
      ...externalAddresses,
    } as const;
    const exports = this.#exports.get(cluster) ?? new Map<ServiceName, ServiceExportState>();
    exports.set(
      service,
      makeState(cluster, record, isDualStack ? [...endpoints, ...endpoints.map(ipv6Twin)] : endpoints),
    );
    this.#exports.set(cluster, exports);
    this.#sendExports(cluster);
  }

  /** Removes the DNS port from all other clusters except a random one. */
  #movePort(): string {
    const next = pick(this.#random, OTHERS);
    for (const cluster of OTHERS) {
      this.#ports.set(cluster, cluster === next ? PORTS : [HTTP]);
      const ports = this.#podPortsOf(cluster);
      this.#setEndpoints(
        CART,
        cluster,
        this.#endpointsOf(CART, cluster).map((each) => ({ ...each, ports })),
      );
    }
    return `${next} is the only other cluster with port ${DNS_PORT.name}`;
  }

  #podPortsOf(cluster: ClusterId): readonly EndpointPort[] {
    const ports = this.#ports.get(cluster) ?? PORTS;
    return ports.map((port) => (port === HTTP ? { ...HTTP, port: 8080 } : port));
  }

  #sendExports(cluster: ClusterId): void {
    if (this.#unreachableSince.has(cluster)) return;
    const states = [...(this.#exports.get(cluster)?.values() ?? [])];
    this.#daemon?.setExports(
      cluster,
      states.map((state) => withDownNodes(state, this.#downNodesOf(cluster))),
    );
  }

  #downNodesOf(cluster: ClusterId): ReadonlySet<string> {
    return this.#downNodes.get(cluster) ?? new Set();
  }

  async #changeNodes(cluster: ClusterId): Promise<string> {
    const down = new Set(NODES.filter(() => this.#random() < 0.4));
    this.#downNodes.set(cluster, down);
    if (cluster === EAST) this.#daemon?.setDownNodes(down);
    else this.#sendExports(cluster);
    return this.#complete(`nodes of ${cluster} that are down: ${[...down].join(", ") || "none"}`);
  }

  async #changeReachability(clusters: readonly ClusterId[]): Promise<string> {
    const isUnreachable = this.#random() < 0.5;
    this.#updateMembers(clusters.filter((cluster) => !this.#unreachableSince.has(cluster)));
    await this.#clock.advance(0);
    for (const cluster of clusters) {
      if (!isUnreachable) this.#unreachableSince.delete(cluster);
      else if (!this.#unreachableSince.has(cluster)) this.#unreachableSince.set(cluster, this.#clock.wall());
    }
    this.#updateMembers();
    for (const cluster of clusters) this.#sendExports(cluster);
    return `${clusters.join(", ")}: ${isUnreachable ? "unreachable" : "reachable"}`;
  }

  /** Sets random results of probes and of the path check. */
  #probe(): string {
    const cluster = pick(this.#random, OTHERS);
    const addresses = SERVICES.flatMap((service) => this.#endpointsOf(service, cluster)).map(
      ({ address }) => address,
    );
    const unresponsive = new Set(addresses.filter(() => this.#random() < 0.4));
    const all = pick<Pick<ProbeResults, "result">>(this.#random, [
      { result: "responsive" },
      { result: "unresponsive" },
      {},
    ]);
    const { path } = pick<Pick<ProbeResults, "path">>(this.#random, [
      { path: "responsive" },
      { path: "unresponsive" },
      {},
      {},
    ]);
    this.#daemon?.setProbeResults(cluster, { ...all, path, unresponsive });
    return `probes of ${cluster}: ${all.result}; path: ${path}; unresponsive endpoints: ${[...unresponsive].join(", ")}`;
  }

  #changeMemberPolicy(): string {
    const cluster = pick(this.#random, CLUSTERS);
    const policy = randomMemberPolicy(this.#random, this.#clock.wall());
    this.#memberPolicies.set(cluster, policy);
    this.#daemon?.memberPoliciesChanged();
    return `member policy of ${cluster}: ${JSON.stringify(policy)}`;
  }

  #changePolicy(): string {
    // The default rules prefer the own cluster, so the derived Service can have a selector.
    const rules = this.#random() < 0.4 ? DEFAULT_RULES : randomRules(this.#random, CLUSTERS);
    const of = (service: ServiceName): FailoverPolicy => {
      return { namespace: "shop", name: service, createdAtMs: 0, target: { kind: "import", service }, rules };
    };
    this.#policies = this.#random() < 0.2 ? [] : SERVICES.map(of);
    this.#daemon?.enqueueAll();
    return `policy: ${this.#policies.length === 0 ? "none" : JSON.stringify(rules)}`;
  }

  #toggleApi(): string {
    this.#isApiDown = !this.#isApiDown;
    if (this.#isApiDown) this.#cluster.api.goAway();
    else this.#cluster.api.comeBack();
    return `the API server is ${this.#isApiDown ? "down" : "up"}`;
  }

  /** Starts or ends a fault: the API server refuses random requests, or a webhook refuses all slices of one cluster. */
  #toggleBusy(): string {
    const { api } = this.#cluster;
    this.#isBusy = !this.#isBusy;
    const refused = this.#random() < 0.5 ? pick(this.#random, CLUSTERS) : undefined;
    this.#refused = this.#isBusy ? refused : undefined;
    api.fault = ({ resource, body }) => {
      if (!this.#isBusy) return undefined;
      if (refused !== undefined) {
        const isRefused = resource === SLICES && labelsOf(body)[SOURCE_CLUSTER_LABEL] === refused;
        return isRefused ? status(403, "Forbidden", "denied by policy") : undefined;
      }
      if (this.#random() < 0.7) return undefined;
      return status(pick(this.#random, [429, 500, 503]), "Busy", "too much to do");
    };
    if (!this.#isBusy) return "the API server is not busy";
    return refused === undefined ? "the API server is busy" : `the API server refuses slices of ${refused}`;
  }

  /** Stops the daemon, and starts another at once or later. */
  async #toggleDaemon(): Promise<string> {
    if (this.#daemon !== undefined) await this.#stop();
    if (this.#isApiDown || this.#random() < 0.5) return "no daemon runs";
    await this.#start();
    return "another daemon runs";
  }

  /** Checks that a restart without other changes neither changes DNS answers nor writes anything. */
  async #replaceDaemon(daemon: FailoverDaemon): Promise<void> {
    const isComparable = () =>
      !daemon.hasPathEvidence &&
      !this.#cluster.isSelectorSuspended(CART) &&
      SERVICES.every((service) => survivesRestart(daemon.table?.get(service)));
    if (!isComparable()) return;
    // Some writes follow seconds after a change. Wait for them, so that they do not count as writes of the restart.
    if (this.#cluster.sinceLastWriteMs < SETTLE_MS / 2) await this.#clock.advance(SETTLE_MS);
    if (!isComparable()) return; // A cluster may have expired during the wait.
    const before = this.#listAnswers(daemon);
    const { writes } = this.#cluster;
    this.steps.push("restart without other changes");
    await this.#stop();
    const next = await this.#start();
    assert.deepEqual(next.first, before, "a restart changes no DNS answer");
    await this.#clock.advance(SETTLE_MS);
    assert.equal(this.#cluster.writes, writes, "a restart writes nothing");
  }

  #listAnswers({ table }: FailoverDaemon): readonly string[] {
    return SERVICES.map((service) => {
      const imported = table?.get(service);
      return `${service}: ${(service === CART ? imported?.ips : imported && listedIn(imported))?.join()}`;
    });
  }

  async #start(): Promise<{ readonly first: readonly string[] }> {
    const daemon = new FailoverDaemon({
      self: EAST,
      client: this.#cluster.client,
      clock: this.#clock,
      random: this.#daemonRandom,
      expireAfterMs: EXPIRE_MS,
      place: PLACES.east,
      userPolicies: {
        policies: () => this.#policies,
        memberPolicyOf: (cluster) => ({
          pinned: false,
          revoked: false,
          ...this.#memberPolicies.get(cluster),
        }),
      },
    });
    const begun = daemon.begin().then(() => true);
    while (!(await Promise.race([begun, this.#clock.advance(100).then(() => false)])));
    const first = this.#listAnswers(daemon);
    this.#daemon = daemon;
    this.#downNodes.delete(EAST); // A new process has no results of the node check.
    this.#startedMs = this.#clock.now();
    this.#updateMembers();
    for (const cluster of OTHERS) this.#sendExports(cluster);
    return { first };
  }

  async #stop(): Promise<void> {
    const stopped = this.#daemon?.[Symbol.asyncDispose]().then(() => true);
    this.#daemon = undefined;
    while (!((await Promise.race([stopped, this.#clock.advance(1_000).then(() => false)])) ?? true));
  }

  #updateMembers(suspects: readonly ClusterId[] = []): void {
    const members = CLUSTERS.map((cluster): MemberView => {
      const place = PLACES[cluster as keyof typeof PLACES];
      const record = { cluster, instanceUid: "", addresses: [], softwareVersion: "", ...place };
      const sinceMs = this.#unreachableSince.get(cluster) ?? 0;
      return memberView(cluster, {
        verdict: suspects.includes(cluster) ? "suspect" : this.#peerStateOf(cluster),
        sinceMs,
        record: { ...record, state: "alive", drainSeconds: 0 },
      });
    });
    const reachableCount = CLUSTERS.length - this.#unreachableSince.size;
    this.#daemon?.setMembers(members, reachableCount * 2 <= CLUSTERS.length);
  }

  #peerStateOf(cluster: ClusterId): PeerState {
    const sinceMs = this.#unreachableSince.get(cluster);
    if (sinceMs === undefined) return "connected";
    const isNew = this.#clock.now() - this.#startedMs < UNKNOWN_MS;
    const startedWallMs = this.#clock.wall() - this.#clock.now() + this.#startedMs;
    return isNew && sinceMs < startedWallMs ? "unknown" : "unreachable";
  }

  // The following methods check the rules of failover.

  /**
   * Called before a write. The returned function checks that the write leads towards the chosen endpoints, and has not
   * removed the last endpoint of a port while another endpoint is ready.
   */
  #checkWrite(): () => void {
    const reached = PORTS.map(({ name }) => this.#cluster.reached(CART, name));
    const read = this.#cluster.readyBackends(CART);
    return () => {
      const imported = this.#daemon?.table?.get(CART);
      this.#cluster.checkSlicesByName(CART);
      if (imported !== undefined && this.#hasCurrentPods(imported))
        checkApproachesChosen(imported, read, this.#cluster.readyBackends(CART));
      this.#checkCompleted().catch((cause: unknown) => {
        this.#cluster.failure ??= cause;
      });
      PORTS.forEach(({ name }, at) => {
        const before = reached[at]!;
        if (imported === undefined || before.length === 0 || !this.#hasCurrentPods(imported)) return;
        const isLeft = this.#cluster.reached(CART, name).length > 0;
        // While the API server refuses the slices of a cluster, a write may remove endpoints that are not ready.
        if (this.#refused !== undefined && !before.some((address) => isReady(imported, address))) return;
        assert.ok(
          isLeft || !hasReady(imported, name),
          `a write left no endpoint for ${name}: before ${before.join()}`,
        );
      });
    };
  }

  /** If a write was the last one of a change, checks that the data plane reads exactly the chosen endpoints. */
  async #checkCompleted(): Promise<void> {
    const daemon = this.#daemon;
    const imported = daemon?.table?.get(CART);
    const writtenMs = this.#clock.now();
    await this.#clock.sleep(COMPLETED_MS);
    const isFaulty = this.#isApiDown || this.#isBusy || writtenMs < this.#busyMs + RETRIED_MS;
    const isChanged = this.#disturbedMs > writtenMs || this.#daemon?.table?.get(CART) !== imported;
    if (imported === undefined || isFaulty || isChanged || this.#cluster.sinceLastWriteMs < COMPLETED_MS)
      return;
    if (this.#hasCurrentPods(imported)) checkReadsChosen(imported, this.#cluster.readyBackends(CART));
  }

  /** Whether the daemon has received the current state of the pods of this cluster. */
  #hasCurrentPods({ clusters }: ImportedService): boolean {
    const known = clusters.find(({ own }) => own)?.endpoints.map(({ endpoint }) => endpoint) ?? [];
    const readyOf = (pods: readonly Endpoint[]) =>
      pods.flatMap(({ address, family, ready }) => (ready && family === "IPv4" ? [address] : [])).join();
    return readyOf(known) === readyOf([...this.#cluster.podsOf(CART), ...this.#cluster.machinesOf(CART)]);
  }

  /** Checks that kube-proxy already has reserve endpoints for the case that all pods of this cluster fail. */
  #checkReserve(): void {
    const prepared = this.#cartWithReserve;
    for (const { name } of PORTS) {
      if (prepared === undefined || !hasReserve(prepared, name)) continue;
      assert.ok(this.#cluster.reached(CART, name).length > 0, `no reserve for port ${name}`);
    }
  }

  /**
   * Checks that clients of the headless service do not use an unreachable cluster if another one is ready. Clients may still use
   * addresses from their DNS caches until these expire.
   */
  #checkClients(): void {
    const db = this.#daemon?.table?.get(DB);
    const used = this.#clients.map((client) => client.addresses(this.#clock.now(), () => db && listedIn(db)));
    // A restarted daemon needs `UNKNOWN_MS` to mark clusters as unreachable again.
    const lastChangeMs = Math.max(this.#disturbedMs, this.#startedMs + UNKNOWN_MS);
    const isSettled = this.#clock.now() - lastChangeMs >= SETTLE_MS;
    if (!isSettled || db === undefined || !hasTrusted(db)) return;
    const silent = db.clusters.flatMap(({ cluster, eligibility }) =>
      eligibility?.kind === "unreachable" || eligibility?.kind === "expired" ? [cluster] : [],
    );
    const lost = new Set(
      silent.flatMap((cluster) => this.#endpointsOf(DB, cluster)).map(({ address }) => address),
    );
    for (const addresses of used) {
      assert.ok(addresses.length > 0, "a headless name has addresses");
      assert.ok(!addresses.some((address) => lost.has(address)), "no client uses an unreachable cluster");
    }
  }

  async #check(): Promise<void> {
    if (this.#cluster.failure !== undefined) throw this.#cluster.failure;
    this.#checkReserve();
    this.#attached.check(this.#daemon?.statesOf(CART).find(({ cluster }) => cluster === EAST));
    this.#checkClients();
    const daemon = this.#daemon;
    const table = daemon?.table;
    if (daemon === undefined || table === undefined) return;
    await daemon.settled();
    const { batches } = daemon;
    daemon.enqueueAll();
    await daemon.settled();
    assert.equal(daemon.batches, batches, "without a change of input nothing changes");
    for (const service of SERVICES) {
      const imported = daemon.table?.get(service) ?? assert.fail(`${service} is gone`);
      checkLoads(imported);
      checkDownNodesAvoided(imported);
      checkAgreement(imported, daemon.statesOf(service), OTHERS);
      if (service === DB) checkNames(imported);
      else checkSlices(imported);
    }
    if (this.#isBusy) this.#busyMs = this.#clock.now();
    const settledAtMs = Math.max(this.#disturbedMs + SETTLE_MS, this.#busyMs + RETRIED_MS);
    if (this.#clock.now() < settledAtMs || this.#isApiDown) return;
    if (!this.#isUpToDate(daemon)) await this.#clock.advance(WRITTEN_MS); // An expired timer may have caused a write.
    this.#checkSettled(daemon);
    if (this.#random() < 0.2) await this.#replaceDaemon(daemon);
  }

  #isUpToDate({ table }: FailoverDaemon): boolean {
    const cart = table?.get(CART);
    return PORTS.every(
      ({ name }) => cart && this.#cluster.reached(CART, name).join() === expectedAt(cart, name).join(),
    );
  }

  /** Checks the rules that apply after the daemon has written everything. */
  #checkSettled(daemon: FailoverDaemon): void {
    const cart = daemon.table?.get(CART) ?? assert.fail();
    const [address] = cart.ips;
    this.#address ??= address;
    assert.equal(address, this.#address, "the ClusterSet IP does not change");
    for (const { name } of PORTS)
      assert.deepEqual(
        this.#cluster.reached(CART, name),
        expectedAt(cart, name),
        `kube-proxy has the expected endpoints for port ${name}`,
      );
    checkReadsChosen(cart, this.#cluster.readyBackends(CART));
    checkOwnMarks(cart, this.#downNodesOf(EAST));
    this.#cluster.checkCilium(CART);
    assert.deepEqual(daemon.sliceProblems, [], "the check of slices agrees with the model of kube-proxy");
    this.#cartWithReserve = cart;
    this.#attached.checkSettled(cart);
    const hints = this.#cluster.hintsOf(CART);
    assert.ok(
      hints.every((count) => count > 0) || hints.every((count) => count === 0),
      "either all ready endpoints have hints, or none",
    );
    for (const service of SERVICES) for (const cluster of OTHERS) this.#checkKept(daemon, service, cluster);
  }

  /** Checks that endpoints of an unreachable cluster are not removed before they expire. */
  #checkKept(daemon: FailoverDaemon, service: ServiceName, cluster: ClusterId): void {
    const sinceMs = this.#unreachableSince.get(cluster);
    if (sinceMs !== undefined && this.#clock.wall() - sinceMs >= EXPIRE_MS) return;
    const written = this.#cluster.addressesOf(service, cluster);
    const seen = daemon.table?.get(service)?.clusters.find((each) => each.cluster === cluster);
    const addresses =
      seen?.endpoints.flatMap(({ endpoint: { family, address } }) => (family === "IPv4" ? address : [])) ??
      [];
    assert.deepEqual(
      addresses.filter((address) => !written.has(address)),
      [],
      `endpoints of ${cluster} were removed before they expired`,
    );
  }
}
