/** Checks what `status`, the page and the alerts of the client's cluster show during a case. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { startAlertmanager } from "../../../clients/monitoring/alertmanager.ts";
import { MANUAL_ROUTING, speedUp } from "../../../clients/monitoring/routings.ts";
import { eventually } from "../../../support/eventually.ts";
import { AFTERMATH_MS, assertNeverCritical, Reports } from "../../truth/reports.ts";
import { until } from "./pods.ts";
import { NO_STANDBY } from "./services.ts";
import type { Stage } from "./stage.ts";

/**
 * Applies a failure after which the service without a standby fails. `status`, the page and an alert must report it as critical,
 * with one cause, until the repair.
 * @param cause matches `CODE OBJECT: MESSAGE` of a critical problem
 * @returns the reports, which stay open until the case has ended
 */
export async function expectCritical(
  stage: Stage,
  cause: RegExp,
  fail: (reports: Reports) => Promise<unknown>,
): Promise<Reports> {
  const { server, client, shop, notes, afterRepair } = stage;
  const reports = afterRepair.use(await Reports.open(client, [server.id, client.id]));
  await reports.untilRecovered();
  await shop.untilHealthy(); // The start of Chromium can stall the client.
  const { problems: earlier } = await reports.status();
  const sinceMs = Date.now();
  await fail(reports);
  await until("the client to fail", () => shop.traffic.stats(NO_STANDBY.name, sinceMs).lost > 0);
  const problem = await reports.untilProblem(2, cause);
  const [alert] = await Promise.all([reports.untilAlert(problem), reports.untilPageShows(problem)]);
  notes.push(await reports.untilOneCause(earlier), `${alert}, ${problem.code}: ${problem.message}`);
  afterRepair.defer(() => reports.untilRecovered());
  return reports;
}

/**
 * The manual's routes must send the alerts of a dead cluster in one page, which names it. The demo of notifications.slow.ts has no
 * path check, so a dead cluster raises fewer alerts there.
 */
export async function expectOnePage({ server }: Stage, reports: Reports): Promise<void> {
  await using alertmanager = await startAlertmanager(speedUp(MANUAL_ROUTING, 30));
  await alertmanager.fire(
    await reports.untilAlerts("CausewayPeerSilent", "CausewayPathBroken", "CausewayProblem"),
  );
  // The group of a lost cluster has the longest wait, so no other page arrives later.
  await eventually("a page names the cluster", () =>
    alertmanager
      .sentTo("platform-pager")
      .some(({ alerts }) => alerts.some(({ labels }) => labels.peer === server.id)),
  );
  const pages = alertmanager
    .sentTo("platform-pager")
    .map(({ alerts }) => alerts.map(({ labels }) => labels.alertname));
  assert.equal(pages.length, 1, JSON.stringify(pages));
}

/** Applies a harmless change. `status` must never exit with 2 during it, or soon after it. */
export async function expectNeverCritical(stage: Stage, change: () => Promise<unknown>): Promise<void> {
  stage.notes.push(await assertNeverCritical(stage.client, () => change().then(() => sleep(AFTERMATH_MS))));
}
