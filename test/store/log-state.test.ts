import assert from "node:assert/strict";
import { test } from "node:test";
import type { HeadMark } from "../../src/model/member.ts";
import { bucketOf, HashTree, type LogRecord } from "../../src/store/hash-tree.ts";
import { orderOf } from "../../src/store/head-order.ts";
import { adoptHead, deltaAfter, type LogState, mergeDelta } from "../../src/store/log-state.ts";
import * as fc from "../support/fast-check.ts";
import { headOver, NONCE, QUOTA, record } from "./builders.ts";

/** Returns the states of an origin's log after each of these changes, with one flush per change. */
function lives(changes: readonly (readonly [number, string | undefined])[]): LogState[] {
  let tree = HashTree.empty;
  return changes.map(([key, payload], index) => {
    const seq = BigInt(index + 1);
    tree = tree.with([record(key, payload, 1n, seq)]);
    return { head: headOver(tree, 1n, seq), tree, floor: { epoch: 1n, seq: 0n } };
  });
}

function cursorOf({ head }: LogState): HeadMark {
  return head.head.mark;
}

function stamped(records: readonly LogRecord[], { head }: LogState): LogRecord[] {
  const { epoch, seq } = head.head.mark;
  return records.map((each) => ({ ...each, version: { epoch, seq } }));
}

function take(state: LogState | undefined, from: LogState | undefined, to: LogState) {
  const records = from === undefined ? [...to.tree.records()] : deltaAfter(to, cursorOf(from))!;
  return mergeDelta(state, from && cursorOf(from), stamped(records, to), to.head, QUOTA);
}

const change = fc.tuple(fc.nat(12), fc.option(fc.string({ maxLength: 4 }), { nil: undefined }));
const life = fc.array(change, { minLength: 2, maxLength: 20 }).map(lives);

test("mergeDelta leads to the origin's state even if states in between are skipped", async () => {
  await fc.assert(
    fc.property(
      life,
      fc.iterator(fc.integer({ min: 1, max: 5 }), { minLength: Infinity }),
      (states, steps) => {
        let follower: LogState | undefined;
        let at = -1;
        for (const step of steps) {
          const next = Math.min(at + step, states.length - 1);
          const merged = take(follower, at < 0 ? undefined : states[at], states[next]!);
          assert.equal(merged.kind, "applied");
          follower = merged.kind === "applied" ? merged.state : follower;
          assert.equal(follower!.tree.root(), states[next]!.tree.root());
          at = next;
          if (at === states.length - 1) break;
        }
      },
    ),
  );
});

test("mergeDelta accepts a delta that overlaps the current state, also twice", async () => {
  await fc.assert(
    fc.property(life, fc.nat(), fc.nat(), (states, a, b) => {
      const [from, held] = [a % states.length, b % states.length].sort((x, y) => x - y) as [number, number];
      const last = states.at(-1)!;
      const merged = take(states[held], states[from], last);
      assert.equal(merged.kind, "applied");
    }),
  );
});

test("deltaAfter returns the changes after every cursor of the known history", async () => {
  await fc.assert(
    fc.property(life, fc.nat(), fc.nat(), (states, a, b) => {
      const [first, cursor] = [a % states.length, b % states.length].sort((x, y) => x - y) as [
        number,
        number,
      ];
      const last = states.at(-1)!;
      // The relay received the state at `first`, and then the rest in one delta.
      const joined = take(undefined, undefined, states[first]!);
      assert.ok(joined.kind === "applied");
      const relay = take(joined.state, states[first], last);
      assert.ok(relay.kind === "applied");
      const delta = deltaAfter(relay.state, cursorOf(states[cursor]!));
      assert.ok(delta, "the cursor is not before the relay's floor");
      const merged = mergeDelta(
        states[cursor],
        cursorOf(states[cursor]!),
        stamped(delta, last),
        last.head,
        QUOTA,
      );
      assert.equal(merged.kind, "applied");
    }),
  );
});

test("deltaAfter returns undefined for a cursor before the floor", () => {
  const states = lives([
    [1, "a"],
    [2, "b"],
    [3, "c"],
  ]);
  const joined = take(undefined, undefined, states[1]!);
  assert.ok(joined.kind === "applied");
  assert.equal(deltaAfter(joined.state, cursorOf(states[0]!)), undefined);
  assert.deepEqual(deltaAfter(joined.state, cursorOf(states[1]!)), []);
});

