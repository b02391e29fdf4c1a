import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { ProblemLog } from "../../../src/daemon/logging/problem-log.ts";

test("ProblemLog logs a critical problem once when it begins and once when it ends", () => {
  const lines: string[] = [];
  const write = (line: string) => {
    const { level, code, msg } = JSON.parse(line);
    lines.push(`${pino.levels.labels[level]} ${code} ${msg}`);
  };
  const log = new ProblemLog(pino({ level: "info" }, { write }));
  const critical = {
    severity: "critical",
    code: "ApiUnavailable",
    object: "east",
    message: "few are heard",
  } as const;
  const silent = { severity: "warning", code: "PeerSilent", object: "west", message: "silent" } as const;
  for (const problems of [[silent], [critical, silent], [{ ...critical, message: "fewer" }], [silent], []])
    log.update(problems);
  assert.deepEqual(lines, [
    "error ApiUnavailable critical problem",
    "info ApiUnavailable critical problem is over",
  ]);
});

test("ProblemLog logs isolation as a warning, and nothing for a slow start", () => {
  const lines: string[] = [];
  const write = (line: string) => {
    const { level, code, msg } = JSON.parse(line) as { level: number; code: string; msg: string };
    lines.push(`${pino.levels.labels[level]} ${code} ${msg}`);
  };
  const log = new ProblemLog(pino({}, { write }));
  const warning = { severity: "warning", object: "east", message: "" } as const;
  log.update([
    { ...warning, code: "Isolated" },
    { ...warning, code: "Starting" },
  ]);
  log.update([]);
  assert.deepEqual(lines, ["warn Isolated problem", "info Isolated problem is over"]);
});
