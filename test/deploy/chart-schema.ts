/** `npm run generate:settings` runs this file, which writes the schema of the chart's value `config`. */
import { readFileSync, writeFileSync } from "node:fs";
import { NAMED_SETTINGS, type NamedSetting } from "../../src/config/config.ts";

export const CHART_SCHEMA = new URL("../../deploy/charts/causeway/values.schema.json", import.meta.url);

/** The generated part is the last definition of the file. */
const GENERATED = /^ {4}"config": \{\n {6}"\$comment".*/ms;

/** The daemon removes all kinds of white space around a value. Go and JavaScript have no common class for them. */
const SPACE = "[^!-~]*";

/**
 * The pattern of a value, by the description of its form. The chart may refuse only what the daemon refuses, so each pattern accepts
 * at least the valid values.
 */
const PATTERNS: readonly (readonly [form: RegExp, pattern: string])[] = [
  [/^an integer /, "-?[0-9]+"],
  [/^a number /, "[-+.0-9].*"],
  [/^host:port .*, or auto;/, "auto|[^ ,]+:[0-9]{1,5}"],
  [/^(host|IP(v4)? address):port /, "[^ ,]*:[0-9]{1,5}"],
  [/^address ranges .*\/8;/, "([0-9A-Fa-f.:/]|[^!-~])+"],
  [/^address ranges /, "[0-9A-Fa-f.:]+/[0-9]+"],
  [/^auto, none, or address ranges /, "auto|none|[0-9A-Fa-f.:]+/[0-9]+"],
  [/^a label value$/, "[-A-Za-z0-9_.]{1,63}"],
  [/^(a DNS label|cluster ids)/, "[-a-z0-9.]{1,63}"],
  [/^an http or https URL /, "https?://[\\s\\S]*"],
];

/** @returns undefined if the schema accepts any text */
export function patternOf({ form, values }: NamedSetting): string | undefined {
  const switches = values?.includes("off") ? ["[Tt][Rr][Uu][Ee]", "[Ff][Aa][Ll][Ss][Ee]"] : [];
  const one = values ? [...values, ...switches].join("|") : PATTERNS.find(([each]) => each.test(form))?.[1];
  if (one === undefined) return undefined;
  const item = `${SPACE}(${one})?${SPACE}`;
  return form.endsWith("several with commas") ? `^(${item}(,|$))*$` : `^${item}$`;
}

export function configSchema(): object {
  return {
    $comment: "npm run generate:settings writes this definition from src/config.",
    ...groupSchema([]),
  };
}

function groupSchema(path: readonly string[]): object {
  const below = NAMED_SETTINGS.filter((setting) => path.every((name, at) => setting.path[at] === name));
  const byName = Map.groupBy(below, (setting) => setting.path[path.length]!);
  const properties = Array.from(byName, ([name, [first]]) => [
    name,
    first!.path.length === path.length + 1 ? settingSchema(first!) : groupSchema([...path, name]),
  ]);
  // The daemon also accepts keys with dots, such as `log.level: debug`.
  const dotted = below.flatMap((setting) =>
    setting.path.slice(path.length + 1).map((_, at) => {
      const names = setting.path.slice(0, path.length + at + 2);
      const $ref = ["#/definitions/config", ...names].join("/properties/");
      return [names.slice(path.length).join("."), { $ref }];
    }),
  );
  return {
    type: ["object", "null"],
    additionalProperties: false,
    properties: Object.fromEntries([...properties, ...dotted]) as object,
  };
}

/** Like the daemon, the schema accepts an empty value, a number as text, and a list with a single value. */
function settingSchema(setting: NamedSetting): object {
  const { asText, form, range, values, entryKeys } = setting;
  const pattern = patternOf(setting);
  if (range !== undefined) {
    const number = form.startsWith("an integer") ? "integer" : "number";
    return { type: [number, "string", "array", "null"], minimum: range.min, maximum: range.max, pattern };
  }
  if (values !== undefined)
    return { type: ["string", ...(values.includes("off") ? ["boolean"] : []), "array", "null"], pattern };
  // Without quotes, Helm can take a name for a number or a boolean, but never an address or a URL.
  const scalars = /address|:port|URL/.test(form) ? ["string"] : ["string", "number", "boolean"];
  if (pattern !== undefined) return { type: [...scalars, "array", "null"], pattern, items: { pattern } };
  if (entryKeys !== undefined) {
    const properties = Object.fromEntries(entryKeys.map((key) => [key, {}]));
    return {
      type: ["array", "string", "null"],
      maxLength: 0,
      items: { type: "object", additionalProperties: false, properties },
    };
  }
  return asText
    ? { type: ["string", "number", "boolean", "array", "null"] }
    : { type: ["object", "string", "null"], maxLength: 0 };
}

if (import.meta.main) {
  // The formatter keeps an object on one line if it fits, unless a line break follows its opening brace.
  const generated = `    "config": {\n${JSON.stringify(configSchema()).slice(1)}}}\n`;
  writeFileSync(
    CHART_SCHEMA,
    readFileSync(CHART_SCHEMA, "utf8").replace(GENERATED, () => generated),
  );
}
