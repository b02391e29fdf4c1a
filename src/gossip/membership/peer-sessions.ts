import type { Session } from "../session/session.ts";

const NONE: readonly Session[] = [];

/** The sessions with the replicas of one peer, and the last measurements of ended sessions. All times are monotonic. */
export class PeerSessions {
  #all = NONE;
  #ending = NONE;
  #lastHeardMs: number | undefined;
  #heardByReplicaMs: number | undefined;
  #lastRttMs: number | undefined;
  #lastAttemptMs = Number.NEGATIVE_INFINITY;

  get all(): readonly Session[] {
    return this.#all;
  }

  get open(): readonly Session[] {
    return this.#all.length === 0 ? NONE : this.#all.filter(({ phase }) => phase === "open");
  }

  /** Whether the peer has an authenticated link whose session is not open yet. */
  get isOpening(): boolean {
    return this.#all.some(({ phase }) => phase !== "open");
  }

  /** When the last byte arrived on an open session. */
  get lastHeardMs(): number | undefined {
    let heardMs = this.#lastHeardMs;
    for (const { phase, lastFrameMs } of this.#all)
      if (phase === "open") heardMs = latest(heardMs, lastFrameMs);
    return heardMs;
  }

  /** Like {@link lastHeardMs}, but the sessions of this cluster's other replicas count too. */
  get heardByAnyReplicaMs(): number | undefined {
    return latest(this.#heardByReplicaMs, this.lastHeardMs);
  }

  /** When the last byte arrived on a session or bulk stream that ended before it opened. */
  get lastAttemptMs(): number {
    return this.#lastAttemptMs;
  }

  /** Round-trip time of the newest open session. If there is none yet, the value from an ended session is used. */
  get rttMs(): number | undefined {
    return this.open.at(-1)?.rttMs ?? this.#lastRttMs;
  }

  /** Whether the heartbeats of all sessions report an outage of the peer's API server; undefined without a heartbeat. */
  get isApiDown(): boolean | undefined {
    const reports = this.#all.flatMap(({ isApiDown }) => isApiDown ?? []);
    return reports.length === 0 ? undefined : !reports.includes(false);
  }

  add(session: Session): void {
    this.#all = [...this.#all, session];
  }

  /** @param sinceMs another replica of this cluster has received a frame of the peer at this time or later */
  heardByReplica(sinceMs: number): void {
    this.#heardByReplicaMs = sinceMs;
  }

  bulkStreamRefused(nowMs: number): void {
    this.#lastAttemptMs = nowMs;
  }

  /** Marks a session that one side closes on purpose. Its end does not count as a failure. */
  expectEnd(session: Session): void {
    this.#ending = [...this.#ending, session];
  }

  /** @returns whether the end was expected */
  remove(session: Session, wasOpen: boolean): boolean {
    const wasExpected = this.#ending.includes(session);
    this.#all = this.#all.filter((other) => other !== session);
    this.#ending = this.#ending.filter((other) => other !== session);
    const { rttMs, lastFrameMs } = session;
    this.#lastRttMs = rttMs ?? this.#lastRttMs;
    if (wasOpen) this.#lastHeardMs = latest(this.lastHeardMs, lastFrameMs);
    else this.#lastAttemptMs = lastFrameMs;
    return wasExpected;
  }
}

export function latest(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined || b === undefined ? (a ?? b) : Math.max(a, b);
}
