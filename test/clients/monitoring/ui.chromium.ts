/** An open page of the real command, on the demo. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { dirname } from "node:path";
import { after, test } from "node:test";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { openPage, startBrowser, untilText } from "./browser.ts";
import { openShop } from "./shop.ts";
import { startUi } from "./ui.ts";

const [browser, shop] = await Promise.all([startBrowser(), openShop()]);
after(() => Promise.all([browser.close(), shop[Symbol.asyncDispose]()]));
const { kubeconfig } = shop.demo;

test("an open page blames no daemon while ui is down, and continues after its restart", async () => {
  await using first = new AsyncDisposableStack();
  const { url } = first.use(await startUi(kubeconfig, ["east", "west", "north"], []));
  assert.equal(url, "http://127.0.0.1:8320/");
  await using page = await openPage(browser, `${url}?context=north`);
  await untilText(page, "#banner", /Healthy.*Seen from north/);
  await first.disposeAsync();
  assert.match(await untilText(page, "#banner", "No answer from"), /^No answer from causeway ui/);
  await page.getByRole("checkbox", { name: "west" }).check();
  await untilText(page, "#what-if", "lost its connection");

  await using _again = await startUi(kubeconfig, ["north", "east", "west"], []);
  await untilText(page, "#banner", /Healthy.*Seen from north/);
  await untilText(page, "#what-if", /would have no endpoints.*shop\/db/);

  await using second = await startUi(kubeconfig, ["east"], []);
  assert.notEqual(second.url, url);
  await expectCommand("ui --context east --port 8320", 3, /the port is in use/);
});

test("a cluster that has lost its power is never called running", async () => {
  await using ui = await startUi(kubeconfig, ["east", "west", "north"]);
  await using page = await openPage(browser, `${ui.url}?context=west`);
  await untilText(page, "#banner", "Healthy");
  await page.evaluate(`
    window.banners = new Set();
    new MutationObserver(() => banners.add(document.querySelector("[role=status]").innerText))
      .observe(document.body, { subtree: true, childList: true, characterData: true });
  `);
  rmSync(`${dirname(kubeconfig)}/power/east`);
  await untilText(page, "#banner", "No daemon in east answers the other clusters or this page");
  const banners = String(await page.evaluate("[...banners].join()"));
  assert.match(banners, /No daemon in east answers/);
  assert.doesNotMatch(banners, /is running|network between/);
});
