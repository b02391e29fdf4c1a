import { attachedObject } from "../report/attachment-report.ts";
import type { Change } from "./consequence.ts";
import type { Forecast } from "./forecast.ts";
import { loadOf } from "./load.ts";

/**
 * Counts the clients of all clusters in the load of each forecast. A cluster whose own traffic does not move still adds to the load
 * of the pods that take over.
 * @returns a function that replaces the loads in one of the forecasts, and removes its `usage`
 */
export function combineLoads(forecasts: readonly Forecast[]): (forecast: Forecast) => Forecast {
  const byName = Map.groupBy(
    forecasts.flatMap(({ usage = [] }) => usage),
    ({ object }) => object,
  );
  const loads = new Map(Array.from(byName, ([object, usages]) => [object, loadOf(usages)]));
  const withLoad = <T extends Change>(each: T, object: string): T => {
    const load = loads.get(object);
    // Clients without endpoints have no share in the pods that serve other clusters.
    return load === undefined || each.kind === "nothing" ? each : { ...each, load };
  };
  const ofImports = <T extends Change & { readonly service: string }>(all: readonly T[]) =>
    all.map((each) => withLoad(each, each.service));
  return (forecast) => {
    const { usage: _, lastResort, moved, reduced, attached, ...rest } = forecast;
    return {
      ...rest,
      lastResort: ofImports(lastResort),
      moved: ofImports(moved),
      ...(reduced && { reduced: ofImports(reduced) }),
      ...(attached && { attached: attached.map((each) => withLoad(each, attachedObject(each.service))) }),
    };
  };
}
