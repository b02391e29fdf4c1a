import type { Membership } from "../membership/membership.ts";
import type { Peer } from "../membership/peer.ts";
import type { Replicas } from "./replicas.ts";

/** The daemons that this replica reaches. The leader election uses this to replace a leader that is cut off. Times are monotonic. */
export class Contacts {
  readonly #membership: Membership;
  readonly #replicas: Replicas;

  constructor(membership: Membership, replicas: Replicas) {
    this.#membership = membership;
    this.#replicas = replicas;
  }

  /** Whether another member is connected, directly or through another replica. */
  get hasPeers(): boolean {
    return this.#peers().some(
      (peer) => peer.isDirectlyConnected || this.#replicas.isConnectedTo(peer.cluster),
    );
  }

  /** Whether the cluster has a replica without a session with this one. */
  get isReplicaMissing(): boolean {
    return this.#replicas.isAnyMissing;
  }

  /** Whether a directly connected member has sent a frame after this time. */
  hasHeardPeerAfter(atMs: number): boolean {
    return this.#peers().some(
      (peer) => peer.isDirectlyConnected && (peer.sessions.lastHeardMs ?? atMs) > atMs,
    );
  }

  /** When the next heartbeat of another replica counts as late; undefined if there is no session with it. */
  replicaLateAtMs(processId: string): number | undefined {
    const { sessions } = this.#replicas;
    return sessions.findLast(({ phase, hello }) => phase === "open" && hello?.replica === processId)
      ?.lateAtMs;
  }

  #peers(): IteratorObject<Peer> {
    return Iterator.from(this.#membership.all).filter(({ isActive }) => isActive);
  }
}
