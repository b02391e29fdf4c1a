import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { logImports } from "../../../src/daemon/logging/import-log.ts";
import type { ResolvedChanges } from "../../../src/daemon/resolver/resolver.ts";
import { GroupedLog } from "../../../src/kubernetes/reconcile/grouped-log.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { Table } from "../../../src/resolve/table/table.ts";
import { CART, EAST, makeState, NORTH, resolve, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

test("logImports logs when imports from a peer begin or end, and ignores this cluster's exports", async () => {
  const orders = parseServiceName("shop/orders");
  const lines: string[] = [];
  const write = (line: string) => {
    const { msg, peer = "-", objects, cause } = JSON.parse(line);
    lines.push(`${msg} ${peer}: ${objects}${/namespace/.test(cause) ? `, ${cause}` : ""}`);
  };
  const clock = new VirtualClock();
  const groupedLog = new GroupedLog({
    log: pino({}, { write }),
    clock,
    signal: new AbortController().signal,
  });
  let table = Table.empty;
  const log = async (changes: ResolvedChanges) => {
    logImports(groupedLog, changes, table);
    table = table.with(changes);
    await clock.advance(1_000);
    return lines.splice(0);
  };
  const begun = new Map([
    [CART, resolve([makeState(EAST), makeState(WEST)])],
    [orders, resolve([makeState(WEST)])],
  ]);
  assert.deepEqual(await log(begun), ["services imported from peer west: shop/cart,shop/orders"]);
  assert.deepEqual(await log(new Map([[CART, resolve([makeState(EAST), makeState(NORTH)])]])), [
    "services imported from peer north: shop/cart",
    "services no longer imported from peer west: shop/cart",
  ]);
  const withoutNamespace = resolve([makeState(NORTH)], { namespaceExists: false });
  assert.deepEqual(await log(new Map([[CART, withoutNamespace]])), [
    "services no longer imported from peer north: shop/cart, their namespace was deleted in this cluster",
  ]);
  assert.deepEqual(await log(new Map([[CART, undefined]])), []);
  assert.deepEqual(await log(new Map([[CART, withoutNamespace]])), [
    "services not imported: their namespace does not exist in this cluster -: shop/cart",
  ]);
});
