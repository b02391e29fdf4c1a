import { LRUCache } from "lru-cache";
import { familyOf } from "../model/address.ts";
import { formatHostPort, parseHostPort } from "../model/host-port.ts";
import type { MemberView } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import { notChecked, type PathView } from "../model/path.ts";
import type { IpFamily } from "../model/record.ts";
import { isOtherNetwork } from "../resolve/selection/cross-network.ts";
import type { Table } from "../resolve/table/table.ts";
import type { Clock } from "../runtime/clock.ts";
import { inSlices } from "../runtime/event-loop.ts";
import type { PathClient } from "./path-protocol.ts";
import { type DaemonTarget, type EndpointTarget, hasFailed, PeerPath } from "./peer-path.ts";
import { PeerServices, type RealEndpoint } from "./peer-services.ts";

/** Each tick starts at most one routine check, so the load of an idle daemon does not grow with the clusterset. */
const TICK_MS = 1_000;
/** Minimum time between routine checks of a peer that receives traffic from this cluster, and of any other peer. */
const IN_USE_INTERVAL_MS = 3_000;
const UNUSED_INTERVAL_MS = 30_000;
/** Maximum number of further checks per tick: of new addresses, and to confirm a failure or a recovery. */
export const MAX_DUE_CHECKS = 8;
/** A peer that keeps changing its addresses must leave some of these checks to the others. */
const MAX_DUE_CHECKS_PER_PEER = 4;
/** Maximum number of peers per tick whose endpoints are tried. */
const MAX_ENDPOINT_ROUNDS = 2;
export const ENDPOINTS_PER_PEER = 3;
/** Maximum number of connections that one endpoint ever accepts from this process. MySQL blocks a host after 100. */
export const MAX_CONNECTIONS_PER_ENDPOINT = 20;
/** While a path is not working, endpoints that failed are tried again after this time. A failed attempt reaches no program. */
const RETRY_MS = 10_000;

interface PathCheckOptions {
  readonly client: Pick<PathClient, "checkDaemon" | "tryEndpoint">;
  readonly clock: Clock;
  readonly network: string;
  /** IP families of this pod. */
  readonly families: readonly IpFamily[];
  readonly table: () => Table;
  /** Whether the path to a cluster worked before this process started. */
  readonly hasWorked: (cluster: ClusterId) => boolean;
  /** Called when the state of a path changes. */
  readonly onChanged: (cluster: ClusterId, path: PathView) => void;
}

interface Peer {
  readonly path: PeerPath;
  /** The revision of the peer's services from which its endpoints were chosen. */
  revision: number;
  isTryingEndpoints: boolean;
  /** Monotonic time at which endpoints were last tried. */
  triedMs: number;
}

/**
 * Checks continuously that pods of this cluster reach the pods of each peer: see deploy/manual/checks.md. This class decides when
 * to connect, and {@link PeerPath} what the results mean.
 */
export class PathCheck implements Disposable {
  readonly counts = { daemon: { responded: 0, failed: 0 }, endpoint: { responded: 0, failed: 0 } };
  readonly #options: PathCheckOptions;
  readonly #services = new PeerServices();
  #peers = new Map<ClusterId, Peer>();
  #unchecked = new Map<ClusterId, string>();
  /** Number of accepted connections by endpoint. */
  readonly #connectionCounts = new LRUCache<string, number>({ maxSize: 10_000, sizeCalculation: () => 1 });
  #table: Table | undefined;
  #timer: Disposable;
  #isClosed = false;

  constructor(options: PathCheckOptions) {
    this.#options = options;
    this.#timer = options.clock.setTimer(TICK_MS, () => void this.#tick());
  }

