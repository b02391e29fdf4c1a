import { badRequest } from "../errors.ts";
import type { Json, JsonObject } from "../objects.ts";
import { ANY, fieldSchema, isObject, mapKeysOf, type Schema } from "../schema/schema.ts";

const DIRECTIVE = "$patch";
const RETAIN_KEYS = "$retainKeys";
const DELETE_PRIMITIVES = "$deleteFromPrimitiveList/";
const ELEMENT_ORDER = "$setElementOrder/";

/**
 * Applies a strategic merge patch. Items of a list are matched by the first field in `x-kubernetes-list-map-keys`
 * (kubernetes/community, contributors/devel/sig-api-machinery/strategic-merge-patch.md).
 * @throws StatusError BadRequest for an item without this field
 */
export function applyStrategicPatch(target: JsonObject, patch: JsonObject, schema: Schema): JsonObject {
  const { [DIRECTIVE]: directive, [RETAIN_KEYS]: retained, ...fields } = patch;
  const start = directive === "replace" ? {} : target;
  const result = new Map(
    Object.entries(start).filter(([name]) => !Array.isArray(retained) || retained.includes(name)),
  );
  for (const [name, value] of Object.entries(fields)) {
    if (name.startsWith(DELETE_PRIMITIVES) || name.startsWith(ELEMENT_ORDER)) continue;
    if (value === null) result.delete(name);
    else result.set(name, patchValue(result.get(name), value, fieldSchema(schema, name) ?? ANY));
  }
  for (const [name, value] of Object.entries(fields)) {
    const field = name.slice(name.indexOf("/") + 1);
    const list = result.get(field);
    if (!Array.isArray(list) || !Array.isArray(value)) continue;
    if (name.startsWith(DELETE_PRIMITIVES))
      result.set(
        field,
        list.filter((item) => !value.includes(item)),
      );
    if (name.startsWith(ELEMENT_ORDER))
      result.set(field, ordered(list, value, fieldSchema(schema, field) ?? ANY));
  }
  return Object.fromEntries(result);
}

function patchValue(before: Json | undefined, value: Json, schema: Schema): Json {
  if (isObject(value)) return applyStrategicPatch(isObject(before) ? before : {}, value, schema);
  if (!Array.isArray(value)) return value;
  const old: readonly Json[] = Array.isArray(before) ? before : [];
  if (schema["x-kubernetes-list-type"] === "set") return [...new Set([...old, ...value])];
  const key = mapKeysOf(schema)?.[0];
  if (key === undefined) return value.map((item: Json) => patchValue(undefined, item, schema.items ?? ANY));
  return mergeByKey(old, value, key, schema.items ?? ANY);
}

function mergeByKey(
  before: readonly Json[],
  patch: readonly Json[],
  key: string,
  schema: Schema,
): readonly Json[] {
  const isReplaced = patch.some((item) => isObject(item) && item[DIRECTIVE] === "replace");
  const items = new Map((isReplaced ? [] : before).map((item) => [idOf(item, key), item]));
  for (const item of patch) {
    const id = idOf(item, key);
    if (!isObject(item) || (id === undefined && item[DIRECTIVE] === undefined))
      throw badRequest(`map: ${JSON.stringify(item)} does not contain declared merge key: ${key}`);
    if (item[DIRECTIVE] === "delete") items.delete(id);
    else if (id !== undefined) items.set(id, patchValue(items.get(id), item, schema));
  }
  return [...items.values()];
}

/** Sorts items by `order`. An item that is not in `order` stays after its current predecessor. */
function ordered(list: readonly Json[], order: readonly Json[], schema: Schema): readonly Json[] {
  const key = mapKeysOf(schema)?.[0] ?? "";
  const places = new Map(order.map((item, index) => [idOf(item, key), index]));
  let last = -1;
  const placed = list.map((item) => {
    last = places.get(idOf(item, key)) ?? last;
    return { item, place: last };
  });
  return placed.sort((a, b) => a.place - b.place).map(({ item }) => item);
}

function idOf(item: Json, key: string): Json | undefined {
  return isObject(item) ? item[key] : item;
}
