import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { after, test } from "node:test";
import { openDemoClusters } from "../../daemon/demo-clusters.ts";
import { inspectPage, openPage, startBrowser, untilText } from "../monitoring/browser.ts";

const browser = await startBrowser();
after(() => browser.close());
const running = new AsyncDisposableStack();
after(() => running.disposeAsync());
// A daemon that starts slowly must not count as a failed cluster.
const clusters = running.use(await openDemoClusters([], { gossip: { unknownSeconds: 120 }, replica: {} }));

const openClient = (id: string) => openPage(browser, `http://127.0.0.1:${clusters.of(id).ports.client}/`);

test("the demo's page links to its cluster's status page, and suggests cutting the power of another cluster", async () => {
  await using page = await openClient("east");
  await untilText(page, "#power code", /^rm \S*power\/west$/);
  await page.goto((await page.getByRole("link").getAttribute("href"))!);
  await untilText(page, "#services", "shop/cart");
});

test("the demo's page shows the failure, the failover and the return that its commands cause", async () => {
  await using page = await openClient("north");
  await untilText(page, "[role=status]", "Requests reach east and west");
  assert.deepEqual(await page.locator(".lane strong").allInnerTexts(), ["east", "west", "failed"]);
  const [cut, restore] = await page.locator("#power code").allInnerTexts();
  execSync(cut!);
  await untilText(
    page,
    "#requests footer",
    /^The last failure was .* ago, with the error "it went to \S+ in east, which has no power/,
  );
  await untilText(page, "#east .outage", "no power");
  await untilText(page, "[role=status]", /Requests reach west$/);
  const [east = 0, west = 0, failed = 0] = await page
    .locator(".lane i:last-child")
    .evaluateAll((marks) => marks.map((mark): number => mark.getBoundingClientRect().x));
  assert.ok(
    east < failed && failed < west,
    `the last marks are in the order of time: ${east}, ${failed}, ${west}`,
  );
  execSync(restore!);
  await untilText(page, "[role=status]", "Requests reach east and west");
  assert.equal(await page.locator(".outage").count(), 1);
  await inspectPage(page, "demo");
});

test("the demo's page forgets requests after a minute, and does not count a stopped demo as their failure", async () => {
  await using page = await openClient("north");
  await untilText(page, "[role=status]", "Requests reach east and west");
  await running.disposeAsync();
  await untilText(page, "[role=status]", "The demo does not answer");
  await page.clock.setSystemTime(Date.now() + 60_000);
  for (const lane of ["east", "west", "failed"]) await untilText(page, `#${lane} span`, /^0$/);
  await inspectPage(page, "demo-stopped");
});
