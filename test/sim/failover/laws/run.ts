import { isDeepStrictEqual } from "node:util";
import type { ImportedService } from "../../../../src/model/imported-service.ts";
import { type ClusterId, parseServiceName } from "../../../../src/model/names.ts";
import type { TermClaim } from "../../../../src/model/term.ts";
import {
  ATTACH_ANNOTATION,
  ATTACH_CLUSTERS_ANNOTATION,
  DRAIN_ANNOTATION,
  OUTSIDE_ANNOTATION,
  TERM_ANNOTATION,
} from "../../../../src/model/well-known-labels.ts";
import { defined, fields } from "../../../../src/text/json.ts";
import { EXPORTS, memberView } from "../../../kubernetes/world.ts";
import { CART, EAST, HTTP } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { seededRandom } from "../../world/random.ts";
import { FailoverCluster } from "../cluster.ts";
import { SimulatedDaemon } from "../daemon.ts";
import { type Log, memberRecord } from "../gossip.ts";
import { SECOND_MS, UNKNOWN_MS } from "../scene.ts";
import { type Cluster, isIsolated, type Setup, type State } from "./history.ts";
import { ADMIN, endpointOf, Peer, setNodes } from "./peer.ts";
import type { Step } from "./steps.ts";

const BASKET = parseServiceName("shop/basket");
/** The history begins after the first pods have become the sizes. */
const START_MS = 70 * SECOND_MS;

/** The import, and the two Services that are attached to it. */
export type Views = ReadonlyMap<string, ImportedService>;

/** What a run shows directly before a step, directly after it, and when the next one is due. */
export interface Moments {
  readonly step: Step;
  readonly before: Views;
  readonly first: Views;
  /** So long before `last` that the leader has stored it by then. */
  readonly stored: Views;
  readonly last: Views;
}

/** Plays states of a history on the real pipeline of east. The other clusters and the conclusions of the checks are scripted. */
export class Run implements AsyncDisposable {
  readonly clock = new VirtualClock();
  daemon!: SimulatedDaemon;
  readonly #setup: Setup;
  readonly #hasIdlePort: boolean;
  readonly #cluster: FailoverCluster;
  readonly #peers = new Map<ClusterId, Peer>();
  /** The last log of each peer that has left it. */
  readonly #sent = new Map<ClusterId, Log>();
  readonly #startedMs = new Map<SimulatedDaemon, number>();
  #state: State;

