import type { ClusterId } from "../../model/names.ts";
import { type ClusterFacts, effectivePeerState } from "./cluster-facts.ts";
import type { FlapDamping } from "./flap-damping.ts";

/** Clusters that became unreachable at most this long before the last one belong to the same outage. */
export const SAME_OUTAGE_MS = 60_000;
/** A total outage ends when a peer has been connected for this time, in which the other peers can connect too. */
export const RECONNECT_MS = 20_000;

/** What is known about the contact with another cluster. All times are wall clock, ms. */
export interface Contact extends Pick<ClusterFacts, "cluster" | "verdict" | "restoredVerdict" | "sinceMs"> {
  /** When its last message arrived. Default: `sinceMs`. */
  readonly lastHeardMs?: number | undefined;
  /** Whether its pods are silent together with its daemon. The health check finds that before gossip suspects the peer. */
  readonly isLost?: boolean;
}

/** A time in which this cluster has contact with no other one. `onIsolation: Freeze` moves no traffic because of it. */
export interface TotalOutage {
  /** The clusters that it has cut off, without those that had failed before. Empty if there is no such outage. */
  readonly cutOff: ReadonlySet<ClusterId>;
  /** Whether a peer is connected again: see {@link RECONNECT_MS}. */
  readonly isEnding: boolean;
}

export const NO_TOTAL_OUTAGE: TotalOutage = { cutOff: new Set(), isEnding: false };

/** Returns the total outage after a change of the peers. It never ends here, because that takes time. */
export function nextTotalOutage(
  cutOffBefore: ReadonlySet<ClusterId>,
  peers: readonly Contact[],
): TotalOutage {
  const members = peers.filter((peer) => !["left", "revoked"].includes(effectivePeerState(peer)));
  const found = findCutOff(members);
  const kept = members.filter(({ cluster }) => cutOffBefore.has(cluster));
  // A peer on a bad link is suspected again and again, which must not prolong the outage.
  const hasPeer = members.some(({ verdict }) => verdict === "connected" || verdict === "suspect");
  return {
    cutOff: new Set([...kept, ...found].map(({ cluster }) => cluster)),
    isEnding: kept.length > 0 && found.length === 0 && hasPeer,
  };
}

/**
 * Finds the clusters that are cut off now. The peers of an isolated cluster fail one by one, so the outage begins with the first
 * failure, if all other peers are silent too and have sent nothing since. A relayed peer is in contact only while another one is.
 */
function findCutOff(members: readonly Contact[]): readonly Contact[] {
  const isUnreachable = (peer: Contact) => effectivePeerState(peer) === "unreachable";
  const isLost = (peer: Contact) => peer.isLost === true && peer.verdict !== "unknown";
  const others = members.filter((peer) => !isUnreachable(peer));
  const direct = others.filter((peer) => effectivePeerState(peer) !== "relayed");
  if (!direct.every((peer) => effectivePeerState(peer) === "suspect" || isLost(peer))) return [];
  const lastLossMs = Math.max(...members.filter(isUnreachable).map(({ sinceMs }) => sinceMs));
  const lastContactMs = Math.max(...others.map(({ lastHeardMs, sinceMs }) => lastHeardMs ?? sinceMs));
  if (lastLossMs < lastContactMs && !direct.some(isLost)) return [];
  // A silent peer may only be paused, which must send no traffic back to a cluster that had failed earlier.
  const startMs = Math.max(lastLossMs - SAME_OUTAGE_MS, direct.length > 0 ? lastContactMs : 0);
  return members.filter((peer) => !isUnreachable(peer) || peer.sinceMs >= startMs);
}

/** Records a total outage as a failure of each cluster that it has cut off. Like all failures, these survive a restart. */
export class TotalOutages {
  readonly #flaps: FlapDamping;
  #current: TotalOutage;

  /** @param restored the peers as they were before this daemon started */
  constructor(flaps: FlapDamping, restored: readonly Contact[]) {
    this.#flaps = flaps;
    this.#current = nextTotalOutage(new Set(), restored);
  }

  get current(): TotalOutage {
    return this.#current;
  }

  /** Continues a stored outage. Call it after the stored failures of the cluster have been adopted. */
  restore(cluster: ClusterId): void {
    if (this.#flaps.isFailing(keyOf(cluster)))
      this.#current = { ...this.#current, cutOff: new Set(this.#current.cutOff).add(cluster) };
  }

  update(peers: readonly Contact[], nowMs: number): void {
    this.#set(nextTotalOutage(this.#current.cutOff, peers), nowMs);
  }

  end(nowMs: number): void {
    this.#set(NO_TOTAL_OUTAGE, nowMs);
  }

  /** Whether a failure of a cluster has ended no later than its last total outage. */
  includes(cluster: ClusterId, failureEndMs: number, nowMs: number): boolean {
    const ended = this.#flaps.flapsOf(keyOf(cluster), nowMs);
    return ended === undefined ? this.#current.cutOff.has(cluster) : failureEndMs <= ended.lastFailureMs;
  }

  #set(next: TotalOutage, nowMs: number): void {
    for (const cluster of next.cutOff) this.#flaps.recordFailure(keyOf(cluster), nowMs);
    for (const cluster of this.#current.cutOff.difference(next.cutOff))
      this.#flaps.recordRecovery(keyOf(cluster), nowMs);
    this.#current = next;
  }
}

function keyOf(cluster: ClusterId): string {
  return `${cluster} cutOff`;
}
