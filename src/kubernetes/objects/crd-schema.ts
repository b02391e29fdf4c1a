import type { JsonObject, JsonValue } from "../../text/json.ts";
import { fields, isJsonObject, items as itemsOf, text } from "../../text/json.ts";

/** The part of a CRD's schema that decides what the API server accepts. An empty `CrdSchema` accepts any value. */
export interface CrdSchema {
  /** Known fields. The API server drops all other fields, and rejects them in a server-side apply. */
  readonly fields?: ReadonlyMap<string, CrdSchema>;
  readonly list?: { readonly item: CrdSchema; readonly maxItems: number };
  /** The `enum` of a string. */
  readonly values?: ReadonlySet<string>;
}

const ANYTHING: CrdSchema = {};
/** Maximum depth to which a schema is read. No object that Causeway writes is deeper. */
const MAX_DEPTH = 8;

/** @param schema structural OpenAPI v3 schema */
export function readCrdSchema(schema: unknown, depth = 0): CrdSchema {
  const { type, properties, additionalProperties, items, maxItems, enum: values, ...rest } = fields(schema);
  if (depth === MAX_DEPTH || rest["x-kubernetes-preserve-unknown-fields"] === true) return ANYTHING;
  if (isJsonObject(items)) {
    const max = typeof maxItems === "number" ? maxItems : Number.POSITIVE_INFINITY;
    return { list: { item: readCrdSchema(items, depth + 1), maxItems: max } };
  }
  const isMap = additionalProperties !== undefined && additionalProperties !== false;
  if (type === "string" && Array.isArray(values)) return { values: new Set(values.map(text)) };
  if (isMap || (properties === undefined && type !== "object")) return ANYTHING;
  const named = Object.entries(fields(properties));
  return { fields: new Map(named.map(([name, child]) => [name, readCrdSchema(child, depth + 1)])) };
}

/** @returns undefined if the CRD does not have this API version */
export function readVersionSchema(crd: unknown, version: string): CrdSchema | undefined {
  const found = itemsOf(fields(fields(crd).spec).versions)
    .map(fields)
    .find(({ name }) => name === version);
  return found && readCrdSchema(fields(found.schema).openAPIV3Schema);
}

/** Lists the paths, such as `status.terms`, of the fields that `wanted` has and `found` would drop. */
export function findMissingFields(wanted: CrdSchema, found: CrdSchema): readonly string[] {
  if (wanted.list && found.list) return findMissingFields(wanted.list.item, found.list.item);
  const known = found.fields;
  if (known === undefined) return [];
  return [...(wanted.fields ?? [])].flatMap(([name, child]) => {
    const other = known.get(name);
    return other === undefined ? name : findMissingFields(child, other).map((path) => `${name}.${path}`);
  });
}

/** Removes fields that the schema does not have, and items beyond `maxItems`. */
export function pruneFields(object: JsonObject, schema: CrdSchema | undefined): JsonObject {
  return schema === undefined ? object : fields(pruneValue(object, schema));
}

function pruneValue(value: JsonValue, { fields: known, list }: CrdSchema): JsonValue {
  if (Array.isArray(value) && list !== undefined)
    return value.slice(0, list.maxItems).map((item: JsonValue) => pruneValue(item, list.item));
  if (!isJsonObject(value) || known === undefined) return value;
  const kept: Record<string, JsonValue> = {};
  for (const name in value) {
    const schema = known.get(name);
    if (schema !== undefined) kept[name] = pruneValue(value[name]!, schema);
  }
  return kept;
}
