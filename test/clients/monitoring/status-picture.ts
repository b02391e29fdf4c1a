/**
 * Renews the manual's picture of the status page from a staged night: `npm run generate:picture`. It also saves the output of
 * `history` and the log of the night in `.causeway/night/`, so that you can compare them.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { PROJECT } from "../../../deploy/release/project.ts";
import { causewayInColumns } from "../../support/run-command.ts";
import { openPage, startBrowser, untilText } from "./browser.ts";
import { stageNight } from "./night.ts";
import { openShop } from "./shop.ts";
import { startUi } from "./ui.ts";

const FOLDER = `${PROJECT}.causeway/night`;
const CLUSTERS = ["east", "west", "north"];

await using shop = await openShop();
mkdirSync(FOLDER, { recursive: true });
writeFileSync(`${FOLDER}/log.txt`, `${(await stageNight(shop)).join("\n")}\n`);
const history = await causewayInColumns(Infinity, "history", "--contexts", CLUSTERS.join());
writeFileSync(`${FOLDER}/history.txt`, history.stdout);

await using ui = await startUi(shop.demo.kubeconfig, CLUSTERS);
await using browser = await startBrowser();
const page = await openPage(browser, `${ui.url}?context=north`);
await untilText(page, "#services tr", /shop\/cart.*east 50 %.*west 50 %/);
await untilText(page, ".headlines li", "shop/orders");
await untilText(page, "#history footer", /^(?!No history from)/);
await page.screenshot({ path: `${PROJECT}deploy/manual/pictures/status-page.png`, fullPage: true });
