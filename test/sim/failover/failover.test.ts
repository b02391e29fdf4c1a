import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { playFailover, playWithTroubles, WORLDS, type WorldName } from "./play.ts";

/** One seed for each value of `dataPlane`. Odd seeds interrupt long work: see play.ts. The weekly job plays 2,000 others. */
const SEEDS = [1, 2, 4, 7];
/** For the worlds in which one seed covers little: in `paths` and `probes`, it has only two outages. */
const MORE_SEEDS = [0, 3, 5, 6, 8, 9, 10, 11, 12, 13, 14, 15];

for (const seed of SEEDS)
  for (const world of Object.keys(WORLDS) as WorldName[])
    test(`failover keeps its rules under random changes (world ${world}, seed ${seed})`, () =>
      playFailover(seed, world));

test("failover keeps its rules beside a hanging webhook, finalizers and defaults", () => playWithTroubles(2));

test("failover keeps its rules for the clients of ztunnel", async () => {
  for (const world of ["writes", "clients"] as const) await playFailover(8, world, "ztunnel");
});

test("failover keeps its rules for the clients of Linkerd", async () => {
  for (const world of ["writes", "clients"] as const) await playFailover(10, world, "linkerd");
});

test("clients reach another primary only after a promotion", async () => {
  for (const seed of MORE_SEEDS.slice(0, 6)) await playFailover(seed, "terms");
});

test("the path check moves traffic in time, and only with evidence", async () => {
  for (const seed of MORE_SEEDS) await playFailover(seed, "paths");
});

test("probes move traffic from programs that hang, also beside other failures and across a restart", async () => {
  for (const seed of MORE_SEEDS) await playFailover(seed, "probes");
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
