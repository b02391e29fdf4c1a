/** What the page says about an incident. The daemon runs on a virtual clock, and records its own history. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Change } from "../../../src/history/entry.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { TERM_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { RecordingCluster } from "../../daemon/history/recording-cluster.ts";
import { change, documentOf } from "../../history/builders.ts";
import { facts, member } from "../../http/facts.ts";
import { serveSources } from "../../http/sources.ts";
import { CART, makeEndpoint, WEST } from "../../resolve/builders.ts";
import { inspectPage, openPage, startBrowser, untilText } from "./browser.ts";

const MINUTE_MS = 60_000;
const EXPORTS = "serviceexports.multicluster.x-k8s.io";
const browser = await startBrowser();
after(() => browser.close());

function serve(east: RecordingCluster): ReturnType<typeof serveSources> {
  const { daemon, recorder } = east.leader;
  const status = () => {
    const isFailedOver = recorder
      .listFailedOver()
      .some(({ service, attached }) => service === CART && !attached);
    const imports = [{ imported: daemon.table.get(CART)!, ...(isFailedOver && { isFailedOver }) }];
    return facts({ members: [member("west")], imports });
  };
  return serveSources({ status, history: (query) => recorder.report(query) });
}

function serveChanges(changes: readonly Change[], nowMs: number): ReturnType<typeof serveSources> {
  return serveSources({ history: async () => documentOf(changes, nowMs) });
}

const LOSSES: Readonly<Record<string, (east: RecordingCluster) => void>> = {
  "its only exporter": ({ api }) => api.remove(EXPORTS, CART),
  "its primary": (east) => {
    const annotations = { [TERM_ANNOTATION]: "0" };
    east.api.edit(EXPORTS, CART, (object) => Object.assign(object.metadata!, { annotations }));
    east.setWest({ record: { claim: { term: 1 }, followed: { term: 1, cluster: WEST } } });
  },
};

for (const [what, prepare] of Object.entries(LOSSES))
  test(`the history does not call a service failed over that has lost ${what}`, async () => {
    await using east = new RecordingCluster();
    await east.start();
    prepare(east);
    await east.pass(60);
    east.setWest({ verdict: "unreachable" });
    await east.pass(60);
    await using daemon = await serve(east);
    await using page = await openPage(browser, daemon.url);
    await untilText(page, ".headlines li.critical", "shop/cart: no working endpoint");
    assert.equal(await page.locator(".headlines li", { hasText: "shop/cart" }).count(), 1);
    assert.equal(await page.getByRole("img", { name: "failed over" }).count(), 0);
    await inspectPage(page, "no-failover");
  });

test("the banner of a failover without a problem names its cause and a step", async () => {
  await using east = new RecordingCluster();
  await east.start();
  east.setWest({ pods: [makeEndpoint("10.2.0.1")] });
  await east.pass(20);
  east.setWest({ pods: [] });
  await east.pass(60);
  await using daemon = await serve(east);
  await using page = await openPage(browser, daemon.url);
  const banner = await untilText(page, "#banner.warning", "A failover of shop/cart is ongoing");
  assert.match(banner, /shop\/cart: west has no endpoints\./);
  assert.match(banner, /kubectl causeway explain shop\/cart --context east/);
  await inspectPage(page, "failover-banner");
});

test("the address of an incident still opens it after it has merged with an earlier one", async () => {
  await using east = new RecordingCluster();
  const [orders, pods] = [parseServiceName("shop/orders"), [makeEndpoint("10.1.0.2")]];
  east.cluster.serve(orders, false);
  east.cluster.setPods(orders, pods);
  await east.start();
  east.setWest({ verdict: "unreachable" });
  await east.pass(400);
  east.cluster.setPods(orders, []);
  await east.pass(20);
  east.cluster.setPods(orders, pods);
  await east.pass(20);
  await using daemon = await serve(east);
  await using page = await openPage(browser, daemon.url);
  await page.waitForURL(/range=\d/);
  const incidents = page.getByRole("button", { name: "Incident at" });
  assert.equal(await incidents.count(), 2);
  east.setWest({ verdict: "connected" });
  await east.pass(60);
  await page.goto(`${page.url()}&search=orders`);
  await untilText(page, ".headlines", "shop/orders: no working endpoint");
  assert.deepEqual([await incidents.count(), await page.getByRole("alert").count()], [1, 0]);
});

test("an ongoing failure comes before those that have ended", async () => {
  const nowMs = Date.now();
  const outages = [9, 8, 7, 6, 5, 4, 3].flatMap((minutes) => {
    const [service, atMs] = [`shop/s${minutes}`, nowMs - minutes * MINUTE_MS];
    return [change(service, atMs, "critical"), change(service, atMs + minutes * 1_000, "ok")];
  });
  const changes = [...outages, change("shop/lasting", nowMs - MINUTE_MS)];
  const { entries, ...rest } = documentOf(changes, nowMs);
  const lasting = entries.with(entries.length - 1, { ...entries.at(-1)!, lasting: true });
  await using daemon = await serveSources({ history: async () => ({ ...rest, entries: lasting }) });
  await using page = await openPage(browser, daemon.url);
  assert.match(await untilText(page, ".headlines li", "shop/"), /^shop\/lasting.*ongoing/s);
  assert.equal(await page.locator('[data-lane="shop/lasting"]').count(), 1);
  await untilText(page, "#history footer", "2 more bars are not shown");
  await inspectPage(page, "ongoing-first");
});

test("a drain soon after an outage is shown with that incident, and one hidden bar is no plural", async () => {
  const nowMs = Date.now();
  const at = (minutesAgo: number): number => nowMs - minutesAgo * MINUTE_MS;
  const services = [1, 2, 3, 4, 5, 6, 7].map((number) => parseServiceName(`shop/s${number}`));
  const drain = { kind: "drain", object: "west" } as const;
  await using daemon = await serveChanges(
    [
      ...services.map((service) => change(service, at(60), "critical")),
      ...services.map((service, number) => change(service, at(59) + number * 6_000, "ok")),
      { ...drain, atMs: at(56), level: "info", message: "west is drained" },
      { ...drain, atMs: at(10), level: "ok", message: "west is no longer drained" },
    ],
    nowMs,
  );
  await using page = await openPage(browser, daemon.url);
  await untilText(page, '#history [aria-pressed="true"]', "Incident at");
  await page.locator('[data-lane="west"]').getByRole("img", { name: "drained" }).waitFor();
  assert.doesNotMatch(await untilText(page, "#history table", "west is drained"), /no longer drained/);
  await untilText(page, "#history footer", "1 more bar is not shown");
});
