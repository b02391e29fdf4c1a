/** Opens the page of `ui` on real API servers, which forward its requests to the daemons' pods. */
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { click, inspectPage, openPage, startBrowser, untilText } from "../../clients/monitoring/browser.ts";
import { startUi } from "../../clients/monitoring/ui.ts";
import { readFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell, startShop } from "../install/user.ts";
import { openClusters } from "../support/test-cluster.ts";
import { Client } from "./client.ts";
import { restartCoreDns, untilRolledOut } from "./faults.ts";
import { untilWorkingPathShown } from "./path-page.ts";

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

test("the page shows a working path, explains a service, and forecasts the loss of its cluster", async () => {
  await client.untilWorking(scene.server);
  await untilWorkingPathShown(page, "shop/orders");
  await page.locator('#connections [title="west to east: connected, path working"]').waitFor();
  await page.getByRole("checkbox", { name: "east", exact: true }).check();
  await untilText(page, "#what-if", /1 service would have no endpoints.*shop\/orders/);
  await click(page, "Why? shop/orders");
  await untilText(page, "dialog pre", /east/);
  await click(page, "Close");
  await inspectPage(page, "real-working");
});
