import assert from "node:assert/strict";
import { test } from "node:test";
import { outsideZoneOptions } from "../../src/dns/outside-zone.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { MAX_OUTSIDE_ADDRESSES } from "../../src/model/outside.ts";
import { OUTSIDE_ANNOTATION } from "../../src/model/well-known-labels.ts";
import { resolveOutside } from "../../src/resolve/outside.ts";
import { EAST, makeEndpoint, makeInput, makeState, WEST } from "../resolve/builders.ts";
import { addressesIn, decode } from "./decode.ts";
import { InProcess } from "./in-process.ts";
import { UdpClient } from "./raw-clients.ts";
import { serveServices } from "./server-under-test.ts";
import { clusterSetIp, headless } from "./services.ts";
import { opt, query, type TypeName } from "./wire.ts";

const ZONE = "global.example.com";
const SETTINGS = { zone: ZONE, nameServers: ["ns-east.example.com", "ns.west.example"], ttlSeconds: 7 };
const CART = `cart.shop.${ZONE}`;
const SOA = `${ZONE} 7 SOA ns-east.example.com hostmaster.${ZONE} 7`;

function published(service: ImportedService, addresses: readonly string[], exists = true): ImportedService {
  const clusters = [{ cluster: parseClusterId("east"), addresses, because: "" }];
  return { ...service, outside: { name: "", exists, stale: false, clusters } };
}

function serve(services: readonly ImportedService[], settings = SETTINGS): InProcess {
  const { zones, content, limits, ...reply } = outsideZoneOptions(settings);
  const { ttlSeconds, negativeTtlSeconds, delegation } = reply;
  return InProcess.of(services, {
    zones,
    catalog: { content, ttlSeconds },
    reply: { ttlSeconds, negativeTtlSeconds, delegation, ...limits },
  });
}

const PODS = [{ cluster: "east", endpoints: [{ address: "10.0.0.1", hostname: "db-0" }] }];
const SERVICES = [
  published(clusterSetIp("shop/cart", ["10.96.0.7"]), ["192.0.2.1", "2001:db8::1"]),
  published(headless("shop/db", PODS, { trafficDistribution: "PreferSameZone" }), ["10.0.0.1"]),
  published(clusterSetIp("shop/empty", ["10.96.0.8"]), []),
  published(clusterSetIp("bank/vault", ["10.96.0.9"]), [], false),
  clusterSetIp("shop/orders", ["10.96.0.10"]),
];
const dns = serve(SERVICES);

function ask(name: string, type: TypeName | number) {
  return decode(dns.ask(query(name, type))!);
}

test("the outside zone answers the published addresses, and not the ClusterSet IP", () => {
  assert.deepEqual(ask(CART, "A").answers, [`${CART} 7 A 192.0.2.1`]);
  assert.deepEqual(ask(CART, "AAAA").answers, [`${CART} 7 AAAA 2001:db8::1`]);
});

test("the outside zone lists all name servers, and the first one in its SOA record", () => {
  assert.deepEqual(ask(ZONE, "NS").answers.toSorted(), [
    `${ZONE} 3600 NS ns-east.example.com`,
    `${ZONE} 3600 NS ns.west.example`,
  ]);
  assert.deepEqual(ask(ZONE, "SOA").answers, [SOA]);
});

test("the outside zone answers NODATA for a name without addresses, and for a namespace with names (RFC 8020)", () => {
  for (const [name, type] of [
    [`empty.shop.${ZONE}`, "A"],
    [`shop.${ZONE}`, "A"],
    [CART, "SRV"],
  ] as const) {
    const { rcode, answers, authorities } = ask(name, type);
    assert.deepEqual(
      { rcode, answers, authorities },
      { rcode: "NOERROR", answers: [], authorities: [SOA] },
      name,
    );
  }
});

test("the outside zone has no other name of a service, and no name without the opt-in", () => {
  const names = [
    "orders.shop",
    "vault.bank",
    "bank",
    "cart.shop.svc",
    "svc",
    "_http._tcp.cart.shop",
    "db-0.east.db.shop",
    "east.db.shop",
    "a.prefer._zone.db.shop",
    "prefer._zone.db.shop",
    "dns-version",
    "ns.dns",
  ];
  for (const name of names) assert.equal(ask(`${name}.${ZONE}`, "ANY").rcode, "NXDOMAIN", name);
  assert.equal(dns.table.usage.names, 5, "the zone, the namespace and three services");
});