  constructor(setup: Setup, start: State, hasIdlePort = false) {
    this.#setup = setup;
    this.#hasIdlePort = hasIdlePort;
    this.#state = start;
    const ports = start.clusters[0]!.hasAdminPort ? [ADMIN, HTTP] : [HTTP];
    this.#cluster = new FailoverCluster(
      this.clock,
      ports.map((port) => ({ ...port, targetPort: port.port + 8_000 })),
    );
  }

  get views(): Views {
    const { services } = this.daemon.kubernetes.controllers!.attached;
    const attached = [CART, BASKET].map(
      (name) => [`Service ${name}`, services.attachmentOf(name)?.view] as const,
    );
    const all = [[CART, this.daemon.table.get(CART)] as const, ...attached];
    return new Map(all.flatMap(([name, view]) => (view === undefined ? [] : [[name, view] as const])));
  }

  async begin(): Promise<void> {
    const { rules, attachedClusters, hasOutsideClients } = this.#setup;
    const cluster = this.#cluster;
    for (const { id } of this.#state.clusters.slice(1)) {
      this.#peers.set(id, new Peer(id, this.clock));
      await this.#peers.get(id)!.start();
    }
    cluster.serve(CART, false, hasOutsideClients ? { [OUTSIDE_ANNOTATION]: "Pods" } : undefined);
    cluster.setRules(CART, rules);
    const annotations = fields(
      defined({ [ATTACH_ANNOTATION]: "cart", [ATTACH_CLUSTERS_ANNOTATION]: attachedClusters }),
    );
    for (const name of ["cart", "basket"]) cluster.annotate(name, annotations);
    this.#writeObjects(undefined);
    this.daemon = await this.#startDaemon(true);
    await this.advanceTo(0);
  }

  /** Applies a state, and lets the daemons react without letting time pass. */
  async apply(state: State): Promise<void> {
    const before = this.#state;
    this.#state = state;
    this.#writeObjects(before);
    await this.clock.advance(0);
    const conclusionsOf = ({ clusters }: State) =>
      clusters.map(({ path, pods }) => [
        path,
        pods.flatMap(({ address, finding }) => (finding ? [address, finding] : [])),
      ]);
    for (const daemon of this.#startedMs.keys()) {
      this.#inform(daemon);
      if (!isDeepStrictEqual(conclusionsOf(state), conclusionsOf(before)))
        daemon.pipeline.resolver.enqueue([CART]);
    }
    await this.#settle();
  }

  /** @param second of the history */
  async advanceTo(second: number): Promise<void> {
    const endMs = START_MS + second * SECOND_MS;
    for (const [daemon, startedMs] of this.#startedMs) {
      const waitMs = startedMs + UNKNOWN_MS - this.clock.now();
      if (waitMs <= 0 || this.clock.now() + waitMs > endMs) continue;
      await this.clock.advance(waitMs);
      this.#inform(daemon);
    }
    await this.clock.advance(endMs - this.clock.now());
    await this.#settle();
  }

  async restart(): Promise<void> {
    await this.#stop(this.daemon);
    this.daemon = await this.#startDaemon(true);
  }

  async startFollower(): Promise<void> {
    if (this.#startedMs.size === 1) await this.#startDaemon(false);
  }

  async changeLeader(): Promise<void> {
    await this.startFollower();
    await this.#stop(this.daemon);
    this.daemon = [...this.#startedMs.keys()][0]!;
    this.daemon.becomeLeader();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const part of [...this.#startedMs.keys(), ...this.#peers.values()])
      await part[Symbol.asyncDispose]();
    this.#cluster.close();
  }

  async #settle(): Promise<void> {
    for (const daemon of this.#startedMs.keys()) await daemon.settled();
    await this.clock.advance(0);
    if (this.#cluster.failure !== undefined) throw this.#cluster.failure;
  }

  async #stop(daemon: SimulatedDaemon): Promise<void> {
    this.#startedMs.delete(daemon);
    await daemon[Symbol.asyncDispose]();
  }

  async #startDaemon(isLeader: boolean): Promise<SimulatedDaemon> {
    const { clock } = this;
    const member = memberRecord(EAST, { region: "", zone: "", instanceUid: this.#cluster.instanceUid });
    const options = { member, client: this.#cluster.client, clock, random: seededRandom("daemon"), isLeader };
    const daemon = await SimulatedDaemon.start(options, (started) => this.#scriptChecks(started));
    this.#startedMs.set(daemon, clock.now());
    this.#inform(daemon);
    return daemon;
  }

  /** A new process has the same conclusions, because the leader stores them. */
  #scriptChecks({ pipeline: { health } }: SimulatedDaemon): void {
    const find = (cluster: ClusterId) => this.#state.clusters.find(({ id }) => id === cluster);
    health.evidenceOf = (cluster) => find(cluster)?.path;
    health.healthOf = (_service, cluster) => ({
      isResponsive: find(cluster)?.path === "responsive",
      findingsOf: ({ address }) =>
        find(cluster)!.pods.flatMap((pod) => (pod.address === address && pod.finding) || []),
    });
  }

  /** Writes what has changed to the API servers. */
  #writeObjects(before: State | undefined): void {
    const { clusters, isPaused } = this.#state;
    const [east] = clusters as [Cluster];
    for (const [at, each] of clusters.entries()) {
      const { id, weight, drain } = each;
      if (isDeepStrictEqual(each, before?.clusters[at]) && isPaused === before?.isPaused) continue;
      const spec = {
        weight,
        drain: drain === "cluster" ? {} : undefined,
        pause: isPaused && id === EAST ? {} : undefined,
      };
      this.#cluster.setMember(id, fields(defined(spec)));
      this.#peers.get(id)?.setNodes(each);
    }
    setNodes(this.#cluster.api, east);
    this.#cluster.setPods(CART, east.pods.map(endpointOf));
    const { term, isCleared } = this.#claimOf(EAST) ?? { term: 0 };
    const annotations = defined({
      [TERM_ANNOTATION]: isCleared ? `${term}:cleared` : String(term),
      [DRAIN_ANNOTATION]: east.drain === "export" ? "true" : undefined,
    });
    this.#cluster.api.edit(EXPORTS, CART, (object) => {
      object.metadata = { ...fields(object.metadata), annotations: fields(annotations) };
    });
  }

  /** As after `causeway promote`, only one export has a term. */
  #claimOf(cluster: ClusterId): TermClaim | undefined {
    const { primary } = this.#state;
    return primary?.cluster === cluster
      ? { term: primary.term, ...(primary.isCleared && { isCleared: true }) }
      : undefined;
  }

  /** Gives a daemon what gossip and the node check would. */
  #inform(daemon: SimulatedDaemon): void {
    const { clusters } = this.#state;
    const { clock } = this;
    const startedMs = this.#startedMs.get(daemon)!;
    const members = clusters.map(({ id, silentSince }) => {
      if (silentSince === undefined) return memberView(id);
      const silentMs = START_MS + silentSince * SECOND_MS;
      const isUnknown = silentMs < startedMs && clock.now() - startedMs < UNKNOWN_MS;
      return memberView(id, {
        verdict: isUnknown ? "unknown" : "unreachable",
        sinceMs: clock.wall() - clock.now() + silentMs,
      });
    });
    const connected = clusters.filter(({ silentSince }) => silentSince === undefined);
    daemon.gossip.setMembers(members, isIsolated(this.#state));
    for (const each of connected.slice(1)) {
      const options = { ...this.#setup, claim: this.#claimOf(each.id), hasIdlePort: this.#hasIdlePort };
      this.#sent.set(each.id, this.#peers.get(each.id)!.logOf(each, options));
    }
    // Any connected peer relays the logs of silent ones.
    if (connected.length > 1) for (const log of this.#sent.values()) daemon.gossip.receive(log);
    const down = clusters[0]!.pods.filter(({ isNodeDown }) => isNodeDown);
    daemon.kubernetes.controllers!.exports.nodes.setDown(new Set(down.map((pod) => endpointOf(pod).node!)));
  }
}
