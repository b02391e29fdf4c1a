import { accessSync, constants } from "node:fs";
import { DaemonError } from "../model/errors.ts";
import { readFileAtMost } from "../runtime/read-file.ts";
import { isJsonObject } from "../text/json.ts";
import { PlainScalar } from "../text/plain-scalar.ts";
import { clip } from "../text/printable.ts";
import { decodeText, unreadable } from "../text/text-file.ts";
import { type Config, NAMED_SETTINGS, type NamedSetting, settingValue } from "./config.ts";
import { crossProblems } from "./cross-checks.ts";
import { keepJoinedIdentity } from "./joined-identity.ts";
import { blankSettingWarnings, findMisreadings } from "./misreadings.ts";
import { unwrapSingle } from "./setting-types.ts";
import { suggestion } from "./suggest.ts";
import { parseDocument, toPlain, type YamlEntry, YamlMap } from "./yaml-document.ts";

interface Configured {
  readonly config: Config;
  /** A sentence for each value in the file that is read differently from how it is written. */
  readonly warnings: readonly string[];
}

export type Command =
  | (Configured & { readonly kind: "run"; readonly configFile: string })
  | (Configured & { readonly kind: "check"; readonly withFiles: boolean })
  | { readonly kind: "help" }
  | { readonly kind: "version" };

type Source = "flag" | "variable" | "file";
interface Given {
  readonly raw: unknown;
  readonly source: Source;
}

/** What is noteworthy in a file, but no error. */
class FileNotes {
  readonly blankGroups = new Set<string>();
  readonly warnings: string[] = [];
}

/**
 * Reads the settings from flags, environment variables and the configuration file, in this order of precedence.
 * @throws DaemonError CONFIG_INVALID with all problems, one per line
 */
export function readConfig(argv: readonly string[], environment: NodeJS.ProcessEnv): Command {
  const problems: string[] = [];
  const flags = readFlags(argv, problems);
  if (flags.has("help")) return { kind: "help" };
  if (flags.has("version")) return { kind: "version" };
  const check = flags.get("check-config")?.at(-1);
  const configFile = flags.get("config")?.at(-1) || environment.CAUSEWAY_CONFIG || "";
  const notes = new FileNotes();
  const file = readFile(configFile, problems, notes);
  reportUnknownVariables(environment, problems);
  const invalidKeys = new Set<string>();
  const given = givenValues(flags, environment, file ?? new Map());
  const raw = new Map(NAMED_SETTINGS.map((setting) => [setting.key, given(setting)?.raw]));
  const config = keepJoinedIdentity(parseAll(given, problems, invalidKeys), raw);
  // If the file cannot be read, skip the checks across settings: they would report the settings of the file as missing.
  if (file !== undefined) problems.push(...crossProblems(config, invalidKeys));
  const withFiles = check !== SETTINGS_ONLY;
  if (problems.length > 0) throw invalidConfig([...problems, ...(withFiles ? unreadableFiles(config) : [])]);
  const result = { config, warnings: listWarnings(notes, given, config) };
  return check === undefined
    ? { kind: "run", ...result, configFile }
    : { kind: "check", ...result, withFiles };
}

function listWarnings(
  notes: FileNotes,
  given: (setting: NamedSetting) => Given | undefined,
  config: Config,
): readonly string[] {
  const ofValues = NAMED_SETTINGS.flatMap((setting) => {
    const found = given(setting);
    return found?.source === "file" ? findMisreadings(setting, found.raw, settingValue(config, setting)) : [];
  });
  return [...notes.warnings, ...ofValues].slice(0, MAX_FILE_PROBLEMS);
}

/**
 * Merges files that have only some settings, and checks each setting by itself.
 * @returns their values by key, as they are written; null for a setting that is null or blank, or whose group is a written null
 */
export function readSettingsFiles(paths: readonly string[]): {
  readonly values: ReadonlyMap<string, unknown>;
  /** The groups that a file names without any key below them. */
  readonly blankGroups: ReadonlySet<string>;
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
} {
  const problems: string[] = [];
  const notes = new FileNotes();
  const values = new Map<string, unknown>();
  for (const path of paths)
    for (const [key, value] of readFile(path, problems, notes) ?? [])
      values.set(key, !Array.isArray(value) && isBlank(value) ? null : mergeValues(values.get(key), value));
  const given = givenValues(new Map(), {}, values);
  const config = parseAll(given, problems, new Set());
  const warnings = problems.length === 0 ? listWarnings(notes, given, config) : [];
  return { values, blankGroups: notes.blankGroups, problems, warnings };
}

/** Merges as Helm does: maps key by key, where null removes a key. Any other later value replaces the earlier one. */
function mergeValues(earlier: unknown, later: unknown): unknown {
  if (!isMap(earlier) || !isMap(later)) return later;
  const merged = new Map(Object.entries(earlier));
  for (const [key, value] of Object.entries(later)) {
    if (value === null) merged.delete(key);
    else merged.set(key, mergeValues(merged.get(key), value));
  }
  return Object.fromEntries(merged);
}

