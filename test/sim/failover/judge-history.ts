import assert from "node:assert/strict";
import type { HistoryRecorder } from "../../../src/daemon/history/history-recorder.ts";
import { entryLine } from "../../../src/history/history-text.ts";
import type { HistoryDocument } from "../../../src/history/report.ts";
import type { ServiceName } from "../../../src/model/names.ts";
import type { VirtualClock } from "../../support/virtual-clock.ts";
import { finish } from "./daemon.ts";
import type { Outputs } from "./judge/clients.ts";
import { type Expectations, judgeHistory } from "./judge/history.ts";
import { judgeFailovers, STABLE_MS } from "./judge/history-failovers.ts";
import type { Script } from "./judge/script.ts";
import type { Truth } from "./judge/truth.ts";

const REPORTED_LINES = 25;

interface Scene {
  readonly clock: VirtualClock;
  readonly service: ServiceName;
}

/** @throws AssertionError with the last actions and entries if the judge finds a fault in the history of a namespace */
export async function checkHistory(
  scene: Scene,
  recorder: HistoryRecorder,
  script: Script,
  expectations: Expectations,
): Promise<void> {
  const report = await readHistory(scene, recorder);
  const violations = [...judgeHistory(script, report, expectations), ...[report.notStored ?? []].flat()];
  expectNone(violations, script, report);
}

/**
 * Does nothing unless the scene is stable.
 * @throws AssertionError with the last actions and entries if the ongoing failovers differ from the state
 */
export async function checkFailovers(
  scene: Scene,
  recorder: HistoryRecorder,
  script: Script,
  { truth, outputs }: { readonly truth: Truth; readonly outputs: Outputs },
): Promise<void> {
  if (scene.clock.wall() - script.changedMs < STABLE_MS) return;
  const report = await readHistory(scene, recorder);
  expectNone(judgeFailovers(script, truth, outputs, report.entries), script, report);
}

async function readHistory({ clock, service }: Scene, recorder: HistoryRecorder): Promise<HistoryDocument> {
  const reported = recorder.report({ scope: service.split("/")[0] });
  await finish(clock, reported.then());
  return reported;
}

function expectNone(violations: readonly string[], script: Script, report: HistoryDocument): void {
  if (violations.length === 0) return;
  const lines = [
    ...script.actions.map(({ atMs, kind, cluster = "" }) => `${atMs} script: ${kind} ${cluster}`),
    ...report.entries.map((entry) => `${entry.atMs} ${entryLine(entry)}`),
  ];
  assert.fail(
    [`the history of ${report.cluster}:`, ...violations, ...lines.sort().slice(-REPORTED_LINES)].join("\n"),
  );
}
