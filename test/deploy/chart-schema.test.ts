import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { NAMED_SETTINGS } from "../../src/config/config.ts";
import * as fc from "../support/fast-check.ts";
import { CHART_SCHEMA, configSchema, patternOf } from "./chart-schema.ts";

test("the chart's schema of config describes the current settings", () => {
  const { definitions } = JSON.parse(readFileSync(CHART_SCHEMA, "utf8")) as {
    definitions: { config: object };
  };
  assert.deepEqual(definitions.config, configSchema(), "run npm run generate:settings");
});

const ADDRESSES =
  "a.example:7300 [fd00::1]:53 :53 10.0.0.1:53 é:1 10.0.0.0/8 FD00:20::/48 10.0.0.1 ::ffff:10.0.0.1";
const OTHER_VALUES = "auto none East_1 east.eu 020 -0 1e-1 .5 TRUE off debug https://a.example/b";
const SEPARATORS = [",", ", ", " ", "\t", "\n", "\u00a0", "\ufeff"];
const WORDS = [...ADDRESSES.split(" "), ...OTHER_VALUES.split(" "), ...SEPARATORS];

test("the chart's patterns accept each text that the daemon accepts", async () => {
  const settings = NAMED_SETTINGS.flatMap((setting) => {
    const pattern = patternOf(setting);
    return pattern === undefined ? [] : { ...setting, pattern: new RegExp(pattern) };
  });
  const check = (words: readonly string[]): void => {
    const text = words.join("");
    for (const setting of settings)
      if (setting.parse(text).kind === "value") assert.match(text, setting.pattern, setting.key);
  };
  await fc.assert(fc.property(fc.array(fc.constantFrom(...WORDS), { minLength: 1, maxLength: 3 }), check), {
    numRuns: 3_000,
  });
});
