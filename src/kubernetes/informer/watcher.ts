import type { Clock } from "../../runtime/clock.ts";
import { LinkedAbortController } from "../../runtime/linked-abort.ts";
import { untilAborted } from "../../runtime/until-aborted.ts";
import { fields, text } from "../../text/json.ts";
import type { KubeClient } from "../client/client.ts";
import type { SingleConnection } from "../client/connection-pool.ts";
import { IdleTimeout } from "../client/idle-timeout.ts";
import { hasReached, type ObjectCache } from "./object-cache.ts";
import {
  type End,
  endOfError,
  endOfErrorEvent,
  endOfResponse,
  isSilence,
} from "./watch-expiry-and-errors.ts";
import type { WatchLimits } from "./watch-limits.ts";
import type { WatchLog } from "./watch-log.ts";
import type { WatchRequests } from "./watch-requests.ts";
import { WatchSession } from "./watch-session.ts";
import type { WatchStats } from "./watch-stats.ts";

interface WatcherOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly limits: WatchLimits;
  readonly cache: Pick<ObjectCache<unknown>, "position" | "advance">;
  readonly stats: WatchStats;
  readonly log: WatchLog;
  readonly requests: WatchRequests;
  readonly signal: AbortSignal;
  apply(type: "ADDED" | "MODIFIED" | "DELETED", object: unknown): void;
}

export interface Reopening {
  /** The watcher closes this connection. */
  readonly connection: SingleConnection;
  /** The current resource version, as read on that connection. */
  readonly version: string;
  /** Whether the running watch has had enough time to deliver the events up to `version`. */
  readonly isOverdue: boolean;
  /** Whether the result must wait until all missed events are in the cache. */
  readonly awaitsEvents: boolean;
  /** Ends the wait for the result. */
  readonly signal: AbortSignal;
}

interface PendingReopening extends Reopening {
  resolve(isReopened: boolean): void;
}

/** An event that arrives within this time after a watch starts counts as an event that the previous watch missed. */
const REPLAY_MS = 250;
/** The shortest watch that the API offers. */
const CATCH_UP_SECONDS = 1;
/** A watch that ends much sooner than requested was cut short, for example by a server that shuts down. */
const MIN_CATCH_UP_MS = 900;

/** Runs the watch of one informer, from the position of its cache. */
export class Watcher {
  readonly #options: WatcherOptions;
  #session = new WatchSession();
  #pending: PendingReopening | undefined;
  #lastEnd: End | undefined;
  #hasSucceeded = false;
  /** The replaced watch should have delivered all events up to this version. */
  #overdueUpTo: string | undefined;

  constructor(options: WatcherOptions) {
    this.#options = options;
  }

  /** Watches until the watch fails, ends or is stopped. {@link reopen} does not end it. */
  async run(): Promise<{ readonly end: End; readonly hasSucceeded: boolean }> {
    this.#hasSucceeded = false;
    for (;;) {
      const pending = this.#pending;
      this.#pending = undefined;
      const end = await (pending ? this.#watchReopened(pending) : this.#watch());
      this.#lastEnd = end ?? this.#session.end;
      if (this.#lastEnd !== undefined) return { end: this.#lastEnd, hasSucceeded: this.#hasSucceeded };
    }
  }

  stop(end: End): void {
    this.#session.stop(end);
  }

  /**
   * Replaces the watch by one that continues from the same position, and so receives the missed events.
   * @returns whether the new watch works
   */
  async reopen(reopening: Reopening): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const wasOpen = this.#session.openedMs !== undefined && !this.#session.signal.aborted;
    const pending = { ...reopening, isOverdue: reopening.isOverdue && wasOpen, resolve };
    this.#dropPending();
    this.#pending = pending;
    this.#session.replace();
    const isReopened = await Promise.race([promise, untilAborted(reopening.signal)]);
    if (this.#pending === pending) this.#dropPending();
    return isReopened === true;
  }

  #dropPending(): void {
    this.#pending?.connection[Symbol.dispose]();
    this.#pending = undefined;
  }

  /**
   * The API server does not mark the end of the missed events, and silence may be a slow network. So `awaitsEvents` first runs short
   * watches, until the server ends one without an event.
   * @returns undefined if the watch was replaced
   */
  async #watchReopened(reopening: PendingReopening): Promise<End | undefined> {
    const { cache, clock } = this.#options;
    using connection = reopening.connection;
    this.#overdueUpTo = reopening.isOverdue ? reopening.version : undefined;
    try {
      let isBehind = reopening.awaitsEvents;
      while (isBehind && !reopening.signal.aborted) {
        const { position } = cache;
        const startedMs = clock.now();
        const end = await this.#watch(connection, CATCH_UP_SECONDS);
        if (end?.reason !== "ended" || clock.now() - startedMs < MIN_CATCH_UP_MS) return end;
        if (this.#pending !== undefined || this.#session.end !== undefined) return undefined;
        isBehind = cache.position !== position && !hasReached(cache.position, reopening.version);
      }
      return await this.#watch(connection, undefined, () => reopening.resolve(true));
    } finally {
      this.#overdueUpTo = undefined;
      reopening.resolve(false);
    }
  }

  /** @returns undefined if the watch was replaced */
  async #watch(
    connection?: SingleConnection,
    seconds?: number,
    onOpen?: () => void,
  ): Promise<End | undefined> {
    const { clock, client, limits, requests, stats, cache } = this.#options;
    const session = new WatchSession();
    this.#session = session;
    using watching = new LinkedAbortController(this.#options.signal, session.signal);
    using idleTimeout = new IdleTimeout(clock, limits.idleMs, () =>
      session.stop({ reason: "idle", relist: false }),
    );
    const request = {
      ...requests.watch(stats.version, cache.position, watching.signal, seconds),
      connection,
    };
    const onEvent = (event: unknown): void => {
      idleTimeout.restart();
      if (!watching.signal.aborted) this.#onEvent(event, session);
    };
    try {
      const response = await client.watch(request, onEvent, () => {
        session.openedMs = clock.now();
        stats.watches += 1;
        stats.problem = undefined;
        onOpen?.();
      });
      if (session.signal.aborted) return session.end;
      if (response.status === 200) return session.ended(clock.now());
      const end = endOfResponse(response);
      // If only the watch is forbidden, list again after each back-off, so that the cache is still updated.
      return end.reason === "forbidden" ? { ...end, relist: true } : end;
    } catch (cause) {
      return session.signal.aborted ? session.end : endOfError(cause);
    } finally {
      this.#hasSucceeded ||= session.hasSucceeded(clock.now());
      session.openedMs = undefined;
    }
  }

  #onEvent(event: unknown, session: WatchSession): void {
    const { clock, stats, cache, log } = this.#options;
    const { type, object } = fields(event);
    session.eventCount += 1;
    stats.lastHeardMs = clock.now();
    if (type === "BOOKMARK") {
      stats.bookmarks += 1;
      cache.advance(text(fields(fields(object).metadata).resourceVersion));
    } else if (type === "ERROR") {
      session.stop(endOfErrorEvent(object));
    } else if (type === "ADDED" || type === "MODIFIED" || type === "DELETED") {
      const isReplayed = stats.lastHeardMs - (session.openedMs ?? 0) < REPLAY_MS;
      if (isReplayed && isSilence(this.#lastEnd)) log.fault("stalled");
      this.#options.apply(type, object);
      if (this.#overdueUpTo !== undefined && hasReached(this.#overdueUpTo, cache.position))
        log.fault("stalled");
      this.#overdueUpTo = undefined;
    }
  }
}
