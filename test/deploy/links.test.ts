import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { anchorsOf } from "../support/anchors.ts";

const PROJECT = new URL("../../", import.meta.url);
const PAGES = [
  "README.md",
  ".github/RELEASING.md",
  "bench/README.md",
  ...globSync("deploy/**/*.md", { cwd: PROJECT }),
  "proto/README.md",
  ...globSync("src/**/*.md", { cwd: PROJECT }),
  "test/README.md",
  "test/cluster/with/README.md",
];

function isBroken(link: string, page: URL): boolean {
  const { hash, href } = new URL(link, page);
  const target = new URL(href.slice(0, href.length - hash.length));
  return !existsSync(target) || (hash !== "" && !anchorsOf(readFileSync(target, "utf8")).has(hash.slice(1)));
}

for (const path of PAGES) {
  test(`every relative link in ${path} leads to an existing file and heading`, () => {
    const page = new URL(path, PROJECT);
    const links = Array.from(
      readFileSync(page, "utf8").matchAll(/\]\(([^)\s]+)\)/g),
      ([, link = ""]) => link,
    );
    const internal = links.filter((link) => !/^\w+:/.test(link));
    assert.deepEqual(
      internal.filter((link) => isBroken(link, page)),
      [],
    );
  });
}

test("every file that deploy/README.md names exists", () => {
  const page = readFileSync(new URL("deploy/README.md", PROJECT), "utf8");
  const names = Array.from(
    page.matchAll(/`([\w./-]+\.(?:yaml|Corefile))`|\bdeploy\/([\w./-]+\w)/g),
    (match) =>
      match[1] === undefined ? `deploy/${match[2]}` : `deploy/${match[1].replace(/^deploy\//, "")}`,
  );
  assert.ok(names.length > 5);
  assert.deepEqual(
    names.filter((name) => !existsSync(new URL(name, PROJECT))),
    [],
  );
});

test("deploy/README.md links to every page of the manual", () => {
  const index = readFileSync(new URL("deploy/README.md", PROJECT), "utf8");
  const pages = globSync("manual/**/*.md", { cwd: new URL("deploy/", PROJECT) });
  assert.ok(pages.length > 30);
  assert.deepEqual(
    pages.filter((page) => !index.includes(`](${page})`)),
    [],
  );
});

test("no page lets npm download the package causeway, which belongs to another project", () => {
  for (const page of PAGES)
    assert.doesNotMatch(
      readFileSync(new URL(page, PROJECT), "utf8"),
      /(npx|npm (exec|i|install))( -\S+)* causeway\b(?!-)/,
      page,
    );
});
