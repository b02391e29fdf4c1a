import assert from "node:assert/strict";
import { test } from "node:test";
import { HashTree, type LogRecord } from "../../src/store/hash-tree.ts";
import { toBytes } from "../../src/wire/binary.ts";
import { ROOT_INDEX } from "../../src/wire/frames.ts";
import * as fc from "../support/fast-check.ts";
import { record } from "./builders.ts";

const change = fc.tuple(fc.nat(40), fc.option(fc.string({ maxLength: 6 }), { nil: undefined }));
const history = fc.array(change, { maxLength: 60 });

function apply(changes: readonly (readonly [number, string | undefined])[]): HashTree {
  return changes.reduce(
    (tree, [key, payload], index) => tree.with([record(key, payload, 1n, BigInt(index + 1))]),
    HashTree.empty,
  );
}

function live(tree: HashTree): LogRecord[] {
  return [...tree.records()].filter(({ payload }) => payload !== undefined);
}

test("HashTree.root depends only on the records, not on the order of changes", async () => {
  await fc.assert(
    fc.property(history, (changes) => {
      const grown = apply(changes);
      const built = HashTree.empty.with(live(grown).reverse());
      assert.equal(grown.root(), built.root());
      assert.equal(grown.live, built.live);
    }),
  );
});

test("HashTree.root changes when a record changes", () => {
  const tree = apply([
    [1, "a"],
    [2, "b"],
  ]);
  const roots = [
    tree,
    tree.with([record(1, "c", 1n, 9n)]),
    tree.with([record(3, "a", 1n, 9n)]),
    tree.with([record(1, undefined, 1n, 9n)]),
  ];
  assert.equal(new Set(roots.map((each) => each.root())).size, roots.length);
});

test("HashTree.root ignores tombstones", () => {
  assert.equal(
    apply([
      [1, "a"],
      [1, undefined],
    ]).root(),
    HashTree.empty.root(),
  );
});

test("HashTree.root does not depend on versions", () => {
  assert.equal(
    HashTree.empty.with([record(1, "a", 1n, 1n)]).root(),
    HashTree.empty.with([record(1, "a", 9n, 5n)]).root(),
  );
});

test("HashTree.with does not change the original tree", async () => {
  await fc.assert(
    fc.property(history, change, (changes, [key, payload]) => {
      const tree = apply(changes);
      const before = [...tree.records()];
      tree.with([record(key, payload, 2n, 1n)]);
      assert.deepEqual([...tree.records()], before);
    }),
  );
});

test("HashTree.changedAfter returns later records and tombstones", async () => {
  await fc.assert(
    fc.property(history, fc.nat(60), (changes, cursor) => {
      const found = apply(changes).changedAfter({ epoch: 1n, seq: BigInt(cursor) });
      const wanted = new Set(
        changes.flatMap(([key], index) => (index + 1 > cursor ? [record(key, "", 1n, 1n).key] : [])),
      );
      assert.deepEqual(new Set(found.map(({ key }) => key)), wanted);
    }),
  );
});

test("HashTree.with applies the result of changedAfter to an older tree", async () => {
  await fc.assert(
    fc.property(history, fc.nat(60), (changes, cursor) => {
      const old = apply(changes.slice(0, cursor));
      const now = apply(changes);
      assert.equal(old.with(now.changedAfter({ epoch: 1n, seq: BigInt(cursor) })).root(), now.root());
    }),
  );
});

test("HashTree.changesSince returns exactly the differences", async () => {
  await fc.assert(
    fc.property(history, history, (first, second) => {
      const before = apply(first);
      const after = second.reduce(
        (tree, [key, payload]) => tree.with([record(key, payload, 2n, 1n)]),
        before,
      );
      const differences = after.changesSince(before);
      const rebuilt = new Map(live(before).map((each) => [each.key, each.payload]));
      for (const { before: old, after: now } of differences) {
        const key = (now ?? old)!.key;
        assert.equal(rebuilt.get(key), old?.payload);
        assert.notEqual(old?.payload, now?.payload);
        if (now === undefined) rebuilt.delete(key);
        else rebuilt.set(key, now.payload);
      }
      assert.deepEqual(rebuilt, new Map(live(after).map((each) => [each.key, each.payload])));
    }),
  );
});

test("HashTree.get finds each record by the hash of its key", async () => {
  await fc.assert(
    fc.property(history, (changes) => {
      const tree = apply(changes);
      for (const each of tree.records()) assert.equal(tree.get(each.keyHash), each);
      assert.equal(tree.get(record(99, "", 1n, 1n).keyHash), undefined);
    }),
  );
});

test("HashTree.childHashes differ exactly on the path to a change", () => {
  const before = apply(Array.from({ length: 40 }, (_, key) => [key, "a"] as const));
  const changed = record(7, "b", 1n, 99n);
  const after = before.with([changed]);
  const bucket = toBytes(changed.keyHash)[0]!;
  const differing = (index: number): number[] =>
    after
      .childHashes(index)
      .flatMap((hash, child) => (hash === before.childHashes(index)[child] ? [] : [child]));
  assert.deepEqual(differing(ROOT_INDEX), [bucket >> 4]);
  assert.deepEqual(differing(bucket >> 4), [bucket & 15]);
});

test("HashTree.withoutTombstones removes old tombstones and keeps the root hash", () => {
  const tree = apply([
    [1, "a"],
    [2, "b"],
    [1, undefined],
    [3, "c"],
    [2, undefined],
  ]);
  const later = tree.withoutTombstones({ epoch: 1n, seq: 3n });
  assert.equal(tree.tombstones, 2);
  assert.equal(later.tombstones, 1);
  assert.equal(later.root(), tree.root());
  assert.equal(later.withoutTombstones({ epoch: 1n, seq: 3n }), later);
});

test("HashTree.sizeBytes is the sum of keys, payloads and 128 bytes for each record", async () => {
  await fc.assert(
    fc.property(history, (changes) => {
      const tree = apply(changes);
      const sum = [...tree.records()].reduce(
        (bytes, { key, payload }) => bytes + 128 + key.length + (payload?.length ?? 0),
        0,
      );
      assert.equal(tree.sizeBytes, sum);
    }),
  );
});
