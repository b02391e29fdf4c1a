import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import { Table } from "../../../src/resolve/table/table.ts";
import * as fc from "../../support/fast-check.ts";
import { CART, makeState, resolve, WEST } from "../builders.ts";

const cart = resolve([makeState(WEST)]);

test("Table.with has the content of a Map, and does not change the earlier table", async () => {
  const name = fc.nat({ max: 30 }).map((at) => parseServiceName(`shop/s${at}`));
  const change = fc.array(fc.tuple(name, fc.boolean()), { maxLength: 10 });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 10 }), (changes) => {
      const model = new Map<ServiceName, ImportedService>();
      let table = Table.empty;
      for (const step of changes) {
        const before = new Map([...table.values()].map((imported) => [imported.service, imported]));
        const earlier = table;
        const made = step.map(
          ([service, isThere]) => [service, isThere ? { ...cart, service } : undefined] as const,
        );
        table = table.with(new Map(made));
        for (const [service, imported] of made) {
          if (imported === undefined) model.delete(service);
          else model.set(service, imported);
        }
        assert.deepEqual(
          new Map([...earlier.values()].map((imported) => [imported.service, imported])),
          before,
        );
        assert.equal(earlier.size, before.size);
      }
      assert.equal(table.size, model.size);
      assert.deepEqual(new Map([...table.values()].map((imported) => [imported.service, imported])), model);
      for (const [service, imported] of model) assert.equal(table.get(service), imported);
    }),
  );
});

test("Table.with returns the same table for no change", () => {
  const table = Table.empty.with(new Map([[CART, cart]]));
  assert.equal(table.with(new Map()), table);
  assert.equal(Table.empty.get(CART), undefined);
});
