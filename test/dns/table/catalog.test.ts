import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import * as fc from "../../support/fast-check.ts";
import { addressesIn, decode } from "../decode.ts";
import { InProcess } from "../in-process.ts";
import { type ClusterSketch, clusterSetIp, type EndpointSketch, headless } from "../services.ts";
import { opt, query } from "../wire.ts";

const ZONE = "clusterset.local";

function rcode(dns: InProcess, text: string): string {
  return decode(dns.ask(query(`${text}.${ZONE}`, "A"))!).rcode;
}

test("Catalog has the name of a namespace while a service there has a name (RFC 8020)", () => {
  const dns = InProcess.of([]);
  assert.equal(rcode(dns, "shop.svc"), "NXDOMAIN");
  dns.update(clusterSetIp("shop/a", ["10.0.0.1"]), clusterSetIp("shop/b", ["10.0.0.2"]));
  dns.remove(parseServiceName("shop/a"));
  assert.equal(rcode(dns, "shop.svc"), "NOERROR");
  dns.update(clusterSetIp("shop/b", ["10.0.0.2"], [], { namespaceExists: false }));
  assert.equal(rcode(dns, "shop.svc"), "NXDOMAIN");
  assert.equal(rcode(dns, "b.shop.svc"), "NXDOMAIN");
});

test("Catalog removes the names that a service no longer has", () => {
  const dns = InProcess.of([
    headless("shop/db", [{ cluster: "east", endpoints: [{ address: "10.0.0.1" }] }]),
  ]);
  assert.equal(rcode(dns, "10-0-0-1.east.db.shop.svc"), "NOERROR");
  dns.update(headless("shop/db", [{ cluster: "west", endpoints: [{ address: "10.0.0.2" }] }]));
  for (const removed of ["10-0-0-1.east.db.shop.svc", "east.db.shop.svc"])
    assert.equal(rcode(dns, removed), "NXDOMAIN");
  assert.equal(rcode(dns, "west.db.shop.svc"), "NOERROR");
});

test("Catalog updates the answers for a change of any single field", () => {
  const endpoint = {
    address: "10.0.0.1",
    hostname: "a",
    ports: [{ name: "sql", protocol: "TCP", port: 1 }],
  } as const;
  const service = (change: Partial<EndpointSketch>, cluster: Partial<ClusterSketch> = {}) =>
    headless("shop/db", [{ cluster: "east", endpoints: [{ ...endpoint, ...change }], ...cluster }]);
  const dns = InProcess.of([service({})]);
  const srv = () => decode(dns.ask(query(`_sql._tcp.db.shop.svc.${ZONE}`, "SRV"), "tcp")!);
  dns.update(service({ ports: [{ name: "sql", protocol: "TCP", port: 2 }] }));
  assert.match(srv().answers[0]!, / 2 a\./);
  dns.update(service({ address: "10.0.0.2" }));
  assert.match(srv().additionals[0]!, / 10\.0\.0\.2$/);
  assert.deepEqual(addressesIn(dns.ask(query(`a.east.db.shop.svc.${ZONE}`, "A"))!), ["10.0.0.2"]);
  dns.update(service({ hostname: "b" }));
  assert.match(srv().answers[0]!, / b\./);
  const before = dns.ask(query(`db.shop.svc.${ZONE}`, "A", { opt: opt() }))!.length;
  dns.update(service({ hostname: "b" }, { verdict: "unreachable" }));
  assert.equal(
    dns.ask(query(`db.shop.svc.${ZONE}`, "A", { opt: opt() }))!.length,
    before + 6,
    "Stale Answer",
  );
});

test("Catalog has the same names for any sequence of changes to the same state", async () => {
  const version = fc.constantFrom<((name: string) => ImportedService) | undefined>(
    undefined,
    (name) => clusterSetIp(name, ["10.0.0.1"]),
    (name) => clusterSetIp(name, ["10.0.0.2", "fd00::1"], []),
    (name) =>
      headless(name, [{ cluster: "east", endpoints: [{ address: "10.0.1.1" }, { address: "10.0.1.2" }] }]),
    (name) => headless(name, [{ cluster: "c.west", tier: 2, endpoints: [{ address: "10.0.2.1" }] }]),
    (name) => headless(name, []),
  );
  const step = fc.record({ name: fc.constantFrom("shop/a", "shop/b", "web/a"), version });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const walked = InProcess.of([]);
      const last = new Map<string, ImportedService | undefined>();
      for (const { name, version: make } of steps) {
        const service = make?.(name);
        last.set(name, service);
        if (service === undefined) walked.remove(parseServiceName(name));
        else walked.update(service);
      }
      const fresh = InProcess.of([...last.values()].filter((service) => service !== undefined));
      assert.deepEqual(walked.table.usage.names, fresh.table.usage.names);
      assert.deepEqual(walked.table.usage.liveBytes, fresh.table.usage.liveBytes);
    }),
    { numRuns: 200 },
  );
});

