import assert from "node:assert/strict";
import { test } from "node:test";
import { equalAnswerLines } from "../../../src/cli/common/session.ts";
import { allForecastLines, healthOfForecast } from "../../../src/cli/inspect/forecast.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { Forecast } from "../../../src/resolve/forecast/forecast.ts";
import { CART } from "../../resolve/builders.ts";

const DB = parseServiceName("shop/db");
const lost = (service = DB) => ({ kind: "nothing", service, before: "west" }) as const;
const moved = (after: string) => ({ kind: "moved", service: CART, before: "west", after }) as const;

function reportOf(cluster: string, changes: Partial<Forecast>) {
  const forecast = { without: ["west"], services: 2, nothing: [], lastResort: [], moved: [], ...changes };
  return { context: `arn/${cluster}`, cluster, health: healthOfForecast(forecast), forecast };
}

test("allForecastLines begins with one summary, in which a service has its worst change, and prints equal changes once", () => {
  const reports = [
    reportOf("east", { nothing: [lost()], moved: [moved("east")] }),
    reportOf("north", { nothing: [lost()], moved: [moved("north")] }),
    reportOf("south", { nothing: [lost(), lost(CART)] }),
  ];
  assert.deepEqual(allForecastLines(reports, false), [
    "✗ Without west, for the clients in 3 clusters: 2 services would have no endpoints, 0 only a last resort, 0 would move",
    "  NO ENDPOINTS  shop/db: now west",
    "  NO ENDPOINTS  shop/cart: now west (in south)",
    "  moves         shop/cart: west -> east (in east; similar in north)",
  ]);
  assert.ok(allForecastLines(reports, true).includes("  moves         shop/cart: west -> north"));
});

test("allForecastLines has no tick if a context gives no answer", () => {
  const silent = { context: "north", health: "unknown", error: "refused" } as const;
  assert.deepEqual(allForecastLines([reportOf("east", { moved: [moved("east")] }), silent], false), [
    "? Without west, for the clients in 1 cluster: 0 services would have no endpoints, 0 only a last resort, 1 would move",
    "  ? north: refused",
    "  moves         shop/cart: west -> east (in east)",
  ]);
});

test("equalAnswerLines prints one block for the contexts that have the same lines", () => {
  const answers = ["east", "north", "west"].map((context) => ({ context, count: context.length }));
  assert.deepEqual(
    equalAnswerLines(answers, ({ context, count }) => [`${context}: ${count}`]),
    ["east and west: 4", "", "north: 5"],
  );
});

test("allForecastLines prints the error of all contexts once", () => {
  const error = "No region is called eu";
  const answers = ["east", "west"].map((context) => ({ context, health: "unknown" as const, error }));
  assert.deepEqual(allForecastLines(answers, false), [`? east and west: ${error}`]);
});
