import { DaemonError } from "../model/errors.ts";
import type { ClusterId, ServiceName } from "../model/names.ts";
import type { ServiceExportState } from "../model/record.ts";
import { toBytes } from "../wire/binary.ts";
import { decodeService } from "../wire/service-record.ts";
import { countsFrom } from "./export-age.ts";
import type { RecordChange } from "./hash-tree.ts";
import { OwnRecords } from "./own-records.ts";
import type { ServiceIndex } from "./service-index.ts";

/**
 * The exports of this cluster. The local {@link ServiceIndex} has each change immediately. Other clusters receive it after it is
 * written to the log. They ignore creation times that are implausibly early, so such times are raised before an export is
 * published (see {@link countsFrom}). All times are from the wall clock.
 */
export class OwnExports {
  readonly records = new OwnRecords();
  onPublished: () => void = () => {};
  readonly #self: ClusterId;
  readonly #index: ServiceIndex;
  /** The original creationTimestamp of each export whose published creation time was raised. */
  readonly #createdAtMs = new Map<ServiceName, number>();
  #isComplete = false;
  /** Whether another replica wrote the log last. */
  #isFollower = false;
  #joinedAtMs: number | undefined;

  constructor(self: ClusterId, index: ServiceIndex) {
    this.#self = self;
    this.#index = index;
  }

  /** @param nowMs absent: the creation time is published unchanged */
  publish(state: ServiceExportState, nowMs?: number): void {
    const { service, exportedAtMs } = state.record;
    const acceptedMs = nowMs === undefined ? exportedAtMs : this.#acceptedTime(service, exportedAtMs, nowMs);
    this.#publishWithTime(state, exportedAtMs, acceptedMs);
  }

  retract(service: ServiceName): void {
    this.#createdAtMs.delete(service);
    this.#show(service, this.records.retract(service));
  }

  complete(): void {
    this.#isComplete = true;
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
  }

  #acceptedTime(service: ServiceName, createdAtMs: number, nowMs: number): number {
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

  #publishWithTime(state: ServiceExportState, createdAtMs: number, exportedAtMs: number): void {
    const { service } = state.record;
    const changes = this.records.publish({ ...state, record: { ...state.record, exportedAtMs } });
    if (exportedAtMs === createdAtMs) this.#createdAtMs.delete(service);
    else this.#createdAtMs.set(service, createdAtMs);
    this.#show(service, changes);
  }

  #show(service: ServiceName, changes: readonly RecordChange[]): void {
    this.#index.dropRestored(this.#self, service);
    if (changes.length === 0) return;
    this.#index.apply(this.#self, changes);
    this.onPublished();
  }
}
