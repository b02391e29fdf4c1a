/** The table, the forecast and the texts of the page. The daemons serve prepared facts. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Page } from "playwright-core";
import { listDocuments } from "../../../src/http/manual/documents.ts";
import { byText, parseClusterId, parseServiceName } from "../../../src/model/names.ts";
import type { AttachmentReport } from "../../../src/resolve/report/attachment-report.ts";
import { facts, imported, member, NOW_MS } from "../../http/facts.ts";
import { serveSources } from "../../http/sources.ts";
import { CART, EAST, makeEndpoint, makeState, resolve, WEST } from "../../resolve/builders.ts";
import { eventually } from "../../support/eventually.ts";
import { click, inspectPage, openPage, startBrowser, untilText } from "./browser.ts";

const PHONE = { width: 320, height: 568 };
const NO_CHANGE = { services: 2, nothing: [], lastResort: [], moved: [] };
const browser = await startBrowser();
after(() => browser.close());

/**
 * Moves the page's paused clock by at most 10 s, so the regular renewal after half a minute cannot come.
 * The clock stands still during each request, because the page sets its next timer only after the response.
 */
async function runClockUntilForecast(page: Page, text: string): Promise<void> {
  const stepMs = 250;
  for (let passedMs = 0; passedMs < 10_000; passedMs += stepMs) {
    await page.clock.runFor(stepMs);
    const fetches = (await page.requests()).filter((request) => request.resourceType() === "fetch");
    await Promise.all(fetches.map((request) => request.response()));
    if ((await page.locator(".forecast", { hasText: text }).count()) > 0) return;
  }
  assert.fail(`The forecast lacks "${text}". The page shows:\n${await page.innerText("body")}`);
}

test("Next shows the first row of the next page, on a desktop and on a phone", async () => {
  const imports = Array.from({ length: 130 }, (_, at) => ({ imported: imported(`shop/s${100 + at}`) }));
  await using daemon = await serveSources({ status: () => facts({ imports }) });
  await using page = await openPage(browser, daemon.url);
  for (const first of ["shop/s150", "shop/s200"]) {
    await page.locator("#services tbody tr").nth(49).scrollIntoViewIfNeeded();
    await click(page, "Next");
    await untilText(page, "#services tbody tr:first-child", first);
    const { y } = (await page.locator("#services tbody tr").first().boundingBox())!;
    assert.ok(y >= 0 && y < page.viewportSize()!.height, `${first} is at ${y} px`);
    assert.equal(await page.locator("#services > .scroll").evaluate((each) => each.scrollTop), 0);
    await page.setViewportSize(PHONE);
  }
});

test("the search finds shares, the name of a filter, and a service by its DNS name", async () => {
  const [inEast, inWest] = [makeEndpoint("10.1.0.1"), makeEndpoint("10.2.0.1")];
  const cart = resolve([makeState(EAST, {}, [inEast]), makeState(WEST, {}, [inWest])]);
  const db = { ...resolve([makeState(WEST, {}, [inWest])]), service: parseServiceName("shop/cart-db") };
  const basket: AttachmentReport = {
    service: parseServiceName("shop/basket"),
    import: CART,
    attached: true,
    keepsOwnPods: false,
    shares: [{ cluster: parseClusterId("north"), percent: 100 }],
    rule: "",
    reserve: [],
    problems: [],
    notes: [],
  };
  const imports = [{ imported: cart }, { imported: db }];
  await using daemon = await serveSources({
    status: () => facts({ members: [member("west")], imports, attached: [basket] }),
  });
  await using page = await openPage(browser, daemon.url);
  for (const [search, expected] of [
    ["north", ["shop/basket"]],
    ["100 %", ["shop/basket", "shop/cart-db"]],
    ["50%", ["shop/cart"]],
    ["no-standby", ["shop/cart-db"]],
    ["cart.shop.svc.clusterset.local", ["shop/cart"]],
    ["cart-db.shop", ["shop/cart-db"]],
  ] as const) {
    await page.getByRole("searchbox").fill(search);
    await eventually(`the table shows the results for ${search}`, async () => {
      const names = page.locator("#services tbody th");
      const shown = await names.evaluateAll((all) => all.map(({ firstChild }) => firstChild.data));
      assert.deepEqual(shown.sort(byText), expected);
    });
  }
});

test("a forecast is renewed within seconds when a cluster adds an export", async () => {
  let services = 2;
  await using daemon = await serveSources({
    status: () => facts({ members: [member("west", { services })] }),
    whatIf: async () => ({ ...NO_CHANGE, services }),
  });
  await using page = await openPage(browser, "about:blank");
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(NOW_MS);
  await page.goto(`${daemon.url}?without=east`);
  await runClockUntilForecast(page, "of 2 ");
  services = 3;
  await runClockUntilForecast(page, "of 3 ");
});

test("a shortened forecast names the command that lists the rest", async () => {
  await using daemon = await serveSources();
  await using page = await openPage(browser, "about:blank");
  const body = "✓ Without east\n  … and 7 more (-o wide lists all)";
  await page.route("**/whatif?*", (route) => route.fulfill({ body }));
  await page.goto(`${daemon.url}?without=east`);
  await untilText(page, ".forecast", /and 7 more, which the command whatif -o wide lists/);
});

test("an expired certificate is named once in the banner, and once among the problems", async () => {
  const self = {
    ...facts().self,
    certificateNotAfterMs: NOW_MS - 60_000,
    certificateProblems: ['Certificate "tls.crt", or an issuer in the file, has expired (a minute ago)'],
  };
  await using daemon = await serveSources({ status: () => facts({ self }) });
  await using page = await openPage(browser, daemon.url);
  const banner = await untilText(page, "#banner.critical", "certificate");
  assert.equal(banner.match(/needs renewal/g)?.length, 1);
  assert.equal(await page.locator("#problems article", { hasText: "certificate" }).count(), 1);
  await inspectPage(page, "expired-certificate");
});

test("the longest title of a runbook does not break on a phone", async () => {
  const runbooks = (await listDocuments()).filter((path) => path.startsWith("deploy/runbooks/"));
  const longest = runbooks.toSorted((a, b) => b.split("/").at(-1)!.length - a.split("/").at(-1)!.length)[0];
  await using daemon = await serveSources();
  await using page = await openPage(browser, `${daemon.url}docs/${longest}`);
  await page.setViewportSize(PHONE);
  const title = page.locator("h1");
  const fontPx = await title.evaluate((each) => each.computedStyleMap().get("font-size").value);
  assert.ok((await title.boundingBox())!.height < 2 * fontPx);
  await inspectPage(page, "runbook-title");
});
