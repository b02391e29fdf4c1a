import { fields, isSameJson, items, type JsonObject, pick } from "../../text/json.ts";

/** The fields of a derived Service in which the daemon leaves values unset, and where a default does not break the import. */
const FIELDS = ["ports", "sessionAffinityConfig", "trafficDistribution"] as const;

/**
 * The fields of a Service's `spec` to which the API server or a mutating webhook has added values. Without this record, each
 * reconcile would try to remove them.
 */
export interface AdmissionDefaults {
  readonly wanted: JsonObject;
  readonly stored: JsonObject;
}

/** Compares a spec with the API server's response. A changed or removed value is no default. */
export function findDefaults(wanted: JsonObject, stored: JsonObject): AdmissionDefaults | undefined {
  const names = FIELDS.filter(
    (name) => !isSameJson(stored[name], wanted[name]) && includes(stored[name], wanted[name]),
  );
  return names.length === 0 ? undefined : { wanted: pick(wanted, names), stored: pick(stored, names) };
}

/** Adds the defaults of each field that neither the daemon nor another client has changed since they were found. */
export function withDefaults(
  wanted: JsonObject,
  observed: JsonObject | undefined,
  defaults: AdmissionDefaults | undefined,
): JsonObject {
  if (defaults === undefined) return wanted;
  const names = Object.keys(defaults.stored).filter(
    (name) =>
      isSameJson(wanted[name], defaults.wanted[name]) && isSameJson(observed?.[name], defaults.stored[name]),
  );
  return { ...wanted, ...pick(defaults.stored, names) };
}

/** Whether `whole` differs from `part` only by additional fields. */
function includes(whole: unknown, part: unknown): boolean {
  if (typeof part !== "object" || part === null) return part === undefined || part === whole;
  if (Array.isArray(part))
    return (
      items(whole).length === part.length && items(part).every((item, at) => includes(items(whole)[at], item))
    );
  return Object.entries(fields(part)).every(([name, value]) => includes(fields(whole)[name], value));
}
