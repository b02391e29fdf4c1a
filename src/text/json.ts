/** These functions read and compare JSON of unknown shape. A value of the wrong type gives undefined or an empty result. */

export type StringMap = Readonly<Record<string, string>>;

export type JsonValue = null | boolean | number | string | readonly JsonValue[] | JsonObject;
export interface JsonObject {
  readonly [key: string]: JsonValue;
}

export function fields(value: unknown): JsonObject {
  return isJsonObject(value) ? value : {};
}

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Maximum nesting of JSON. CRDs have some dozens of levels; thousands would overflow the stack of a recursion. */
const MAX_DEPTH = 256;

/** @returns undefined if the JSON is invalid, or nested too deeply */
export function parseJson(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    return isWithinDepth(value, MAX_DEPTH) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isWithinDepth(value: unknown, depth: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return depth > 0 && Object.values(value).every((child) => isWithinDepth(child, depth - 1));
}

export function items(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function text(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** @returns undefined unless the value is a non-empty string */
export function textOrNone(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}

/** @returns undefined for a number out of range */
export function integer(value: unknown, min: number, max: number): number | undefined {
  return Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max
    ? (value as number)
    : undefined;
}

/** Milliseconds of an RFC 3339 timestamp. */
export function timeMs(value: unknown): number | undefined {
  const ms = typeof value === "string" ? Date.parse(value) : Number.NaN;
  return Number.isNaN(ms) ? undefined : ms;
}

/** The entries whose values are strings. */
export function stringMap(value: unknown): StringMap {
  const map = { ...fields(value) };
  for (const key in map) if (typeof map[key] !== "string") delete map[key];
  return map as StringMap;
}

export function pick<T extends JsonValue>(
  from: Readonly<Record<string, T>>,
  names: readonly string[],
): Readonly<Record<string, T>> {
  const picked: Record<string, T> = {};
  for (const name of names) {
    const value = from[name];
    if (value !== undefined) picked[name] = value;
  }
  return picked;
}

export function omit<T extends JsonValue>(
  from: Readonly<Record<string, T>> | undefined,
  names: readonly string[],
): Readonly<Record<string, T>> {
  const kept = Object.keys(from ?? {}).filter((name) => !names.includes(name));
  return Object.fromEntries(kept.map((name) => [name, from![name]!]));
}

/**
 * Returns the same text for all values that the Kubernetes API treats as equal: the order of keys has no effect, and null and an
 * empty list count as an absent field.
 */
export function canonicalText(value: unknown): string {
  if (typeof value === "string") return quote(value);
  if (typeof value === "boolean") return String(value);
  if (Array.isArray(value)) return `[${value.map(canonicalText).join(",")}]`;
  if (!isJsonObject(value)) return JSON.stringify(value) ?? "null";
  let parts = "";
  for (const key of Object.keys(value).sort()) {
    if (isAbsent(value[key])) continue;
    parts += `${parts === "" ? "" : ","}${quote(key)}:${canonicalText(value[key])}`;
  }
  return `{${parts}}`;
}

/** Gives the same text as `JSON.stringify`, which is slow for the short names and addresses of an EndpointSlice. */
function quote(text: string): string {
  return /^[\w.:-]*$/.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** Whether two values have the same {@link canonicalText}. It is several times faster than building both texts. */
export function isSameJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, at) => isSameJson(item, b[at]));
  if (!isJsonObject(a) || !isJsonObject(b)) return (a ?? null) === (b ?? null);
  let unmatchedCount = 0;
  for (const key in a) {
    if (isAbsent(a[key])) continue;
    if (!Object.hasOwn(b, key) || !isSameJson(a[key], b[key])) return false;
    unmatchedCount -= 1;
  }
  for (const key in b) if (!isAbsent(b[key])) unmatchedCount += 1;
  return unmatchedCount === 0;
}

function isAbsent(field: JsonValue | undefined): boolean {
  return field === null || field === undefined || (Array.isArray(field) && field.length === 0);
}

type Defined<T> = { [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>;
};

/** Removes undefined fields. */
export function defined<T extends object>(fields: T): Defined<T> {
  const kept: Record<string, unknown> = {};
  for (const name in fields) if (fields[name] !== undefined) kept[name] = fields[name];
  return kept as Defined<T>;
}
