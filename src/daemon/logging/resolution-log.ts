import type { ConcurrencyLimiter } from "../../kubernetes/reconcile/concurrency-limiter.ts";
import type { GroupedLog } from "../../kubernetes/reconcile/grouped-log.ts";
import type { ServiceEvents } from "../../kubernetes/reconcile/service-events.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { findFamilyLoss } from "../../resolve/merge/ip-families.ts";
import { findPrecedenceChange } from "../../resolve/merge/precedence-change.ts";
import {
  describeSharing,
  findRecovery,
  findShift,
  isShared,
  type Shift,
} from "../../resolve/report/traffic-shift.ts";
import { findResponsivenessChanges } from "../../resolve/report/unresponsive-endpoints.ts";
import type { Table } from "../../resolve/table/table.ts";
import type { Clock } from "../../runtime/clock.ts";
import { Timers } from "../../runtime/timers.ts";
import type { ResolvedChanges } from "../resolver.ts";
import { AfterUrgentWrites } from "./after-urgent-writes.ts";

/**
 * Traffic that is split between failover tiers is reported only after this delay. During a rollout, a split usually ends sooner.
 */
const SHARING_DELAY_MS = 30_000;
const LEVELS = { back: "info", away: "warn", nothing: "error" } as const;

/** A change of an imported service, and the move of traffic that it has caused. */
export interface ReportedChange {
  readonly service: ServiceName;
  readonly before: ImportedService | undefined;
  readonly after: ImportedService | undefined;
  readonly shift: Shift | undefined;
  /** When it was resolved (wall clock). */
  readonly atMs: number;
}

interface ResolutionLogOptions {
  readonly groupedLog: GroupedLog;
  readonly clock: Clock;
  /** Number of traffic shifts by direction. `ResolutionLog` increases these counters. */
  readonly shifts: Map<string, number>;
  readonly events: Pick<ServiceEvents, "warn" | "trafficMoved">;
  readonly limiter: Pick<ConcurrencyLimiter, "hasUrgentKeys">;
  readonly onReported?: (change: ReportedChange) => void;
}

/** A period in which the traffic of a service is split between several failover tiers (groups of clusters). */
interface Sharing {
  /** The service before the sharing began; undefined if it began before this daemon started. */
  readonly before: ImportedService | undefined;
  now: ImportedService;
  isReported: boolean;
}

/** Reports changes of imported services in the log and as Events: conflict winners, IP families, and where traffic goes. */
export class ResolutionLog implements Disposable {
  readonly #options: ResolutionLogOptions;
  readonly #sharings = new Map<ServiceName, Sharing>();
  readonly #timers: Timers<ServiceName>;
  readonly #reports: AfterUrgentWrites;

  constructor(options: ResolutionLogOptions) {
    this.#options = options;
    this.#timers = new Timers(options.clock, (due) => this.#reportSharings(due), "now");
    this.#reports = new AfterUrgentWrites(options.limiter, options.clock);
  }

  [Symbol.dispose](): void {
    this.#reports[Symbol.dispose]();
    this.#timers[Symbol.dispose]();
  }

  record(changes: ResolvedChanges, before: Table): void {
    const atMs = this.#options.clock.wall();
    for (const [service, after] of changes) {
      const old = before.get(service);
      this.#reports.run(() => this.#report(service, old, after, atMs));
    }
  }

  /** Runs a task after the urgent writes, and after the reports of all changes so far. */
  afterReports(task: () => void): void {
    this.#reports.run(task);
  }

