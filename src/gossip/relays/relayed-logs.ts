import type { ClusterId } from "../../model/names.ts";
import type { Store } from "../../store/store.ts";
import type { Held } from "../../wire/frames.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import { FetchCandidates } from "../logs/fetch-candidates.ts";
import type { Peer } from "../membership/peer.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import type { Session } from "../session/session.ts";
import type { Relays } from "./relays.ts";

/** Requests a cluster's log from other peers (relays) if that cluster, the log's origin, does not send it directly. */
export class RelayedLogs {
  readonly #context: Context;
  readonly #store: Store;
  readonly #wantedSessions: WantedSessions;
  readonly #relays: Relays;
  /** For each origin: the sessions whose peers relay all changes of its log. */
  readonly #followed = new Map<ClusterId, ReadonlySet<Session>>();
  /** For each outdated log: the peers that hold a later state. */
  readonly #outdated = new Map<ClusterId, FetchCandidates>();
  readonly #nextFetch: Timer;

  constructor(context: Context, store: Store, wantedSessions: WantedSessions, relays: Relays) {
    this.#context = context;
    this.#store = store;
    this.#wantedSessions = wantedSessions;
    this.#relays = relays;
    this.#nextFetch = context.timers.create(() => this.#fetch());
  }

  /**
   * Subscribes to the peer's log at relays if there is no session with the peer. Only a full mesh needs this: in other
   * topologies, neighbours forward all logs.
   */
  update({ cluster, isActive, sessions }: Peer): void {
    const isNeeded = sessions.open.length === 0 && isActive && this.#wantedSessions.isMesh;
    const relays = isNeeded ? this.#relays.choose(cluster, this.#context.limits.followRelays) : [];
    const before = this.#followed.get(cluster);
    if (before === undefined && relays.length === 0) return;
    const log = { origin: cluster, scope: "" };
    for (const session of before ?? [])
      if (!relays.includes(session)) session.withLogs((logs) => logs.follow(log, false));
    for (const session of relays)
      if (!before?.has(session)) session.withLogs((logs) => logs.follow(log, true));
    if (relays.length > 0) this.#followed.set(cluster, new Set(relays));
    else this.#followed.delete(cluster);
  }

  /** Requests a log from a peer that holds a later state. Waits first, because the log may arrive without a request. */
  fetchLater(session: Session, held: Held): void {
    const { origin } = held.log;
    const candidates = this.#outdated.get(origin) ?? new FetchCandidates();
    this.#outdated.set(origin, candidates);
    const { meshFetchDelayMs, overlayFetchDelayMs } = this.#context.limits;
    const isSentDirectly = this.#wantedSessions.isMesh && !this.#followed.has(origin);
    const delayMs = isSentDirectly ? meshFetchDelayMs : overlayFetchDelayMs;
    candidates.add(session, held, this.#store.markOf(origin), this.#context.nowMs + delayMs);
    this.#planFetch();
  }

  sessionEnded(session: Session): void {
    for (const [cluster, followed] of this.#followed)
      if (followed.has(session))
        this.#followed.set(cluster, new Set([...followed].filter((other) => other !== session)));
    for (const candidates of this.#outdated.values()) candidates.remove(session);
  }

  #planFetch(): void {
    const nextMs = Math.min(...[...this.#outdated.values()].map(({ nextRequestMs }) => nextRequestMs));
    if (Number.isFinite(nextMs)) this.#nextFetch.set(nextMs);
    else this.#nextFetch.clear();
  }

  #fetch(): void {
    const { nowMs, limits } = this.#context;
    for (const [origin, candidates] of this.#outdated) {
      if (candidates.nextRequestMs > nowMs) continue;
      const session = candidates.next(this.#store.markOf(origin), limits.meshFetchDelayMs, nowMs);
      session?.withLogs((logs) => logs.receiver.request({ origin, scope: "" }));
      if (candidates.isEmpty) this.#outdated.delete(origin);
    }
    this.#planFetch();
  }
}
