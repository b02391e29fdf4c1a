import assert from "node:assert/strict";
import { test } from "node:test";
import { type ImportSums, sumFacts, sumImports } from "../../../src/http/metrics/import-sums.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import { Table } from "../../../src/resolve/table/table.ts";
import * as fc from "../../support/fast-check.ts";
import { exporter, imported } from "../facts.ts";

function shown(sums: ImportSums) {
  const samplesOf = ({ samples }: Pick<ImportSums["states"], "samples">) =>
    Object.fromEntries(samples.map(([labels, value]) => [JSON.stringify(labels), value]));
  return [sums.problems, sums.states, sums.traffic, sums.leftOut, { samples: sums.services }].map(samplesOf);
}

const KINDS = [
  (service: string) => imported(service),
  (service: string) => imported(service, { namespaceExists: false }),
  (service: string) => imported(service, { clusters: [exporter("west")] }),
  () => undefined,
];

test("sumImports equals a count of all present imports after any changes", async () => {
  const change = fc.array(fc.tuple(fc.nat({ max: 9 }), fc.constantFrom(...KINDS)), { maxLength: 8 });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 5 }), fc.uniqueArray(fc.nat({ max: 9 })), (steps, refused) => {
      const nameOf = (at: number) => parseServiceName(`shop/s${at}`);
      const refusals = new Map(refused.map((at) => [nameOf(at), "exceeded quota"]));
      let table = Table.empty;
      for (const step of steps) {
        table = table.with(new Map(step.map(([at, make]) => [nameOf(at), make(nameOf(at))])));
        const facts = Array.from(table.values(), (each) => {
          const refusal = refusals.get(each.service);
          return { imported: each, ...(refusal !== undefined && { refusal }) };
        });
        assert.deepEqual(shown(sumImports(table, refusals)), shown(sumFacts(facts)));
      }
    }),
  );
});

test("sumImports reads unchanged imports only once, except those in the shard of a change", () => {
  let readCount = 0;
  const countReads = (service: ServiceName): ImportedService => {
    const made = imported(service);
    const { clusters } = made;
    const get = () => {
      readCount += 1;
      return clusters;
    };
    return Object.defineProperty(made, "clusters", { get });
  };
  const names = Array.from({ length: 2_000 }, (_, at) => parseServiceName(`shop/s${at}`));
  const table = Table.empty.with(new Map(names.map((service) => [service, countReads(service)])));
  sumImports(table, []);
  const allReads = readCount;
  assert.ok(allReads >= names.length);
  sumImports(table, []);
  assert.equal(readCount, allReads);
  sumImports(table.with(new Map([[names[0]!, undefined]])), []);
  assert.ok(readCount - allReads < allReads / 50);
});
