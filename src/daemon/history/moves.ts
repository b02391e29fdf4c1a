/** Words moves and promotions for the history, and tells a failover from a planned move and from a return. */
import type { Level, State } from "../../history/entry.ts";
import { moveMessage } from "../../history/unwritten-moves.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { AttachmentReport } from "../../resolve/report/attachment-report.ts";
import { whyUnused } from "../../resolve/report/availability.ts";
import { findPolicyChanges, findTermChange, isRestricted } from "../../resolve/report/policy-changes.ts";
import { destinationOf, hasMoved, servedDestinationOf, trafficOf } from "../../resolve/report/traffic.ts";
import type { Shift } from "../../resolve/report/traffic-shift.ts";
import { partOf, routesOf } from "../../resolve/traffic/routes.ts";
import { listText } from "../../text/printable.ts";

export function describeMove(shift: Shift, before: ImportedService, after: ImportedService): State {
  const message = moveMessage(shift.from, shift.to, shift.cause);
  return { kind: "move", service: after.service, level: levelOf(shift, before, after), message };
}

function levelOf({ direction }: Shift, before: ImportedService, after: ImportedService): Level {
  if (direction === "nothing") return "critical";
  if (direction === "back")
    return isOnStandby(after) && !after.clusters.some(isRestricted) ? "warning" : "ok";
  return findPolicyChanges(before, after).length === 0 && mayBeFailedOver(after) ? "warning" : "info";
}

export function describePromotion(before: ImportedService, after: ImportedService): State | undefined {
  const message = findTermChange(before, after);
  return message === undefined
    ? undefined
    : { kind: "promotion", service: after.service, level: "info", message };
}

/** @param view the endpoints of the attached Service after the change */
export function describeAttachedMove(
  before: AttachmentReport,
  after: AttachmentReport,
  view: ImportedService,
): State | undefined {
  const [was, is] = [targetsOf(before), targetsOf(after)];
  if (!before.attached || before.import !== after.import || was.join() === is.join()) return undefined;
  const lost = view.clusters.filter(({ cluster }) => was.includes(cluster) && !is.includes(cluster));
  const failed = lost.filter(({ cluster }) => !hasReadyEndpoints(view, cluster));
  const gained = is.filter((cluster) => !was.includes(cluster));
  const isAway = failed.length > 0 || isOnStandby(view) || (gained.length === 0 && hasMoved(view));
  const cause =
    trafficOf(view).because ||
    failed.map((exporter) => whyUnused(view, exporter)).join("; ") ||
    (gained.length > 0 ? `${listText(gained)} can be used` : "the others are no longer exported or needed");
  let level: Level = "ok";
  if (is.length === 0) level = "critical";
  else if (isAway) level = lost.some(isRestricted) ? "info" : "warning";
  else if (servedDestinationOf(view) === "shared" && !after.returning) level = "info";
  const message = moveMessage(listText(was) || "nothing", listText(is) || "nothing", cause);
  return { kind: "move", attached: true, service: after.service, level, message };
}

/** False if the traffic goes where it would go without any failure. */
export function mayBeFailedOver(imported: ImportedService | undefined): boolean {
  if (!imported?.namespaceExists) return false;
  return (
    hasMoved(imported) ||
    destinationOf(imported) !== "nearest" ||
    imported.clusters.some(({ cluster }) => !hasReadyEndpoints(imported, cluster))
  );
}

function isOnStandby(imported: ImportedService): boolean {
  const destination = servedDestinationOf(imported);
  return destination === "further" || destination === "last_resort";
}

function hasReadyEndpoints(imported: ImportedService, cluster: ClusterId): boolean {
  return (partOf(routesOf(imported), cluster)?.ready ?? 0) > 0;
}

function targetsOf({ shares }: AttachmentReport): readonly string[] {
  return shares.map(({ cluster }) => cluster).sort();
}
