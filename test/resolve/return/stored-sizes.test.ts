import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterSize, StoredSize } from "../../../src/model/recovery.ts";
import {
  chooseHistory,
  isStillTrue,
  isWorthStoring,
  toStored,
} from "../../../src/resolve/return/stored-sizes.ts";
import { Replica } from "../../daemon/replica-fixture.ts";
import { EXPIRE_AFTER_MS } from "../../daemon/resolver/resolver-fixture.ts";
import { SHARED_TIER, xdsPercents } from "../../daemon/resolver/return-fixture.ts";
import { CART, EAST } from "../builders.ts";
import { defined, makeCluster, makeSize } from "./builders.ts";

const HOUR_MS = 3_600_000;
const KEY = { cluster: EAST, service: CART, view: "import", pods: 6 } as const;
const FORMER = { pods: 9, sinceMs: 100 };

const sized = (size: Partial<ClusterSize>, pods = "rrrrrr") => makeCluster(pods, { size: makeSize(size) });

test("isWorthStoring is true only if a new process would find another size", () => {
  const different = [
    sized({ phase: "returning" }),
    sized({ former: FORMER }),
    sized({ present: 7 }),
    sized({}, "rrrrrf"),
  ];
  assert.deepEqual(different.map(isWorthStoring), [true, true, true, true]);
  assert.deepEqual([makeCluster("rf"), sized({ phase: "out" })].map(isWorthStoring), [false, false]);
});

test("toStored keeps only the size if a new process can derive the rest, and converts times to the wall clock", () => {
  const stored = (size: Partial<ClusterSize>) => defined(toStored(CART, "import", sized(size), 1_000));
  const full = { ...KEY, phase: "steady", counted: 6, policy: 7 };
  for (const size of [{ present: 3 }, { phase: "short" }] as const)
    assert.deepEqual(stored(size), { ...KEY, phase: "steady" });
  assert.deepEqual(stored({ phase: "short", present: 5 }), { ...full, phase: "short" });
  assert.deepEqual(stored({ phase: "out" }), { ...full, phase: "returning" });
  assert.deepEqual(stored({ fade: { pausedAfterMs: 0 } }), full);
  assert.deepEqual(stored({ fade: { pausedAfterMs: 1 } }), { ...full, fade: { pausedAfterMs: 1 } });
  assert.deepEqual(stored({ fade: { sinceMs: 1 } }), { ...full, fade: { sinceMs: 1_001 } });
  assert.deepEqual(stored({ former: FORMER }), { ...full, former: { pods: 9, sinceMs: 1_100 } });
});

test("isStillTrue needs a steady cluster of exactly the stored size", () => {
  const isTrue = isStillTrue.bind(undefined, { ...KEY, phase: "returning" });
  assert.deepEqual([makeCluster("rrrrrr"), sized({}), makeCluster("rrrrr")].map(isTrue), [true, true, false]);
  for (const size of [
    { phase: "short" },
    { pods: 7 },
    { counted: 5 },
    { fade: { sinceMs: 0 } },
    { former: FORMER },
  ] as const)
    assert.equal(isTrue(sized(size)), false, JSON.stringify(size));
});

/** Four pods work, and the hash of the policy is 7. */
function choose(own: ClusterSize | undefined, stored: Partial<StoredSize>) {
  const sizes = new Map([[EAST, { ...KEY, phase: "steady" as const, ...stored }]]);
  return chooseHistory(own, EAST, 7, 4, { last: [], stored: sizes, nowMs: 500, wallOffsetMs: 30 });
}

test("chooseHistory prefers a stored size only if it is larger, or knows of a failure", () => {
  for (const [phase, stored, isStored] of [
    ["short", { pods: 7 }, true],
    ["steady", { phase: "returning" }, true],
    ["steady", {}, false],
    ["short", { phase: "returning" }, false],
    ["steady", { phase: "returning", pods: 5 }, false],
    ["steady", { pods: 7, policy: 8 }, false],
  ] as const) {
    const own = makeSize({ phase });
    assert.equal(choose(own, stored) !== own, isStored, `${phase}, ${JSON.stringify(stored)}`);
  }
});

test("chooseHistory counts the working pods unless a number is stored, and lowers times that are in the future", () => {
  assert.deepEqual(
    [{}, { pods: 3 }, { counted: 6 }].map((stored) => choose(undefined, stored)?.counted),
    [4, 3, 6],
  );
  assert.partialDeepStrictEqual(choose(undefined, { fade: { sinceMs: 900 }, former: FORMER }), {
    fade: { sinceMs: 500 },
    former: { pods: 9, sinceMs: 70 },
  });
});

test("the size of an expired cluster survives a restart, and its pods continue to fade", async () => {
  const first = await new Replica().start(["rrr", "r".repeat(9), "rrrrrr"], { tiers: SHARED_TIER });
  await first.members("unreachable", first.clock.wall());
  await first.wait(EXPIRE_AFTER_MS / 1_000);
  await first.wait(480);
  first.pods = first.pods.with(1, ""); // The slices from which west is restored have no endpoints any more.
  const second = await first.restart(first.store(), "unreachable");
  assert.equal(xdsPercents(second), "east 60, north 40");
  await second.wait(120);
  assert.equal(xdsPercents(second), "east 100");
});

test("a policy that was edited while no daemon ran ends the stored return", async () => {
  const first = await new Replica().start();
  await first.play("", "r");
  const stored = first.store();
  assert.equal(await (await first.restart(stored)).wait(0), "1 + 5");
  await first.usePolicy({ after: "nothing" });
  assert.equal(await (await first.restart(stored)).wait(0), "1 + 0");
});

test("a stored return takes at most returnSeconds more if the clock of the new process is behind", async () => {
  const first = await new Replica().start();
  await first.play("", "r");
  const stored = first.store();
  first.clock.jump(-HOUR_MS);
  const second = await first.restart(stored);
  assert.deepEqual([await second.wait(599), await second.wait(1)], ["1 + 1", "1 + 0"]);
});
