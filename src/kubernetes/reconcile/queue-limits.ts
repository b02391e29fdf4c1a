/** Delays after which a work queue runs a key again. */
export const QUEUE_LIMITS = {
  /** Average interval between two writes for one key. */
  rewriteMs: 500,
  /**
   * Interval before the second write, at most `rewriteMs`. It is shorter, because one change often causes two events: an
   * EndpointSlice for each address family, for example.
   */
  secondRewriteMs: 100,
  initialBackoffMs: 200,
  maxBackoffMs: 30_000,
  initialRefusalMs: 30_000,
  /**
   * The maximum back-off of a refused write is this time multiplied by the number of waiting keys. The result is at least twice
   * `initialRefusalMs` and at most `maxRefusalMs`. So a few keys are retried soon, and many keys do not overload the API server.
   */
  refusalSpacingMs: 60,
  maxRefusalMs: 600_000,
  /** On shutdown, how long runs may continue before their signal aborts them. */
  drainMs: 2_000,
};

export type QueueLimits = Readonly<typeof QUEUE_LIMITS>;
