import { closestName } from "../../config/suggest.ts";
import type { NameLookup } from "../../model/network/name-lookup.ts";
import { ZONE_NAMES } from "../message/zone-names.ts";
import { type NameAnswers, portsIn, type RecordSet } from "./name-answers.ts";

const MAX_SIMILAR = 3;
/** The edit distance takes quadratic time for each name. */
const MAX_COMPARED = 500;

/**
 * Looks up a name for `explain`.
 * @param prefix the labels before the name of the service, such as `db-0.west`
 * @param names all names of that service
 */
export function lookUpName(prefix: string, names: readonly NameAnswers[]): NameLookup {
  // Each name ends with `<service>.<namespace>.svc`.
  const setsOf = new Map(names.map(({ name, sets }) => [name.split(".").slice(0, -3).join("."), sets]));
  const sets = setsOf.get(prefix) ?? (prefix.endsWith(`.${ZONE_NAMES}`) ? setsOf.get(ZONE_NAMES) : []);
  const records = [...new Set(sets?.flatMap(recordsOf))];
  if (records.length > 0) return { records, similar: [] };
  const working = [...setsOf].flatMap(([name, { length }]) => (name !== "" && length > 0 ? name : []));
  return { records, similar: findSimilar(prefix, working).slice(0, MAX_SIMILAR) };
}

function recordsOf(set: RecordSet): readonly string[] {
  if (set.kind === "address") return set.tiers.flat();
  if (set.kind !== "srv") return [];
  return Array.from(
    new Set(set.tiers.flat().flatMap((target) => portsIn(set, target))),
    (port) => `port ${port}`,
  );
}

/** Prefers the names that have all the given labels, as `db-0.west` has those of `db-0`, `west` and `west.db-0`. */
function findSimilar(prefix: string, working: readonly string[]): readonly string[] {
  const labels = prefix.split(".");
  const complete = working.filter((name) => labels.every((label) => name.split(".").includes(label)));
  if (complete.length > 0) return complete;
  const closest = closestName(prefix, working.slice(0, MAX_COMPARED));
  if (closest !== undefined) return [closest];
  return working.filter((name) => name.startsWith("_") === prefix.startsWith("_"));
}
