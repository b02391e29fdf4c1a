import type { Subject } from "../../history/entry.ts";
import type { AttachmentChange } from "../../kubernetes/reconcile/controller-context.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { type Cause, canSpill, causeOf, selectCauses, type Use } from "../../resolve/moves/causes.ts";
import { type Conditions, conditionsOf, findClusterCauses } from "../../resolve/moves/cluster-causes.ts";
import type { Shift } from "../../resolve/moves/traffic-shift.ts";
import type { AttachmentReport } from "../../resolve/report/attachment-report.ts";
import type { Percents } from "../../resolve/traffic/shares.ts";
import { listText } from "../../text/printable.ts";
import { isLearned, type ReportedChange, SPILL_DELAY_MS } from "./move-tracker.ts";
import type { Move, Moves } from "./moves.ts";

/** What the next result of an attached Service is compared with. */
interface Known {
  readonly report: AttachmentReport;
  readonly conditions: Conditions;
  /** What has changed for its import since. */
  ofImport: readonly Cause[];
  isLearning: boolean;
}

type FoundMove = Move & Pick<Shift, "isPartial" | "isSpill">;

/** A spill that is not recorded yet. Until then, results are compared with the one before it. */
interface Spill {
  readonly move: Move;
  readonly atMs: number;
  readonly view: ImportedService;
  readonly latest: Known;
}

/** Finds the moves of attached Services. All times are wall clock. */
export class AttachedMoves {
  readonly #moves: Moves;
  /** By import, and by Service. */
  readonly #known = new Map<ServiceName | undefined, Map<ServiceName, Known>>();
  /** The oldest first. */
  readonly #spills = new Map<ServiceName, Spill>();

  constructor(moves: Moves) {
    this.#moves = moves;
  }

  get unreportedSinceMs(): number {
    return this.#spills.values().next().value?.atMs ?? Infinity;
  }

  importChanged({ service, ofService: causes, isLearning }: ReportedChange): void {
    if (causes.length === 0) return;
    const isReplaced = (old: Cause): boolean =>
      causes.some(({ kind, cluster }) =>
        cluster === undefined ? kind === old.kind : cluster === old.cluster,
      );
    for (const known of this.#known.get(service)?.values() ?? []) {
      known.ofImport = [...known.ofImport.filter((old) => !isReplaced(old)), ...causes];
      known.isLearning = isLearning;
    }
  }

  attachmentChanged({ service, before, after, view }: AttachmentChange, atMs: number): void {
    this.recordSpills(atMs);
    const subject = subjectOf(service);
    const old = this.#take(service, before?.import);
    if (after === undefined || view === undefined) {
      this.#spills.delete(service);
      if (this.#moves.isFailedOver(subject)) this.#moves.ended(subject, atMs);
      return;
    }
    const known = before?.import === after.import ? old : undefined;
    const latest = { report: after, conditions: conditionsOf(view), ofImport: [], isLearning: false };
    const findCauses = (): readonly Cause[] => (known ? listChanges(known, after, view, atMs) : []);
    const move = known && findMove(known, after, findCauses);
    if (known && move?.isSpill) {
      const first = this.#spills.get(service);
      const begun = { move: first?.move.to === move.to ? first.move : move, atMs: first?.atMs ?? atMs };
      this.#spills.set(service, { ...begun, view, latest });
      this.#remember({ ...known, ofImport: [] });
      return;
    }
    this.#spills.delete(service);
    this.#remember(latest);
    if (move) this.#moves.moved(subject, move, view, atMs);
    else this.#moves.changed(subject, view, atMs, findCauses);
  }

  /** Records the spills that have lasted long enough. */
  recordSpills(nowMs: number): void {
    for (const [service, { move, atMs, view, latest }] of this.#spills) {
      if (nowMs - atMs < SPILL_DELAY_MS) return;
      this.#spills.delete(service);
      this.#remember({ ...latest, ofImport: this.#take(service, latest.report.import)?.ofImport ?? [] });
      this.#moves.moved(subjectOf(service), move, view, atMs);
    }
  }

  #remember(known: Known): void {
    this.#known.getOrInsertComputed(known.report.import, () => new Map()).set(known.report.service, known);
  }

  #take(service: ServiceName, imported: ServiceName | undefined): Known | undefined {
    const ofImport = this.#known.get(imported);
    const known = ofImport?.get(service);
    ofImport?.delete(service);
    if (ofImport?.size === 0) this.#known.delete(imported);
    return known;
  }
}

function subjectOf(service: ServiceName): Subject {
  return { kind: "move", attached: true, service };
}

/** Compares the ports that have their own shares, or else all ports together. A spill comes last. */
function findMove(
  known: Known,
  after: AttachmentReport,
  findCauses: () => readonly Cause[],
): FoundMove | undefined {
  const ports = new Set(
    [known.report, after].flatMap(({ byPort = [] }) => byPort.flatMap((each) => each.ports)),
  );
  const moves = [...ports, undefined].flatMap((port) => {
    const [was, is] = [sharesAt(known.report, port), sharesAt(after, port)];
    // A port without endpoints may be new. If it has lost them, that is a problem with an entry of its own.
    const isEmpty = port !== undefined && (was.length === 0 || is.length === 0);
    return (!isEmpty && compareShares(was, is, port, findCauses)) || [];
  });
  const move = moves.find(({ isSpill }) => !isSpill) ?? moves[0];
  return move && known.isLearning && isLearned(move) ? undefined : move;
}

function sharesAt({ shares, byPort = [] }: AttachmentReport, port: string | undefined): Percents {
  return byPort.find(({ ports, family }) => !family && ports.some((each) => each === port))?.shares ?? shares;
}

function compareShares(
  before: Percents,
  after: Percents,
  port: string | undefined,
  findCauses: () => readonly Cause[],
): FoundMove | undefined {
  const [was, is] = [targetsOf(before), targetsOf(after)];
  if (was.join() === is.join()) return undefined;
  const causes = selectCauses(findCauses(), useOf(before), useOf(after));
  const kept = was.filter((cluster) => is.includes(cluster));
  const isPartial = kept.length > 0;
  return {
    from: listText(was) || "nothing",
    to: listText(is) || "nothing",
    causes,
    port,
    isToNothing: is.length === 0,
    isPartial,
    isSpill: isPartial && kept.length === was.length && causes.every(canSpill),
  };
}

function listChanges(
  known: Known,
  after: AttachmentReport,
  view: ImportedService,
  atMs: number,
): readonly Cause[] {
  const ofService = known.ofImport.length > 0 ? known.ofImport : findRuleChange(known.report, after);
  // With this mode, a standby has no endpoints in the view, as if its pods had failed.
  if (after.mode === "all-pods" && ofService.some(({ kind }) => kind === "promotion")) return ofService;
  return [...ofService, ...findClusterCauses(known.conditions, view, ofService, atMs)];
}

function findRuleChange(before: AttachmentReport, after: AttachmentReport): readonly Cause[] {
  return before.rule === after.rule ? [] : [causeOf("policy", `it now uses ${after.rule}`)];
}

function useOf(shares: Percents): Use {
  return {
    shares: new Map(shares.map(({ cluster, percent }) => [cluster, Math.max(percent, 0.1) / 100])),
    isLastResort: shares.length === 0,
  };
}

function targetsOf(shares: Percents): readonly string[] {
  return shares.map(({ cluster }) => cluster).sort();
}
