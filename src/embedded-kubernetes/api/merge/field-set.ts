import type { JsonObject } from "../objects.ts";
import { isObject } from "../schema/schema.ts";

/**
 * A set of field paths as a tree, in the format of managedFields (kubernetes-sigs/structured-merge-diff, fieldpath). A step is
 * `f:<field>`, `k:<keys of a list item as JSON>` or `v:<member of a set as JSON>`.
 */
export interface FieldSet {
  /** Whether the set contains the path that ends here. */
  readonly self: boolean;
  readonly children: ReadonlyMap<string, FieldSet>;
}

export const EMPTY: FieldSet = { self: false, children: new Map() };
export const LEAF: FieldSet = { self: true, children: new Map() };

export function isEmptySet(set: FieldSet): boolean {
  return !set.self && set.children.size === 0;
}

/** Creates a set without empty branches. */
export function fieldSet(self: boolean, children: Iterable<readonly [string, FieldSet]>): FieldSet {
  return { self, children: new Map([...children].filter(([, child]) => !isEmptySet(child))) };
}

export function union(...sets: readonly FieldSet[]): FieldSet {
  if (sets.length < 2) return sets[0] ?? EMPTY;
  const steps = new Set(sets.flatMap(({ children }) => [...children.keys()]));
  return {
    self: sets.some(({ self }) => self),
    children: new Map(
      [...steps].map((step) => [step, union(...sets.flatMap(({ children }) => children.get(step) ?? []))]),
    ),
  };
}

export function difference(a: FieldSet, b: FieldSet): FieldSet {
  if (isEmptySet(b)) return a;
  return fieldSet(
    a.self && !b.self,
    [...a.children].map(([step, child]) => [step, difference(child, b.children.get(step) ?? EMPTY)]),
  );
}

export function intersection(a: FieldSet, b: FieldSet): FieldSet {
  return difference(a, difference(a, b));
}

/** Removes the paths of `b` and everything below them. */
export function without(a: FieldSet, b: FieldSet): FieldSet {
  if (b.self) return EMPTY;
  if (isEmptySet(b)) return a;
  return fieldSet(
    a.self,
    [...a.children].map(([step, child]) => [step, without(child, b.children.get(step) ?? EMPTY)]),
  );
}

/**
 * Returns the paths in `last` (the previous apply) that have no owner now. A path is owned if it or a path below it is in
 * `owned`.
 */
export function abandoned(last: FieldSet, owned: FieldSet): FieldSet {
  return fieldSet(
    last.self && !owned.self && owned.children.size === 0,
    [...last.children].map(([step, child]) => [step, abandoned(child, owned.children.get(step) ?? EMPTY)]),
  );
}

/** @param paths each as a list of steps */
export function setOf(paths: readonly (readonly string[])[]): FieldSet {
  const branch = (path: readonly string[]) =>
    path.reduceRight<FieldSet>((below, step) => ({ self: false, children: new Map([[step, below]]) }), LEAF);
  return union(...paths.map(branch));
}

/** Formats paths for error messages: `.spec.ports[port=80,protocol="TCP"].name`. */
export function pathsOf({ self, children }: FieldSet, path = ""): readonly string[] {
  const below = [...children].sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    ...(self ? [path] : []),
    ...below.flatMap(([step, child]) => pathsOf(child, path + formatStep(step))),
  ];
}

function formatStep(step: string): string {
  if (step.startsWith("f:")) return `.${step.slice(2)}`;
  if (step.startsWith("v:")) return `[=${step.slice(2)}]`;
  const keys = Object.entries(JSON.parse(step.slice(2)) as JsonObject);
  return `[${keys.map(([key, value]) => `${key}=${JSON.stringify(value)}`).join(",")}]`;
}

export function toFieldsV1({ self, children }: FieldSet): JsonObject {
  const below = [...children].map(([step, child]): [string, JsonObject] => [step, toFieldsV1(child)]);
  return Object.fromEntries([...(self && below.length > 0 ? [[".", {}] as const] : []), ...below]);
}

/** In FieldsV1, a path belongs to the set if its object is empty or has the key `.`. */
export function fromFieldsV1(fields: JsonObject): FieldSet {
  const { ".": own, ...steps } = fields;
  const children = Object.entries(steps).map(
    ([step, child]) => [step, isObject(child) ? fromFieldsV1(child) : LEAF] as const,
  );
  return { self: own !== undefined || children.length === 0, children: new Map(children) };
}
