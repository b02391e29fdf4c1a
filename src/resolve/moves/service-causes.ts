/** The causes that do not lie in the state of an exporting cluster: its export, the policy, the primary and a pause. */
import { isDeepStrictEqual } from "node:util";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { primaryOf } from "../../model/term.ts";
import { lossText } from "../report/term-report.ts";
import { policyText } from "../traffic/failover-text.ts";
import { type Cause, causeOf } from "./causes.ts";

/** The kind and the text of the cause when an export disappears from an import, and the text when it returns. */
const ABSENCES = {
  deleted: ["export", "no longer exports it", "exports it again"],
  noService: [
    "export",
    "has lost the Service of its ServiceExport",
    "has the Service of its ServiceExport again",
  ],
  left: ["export", "has left the clusterset", "is a member again"],
  notGranted: ["grant", "is no longer granted this namespace", "is granted this namespace again"],
  overLimit: ["grant", "exports more services than it may", "is within its limit of services again"],
  revoked: ["grant", "is revoked here", "is no longer revoked"],
} as const;

/** Why an import lacks the export of a cluster. */
export type Absence = keyof typeof ABSENCES;

/** What two results of a service do not show. */
export interface Circumstances {
  /** For the exports that only one of the results has, as far as it is known. */
  readonly absences?: ReadonlyMap<ClusterId, Absence | undefined> | undefined;
  /** Present if only one of the results was calculated during a pause. */
  readonly pause?: "began" | "ended" | undefined;
}

/** @param before undefined, like `after`, if the service has no export */
export function findServiceCauses(
  before: ImportedService | undefined,
  after: ImportedService | undefined,
  { absences, pause }: Circumstances = {},
): readonly Cause[] {
  const ofRules = before && after ? [findTermCause(before, after), findPolicyCause(before, after)] : [];
  const ofPause =
    pause && causeOf("pause", pause === "began" ? "the checks are paused" : "the pause has ended");
  return [
    ...listMissing(before, after).map((cluster) => whyGone(cluster, absences?.get(cluster))),
    ...listMissing(after, before).map((cluster) => whyCome(cluster, absences?.get(cluster))),
    ...[...ofRules, ofPause].filter((cause) => cause !== undefined),
  ];
}

/** The clusters whose export is only in the first result. */
export function listMissing(
  from: ImportedService | undefined,
  other: ImportedService | undefined,
): readonly ClusterId[] {
  const present = new Set(other?.clusters.map(({ cluster }) => cluster));
  return (from?.clusters ?? []).map(({ cluster }) => cluster).filter((cluster) => !present.has(cluster));
}

export function findTermChange(before: ImportedService, after: ImportedService): string | undefined {
  const [was, is] = [before, after].map(({ terms }) => primaryOf(terms?.followed));
  if (was === is) return undefined;
  return is === undefined
    ? `${was} is no longer the primary`
    : `${is} is the primary, with term ${after.terms?.followed?.term}`;
}

function whyGone(cluster: ClusterId, absence: Absence | undefined): Cause {
  if (absence === undefined)
    return causeOf("exportWent", `the export of ${cluster} is no longer imported`, cluster);
  const [kind, text] = ABSENCES[absence];
  return causeOf(`${kind}Went`, `${cluster} ${text}`, cluster);
}

function whyCome(cluster: ClusterId, absence: Absence | undefined): Cause {
  if (absence === undefined)
    return causeOf("exportCame", `the export of ${cluster} is imported now`, cluster);
  const [kind, , text] = ABSENCES[absence];
  return causeOf(`${kind}Came`, `${cluster} ${text}`, cluster);
}

function findTermCause(before: ImportedService, after: ImportedService): Cause | undefined {
  const [was, is] = [before.terms, after.terms];
  const change = findTermChange(before, after);
  if (change !== undefined) return causeOf("promotion", change);
  if (was?.loss?.kind === is?.loss?.kind) return undefined;
  // The cause of a missing export is that of any other export.
  const isExportMissing = (before.terms?.loss ?? after.terms?.loss)?.kind === "noExport";
  if (isExportMissing && before.clusters.length !== after.clusters.length) return undefined;
  if (is?.loss !== undefined) return causeOf("primaryLost", lossText(after)!);
  const { cluster, term } = is?.followed ?? {};
  return cluster && causeOf("promotion", `${cluster} is the primary, with term ${term}`);
}

function findPolicyCause(before: ImportedService, after: ImportedService): Cause | undefined {
  const [was, is] = [policyText(before.failover), policyText(after.failover)];
  if (was !== is)
    return causeOf("policy", is === undefined ? `${was} no longer applies` : `${is} applies now`);
  if (is !== undefined && !isDeepStrictEqual(before.failover?.rules, after.failover?.rules))
    return causeOf("policy", `${is} was changed`);
  const field = (["type", "trafficDistribution", "internalTrafficPolicy"] as const).find(
    (name) => before[name] !== after[name],
  );
  if (field !== undefined) return causeOf("policy", `its ${field} is now ${after[field] ?? "unset"}`);
  return hasTierChanged(before, after) ? causeOf("order", "the order of clusters changed") : undefined;
}

/** Whether a cluster is in another tier of the same policy, for example because its labels or its round-trip time changed. */
function hasTierChanged(before: ImportedService, after: ImportedService): boolean {
  if (policyText(after.failover) === undefined) return false;
  const tiers = new Map(before.clusters.map(({ cluster, policyTier }) => [cluster, policyTier?.index]));
  return after.clusters.some(
    ({ cluster, policyTier }) => tiers.has(cluster) && tiers.get(cluster) !== policyTier?.index,
  );
}
