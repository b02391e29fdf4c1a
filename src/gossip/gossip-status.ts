import type { MemberView } from "../model/member.ts";
import type { ServiceName } from "../model/names.ts";
import { compareVersions, type Version } from "../model/record.ts";
import type { Handshake } from "./connections/handshake.ts";
import type { Replicas } from "./connections/replicas.ts";
import type { Context } from "./context/context.ts";
import { type PeerViewParts, viewOfPeer } from "./membership/member-view.ts";
import type { Membership } from "./membership/membership.ts";
import type { OwnMember } from "./membership/own-member.ts";
import type { RefusalLog } from "./membership/refusals.ts";

export interface Publication {
  /** Whether the current state of the service is in this cluster's signed log, so that peers can receive it. */
  readonly isSigned: boolean;
  /** Number of connected peers that have acknowledged that state. */
  readonly ackedBy: number;
  readonly connected: number;
}

interface Acked {
  /** The versions of this cluster's log that connected peers hold, in ascending order. */
  readonly versions: readonly Version[];
  readonly connected: number;
}

interface GossipStatusParts extends PeerViewParts {
  readonly ownMember: OwnMember;
  readonly membership: Membership;
  readonly refusals: RefusalLog;
  readonly replicas: Replicas;
  readonly handshake: Handshake;
}

/** Reports all members, and which peers have acknowledged the current state of a service. */
export class GossipStatus {
  readonly #context: Context;
  readonly #parts: GossipStatusParts;
  readonly #startedWallMs: number;
  #acked: Acked | undefined;

  constructor(context: Context, parts: GossipStatusParts) {
    this.#context = context;
    this.#parts = parts;
    this.#startedWallMs = context.wallMs;
  }

  members(): readonly MemberView[] {
    const peers = this.#parts.membership.peers.map((peer) => viewOfPeer(peer, this.#parts, this.#context.at));
    return [this.#ownView(), ...peers];
  }

  publicationOf(service: ServiceName): Publication {
    const version = this.#parts.store.publishedVersion(service);
    this.#acked ??= this.#readAcked();
    const { versions, connected } = this.#acked;
    // A linear search is fast here: it skips only the peers that are behind, and usually there are none.
    const first = version ? versions.findIndex((acked) => compareVersions(acked, version) >= 0) : -1;
    return { isSigned: version !== undefined, ackedBy: first < 0 ? 0 : versions.length - first, connected };
  }

  /** Clears the cache. Call it for each event, because an event may change sessions and acknowledgements. */
  invalidate(): void {
    this.#acked = undefined;
  }

  #readAcked(): Acked {
    const { membership, store } = this.#parts;
    const sessions = membership.peers.flatMap((peer) => peer.sessions.open.slice(-1));
    const versions = sessions.flatMap(
      (session) => session.heldOf({ origin: store.self, scope: "" })?.mark ?? [],
    );
    return { versions: versions.sort(compareVersions), connected: sessions.length };
  }

  #ownView(): MemberView {
    const { ownMember, store, refusals, handshake } = this.#parts;
    const { record, leavingSinceMs } = ownMember;
    const { cluster, addresses } = record;
    const { own } = refusals;
    const { sessionOpenedMs } = this.#parts.replicas;
    const head = store.markOf(cluster);
    return {
      cluster,
      self: true,
      verdict: "connected",
      sinceMs: this.#startedWallMs,
      cause: "This cluster",
      record,
      addresses,
      ...(head && { head }),
      lagMs: 0,
      ...store.countsOf(cluster),
      refusals: own.counts,
      ...(own.last && { lastRefusal: own.last }),
      latestRefusals: own.latest,
      certificateNotAfterMs: handshake.identity.notAfterMs,
      ...(sessionOpenedMs !== undefined && { sessionOpenedMs }),
      ...(leavingSinceMs !== undefined && { leavingSinceMs }),
    };
  }
}
