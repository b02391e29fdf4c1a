import assert from "node:assert/strict";
import { test } from "node:test";
import { type Direction, directionLines } from "../../../src/cli/join/direction-lines.ts";

const working = (count: number) =>
  Array.from(
    { length: count },
    (_, at): Direction => ({ line: `✓ ${at}`, shared: ["✓ works", ", for all"] }),
  );

test("directionLines prints the equal results of eight clusters once, and each exception", () => {
  const directions = [...working(55), { line: "! north does not reach east" }];
  assert.deepEqual(directionLines(directions, false), [
    "✓ works in 55 of 56 directions, for all",
    "! north does not reach east",
  ]);
  assert.equal(directionLines(directions, true).length, 56);
  assert.equal(directionLines(working(6), false).length, 6);
});
