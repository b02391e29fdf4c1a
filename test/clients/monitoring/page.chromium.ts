import assert from "node:assert/strict";
import { after, test } from "node:test";
import { buildOverview } from "../../../src/http/page/overview.ts";
import { serveUi } from "../../../src/http/ui/ui-server.ts";
import type { Upstream } from "../../../src/http/ui/views.ts";
import { encodeReason } from "../../../src/model/drain-reason.ts";
import { parseClusterId, parseServiceName } from "../../../src/model/names.ts";
import type { AttachmentReport } from "../../../src/resolve/report/attachment-report.ts";
import { facts, imported, member } from "../../http/facts.ts";
import { largeClusterset } from "../../http/page/large-clusterset.ts";
import { serveSources, upstreamAt } from "../../http/sources.ts";
import { CART, EAST, WEST } from "../../resolve/builders.ts";
import { eventually } from "../../support/eventually.ts";
import { click, inspectPage, openPage, startBrowser, untilText } from "./browser.ts";

const browser = await startBrowser();
after(() => browser.close());

test("the page shows a healthy cluster and a forecast, and marks them as old once the daemon is gone", async () => {
  await using running = new AsyncDisposableStack();
  const daemon = running.use(
    await serveSources({ status: () => facts({ imports: [{ imported: imported("shop/cart") }] }) }),
  );
  await using page = await openPage(browser, daemon.url);
  await untilText(page, "[role=status]", "Healthy: 2 clusters, 1 service, none without endpoints");
  await page.getByRole("checkbox", { name: "west" }).press("Space");
  await untilText(page, "#what-if", "would not change");
  await running.disposeAsync();
  await untilText(page, "#banner", /No answer from the daemon of east.*Everything below is from/);
  await untilText(page, ".stale #services", /shop\/cart.*west 100 %/);
});

test("the page lists 50 clusters and 10,000 services in parts, the worst first", async () => {
  const large = largeClusterset(10_000);
  await using daemon = await serveSources({ status: () => large });
  const overview = await buildOverview(large, { search: "", offset: 0, limit: 0 });
  const others = overview.peers.map(({ cluster, verdict }): Upstream => {
    const peers = overview.peers.map((peer) =>
      peer.cluster === cluster ? { ...peer, cluster: "east" } : peer,
    );
    const body = JSON.stringify({ ...overview, self: { cluster }, peers });
    return {
      context: cluster,
      flags: "",
      get: async () => (verdict === "connected" ? { status: 200, body } : assert.fail("connection refused")),
    };
  });
  await using ui = await serveUi([upstreamAt(daemon.url, "east"), ...others], 0, { failed: assert.ifError });
  await using page = await openPage(browser, `${ui.url}?context=east`);
  await untilText(
    page,
    "#banner",
    /^No daemon answers in site-07.*and 201 more may fail.*No daemon in site-07 answers/,
  );
  assert.equal(await page.locator("#problems article").count(), 1);
  await untilText(page, "#problems summary", "As a result: No endpoint is known to answer (204)");
  await untilText(page, "#clusters tbody tr:nth-child(2)", /site-07.*unreachable/);
  assert.equal(await page.locator("#services tbody tr", { hasText: "Failing" }).count(), 50);
  await untilText(page, "#connections tbody tr:nth-child(50)", "site-49");
  await untilText(page, 'nav .warning[data-note="no answer"]', "site-07");
  await untilText(page, 'nav [data-note="clients affected"]:not(.warning)', "east");
  const bar = await page.evaluate(
    'getComputedStyle(document.querySelector("#services .part")).backgroundImage',
  );
  assert.match(String(bar), /^repeating-linear-gradient/);
  await inspectPage(page, "large");
  await click(page, "Next");
  await untilText(page, "#services", "51 to 100 of 10,000");
  await page.getByRole("searchbox").fill("service-9999");
  await untilText(page, "#services tbody tr:only-child", "team-99/service-9999");
});

test("the pager keeps the focus on the last page, and an offset past the end opens that page", async () => {
  const large = largeClusterset(60);
  await using daemon = await serveSources({ status: () => large });
  await using page = await openPage(browser, daemon.url);
  await page.getByRole("button", { name: "Next" }).press("Enter");
  await untilText(page, "#services", "51 to 60 of 60");
  await untilText(page, 'button[aria-disabled="true"]:focus', "Next");
  await page.goto(`${daemon.url}?offset=500`);
  await untilText(page, "#services", "51 to 60 of 60");
});

test("the page shows markup from other clusters as text, wraps long names, and ignores invalid choices", async () => {
  const markup = '<img src=x onerror="alert(1)"><b>bold</b>';
  const long = "n".repeat(63);
  const status = facts({
    members: [member(long, { verdict: "unreachable", cause: markup })],
    restrictions: new Map([
      [long, { kind: "draining", reason: encodeReason(`${markup} Köln\u202e`), by: "itself" }],
    ]),
    imports: [{ imported: imported(`${long}/${long}`), refusal: markup }],
  });
  await using daemon = await serveSources({ status: () => status, whyNotImported: () => markup });
  await using page = await openPage(browser, `${daemon.url}?why=a/b;id&offset=-1`);
  for (const selector of ["#problems", "#clusters", "#services"]) await untilText(page, selector, markup);
  assert.equal(await page.locator("dialog").count(), 0);
  await untilText(page, "#clusters", "Köln\\u202e");
  await inspectPage(page, "markup");
  await click(page, `Why? ${long}/${long}`);
  await untilText(page, "dialog", markup);
  assert.equal(await page.locator("main img, main b").count(), 0);
});

