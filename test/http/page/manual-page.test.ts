import assert from "node:assert/strict";
import { test } from "node:test";
import { listDocuments } from "../../../src/http/manual/documents.ts";
import { renderMarkdown } from "../../../src/http/page/manual-page.ts";
import { serveSources } from "../sources.ts";

test("every link of the served manual leads to a served page and heading, or to a site with HTTPS", async () => {
  await using daemon = await serveSources();
  const pages = new Map<string, string>();
  for (const path of await listDocuments()) {
    const url = `${daemon.url}docs/${path}`;
    pages.set(url, await (await fetch(url)).text());
  }
  const links = [...pages].flatMap(([url, html]) =>
    Array.from(html.matchAll(/<a href="([^"]*)"/g), ([, href]) => new URL(href!, url)),
  );
  const isBroken = ({ protocol, origin, pathname, hash }: URL): boolean =>
    protocol !== "https:" && !pages.get(origin + pathname)?.includes(hash && ` id="${hash.slice(1)}"`);
  assert.ok(links.length > 300, String(links.length));
  assert.deepEqual(links.filter(isBroken).map(String), []);
});

test("renderMarkdown keeps HTML as text, and links to no script or missing file", () => {
  const render = (markdown: string) => renderMarkdown(markdown, "deploy/a.md", ["deploy/a.md"]).trim();
  assert.equal(render("<script>run()</script>"), "<p>&lt;script&gt;run()&lt;/script&gt;</p>");
  assert.equal(render("a <code><img src=x>"), "<p>a &lt;code&gt;&lt;img src=x&gt;</p>");
  assert.equal(render("[b](javascript:run)"), "<p>b (<code>javascript:run</code>)</p>");
  assert.equal(render("[roles](rbac.yaml)"), "<p>roles (<code>deploy/rbac.yaml</code>)</p>");
  assert.equal(render("![<b>](p.png)"), "<p><em>Picture: &lt;b&gt;</em></p>");
});
