import type { ImportedService } from "../../model/imported-service.ts";
import { primaryOf } from "../../model/term.ts";
import { TERM_ANNOTATION } from "../../model/well-known-labels.ts";
import { lossText } from "../../resolve/report/term-report.ts";
import type { DesiredCondition } from "../objects/conditions.ts";
import type { ServiceExportObject } from "../objects/types.ts";

export const PRIMARY = "Primary";
export const NOT_CONSENTED = "NotConsented";

/**
 * The condition `Primary` of a ServiceExport. The observed condition remembers that the export has had a term annotation.
 * @returns undefined if the service has had no primary since the export exists
 */
export function primaryCondition(
  { claim, conditions }: ServiceExportObject,
  { service, terms, clusters }: ImportedService,
): DesiredCondition | undefined {
  const primary = primaryOf(terms?.followed);
  const before = conditions.find(({ type }) => type === PRIMARY);
  if (terms === undefined || primary === undefined)
    return (
      before && { type: PRIMARY, status: "False", reason: "NoPrimary", message: "Clients use all exports" }
    );
  const loss = lossText(service, terms);
  const effect = loss
    ? `Clients use no export, because ${loss}`
    : `Clients use only ${primary}, which has term ${terms.followed?.term}`;
  if (terms.loss === undefined && clusters.some(({ cluster, own }) => own && cluster === primary))
    return { type: PRIMARY, status: "True", reason: "Promoted", message: effect };
  const hasConsented = claim !== undefined || before?.reason === "Promoted" || before?.reason === "Standby";
  if (hasConsented) return { type: PRIMARY, status: "False", reason: "Standby", message: effect };
  const remedy =
    terms.loss === undefined
      ? `. If it is a standby, set its annotation ${TERM_ANNOTATION} to "0". Otherwise run: causeway promote ${service} --clear`
      : "";
  const message = `This export gets no traffic, and has not consented to promotions. ${effect}${remedy}`;
  return { type: PRIMARY, status: "False", reason: NOT_CONSENTED, message };
}
