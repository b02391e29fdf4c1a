import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { playFailover, playPaths } from "./play.ts";

const SEEDS = 8;
const GROUPS = 4;
/** These seeds add an endpoint beside the pods, and remove an IP family, while the derived Service has a selector. */
const REGRESSIONS = [17, 9];

for (let group = 0; group < GROUPS; group += 1) {
  test(`failover keeps its rules under random changes (seeds ${group}, ${group + GROUPS}, …)`, async () => {
    for (let seed = group; seed < SEEDS; seed += GROUPS) await playFailover(seed);
  });
}

for (const seed of REGRESSIONS) {
  test(`failover keeps its rules under random changes (seed ${seed})`, () => playFailover(seed));
}

test("the path check moves traffic in time, and only with evidence", async () => {
  for (let seed = SEEDS; seed < 2 * SEEDS; seed += 1) await playPaths(seed);
});

test("sim:failover prints its usage for --help, and after the error for an unknown option", () => {
  const run = (option: string) =>
    spawnSync(process.execPath, [`${import.meta.dirname}/main.ts`, option], { encoding: "utf8" });
  const help = run("--help");
  assert.deepEqual(
    [help.status, help.stdout.split("\n")[0]],
    [0, "Usage: npm run sim:failover -- [OPTION]..."],
  );
  const unknown = run("--sedes");
  assert.equal(unknown.status, 2);
  assert.match(unknown.stderr, /^Unknown option '--sedes'\n\nUsage: /);
});
