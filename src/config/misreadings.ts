/** Finds the valid values of a configuration file that mean something else than they seem to. They must not prevent a start. */
import { isDeepStrictEqual } from "node:util";
import { isJsonObject } from "../text/json.ts";
import { PlainScalar } from "../text/plain-scalar.ts";
import { quoteValue, toPrintable } from "../text/printable.ts";
import type { NamedSetting } from "./config.ts";
import { unwrapSingle } from "./setting-types.ts";

type Path = readonly (string | number)[];

const EMPTY_VALUES: readonly unknown[] = [[], {}, ""];
/** The decoder puts this in the place of bytes of another encoding, such as Windows-1252. */
const REPLACEMENT_CHARACTER = "\uFFFD";
/** Each blank key is checked by parsing its object again. */
const MAX_BLANK_KEYS = 50;

/** These lists allow more without any entry than with one. */
const EFFECT_OF_NO_ENTRY: ReadonlyMap<string, string> = new Map([
  ["grants", "the default grant applies to all clusters"],
  ["dns.allow", "all clients are allowed"],
  ["xds.allow", "all clients are allowed"],
]);

/** Returns the warning for a setting with nothing after its key, as after its last entry was commented out. */
export function blankSettingWarnings(key: string): readonly string[] {
  const effect = EFFECT_OF_NO_ENTRY.get(key);
  return effect === undefined ? [] : [`${key} has no value, so ${effect}: add an entry, or remove the key`];
}

/**
 * @param raw the setting's valid value in the file
 * @param value what the daemon uses
 */
export function findMisreadings(setting: NamedSetting, raw: unknown, value: unknown): readonly string[] {
  const { key, asText, values } = setting;
  if (JSON.stringify(raw).includes(REPLACEMENT_CHARACTER))
    return [`${key} has characters that cannot be read: save the file as UTF-8`];
  if (Array.isArray(raw) && !asText)
    return raw.flatMap((entry, at) => findBlankKeys(`${key}[${at}]`, entry, (each) => setting.parse([each])));
  if (!asText) return findBlankKeys(key, raw, (each) => setting.parse(each));
  const written = unwrapSingle(raw);
  // A choice accepts true and false for on and off.
  if (!(written instanceof PlainScalar) || typeof value !== "string" || values !== undefined) return [];
  if (value === written.text) return [];
  return [`${key} is read as ${quoteValue(value)}, and not as ${written.text}: write ${quoteValue(value)}`];
}

/** Warns of each blank key in an object for which an empty list, map or text is valid too, and has another effect. */
function findBlankKeys(name: string, object: unknown, parse: NamedSetting["parse"]): readonly string[] {
  const paths = blankPaths(object, []).take(MAX_BLANK_KEYS).toArray();
  if (paths.length === 0) return [];
  const parsed = parse(object);
  return paths.flatMap((path) => {
    const empty = EMPTY_VALUES.find((each) => {
      const other = parse(withValue(object, path, each));
      return other.kind === "value" && !isDeepStrictEqual(other, parsed);
    });
    if (empty === undefined) return [];
    const steps = path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`));
    return `${toPrintable(name + steps.join(""))} has no value, so the default applies: write ${JSON.stringify(empty)} if it should be empty, or remove the key`;
  });
}

function* blankPaths(value: unknown, path: Path): Generator<Path> {
  if (value === null) yield path;
  else if (Array.isArray(value))
    for (const [at, item] of value.entries()) yield* blankPaths(item, [...path, at]);
  else if (isJsonObject(value) && !(value instanceof PlainScalar))
    for (const [key, child] of Object.entries(value)) yield* blankPaths(child, [...path, key]);
}

function withValue(parent: unknown, [step, ...rest]: Path, value: unknown): unknown {
  if (step === undefined) return value;
  const child = withValue(Reflect.get(parent as object, step), rest, value);
  return Array.isArray(parent) ? parent.with(Number(step), child) : { ...(parent as object), [step]: child };
}
