import type { AttachmentChange } from "../../kubernetes/reconcile/controller-context.ts";
import type { ServiceName } from "../../model/names.ts";
import type { AttachmentReport } from "../../resolve/report/attachment-report.ts";
import { type Cause, causeOf, selectCauses, type Use } from "../../resolve/report/moves/causes.ts";
import {
  type Conditions,
  conditionsOf,
  findClusterCauses,
} from "../../resolve/report/moves/cluster-causes.ts";
import { listText } from "../../text/printable.ts";
import { isLearned, type ReportedChange } from "../logging/move-tracker.ts";
import type { Moves } from "./moves.ts";

/** What the next result of an attached Service is compared with. */
interface Known {
  readonly report: AttachmentReport;
  readonly conditions: Conditions;
  /** What has changed for its import since. */
  ofImport: readonly Cause[];
  isLearning: boolean;
}

/** Finds the moves of attached Services. */
export class AttachedMoves {
  readonly #moves: Moves;
  /** By import, and by Service. */
  readonly #known = new Map<ServiceName | undefined, Map<ServiceName, Known>>();

  constructor(moves: Moves) {
    this.#moves = moves;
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
    const subject = { kind: "move", attached: true, service } as const;
    const known = this.#take(service, before?.import);
    if (after === undefined || view === undefined) {
      if (this.#moves.isFailedOver(subject)) this.#moves.ended(subject, atMs);
      return;
    }
    const next = { report: after, conditions: conditionsOf(view), ofImport: [], isLearning: false };
    this.#known.getOrInsertComputed(after.import, () => new Map()).set(service, next);
    const isComparable = known !== undefined && known.report.import === after.import;
    const findCauses = (): readonly Cause[] => {
      if (!isComparable) return [];
      const ofService = known.ofImport.length > 0 ? known.ofImport : findRuleChange(known.report, after);
      // With this mode, a standby has no endpoints in the view, as if its pods had failed.
      if (after.mode === "all-pods" && ofService.some(({ kind }) => kind === "promotion")) return ofService;
      return [...ofService, ...findClusterCauses(known.conditions, view, ofService, atMs)];
    };
    if (!isComparable || targetsOf(known.report).join() === targetsOf(after).join()) {
      this.#moves.changed(subject, view, atMs, findCauses);
      return;
    }
    const [from, to] = [known.report, after].map((each) => listText(targetsOf(each)) || "nothing");
    const causes = selectCauses(findCauses(), useOf(known.report), useOf(after));
    const isPartial = targetsOf(after).some((cluster) => targetsOf(known.report).includes(cluster));
    if (known.isLearning && isLearned({ isPartial, causes })) return;
    const isToNothing = after.shares.length === 0;
    this.#moves.moved(subject, { from: from!, to: to!, causes, port: undefined, isToNothing }, view, atMs);
  }

  #take(service: ServiceName, imported: ServiceName | undefined): Known | undefined {
    const ofImport = this.#known.get(imported);
    const known = ofImport?.get(service);
    ofImport?.delete(service);
    if (ofImport?.size === 0) this.#known.delete(imported);
    return known;
  }
}

function findRuleChange(before: AttachmentReport, after: AttachmentReport): readonly Cause[] {
  return before.rule === after.rule ? [] : [causeOf("policy", `it now uses ${after.rule}`)];
}

function useOf({ shares }: AttachmentReport): Use {
  return {
    shares: new Map(shares.map(({ cluster, percent }) => [cluster, Math.max(percent, 0.1) / 100])),
    isLastResort: shares.length === 0,
  };
}

function targetsOf({ shares }: AttachmentReport): readonly string[] {
  return shares.map(({ cluster }) => cluster).sort();
}