test("the page shows a broken path as critical only while it receives traffic", async () => {
  const brokenTo = (cluster: string, servicesInUse: number) =>
    member(cluster, { path: { state: "broken", message: "No longer reached", servicesInUse, tried: [] } });
  const status = facts({ members: [brokenTo("north", 1), brokenTo("west", 0)] });
  await using daemon = await serveSources({ status: () => status });
  await using page = await openPage(browser, daemon.url);
  const pathOf = (cluster: string) => `#clusters tr:has-text("${cluster}") [title="No longer reached"]`;
  await untilText(page, "#problems code", "kubectl causeway check --context east");
  await untilText(page, `${pathOf("north")} > .critical`, "broken");
  await untilText(page, `${pathOf("west")} > .warning`, "broken, not in use");
});

test("the page lists attached Services, and its forecast includes them", async () => {
  const alias = parseServiceName("shop/cart-west");
  const cart: AttachmentReport = {
    service: CART,
    import: CART,
    attached: true,
    keepsOwnPods: true,
    rule: "",
    shares: [{ cluster: EAST, percent: 100 }],
    reserve: [WEST],
    problems: [],
  };
  const shares = [{ cluster: WEST, percent: 100 }];
  const attached = [cart, { ...cart, service: alias, keepsOwnPods: false, shares, reserve: [] }];
  await using daemon = await serveSources({
    status: () => facts({ imports: [{ imported: imported(CART) }], attached }),
    whatIf: async () => ({
      services: 1,
      nothing: [],
      lastResort: [],
      moved: [],
      attached: [{ service: alias, import: CART, kind: "nothing", before: WEST, losesOwnPods: false }],
    }),
  });
  await using page = await openPage(browser, `${daemon.url}?without=west`);
  await untilText(page, "#services tr", /shop\/cart.*attached to cart.*Normal.*east 100 %.*west in reserve/);
  await untilText(page, "#what-if", /1 would have no endpoints.*NO ENDPOINTS Service shop\/cart-west/);
  await untilText(page, "#what-if", /of 1 service and 1 attached Service: .* 1 would not change/);
  await inspectPage(page, "attached");
});

test("the page sends no request while its tab is hidden", async () => {
  await using daemon = await serveSources();
  await using page = await openPage(browser, "about:blank");
  await page.clock.install();
  // A headless browser has no hidden tabs.
  await page.addInitScript('Object.defineProperty(document, "hidden", { value: true, writable: true })');
  await page.goto(daemon.url);
  await page.clock.runFor(60_000);
  assert.equal((await page.requests()).filter((request) => request.resourceType() === "fetch").length, 0);
  await page.evaluate('document.hidden = false; document.dispatchEvent(new Event("visibilitychange"))');
  await untilText(page, "#services", "No cluster exports a service yet");
});

test("the connections of three clusters fit on a phone during an outage", async () => {
  await using parts = new AsyncDisposableStack();
  const upstreams: Upstream[] = [];
  const clusters = ["east", "north", "west"].map(parseClusterId);
  for (const cluster of clusters) {
    const members = clusters
      .filter((id) => id !== cluster)
      .map((id) => member(id, { verdict: "unreachable" }));
    const status = facts({ self: { ...facts().self, cluster }, members });
    upstreams.push(upstreamAt(parts.use(await serveSources({ status: () => status })).url, cluster));
  }
  await using ui = await serveUi(upstreams, 0, { failed: assert.ifError });
  await using page = await openPage(browser, "about:blank");
  await page.setViewportSize({ width: 390, height: 800 });
  await page.goto(ui.url);
  await untilText(page, "#clusters", "unreachable");
  await untilText(page, "#connections", /(unreachable.*){6}/);
  assert.equal(
    await page.locator("#connections > .scroll").evaluate((each) => each.scrollWidth - each.clientWidth),
    0,
  );
});

test("the page marks its data as old after a few refreshes without an answer, and as current after the next one", async () => {
  const imports = [{ imported: imported("shop/cart") }];
  await using daemon = await serveSources({ status: () => facts({ imports }) });
  await using page = await openPage(browser, "about:blank");
  await page.clock.install();
  await page.goto(daemon.url);
  await untilText(page, "#banner.ok", "Healthy");
  await page.evaluate('Object.defineProperty(document, "hidden", { value: true, writable: true })');
  await eventually("the data is old", async () => {
    await page.clock.runFor(10_000);
    return (await page.locator(".stale #services").count()) === 1;
  });
  await untilText(
    page,
    "#banner.unknown",
    /No recent answer from the daemon of east.*Everything below is from/,
  );
  await inspectPage(page, "old");
  await page.evaluate('document.hidden = false; document.dispatchEvent(new Event("visibilitychange"))');
  await untilText(page, "#banner.ok", "Healthy");
});
