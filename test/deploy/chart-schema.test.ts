import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { CHART_SCHEMA, configSchema } from "./chart-schema.ts";

test("the chart's schema of config describes the current settings", () => {
  const { definitions } = JSON.parse(readFileSync(CHART_SCHEMA, "utf8")) as {
    definitions: { config: object };
  };
  assert.deepEqual(definitions.config, configSchema(), "run npm run generate:settings");
});
