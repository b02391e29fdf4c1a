import assert from "node:assert/strict";
import { test } from "node:test";
import { type Change, DAY_MS, type Entry, type History } from "../../src/history/entry.ts";
import { applyLimits, MAX_BYTES } from "../../src/history/limits.ts";
import { decodeStored } from "../../src/history/stored.ts";
import { change, EMPTY, record } from "./builders.ts";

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

test("the moves of a flapping service do not displace its problems, whether they last or not", () => {
  const problem = (code: string, atMs: number, level: Change["level"]): Change => ({
    ...change("shop/cart", atMs, level),
    kind: "problem",
    code,
  });
  const problems = [
    problem("SecondPrimary", 0, "critical"),
    problem("NothingReady", 0, "critical"),
    problem("NothingReady", 9_000, "ok"),
  ];
  const moves = Array.from({ length: 200 }, (_, at) =>
    change("shop/cart", (at + 1) * 20_000, at % 2 === 0 ? "warning" : "ok"),
  );
  const { entries } = record([...problems, ...moves]);
  assert.deepEqual([entries.slice(0, 3), entries.length], [record(problems).entries, 63]);
});

test("a failover that lasts survives the flapping of the services that moved with it", () => {
  const together = (services: readonly string[], atMs: number, level?: Change["level"]): readonly Change[] =>
    services.map((service) => change(service, atMs, level));
  const flaps = Array.from({ length: 100 }, (_, at) =>
    together(["shop/a", "shop/b"], (at + 1) * 20_000, at % 2 === 0 ? "ok" : "warning"),
  );
  const { entries } = record([...together(["shop/a", "shop/db"], 0), ...flaps.flat()]);
  assert.deepEqual(entries[0]!.services, ["shop/a", "shop/db"]);
});

test("the work of applyLimits grows only in proportion to the number of lost peers", (t) => {
  const groupBy = t.mock.method(Map, "groupBy");
  const entries = Array.from({ length: 2_000 }, (_, atMs): Entry => {
    const object = `site-${atMs}`;
    const message = `${object} is unreachable`;
    return { kind: "peer", object, level: "warning", message, atMs, count: 0, services: [] };
  });
  const history = applyLimits({ ...EMPTY, entries }, 2_000);
  assert.deepEqual([history.entries.at(-1), history.dropped.length], [entries.at(-1), 1]);
  const visits = groupBy.mock.calls.reduce((sum, call) => sum + [...call.arguments[0]].length, 0);
  assert.ok(visits <= 5 * entries.length, `${visits} entries were grouped`);
});
