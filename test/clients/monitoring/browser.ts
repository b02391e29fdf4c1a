// biome-ignore-all lint/performance/useDomNodeTextContent: The tests read the text as it is rendered.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium, type Page } from "playwright-core";
import { HANGS_AFTER_MS } from "../../support/until.ts";

const DESKTOP = { width: 1_280, height: 800 };
const PHONE = { width: 390, height: 800 };

/** Starts the Chromium that `CHROMIUM` names, or else the one on PATH. It can connect only to 127.0.0.1. */
export function startBrowser(): Promise<Browser> {
  const { CHROMIUM, PATH = "" } = process.env;
  const executablePath =
    CHROMIUM ??
    PATH.split(delimiter)
      .map((folder) => join(folder, "chromium"))
      .find(existsSync);
  assert.ok(executablePath, "Chromium is missing: install Debian's package chromium, or set CHROMIUM");
  const args = [
    "--disable-gpu",
    "--disable-quic",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  ];
  return chromium.launch({ executablePath, args });
}

export async function openPage(browser: Browser, url: string): Promise<Page> {
  const page = await browser.newPage({
    viewport: DESKTOP,
    permissions: ["clipboard-read", "clipboard-write"],
  });
  page.setDefaultTimeout(HANGS_AFTER_MS);
  await page.goto(url);
  return page;
}

export function click(page: Page, button: string): Promise<void> {
  return page.getByRole("button", { name: button, exact: true }).click();
}

/**
 * Waits until an element has a text, for example `#banner`, `#problems`, `#clusters` or `#services`.
 * @returns the whole text of the element
 */
export async function untilText(page: Page, selector: string, text: RegExp | string): Promise<string> {
  try {
    return await page.locator(selector, { hasText: text }).first().innerText();
  } catch (cause) {
    throw new Error(`${selector} lacks ${text}. The page shows:\n${await page.innerText("body")}`, { cause });
  }
}

/** Asserts that the page had no error and fits on a desktop and a phone. Saves pictures if `SCREENSHOTS` names a folder. */
export async function inspectPage(page: Page, name: string): Promise<void> {
  assert.deepEqual(await page.pageErrors(), []);
  const messages = (await page.consoleMessages()).map((message) => message.text());
  assert.deepEqual(
    messages.filter((text) => /Content.Security.Policy|Trusted/.test(text)),
    [],
  );
  assert.doesNotMatch(await page.innerText("body"), /NaN|undefined|\[object/);
  const { SCREENSHOTS } = process.env;
  for (const size of [PHONE, DESKTOP]) {
    await page.setViewportSize(size);
    for (const colorScheme of SCREENSHOTS ? (["dark", "light"] as const) : []) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({
        path: `${SCREENSHOTS}/${name}-${size.width}-${colorScheme}.png`,
        fullPage: true,
      });
    }
    const tooWide = await page
      .locator(`html, .card, #clusters > .scroll${size === PHONE ? ", #services > .scroll" : ""}`)
      .evaluateAll((all) => all.filter((each) => each.scrollWidth > each.clientWidth).map(({ id }) => id));
    assert.deepEqual(tooWide, [], `${name} at ${size.width} px`);
  }
}
