import { isDeepStrictEqual } from "node:util";
import type { Json } from "../objects.ts";
import { ANY, fieldSchema, identityOf, isObject, mapKeysOf, type Schema } from "../schema/schema.ts";
import { EMPTY, type FieldSet, fieldSet, LEAF } from "./field-set.ts";

interface Comparison {
  /** Paths that are new or have another value. */
  readonly changed: FieldSet;
  readonly removed: FieldSet;
}

interface Child {
  readonly value: Json;
  readonly schema: Schema;
}

/** Children of a value, by their key in managedFields (`step`), such as `f:spec`. Undefined for an atomic value. */
type Children = ReadonlyMap<string, Child> | undefined;

function childrenOf(value: Json | undefined, schema: Schema): Children {
  if (Array.isArray(value)) {
    const keys = mapKeysOf(schema);
    if (!keys && schema["x-kubernetes-list-type"] !== "set") return undefined;
    const items = schema.items ?? ANY;
    const stepOf = (item: Json) =>
      keys ? `k:${identityOf(item, keys, items)}` : `v:${JSON.stringify(item)}`;
    return new Map(value.map((item: Json) => [stepOf(item), { value: item, schema: items }]));
  }
  if (!isObject(value) || schema["x-kubernetes-map-type"] === "atomic") return undefined;
  return new Map(
    Object.entries(value).map(([name, child]) => [
      `f:${name}`,
      { value: child, schema: fieldSchema(schema, name) ?? ANY },
    ]),
  );
}

/** Builds a list from the children if `value` is a list, and otherwise an object. */
function withChildren(value: Json, parts: ReadonlyMap<string, Json>): Json {
  if (Array.isArray(value)) return [...parts.values()];
  return Object.fromEntries([...parts].map(([step, child]) => [step.slice(2), child]));
}

/** Returns the paths that a manager owns when it applies a value. List items and empty maps have their own paths. */
export function toFieldSet(value: Json, schema: Schema): FieldSet {
  const children = childrenOf(value, schema);
  if (!children?.size) return LEAF;
  const isList = Array.isArray(value);
  return fieldSet(
    false,
    [...children].map(([step, child]) => {
      const set = toFieldSet(child.value, child.schema);
      return [step, isList ? { ...set, self: true } : set];
    }),
  );
}

export function compare(before: Json | undefined, after: Json | undefined, schema: Schema): Comparison {
  if (isDeepStrictEqual(before ?? undefined, after ?? undefined)) return { changed: EMPTY, removed: EMPTY };
  if (before === undefined || before === null)
    return { changed: toFieldSet(after ?? null, schema), removed: EMPTY };
  if (after === undefined || after === null) return { changed: EMPTY, removed: toFieldSet(before, schema) };
  const [old, next] = [childrenOf(before, schema), childrenOf(after, schema)];
  if (!old || !next) return { changed: LEAF, removed: EMPTY };
  const steps = [...new Set([...old.keys(), ...next.keys()])].map((step) => {
    const [from, to] = [old.get(step), next.get(step)];
    return [step, compare(from?.value, to?.value, (to ?? from)?.schema ?? ANY)] as const;
  });
  return {
    changed: fieldSet(
      false,
      steps.map(([step, { changed }]) => [step, changed]),
    ),
    removed: fieldSet(
      false,
      steps.map(([step, { removed }]) => [step, removed]),
    ),
  };
}

/** Merges an applied configuration into the live value. Keeps fields and items that the configuration does not contain. */
export function mergeApplied(live: Json | undefined, config: Json, schema: Schema): Json {
  const [before, applied] = [childrenOf(live, schema), childrenOf(config, schema)];
  if (!before || !applied || Array.isArray(live) !== Array.isArray(config)) return config;
  const parts = new Map([...before].map(([step, { value }]) => [step, value]));
  for (const [step, child] of applied)
    parts.set(step, mergeApplied(parts.get(step), child.value, child.schema));
  return withChildren(config, parts);
}

/** Removes paths and everything below them. @returns undefined if nothing is left */
export function removePaths(value: Json, paths: FieldSet, schema: Schema): Json | undefined {
  if (paths.self) return undefined;
  const children = childrenOf(value, schema);
  if (!children || paths.children.size === 0) return value;
  const parts = new Map<string, Json>();
  for (const [step, child] of children) {
    const left = removePaths(child.value, paths.children.get(step) ?? EMPTY, child.schema);
    if (left !== undefined) parts.set(step, left);
  }
  return parts.size > 0 ? withChildren(value, parts) : undefined;
}
