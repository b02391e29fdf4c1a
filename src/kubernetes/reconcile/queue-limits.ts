/** Delays after which a work queue runs a key again. */
export const QUEUE_LIMITS = {
  /** Average interval between two writes for one key. */
  rewriteMs: 500,
  /**
   * Interval before the second write, at most `rewriteMs`. It is shorter, because one change often causes two events: an
   * EndpointSlice for each address family, for example.
   */
  secondRewriteMs: 100,
  /** A run that blocks the event loop for less than this never delays the next one. */
  slowRunMs: 5,
  /** After two slow runs in a short time, a key pauses for this multiple of their time, and at most for `maxPauseMs`. */
  pauseFactor: 4,
  maxPauseMs: 5_000,
  initialBackoffMs: 200,
  maxBackoffMs: 30_000,
  initialRefusalMs: 30_000,
  /**
   * Maximum back-off of a refused write, per key in the queue: with 2,000 keys, it is 120 s. So many keys do not overload the API
   * server. The result is at least twice `initialRefusalMs` and at most `maxRefusalMs`.
   */
  refusalSpacingMs: 60,
  maxRefusalMs: 600_000,
  /** On shutdown, how long running reconciles may continue before they are aborted. */
  drainMs: 2_000,
};

/**
 * For the queue that publishes exports, and writes nothing. The resolver, DNS and the import then need about five times as long as
 * its run. A pause must outlast that work, or the daemon reads no events in it.
 */
export const PUBLISH_LIMITS = { rewriteMs: 0, pauseFactor: 10 } as const;

export type QueueLimits = Readonly<typeof QUEUE_LIMITS>;
