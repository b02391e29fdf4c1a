import { attachedObject } from "../report/attachment-report.ts";
import type { Forecast } from "./forecast.ts";
import { type Load, loadOf } from "./load.ts";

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
  const withLoad = <T extends { readonly load?: Load }>(each: T, object: string): T => {
    const load = loads.get(object);
    return load === undefined ? each : { ...each, load };
  };
  const ofImports = <T extends { readonly service: string; readonly load?: Load }>(all: readonly T[]) =>
    all.map((each) => withLoad(each, each.service));
  return (forecast) => {
    const { usage: _, nothing, lastResort, moved, reduced, attached, ...rest } = forecast;
    return {
      ...rest,
      nothing: ofImports(nothing),
      lastResort: ofImports(lastResort),
      moved: ofImports(moved),
      ...(reduced && { reduced: ofImports(reduced) }),
      ...(attached && { attached: attached.map((each) => withLoad(each, attachedObject(each.service))) }),
    };
  };
}
