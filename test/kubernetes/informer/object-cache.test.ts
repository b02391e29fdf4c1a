import assert from "node:assert/strict";
import { test } from "node:test";
import { type Change, isOlder, ObjectCache } from "../../../src/kubernetes/informer/object-cache.ts";

interface Thing {
  readonly value: number;
}

function thing(name: string, version: number, value: number, uid = `uid-${name}`) {
  return { metadata: { namespace: "shop", name, uid, resourceVersion: String(version) }, value };
}

function createCache() {
  return new ObjectCache<Thing>((raw) => {
    const { value } = raw as Thing;
    if (value === -1) throw new Error("cannot be decoded");
    return value === 0 ? undefined : { value };
  });
}

function list(cache: ObjectCache<Thing>, version: number, ...things: unknown[]): Change<Thing>[] {
  const draft = cache.beginList(true);
  for (const one of things) draft.add(one);
  return [...cache.finishList(draft, String(version))].flat();
}

test("ObjectCache returns only the differences between two lists", () => {
  const cache = createCache();
  list(
    cache,
    10,
    thing("kept", 1, 1),
    thing("changed", 2, 1),
    thing("deleted", 3, 1),
    thing("touched", 4, 1),
  );
  const changes = list(
    cache,
    20,
    thing("kept", 1, 1),
    thing("changed", 12, 2),
    thing("new", 13, 1),
    thing("touched", 14, 1),
  );
  assert.deepEqual(changes, [
    { key: "shop/deleted", next: undefined, previous: { value: 1 } },
    { key: "shop/changed", next: { value: 2 }, previous: { value: 1 } },
    { key: "shop/new", next: { value: 1 }, previous: undefined },
  ]);
});

test("ObjectCache returns a deletion and a creation for an object with a new uid", () => {
  const cache = createCache();
  list(cache, 10, thing("cart", 1, 1, "first"));
  assert.deepEqual(list(cache, 20, thing("cart", 15, 1, "second")), [
    { key: "shop/cart", next: undefined, previous: { value: 1 } },
    { key: "shop/cart", next: { value: 1 }, previous: undefined },
  ]);
});

test("ObjectCache accepts an older list, as after a restored backup", () => {
  const cache = createCache();
  list(cache, 100, thing("cart", 90, 9));
  assert.equal(list(cache, 50, thing("cart", 40, 4)).length, 1);
  assert.equal(cache.position, "50");
  assert.equal(cache.apply("MODIFIED", thing("cart", 60, 6))?.length, 1);
});

const STALE = [
  { title: "a repeated event", type: "MODIFIED" as const, event: thing("cart", 10, 1) },
  { title: "an event older than the position", type: "MODIFIED" as const, event: thing("cart", 9, 7) },
  { title: "an old creation", type: "ADDED" as const, event: thing("gone", 5, 7) },
  { title: "an old deletion", type: "DELETED" as const, event: thing("cart", 8, 7, "former") },
  {
    title: "an event without a name",
    type: "MODIFIED" as const,
    event: { metadata: { resourceVersion: "99" } },
  },
  {
    title: "an event without a resource version",
    type: "MODIFIED" as const,
    event: { metadata: { name: "x" } },
  },
  { title: "an event without an object", type: "MODIFIED" as const, event: null },
];
for (const { title, type, event } of STALE) {
  test(`ObjectCache ignores ${title}`, () => {
    const cache = createCache();
    list(cache, 10, thing("cart", 10, 1));
    assert.deepEqual(cache.apply(type, event), undefined);
    assert.deepEqual([...cache.values()], [{ value: 1 }]);
    assert.equal(cache.position, "10");
  });
}

test("ObjectCache.advance moves the position forward only", () => {
  const cache = createCache();
  list(cache, 10);
  cache.advance("12");
  cache.advance("11");
  assert.equal(cache.position, "12");
});

