import { DaemonError } from "../model/errors.ts";
import type { ClusterId, ServiceName } from "../model/names.ts";
import type { ServiceExportState } from "../model/record.ts";
import { toBytes } from "../wire/binary.ts";
import type { WireRecord } from "../wire/frames.ts";
import { decodeService } from "../wire/services/service-record.ts";
import { countsFrom } from "./export-age.ts";
import type { RecordChange } from "./hash-tree.ts";
import { LogBudget, type LogLimits } from "./log-budget.ts";
import { encodeExport, type OutdatedParts, OwnRecords } from "./own-records.ts";
import type { ServiceIndex } from "./service-index.ts";

/**
 * The exports of this cluster. The local {@link ServiceIndex} has each change immediately. Other clusters receive it after it is
 * written to the log. They ignore creation times that are implausibly early, so such times are raised before an export is
 * published (see {@link countsFrom}). All times are from the wall clock.
 *
 * An export that does not fit into the log (see {@link LogBudget}) is not in the index either, so that all clusters agree.
 */
export class OwnExports {
  readonly records = new OwnRecords();
  onPublished: () => void = () => {};
  onLogReceived: () => void = () => {};
  readonly #self: ClusterId;
  readonly #index: ServiceIndex;
  /** The original creationTimestamp of each export whose published creation time was raised. */
  readonly #createdAtMs = new Map<ServiceName, number>();
  readonly #budget: LogBudget;
  /** Exports that are left out, or that are new and wait for {@link applyLimits}. They have their original creation time. */
  readonly #waiting = new Map<ServiceName, ServiceExportState>();
  #changedByLimits = new Set<ServiceName>();
  /** Delays {@link onPublished}, which may cause a flush, until the exports fit. */
  #isApplyingLimits = false;
  #isComplete = false;
  /** Whether another replica wrote the log last. */
  #isFollower = false;
  #joinedAtMs: number | undefined;

  constructor(self: ClusterId, index: ServiceIndex, limits: LogLimits) {
    this.#budget = new LogBudget(limits);
    this.#self = self;
    this.#index = index;
  }

  /** @param nowMs absent: the creation time is published unchanged */
  publish(state: ServiceExportState, nowMs?: number): void {
    const { service, exportedAtMs } = state.record;
    const acceptedMs = this.#acceptedTime(service, exportedAtMs, nowMs);
    const records = encodeExport(withTime(state, acceptedMs));
    this.#budget.set(service, exportedAtMs, records);
    const mustWait = this.#waiting.has(service) || (this.#budget.isOutdated && !this.records.has(service));
    if (mustWait) this.#waiting.set(service, state);
    else this.#publishWithTime(state, exportedAtMs, acceptedMs, records);
  }

  retract(service: ServiceName): void {
    this.#budget.delete(service);
    this.#waiting.delete(service);
    this.#withdraw(service);
  }

  get hasOutdated(): boolean {
    return this.records.hasOutdated;
  }

  get hasLimitChanges(): boolean {
    return this.#budget.isOutdated || this.#changedByLimits.size > 0;
  }

  leftOutReason(service: ServiceName): string | undefined {
    return this.#budget.reasonOf(service);
  }

  /** Withdraws the exports that do not fit into the log, and publishes the waiting ones that fit. */
  applyLimits(nowMs?: number): void {
    if (!this.#budget.isOutdated) return;
    this.#isApplyingLimits = true;
    for (const service of this.#budget.decide()) {
      this.#changedByLimits.add(service);
      if (this.leftOutReason(service) !== undefined) this.#leaveOut(service);
    }
    for (const [service, state] of this.#waiting) {
      if (this.leftOutReason(service) !== undefined) continue;
      this.#waiting.delete(service);
      const { exportedAtMs } = state.record;
      this.#publishWithTime(state, exportedAtMs, this.#acceptedTime(service, exportedAtMs, nowMs));
    }
    this.#isApplyingLimits = false;
    if (this.records.hasChanges) this.onPublished();
  }

  takeChangedByLimits(): ReadonlySet<ServiceName> {
    const changed = this.#changedByLimits;
    this.#changedByLimits = new Set();
    return changed;
  }

  #leaveOut(service: ServiceName): void {
    const state = this.#published(service);
    if (state !== undefined) this.#waiting.set(service, withTime(state, this.#createdAtOf(state)));
    this.#withdraw(service);
  }

