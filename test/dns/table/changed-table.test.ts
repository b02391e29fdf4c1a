import assert from "node:assert/strict";
import { test } from "node:test";
import { nameText } from "../../../src/dns/message/name.ts";
import { ENTRY_KEY, ENTRY_KEY_LENGTH } from "../../../src/dns/table/entry.ts";
import * as fc from "../../support/fast-check.ts";
import { InProcess } from "../in-process.ts";
import { headless } from "../services.ts";
import { serviceVersions } from "./changing-services.ts";

/** The second zone makes some names too long. */
const ZONES = ["clusterset.local", `${"z".repeat(50)}.example`];

/** Keeps a copy of the entries that the catalog writes to its table from now on. */
function recordEntries({ table }: InProcess): ReadonlyMap<string, Buffer> {
  const entries = new Map<string, Buffer>();
  const [put, remove] = [table.put.bind(table), table.remove.bind(table)];
  table.put = (entry) => {
    entries.set(
      nameText(entry.subarray(ENTRY_KEY, ENTRY_KEY + entry[ENTRY_KEY_LENGTH]!)),
      Buffer.from(entry),
    );
    return put(entry);
  };
  table.remove = (key) => {
    entries.delete(nameText(key));
    return remove(key);
  };
  return entries;
}

test("the table of a headless service that has changed equals a new table, byte for byte", async () => {
  await fc.assert(
    fc.property(serviceVersions, fc.constantFrom(2, 12, 1_000), (versions, maxAddresses) => {
      const create = () => InProcess.of([], { zones: ZONES, catalog: { maxAddresses } });
      const changed = create();
      const entries = recordEntries(changed);
      for (const version of versions) {
        const fresh = create();
        const expected = recordEntries(fresh);
        for (const dns of [changed, fresh]) dns.update(version);
        assert.deepEqual(entries, expected);
        assert.deepEqual(changed.catalog.omissions, fresh.catalog.omissions);
        assert.equal(changed.catalog.omittedCount, fresh.catalog.omittedCount);
      }
    }),
    { numRuns: 100 },
  );
});

test("a new address of one pod rewrites no name of another pod", () => {
  const endpoints = Array.from({ length: 200 }, (_, at) => ({
    address: `10.0.0.${at}`,
    hostname: `db-${at}`,
  }));
  const dns = InProcess.of([headless("shop/db", [{ cluster: "east", endpoints }])]);
  const written = recordEntries(dns);
  const moved = endpoints.toSpliced(7, 1).concat({ address: "10.0.1.7", hostname: "db-7" });
  dns.update(headless("shop/db", [{ cluster: "east", endpoints: moved }]));
  assert.deepEqual(
    [...written.keys()].map((name) => name.replace(".clusterset.local", "")),
    ["shop.svc", "db-7.east.db.shop.svc", "db.shop.svc", "_http._tcp.db.shop.svc", "7.1.0.10.in-addr.arpa"],
  );
});
