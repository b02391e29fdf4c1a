import type { Json, JsonObject } from "../objects.ts";
import { fieldSchema, isObject, type Schema } from "./schema.ts";

interface Pruned {
  readonly value: JsonObject;
  /** Paths of the removed fields. */
  readonly unknownFields: readonly string[];
}

/** Removes fields that are not in the schema (Kubernetes, "Field pruning"). */
export function prune(object: JsonObject, schema: Schema): Pruned {
  const unknownFields: string[] = [];
  return { value: pruneObject(object, schema, "", unknownFields), unknownFields };
}

function pruneValue(value: Json, schema: Schema, path: string, unknown: string[]): Json {
  const { items } = schema;
  if (Array.isArray(value)) {
    return items ? value.map((item, index) => pruneValue(item, items, `${path}[${index}]`, unknown)) : value;
  }
  return isObject(value) ? pruneObject(value, schema, path, unknown) : value;
}

function pruneObject(object: JsonObject, schema: Schema, path: string, unknown: string[]): JsonObject {
  const kept: [string, Json][] = [];
  for (const [name, child] of Object.entries(object)) {
    const at = path === "" ? name : `${path}.${name}`;
    const field = fieldSchema(schema, name);
    if (!field) unknown.push(at);
    else if (child !== null || !isNullDropped(field))
      kept.push([name, pruneValue(child, field, at, unknown)]);
  }
  return Object.fromEntries(kept);
}

/** Whether null means that the field is absent: the field has a type, is not nullable, and has no default. */
function isNullDropped({ type, nullable, default: value }: Schema): boolean {
  return type !== undefined && !nullable && value === undefined;
}

/** Sets the defaults of missing fields whose parent exists (Kubernetes, "Defaulting and Nullable"). */
export function applyDefaults(value: Json, schema: Schema): Json {
  if (!hasDefaults(schema)) return value;
  const { items, properties = {} } = schema;
  if (Array.isArray(value)) return items ? value.map((item) => applyDefaults(item, items)) : value;
  if (!isObject(value)) return value;
  const result = new Map(Object.entries(value));
  for (const [name, field] of Object.entries(properties)) {
    const isUnset = !result.has(name) || (result.get(name) === null && !field.nullable);
    if (isUnset && field.default !== undefined) result.set(name, field.default);
  }
  for (const [name, child] of result) {
    const field = fieldSchema(schema, name);
    if (field) result.set(name, applyDefaults(child, field));
  }
  return Object.fromEntries(result);
}

const schemasWithDefaults = new WeakMap<Schema, boolean>();

/** Whether any field below this schema has a default. */
function hasDefaults(schema: Schema): boolean {
  return schemasWithDefaults.getOrInsertComputed(schema, ({ items, properties, additionalProperties }) =>
    [items, additionalProperties, ...Object.values(properties ?? {})].some(
      (field) =>
        typeof field === "object" && field !== null && (field.default !== undefined || hasDefaults(field)),
    ),
  );
}
