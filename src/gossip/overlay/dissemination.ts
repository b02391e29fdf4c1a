import type { ClusterId } from "../../model/names.ts";
import { compareVersions, type Version } from "../../model/record.ts";
import type { Store } from "../../store/store.ts";
import type { LogId } from "../../wire/frames.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Session } from "../session/session.ts";
import type { Sessions } from "../session/sessions.ts";
import { byRendezvous } from "./rendezvous.ts";
import type { WantedSessions } from "./wanted-sessions.ts";

/** Number of neighbours that receive new records at once: those with the lowest round-trip time (near), and others (far). */
const EAGER_NEAR = 2;
const EAGER_FAR = 2;
/**
 * Number of neighbours to which each beacon is relayed: a signed message that only proves that a cluster is alive. Successive
 * beacons go to different neighbours. A cluster may miss two beacons in a row, because each is valid for three beacon intervals.
 */
const BEACON_COPIES = 3;

/**
 * Decides on which sessions a new head is sent. A head is the signed summary of a log. A log holds all records of one cluster,
 * the log's origin.
 * - In a full mesh, each origin sends its own log. Other clusters relay the log only to peers that have subscribed to (follow)
 *   it.
 * - In other topologies, every cluster sends new records to a few neighbours at once. It announces the records to its other
 *   neighbours, which request them if necessary (Plumtree, SRDS 2007). Beacons are relayed in batches.
 */
export class Dissemination {
  readonly #context: Context;
  readonly #store: Store;
  readonly #own: LogId;
  readonly #sessions: Sessions;
  readonly #wantedSessions: WantedSessions;
  readonly #nextRecords: Timer;
  readonly #nextBeacons: Timer;
  readonly #newRecords = new Map<ClusterId, Set<Session>>();
  readonly #newBeacons = new Set<ClusterId>();
  readonly #urgentBeacons = new Set<ClusterId>();
  #beaconsSentAtMs = Number.NEGATIVE_INFINITY;
  #sentVersion: Version | undefined;

  constructor(context: Context, store: Store, sessions: Sessions, wantedSessions: WantedSessions) {
    this.#context = context;
    this.#store = store;
    this.#own = { origin: store.self, scope: "" };
    this.#sessions = sessions;
    this.#wantedSessions = wantedSessions;
    this.#nextRecords = context.timers.create(() => this.#sendRecords());
    this.#nextBeacons = context.timers.create(() => this.#sendBeacons());
  }

  ownHeadChanged(): void {
    const mark = this.#store.markOf(this.#own.origin);
    const isBeacon =
      mark !== undefined && this.#sentVersion !== undefined && compareVersions(mark, this.#sentVersion) === 0;
    this.#sentVersion = mark;
    // All neighbours need the newest beacon, because a failure report that names an older one is ignored.
    // A hub must not only announce its own log: a team of a star takes itself for part of a full mesh, and waits for the log.
    const { isMesh, isHub } = this.#wantedSessions;
    if (isMesh || isHub || mark === undefined || isBeacon) {
      for (const session of this.#sessions.all) session.withLogs((logs) => logs.scheduler.push(this.#own));
    } else {
      this.#send(this.#own, new Set());
    }
  }

  /** Relays a newer head of another cluster. @param isBeacon whether the records are the same as before */
  headAccepted(log: LogId, from: Session, isBeacon: boolean): void {
    const isDirect = from.cluster === log.origin;
    for (const session of this.#sessions.all) {
      if (session === from) continue;
      // A peer follows a log through several relays. To avoid duplicates, send records only if they came directly from the
      // origin.
      if (session.isFollowed(log))
        session.withLogs((logs) => (isBeacon || isDirect ? logs.scheduler.push(log) : logs.announce(log)));
      // Another cluster with the same id may have signed this head. The real origin must then receive the head, so that it can
      // replace the head with one of a higher epoch.
      if (session.cluster === log.origin) session.withLogs((logs) => logs.heads.returnLaterEpoch());
    }
    if (this.#wantedSessions.isMesh) {
      // Two outbound-only clusters may be connected to different replicas of this one.
      const isOfOutboundOnly = from.isWithReplica
        ? this.#store.memberRecordOf(log.origin)?.addresses.length === 0
        : isDirect && isOutboundOnly(from);
      if (isOfOutboundOnly) this.#announceToOutboundOnly(log);
    } else if (isBeacon) {
      this.#scheduleBeacon(log.origin);
    } else {
      this.#scheduleRecords(log.origin, from);
    }
  }

  /** Sends the newest beacon of a cluster to all neighbours, without the delay of a batch. */
  hurryBeacon(origin: ClusterId): void {
    const { nowMs, limits } = this.#context;
    this.#nextBeacons.set(Math.max(nowMs, this.#beaconsSentAtMs + limits.urgentBatchMs));
    this.#urgentBeacons.add(origin);
    this.#newBeacons.add(origin);
  }

  /**
   * Announces the log of an outbound-only origin to other outbound-only clusters. Such clusters have no addresses, so they cannot
   * dial each other.
   */
  #announceToOutboundOnly(log: LogId): void {
    for (const session of this.#sessions.all) {
      const isUnknown = session.cluster !== log.origin && session.heldOf(log) === undefined;
      if (isUnknown && isOutboundOnly(session)) session.withLogs((logs) => logs.announce(log));
    }
  }

