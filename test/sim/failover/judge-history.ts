import assert from "node:assert/strict";
import type { HistoryRecorder } from "../../../src/daemon/history/history-recorder.ts";
import { entryLine } from "../../../src/history/history-text.ts";
import type { ServiceName } from "../../../src/model/names.ts";
import type { VirtualClock } from "../../support/virtual-clock.ts";
import { finish } from "./daemon.ts";
import { type Expectations, judgeHistory } from "./judge/history.ts";
import type { Script } from "./judge/script.ts";

const REPORTED_LINES = 25;

/** @throws AssertionError with the last actions and entries if the judge finds a fault in the history of a namespace */
export async function checkHistory(
  { clock, service }: { readonly clock: VirtualClock; readonly service: ServiceName },
  recorder: HistoryRecorder,
  script: Script,
  expectations: Expectations,
): Promise<void> {
  const reported = recorder.report({ scope: service.split("/")[0] });
  await finish(clock, reported.then());
  const report = await reported;
  const violations = [...judgeHistory(script, report, expectations), ...[report.notStored ?? []].flat()];
  if (violations.length === 0) return;
  const lines = [
    ...script.actions.map(({ atMs, kind, cluster = "" }) => `${atMs} script: ${kind} ${cluster}`),
    ...report.entries.map((entry) => `${entry.atMs} ${entryLine(entry)}`),
  ];
  assert.fail(
    [`the history of ${report.cluster}:`, ...violations, ...lines.sort().slice(-REPORTED_LINES)].join("\n"),
  );
}
