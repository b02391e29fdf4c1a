/** Opens the page of `ui` on real API servers, which forward its requests to the daemons' pods. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { click, inspectPage, openPage, startBrowser, untilText } from "../../clients/monitoring/browser.ts";
import { startUi } from "../../clients/monitoring/ui.ts";
import { readFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell, startShop } from "../install/user.ts";
import { openClusters } from "../support/test-cluster.ts";
import { Client } from "./client.ts";
import { dropAllExceptGossip, restartCoreDns, untilRolledOut } from "./faults.ts";

const PATH_TO_EAST = '#clusters tr:has(th:has-text("east")) [data-label="Path"]';

const { clusters } = openClusters();
const scene = { server: clusters[0]!, client: clusters[1]! };
const parts = new AsyncDisposableStack();
let client: Client;
let page: Page;

before(async () => {
  const shell = new Shell();
  shell.useInThisProcess();
  await startShop(shell, scene.server, scene.client);
  await Promise.all(clusters.map((cluster) => shell.run(`causeway install --image ${IMAGE}`, cluster)));
  await Promise.all([restartCoreDns(scene.client), untilRolledOut(scene.server, "shop", "orders")]);
  await scene.server.export("shop", "orders");
  await shell.run("causeway join --contexts east,west --timeout 4m");
  client = parts.use(new Client(scene.client));
  const ui = parts.use(await startUi(readFacts().kubeconfig, ["east", "west"]));
  page = await openPage(parts.use(await startBrowser()), `${ui.url}?context=west`);
});
after(() => parts.disposeAsync());

async function untilPathWorks(): Promise<void> {
  await client.untilWorking(scene.server);
  await untilText(page, `${PATH_TO_EAST} > .ok`, "working");
  await untilText(page, "#services tr", /shop\/orders.*Normal.*east 100 %/);
  await page.locator("#banner:not(.critical, .unknown)").waitFor();
}

test("the page shows a working path, explains a service, and forecasts the loss of its cluster", async () => {
  await untilPathWorks();
  await page.locator('#connections [title="west to east: connected, path working"]').waitFor();
  await page.getByRole("checkbox", { name: "east", exact: true }).check();
  await untilText(page, "#what-if", /1 service would have no endpoints.*shop\/orders/);
  await click(page, "Why? shop/orders");
  await untilText(page, "dialog pre", /east/);
  await click(page, "Close");
  await inspectPage(page, "real-working");
});

test("the page shows a broken path while the client fails, with its runbook, and then the repair", async () => {
  await untilPathWorks();
  {
    await using undo = new AsyncDisposableStack();
    const startMs = performance.now();
    await dropAllExceptGossip({ ...scene, undo });
    await client.untilFailure(startMs);
    await untilText(page, `${PATH_TO_EAST} > .critical`, "broken");
    await untilText(page, "#connections", "path broken");
    await untilText(page, '#services tr:has-text("shop/orders") .badge.critical', /./);
    await untilText(page, 'nav [data-note="clients affected"]', "west");
    // The daemons still reach each other.
    assert.doesNotMatch(await untilText(page, "#banner.critical", "shop/orders"), /cut off|No daemon/);
    const link = page.locator("#problems article", { hasText: "critical · PathBroken" }).getByText("Runbook");
    const [runbook] = await Promise.all([page.waitForEvent("popup"), link.first().click()]);
    await untilText(runbook, "h1", "CausewayPathBroken");
    await runbook.close();
    await inspectPage(page, "real-broken");
  }
  await untilPathWorks();
  await untilText(page, ".headlines li", /ended/);
});
