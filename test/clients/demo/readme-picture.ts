/** Renews the README's picture of the demo's page, from a real minute with a power cut: `npm run generate:picture`. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { PROJECT } from "../../../deploy/release/project.ts";
import { untilReady } from "../../../src/demo/ready.ts";
import { startDemoOnFreePorts } from "../../support/start-demo.ts";
import { openPage, startBrowser, untilText } from "../monitoring/browser.ts";

const FIRST_PORT_BASE = 16_300;
/** Two requests fail per second. A busy machine fails over later than the README says, so its picture would mislead. */
const MAX_FAILURES = 12;

using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-picture-`);
process.chdir(folder.path); // The page then shows the same paths as in a clone.
await using demo = await startDemoOnFreePorts(FIRST_PORT_BASE, {
  folder: `${folder.path}/.causeway`,
  hasLinks: true,
});
await untilReady(demo, new AbortController().signal);
await using browser = await startBrowser();
const page = await openPage(browser, `http://127.0.0.1:${demo.clusters.at(-1)!.ports.client}/`);
await page.setViewportSize({ width: 960, height: 400 });
await untilText(page, "[role=status]", "east and west");
await sleep(16_000);
rmSync(".causeway/power/east");
await sleep(20_000);
writeFileSync(".causeway/power/east", "");
await sleep(24_000);
const failures = await page.locator("#failed i").count();
assert.ok(failures <= MAX_FAILURES, `${failures} requests failed: repeat this on an idle machine`);
await page.screenshot({ path: `${PROJECT}deploy/manual/pictures/demo.png`, fullPage: true });
