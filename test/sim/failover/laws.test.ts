import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLaws } from "./laws/laws.ts";

const LAW_SEEDS = [50, 64, 95, 111];

test("each law applies to some of the histories", async () => {
  const laws = new Set<string>();
  for (const seed of LAW_SEEDS) for (const law of (await checkLaws(seed)).keys()) laws.add(law);
  assert.equal(laws.size, 7);
});
