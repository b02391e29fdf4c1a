import { type Eligibility, hasFailure, type ImportedService } from "../../model/imported-service.ts";
import { isReachable } from "../../model/member.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import { listText } from "../../text/printable.ts";
import { effectivePeerState } from "../selection/cluster-facts.ts";
import { samplesOf } from "../table/compact-endpoints.ts";
import { isSameService } from "../table/compare-services.ts";
import { listUsedEndpoints, type UsedEndpoints } from "../traffic/used-endpoints.ts";

const MAX_ADDRESSES = 8;
/** A reachable cluster keeps these eligibilities in a pause. */
const KEPT_IN_PAUSE: ReadonlySet<Eligibility["kind"]> = new Set([
  "serving",
  "draining",
  "maintenance",
  "notPrimary",
]);

/** Endpoints of one service in one cluster whose use depends on the checks. */
export interface CheckEffect {
  readonly service: ServiceName;
  readonly cluster: ClusterId;
  /** `paused`: they get traffic, at some port, only during a pause. `checked`: only without one. */
  readonly usedIf: "paused" | "checked";
  readonly count: number;
  /** The first of them. */
  readonly addresses: readonly string[];
}

/** The response of `/whatif?pause=true`, which is the same during a pause and without one. */
export interface PauseForecast {
  readonly effects: readonly CheckEffect[];
}

/** Whether a service that was resolved with the checks shows no result of them. */
export function isUntouchedByChecks({ clusters }: ImportedService): boolean {
  return clusters.every(
    (exporter) =>
      isReachable(effectivePeerState(exporter)) &&
      KEPT_IN_PAUSE.has(exporter.eligibility?.kind ?? "serving") &&
      // Behind a load balancer, only these numbers show the pods on nodes that are down.
      exporter.backingPods?.ready === exporter.backingPods?.total &&
      !samplesOf(exporter).some((each) => hasFailure(each) || each.endpoint.isNodeDown),
  );
}

/** Compares a service with and without the results of the checks. */
export function findCheckEffects(checked: ImportedService, paused: ImportedService): readonly CheckEffect[] {
  if (!checked.namespaceExists || isSameService(checked, paused)) return [];
  const [withChecks, inPause] = [listUsedEndpoints(checked), listUsedEndpoints(paused)];
  const onlyIn = (some: UsedEndpoints, others: UsedEndpoints, usedIf: CheckEffect["usedIf"]) => {
    const found = some.entries().flatMap(([key, endpoint]) => (others.has(key) ? [] : [endpoint]));
    return Array.from(
      Map.groupBy(found, ({ cluster }) => cluster),
      ([cluster, endpoints]): CheckEffect => {
        const all = [...new Set(endpoints.map(({ address }) => address))];
        return {
          service: checked.service,
          cluster,
          usedIf,
          count: all.length,
          addresses: all.slice(0, MAX_ADDRESSES),
        };
      },
    );
  };
  return [...onlyIn(inPause, withChecks, "paused"), ...onlyIn(withChecks, inPause, "checked")];
}

/** For example `10.2.0.1, 10.2.0.2 in west would lose traffic`. @param next the state that would begin */
export function effectText(
  { cluster, usedIf, count, addresses }: CheckEffect,
  next: CheckEffect["usedIf"],
): string {
  const more = count > addresses.length ? ` and ${count - addresses.length} more` : "";
  return `${addresses.join(", ")}${more} in ${cluster} would ${usedIf === next ? "get" : "lose"} traffic`;
}

/** What `explain` says about a service during a pause. */
export function pausedChecksText(effects: readonly CheckEffect[]): string {
  const texts = effects.map((each) => effectText(each, "checked"));
  return `The checks are paused. Otherwise, ${texts.length === 0 ? "traffic would be the same" : listText(texts)}`;
}

export function pauseForecastText({ effects }: PauseForecast): string {
  const lines = effects.map((each) => `${each.service}: ${effectText(each, "paused")}\n`);
  return lines.join("") || "No traffic would move\n";
}
