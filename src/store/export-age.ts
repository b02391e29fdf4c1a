import type { ClusterId } from "../model/names.ts";
import { UNKNOWN_AGE_MS } from "../model/record.ts";

/**
 * Allowed difference between the clocks of two clusters. Without this tolerance, clusters could disagree about a correct date,
 * and choose different winners of a conflict.
 */
const TOLERANCE_MS = 60_000;
/** Clusters that connect within this time after this cluster's first contact count as founders of the clusterset. */
const FORMATION_MS = 10_000;
/** Receiving no log for longer than this counts as a pause. The value must exceed the interval of beacons (signs of life). */
const PAUSE_MS = 120_000;
/** A connected origin has this much time to send its changes. Exports that arrive later did not exist while it was connected. */
const DELIVERY_MS = 30_000;
/** Replaces {@link DELIVERY_MS} for the first log since the start, which may be large and share the network with all other logs. */
const FIRST_DELIVERY_MS = 300_000;
/** After this time without a connection, an origin has the full time for its delivery again. */
const ABSENCE_MS = 60_000;
/** Maximum time that one call of {@link LogSightings.connected} counts. */
const CONTACT_STEP_MS = 2_000;

/** Limit for {@link LogSightings.mention}, in origins (exporting clusters). No clusterset has this many members. */
const MAX_ORIGINS = 4_096;

/** Data for checking the creation times of the exports in a received log. All times are wall clock. */
export interface Evidence {
  readonly nowMs: number;
  /** The last time at which the newly received exports were known not to exist. Undefined if there is no such time. */
  readonly absentAtMs?: number;
  /**
   * Whether this is the origin's first log since this process restarted. Then `absentAtMs` applies only to services that were
   * imported before the restart.
   */
  readonly isAfterRestart?: true;
}

/**
 * Determines the creation time that is used for an export. The oldest export of a service decides its type and ports (KEP-1645),
 * so a cluster could report a false date to win. A date is therefore raised in two cases:
 * - It is earlier than the date that was used for this export before.
 * - It is earlier than `absentAtMs`, when the export did not exist yet.
 * @param claimedMs creationTimestamp of the ServiceExport, as the origin reports it
 * @param knownMs the date that was used for the same export until now
 */
export function countsFrom(
  claimedMs: number,
  knownMs: number | undefined,
  { nowMs, absentAtMs = Number.NEGATIVE_INFINITY }: Pick<Evidence, "nowMs" | "absentAtMs">,
): number {
  if (knownMs === UNKNOWN_AGE_MS) return claimedMs;
  if (knownMs !== undefined) return Math.max(claimedMs, knownMs);
  return claimedMs < absentAtMs - TOLERANCE_MS ? Math.trunc(nowMs) : claimedMs; // Records have whole milliseconds.
}

/** Remembers when this cluster last had the newest state of each origin's log (wall clock), for {@link countsFrom}. */
export class LogSightings {
  /** When each origin's log was last up to date. The value is undefined if the time is unknown. New members have no entry. */
  readonly #seenMs = new Map<ClusterId, number | undefined>();
  readonly #accepted = new Set<ClusterId>();
  /** When the first log of each new member was accepted. */
  readonly #joinedMs = new Map<ClusterId, number>();
  /** For each origin: how long it has been connected since its last head, and when it was last connected. */
  readonly #contacts = new Map<ClusterId, { readonly totalMs: number; readonly atMs: number }>();
  #firstContactMs: number | undefined;
  #newestMs: number | undefined;
  /** The last long period in which no log was received. Clusters may have joined unnoticed in this period. */
  #pause: { readonly fromMs: number; readonly toMs: number } | undefined;

  remember(origin: ClusterId, lastHeardMs: number | undefined): void {
    this.#seenMs.set(origin, lastHeardMs);
    this.#firstContactMs = Number.NEGATIVE_INFINITY;
    if (lastHeardMs !== undefined) this.#newestMs = Math.max(lastHeardMs, this.#newestMs ?? lastHeardMs);
  }

  /**
   * Records the origins whose logs a peer has. If this cluster is joining, these origins were members before, even if some of
   * them are unreachable now.
   */
  mention(origins: Iterable<ClusterId>, nowMs: number): void {
    this.#firstContactMs ??= nowMs;
    if (!this.isJoining(nowMs)) return;
    for (const origin of origins) {
      if (this.#seenMs.size >= MAX_ORIGINS) return;
      if (!this.#seenMs.has(origin)) this.#seenMs.set(origin, undefined);
    }
  }

  /**
   * Call it about once a second while the origin is connected. The origin chooses when it sends a head, so without this it could
   * keep an old date available by sending none.
   */
  connected(origin: ClusterId, nowMs: number): void {
    if (!this.#seenMs.has(origin)) return;
    const before = this.#contacts.get(origin);
    const isBack = before === undefined || nowMs - before.atMs > ABSENCE_MS;
    const totalMs = isBack ? 0 : before.totalMs + Math.min(Math.abs(nowMs - before.atMs), CONTACT_STEP_MS);
    this.#contacts.set(origin, { totalMs, atMs: nowMs });
    if (totalMs <= (this.#accepted.has(origin) ? DELIVERY_MS : FIRST_DELIVERY_MS)) return;
    this.#accepted.add(origin);
    this.#seenMs.set(origin, nowMs);
  }

  /**
   * Records that a later head of the origin is accepted.
   * @param isCurrent whether this is the newest head that the origin has signed, and not an old one from a relay
   */
  accept(origin: ClusterId, nowMs: number, isCurrent: boolean): Evidence {
    this.#notePause(nowMs);
    const isKnown = this.#seenMs.has(origin);
    const isFirst = !this.#accepted.has(origin);
    const absentAtMs = isKnown ? this.#seenMs.get(origin) : this.#newMemberAbsentAt(nowMs);
    this.#accepted.add(origin);
    if (!isKnown && absentAtMs !== undefined) this.#joinedMs.set(origin, nowMs);
    if (isCurrent || !isKnown) this.#seenMs.set(origin, isCurrent ? nowMs : absentAtMs);
    if (isCurrent) {
      this.#newestMs = nowMs;
      this.#contacts.delete(origin);
    }
    return {
      nowMs,
      ...(absentAtMs !== undefined && { absentAtMs }),
      ...(isKnown && isFirst && { isAfterRestart: true }),
    };
  }

  /** Stays true for a short time after the cluster's first log, because its follower may connect before its leader does. */
  isNewMember(cluster: ClusterId, nowMs: number): boolean {
    const joinedMs = this.#joinedMs.get(cluster);
    if (joinedMs !== undefined) return nowMs - joinedMs <= FORMATION_MS;
    return !this.#seenMs.has(cluster) && this.#firstContactMs !== undefined && !this.isJoining(nowMs);
  }

  isJoining(nowMs: number): boolean {
    return nowMs - (this.#firstContactMs ?? nowMs) <= FORMATION_MS;
  }

  /** @returns when a new cluster was last known not to be a member; undefined while the clusterset forms */
  #newMemberAbsentAt(nowMs: number): number | undefined {
    this.#firstContactMs ??= nowMs;
    if (this.isJoining(nowMs)) return undefined;
    const pause = this.#pause;
    return pause !== undefined && nowMs - pause.toMs <= PAUSE_MS ? pause.fromMs : nowMs;
  }

  #notePause(nowMs: number): void {
    const fromMs = this.#newestMs;
    if (fromMs !== undefined && nowMs - fromMs > PAUSE_MS) this.#pause = { fromMs, toMs: nowMs };
  }
}
