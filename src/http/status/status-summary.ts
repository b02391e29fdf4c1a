/**
 * The short form of `/status`: it lists only the services that commands name, and summarizes the rest. A command computes the same
 * summary itself if the daemon has sent all services.
 */
import { hash } from "node:crypto";
import { byText, type ServiceName } from "../../model/names.ts";
import { type ComparedImport, decisionOf } from "../../problems/contexts/disagreements.ts";
import type { StatusDocument } from "./status-text.ts";

type Import = StatusDocument["imports"][number];
type Export = StatusDocument["exports"][number];

/**
 * What the short form has only on request, because it can grow with the services of a healthy clusterset.
 * - `groups`: the names of all imports.
 * - `exports`: the exports that some cluster does not import.
 */
export const SUMMARY_PARTS = ["groups", "exports"] as const;
export type SummaryPart = (typeof SUMMARY_PARTS)[number];

/** The fields of an import that commands count or compare between clusters. */
export interface ImportOutline extends ComparedImport {
  readonly service: ServiceName;
  readonly leavesRegion?: true | undefined;
  readonly sidecarsMayStay?: true | undefined;
  readonly hasMovedOrDrain?: true | undefined;
  /** The clusters that have addresses in the name for outside clients. Absent if there is no such name. */
  readonly outsideClusters?: readonly string[] | undefined;
}

/** The field names are a public interface. */
export interface StatusSummary {
  readonly counts: {
    readonly exports: number;
    readonly validExports: number;
    readonly importedEverywhere: number;
    readonly imports: number;
    readonly importsWithNamespace: number;
    readonly leavingRegion: number;
    readonly sidecarsMayStay: number;
    readonly attachedWithMode: number;
  };
  /** If a digest is equal in two clusters, a comparison of their imports would find no difference in that respect. */
  readonly digests: Readonly<Record<"decisions" | "leavingRegion" | "outsideClusters", string>>;
  /** All imports. Those with equal outlines share an entry. */
  readonly groups?: readonly (Omit<ImportOutline, "service"> & {
    readonly services: readonly ServiceName[];
  })[];
}

export type SummarizedStatus = StatusDocument & { readonly summary: StatusSummary };

type Services = Pick<StatusDocument, "exports" | "attached">;

export function outlineOf(imported: Import): ImportOutline {
  const { service, namespaceExists, primary, term, failover, outside } = imported;
  const used = outside?.exists ? outside.clusters.filter(({ addresses }) => addresses.length > 0) : undefined;
  return {
    service,
    namespaceExists,
    primary,
    term,
    failover: failover && { kind: failover.kind, choice: failover.choice },
    leavesRegion: imported.leavesRegion ? true : undefined,
    sidecarsMayStay: imported.sidecarsMayStay ? true : undefined,
    hasMovedOrDrain: imported.hasMoved || imported.drains || imported.drainedInUse?.length ? true : undefined,
    outsideClusters: used?.map(({ cluster }) => cluster).sort(),
  };
}

/** @param imports of all imports, in the order of their names */
export function shortenStatus(
  { exports, attached, problems }: Services & Pick<StatusDocument, "problems">,
  imports: readonly ImportOutline[],
  parts: readonly SummaryPart[],
): Services & { readonly listedImports: ReadonlySet<string>; readonly summary: StatusSummary } {
  const withProblem = new Set(problems.map(({ service }) => service));
  const listedImports = new Set<string>(
    imports.flatMap(({ service, hasMovedOrDrain, primary }) =>
      hasMovedOrDrain || (primary !== undefined && withProblem.has(service)) ? service : [],
    ),
  );
  return {
    exports: parts.includes("exports") ? exports.filter(isMissingSomewhere) : [],
    listedImports,
    attached: attached.filter(
      (each) => each.attached && (each.hasMoved !== false || listedImports.has(each.service)),
    ),
    summary: summarize({ exports, attached }, imports, parts.includes("groups")),
  };
}

/** Adds the summary to a status that lists all its services. A short form stays unchanged. */
export function withSummary(status: StatusDocument & { readonly summary?: StatusSummary }): SummarizedStatus {
  return { ...status, summary: status.summary ?? summarize(status, status.imports.map(outlineOf), true) };
}

/** @returns the imports in the order of their names, or none if the summary has no groups */
export function listOutlines({ groups = [] }: StatusSummary): readonly ImportOutline[] {
  return groups
    .flatMap(({ services, ...shared }) => services.map((service) => ({ ...shared, service })))
    .sort((a, b) => byText(a.service, b.service));
}

export function isMissingSomewhere({ valid, imported }: Export): boolean {
  return valid && imported !== undefined && imported.status !== "True";
}

function summarize(
  { exports, attached }: Services,
  imports: readonly ImportOutline[],
  hasGroups: boolean,
): StatusSummary {
  const digestOf = (describe: (each: ImportOutline) => unknown): string => {
    const pairs = imports.map((each) => [each.service, describe(each)]);
    return hash("sha256", JSON.stringify(pairs.filter(([, value]) => value !== undefined)), "base64url");
  };
  return {
    counts: {
      exports: exports.length,
      validExports: exports.filter(({ valid }) => valid).length,
      importedEverywhere: exports.filter(({ imported }) => imported?.status === "True").length,
      imports: imports.length,
      importsWithNamespace: imports.filter(({ namespaceExists }) => namespaceExists).length,
      leavingRegion: imports.filter(({ leavesRegion }) => leavesRegion).length,
      sidecarsMayStay: imports.filter(({ sidecarsMayStay }) => sidecarsMayStay).length,
      attachedWithMode: attached.filter(({ mode }) => mode !== undefined).length,
    },
    digests: {
      decisions: digestOf(decisionOf),
      leavingRegion: digestOf(({ leavesRegion }) => leavesRegion),
      outsideClusters: digestOf(({ outsideClusters }) => outsideClusters),
    },
    ...(hasGroups && { groups: groupOutlines(imports) }),
  };
}

function groupOutlines(imports: readonly ImportOutline[]): NonNullable<StatusSummary["groups"]> {
  const groups = Map.groupBy(imports, (each) => JSON.stringify({ ...each, service: undefined }));
  return Array.from(groups.values(), (same) => {
    const { service: _first, ...shared } = same[0]!;
    return { ...shared, services: same.map(({ service }) => service) };
  });
}
