import type { MemberView } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import { familyOf } from "../model/network/address.ts";
import { parseHostPort } from "../model/network/host-port.ts";
import { notChecked, type PathEvidence, type PathView, type StoredPath } from "../model/path.ts";
import type { IpFamily } from "../model/record.ts";
import { isOtherNetwork } from "../resolve/selection/cross-network.ts";
import type { Table } from "../resolve/table/table.ts";
import type { Clock } from "../runtime/clock.ts";
import { inSlices } from "../runtime/event-loop.ts";
import { EndpointChoice } from "./endpoint-choice.ts";
import type { Outcome, PathClient } from "./path-protocol.ts";
import { PeerPath } from "./peer-path.ts";
import { PeerServices } from "./peer-services.ts";
import {
  EndpointTarget,
  isPending,
  isResponding,
  isSilent,
  lastStartMs,
  leastRecent,
  type Target,
} from "./targets.ts";

const TICK_MS = 500;
/** Time between routine checks of a peer that receives traffic from this cluster, and of any other peer. */
const IN_USE_INTERVAL_MS = 2_000;
const UNUSED_INTERVAL_MS = 30_000;
/** Minimum time between routine checks that verify a signature, for all peers together. It keeps an idle daemon cheap. */
const PROOF_INTERVAL_MS = 1_000;
/** Maximum number per tick of the other routine checks, which only connect. It is enough for 96 peers that receive traffic. */
export const MAX_ROUTINE_CONNECTIONS = 24;
/** Maximum number per tick of checks of new addresses, and to confirm a failure or a recovery. Endpoints have the same limit. */
export const MAX_DUE_CHECKS = 96;
/** A peer that keeps changing its addresses must leave some of these checks to the others. */
const MAX_DUE_CHECKS_PER_PEER = 4;
/** While gossip has no contact with a peer, its endpoints are watched: one of them is tried after each interval. */
const WATCH_INTERVAL_MS = 1_500;
const SLOW_WATCH_INTERVAL_MS = 10_000;
/** After this time without contact, the peer's endpoints are too outdated for a few of them to vouch for the rest. */
export const MAX_WATCH_MS = 900_000;
/** While a path is not working, silent endpoints are tried again after this time. A failed attempt reaches no program. */
const RETRY_MS = 10_000;

interface PathCheckOptions {
  readonly client: Pick<PathClient, "checkDaemon" | "connect">;
  readonly clock: Clock;
  readonly network: string;
  /** IP families of this pod. */
  readonly families: readonly IpFamily[];
  /** Whether the results may move traffic. Otherwise they are only reported. */
  readonly movesTraffic: boolean;
  readonly table: () => Table;
  readonly storedPathTo: (cluster: ClusterId) => StoredPath;
  /** Called when the state or the evidence of a path changes. */
  readonly onChanged: (cluster: ClusterId, path: PathView) => void;
}

interface Peer {
  readonly path: PeerPath;
  /** The inputs from which its endpoints were chosen: see {@link EndpointChoice.inputsOf}. */
  choiceInputs: string;
  /** Monotonic time at which a daemon was last asked for its signature. */
  provedMs: number;
}

/**
 * Checks continuously that pods of this cluster reach the pods of each peer: see deploy/manual/checks.md. This class decides when
 * to connect, and {@link PeerPath} what the results mean.
 */
export class PathCheck implements Disposable {
  readonly counts = { daemon: { responded: 0, failed: 0 }, endpoint: { responded: 0, failed: 0 } };
  readonly #options: PathCheckOptions;
  readonly #services = new PeerServices();
  readonly #choice = new EndpointChoice(this.#services);
  #peers = new Map<ClusterId, Peer>();
  #unchecked = new Map<ClusterId, string>();
  #table: Table | undefined;
  #routineProofMs = -Infinity;
  #timer: Disposable;
  #isClosed = false;

  constructor(options: PathCheckOptions) {
    this.#options = options;
    this.#timer = options.clock.setTimer(TICK_MS, () => void this.#tick());
  }

