import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Chunk,
  cutIntoChunks,
  MAX_CHUNK_NUMBER,
  MAX_ENDPOINTS_PER_SLICE,
} from "../../../src/resolve/outputs/slice-partition.ts";
import * as fc from "../../support/fast-check.ts";

const keys = fc.uniqueArray(fc.nat({ max: 100_000 }).map(String), { maxLength: 600 });

function cut(items: readonly string[], existing: readonly number[] = []): readonly Chunk<string>[] {
  return cutIntoChunks(items, (item) => item, existing);
}

function numbers(chunks: readonly Chunk<string>[]): readonly number[] {
  return chunks.map(({ number }) => number);
}

/** Returns the number of chunks that must be written or deleted. */
function changed(before: readonly Chunk<string>[], after: readonly Chunk<string>[]): number {
  const old = new Map(before.map(({ number, items }) => [number, items.join()]));
  const fresh = new Map(after.map(({ number, items }) => [number, items.join()]));
  const all = new Set([...old.keys(), ...fresh.keys()]);
  return [...all].filter((number) => old.get(number) !== fresh.get(number)).length;
}

test("cutIntoChunks puts each item into one chunk, up to the maximum", async () => {
  await fc.assert(
    fc.property(keys, fc.array(fc.nat({ max: 20_000 })), (items, existing) => {
      const chunks = cut(items, existing);
      assert.deepEqual(chunks.flatMap((chunk) => chunk.items).toSorted(), items.toSorted());
      assert.equal(new Set(numbers(chunks)).size, chunks.length);
      for (const { number, items: part } of chunks) {
        assert.ok(part.length > 0 && part.length <= MAX_ENDPOINTS_PER_SLICE);
        assert.ok(number >= 0 && number < MAX_CHUNK_NUMBER);
        assert.deepEqual(
          part,
          items.filter((item) => part.includes(item)),
        );
      }
    }),
    { numRuns: 50 },
  );
});

test("cutIntoChunks returns one chunk up to the maximum", () => {
  const items = Array.from({ length: MAX_ENDPOINTS_PER_SLICE }, (_, at) => `10.0.0.${at}`);
  assert.deepEqual(cut(items), [{ number: 0, items }]);
  assert.deepEqual(cut([]), []);
});

test("cutIntoChunks returns the same chunks once they exist", async () => {
  await fc.assert(
    fc.property(keys, fc.array(fc.nat({ max: 200 })), (items, existing) => {
      const chunks = cut(items, existing);
      assert.deepEqual(cut(items, numbers(chunks)), chunks);
    }),
    { numRuns: 50 },
  );
});

test("cutIntoChunks changes one chunk for one item, or two for a split or join", async () => {
  await fc.assert(
    fc.property(keys, fc.nat(), (items, pick) => {
      fc.pre(items.length > 0);
      const before = cut(items);
      const removed = cut(items.toSpliced(pick % items.length, 1), numbers(before));
      assert.ok(changed(before, removed) <= (removed.length < before.length ? 2 : 1));
      const added = cut([...items, "new"], numbers(before));
      const isSplit = added.length > before.length;
      assert.ok(changed(before, added) <= (isSplit ? 2 : 1));
    }),
    { numRuns: 50 },
  );
});

test("cutIntoChunks keeps about half of the items of a full chunk in place", () => {
  const items = Array.from({ length: 300 }, (_, at) => `10.0.${at >> 8}.${at & 255}`);
  const placesOf = (chunks: readonly Chunk<string>[]) =>
    new Map(chunks.flatMap(({ number, items: part }) => part.map((item) => [item, number] as const)));
  let before = cut(items.slice(0, 100));
  for (let count = 101; count <= items.length; count += 1) {
    const after = cut(items.slice(0, count), numbers(before));
    const [old, fresh] = [placesOf(before), placesOf(after)];
    const moved = [...old].filter(([item, number]) => fresh.get(item) !== number);
    assert.ok(moved.length < 70, `${moved.length} of ${count} items moved`);
    assert.ok(numbers(before).every((number) => numbers(after).includes(number)));
    before = after;
  }
  assert.ok(before.length > 3);
});

test("cutIntoChunks keeps chunk numbers of earlier releases", () => {
  const items = Array.from({ length: 101 }, (_, at) => `10.0.0.${at}`);
  assert.deepEqual(numbers(cut(items, [1, 2])), [1, 2]);
  assert.deepEqual(numbers(cut(items, [0, 1, 2])), [1, 2], "also while the whole one is still there");
  assert.deepEqual(numbers(cut(items, [0])), [0, 2]);
});

test("cutIntoChunks does not repeat splits when a count varies around the maximum", () => {
  const items = Array.from({ length: 101 }, (_, at) => `10.0.0.${at}`);
  const split = cut(items);
  assert.equal(split.length, 2);
  const fewer = cut(items.slice(0, 100), numbers(split));
  assert.equal(changed(split, fewer), 1);
  const few = cut(items.slice(0, 50), numbers(split));
  assert.deepEqual(numbers(few), [0]);
});

test("cutIntoChunks ignores unknown numbers", () => {
  const items = Array.from({ length: 60 }, (_, at) => `10.0.0.${at}`);
  assert.deepEqual(cut(items, [0, -1, Number.NaN, 8_191, 9_999, 1e12]), [{ number: 0, items }]);
});

test("cutIntoChunks keeps the maximum for items with equal keys", () => {
  const chunks = cutIntoChunks(
    Array.from({ length: 10_000 }, (_, at) => at),
    () => "same",
    [],
  );
  assert.equal(chunks.length, 100);
  assert.equal(new Set(chunks.map(({ number }) => number)).size, 100);
  assert.ok(chunks.every(({ number, items }) => items.length === 100 && number < MAX_CHUNK_NUMBER));
});