  #scheduleRecords(origin: ClusterId, from: Session): void {
    const holders = this.#newRecords.get(origin) ?? new Set<Session>();
    this.#newRecords.set(origin, holders.add(from));
    if (!this.#nextRecords.isSet) this.#nextRecords.set(this.#context.nowMs + this.#context.limits.relayMs);
  }

  #sendRecords(): void {
    for (const [origin, holders] of this.#newRecords) this.#send({ origin, scope: "" }, holders);
    this.#newRecords.clear();
  }

  #send(log: LogId, holders: ReadonlySet<Session>): void {
    const open = this.#sessions.open.filter((session) => !holders.has(session));
    const eager = this.#wantedSessions.isHub ? new Set(open) : this.#chooseEager(open);
    for (const session of open) {
      // If the peer has no copy of the log yet, only announce the log. Otherwise several neighbours would send the whole log.
      const isPushed = eager.has(session) && session.heldOf(log) !== undefined;
      session.withLogs((logs) => (isPushed ? logs.scheduler.push(log) : logs.announce(log)));
    }
  }

  #chooseEager(open: readonly Session[]): ReadonlySet<Session> {
    const byRtt = [...open].sort((a, b) => (a.rttMs ?? 0) - (b.rttMs ?? 0));
    const near = byRtt.slice(0, EAGER_NEAR);
    const others = byRtt.slice(EAGER_NEAR);
    const far = byRendezvous(this.#own.origin, others, ({ cluster, link }) => `${cluster} ${link}`);
    return new Set([...near, ...far.slice(0, EAGER_FAR)]);
  }

  /**
   * Adds a beacon to the next batch. The delay is random: with equal delays, neighbours would send each other the same beacons.
   */
  #scheduleBeacon(origin: ClusterId): void {
    const { nowMs, random, limits } = this.#context;
    this.#newBeacons.add(origin);
    if (!this.#nextBeacons.isSet) this.#nextBeacons.set(nowMs + (0.5 + random()) * limits.beaconBatchMs);
  }

  #sendBeacons(): void {
    this.#beaconsSentAtMs = this.#context.nowMs;
    const changed = [...this.#newBeacons].map((origin): LogId => ({ origin, scope: "" }));
    const urgent = new Set(this.#urgentBeacons);
    this.#newBeacons.clear();
    this.#urgentBeacons.clear();
    const { open } = this.#sessions;
    for (const [index, session] of open.entries()) {
      const sent = changed.filter(
        (log) =>
          this.#wantedSessions.isHub || urgent.has(log.origin) || this.#isTurn(log, index, open.length),
      );
      session.withLogs((logs) => {
        for (const log of sent) logs.pushBeacon(log);
      });
    }
  }

  /** Whether the newest beacon is sent to the neighbour with this index. Neighbours take turns, `BEACON_COPIES` at a time. */
  #isTurn(log: LogId, index: number, count: number): boolean {
    const beacon = this.#store.markOf(log.origin)?.beacon ?? 0n;
    const first = Number((beacon * BigInt(BEACON_COPIES)) % BigInt(count));
    return (index - first + count) % count < BEACON_COPIES;
  }
}

function isOutboundOnly({ hello }: Session): boolean {
  return hello?.member.addresses.length === 0;
}
