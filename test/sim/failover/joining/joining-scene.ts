import type { Result } from "../../../../src/health/handshake/result.ts";
import type { PeerState } from "../../../../src/model/member.ts";
import { type ClusterId, parseServiceName } from "../../../../src/model/names.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import type { ServiceRecord } from "../../../../src/model/record.ts";
import type { Problem } from "../../../../src/problems/problem.ts";
import type { JsonObject } from "../../../../src/text/json.ts";
import { CHECK_PORT, Network } from "../../../health/network.ts";
import { CRDS, memberView } from "../../../kubernetes/world.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { seededRandom } from "../../world/random.ts";
import { loadVersion } from "../against/version.ts";
import { FailoverCluster } from "../cluster.ts";
import type { SimulatedDaemon } from "../daemon.ts";
import { type Log, logOf, memberRecord } from "../gossip.ts";
import { hostsPublishedWithEmptySlice, putReplicaSlice } from "./replica-slice.ts";

export const OTHER_APPLICATION = "another application";
export const NOTHING = "nothing";
const SAMPLE_MS = 500;
const POD_PORT = { ...HTTP, port: 8080 };
const BLOG = parseServiceName("blog/web");
/** The pod that `SimulatedDaemon` tries to find out whether an egress policy blocks it. */
const CONTROL_POD = "10.1.9.9";
const TODAY = await loadVersion();

/** A cluster that joins from Git, so that no command checks anything. Scenes change its fields. */
export interface JoiningPeer {
  readonly daemon: string;
  /** The pods of shop/cart. */
  pods: readonly string[];
  /** Whether east has a route to its pods. A local pod with the same address always wins. */
  hasRoute: boolean;
  /** What a firewall or NetworkPolicy hides from the daemon of east, but not from its clients. */
  hidden?: "port 7301" | "everything" | undefined;
  /** The pods of blog/web, which admit the daemon in any case. */
  blogPods?: readonly string[];
  isCheckOff?: boolean;
  /** The addresses that it publishes for checks. Default: that of its daemon. */
  publishedHosts?: readonly string[] | undefined;
  /** A sidecar accepts connections at every port of its daemon. */
  hasSidecar?: boolean;
  verdict?: PeerState | undefined;
  readonly network?: string;
  readonly balancer?: string;
  readonly record?: Partial<ServiceRecord>;
  /** The spec of its ClusterSetMember. */
  readonly spec?: JsonObject;
  /** The address at which east reaches one of its pods. */
  readonly translate?: (address: string) => string;
}

/** The pod network of east. The pod at index 1 of a list runs on node `n1`. */
export interface LocalNetwork {
  readonly objects: readonly PluginObject[];
  readonly replicas: readonly string[];
  /** The pods of another application, which listens at the port of shop/cart. */
  readonly others: readonly string[];
  readonly network?: string;
  readonly isCheckOff?: boolean;
}

interface PluginObject {
  readonly resource: string;
  readonly object: JsonObject;
}

export function ipPool(cidr: string, more: JsonObject = {}, group = "crd.projectcalico.org"): PluginObject {
  const metadata = { name: cidr.replaceAll(/\W/g, "-") };
  return { resource: `ippools.${group}`, object: { metadata, spec: { cidr, ...more } } };
}

export function ciliumNode(name: string, range: string): PluginObject {
  const object = { metadata: { name }, spec: { ipam: { podCIDRs: [range] } } };
  return { resource: "ciliumnodes.cilium.io", object };
}

