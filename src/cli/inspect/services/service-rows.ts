import {
  importRow,
  invalidExportRow,
  readClusterStates,
  type ServiceCell,
  type ServiceRow,
  type Standby,
  withService,
  worstState,
} from "../../../http/status/service-states.ts";
import type { NeverConnected, StatusDocument } from "../../../http/status/status-text.ts";
import { isMember } from "../../../model/member.ts";
import { byText } from "../../../model/names.ts";
import { isRelevantTo, type Problem } from "../../../problems/problem.ts";
import { attachedObject } from "../../../resolve/report/attachment-report.ts";
import { type Health, healthOf, worstOf } from "../../common/health.ts";

const STANDBYS: readonly Standby[] = ["none", "byPromote", "automatic"];

/** What one daemon reports. It is much smaller than the status, of which only a few may be in memory at a time. */
export interface ClusterServices {
  readonly cluster: string;
  readonly clusterset: string;
  readonly health: Health;
  readonly members: readonly string[];
  readonly neverConnected: readonly NeverConnected[];
  readonly rows: ReadonlyMap<string, ServiceRow>;
}

export function readServices(status: StatusDocument, namespace: string | undefined): ClusterServices {
  const { self, peers } = status;
  const problems = status.problems.filter((each) => namespace === undefined || isRelevantTo(namespace, each));
  const problemsOf = Map.groupBy(problems, ({ object }) => object);
  const clusters = readClusterStates({ ...status, problems });
  const isSelected = (service: string) => namespace === undefined || service.startsWith(`${namespace}/`);
  const attached = new Map(status.attached.map((report) => [report.service, report]));
  const rows = new Map<string, ServiceRow>();
  for (const imported of status.imports) {
    const { service } = imported;
    if (!isSelected(service)) continue;
    const row = importRow(imported, problemsOf.get(service) ?? [], clusters);
    const ofService = problemsOf.get(attachedObject(service)) ?? [];
    rows.set(service, withService(row, ofService, attached.get(service), clusters));
  }
  for (const { service, valid } of status.exports)
    if (!valid && !rows.has(service) && isSelected(service))
      rows.set(service, invalidExportRow(service, problemsOf.get(service) ?? [], clusters));
  return {
    cluster: self.cluster,
    clusterset: self.clusterset,
    health: worstOf(problems.map(healthOf)),
    members: [self, ...peers.filter(isMember)].map(({ cluster }) => cluster),
    neverConnected: status.neverConnected ?? [],
    rows,
  };
}

/** Adds problems that the daemon cannot report, such as another cluster's different primary. */
export function withProblems(
  view: ClusterServices,
  found: readonly Problem[],
  namespace: string | undefined,
): ClusterServices {
  const problems = found.filter((each) => namespace === undefined || isRelevantTo(namespace, each));
  const rows = new Map(view.rows);
  for (const { object, severity } of problems) {
    const row = rows.get(object);
    if (row === undefined || severity === "info") continue;
    const state = worstState([row.state, severity === "critical" ? "failing" : "warning"]);
    rows.set(object, { ...row, state });
  }
  return { ...view, rows, health: worstOf([view.health, ...problems.map(healthOf)]) };
}

/** @returns one row for each service, sorted by name */
export function mergeServices(views: readonly ClusterServices[]): readonly ServiceRow[] {
  const services = [...new Set(views.flatMap(({ rows }) => [...rows.keys()]))].sort(byText);
  if (views.length === 1) return services.map((service) => views[0]!.rows.get(service)!);
  return services.map((service) => {
    const seen = views.flatMap(({ rows }) => rows.get(service) ?? []);
    // A cluster does not know a service whose exporters it has revoked, or has not granted the namespace.
    const notImportedIn = views.flatMap(({ cluster, rows }) =>
      rows.has(service) ? (rows.get(service)!.notImportedIn ?? []) : cluster,
    );
    const notWrittenIn = seen.flatMap((row) => row.notWrittenIn ?? []);
    const cells = Map.groupBy(
      seen.flatMap(({ exporters }) => exporters),
      ({ cluster }) => cluster,
    );
    return {
      service,
      state: worstState(seen.map(({ state }) => state)),
      standby: STANDBYS.find((standby) => seen.some((row) => row.standby === standby)),
      exporters: Array.from(cells.values(), chooseCell),
      ...(notImportedIn.length > 0 && { notImportedIn: [...new Set(notImportedIn)] }),
      ...(notWrittenIn.length > 0 && { notWrittenIn: [...new Set(notWrittenIn)] }),
    };
  });
}

/**
 * Chooses what most clusters report, and in a tie the cell with more marks. The worst report would not do: one cluster that is
 * cut off reports all others as failed.
 */
function chooseCell(cells: readonly ServiceCell[]): ServiceCell {
  const markCount = ([cell]: readonly ServiceCell[]) => cell!.marks?.length ?? 0;
  const groups = [...Map.groupBy(cells, ({ marks = [] }) => marks.join()).values()];
  return groups.sort((a, b) => b.length - a.length || markCount(b) - markCount(a))[0]![0]!;
}
