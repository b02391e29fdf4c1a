import { describe, test } from "node:test";
import { play } from "./rig/play.ts";
import { DEAD, WRONG } from "./rig/scenes.ts";

describe("node agent", { concurrency: true }, () => {
  test("dead: resets the local clients that send to a dead server", (t) => play(t, DEAD));
  test("wrong: a wrong list ends no healthy connection", (t) => play(t, WRONG));
});
