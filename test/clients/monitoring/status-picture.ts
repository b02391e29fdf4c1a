import { fileURLToPath } from "node:url";
import { openPage, startBrowser, untilText } from "./browser.ts";
import { openShop } from "./shop.ts";

/** Renews the manual's picture of the status page: `npm run generate:picture`. */

const PICTURE = fileURLToPath(new URL("../../../deploy/manual/pictures/status-page.png", import.meta.url));

await using shop = await openShop();
await using browser = await startBrowser();
const page = await openPage(browser, `http://127.0.0.1:${shop.north.ports.http}/`);
await untilText(page, "[role=status]", "Healthy: 3 clusters, 3 services");
await untilText(page, "#services tr", /shop\/cart.*east 50 %.*west 50 %/);
await page.screenshot({ path: PICTURE, fullPage: true });
