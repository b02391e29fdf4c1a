import type { Channel } from "../gossip/context/transport.ts";
import { TURN_BUDGET_MS } from "../runtime/event-loop.ts";

interface Pausable {
  pause(): unknown;
  resume(): unknown;
}

/** Longest time in one turn for session streams that have fallen behind. */
const MAX_CATCH_UP_MS = 200;

/**
 * Limits how long received frames may block the event loop. In one turn of the loop, Node reads up to 2 MB from each socket.
 * If fifty peers sent their logs at the same time, this daemon would send no heartbeat for half a minute.
 *
 * After `TURN_BUDGET_MS` in one turn, streams are paused, and flow control stops their peers. All session streams resume in the next
 * turn, because delayed heartbeats look like a failed peer. Bulk streams resume one per turn, in order.
 *
 * A session stream that was paused may then read for as long as it has waited. Otherwise, a daemon that lacks CPU time would read one
 * change per turn, and spend the turn writing endpoints that a later, unread change has already withdrawn.
 */
export class FairReads {
  readonly #paused: Record<Channel, Pausable[]> = { session: [], bulk: [] };
  #untilMs: number | undefined;
  /** When the first session stream of this turn was paused. */
  #pausedMs: number | undefined;
  #catchUpMs = 0;

  beforeFrame(): void {
    if (this.#untilMs !== undefined) return;
    this.#untilMs = performance.now() + TURN_BUDGET_MS;
    setImmediate(() => this.#startTurn());
  }

  afterFrame(stream: Pausable, channel: Channel): void {
    const nowMs = performance.now();
    const isSession = channel === "session";
    if (this.#untilMs === undefined || nowMs < this.#untilMs + (isSession ? this.#catchUpMs : 0)) return;
    if (isSession) this.#pausedMs ??= nowMs;
    stream.pause();
    this.#paused[channel].push(stream);
  }

  #startTurn(): void {
    const nowMs = performance.now();
    this.#catchUpMs = Math.min(nowMs - (this.#pausedMs ?? nowMs), MAX_CATCH_UP_MS);
    this.#untilMs = undefined;
    this.#pausedMs = undefined;
    const { session, bulk } = this.#paused;
    const streams = [...session.splice(0), ...bulk.splice(0, 1)];
    if (streams.length === 0) return;
    this.beforeFrame();
    for (const stream of streams) stream.resume();
  }
}

/** Shared by all streams, because they share the event loop. */
export const fairReads = new FairReads();