test("Catalog.omissions tells a port name of 63 characters from the limit on addresses", () => {
  const ports = [{ name: "p".repeat(63), protocol: "TCP", port: 80 }] as const;
  const endpoints = Array.from({ length: 1_002 }, (_, at) => ({
    address: `10.0.${at >> 8}.${at & 255}`,
    ports: [],
  }));
  const dns = InProcess.of([
    headless("shop/db", [{ cluster: "east", endpoints: [{ address: "10.0.0.1", ports }] }]),
    headless("shop/large", [{ cluster: "east", endpoints }]),
  ]);
  assert.deepEqual(dns.catalog.omissions, [
    { service: "shop/db", recordCount: 1, longNameCount: 1, isTableFull: false },
    { service: "shop/large", recordCount: 2, longNameCount: 0, isTableFull: false },
  ]);
});

test("Catalog.omissions lists the omitted records of a service until the service is removed", () => {
  const long = "x".repeat(63);
  const dns = InProcess.of([
    headless(`${long}/${long}`, [
      {
        cluster: long,
        endpoints: [
          { address: "10.0.0.1", hostname: long },
          { address: "10.0.0.2", hostname: "a" },
        ],
      },
    ]),
  ]);
  const { omissions, omittedCount } = dns.catalog;
  assert.deepEqual(omissions, [
    {
      service: `${long}/${long}`,
      recordCount: omittedCount,
      longNameCount: omittedCount,
      isTableFull: false,
    },
  ]);
  // 63 + 1 + 63 + 1 + 63 + 1 + 63 + 5 + 16 characters are more than 253.
  assert.ok(dns.catalog.omittedCount > 0);
  const { answers } = decode(dns.ask(query(`${long}.${long}.svc.${ZONE}`, "A"), "tcp")!);
  assert.equal(answers.length, 2, "the addresses are served");
  const targets = decode(dns.ask(query(`${long}.${long}.svc.${ZONE}`, "SRV"), "tcp")!).answers;
  assert.deepEqual(
    targets.map((answer) => answer.split(" ").at(-1)),
    [`a.${long}.${long}.${long}.svc.${ZONE}`],
  );
  dns.remove(parseServiceName(`${long}/${long}`));
  assert.equal(dns.catalog.omittedCount, 0);
  assert.deepEqual(dns.catalog.omissions, []);
});

test("Catalog.retry adds a service for which the table had no room, and no name is denied until then", () => {
  const dns = InProcess.of([], { maxTableBytes: 2 ** 20 });
  const big = (name: string, count: number) =>
    headless(name, [
      {
        cluster: "east",
        endpoints: Array.from({ length: count }, (_, i) => ({
          address: `10.0.${i >> 8}.${i & 255}`,
          ports: [],
        })),
      },
    ]);
  let count = 0;
  for (; dns.catalog.unplacedCount === 0; count += 1) dns.update(big(`shop/db-${count}`, 300));
  assert.ok(count > 3);
  assert.equal(rcode(dns, "db-0.shop.svc"), "NOERROR");
  assert.equal(rcode(dns, "no.shop.svc"), "SERVFAIL");
  assert.equal(dns.catalog.retry(), false, "no retry without more room");
  dns.remove(parseServiceName("shop/db-0"));
  dns.remove(parseServiceName("shop/db-1"));
  assert.equal(dns.catalog.unplacedCount, 0);
  assert.equal(rcode(dns, `db-${count - 1}.shop.svc`), "NOERROR");
  assert.equal(rcode(dns, "no.shop.svc"), "NXDOMAIN");
});

test("Catalog.retry removes the PTR record of a service that was deleted while the table was full", () => {
  const withPod = (name: string, address: string) =>
    headless(name, [{ cluster: "east", endpoints: [{ address, hostname: "a", ports: [] }] }]);
  const dns = InProcess.of([withPod("shop/kept", "10.0.0.1"), withPod("shop/deleted", "10.0.0.1")]);
  const targets = () => decode(dns.ask(query("1.0.0.10.in-addr.arpa", "PTR"))!).answers.length;
  const put = mock.method(dns.table, "put", () => "full");
  dns.remove(parseServiceName("shop/deleted"));
  assert.equal(targets(), 2);
  put.mock.restore();
  dns.catalog.retry(true);
  assert.deepEqual([targets(), dns.catalog.unplacedCount], [1, 0]);
});
