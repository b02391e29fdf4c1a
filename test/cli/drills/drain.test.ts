import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpSources } from "../../../src/http/server.ts";
import type { Load } from "../../../src/resolve/load.ts";
import { CART } from "../../resolve/builders.ts";
import { expectCommand } from "../operate/expect-command.ts";
import { fakeCluster } from "../operate/fake-cluster.ts";

test("drain counts --for by the daemon's clock, and says if an old daemon cannot confirm it", async () => {
  await using cluster = await fakeCluster({ leader: {} });
  await expectCommand(
    "drain east --for 2h --status-port 9000",
    3,
    /undrain east --context east --status-port 9000/,
    /too old to confirm/,
  );
  assert.match(cluster.calls(), /"deadline":null,"expiresAt":"2026-11-24T05:00:00.000Z"/);
});

function leaderWith(load?: Load): Partial<HttpSources> {
  const moved = [
    { kind: "moved", service: CART, before: "east", after: "west", ...(load && { load }) },
  ] as const;
  return { whatIf: async () => ({ services: 1, nothing: [], lastResort: [], moved }) };
}

test("drain --max-load changes nothing above the limit, also with --force, or if the daemon knows no load", async () => {
  {
    await using cluster = await fakeCluster({
      leader: leaderWith({ podsBefore: 12, podsAfter: 1, factor: 12 }),
    });
    for (const flags of ["--max-load 11.5", "--max-load 3 --force", "--max-load 3 --dry-run"])
      await expectCommand(
        `drain east ${flags}`,
        1,
        /^! shop\/cart: 12 pods -> 1/m,
        /would exceed --max-load/,
      );
    await expectCommand("drain east --max-load 12 --dry-run", 0, /^! east: Without east/);
    await expectCommand("drain east --max-load 0x10", 3, /--max-load must be a factor/);
    assert.doesNotMatch(cluster.calls(), /patch/);
  }
  await using _ = await fakeCluster({ leader: leaderWith() });
  await expectCommand("drain east --max-load 3", 1, /cannot be checked/);
});

test("drain does not warn at a factor of 2", async () => {
  await using _ = await fakeCluster({ leader: leaderWith({ podsBefore: 4, podsAfter: 2, factor: 2 }) });
  assert.doesNotMatch(await expectCommand("drain east --dry-run", 0, /^✓ east/), /!/);
});