function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return isJsonObject(value) && !(value instanceof PlainScalar);
}

/** Checks the text of a complete configuration, without the files that it names. @param name stands in the messages */
export function findFileProblems(text: string, name: string): readonly string[] {
  const problems: string[] = [];
  const invalidKeys = new Set<string>();
  const values = flatten(parseDocument(text) ?? new YamlMap(), name, problems, new FileNotes());
  const config = parseAll(givenValues(new Map(), {}, values), problems, invalidKeys);
  return [...problems, ...crossProblems(config, invalidKeys)];
}

export function invalidConfig(problems: readonly string[]): DaemonError {
  return new DaemonError(
    "CONFIG_INVALID",
    `Cannot start:\n${problems.map((problem) => `  - ${problem}`).join("\n")}`,
  );
}

/** Returns a problem for each configured file that cannot be read. Users then see file errors and invalid settings in one run. */
function unreadableFiles({ tls, trust, kubernetes }: Config): readonly string[] {
  const files = new Map([
    [kubernetes.kubeconfig, "Kubeconfig"],
    [tls.certificateFile, "Certificate"],
    [tls.keyFile, "Private key"],
    [tls.caFile, "CA file"],
    ...trust.map(({ caFile }) => [caFile, "CA file"] as const),
  ]);
  return [...files].flatMap(([file, what]) => {
    try {
      if (file !== "") accessSync(file, constants.R_OK);
      return [];
    } catch (cause) {
      return [unreadable(what, file, cause)];
    }
  });
}

const SWITCHES: ReadonlySet<string> = new Set(["help", "version", "check-config"]);
/** `--check-config=settings` does not check the files that the settings name. */
const SETTINGS_ONLY = "settings";

/** Accepts `--name value` and `--name=value`. A flag can be repeated. */
function readFlags(argv: readonly string[], problems: string[]): ReadonlyMap<string, readonly string[]> {
  const known = new Set(TEXT_SETTINGS.map(({ flag }) => flag)).add("config");
  const flags = new Map<string, string[]>();
  const rest = [...argv];
  while (rest.length > 0) {
    const argument = rest.shift() ?? "";
    const [, name, inline] = /^--([^=]+)(?:=(.*))?$/s.exec(argument) ?? [];
    if (name === undefined) {
      problems.push(`argument ${quote(argument)} is unknown: write settings as --name value (see --help)`);
    } else if (SWITCHES.has(name)) {
      flags.set(name, [inline ?? ""]);
      if (inline !== undefined && inline !== "true" && !(name === "check-config" && inline === SETTINGS_ONLY))
        problems.push(`--${name} cannot have the value ${quote(inline)} (see --help)`);
    } else if (!known.has(name)) {
      problems.push(unknownFlag(name));
      if (inline === undefined && rest[0]?.startsWith("--") === false) rest.shift(); // Skip the value of the unknown flag.
    } else {
      const value = inline ?? rest.shift();
      if (value === undefined) problems.push(`--${name} needs a value`);
      else flags.set(name, [...(flags.get(name) ?? []), value]);
    }
  }
  return flags;
}

function unknownFlag(name: string): string {
  const onlyInFile = NAMED_SETTINGS.find(({ flag, asText }) => flag === name && !asText);
  return onlyInFile
    ? `--${name} is not a flag: set ${onlyInFile.key} in the configuration file`
    : `flag --${name} ${suggestion(
        name,
        [...TEXT_SETTINGS.map(({ flag }) => flag), ...SWITCHES].map((flag) => `--${flag}`),
      )}`;
}

/** The limit of a ConfigMap, from which the file usually comes. */
const MAX_FILE_BYTES = 1_024 * 1_024;

/** @returns values by key; undefined if no file is named, or if it cannot be read */
function readFile(
  path: string,
  problems: string[],
  notes: FileNotes,
): ReadonlyMap<string, unknown> | undefined {
  if (path === "") {
    problems.push("no configuration: name its file with --config FILE or CAUSEWAY_CONFIG (see --help)");
    return undefined;
  }
  try {
    const document = parseDocument(decodeText(readFileAtMost(path, MAX_FILE_BYTES)), notes.warnings);
    if (document !== undefined) return flatten(document, path, problems, notes);
    problems.push(`config file ${quote(path)} is empty`);
    return undefined;
  } catch (cause) {
    problems.push(unreadable("config file", path, cause));
    return undefined;
  }
}

/** The search for a similar key is slow, so a file with thousands of unknown keys is not read to its end. */
const MAX_FILE_PROBLEMS = 50;
const KEYS = NAMED_SETTINGS.map(({ key }) => key);
const TEXT_SETTINGS = NAMED_SETTINGS.filter(({ asText }) => asText);