  viewOf(cluster: ClusterId): PathView {
    const path = this.#peers.get(cluster)?.path;
    if (path === undefined) return notChecked(this.#unchecked.get(cluster) ?? UNKNOWN_ADDRESSES);
    if (path.daemons.length === 0)
      return { ...notChecked(UNKNOWN_ADDRESSES), ...(path.evidence && { evidence: path.evidence }) };
    return path.view(this.#services.countInUse(cluster));
  }

  /** Until gossip lists a cluster, the stored conclusion applies, so that a restart sends no traffic to a broken path. */
  evidenceOf(cluster: ClusterId): PathEvidence | undefined {
    const { movesTraffic, storedPathTo } = this.#options;
    if (!movesTraffic || this.#unchecked.has(cluster)) return undefined;
    const peer = this.#peers.get(cluster);
    if (peer !== undefined) return peer.path.evidence;
    return storedPathTo(cluster) === "unresponsive" ? "unresponsive" : undefined;
  }

  membersChanged(members: readonly MemberView[]): void {
    const before = this.#peers;
    const nowMs = this.#options.clock.now();
    const lost: Peer[] = [];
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
      const wasUp = peer.path.downSinceMs === undefined;
      peer.path.setPeer(verdict, addresses, nowMs);
      if (wasUp && peer.path.downSinceMs !== undefined) lost.push(peer);
      this.#peers.set(cluster, peer);
    }
    // At once, because the responses must arrive before gossip declares the peer unreachable.
    this.#tryEndpoints(lost, nowMs);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer[Symbol.dispose]();
  }

  /** @returns the addresses to check, or why the member is not checked */
  #addressesOf({ cluster, record, verdict }: MemberView): readonly string[] | string {
    if (verdict === "left" || verdict === "revoked") return "The cluster is no longer a member";
    // If the peer was checked before this daemon restarted, its restored endpoints can be checked without its daemons.
    if (record === undefined)
      return this.#options.storedPathTo(cluster) === "unknown" ? UNKNOWN_ADDRESSES : [];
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
    const { movesTraffic, storedPathTo } = this.#options;
    const path = new PeerPath({ cluster, movesTraffic, stored: () => storedPathTo(cluster) });
    return { path, choiceInputs: "", provedMs: -Infinity };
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
    const nowMs = clock.now();
    const peers = [...this.#peers.values()].sort(
      (a, b) => Number(this.#isInUse(b)) - Number(this.#isInUse(a)),
    );
    for (const peer of peers) {
      peer.path.recheckAfterMiss(nowMs);
      if (this.#chooseEndpoints(peer) || !peer.path.isAtRest) this.#conclude(peer);
    }
    this.#checkDueDaemons(peers);
    this.#checkLongestWaiting(peers, nowMs);
    this.#connectToPeersInUse(peers, nowMs);
    this.#tryEndpoints(peers, nowMs);
  }

  /** A peer that has lost its traffic to this check counts as in use, so that the traffic returns soon after a repair. */
  #isInUse({ path }: Peer): boolean {
    const isDemoted = path.evidence === "unresponsive" && path.downSinceMs === undefined;
    return isDemoted || this.#services.countInUse(path.cluster) > 0;
  }

  #checkDueDaemons(peers: readonly Peer[]): void {
    const due = peers.flatMap((peer) =>
      peer.path.daemons
        .filter(({ isDue }) => isDue)
        .slice(0, MAX_DUE_CHECKS_PER_PEER)
        .map((daemon) => ({ peer, daemon })),
    );
    for (const { peer, daemon } of due.slice(0, MAX_DUE_CHECKS)) this.#checkDaemon(peer, daemon);
  }

  /** Checks the peer that has waited longest, relative to its interval. The daemons of a peer take turns. */
  #checkLongestWaiting(peers: readonly Peer[], nowMs: number): void {
    if (nowMs - this.#routineProofMs < PROOF_INTERVAL_MS) return;
    let next: Peer | undefined;
    let mostIntervals = 0;
    for (const peer of peers.filter(hasConcludedDaemons)) {
      const intervals =
        (nowMs - peer.provedMs) / (this.#isInUse(peer) ? IN_USE_INTERVAL_MS : UNUSED_INTERVAL_MS);
      if (intervals >= 1 && intervals > mostIntervals) [next, mostIntervals] = [peer, intervals];
    }
    if (next === undefined) return;
    this.#routineProofMs = nowMs;
    this.#checkDaemon(next, leastRecent(next.path.daemons)!);
  }

  /** Keeps the interval of the peers in use, however many they are. A connection shows that a working path still works. */
  #connectToPeersInUse(peers: readonly Peer[], nowMs: number): void {
    const waiting = peers
      .filter((peer) => this.#isInUse(peer) && hasConcludedDaemons(peer))
      .map((peer) => {
        const { daemons } = peer.path;
        const targets = daemons.some(isResponding) ? daemons.filter(isResponding) : daemons;
        return { peer, daemon: leastRecent(targets)!, waitedMs: nowMs - lastStartMs(targets) };
      })
      .filter(({ waitedMs }) => waitedMs >= IN_USE_INTERVAL_MS)
      .sort((a, b) => b.waitedMs - a.waitedMs);
    for (const { peer, daemon } of waiting.slice(0, MAX_ROUTINE_CONNECTIONS)) {
      if (isSilent(daemon)) this.#checkDaemon(peer, daemon);
      else void this.#attempt(peer, daemon, "connect");
    }
  }

  #checkDaemon(peer: Peer, daemon: Target): void {
    peer.provedMs = this.#options.clock.now();
    void this.#attempt(peer, daemon, "checkDaemon");
  }

  /** @returns whether the endpoints may have changed */
  #chooseEndpoints(peer: Peer): boolean {
    const { path } = peer;
    if (this.#choice.inputsOf(path.cluster, path.endpoints) === peer.choiceInputs) return false;
    path.endpoints = this.#choice.choose(path.cluster, path.endpoints);
    peer.choiceInputs = this.#choice.inputsOf(path.cluster, path.endpoints);
    return true;
  }

  #tryEndpoints(peers: readonly Peer[], nowMs: number): void {
    const due = peers.flatMap((peer) =>
      this.#dueEndpoints(peer.path, nowMs).map((endpoint) => ({ peer, endpoint })),
    );
    for (const { peer, endpoint } of due.slice(0, MAX_DUE_CHECKS)) void this.#tryEndpoint(peer, endpoint);
  }

