import type { ClusterId } from "../../model/names.ts";
import { compareVersions, type Version } from "../../model/record.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Membership } from "../membership/membership.ts";
import type { Session } from "../session/session.ts";
import type { Sessions } from "../session/sessions.ts";
import { randomSample } from "./random-sample.ts";

/** A session counts as stalled if the peer has not acknowledged a new version within two round trips plus this time. */
const STALLED_MS = 100;
const CHECK_EVERY_MS = 50;
/** Maximum time to wait for the acknowledgements of a version. Lost packets cause shorter delays than this. */
const GIVE_UP_MS = 5_000;
const HELPERS_COUNT = 2;

/** A new version of this cluster's records, and the time at which it was signed. */
interface Flush {
  readonly version: Version;
  readonly atMs: number;
}

/**
 * If the session with a peer stalls, requests other peers to forward this cluster's newest head (the signed summary of its
 * records) to that peer. After a lost packet, TCP delays all data until the packet is retransmitted. Another path rarely loses
 * packets at the same moment.
 */
export class StallBypass {
  readonly #context: Context;
  readonly #store: Store;
  readonly #membership: Membership;
  readonly #sessions: Sessions;
  readonly #nextCheck: Timer;
  /** The flush that is watched until all peers have it. */
  #watched: Flush | undefined;
  #newest: Flush | undefined;
  /** Stalled sessions for which other peers were requested to forward the watched flush. */
  readonly #bypassed = new Set<Session>();

  constructor(context: Context, store: Store, membership: Membership, sessions: Sessions) {
    this.#context = context;
    this.#store = store;
    this.#membership = membership;
    this.#sessions = sessions;
    this.#nextCheck = context.timers.create(() => this.#check());
  }

  flushed(version: Version): void {
    this.#newest = { version, atMs: this.#context.nowMs };
    if (this.#watched === undefined) this.#watch(this.#newest);
  }

  /** Handles a request of the peer `from`: forwards the newest head of that peer to `clusters`. */
  forward(from: Session, clusters: readonly ClusterId[]): void {
    const head = this.#store.logOf(from.cluster)?.head;
    if (head === undefined) return;
    for (const cluster of clusters) {
      const session = this.#membership.get(cluster)?.sessions.open.at(-1);
      session?.withLogs((logs) => logs.heads.announce({ origin: from.cluster, scope: "" }, head));
    }
  }

  #watch(flush: Flush): void {
    this.#watched = flush;
    this.#bypassed.clear();
    this.#nextCheck.set(Math.max(flush.atMs + STALLED_MS, this.#context.nowMs));
  }

  #check(): void {
    const flush = this.#watched;
    if (flush === undefined) return;
    const ageMs = this.#context.nowMs - flush.atMs;
    const sessions = this.#sessions.open.filter(({ cluster }) => cluster !== this.#store.self);
    const current = sessions.filter((session) => this.#hasAcked(session, flush));
    const waiting = sessions.filter(
      (session) => !this.#hasAcked(session, flush) && !this.#bypassed.has(session),
    );
    const stalled = waiting.filter(({ rttMs = 0 }) => ageMs >= 2 * rttMs + STALLED_MS);
    if (stalled.length > 0 && current.length > 0) this.#bypass(stalled, current);
    const isDone = waiting.every((session) => this.#bypassed.has(session)) || ageMs >= GIVE_UP_MS;
    if (!isDone) {
      this.#nextCheck.set(this.#context.nowMs + CHECK_EVERY_MS);
      return;
    }
    this.#watched = undefined;
    if (this.#newest !== undefined && this.#newest !== flush) this.#watch(this.#newest);
  }

  #bypass(stalled: readonly Session[], current: readonly Session[]): void {
    for (const session of stalled) this.#bypassed.add(session);
    const forwardTo = stalled.map(({ cluster }) => cluster);
    for (const helper of randomSample(this.#context.random, current, HELPERS_COUNT))
      helper.send({ kind: "heads", heads: [], forwardTo });
  }

  #hasAcked(session: Session, { version }: Flush): boolean {
    const acked = session.heldOf({ origin: this.#store.self, scope: "" })?.mark;
    return acked !== undefined && compareVersions(acked, version) >= 0;
  }
}
