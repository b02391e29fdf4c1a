import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId } from "../../../src/model/names.ts";
import { type Pickable, pickSome } from "../../../src/resolve/outputs/weighted-sample.ts";
import * as fc from "../../support/fast-check.ts";
import { CART, EAST } from "../builders.ts";

const addresses = fc.uniqueArray(fc.ipV4(), { minLength: 1, maxLength: 40 });

function items(all: readonly string[], weight = 1): readonly Pickable[] {
  return all.map((address) => ({ address, weight }));
}

test("pickSome picks the requested number in the original order", async () => {
  await fc.assert(
    fc.property(addresses, fc.nat({ max: 50 }), (all, count) => {
      const picked = pickSome(items(all), count, EAST, CART).map(({ address }) => address);
      assert.equal(picked.length, Math.min(count, all.length));
      assert.deepEqual(
        picked,
        all.filter((address) => picked.includes(address)),
      );
    }),
  );
});

test("pickSome does not depend on the order of the items", async () => {
  await fc.assert(
    fc.property(addresses, fc.nat({ max: 20 }), (all, count) => {
      const picked = new Set(pickSome(items(all), count, EAST, CART).map(({ address }) => address));
      const turned = pickSome(items(all.toReversed()), count, EAST, CART).map(({ address }) => address);
      assert.deepEqual(new Set(turned), picked);
    }),
  );
});

test("pickSome changes at most one choice when an item is removed", async () => {
  await fc.assert(
    fc.property(addresses, fc.nat({ max: 20 }), fc.nat(), (all, count, lost) => {
      const gone = all[lost % all.length]!;
      const before = pickSome(items(all), count, EAST, CART).map(({ address }) => address);
      const after = pickSome(items(all.filter((each) => each !== gone)), count, EAST, CART);
      const lostChoices = before.filter((address) => !after.some((each) => each.address === address));
      assert.deepEqual(lostChoices, before.includes(gone) ? [gone] : []);
    }),
  );
});

test("pickSome picks different items for different importers", () => {
  const all = Array.from({ length: 20 }, (_, at) => `10.0.0.${at + 1}`);
  const counts = new Map(all.map((address) => [address, 0]));
  for (let cluster = 0; cluster < 200; cluster += 1) {
    for (const { address } of pickSome(items(all), 5, parseClusterId(`c${cluster}`), CART))
      counts.set(address, counts.get(address)! + 1);
  }
  for (const count of counts.values()) assert.ok(count > 25 && count < 75, [...counts.values()].join());
});

test("pickSome picks in proportion to the weight", () => {
  const heavy = Array.from({ length: 500 }, (_, at) => ({
    address: `10.0.${at >> 8}.${at & 255}`,
    weight: 3,
  }));
  const light = heavy.map(({ address }) => ({ address: address.replace("10.0", "10.9"), weight: 1 }));
  const picked = pickSome([...heavy, ...light], 40, EAST, CART);
  const heavyCount = picked.filter(({ weight }) => weight === 3).length;
  assert.ok(heavyCount >= 22 && heavyCount <= 38, String(heavyCount));
});
