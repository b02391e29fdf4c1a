import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { matchesSample } from "../support/samples.ts";

test("matchesSample ignores times, addresses, versions and the width of columns", () => {
  assert.ok(
    matchesSample(
      "west  0.5.0  10.0.0.1:7300  9s  0.4 ms  since 2026-01-01T00:00:00Z\n",
      "west 0.6.0 10.20.0.14:41 2m10s 12 ms since 2027-02-03T04:05:06.789Z\n",
    ),
  );
});

test("matchesSample notices another word, count or line", () => {
  for (const printed of ["east: 2 pods", "west: 3 pods", "west: 2 pods\nmore", "more\nwest: 2 pods", ""])
    assert.ok(!matchesSample("west: 2 pods", printed), printed);
});

test("matchesSample takes … for a part of a line, or for whole lines", () => {
  assert.ok(matchesSample("pod cart-…\n…\nend", "pod cart-x7\none\ntwo\nend"));
  assert.ok(!matchesSample("pod cart-…\nend", "pod cart-x7\none\nend"));
});

test("dns.md shows the block of deploy/dns without its comments", () => {
  const read = (path: string) => readFileSync(new URL(`../../deploy/${path}`, import.meta.url), "utf8");
  assert.ok(read("manual/reference/dns.md").includes(read("dns/coredns.Corefile").replace(/^ *#.*\n/gm, "")));
});