  #dueEndpoints(path: PeerPath, nowMs: number): readonly EndpointTarget[] {
    const isToRetry = (each: Target) =>
      isSilent(each) && path.state !== "working" && nowMs - each.startedMs >= RETRY_MS;
    const due = path.endpoints.filter(
      (each) => (each.isDue || isToRetry(each)) && this.#choice.isBelow("total", each),
    );
    const watched = this.#watchedEndpoints(path, nowMs).filter(isResponding);
    const frequent = watched.filter(
      (each) => this.#options.movesTraffic && this.#choice.isBelow("frequent", each),
    );
    const [targets, intervalMs] =
      frequent.length > 0 ? [frequent, WATCH_INTERVAL_MS] : [watched, SLOW_WATCH_INTERVAL_MS];
    const next = leastRecent(targets);
    return next !== undefined && nowMs - lastStartMs(targets) >= intervalMs ? [...due, next] : due;
  }

  /** If the results move no traffic, only a restarting peer is watched: it keeps its traffic, and may be shutting down. */
  #watchedEndpoints(
    { downSinceMs, peerState, endpoints }: PeerPath,
    nowMs: number,
  ): readonly EndpointTarget[] {
    if (downSinceMs === undefined || nowMs - downSinceMs >= MAX_WATCH_MS) return [];
    if (!this.#options.movesTraffic && peerState !== "restarting") return [];
    return endpoints.filter((each) => !each.isBlocked && this.#choice.isBelow("watched", each));
  }

  async #tryEndpoint(peer: Peer, endpoint: EndpointTarget): Promise<void> {
    this.#choice.addConnections(endpoint, 1);
    const outcome = await this.#attempt(peer, endpoint, "connect");
    if (outcome.kind === "failed") this.#choice.addConnections(endpoint, -1);
  }

  async #attempt(peer: Peer, target: Target, method: "checkDaemon" | "connect"): Promise<Outcome> {
    const { client, clock } = this.#options;
    const record = target.start(clock.now());
    const outcome = await client[method](peer.path.cluster, { host: target.host, port: target.port });
    if (outcome.kind !== "unknown")
      this.counts[target instanceof EndpointTarget ? "endpoint" : "daemon"][outcome.kind] += 1;
    const wasSilent = isSilent(target);
    record(outcome, clock.wall());
    if (wasSilent && isResponding(target)) peer.path.recheckAfterRecovery(target);
    this.#conclude(peer);
    return outcome;
  }

  #conclude({ path }: Peer): void {
    const { clock, onChanged } = this.#options;
    const { state, evidence } = path;
    path.conclude(clock.now(), this.#watchedEndpoints(path, clock.now()).length > 0);
    const hasChanged = path.state !== state || path.evidence !== evidence;
    if (hasChanged && !this.#isClosed) onChanged(path.cluster, this.viewOf(path.cluster));
  }
}

function hasConcludedDaemons({ path: { daemons } }: Peer): boolean {
  return daemons.length > 0 && !daemons.some(isPending);
}

const UNKNOWN_ADDRESSES =
  "The addresses of the cluster's daemons have not been received since this daemon started";
