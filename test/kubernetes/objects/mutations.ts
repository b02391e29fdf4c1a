import { isDeepStrictEqual } from "node:util";
import * as fc from "../../support/fast-check.ts";

/** Texts that have broken parsers: terminal controls, half of a surrogate pair, names of built-in properties, extreme sizes. */
const TEXTS = [
  "",
  "\u001b[2J\u009b31m\u202eX\rFAKE\nline",
  "\ud800",
  "__proto__",
  "constructor",
  "toString",
  "a".repeat(64),
  "a-".repeat(50_000),
  "-1",
  "18446744073709551616",
  "+275760-09-13T00:00:00Z",
  "-271821-04-20T00:00:00Z",
  "::ffff:10.0.0.1",
  "010.0.0.1",
  "IPv6",
  "UDP",
  "None",
  "Headless",
  `${'{"a":'.repeat(20_000)}1${"}".repeat(20_000)}`,
  `{"v":${"[".repeat(20_000)}${"]".repeat(20_000)}}`,
];
const NUMBERS = [0, -1, 0.5, 65_536, 2 ** 31, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, 1e308];

type Change = (value: unknown) => unknown;

const text = fc.oneof({ weight: 4, arbitrary: fc.constantFrom(...TEXTS) }, fc.string({ unit: "binary" }));
const replacement = fc.oneof(
  { weight: 3, arbitrary: text },
  fc.constantFrom(...NUMBERS, null, true),
  fc.jsonValue({ maxDepth: 2 }),
);

const change: fc.Arbitrary<Change> = fc.oneof(
  { weight: 4, arbitrary: replacement.map((next) => () => next) },
  fc.constant(() => undefined),
  fc
    .constantFrom(2, 150)
    .map((count) => (value: unknown) => (Array.isArray(value) ? Array(count).fill(value[0]) : [value])),
  fc.tuple(text, text).map(([key, next]) => (value: unknown) => ({
    ...(typeof value === "object" && value),
    [key]: next,
  })),
);

/**
 * Generates copies of a valid JSON value in which up to three parts are replaced, removed, repeated or extended. Unlike random
 * JSON, most copies pass the first checks of a parser and reach the code behind them.
 */
export function mutationsOf(valid: unknown): fc.Arbitrary<unknown> {
  const edits = fc.array(fc.tuple(fc.constantFrom(...pathsOf(valid)), change), {
    minLength: 1,
    maxLength: 3,
  });
  return fc
    .noBias(edits)
    .map((all) =>
      JSON.parse(JSON.stringify(all.reduce((value, [path, edit]) => changeAt(value, path, edit), valid))),
    );
}

export const LONG_TEXT = "a".repeat(2_000);
/** The highest `int32`, which fits the integer fields of both Kubernetes and Protobuf. */
export const HIGH_NUMBER = 2 ** 31 - 1;

/** Returns a copy for each text and number of a JSON value, with `LONG_TEXT` or `HIGH_NUMBER` at that path. */
export function oversizedCopiesOf<T>(valid: T): readonly { readonly path: string; readonly copy: T }[] {
  return pathsOf(valid)
    .map((path) => ({ path: path.join("."), copy: changeAt(valid, path, oversize) as T }))
    .filter(({ copy }) => !isDeepStrictEqual(copy, valid));
}

function oversize(value: unknown): unknown {
  if (typeof value === "string") return LONG_TEXT;
  return typeof value === "number" ? HIGH_NUMBER : value;
}

function pathsOf(value: unknown): readonly (readonly string[])[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, child]) => [
    [key],
    ...pathsOf(child).map((path) => [key, ...path]),
  ]);
}

function changeAt(value: unknown, [key, ...rest]: readonly string[], edit: Change): unknown {
  if (key === undefined) return edit(value);
  if (typeof value !== "object" || value === null) return value;
  const child = changeAt((value as Record<string, unknown>)[key], rest, edit);
  return Array.isArray(value)
    ? value.map((item: unknown, at) => (String(at) === key ? child : item))
    : { ...value, [key]: child };
}
