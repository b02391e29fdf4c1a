/** Decides which services count as moved. An attached Service comes before the import of its name, because clients call it. */
import type { ProblemCode } from "../model/problems.ts";
import type { AttachmentReport } from "../resolve/report/attachment-report.ts";

/** With these problems, the clients of a Service's usual name do not follow a move. */
export const LEFT_BEHIND: ReadonlySet<string> = new Set<ProblemCode>([
  "OwnPodsStay",
  "SecondPrimary",
  "NotAttached",
]);

/** With these problems, clients of a Service's usual name reach failed pods or none. Those pods may be local or remote. */
export const FAILING: ReadonlySet<string> = new Set<ProblemCode>([
  "FailedEndpointsInUse",
  "AttachedServiceDown",
]);

/** The field names are a public interface. */
export interface Moves {
  /** The attached Services, and the imports without one of their name, whose traffic has left some clusters or pods. */
  readonly moved: readonly string[];
  /** The imports whose traffic has moved, while that of the attached Service of their name has not. */
  readonly clustersetMoved: readonly string[];
}

/** @param self this cluster */
export function findMoves(
  movedImports: readonly string[],
  reports: readonly AttachmentReport[],
  self: string,
): Moves {
  const imports = new Set(movedImports);
  const attached = reports.filter((report) => report.attached);
  const names = new Set<string>(attached.map(({ service }) => service));
  const moved = new Set(
    attached.flatMap((each) => (hasServiceMoved(each, imports.has(each.import!), self) ? each.service : [])),
  );
  return {
    moved: [...imports.difference(names).union(moved)],
    clustersetMoved: [...imports.intersection(names).difference(moved)],
  };
}

/** Whether all new connections to an attached Service follow a move. */
export function hasServiceMoved(report: AttachmentReport, hasImportMoved: boolean, self: string): boolean {
  if (report.problems.some(({ reason }) => LEFT_BEHIND.has(reason) || FAILING.has(reason))) return false;
  return report.hasMoved ?? estimateMove(report, hasImportMoved, self);
}

/** For a daemon of 0.14.0, which reports only the shares. */
function estimateMove(
  { mode, keepsOwnPods, shares }: AttachmentReport,
  hasImportMoved: boolean,
  self: string,
): boolean {
  if (mode === "all-pods" || !hasImportMoved) return false;
  return !keepsOwnPods || shares.some(({ cluster }) => cluster !== self);
}
