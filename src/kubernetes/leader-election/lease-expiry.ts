/** A request that acquires or renews the Lease. */
export interface Renewal {
  /** `spec.renewTime` as sent: identifies the renewal when the Lease is read. */
  readonly renewTime: string;
  /** Monotonic time just before the request. Other replicas start counting later, when they see the renewal. */
  readonly startedMs: number;
  /** How long after `startedMs` this replica may act as leader. */
  readonly validMs: number;
  /** Why this replica may hold the Lease, for status and log. */
  readonly cause: string;
}

/** Maximum number of stored renewals. The oldest renewal has expired before a replica has sent this many. */
const MAX_RENEWALS = 50;

/**
 * Determines until when this replica may act as leader. A renewal without a response may or may not have reached the API server,
 * so the earliest expiry of all renewals applies.
 */
export class LeaseExpiry {
  /** Renewals in the order in which they were sent. If `#isConfirmed`, the first one is known to be stored in the Lease. */
  #renewals: Renewal[] = [];
  #isConfirmed = false;

  /** Monotonic time until which this replica may act as leader; -Infinity while no renewal is confirmed. */
  get untilMs(): number {
    if (!this.#isConfirmed) return Number.NEGATIVE_INFINITY;
    return Math.min(...this.#renewals.map(({ startedMs, validMs }) => startedMs + validMs));
  }

  /** Must be called before the renewal is sent. */
  add(renewal: Renewal): void {
    this.#renewals.push(renewal);
    if (this.#renewals.length <= MAX_RENEWALS) return;
    this.#renewals.shift();
    this.#isConfirmed = false;
  }

  /**
   * Records that the API server has stored this renewal in the Lease. All earlier renewals are dropped.
   * @returns undefined if this renewal was dropped already
   */
  confirm(renewTime: string): Renewal | undefined {
    const index = this.#renewals.findIndex((renewal) => renewal.renewTime === renewTime);
    if (index < 0) return undefined;
    this.#renewals.splice(0, index);
    this.#isConfirmed = true;
    return this.#renewals[0];
  }

  /** Ends leadership. Renewals sent so far do not restore it. */
  clear(): void {
    this.#renewals = [];
    this.#isConfirmed = false;
  }
}
