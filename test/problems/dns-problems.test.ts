import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsProblems } from "../../src/problems/dns-problems.ts";

test("dnsProblems names the cause of omitted records: a long name, a limit, or both", () => {
  const messageOf = (recordCount: number, longNameCount: number) =>
    dnsProblems([{ service: "shop/db", recordCount, longNameCount, isTableFull: false }])[0]!.message;
  assert.match(messageOf(1, 1), /^DNS omits 1 record of this service: .*port name of 63 characters/);
  assert.doesNotMatch(messageOf(1, 1), /1,000 addresses/);
  assert.doesNotMatch(messageOf(5, 0), /port name/);
  assert.match(messageOf(5, 2), /omits 3 records .*1,000 addresses.* omits 2 records .*port name/);
});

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
