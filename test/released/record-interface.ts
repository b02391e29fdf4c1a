/**
 * Prints the `interface.json` of a released version. Run it while the demo of that version runs, after `record-state.sh`:
 *   node test/released/record-interface.ts CHECKOUT HTTP_PORT_OF_EAST
 * Then delete `metrics`, `documents` and `commands` from the file of the release before it.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parse } from "yaml";
import { DOCUMENT_PATHS, typesByPath } from "./released.ts";

const checkout = resolve(process.argv[2]!);
const getAll = (path: string): Promise<readonly string[]> =>
  Promise.all(
    [0, 1, 2].map(async (n) =>
      (await fetch(`http://127.0.0.1:${Number(process.argv[3]) + n}${path}`)).text(),
    ),
  );
const help = (...command: string[]): string =>
  execFileSync(join(checkout, "src/cli/causeway"), [...command, "--help"], { encoding: "utf8" });

const { NAMED_SETTINGS } = (await import(
  join(checkout, "src/config/config.ts")
)) as typeof import("../../src/config/config.ts");
const settings = NAMED_SETTINGS.map(({ key, flag, variable, asText, shownDefault }) => ({
  key,
  ...(asText && { flag, variable }),
  default: shownDefault,
}));

const metricsText = (await getAll("/metrics")).join("");
const metrics = [...metricsText.matchAll(/^# TYPE (causeway_\w+) (\w+)$/gm)].map(([, name, type]) => {
  const sample = new RegExp(`^${name}(?:_bucket)?\\{(.*)\\}`, "m").exec(metricsText)?.[1] ?? "";
  return [name, { type, labels: sample.match(/\w+(?==")/g) ?? [] }];
});

const documents: Record<string, Record<string, string>> = {};
for (const [name, path] of Object.entries(DOCUMENT_PATHS)) {
  const types = typesByPath({ all: (await getAll(path)).map((text): unknown => JSON.parse(text)) });
  // The counter of SERVFAIL exists only if a query has come before the daemon was ready.
  const fields = [...types].filter(([field]) => field.startsWith("all[].") && !field.endsWith(".SERVFAIL"));
  documents[name] = Object.fromEntries(
    fields.map(([field, found]) => [field.slice(6), [...found].join("|")]),
  );
}

const commands = (help().match(/(?<=^ {2})[a-z][a-z-]+(?= {2})/gm) ?? []).map((name) => [
  name,
  [...new Set(help(name).match(/(?<=^ {2}(?:-\w, )?)--[a-z-]+/gm))],
]);

const values: unknown = parse(readFileSync(join(checkout, "deploy/charts/causeway/values.yaml"), "utf8"));
const recorded = {
  settings,
  metrics: Object.fromEntries(metrics) as unknown,
  documents,
  commands: Object.fromEntries(commands) as unknown,
  chartValues: [...typesByPath(values).keys()],
};
console.log(JSON.stringify(recorded, null, 2));
