/** Runs the alert rules in Prometheus's `promtool`. */
import assert from "node:assert/strict";
import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after } from "node:test";
import { RULES } from "../../deploy/alerts.ts";

const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-alerts-`);
after(() => folder.remove());

export function promtool(args: readonly string[], input = ""): SpawnSyncReturns<string> {
  const result = spawnSync("promtool", args, { cwd: folder.path, input, encoding: "utf8" });
  assert.equal(result.error, undefined, "promtool is missing: install Debian's package prometheus");
  return result;
}

export function assertAccepted(command: "check" | "test", content: object): void {
  writeFileSync(`${folder.path}/input.json`, JSON.stringify(content));
  const { status, stdout, stderr } = promtool([command, "rules", "input.json"]);
  assert.equal(status, 0, stdout + stderr);
}

/** @param interval time between evaluations, and between the samples of a test that has no `interval` */
export function assertRuleTests(interval: string, tests: readonly object[]): void {
  writeFileSync(
    `${folder.path}/rules.json`,
    JSON.stringify({ groups: [{ name: "causeway", rules: RULES }] }),
  );
  assertAccepted("test", {
    rule_files: ["rules.json"],
    evaluation_interval: interval,
    tests: tests.map((each) => ({ interval, ...each })),
  });
}

/** Expects that only the watchdog and the given alerts have fired at any time until this minute, each for `count` sets of labels. */
export function onlyFired(minute: number, alerts: readonly string[], count = 1): object {
  return {
    expr: 'count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[1w]))',
    eval_time: `${minute}m`,
    exp_samples: ["Watchdog", ...alerts].map((name) => ({
      labels: `{alertname="Causeway${name}"}`,
      value: name === "Watchdog" ? 1 : count,
    })),
  };
}
