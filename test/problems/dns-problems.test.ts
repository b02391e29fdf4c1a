import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsProblems } from "../../src/problems/dns-problems.ts";

test("dnsProblems reports omitted records, and more severely a full table", () => {
  const problems = dnsProblems([
    { service: "shop/large", recordCount: 200, isTableFull: false },
    { service: "shop/late", recordCount: 0, isTableFull: true },
  ]);
  assert.deepEqual(
    problems.map(({ severity, code, object }) => `${severity} ${code} ${object}`),
    ["info DnsRecordsOmitted shop/large", "critical DnsTableFull shop/late"],
  );
  assert.match(problems[0]!.message, /omits 200 records/);
});