  #withdraw(service: ServiceName): void {
    this.#createdAtMs.delete(service);
    this.#show(service, this.records.retract(service));
  }

  complete(): void {
    this.#isComplete = true;
    this.records.takeOutdated(); // The exports were just read from the API, so they are newer than any log.
    this.#index.dropRestored(this.#self);
  }

  join(nowMs: number): void {
    if (this.#joinedAtMs !== undefined) return;
    this.#joinedAtMs = nowMs;
    this.#applyJoin();
  }

  /** Call it before this replica writes the log. It applies a join that it recorded as a follower. */
  lead(): void {
    if (!this.#isFollower) return;
    this.#isFollower = false;
    this.#applyJoin();
  }

  #applyJoin(): void {
    const nowMs = this.#joinedAtMs;
    if (nowMs === undefined || this.#isFollower) return;
    for (const service of this.#index.of(this.#self)?.names() ?? []) {
      const state = this.#published(service);
      if (state === undefined) continue;
      const createdAtMs = this.#createdAtOf(state);
      this.#publishWithTime(state, createdAtMs, this.#acceptedTime(service, createdAtMs, nowMs));
    }
  }

  /**
   * Adopts the creation times from the log that another replica wrote. Otherwise the replicas could disagree about the winner of
   * a conflict, and a change of the leader would change the winner.
   */
  followLog(): void {
    this.#isFollower = true;
    for (const service of this.records.unlogged()) {
      const loggedMs = this.records.has(service) ? this.#loggedTime(service) : undefined;
      const state = loggedMs === undefined ? undefined : this.#published(service);
      if (loggedMs === undefined || state === undefined) continue;
      const createdAtMs = this.#createdAtOf(state);
      const followedMs = Math.max(createdAtMs, loggedMs);
      if (followedMs !== state.record.exportedAtMs) this.#publishWithTime(state, createdAtMs, followedMs);
    }
    this.onLogReceived();
  }

  /** Publishes the parts of exports in which the log of another replica is newer. @returns these parts */
  adoptLogged(): ReadonlyMap<ServiceName, OutdatedParts> {
    const outdated = this.records.takeOutdated();
    for (const [service, parts] of outdated) {
      try {
        const logged = this.records.loggedExport(service);
        const own = this.#published(service);
        const record = (parts.record ? logged : own)?.record;
        const { endpoints = [] } = (parts.endpoints ? logged : own) ?? logged ?? {};
        if (record === undefined) this.retract(service);
        else this.publish({ cluster: this.#self, record, endpoints });
      } catch (cause) {
        if (!(cause instanceof DaemonError)) throw cause; // Otherwise, a replica of another version wrote the record.
      }
    }
    if (outdated.size > 0) this.applyLimits();
    return outdated;
  }

  #acceptedTime(service: ServiceName, createdAtMs: number, nowMs: number | undefined): number {
    if (nowMs === undefined) return createdAtMs;
    const knownMs =
      this.#index.of(this.#self)?.stateOf(service)?.record.exportedAtMs ?? this.#loggedTime(service);
    const fromMs = countsFrom(createdAtMs, knownMs, {
      nowMs,
      ...(this.#isComplete && { absentAtMs: nowMs }),
    });
    const joinedAtMs = this.#joinedAtMs;
    if (joinedAtMs === undefined || this.#isFollower) return fromMs;
    return countsFrom(fromMs, undefined, { nowMs: joinedAtMs, absentAtMs: joinedAtMs });
  }

  #loggedTime(service: ServiceName): number | undefined {
    const payload = this.records.loggedServiceRecord(service);
    if (payload === undefined) return undefined;
    try {
      return decodeService(toBytes(payload), service).exportedAtMs;
    } catch (cause) {
      if (cause instanceof DaemonError) return undefined; // A replica of another version wrote the record.
      throw cause;
    }
  }

  /** @returns undefined if this process has not published the export, even if the export was restored */
  #published(service: ServiceName): ServiceExportState | undefined {
    return this.records.has(service) ? this.#index.of(this.#self)?.stateOf(service) : undefined;
  }

  #createdAtOf({ record }: ServiceExportState): number {
    return this.#createdAtMs.get(record.service) ?? record.exportedAtMs;
  }

  #publishWithTime(
    state: ServiceExportState,
    createdAtMs: number,
    exportedAtMs: number,
    records?: readonly Required<WireRecord>[],
  ): void {
    const { service } = state.record;
    const changes = this.records.publish(withTime(state, exportedAtMs), records);
    if (exportedAtMs === createdAtMs) this.#createdAtMs.delete(service);
    else this.#createdAtMs.set(service, createdAtMs);
    this.#show(service, changes);
  }

  #show(service: ServiceName, changes: readonly RecordChange[]): void {
    this.#index.dropRestored(this.#self, service);
    if (changes.length === 0) return;
    this.#index.apply(this.#self, changes);
    if (!this.#isApplyingLimits) this.onPublished();
  }
}

function withTime(state: ServiceExportState, exportedAtMs: number): ServiceExportState {
  return { ...state, record: { ...state.record, exportedAtMs } };
}