/** The cluster east, with the real pipeline and health check, and what the connections of its clients to shop/cart reach. */
export class JoiningScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly cluster = new FailoverCluster(this.clock, [{ ...HTTP, targetPort: POD_PORT.port }]);
  readonly peers = new Map<ClusterId, JoiningPeer>();
  /** The addresses of local pods of another application. */
  readonly others: Set<string>;
  /** The name of the Service that clients use. Default: the derived Service. */
  attachedService: string | undefined;
  readonly #local: LocalNetwork;
  readonly #seed: string;
  readonly #logs = new Map<string, Log>();
  readonly #views = new Map<string, ReturnType<typeof memberView>>();
  /** The running daemons, the leader first. */
  #replicas: Replica[] = [];

  constructor(local: LocalNetwork, seed = "joining") {
    this.#local = local;
    this.#seed = seed;
    this.others = new Set(local.others);
    const { api } = this.cluster;
    for (const name of ["blog", "causeway-system"]) api.put("namespaces", { metadata: { name } });
    for (const name of ["n0", "n1", "n2"]) api.put("nodes", { metadata: { name } });
    for (const each of local.objects) this.put(each);
    this.listReplicas(local.replicas);
    this.cluster.setMember(EAST, {});
  }

  get leader(): SimulatedDaemon {
    return this.#replicas[0]!.daemon;
  }

  get hasFollower(): boolean {
    return this.#replicas.length > 1;
  }

  /** For each endpoint that clients use: the cluster of the pod that they reach, {@link OTHER_APPLICATION} or {@link NOTHING}. */
  get reached(): readonly string[] {
    return this.addressesInUse.map((host) => this.#listenerAt(host)).sort();
  }

  get addressesInUse(): readonly string[] {
    const { cluster, attachedService } = this;
    return attachedService ? cluster.reachedAt(attachedService, HTTP.name) : cluster.reached(CART, HTTP.name);
  }

  get problems(): readonly Problem[] {
    return TODAY.listProblems(this.leader, this.clock.wall());
  }

  put({ resource, object }: PluginObject): void {
    const { api } = this.cluster;
    if (api.get(CRDS, resource) === undefined) api.put(CRDS, { metadata: { name: resource } });
    api.put(resource, object);
  }

  listReplicas(addresses: readonly string[]): void {
    putReplicaSlice(this.cluster.api, addresses);
  }

  /** Empties the EndpointSlice that lists the daemon of a peer, which keeps running. */
  async unlistDaemonOf(id: ClusterId): Promise<void> {
    const peer = this.peers.get(id)!;
    peer.publishedHosts = await hostsPublishedWithEmptySlice(peer.daemon);
  }

  /** Exports shop/cart from east with these pods. */
  setOwnPods(addresses: readonly string[]): void {
    if (this.cluster.api.get("services", CART) === undefined) this.cluster.serve(CART, false);
    const pods = addresses.map((address, at) => makeEndpoint(address, { node: `n${at}` }));
    this.cluster.setPods(CART, pods);
  }

  join(id: ClusterId, peer: JoiningPeer): JoiningPeer {
    this.peers.set(id, peer);
    this.cluster.setMember(id, peer.spec ?? {});
    return peer;
  }

  /** Replaces all replicas with one new process. @param contactDelayMs the time until it reaches the peers */
  async restart(contactDelayMs = 0, start = TODAY.start): Promise<void> {
    await this.stop();
    await this.#start(true, contactDelayMs, start);
  }

  startFollower(): Promise<void> {
    return this.#start(false, 0, TODAY.start);
  }

  /** Stops the leader, and gives its Lease to the follower. */
  async handOver(): Promise<void> {
    await this.#replicas.shift()!.daemon[Symbol.asyncDispose]();
    const { leader } = this;
    leader.becomeLeader();
    void leader.pipeline.takeover.readyToSign().then(() => {
      leader.gossip.maySign = true;
    });
  }

  async stop(): Promise<void> {
    for (const { daemon } of this.#replicas.splice(0)) await daemon[Symbol.asyncDispose]();
  }

  /** Lets time pass, in which the daemons receive the changes of the peers. @param check called twice a second */
  async run(seconds: number, check?: () => void): Promise<void> {
    for (let leftMs = seconds * 1_000; leftMs > 0; leftMs -= SAMPLE_MS) {
      for (const replica of this.#replicas) this.#gossipTo(replica);
      await this.clock.advance(SAMPLE_MS);
      check?.();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    this.cluster.close();
  }

  async #start(isLeader: boolean, contactDelayMs: number, start: typeof TODAY.start): Promise<void> {
    const { clock } = this;
    const random = seededRandom(`${this.#seed} ${clock.now()}`);
    const network = new Network(clock, random);
    network.faults.add((address) => this.#handshakeWith(address));
    const options = {
      member: memberRecord(EAST, { network: this.#local.network ?? "" }),
      client: this.cluster.client,
      clock,
      random,
      isLeader,
      followsLeader: true,
      network: { ...network.options, ...(this.#local.isCheckOff && { whyOff: "The check is off" }) },
    };
    const daemon = await start(options, ({ gossip }) => {
      gossip.maySign = isLeader;
    });
    this.#replicas.push({ daemon, contactMs: clock.now() + contactDelayMs, verdicts: "" });
  }

  #gossipTo(replica: Replica): void {
    const { gossip } = replica.daemon;
    if (replica.daemon !== this.leader) gossip.receive(this.leader.gossip.log);
    if (this.clock.now() < replica.contactMs) return;
    for (const [id, peer] of this.peers) gossip.receive(this.#logOf(id, peer));
    const views = Array.from(this.peers, ([id, { verdict = "connected" }]) => this.#viewOf(id, verdict));
    const verdicts = views.map(({ verdict }) => verdict).join();
    if (verdicts !== replica.verdicts) gossip.setMembers([memberView(EAST), ...views], false);
    replica.verdicts = verdicts;
  }

  #viewOf(id: ClusterId, verdict: PeerState): ReturnType<typeof memberView> {
    if (this.#views.get(id)?.verdict !== verdict)
      this.#views.set(id, memberView(id, { verdict, sinceMs: this.clock.wall() }));
    return this.#views.get(id)!;
  }

  #logOf(id: ClusterId, peer: JoiningPeer): Log {
    const { daemon, pods, blogPods = [], isCheckOff, network = "", balancer } = peer;
    const hosts = isCheckOff ? [] : (peer.publishedHosts ?? [daemon]);
    return this.#logs.getOrInsertComputed(JSON.stringify([id, pods, blogPods, hosts]), () => {
      const endpointsOf = (addresses: readonly string[]) =>
        addresses.map((address, at) => makeEndpoint(address, { node: `${id}${at}`, ports: [POD_PORT] }));
      const addresses = balancer === undefined ? [] : [{ address: balancer, family: "IPv4" } as const];
      const external = { externalAddresses: { kind: "LoadBalancer", addresses, ports: [POD_PORT] } } as const;
      const checkAddresses = hosts.map((host) => `${host}:${CHECK_PORT}`);
      const record = { ...(balancer && external), ...peer.record };
      return logOf(memberRecord(id, { network, ...(hosts.length > 0 && { checkAddresses }) }), [
        ...(pods.length > 0 ? [makeState(id, record, endpointsOf(pods))] : []),
        ...(blogPods.length > 0 ? [makeState(id, { service: BLOG }, endpointsOf(blogPods))] : []),
      ]);
    });
  }

  #listenerAt(host: string): string {
    if (this.others.has(host) || host === CONTROL_POD) return OTHER_APPLICATION;
    if (this.cluster.podsOf(CART).some(({ address }) => address === host)) return EAST;
    for (const [id, peer] of this.peers)
      if (host === peer.balancer || isOneOf(peer, peer.pods, host)) return id;
    return NOTHING;
  }

  #handshakeWith({ host, port }: HostPort): Result {
    const atPod = port === POD_PORT.port ? "accepted" : "refused";
    if (host === CONTROL_POD) return "accepted";
    const listener = this.#listenerAt(host);
    if (listener === OTHER_APPLICATION || listener === EAST) return atPod;
    for (const [id, peer] of this.peers) {
      if (isOneOf(peer, peer.blogPods ?? [], host)) return atPod;
      if (peer.hidden === "everything") continue;
      if (listener === id) return atPod;
      if (!isOneOf(peer, [peer.daemon], host) || peer.hidden) continue;
      return port === CHECK_PORT || peer.hasSidecar ? "accepted" : "refused";
    }
    return "timedOut";
  }
}

interface Replica {
  readonly daemon: SimulatedDaemon;
  readonly contactMs: number;
  /** The states of the peers that it has last received. */
  verdicts: string;
}

/** Whether a packet from east to a host arrives at one of these pods of a peer. */
function isOneOf(peer: JoiningPeer, pods: readonly string[], host: string): boolean {
  if (!peer.hasRoute || peer.verdict === "unreachable") return false;
  return pods.some((pod) => (peer.translate?.(pod) ?? pod) === host);
}
