import assert from "node:assert/strict";
import { test } from "node:test";
import { type Change, DAY_MS, type History } from "../../src/history/entry.ts";
import { applyLimits, MAX_BYTES } from "../../src/history/limits.ts";
import { decodeStored } from "../../src/history/stored.ts";
import { change, record } from "./builders.ts";

const QUIET = [change("shop/cart", 0), change("shop/cart", 10_000, "ok")];

function flap(count: number, nameOf: (at: number) => string): History {
  const changes = Array.from({ length: count }, (_, at): readonly Change[] => [
    change(nameOf(at), (at + 1) * 20_000, "warning", "ü".repeat(1_000)),
    change(nameOf(at), (at + 1.5) * 20_000, "ok"),
  ]);
  return record([...QUIET, ...changes.flat()]);
}

for (const [what, nameOf] of [
  ["one flapping service", () => "shop/noisy"],
  ["one namespace", (at: number) => `noisy/s${at}`],
  ["six namespaces", (at: number) => `noisy${at % 6}/s${at}`],
  ["ten services of the same namespace", (at: number) => `shop/s${at % 10}`],
] as const)
  test(`the entries of ${what} do not displace those of a quiet service`, () => {
    const { entries, dropped } = flap(300, nameOf);
    assert.deepEqual(entries.slice(0, 2), record(QUIET).entries);
    assert.deepEqual(entries.at(-1)!.services, [nameOf(299)]);
    assert.ok(Buffer.byteLength(JSON.stringify(entries)) <= MAX_BYTES + 1);
    assert.ok(dropped.length > 0 && dropped.length <= 20);
  });

test("a history that many namespaces fill drops its oldest entries, and is read back unchanged", () => {
  const history = { ...flap(300, (at) => `team${at}/web`), untilMs: 1 };
  assert.match(history.entries[0]!.services[0]!, /^team1\d\d/);
  assert.equal(
    JSON.stringify(decodeStored(JSON.stringify(history))!.entries),
    JSON.stringify(history.entries),
  );
});

test("applyLimits removes entries after 30 days, unless their failure lasts", () => {
  const { entries } = applyLimits(record([...QUIET, change("shop/db", 20_000)]), 31 * DAY_MS);
  assert.deepEqual(
    entries.map(({ services }) => services),
    [["shop/db"]],
  );
});

test("decodeStored skips an invalid entry, and reports it as dropped", () => {
  const [valid] = record(QUIET).entries;
  const entries = [null, { ...valid, kind: "new" }, { ...valid, atMs: 1e18 }, valid];
  const stored = decodeStored(JSON.stringify({ beganMs: 0, untilMs: 5, entries }))!;
  assert.deepEqual([stored.entries.length, stored.dropped], [1, [{ scope: "*", untilMs: 5 }]]);
});