  viewOf(cluster: ClusterId): PathView {
    const view = this.#peers.get(cluster)?.path.view(this.#services.countInUse(cluster));
    return view ?? notChecked(this.#unchecked.get(cluster) ?? UNKNOWN_ADDRESSES);
  }

  membersChanged(members: readonly MemberView[]): void {
    const before = this.#peers;
    this.#peers = new Map();
    this.#unchecked = new Map();
    for (const member of members.filter(({ self }) => !self)) {
      const { cluster, verdict } = member;
      const addresses = this.#addressesOf(member);
      if (typeof addresses === "string") {
        this.#unchecked.set(cluster, addresses);
        continue;
      }
      const peer = before.get(cluster) ?? this.#newPeer(cluster);
      peer.path.setPeer(verdict, addresses);
      this.#peers.set(cluster, peer);
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer[Symbol.dispose]();
  }

  /** @returns the addresses to check, or why the member is not checked */
  #addressesOf({ record, verdict }: MemberView): readonly string[] | string {
    if (verdict === "left" || verdict === "revoked") return "The cluster is no longer a member";
    if (record === undefined) return UNKNOWN_ADDRESSES;
    if (isOtherNetwork(this.#options, record)) return `The cluster is in another network (${record.network})`;
    if (record.checkAddresses === undefined)
      return "The cluster does not respond to path checks: its version is older, or its check is off";
    const usable = record.checkAddresses.filter((address) => {
      const host = parseHostPort(address)?.host;
      return host !== undefined && this.#options.families.includes(familyOf(host));
    });
    return usable.length > 0 ? usable : "The daemons of the two clusters have no IP family in common";
  }

  #newPeer(cluster: ClusterId): Peer {
    const path = new PeerPath(cluster, this.#options.hasWorked(cluster));
    return { path, revision: 0, isTryingEndpoints: false, triedMs: -Infinity };
  }

  async #tick(): Promise<void> {
    const { clock, table } = this.#options;
    if (this.#peers.size > 0 && table() !== this.#table) {
      const current = table();
      await inSlices((untilMs) => !this.#services.update(current, () => performance.now() >= untilMs));
      this.#table = current;
    }
    if (this.#isClosed) return;
    this.#timer = clock.setTimer(TICK_MS, () => void this.#tick());
    const peers = [...this.#peers.values()];
    for (const peer of peers) this.#chooseEndpoints(peer);
    this.#startDueChecks(peers);
    this.#startRoutineCheck(peers);
    const waiting = peers.filter((peer) => this.#endpointsToTry(peer).length > 0);
    for (const peer of this.#inUseFirst(waiting.sort((a, b) => a.triedMs - b.triedMs)).slice(
      0,
      MAX_ENDPOINT_ROUNDS,
    ))
      void this.#tryEndpoints(peer);
  }

  #inUseFirst(peers: readonly Peer[]): readonly Peer[] {
    return peers.toSorted((a, b) => Number(this.#isInUse(b)) - Number(this.#isInUse(a)));
  }

  #isInUse({ path }: Peer): boolean {
    return this.#services.countInUse(path.cluster) > 0;
  }

  #startDueChecks(peers: readonly Peer[]): void {
    const isWaiting = ({ isDue, isBeingChecked }: DaemonTarget) => isDue && !isBeingChecked;
    const due = this.#inUseFirst(peers.filter(({ path }) => path.daemons.some(isWaiting))).flatMap((peer) =>
      peer.path.daemons
        .filter(isWaiting)
        .slice(0, MAX_DUE_CHECKS_PER_PEER)
        .map((daemon) => ({ peer, daemon })),
    );
    for (const { peer, daemon } of due.slice(0, MAX_DUE_CHECKS)) void this.#checkDaemon(peer, daemon);
  }

  /** Checks the peer that has waited longest, relative to its interval. The daemons of a peer take turns. */
  #startRoutineCheck(peers: readonly Peer[]): void {
    const nowMs = this.#options.clock.now();
    let next: Peer | undefined;
    let mostIntervals = 0;
    for (const peer of peers) {
      const waitedMs = nowMs - Math.max(...peer.path.daemons.map(({ startedMs }) => startedMs));
      const intervals = waitedMs / (this.#isInUse(peer) ? IN_USE_INTERVAL_MS : UNUSED_INTERVAL_MS);
      // A peer that was never checked is among the due checks.
      if (intervals >= 1 && intervals > mostIntervals && waitedMs < Infinity)
        [next, mostIntervals] = [peer, intervals];
    }
    const daemon = next?.path.daemons.reduce((a, b) => (b.startedMs < a.startedMs ? b : a));
    if (next !== undefined && daemon?.isBeingChecked === false) void this.#checkDaemon(next, daemon);
  }

  async #checkDaemon(peer: Peer, daemon: DaemonTarget): Promise<void> {
    const { client, clock } = this.#options;
    daemon.isBeingChecked = true;
    daemon.startedMs = clock.now();
    const outcome = await client.checkDaemon(peer.path.cluster, { host: daemon.host, port: daemon.port });
    daemon.isBeingChecked = false;
    if (outcome.kind !== "unknown") this.counts.daemon[outcome.kind] += 1;
    peer.path.recordDaemon(daemon, outcome, clock.wall());
    this.#conclude(peer);
  }

  /** Replaces endpoints that are gone. Prefers other nodes and other services than those of the endpoints that stay. */
  #chooseEndpoints(peer: Peer): void {
    const { path } = peer;
    const revision = this.#services.revisionOf(path.cluster);
    const isUsedUp = (each: EndpointTarget) => each.last === undefined && !this.#mayConnect(each);
    if (revision === peer.revision && !path.endpoints.some(isUsedUp)) return;
    peer.revision = revision;
    const chosen = path.endpoints.filter(
      (each) => !isUsedUp(each) && this.#services.isReady(path.cluster, each),
    );
    let candidates = chosen.length < ENDPOINTS_PER_PEER ? this.#services.candidatesOf(path.cluster) : [];
    while (chosen.length < ENDPOINTS_PER_PEER) {
      candidates = candidates.filter(
        (each) => this.#mayConnect(each) && chosen.every(({ host }) => host !== each.host),
      );
      const overlap = ({ node, service }: RealEndpoint) =>
        2 * Number(chosen.some((each) => each.node === node)) +
        Number(chosen.some((each) => each.service === service));
      const best = candidates.toSorted((a, b) => overlap(a) - overlap(b))[0];
      if (best === undefined) break;
      chosen.push({ ...best, hasResponded: false });
    }
    path.endpoints = chosen;
    this.#conclude(peer);
  }

  #mayConnect(endpoint: RealEndpoint): boolean {
    return (this.#connectionCounts.get(formatHostPort(endpoint)) ?? 0) < MAX_CONNECTIONS_PER_ENDPOINT;
  }

  #endpointsToTry({ path, isTryingEndpoints, triedMs }: Peer): readonly EndpointTarget[] {
    if (isTryingEndpoints) return [];
    const mayRetry = path.state !== "working" && this.#options.clock.now() - triedMs >= RETRY_MS;
    return path.endpoints.filter(
      (each) =>
        (each.last === undefined || (mayRetry && (hasFailed(each) || path.mayBeShuttingDown))) &&
        this.#mayConnect(each),
    );
  }

  async #tryEndpoints(peer: Peer): Promise<void> {
    const { client, clock } = this.#options;
    const { path } = peer;
    const endpoints = this.#endpointsToTry(peer);
    peer.isTryingEndpoints = true;
    peer.triedMs = clock.now();
    const outcomes = await Promise.all(
      endpoints.map(({ host, port }) => client.tryEndpoint(path.cluster, { host, port })),
    );
    peer.isTryingEndpoints = false;
    for (const [at, outcome] of outcomes.entries()) {
      const endpoint = endpoints[at]!;
      const key = formatHostPort(endpoint);
      if (outcome.kind !== "failed")
        this.#connectionCounts.set(key, (this.#connectionCounts.get(key) ?? 0) + 1);
      if (outcome.kind !== "unknown") this.counts.endpoint[outcome.kind] += 1;
      path.recordEndpoint(endpoint, outcome, clock.wall());
    }
    this.#conclude(peer);
  }

  #conclude({ path }: Peer): void {
    const before = path.state;
    path.conclude();
    if (path.state !== before && !this.#isClosed)
      this.#options.onChanged(path.cluster, this.viewOf(path.cluster));
  }
}

const UNKNOWN_ADDRESSES =
  "The addresses of the cluster's daemons have not been received since this daemon started";
