import { CLI_COMMAND } from "../../config/command-names.ts";
import { canonicalRange, familyOfRange } from "../../model/network/ranges.ts";
import type { TranslatedRange } from "../../model/network/translation.ts";
import { isOtherNetwork } from "../../resolve/selection/cross-network.ts";
import { listText } from "../../text/printable.ts";
import type { Session } from "../common/session.ts";
import {
  findCommonRange,
  overlapWarnings,
  type PlannedCluster,
  rangesReachedDirectly,
  translationOf,
  USE_NETWORKS,
} from "./pod-range-overlap.ts";

type Clusters = readonly PlannedCluster[];

/** Returns the reasons why pods will not reach each other after a join, as far as the objects of the clusters show them. */
export function rangeWarnings(session: Pick<Session, "suggest">, clusters: Clusters): readonly string[] {
  return [
    ...overlapWarnings(session, clusters),
    ...clusters.flatMap((each) => [
      ...overlayWarnings(each, clusters),
      ...uncoveredWarnings(each, clusters),
      ...missingTranslationWarnings(session, each, clusters),
    ]),
  ];
}

/** This is no warning, because the ranges are also unknown where pods have routed addresses of a cloud's network. */
export function notComparedLines(clusters: Clusters): readonly string[] {
  const unknown = clusters.filter(
    (exporter) =>
      exporter.ranges.length === 0 &&
      clusters.some(
        (each) =>
          each !== exporter && (usesPodAddresses(each, exporter) || translationOf(each, exporter).length > 0),
      ),
  );
  if (unknown.length === 0) return [];
  return [
    `- could not compare the pod ranges: those of ${contextsOf(unknown)} are unknown. The setting podRanges can name them: see ${CLI_COMMAND} docs networks`,
  ];
}

function overlayWarnings(exporter: PlannedCluster, clusters: Clusters): readonly string[] {
  const importers = clusters.filter((each) => usesPodAddresses(each, exporter));
  if (!exporter.isAzureOverlay || importers.length === 0) return [];
  return [
    `${exporter.context} uses Azure CNI Overlay, so Azure routes no packets from ${contextsOf(importers)} to its pods. Instead, ${USE_NETWORKS}`,
  ];
}

/** An IP family without any entry may be routed as it is. */
function uncoveredWarnings(exporter: PlannedCluster, clusters: Clusters): ReadonlySet<string> {
  const warnings = clusters.flatMap((importer) => {
    const sources = translationOf(importer, exporter).map(({ from }) => canonicalRange(from));
    const families = sources.map(familyOfRange);
    const uncovered = rangesReachedDirectly(importer, exporter).filter((range) =>
      families.includes(familyOfRange(range)),
    );
    if (uncovered.length === 0) return [];
    return `The pods of ${exporter.context} have addresses in ${listText(uncovered)}, but its translation covers only ${listText(sources)}. Give --translate the whole pod range as FROM`;
  });
  return new Set(warnings);
}

/** A new cluster does not inherit the translations of the others, because only its routes show which ranges it can use. */
function missingTranslationWarnings(
  session: Pick<Session, "suggest">,
  importer: PlannedCluster,
  clusters: Clusters,
): readonly string[] {
  const reached = clusters
    .filter((each) => usesPodAddresses(importer, each))
    .map((each) => {
      const entries = findTranslation(each, clusters);
      return { ...each, entries, ranges: [...each.ranges, ...entries.map(({ from }) => from)] };
    });
  const missing = reached.filter(
    (each) =>
      each.entries.length > 0 &&
      reached.some((other) => other !== each && findCommonRange(each.ranges, other.ranges) !== undefined),
  );
  if (missing.length === 0) return [];
  const flags = missing.flatMap(({ id, entries }) =>
    entries.flatMap(({ from, to }) => ["--translate", `${id}:${from}=${to}`]),
  );
  const command = session.suggest(
    clusters.map(({ context }) => context),
    "join",
    ...flags,
  );
  return [
    `${importer.context} lacks the translation of ${contextsOf(missing)}, so it uses the same addresses for the pods of several clusters. Give it routes to the translated ranges, and run: ${command}`,
  ];
}

/** The entries with which any cluster reaches an exporter. */
function findTranslation(exporter: PlannedCluster, clusters: Clusters): readonly TranslatedRange[] {
  return clusters.map((each) => translationOf(each, exporter)).find(({ length }) => length > 0) ?? [];
}

/** Whether an importer connects to another cluster's pods at their own addresses. */
function usesPodAddresses(importer: PlannedCluster, exporter: PlannedCluster): boolean {
  return (
    importer !== exporter &&
    !isOtherNetwork(importer, exporter) &&
    translationOf(importer, exporter).length === 0
  );
}

function contextsOf(clusters: Clusters): string {
  return listText(clusters.map(({ context }) => context));
}
