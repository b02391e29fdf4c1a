/** `npm run generate:settings` runs this file, which writes the schema of the chart's value `config`. */
import { readFileSync, writeFileSync } from "node:fs";
import { NAMED_SETTINGS, type NamedSetting } from "../../src/config/config.ts";

export const CHART_SCHEMA = new URL("../../deploy/charts/causeway/values.schema.json", import.meta.url);

/** The generated part is the last definition of the file. */
const GENERATED = /^ {4}"config": \{\n {6}"\$comment".*/ms;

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
  // The daemon also accepts keys with dots, such as `log.level: debug`. Their values are not checked.
  const dotted = below.flatMap((setting) => {
    const names = setting.path.slice(path.length);
    return names.slice(1).map((_, at) => names.slice(0, at + 2).join("[.]"));
  });
  return {
    type: ["object", "null"],
    additionalProperties: false,
    properties: Object.fromEntries(properties) as object,
    ...(dotted.length > 0 && { patternProperties: { [`^(${[...new Set(dotted)].join("|")})$`]: {} } }),
  };
}

/** Like the daemon, the schema accepts an empty value, a number as text, and a list with a single value. */
function settingSchema({ asText, range, values, entryKeys }: NamedSetting): object {
  if (range !== undefined)
    return {
      type: ["number", "string", "array", "null"],
      minimum: range.min,
      maximum: range.max,
      pattern: "^\\s*([-+.0-9].*)?$",
    };
  if (values !== undefined)
    return {
      type: ["string", ...(values.includes("off") ? ["boolean"] : []), "array", "null"],
      pattern: `^\\s*(${[...values, ...(values.includes("off") ? ["true", "false"] : [])].join("|")})?\\s*$`,
    };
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
