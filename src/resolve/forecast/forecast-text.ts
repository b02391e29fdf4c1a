import type { Change } from "./consequence.ts";
import { type Forecast, listChanges } from "./forecast.ts";
import { loadText } from "./load.ts";

export function forecastText(forecast: Forecast): string {
  const { without, services, nothing, lastResort, moved, reduced = [], attached = [] } = forecast;
  const sameCount = services - nothing.length - lastResort.length - moved.length - reduced.length;
  const counts = [
    `${nothing.length} would have no endpoints`,
    `${lastResort.length} only a last resort`,
    `${moved.length} would move`,
    ...(reduced.length === 0 ? [] : [`${reduced.length} would have fewer endpoints`]),
    `${sameCount} would not change`,
  ];
  const also =
    attached.length === 0
      ? ""
      : `; ${attached.length} attached ${attached.length === 1 ? "Service" : "Services"} would change`;
  const named = listChanges(forecast);
  const assumed = forecast.undrain
    ? `With ${forecast.undrain} back in use`
    : `Without ${without.join(" and ")}`;
  return [
    `${assumed}, of ${services} ${services === 1 ? "service" : "services"}: ${counts.join(", ")}${also}`,
    ...(forecast.warnings ?? []).map((warning) => `warning: ${warning}`),
    ...KINDS.flatMap((kind) =>
      named.flatMap((each) => (each.kind === kind ? consequenceLine(each.name, each) : [])),
    ),
    "",
  ].join("\n");
}

/** The worst first. */
const KINDS = ["nothing", "lastResort", "moved", "reduced"] as const;

export function consequenceLine(name: string, consequence: Change): string {
  const { load, atFirst } = consequence;
  const gradually = atFirst === undefined ? "" : `, gradually (at first ${atFirst})`;
  return movementText(name, consequence) + gradually + (load === undefined ? "" : `; ${loadText(load)}`);
}

function movementText(name: string, consequence: Change): string {
  const { before, after } = { after: "", ...consequence, ...consequence.byPort };
  switch (consequence.kind) {
    case "nothing":
      return `NO ENDPOINTS  ${name}: now ${before}${consequence.hasPrimary ? ", its primary" : ""}${consequence.isFrozen ? ", where onIsolation: Freeze would keep it" : ""}`;
    case "lastResort":
      return `LAST RESORT   ${name}: ${before} -> ${after}, but ${consequence.because}`;
    case "moved":
      return `moves         ${name}: ${before} -> ${after}`;
    case "reduced":
      return `fewer         ${name}: ${consequence.after} of ${consequence.before} endpoints left in ${consequence.byPort?.before ?? consequence.clusters}`;
  }
}
