import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { HistoryDocument } from "../../../src/history/report.ts";
import { change, documentOf, MARKUP } from "../../history/builders.ts";
import { facts, imported } from "../../http/facts.ts";
import { causewayInColumns } from "../../support/run-command.ts";
import { expectCommand } from "../common/expect-command.ts";
import { fakeCluster } from "../common/fake-cluster.ts";

const HOUR_MS = 3_600_000;

/** `shop/cart` failed over for 73 s. */
function clusterWith(hoursAgo: number, more: Partial<HistoryDocument> = {}): ReturnType<typeof fakeCluster> {
  const atMs = Date.now() - hoursAgo * HOUR_MS;
  const changes = [change("shop/cart", atMs, "warning", MARKUP), change("shop/cart", atMs + 73_000, "ok")];
  return fakeCluster({
    leader: {
      status: () => facts({ imports: [{ imported: imported("shop/cart") }] }),
      history: async (query) => ({ ...documentOf(changes, Date.now(), query), ...more }),
    },
  });
}

async function wholeOutput(...args: readonly string[]): Promise<string> {
  const { code, stdout } = await causewayInColumns(Infinity, ...args, "--request-timeout=100s");
  assert.equal(code, 0, stdout);
  return stdout;
}

test("history, explain and a healthy status show last night's failover as text, and exit with 0", async () => {
  await using _ = await clusterWith(8);
  const moves =
    /Z +east +! shop\/cart: Traffic moved .*<b>bold<\/b>\\u001b\[2J\\u000aforged\\u202e\n.*✓ .*\(after 1 min 13 s\)\s*$/;
  await expectCommand("history", 0, moves);
  const explained = await wholeOutput("explain", "shop/cart");
  for (const pattern of [/Last changes.* history shop\/cart/, moves]) assert.match(explained, pattern);
  assert.match(
    await wholeOutput("status"),
    /^Failures in the last day \(shop\/cart\), the latest at .*causeway history/m,
  );
  await expectCommand("history -n other", 0, /^No entries/);
});

test("an older failure appears only with --since, as a duration or a time", async () => {
  await using _ = await clusterWith(30);
  for (const command of ["status", "history"])
    assert.doesNotMatch(await wholeOutput(command), /Failures|moved/);
  for (const since of ["2d", new Date(Date.now() - 31 * HOUR_MS).toISOString()])
    await expectCommand(`history shop/cart --since ${since}`, 0, /Traffic moved/);
});

test("history refuses a time without a zone, and a misspelt service", async () => {
  await using _ = await clusterWith(1);
  for (const since of ["03:00", "2020-01-01T03:00", "2999-01-01T00:00Z", "yesterday"])
    await expectCommand(`history --since ${since}`, 3, /--since must be a duration/);
  await expectCommand("history shop/carts", 3, /did you mean shop\/cart\?/);
});

test("only history changes its exit status if nothing is stored", async () => {
  await using _ = await clusterWith(1, { notStored: MARKUP });
  await expectCommand("history", 1, /Traffic moved/, /Nothing is stored in east.*\\u000aforged/);
  for (const command of ["status", "explain shop/cart"]) await expectCommand(command, 0);
});

test("gather saves the history", async () => {
  await using cluster = await clusterWith(30);
  await expectCommand(`gather --context east --dir ${cluster.folder}/report`, 0);
  assert.match(
    readFileSync(`${cluster.folder}/report/east/replicas/leader/history.json`, "utf8"),
    /Traffic moved/,
  );
});

test("history prints the entries of the contexts that answer, and names the others", async () => {
  await using cluster = await clusterWith(1);
  cluster.answer(/^west /, "timeout");
  await expectCommand("history --contexts east,west", 3, /Traffic moved/, /^\? west: /m);
});
