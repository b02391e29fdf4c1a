/** What the page of west shows about the path to east, and about a service that only east exports. */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { inspectPage, untilText } from "../../clients/monitoring/browser.ts";

const PATH_TO_EAST = '#clusters tr:has(th:has-text("east")) [data-label="Path"]';
const ONGOING_FAILURE = ".headlines li.critical";

export async function untilWorkingPathShown(page: Page, service: string): Promise<void> {
  await untilText(page, `${PATH_TO_EAST} > .ok`, "working");
  await untilText(page, "#services tr", new RegExp(`${service}.*Normal.*east 100 %`));
  await page.locator("#banner:not(.critical, .unknown)").waitFor();
}

export async function untilBrokenPathShown(page: Page, service: string): Promise<void> {
  await untilText(page, `${PATH_TO_EAST} > .critical`, "broken");
  await untilText(page, "#connections", "path broken");
  await untilText(page, `#services tr:has-text("${service}") .badge.critical`, /./);
  await untilText(page, 'nav [data-note="clients affected"]', "west");
  // The daemons still reach each other.
  assert.doesNotMatch(await untilText(page, "#banner.critical", service), /cut off|No daemon/);
  await untilText(page, ONGOING_FAILURE, "ongoing");
  const link = page.locator("#problems article", { hasText: "critical · PathBroken" }).getByText("Runbook");
  const [runbook] = await Promise.all([page.waitForEvent("popup"), link.first().click()]);
  await untilText(runbook, "h1", "CausewayPathBroken");
  await runbook.close();
  await inspectPage(page, "real-broken");
}

export async function untilRepairShown(page: Page, service: string): Promise<void> {
  await untilWorkingPathShown(page, service);
  // Earlier failures have headlines too.
  await page.locator(ONGOING_FAILURE).first().waitFor({ state: "detached" });
  await untilText(page, ".headlines li", /ended/);
}