test("mergeDelta returns gap if the delta starts after the current state", () => {
  const states = lives([
    [1, "a"],
    [2, "b"],
    [3, "c"],
  ]);
  assert.deepEqual(take(states[0], states[1], states[2]!), { kind: "gap" });
  assert.deepEqual(take(undefined, states[1], states[2]!), { kind: "gap" });
});

test("mergeDelta returns gap if a new epoch continues an earlier state than the current one", () => {
  const states = lives([
    [1, "a"],
    [2, "b"],
  ]);
  const [from, held] = states as [LogState, LogState];
  const tree = from.tree.with([record(3, "c", 2n, 2n)]);
  const headFrom = (continues: HeadMark): LogState => ({
    ...from,
    head: headOver(tree, 2n, 2n, { continues }),
    tree,
  });
  assert.deepEqual(take(held, from, headFrom(cursorOf(from))), { kind: "gap" });
  assert.equal(take(from, from, headFrom(cursorOf(from))).kind, "applied");
});

test("mergeDelta refuses records that do not match the root hash", () => {
  const states = lives([
    [1, "a"],
    [2, "b"],
    [3, "c"],
  ]);
  const last = states[2]!;
  const truth = stamped(deltaAfter(last, cursorOf(states[0]!))!, last);
  const lies: readonly (readonly LogRecord[])[] = [
    [],
    truth.slice(1),
    [...truth, record(9, "more", 1n, 3n)],
    [...truth.slice(1), record(2, "other", 1n, 3n)],
    [...truth, record(1, undefined, 1n, 3n)],
  ];
  for (const lie of lies) {
    assert.deepEqual(mergeDelta(states[0], cursorOf(states[0]!), lie, last.head, QUOTA), {
      kind: "rootMismatch",
    });
  }
});

/** Numbers of keys that all belong to the same bucket. */
const MEETING = Array.from({ length: 2_000 }, (_, key) => key)
  .filter((key) => bucketOf(record(key, "", 1n, 1n).keyHash) === 7)
  .slice(0, 4);

test("mergeDelta refuses a log with too many records in one bucket", () => {
  const last = lives(MEETING.map((key) => [key, "a"] as const)).at(-1)!;
  const quota = { ...QUOTA, bucketRecords: 3 };
  const merged = mergeDelta(undefined, undefined, [...last.tree.records()], last.head, quota);
  assert.equal(merged.kind, "overQuota");
});

test("mergeDelta removes the tombstones if one bucket has too many", () => {
  const deleted = MEETING.slice(1).flatMap((key) => [[key, "a"] as const, [key, undefined] as const]);
  const last = lives([[MEETING[0]!, "a"], ...deleted]).at(-1)!;
  const quota = { ...QUOTA, bucketRecords: 3 };
  const merged = mergeDelta(undefined, undefined, [...last.tree.records()], last.head, quota);
  assert.deepEqual(
    merged.kind === "applied" && [merged.state.tree.live, merged.state.tree.tombstones],
    [1, 0],
  );
});

test("mergeDelta refuses a log over the quota and reports its size", () => {
  const last = lives([
    [1, "aaaa"],
    [2, "bbbb"],
  ])[1]!;
  for (const quota of [
    { ...QUOTA, records: 1 },
    { ...QUOTA, sizeBytes: 20 },
  ]) {
    const merged = mergeDelta(undefined, undefined, [...last.tree.records()], last.head, quota);
    assert.equal(merged.kind, "overQuota");
  }
});

test("mergeDelta removes all tombstones above the limit and raises the floor", () => {
  const states = lives([
    [1, "a"],
    [2, "b"],
    [1, undefined],
    [2, undefined],
  ]);
  const merged = mergeDelta(
    states[1],
    cursorOf(states[1]!),
    stamped(deltaAfter(states[3]!, cursorOf(states[1]!))!, states[3]!),
    states[3]!.head,
    { ...QUOTA, tombstones: 1 },
  );
  assert.ok(merged.kind === "applied");
  assert.equal(merged.state.tree.tombstones, 0);
  assert.equal(deltaAfter(merged.state, cursorOf(states[1]!)), undefined);
});