  #report(
    service: ServiceName,
    before: ImportedService | undefined,
    after: ImportedService | undefined,
    atMs: number,
  ): void {
    if (before !== undefined && after !== undefined) {
      this.#reportConflictWinner(before, after);
      this.#reportFamilyLoss(before, after);
    }
    this.#reportUnresponsive(service, before, after);
    const shift = this.#findShift(service, before, after);
    if (shift !== undefined) this.#reportShift(service, shift);
    this.#options.onReported?.({ service, before, after, shift, atMs });
  }

  /**
   * Reports that another exporter now wins the conflicts of a service. This happens when a new exporter claims that its export is
   * older than all others (KEP-1645: the oldest export wins).
   */
  #reportConflictWinner(before: ImportedService, after: ImportedService): void {
    const takeover = findPrecedenceChange(before, after);
    if (takeover === undefined) return;
    const { by: winner, from: formerWinner, message } = takeover;
    const fields = { winner, formerWinner };
    this.#options.groupedLog.log("warn", "conflict winner changed", after.service, fields);
    this.#options.events.warn(after.service, "TakenOver", message);
  }

  /**
   * Reports that an import has lost an IP family, because an exporter lacks it. Clients that have only this family lose the
   * service.
   */
  #reportFamilyLoss(before: ImportedService, after: ImportedService): void {
    const loss = findFamilyLoss(before, after);
    if (loss === undefined) return;
    const fields = { peer: loss.by, family: loss.family };
    this.#options.groupedLog.log("warn", "IP family removed from import", after.service, fields);
    this.#options.events.warn(after.service, "IPFamilyLost", loss.message);
  }

  #reportUnresponsive(
    service: ServiceName,
    before: ImportedService | undefined,
    after: ImportedService | undefined,
  ): void {
    const { groupedLog } = this.#options;
    for (const { cluster: peer, isUnresponsive, addresses } of findResponsivenessChanges(before, after)) {
      for (const address of addresses) {
        if (isUnresponsive)
          groupedLog.log("warn", "endpoints or their nodes do not respond", `${service} ${address}`, {
            peer,
          });
        else groupedLog.log("info", "endpoints respond again", `${service} ${address}`, { peer });
      }
    }
  }

  #reportShift(service: ServiceName, { direction, from, to, cause }: Shift): void {
    const { groupedLog, events, shifts } = this.#options;
    groupedLog.logEach(LEVELS[direction], "traffic moved", service, { direction, from, to, cause });
    const type = direction === "back" ? "Normal" : "Warning";
    events.trafficMoved(service, type, `Traffic moved from ${from} to ${to}: ${cause}`);
    shifts.set(direction, (shifts.get(direction) ?? 0) + 1);
  }

  #findShift(
    service: ServiceName,
    before: ImportedService | undefined,
    after: ImportedService | undefined,
  ): Shift | undefined {
    // Do not report a traffic shift when an import starts or ends because its namespace was created or deleted.
    const old = before?.namespaceExists ? before : undefined;
    const current = after?.namespaceExists ? after : undefined;
    const shift = old && current && findShift(old, current);
    if (current !== undefined && isShared(current)) {
      this.#trackSharing(service, old, current, shift !== undefined);
      return shift;
    }
    const sharing = this.#sharings.get(service);
    if (sharing === undefined) return shift;
    this.#sharings.delete(service);
    this.#timers.set(service, undefined);
    return shift ?? (old && current && sharing.isReported ? findRecovery(old, current) : undefined);
  }

  #trackSharing(
    service: ServiceName,
    before: ImportedService | undefined,
    now: ImportedService,
    isReported: boolean,
  ): void {
    const sharing = this.#sharings.get(service);
    if (sharing !== undefined) {
      sharing.now = now;
      sharing.isReported ||= isReported;
      return;
    }
    this.#sharings.set(service, { before, now, isReported });
    this.#timers.set(service, this.#options.clock.now() + SHARING_DELAY_MS);
  }

  #reportSharings(services: readonly ServiceName[]): void {
    for (const service of services) {
      const sharing = this.#sharings.get(service);
      if (sharing === undefined || sharing.isReported) continue;
      sharing.isReported = true;
      const { before, now: after } = sharing;
      if (before === undefined) continue;
      const shift = describeSharing(before, after);
      this.#reportShift(service, shift);
      this.#options.onReported?.({ service, before, after, shift, atMs: this.#options.clock.wall() });
    }
  }
}
