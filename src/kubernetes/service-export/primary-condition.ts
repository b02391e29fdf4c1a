import type { ImportedService } from "../../model/imported-service.ts";
import { primaryOf } from "../../model/term.ts";
import { TERM_ANNOTATION } from "../../model/well-known-labels.ts";
import { nextStepText } from "../../problems/next-step.ts";
import { clearingStep, primarySteps, primaryStepText } from "../../problems/primary-steps.ts";
import { describeFailedPrimary, FORGOTTEN_TEXT, lossText } from "../../resolve/report/term-report.ts";
import type { DesiredCondition } from "../objects/conditions.ts";
import type { ServiceExportObject } from "../objects/types.ts";

export const PRIMARY = "Primary";
export const NOT_CONSENTED = "NotConsented";

/** The observed condition, if it says that the export is not the primary. It outlives the terms that the cluster has stored. */
export function standbyCondition({ conditions }: ServiceExportObject): DesiredCondition | undefined {
  return conditions.find(
    ({ type, reason }) => type === PRIMARY && (reason === "Standby" || reason === NOT_CONSENTED),
  );
}

/**
 * The condition `Primary` of a ServiceExport. The observed condition remembers that the export has had a term annotation.
 * @returns undefined if the service has had no primary since the export exists
 */
export function primaryCondition(
  exported: ServiceExportObject,
  imported: ImportedService,
): DesiredCondition | undefined {
  const { service, terms, clusters } = imported;
  const { claim, conditions } = exported;
  const primary = primaryOf(terms?.followed);
  const before = conditions.find(({ type }) => type === PRIMARY);
  const standby = standbyCondition(exported);
  if (standby && terms?.followed === undefined)
    return { ...standby, message: `${FORGOTTEN_TEXT}. ${nextStepText("TermForgotten")}` };
  // The condition must not get ahead of the recorded term, or `Standby` would be taken for a sign of forgotten terms.
  const isRecorded = clusters.some(({ own, record }) => own && record.followed !== undefined);
  if (primary !== undefined && !isRecorded) return before;
  if (terms === undefined || primary === undefined)
    return (
      before && { type: PRIMARY, status: "False", reason: "NoPrimary", message: "Clients use all exports" }
    );
  const loss = lossText(imported);
  const steps = loss ? primarySteps(service, describeFailedPrimary(imported)!) : [];
  const effect = loss
    ? [`Clients use no export, because ${loss}`, ...steps.map((step) => primaryStepText(step))].join(". ")
    : `Clients use only ${primary}, which has term ${terms.followed?.term}`;
  const isOwn = clusters.some(({ cluster, own }) => own && cluster === primary);
  if (terms.loss === undefined && isOwn)
    return { type: PRIMARY, status: "True", reason: "Promoted", message: effect };
  const hasConsented = claim !== undefined || before?.reason === "Promoted" || before?.reason === "Standby";
  if (hasConsented || isOwn) return { type: PRIMARY, status: "False", reason: "Standby", message: effect };
  const remedy =
    terms.loss === undefined
      ? `. If it is a standby, set its annotation ${TERM_ANNOTATION} to "0". ${primaryStepText(clearingStep(service))}`
      : "";
  const message = `This export gets no traffic, and has not consented to promotions. ${effect}${remedy}`;
  return { type: PRIMARY, status: "False", reason: NOT_CONSENTED, message };
}