test("adoptHead keeps the records and raises the floor", () => {
  const [first] = lives([[1, "a"]]);
  const restarted = headOver(first!.tree, 2n, 1n);
  const adopted = adoptHead(first!, restarted);
  assert.equal(adopted.tree, first!.tree);
  assert.equal(deltaAfter(adopted, cursorOf(first!)), undefined);
});

test("adoptHead raises the floor, because changes in between may have been reverted", () => {
  const [first, changed, back] = lives([
    [1, "a"],
    [1, "b"],
    [1, "a"],
  ]);
  const adopted = adoptHead(first!, back!.head);
  assert.equal(deltaAfter(adopted, cursorOf(changed!)), undefined);
});

test("adoptHead keeps the floor if another replica continues at the same version", () => {
  const states = lives([
    [1, "a"],
    [2, "b"],
  ]);
  const last = states[1]!;
  const next = headOver(last.tree, 2n, 2n, { continues: { epoch: 1n, seq: 2n, nonce: NONCE } });
  const adopted = adoptHead(last, next);
  assert.equal(deltaAfter(adopted, cursorOf(states[0]!))?.length, 1);
  const elsewhere = { ...cursorOf(states[0]!), nonce: "11".repeat(16) };
  assert.equal(deltaAfter(adopted, elsewhere), undefined, "a cursor of another life of that epoch");
});

const HELD = lives([[1, "a"]])[0]!;
const OTHER_TREE = HashTree.empty.with([record(2, "b", 1n, 1n)]);
const FLOOR: HeadMark = { epoch: 5n, nonce: NONCE, seq: 7n, beacon: 3n };

const ORDERS: readonly {
  readonly name: string;
  readonly head: ReturnType<typeof headOver>;
  readonly state?: LogState;
  readonly floor?: HeadMark;
  readonly order: ReturnType<typeof orderOf>;
}[] = [
  { name: "the first ever", head: HELD.head, order: "newer" },
  { name: "a later seq", head: headOver(OTHER_TREE, 1n, 2n), state: HELD, order: "newer" },
  { name: "a later epoch with a lower seq", head: headOver(OTHER_TREE, 2n, 0n), state: HELD, order: "newer" },
  { name: "the same", head: HELD.head, state: HELD, order: "same" },
  {
    name: "the same with a later beacon",
    head: headOver(HELD.tree, 1n, 1n, { mark: { epoch: 1n, nonce: NONCE, seq: 1n, beacon: 2n } }),
    state: HELD,
    order: "beacon",
  },
  {
    name: "the same with an earlier beacon",
    head: headOver(HELD.tree, 1n, 1n, { mark: { epoch: 1n, nonce: NONCE, seq: 1n, beacon: 0n } }),
    state: HELD,
    order: "older",
  },
  { name: "an earlier seq", head: headOver(OTHER_TREE, 1n, 0n), state: HELD, order: "older" },
  {
    name: "the same version with another root",
    head: headOver(OTHER_TREE, 1n, 1n),
    state: HELD,
    order: "equivocation",
  },
  {
    name: "the same epoch with another nonce",
    head: headOver(OTHER_TREE, 1n, 9n, { mark: { epoch: 1n, nonce: "11".repeat(16), seq: 9n, beacon: 1n } }),
    state: HELD,
    order: "nonceConflict",
  },
  {
    name: "one below the floor of before a restart",
    head: headOver(OTHER_TREE, 5n, 6n),
    floor: FLOOR,
    order: "older",
  },
  {
    name: "one at that floor, whose records we have lost",
    head: headOver(OTHER_TREE, 5n, 7n, { mark: FLOOR }),
    floor: FLOOR,
    order: "newer",
  },
  {
    name: "one at that floor with an earlier beacon",
    head: headOver(OTHER_TREE, 5n, 7n, { mark: { ...FLOOR, beacon: 2n } }),
    floor: FLOOR,
    order: "older",
  },
  { name: "one above that floor", head: headOver(OTHER_TREE, 6n, 0n), floor: FLOOR, order: "newer" },
];

for (const { name, head, state, floor, order } of ORDERS) {
  test(`orderOf returns ${order} for ${name}`, () => {
    assert.equal(orderOf(head.head, state, floor), order);
  });
}