test("the outside zone's server refuses other zones, reverse names and transfers, and offers no recursion", () => {
  const others = [
    "cart.shop.svc.clusterset.local",
    "1.0.0.10.in-addr.arpa",
    "10.in-addr.arpa",
    "ip6.arpa",
    "example.com",
  ];
  const RD = "0100";
  for (const packet of [
    ...others.map((name) => query(name, "ANY", { flags: RD })),
    query(ZONE, "AXFR"),
    query(ZONE, "IXFR"),
  ]) {
    const reply = dns.ask(packet, "tcp")!;
    assert.deepEqual([decode(reply).rcode, reply[3]! & 0x80, reply.length], ["REFUSED", 0, packet.length]);
  }
});

test("the outside zone answers 8 addresses of a large service, and all of them in turn", () => {
  const addresses = Array.from({ length: 100 }, (_, at) => `10.0.0.${at}`);
  const large = serve([published(clusterSetIp("shop/cart", []), addresses)]);
  const seen = new Set<string>();
  for (let round = 0; round < 500; round += 1) {
    const reply = large.ask(query(CART, round % 2 === 0 ? "A" : "ANY", { opt: opt({ size: 4_096 }) }))!;
    assert.deepEqual([new Set(addressesIn(reply)).size, decode(reply).truncated], [8, false]);
    for (const address of addressesIn(reply)) seen.add(address);
  }
  assert.equal(seen.size, addresses.length);
});

test("clusters share a full name of the outside zone, and the report has exactly the addresses that are served", () => {
  for (const [family, type, addressOf] of [
    ["IPv4", "A", (network: number, at: number) => `10.${network}.${at >> 7}.${at % 128}`],
    ["IPv6", "AAAA", (network: number, at: number) => `fd00:${network}::${(at + 1).toString(16)}`],
  ] as const) {
    const record = { annotations: [[OUTSIDE_ANNOTATION, "Pods"]], ipFamilies: [family] } as const;
    const many = Array.from({ length: 4_200 }, (_, at) => makeEndpoint(addressOf(1, at)));
    const states = [makeState(EAST, record, many), makeState(WEST, record, [makeEndpoint(addressOf(2, 1))])];
    const rules = { zone: ZONE, isNamespaceServed: () => true, whyRefused: () => undefined };
    const { outside } = resolveOutside(makeInput(states), states, rules)!;
    const [east, west] = outside.clusters;
    const room = MAX_OUTSIDE_ADDRESSES[family] - 1;
    assert.equal(east!.because, `its ready pods; the name has room for ${room} of its 4200 addresses`);
    assert.deepEqual([east!.addresses.length, west!.addresses.length], [room, 1]);
    const large = serve([{ ...clusterSetIp("shop/cart", []), outside }]);
    assert.equal(large.catalog.omittedCount, 0);
    const answered = addressesIn(large.ask(query(CART, type))!);
    assert.equal(answered.length, 8);
  }
});

test("the outside zone sends at most 512 bytes over UDP, also with the longest names", () => {
  const long = (letter: string) => `${letter.repeat(63)}.${letter.repeat(61)}`;
  const zone = long("z");
  const label = "x".repeat(63);
  const addresses = Array.from({ length: 20 }, (_, at) => `2001:db8::${at + 1}`);
  const settings = { zone, nameServers: ["a", "b", "c", "d", "e"].map(long), ttlSeconds: 5 };
  const longest = serve([published(clusterSetIp(`${label}/${label}`, []), addresses)], settings);
  const edns = { opt: opt({ size: 4_096 }) };
  for (const name of [zone, `${label}.${label}.${zone}`, `${label}.${"y".repeat(63)}.${zone}`])
    for (const type of ["A", "AAAA", "ANY", "NS", "SOA"] as const)
      assert.ok(longest.ask(query(name, type, edns))!.length <= 512, `${type} ${name}`);
  assert.equal(addressesIn(longest.ask(query(`${label}.${label}.${zone}`, "AAAA", edns))!).length, 8);
});

test("the outside zone loses a name, and its namespace, when the opt-in ends", () => {
  const changing = serve([SERVICES[0]!]);
  changing.update(clusterSetIp("shop/cart", ["10.96.0.7"]));
  for (const name of [CART, `shop.${ZONE}`])
    assert.equal(decode(changing.ask(query(name, "A"))!).rcode, "NXDOMAIN");
});

test("DnsServer.expectServices makes unknown names fail instead of denying them", async () => {
  await using server = await serveServices(SERVICES, outsideZoneOptions(SETTINGS));
  await using client = await UdpClient.open(server.addresses[0]!);
  const rcodeOf = async (name: string) => decode(await client.ask(query(name, "A"))).rcode;
  server.expectServices(true);
  assert.deepEqual([await rcodeOf(CART), await rcodeOf(`new.shop.${ZONE}`)], ["NOERROR", "SERVFAIL"]);
  server.expectServices(false);
  assert.equal(await rcodeOf(`new.shop.${ZONE}`), "NXDOMAIN");
});