test("ObjectCache accepts a deletion with the last resource version of the object", () => {
  const cache = createCache();
  list(cache, 20, thing("cart", 10, 1));
  assert.equal(cache.apply("DELETED", thing("cart", 10, 1))?.length, 1);
  assert.equal(cache.size, 0);
});

test("ObjectCache stores the newer state of an object without a relevant change", () => {
  const cache = new ObjectCache((raw) => ({
    meta: { resourceVersion: (raw as ReturnType<typeof thing>).metadata.resourceVersion },
  }));
  const draft = cache.beginList(true);
  draft.add(thing("cart", 1, 1));
  assert.equal([...cache.finishList(draft, "1")].flat().length, 1);
  assert.deepEqual(cache.apply("MODIFIED", thing("cart", 2, 2)), []);
  assert.deepEqual(cache.get("shop/cart"), { meta: { resourceVersion: "2" } });
});

test("ObjectCache omits objects that are decoded as undefined", () => {
  const cache = createCache();
  list(cache, 1, thing("cart", 1, 1), thing("hidden", 1, 0));
  assert.equal(cache.size, 1);
  const applied = cache.apply("MODIFIED", thing("cart", 2, 0));
  assert.deepEqual(applied, [{ key: "shop/cart", next: undefined, previous: { value: 1 } }]);
});

test("ObjectCache keeps the cached state of an object that cannot be decoded", () => {
  const cache = createCache();
  list(cache, 1, thing("cart", 1, 1));
  assert.throws(() => cache.apply("MODIFIED", thing("cart", 2, -1)));
  const draft = cache.beginList(true);
  assert.throws(() => draft.add(thing("cart", 3, -1)));
  assert.deepEqual([...cache.finishList(draft, "3")].flat(), []);
  assert.deepEqual(cache.get("shop/cart"), { value: 1 });
});

test("ObjectCache decodes unchanged objects again after a change of the API version", () => {
  const cache = createCache();
  list(cache, 1, thing("cart", 1, 1));
  const draft = cache.beginList(false);
  draft.add(thing("cart", 1, 2));
  assert.equal([...cache.finishList(draft, "1")].flat().length, 1);
});

test("ListDraft.repaired counts changes that the watch has missed", () => {
  const cache = createCache();
  list(cache, 10, thing("a", 1, 1), thing("b", 2, 1));
  const draft = cache.beginList(true);
  for (const one of [thing("a", 1, 1), thing("b", 5, 2), thing("c", 6, 1), thing("d", 11, 1)]) draft.add(one);
  assert.equal(draft.repaired, 2);
});

test("ObjectCache accepts a list of 150,000 objects", () => {
  const cache = createCache();
  const draft = cache.beginList(true);
  for (let n = 1; n <= 150_000; n += 1) draft.add(thing(`s${n}`, n, 1));
  let count = 0;
  for (const changes of cache.finishList(draft, "150000")) count += changes.length;
  assert.equal(count, 150_000);
  assert.equal(cache.size, 150_000);
});

const AGES = [
  { a: "9", b: "10", older: true },
  { a: "10", b: "9", older: false },
  { a: "10", b: "10", older: false },
  { a: "", b: "10", older: false },
  { a: "10", b: "", older: false },
  { a: "abc", b: "10", older: false },
  { a: "9007199254740993", b: "9007199254740994", older: true },
];
for (const { a, b, older } of AGES) {
  test(`isOlder("${a}", "${b}") is ${older}`, () => assert.equal(isOlder(a, b), older));
}

test("ObjectCache.finishList can keep a replaced object until its successor is cached", () => {
  const cache = new ObjectCache((raw) => raw);
  cache.apply("ADDED", { metadata: { name: "old", resourceVersion: "1" } });
  const draft = cache.beginList(true);
  draft.add({ metadata: { name: "new", resourceVersion: "2" } });
  assert.deepEqual(
    [...cache.finishList(draft, "3", true)].flat().map(({ key }) => key),
    ["new", "old"],
  );
});
