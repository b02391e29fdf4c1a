import { nameOf } from "../../model/names.ts";
import { PROBLEMS } from "../../model/problems.ts";
import type { AttachmentReport } from "../../resolve/report/attachment-report.ts";
import { listText } from "../../text/printable.ts";

/** The states of `overview.ts` that an attached Service can have. */
type AttachedState =
  | "unavailable"
  | "failing"
  | "cutOff"
  | "notAttached"
  | "partlyAttached"
  | "nothing"
  | "last_resort"
  | "further"
  | "shared"
  | "nearest";

/**
 * @param self this cluster
 * @param broken clusters whose pods cannot be reached
 */
export function attachedState(
  { attached, mode, keepsOwnPods, shares, problems }: AttachmentReport,
  self: string,
  broken: ReadonlySet<string>,
): AttachedState {
  if (problems.some(({ reason }) => reason === "AttachedServiceDown"))
    return shares.length === 0 ? "unavailable" : "failing";
  if (!attached) return "notAttached";
  if (shares.some(({ cluster }) => broken.has(cluster))) return "cutOff";
  if (problems.some(({ reason }) => reason === "PortUnavailable")) return "nothing";
  if (problems.some(({ reason }) => reason === "LastResort")) return "last_resort";
  if (problems.some(({ reason }) => PROBLEMS[reason].severity !== "info")) return "partlyAttached";
  const prefersOwnPods = keepsOwnPods && mode !== "all-pods";
  if (!prefersOwnPods || shares.every(({ cluster }) => cluster === self)) return "nearest";
  return shares.some(({ cluster }) => cluster === self) ? "shared" : "further";
}

/** The note below the name, which tells the Service from an import of the same name. */
export function attachedNote(report: AttachmentReport): string {
  return report.import === undefined ? "Service" : `Service, attached to ${nameOf(report.import)}`;
}

export function attachedCause({ problems, reserve }: AttachmentReport): string {
  return problems[0]?.message ?? (reserve.length === 0 ? "" : `${listText(reserve)} in reserve`);
}