/** Converts nested keys to dotted ones, and reports unknown keys. */
function flatten(
  document: YamlMap,
  path: string,
  problems: string[],
  notes: FileNotes,
): ReadonlyMap<string, unknown> {
  const found = new Map<string, unknown>();
  const lines = new Map<string, number>();
  const add = (key: string, { value, line, isOmitted }: YamlEntry): void => {
    if (isOmitted) notes.warnings.push(...blankSettingWarnings(key));
    // A key can be written both nested and with dots.
    if (lines.has(key) && (found.get(key) ?? null) !== null)
      notes.warnings.push(
        `${key} is set twice, so line ${lines.get(key)} is ignored: keep only one of lines ${lines.get(key)} and ${line}`,
      );
    lines.set(key, line);
    found.set(key, toPlain(value));
  };
  const walk = (node: YamlMap, prefix: string): void => {
    for (const [name, entry] of node.entries) {
      const { value, line, isOmitted } = entry;
      if (problems.length >= MAX_FILE_PROBLEMS) return;
      const key = prefix + name;
      const keysBelow = KEYS.filter((each) => each.startsWith(`${key}.`));
      const isGroup = keysBelow.length > 0;
      // A group whose keys are all commented out must not reset the installed settings.
      if (isGroup && isOmitted) notes.blankGroups.add(key);
      else if (NAMED_SETTINGS.some((setting) => setting.key === key)) add(key, entry);
      else if (isGroup && value instanceof YamlMap) walk(value, `${key}.`);
      else if (isGroup && value === null)
        for (const each of keysBelow) found.set(each, found.get(each) ?? null);
      else if (isGroup) problems.push(`${key} in ${quote(path)} must be a map of keys: got ${quote(value)}`);
      else problems.push(`key ${key} in ${quote(path)}, line ${line}, ${suggestion(key, KEYS)}`);
    }
  };
  walk(document, "");
  return found;
}

/** Variables that Kubernetes creates for each Service, such as `CAUSEWAY_DNS_SERVICE_HOST`. They are not settings. */
const SERVICE_LINK = /_(SERVICE_(HOST|PORT(_.*)?)|PORT(_.*)?)$/;

function reportUnknownVariables(environment: NodeJS.ProcessEnv, problems: string[]): void {
  const known = new Set(TEXT_SETTINGS.map(({ variable }) => variable)).add("CAUSEWAY_CONFIG");
  for (const variable of Object.keys(environment)) {
    if (!variable.startsWith("CAUSEWAY_") || known.has(variable) || SERVICE_LINK.test(variable)) continue;
    problems.push(`variable ${variable} ${suggestion(variable, known)}`);
  }
}

function givenValues(
  flags: ReadonlyMap<string, readonly string[]>,
  environment: NodeJS.ProcessEnv,
  file: ReadonlyMap<string, unknown>,
): (setting: NamedSetting) => Given | undefined {
  return ({ key, flag, variable, asText }) => {
    const fromFlag = flags.get(flag);
    if (fromFlag !== undefined) return { raw: fromFlag, source: "flag" };
    const fromVariable = asText ? environment[variable] : undefined;
    if (fromVariable !== undefined && fromVariable !== "") return { raw: fromVariable, source: "variable" };
    const fromFile = file.get(key);
    return fromFile === undefined || fromFile === null ? undefined : { raw: fromFile, source: "file" };
  };
}

/** Parses all settings. A setting with an invalid value gets its default, and its key is added to `invalidKeys`. */
function parseAll(
  given: (setting: NamedSetting) => Given | undefined,
  problems: string[],
  invalidKeys: Set<string>,
): Config {
  const root: Record<string, unknown> = {};
  for (const setting of NAMED_SETTINGS) {
    const before = problems.length;
    setPath(root, setting.path, parseOne(setting, given(setting), problems));
    if (problems.length > before) invalidKeys.add(setting.key);
  }
  return root as Config;
}

function parseOne(setting: NamedSetting, given: Given | undefined, problems: string[]): unknown {
  if (given === undefined || isBlank(given.raw)) return setting.fallback;
  const parsed = setting.parse(given.raw);
  if (parsed.kind === "value") return parsed.value;
  const name = nameFor(setting, given.source);
  if (parsed.kind === "wrongParts") problems.push(...parsed.problems.map((problem) => `${name}${problem}`));
  else problems.push(`${name} must be ${parsed.wanted}: got ${quote(given.raw)}`);
  return setting.fallback;
}

/** Whether a value is empty, which counts as unset: templates write an empty text for a missing value. */
function isBlank(raw: unknown): boolean {
  const text = unwrapSingle(raw);
  return typeof text === "string" && text.trim() === "";
}

function nameFor(setting: NamedSetting, source: Source): string {
  if (source === "flag") return `--${setting.flag}`;
  return source === "variable" ? setting.variable : setting.key;
}

function setPath(root: Record<string, unknown>, path: readonly string[], value: unknown): void {
  const parent = path.slice(0, -1).reduce((node, part) => {
    node[part] ??= {};
    return node[part] as Record<string, unknown>;
  }, root);
  parent[path.at(-1) ?? ""] = value;
}

function quote(raw: unknown): string {
  return clip(JSON.stringify(unwrapSingle(raw)) ?? "nothing", 120);
}
