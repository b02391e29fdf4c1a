import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedCluster, ImportedService } from "../../../src/model/imported-service.ts";
import { type ClusterId, parseServiceName } from "../../../src/model/names.ts";
import type { SizeView } from "../../../src/model/recovery.ts";
import { SizeHistory } from "../../../src/resolve/return/size-history.ts";
import { Table } from "../../../src/resolve/table/table.ts";
import { CART, EAST, makeState, resolve, WEST } from "../builders.ts";
import { makeCluster, makeSize } from "./builders.ts";

const TIME = { nowMs: 0, wallOffsetMs: 0 };
const VIEWS = ["import", "outside", "attached"] as const;
const ONLY_EAST = resolve([makeState(EAST)]);
const ROLLING = makeCluster("rrrrrf", { size: makeSize() });
const RETURNING = makeCluster("r", { size: makeSize({ phase: "returning", present: 1 }) });

/** A history that has adopted sizes of east and west in all views. */
function adopted() {
  const history = new SizeHistory();
  const sizesOf = (cluster: ClusterId) =>
    VIEWS.map((view) => ({ cluster, service: CART, view, phase: "steady", pods: 6 }) as const);
  for (const cluster of [EAST, WEST]) history.adopt(cluster, sizesOf(cluster));
  const storedIn = (view: SizeView) =>
    history.inputOf(CART, view, undefined, TIME).stored?.keys().toArray().join();
  return { history, stored: () => VIEWS.map(storedIn) };
}

function list(history: SizeHistory, nowMs: number, imported: Partial<ImportedService>): readonly string[] {
  const table = Table.empty.with(new Map([[CART, { ...ONLY_EAST, ...imported }]]));
  return history
    .list(table, { ...TIME, nowMs })
    .map(({ service, view, cluster, pods }) => `${service} ${view} ${cluster} ${pods}`);
}

test("SizeHistory offers a stored size until a result has that cluster, or the service is gone", () => {
  const { history, stored } = adopted();
  history.recordImport(CART, ONLY_EAST);
  assert.deepEqual(stored(), ["west", "west", "east,west"]);
  history.recordImport(CART, undefined);
  history.recordAttached(CART, undefined);
  assert.deepEqual(stored(), [undefined, undefined, undefined]);
});

test("SizeHistory keeps nothing of a service whose stored sizes are all used or withdrawn", () => {
  const { history, stored } = adopted();
  history.adopt(WEST, []);
  assert.deepEqual(stored(), ["east", "east", "east"]);
  history.recordImport(CART, ONLY_EAST);
  history.adopt(EAST, []);
  assert.deepEqual(stored(), [undefined, undefined, undefined]);
  const used = adopted();
  used.history.recordImport(CART, resolve([makeState(EAST), makeState(WEST)]));
  assert.deepEqual(used.stored(), [undefined, undefined, "east,west"]);
});

test("SizeHistory.inputOf gives each view its own last result", () => {
  const history = new SizeHistory();
  const last = { ...ONLY_EAST, outsideClusters: [ROLLING] };
  const clusters = () => VIEWS.map((view) => history.inputOf(CART, view, last, TIME).last);
  history.recordAttached(CART, RETURNING);
  assert.deepEqual(clusters(), [last.clusters, [ROLLING], [RETURNING]]);
  history.recordAttached(CART, undefined);
  assert.deepEqual(clusters()[2], []);
});

test("SizeHistory.list puts returns first, and sorts the rest by name", () => {
  const history = new SizeHistory();
  history.recordAttached(parseServiceName("shop/api"), ROLLING);
  const clusters = [{ ...ROLLING, cluster: WEST }, ROLLING];
  assert.deepEqual(list(history, 0, { clusters, outsideClusters: [RETURNING] }), [
    "shop/cart outside east 6",
    "shop/api attached east 6",
    "shop/cart import east 6",
    "shop/cart import west 6",
  ]);
});

test("SizeHistory.list keeps a size for a minute after it was needed, unless it has become wrong", () => {
  const listAfter = (...steps: readonly (readonly [number, ImportedCluster?])[]) => {
    const history = new SizeHistory();
    const other = makeCluster("r", { cluster: WEST });
    return [[0, ROLLING] as const, ...steps]
      .map(([nowMs, east]) => list(history, nowMs, { clusters: east ? [other, east] : [other] }))
      .at(-1);
  };
  const complete = makeCluster("rrrrrr");
  assert.deepEqual(listAfter([1_000, ROLLING], [2_000, complete], [60_999, complete]), [
    "shop/cart import east 6",
  ]);
  assert.deepEqual(listAfter([1_000, ROLLING], [2_000, complete], [61_000, complete]), []);
  assert.deepEqual(listAfter([1, makeCluster("rrr")]), []);
  assert.deepEqual(listAfter([1]), []);
  assert.deepEqual(listAfter([1, { ...ROLLING, size: makeSize({ pods: 7 }) }]), ["shop/cart import east 7"]);
});
