import { type ParseArgsOptionsConfig, parseArgs } from "node:util";
import { suggestion } from "../config/suggest.ts";
import { usageError } from "../setup/usage-error.ts";
import { parseList } from "./options.ts";

export interface Option {
  /** A `list` has commas between its items, and may be repeated. `strings` may be repeated, and a comma is part of the value. */
  readonly type: "boolean" | "string" | "list" | "strings";
  /** Refuses different values, for a `string` that users could take for a list. Otherwise the last value wins, as in kubectl. */
  readonly isSingle?: true;
  readonly short?: string;
  readonly default?: string | boolean;
  /** What the shell offers as the value. */
  readonly completion?: readonly string[] | "contexts" | "namespaces" | "files";
}

export type Options = Readonly<Record<string, Option>>;

interface ValueTypes {
  readonly boolean: boolean;
  readonly string: string;
  readonly list: readonly string[];
  readonly strings: readonly string[];
}

export type Values<Declared extends Options> = {
  readonly [Name in keyof Declared]:
    | ValueTypes[Declared[Name]["type"]]
    | (Declared[Name] extends { readonly default: unknown } ? never : undefined);
};

/** The values that kubectl accepts for a switch, and for its `--dry-run`. */
const SWITCH_VALUES = new Map([
  ...["true", "True", "TRUE", "t", "T", "1", "client", "server"].map((text) => [text, true] as const),
  ...["false", "False", "FALSE", "f", "F", "0", "none"].map((text) => [text, false] as const),
]);

/** Parses flags in all spellings of kubectl: `-o json`, `-ojson`, `-o=json`, `--output json`, `--output=json`, `--yes=false`. */
export function parseArguments<const Declared extends Options>(
  args: readonly string[],
  options: Declared,
): { readonly values: Values<Declared>; readonly operands: readonly string[] } {
  const config = Object.entries(options).map(([name, option]) => {
    const { type } = option;
    const multiple = type === "list" || type === "strings" || option.isSingle === true;
    return [name, { ...option, type: multiple ? "string" : type, multiple }] as const;
  });
  const { values, positionals } = parse(normalize(args, options), Object.fromEntries(config));
  for (const [name, value] of Object.entries(values)) {
    if (options[name]?.type === "list") values[name] = [...parseList(String(value))];
    else if (options[name]?.isSingle) values[name] = singleValue(name, value as readonly string[]);
  }
  return { values: values as Values<Declared>, operands: positionals };
}

function singleValue(name: string, values: readonly string[]): string | undefined {
  const different = [...new Set(values)];
  if (different.length === 1) return different[0];
  throw usageError(
    `--${name} takes one value: got ${different.map((each) => JSON.stringify(each)).join(" and ")}`,
  );
}

function parse(
  args: string[],
  config: ParseArgsOptionsConfig,
): { readonly values: Record<string, unknown>; readonly positionals: readonly string[] } {
  // The strict mode has messages for programmers, so its checks are repeated on the tokens.
  const parsed = parseArgs({ args, options: config, strict: false, tokens: true });
  for (const token of parsed.tokens) {
    if (token.kind !== "option") continue;
    const { name, rawName: flag, value, inlineValue } = token;
    if (!Object.hasOwn(config, name)) {
      // A single letter is not similar to any name.
      const known = flag.startsWith("--") ? Object.keys(config).map((each) => `--${each}`) : [];
      throw usageError(`Option ${flag} ${suggestion(flag, known)}`);
    }
    if (config[name]!.type === "boolean") continue;
    if (value === undefined) throw usageError(`Option --${name} needs a value (see --help)`);
    if (!inlineValue && /^-./s.test(value))
      throw usageError(
        `Option --${name} needs a value. Write --${name}=VALUE if it begins with a dash (see --help)`,
      );
  }
  return parsed;
}

/** @param flag for example `--output` or `-o` */
export function findOption(options: Options, flag: string): readonly [name: string, Option] | undefined {
  return Object.entries(options).find(
    ([name, { short }]) => flag === `--${name}` || (short && flag === `-${short}`),
  );
}

/** Rewrites the spellings that `parseArgs` does not know: `-o=json`, and a switch with a value. */
function normalize(args: readonly string[], options: Options): string[] {
  let normal: string[] = [];
  for (const [at, arg] of args.entries()) {
    if (arg === "--") return [...normal, ...args.slice(at)];
    const [, flag = "", value] = /^(-[^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    const [name, option] = findOption(options, flag) ?? [];
    if (option === undefined) normal.push(arg);
    else if (value === undefined) normal.push(`--${name}`);
    else if (option.type !== "boolean") normal.push(`--${name}=${value}`);
    else if (SWITCH_VALUES.get(value) === true) normal.push(`--${name}`);
    else if (SWITCH_VALUES.has(value)) normal = normal.filter((each) => each !== `--${name}`);
    else throw usageError(`--${name} must be true or false: got ${JSON.stringify(value)}`);
  }
  return normal;
}
