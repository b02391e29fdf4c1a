import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { LAST_RELEASE } from "../../released/released.ts";
import { extractRelease, whyNoRelease } from "../../released/source.ts";
import { inspectPage, openPage, startBrowser, untilText } from "./browser.ts";
import { openShop } from "./shop.ts";
import { startUi } from "./ui.ts";

test("ui shows the services, the forecast and the history of daemons of the last release", {
  skip: whyNoRelease(),
}, async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-release-`);
  const program = extractRelease(folder.path, LAST_RELEASE);
  await using shop = await openShop({ programOf: (id) => (id === "east" ? undefined : program) });
  await using ui = await startUi(shop.demo.kubeconfig, ["east", "west", "north"]);
  await using browser = await startBrowser();
  const page = await openPage(browser, `${ui.url}?context=north&search=shop`);
  await untilText(page, "#services tr", /shop\/db.*Normal.*No standby/);
  await page.getByRole("checkbox", { name: "west" }).check();
  await untilText(page, ".forecast", /clients in 3 clusters: 1 service would have no endpoints.*shop\/db/);
  await untilText(page, "#history", /east.*north.*west/);
  await inspectPage(page, "last-release");
});
