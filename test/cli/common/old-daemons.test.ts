import assert from "node:assert/strict";
import { test } from "node:test";
import { OLDEST_SUPPORTED } from "../../../src/model/supported-versions.ts";
import { facts } from "../../http/facts.ts";
import { causeway } from "../../support/run-command.ts";
import { twoClusters } from "../failed-reads/two-clusters.ts";
import { NEW_CA, OLD_CA } from "../install/authorities.ts";
import { expectCommand } from "./expect-command.ts";
import { type FakeCluster, fakeCluster } from "./fake-cluster.ts";

const REFUSAL = /runs version 0\.13\.0, and this command needs [\d.]+ or newer: upgrade the daemon/;

function daemonOf(version: string): Promise<FakeCluster> {
  return fakeCluster({ leader: { status: () => facts({ self: { ...facts().self, version } }) } });
}

function writesTo(cluster: FakeCluster): readonly string[] {
  return cluster.requests().filter((line) => /\b(POST|PUT|PATCH|DELETE)\b/.test(line));
}

for (const command of [
  "status",
  "check --only=daemon",
  "peers",
  "services",
  "explain shop/cart",
  "history",
  "trace shop/cart",
  "whatif west",
  "drain west",
  "pause",
  "promote shop/cart --to east",
])
  test(`${command} refuses a daemon before the last release, names the next step and changes nothing`, async () => {
    await using cluster = await daemonOf("0.13.0");
    await expectCommand(command, 3, REFUSAL);
    assert.deepEqual(writesTo(cluster), []);
  });

test("join refuses a daemon before the last release, says so once, and writes no member", async (t) => {
  const cluster = await twoClusters(t, ({ self }) => ({ self: { ...self, version: "0.13.0" } }));
  for (const [name, { pem }] of Object.entries({ east: OLD_CA, west: NEW_CA }))
    cluster.answer(new RegExp(`^${name} .*members `), {
      items: [{ metadata: { name }, status: { trustBundle: pem, addresses: [`${name}.example:7300`] } }],
    });
  const { code, stdout, stderr } = await causeway("join", "--contexts=east,west");
  const lines = `${stdout}${stderr}`.split("\n").filter((line) => REFUSAL.test(line));
  assert.deepEqual([code, lines.length], [1, 1], stdout + stderr);
  assert.match(lines[0]!, /\beast: /);
  assert.deepEqual(writesTo(cluster), []);
});

test("whatif accepts a daemon of the last release", async () => {
  await using _ = await daemonOf(OLDEST_SUPPORTED);
  await expectCommand("whatif west", 0);
});
