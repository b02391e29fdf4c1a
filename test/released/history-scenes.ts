/** What `record-history.ts` and the tests of its file share. */
import type { HistoryRecorder } from "../../src/daemon/history/history-recorder.ts";
import type { StoredHistory } from "../../src/history/stored.ts";
import { problemOf } from "../../src/problems/problem.ts";
import type { JsonObject } from "../../src/text/json.ts";
import type { RecordingCluster } from "../daemon/history/recording-cluster.ts";
import { EAST, WEST } from "../resolve/builders.ts";

/** The history that a release has left when it stopped. */
export interface StoppedHistory {
  /** The time of the virtual clock. */
  readonly atMs: number;
  readonly lease: JsonObject;
  /** The result of {@link messagesOf} for that release. */
  readonly messages: readonly string[];
}

/** The content of `history.json.gz`. */
export interface RecordedHistories {
  /** West has had no endpoints for a minute. */
  readonly failover: StoppedHistory;
  /** A minute after {@link beginLastingStates}. */
  readonly lasting: StoppedHistory;
  /** Failures, a drain and recoveries, which use all fields of an entry. */
  readonly varied: StoppedHistory;
  /** So many changes before the start of the virtual clock that the oldest ones were dropped. */
  readonly full: StoredHistory;
}

export async function messagesOf(recorder: HistoryRecorder): Promise<readonly string[]> {
  return (await recorder.report({})).entries.map(({ atMs, level, message }) => `${atMs} ${level} ${message}`);
}

/** Begins a drain, a pause and a problem. The drain ends an hour after the start of the virtual clock. */
export function beginLastingStates(east: RecordingCluster): void {
  east.cluster.setMember(WEST, { drain: { reason: "upgrade", expiresAt: "2026-01-01T01:00:00.000Z" } });
  east.cluster.setMember(EAST, { pause: { reason: "test" } });
  east.problems = [problemOf("DnsSelfCheckFailed", EAST, "no answer")];
}
