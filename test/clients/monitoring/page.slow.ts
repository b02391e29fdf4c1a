import { after, before, describe, test } from "node:test";
import type { Page } from "playwright-core";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import type { UiServer } from "../../../src/http/ui/ui-server.ts";
import { eventually } from "../../support/eventually.ts";
import { click, inspectPage, openPage, startBrowser, untilText } from "./browser.ts";
import { openShop, type Shop } from "./shop.ts";
import { startUi } from "./ui.ts";

const browser = await startBrowser();
after(() => browser.close());

const urlOf = ({ ports }: RunningCluster) => `http://127.0.0.1:${ports.http}/`;

describe("the page over the demo", () => {
  const parts = new AsyncDisposableStack();
  let shop: Shop;
  let ui: UiServer;
  let page: Page;

  before(async () => {
    shop = parts.use(await openShop());
    ui = parts.use(await startUi(shop.demo.kubeconfig, ["east", "west", "north"]));
    page = parts.use(await openPage(browser, urlOf(shop.north)));
  });
  after(() => parts.disposeAsync());

  test("a healthy clusterset is one sentence, and each service shows where its traffic goes", async () => {
    await untilText(page, "[role=status]", "Healthy: 3 clusters, 3 services, none without endpoints");
    await untilText(page, "#services tr", /shop\/cart.*Normal.*east 50 %.*west 50 %/);
    await untilText(page, "#clusters tr", /west.*connected.*89d/);
    await inspectPage(page, "healthy");
  });

  test("the forecast and the explanation work by keyboard, and are restored from the URL", async () => {
    await page.goto(`${ui.url}?context=north`);
    await page.getByRole("checkbox", { name: "west" }).press("Space");
    await page.getByRole("button", { name: "Why? shop/cart" }).press("Enter");
    await page.reload();
    await untilText(page, "dialog", /chosen: west reports it as ready/);
    await inspectPage(page, "why");
    await page.locator("dialog").getByRole("button", { name: "Copy" }).press("Enter");
    const command = `kubectl causeway explain shop/cart --context north --kubeconfig ${shop.demo.kubeconfig}`;
    await eventually(
      "the command is copied",
      async () => (await page.evaluate("navigator.clipboard.readText()")) === command,
    );
    await page.keyboard.press("Escape");
    await page.waitForURL(/\?context=north(&range=\w+)?&without=west$/);
    await untilText(page, "#what-if", /1 service would have no endpoints.*shop\/db/);
    await inspectPage(page, "what-if");
  });

  test("a cut link appears in the connections without a reload", async () => {
    await click(page, "Clear");
    await click(page, "east");
    using _link = shop.cut("east-west");
    await untilText(page, "#banner", "west is connected only through other clusters");
    await untilText(page, "#connections tr", /^east.*relayed$/);
    await inspectPage(page, "link-cut");
  });

  test("without its daemon, the page says so and marks the last state as old", async () => {
    await page.goto(urlOf(shop.west));
    await untilText(page, "#services", "shop/cart");
    shop.west.daemon.kill("SIGKILL");
    await untilText(page, "#banner", /No answer from the daemon of west.*Everything below is from/);
    await untilText(page, ".stale #services", "shop/cart");
    await inspectPage(page, "no-daemon");
  });

  test("a stopped cluster is named first, with the services that depend on it", async () => {
    await page.goto(ui.url);
    await untilText(
      page,
      "#banner",
      /^No daemon answers in west\. Requests from \w+ to shop\/db may fail.*No daemon in west answers/,
    );
    await untilText(page, "#services tbody tr:first-child", /shop\/db.*Failing.*west has been unreachable/);
    await untilText(page, "#services tr", /shop\/cart.*Moved.*east 100 %.*west has been unreachable/);
    await untilText(page, "#connections tr", /^west.*no answer/);
    await inspectPage(page, "cluster-stopped");
  });

  test("a service without endpoints comes before everything else", async () => {
    await shop.kubectl.ok("--context east -n shop scale deployment orders --replicas=0");
    await click(page, "north");
    await untilText(page, "#banner", /Clients in north cannot reach shop\/orders.*orders has no endpoints/);
    await untilText(page, "#problems > :first-child", "kubectl causeway explain shop/orders --context north");
    await inspectPage(page, "no-endpoints");
  });
});
