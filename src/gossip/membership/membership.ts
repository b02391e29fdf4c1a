import type { MemberPolicy, PeerState, RestoredMember } from "../../model/member.ts";
import { byText, type ClusterId } from "../../model/names.ts";
import { compareVersions, type Version } from "../../model/record.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context/context.ts";
import type { Candidate } from "../overlay/topology.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import { isActive, Peer, type PeerParts } from "./peer.ts";

/** All other clusters that this one knows. */
export class Membership {
  readonly #context: Context;
  readonly #store: Store;
  readonly #policyOf: (cluster: ClusterId) => MemberPolicy;
  readonly #peers = new Map<ClusterId, Peer>();
  #parts: PeerParts | undefined;
  #count = 1;
  #revision = 0;

  constructor(context: Context, store: Store, policyOf: (cluster: ClusterId) => MemberPolicy) {
    this.#context = context;
    this.#store = store;
    this.#policyOf = policyOf;
  }

  /** Sets the objects that each {@link Peer} uses. The constructor cannot take them, because they depend on this object. */
  connect(parts: PeerParts): void {
    this.#parts = parts;
  }

  get peers(): readonly Peer[] {
    return [...this.#peers.values()].sort((a, b) => byText(a.cluster, b.cluster));
  }

  /** All peers, in the order in which they became known. */
  get all(): Iterable<Peer> {
    return this.#peers.values();
  }

  get(cluster: ClusterId): Peer | undefined {
    return this.#peers.get(cluster);
  }

  /** Number of members, including this cluster. Clusters that have left or are revoked do not count. */
  get count(): number {
    return this.#count;
  }

  /** Increases with every call of {@link changed}. */
  get revision(): number {
    return this.#revision;
  }

  /** Clusters with which this replica has a session. */
  get directlyConnected(): readonly ClusterId[] {
    return [...this.#peers.values()].flatMap(({ cluster, isDirectlyConnected }) =>
      isDirectlyConnected ? [cluster] : [],
    );
  }

  /** The clusters among which {@link Topology} chooses neighbours. */
  get candidates(): readonly Candidate[] {
    const active = [...this.#peers.values()].filter((peer) => peer.isActive);
    return active.map(({ cluster, region, sessions, dialer, state }) => ({
      cluster,
      region,
      rttMs: sessions.rttMs,
      isDialable: dialer.addresses.length > 0,
      isUnreachable: state === "unreachable",
    }));
  }

  /** Whether the cluster is known, or may be added. The member limit does not apply to a cluster with `spec.pinned`. */
  hasRoomFor(cluster: ClusterId): boolean {
    const isFull = this.#peers.size + 1 >= this.#context.limits.members;
    return !isFull || this.#peers.has(cluster) || this.#policyOf(cluster).pinned;
  }

  restore(restored: RestoredMember): void {
    if (restored.cluster !== this.#store.self) this.#add(restored.cluster, restored);
  }

  /** Returns the peer, and adds it if it is new. Call {@link hasRoomFor} first. */
  getOrAdd(cluster: ClusterId): Peer {
    return this.#peers.get(cluster) ?? this.#add(cluster);
  }

  forget(cluster: ClusterId): void {
    const peer = this.#peers.get(cluster);
    if (peer === undefined) return;
    peer.stop();
    this.#peers.delete(cluster);
    this.#count -= Number(peer.isActive);
  }

  changed(): void {
    this.#revision += 1;
    this.#context.outbox.add({ kind: "membersChanged" });
  }

  stateChanged(peer: Peer, from: PeerState): void {
    const { cluster, state: to, cause } = peer;
    this.#count += Number(isActive(to)) - Number(isActive(from));
    this.#context.outbox.add({ kind: "peerState", cluster, from, to, cause });
    if (isActive(to) !== isActive(from)) this.#store.hide(cluster, !isActive(to));
    if (to === "revoked")
      for (const session of peer.sessions.all)
        session.end("notAdmitted", "Revoked by spec.revoked of its ClusterSetMember");
    // The peer no longer answers on its sessions. Close them, because the peer is dialed again only when it has no session.
    if (to === "unreachable" || to === "relayed")
      for (const session of peer.sessions.open) session.end("other", cause);
    if (to === "unreachable") {
      this.#parts?.failureReports.reportLoss(peer);
      this.#parts?.hostChecks.peerLost();
    }
    this.changed();
  }

  /** Counts the peers that should have a session with this replica, but have none. */
  countDisconnected(wantedSessions: WantedSessions): number {
    let count = 0;
    for (const { cluster, isActive, sessions } of this.#peers.values())
      if (isActive && sessions.all.length === 0 && wantedSessions.has(cluster)) count += 1;
    return count;
  }

  /** The version of this cluster's log that every active peer holds; undefined until each of them has acknowledged one. */
  get ackedByAll(): Version | undefined {
    let least: Version | undefined;
    for (const { isActive, acked } of this.#peers.values()) {
      if (!isActive) continue;
      if (acked === undefined) return undefined;
      if (least === undefined || compareVersions(acked, least) < 0) least = acked;
    }
    return least;
  }

  #add(cluster: ClusterId, restored?: RestoredMember): Peer {
    if (this.#parts === undefined)
      throw new Error("Membership.connect must be called before a peer is added");
    const peer = new Peer(this.#context, this, this.#parts, cluster, restored);
    this.#peers.set(cluster, peer);
    this.#count += Number(peer.isActive);
    peer.updateAddresses();
    return peer;
  }
}
