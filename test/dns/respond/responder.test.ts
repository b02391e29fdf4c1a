import assert from "node:assert/strict";
import { test } from "node:test";
import type { Port } from "../../../src/model/record.ts";
import * as fc from "../../support/fast-check.ts";
import { type Decoded, decode } from "../decode.ts";
import { InProcess } from "../in-process.ts";
import { clusterSetIp, headless } from "../services.ts";
import { bytes, opt, option, query, question, type TypeName } from "../wire.ts";

const ZONE = "clusterset.local";
const EDNS = { opt: opt() };

function ask(dns: InProcess, text: string, type: TypeName, transport: "udp" | "tcp" = "tcp"): Decoded {
  return decode(dns.ask(query(text, type), transport)!);
}

test("Responder answers SERVFAIL with Not Ready in its zones until it is synced (RFC 8914, 4.15)", () => {
  const dns = new InProcess();
  dns.update(clusterSetIp("shop/cart", ["10.1.2.3"]));
  for (const name of ["cart.shop.svc.clusterset.local", "no.clusterset.local", ZONE]) {
    const encoded = question(name, "A");
    const expected = bytes(
      "1234 8002 0001 0000 0000 0001",
      encoded,
      opt({ options: option(15, bytes("000e")) }),
    );
    assert.deepEqual(dns.ask(query(name, "A", EDNS)), expected);
  }
  assert.equal(ask(dns, "www.example.com", "A").rcode, "REFUSED");
  dns.table.markSynced();
  assert.deepEqual(ask(dns, "cart.shop.svc.clusterset.local", "A").answers, [
    "cart.shop.svc.clusterset.local 5 A 10.1.2.3",
  ]);
});

test("Responder with negativeTtlSeconds 0 uses TTL 0 for denials that may soon be outdated", () => {
  const services = [
    clusterSetIp("shop/cart", ["10.1.2.3"]),
    clusterSetIp("shop/pending", []),
    headless("shop/empty", [{ cluster: "east", endpoints: [{ address: "10.0.0.1", ready: false }] }]),
  ];
  const dns = InProcess.of(services, { reply: { negativeTtlSeconds: 0 } });
  const ttlOf = (name: string, type: TypeName) => {
    const [soa = ""] = ask(dns, `${name}.${ZONE}`, type).authorities;
    return soa.split(" ")[1];
  };
  assert.equal(ttlOf("no.shop.svc", "A"), "0");
  assert.equal(ttlOf("empty.shop.svc", "A"), "0");
  assert.equal(ttlOf("pending.shop.svc", "A"), "0", "no ClusterSet IP yet");
  assert.equal(ttlOf("shop.svc", "A"), "0");
  assert.equal(ttlOf("_http._tcp.cart.shop.svc", "A"), "1");
  assert.equal(ttlOf("cart.shop.svc", "AAAA"), "1", "only an address of the other family");
});

test("Responder answers SERVFAIL instead of NXDOMAIN while a service has no room in the table", () => {
  const dns = InProcess.of([clusterSetIp("shop/cart", ["10.1.2.3"])]);
  dns.table.setIncomplete(true);
  assert.equal(ask(dns, `no.shop.svc.${ZONE}`, "A").rcode, "SERVFAIL");
  assert.equal(ask(dns, `cart.shop.svc.${ZONE}`, "A").rcode, "NOERROR");
  assert.equal(ask(dns, "www.example.com", "A").rcode, "REFUSED");
});

test("Responder.replyKey is equal for all denials with the same response code, and different for answers", () => {
  const dns = InProcess.of([clusterSetIp("shop/cart", ["10.1.2.3"])]);
  const keyOf = (name: string, type: Parameters<typeof ask>[2]) => {
    ask(dns, `${name}.${ZONE}`, type);
    return dns.responder.replyKey;
  };
  const absentTypes = (["TXT", "MX", "CAA", "PTR"] as const).map((type) => keyOf("cart.shop.svc", type));
  assert.equal(new Set([...absentTypes, keyOf("shop.svc", "A")]).size, 1);
  assert.equal(keyOf("no.shop.svc", "A"), keyOf("nor.this.svc", "AAAA"));
  assert.notEqual(keyOf("cart.shop.svc", "A"), keyOf("cart.shop.svc", "SRV"));
});

test("Responder answers the same names in each zone", () => {
  const dns = InProcess.of([clusterSetIp("shop/cart", ["10.1.2.3"])], {
    zones: [ZONE, "eu.clusterset.local", "mesh.example"],
  });
  for (const zone of [ZONE, "eu.clusterset.local", "mesh.example"]) {
    assert.deepEqual(ask(dns, `_http._tcp.cart.shop.svc.${zone}`, "SRV").answers, [
      `_http._tcp.cart.shop.svc.${zone} 5 SRV 0 1 80 cart.shop.svc.${zone}`,
    ]);
    assert.deepEqual(ask(dns, `no.svc.${zone}`, "A").authorities, [
      `${zone} 1 SOA ns.dns.${zone} hostmaster.${zone} 1`,
    ]);
  }
});

test("Responder answers NS with the addresses of the name server", () => {
  const dns = InProcess.of([], { catalog: { nameServers: ["10.96.0.53", "fd00::53"] } });
  assert.deepEqual(ask(dns, ZONE, "NS").answers, [`${ZONE} 5 NS ns.dns.${ZONE}`]);
  assert.deepEqual(ask(dns, ZONE, "NS").additionals, [
    `ns.dns.${ZONE} 5 A 10.96.0.53`,
    `ns.dns.${ZONE} 5 AAAA fd00::53`,
  ]);
  assert.deepEqual(ask(dns, `ns.dns.${ZONE}`, "AAAA").answers, [`ns.dns.${ZONE} 5 AAAA fd00::53`]);
});

test("Responder increments the serial for each batch that changes an answer (RFC 1982)", () => {
  const dns = InProcess.of([]);
  const serial = () => dns.ask(query(ZONE, "SOA"))!.subarray(-20).readUInt32BE(0);
  const before = serial();
  dns.update(clusterSetIp("shop/cart", ["10.1.2.3"]));
  assert.equal(serial(), before + 1);
  dns.update(clusterSetIp("shop/cart", ["10.1.2.3"], undefined, { labels: [["a", "b"]] }));
  assert.equal(serial(), before + 1, "no answer changed");
});

test("Responder sends the preferred tier first, and rotates equal ones (KEP-1645)", () => {
  const endpoints = (third: number, count: number) =>
    Array.from({ length: count }, (_, i) => ({ address: `10.0.${third}.${i}` }));
  const dns = InProcess.of([
    headless("shop/db", [
      { cluster: "own", tier: 0, endpoints: endpoints(0, 4) },
      { cluster: "far", tier: 3, endpoints: endpoints(3, 3) },
    ]),
  ]);
  const firsts = new Map<string, number>();
  for (let i = 0; i < 1_600; i += 1) {
    const answers = ask(dns, `db.shop.svc.${ZONE}`, "A").answers.map((answer) => answer.split(" ").at(-1)!);
    assert.equal(new Set(answers).size, 7);
    assert.deepEqual(
      answers.map((address) => address.split(".")[2]),
      ["0", "0", "0", "0", "3", "3", "3"],
    );
    firsts.set(answers[0]!, (firsts.get(answers[0]!) ?? 0) + 1);
  }
  for (const count of firsts.values()) assert.ok(count > 310 && count < 490, `${count} of 400`);
  assert.equal(firsts.size, 4);
});

test("Responder rotates records of different lengths", () => {
  const hostnames = ["a", "bbbbbbbbbb", "cc", "ddddd"];
  const endpoints = hostnames.map((hostname, i) => ({ address: `10.0.0.${i}`, hostname }));
  const dns = InProcess.of([headless("shop/db", [{ cluster: "own", endpoints }])]);
  const orders = new Set<string>();
  for (let i = 0; i < 200; i += 1) {
    const { answers } = ask(dns, `db.shop.svc.${ZONE}`, "SRV");
    const targets = answers.map((answer) => answer.split(" ").at(-1)!.split(".")[0]!);
    assert.deepEqual([...targets].sort(), [...hostnames].sort());
    orders.add(targets.join());
  }
  assert.equal(orders.size, 4);
});

/** UDP payload sizes that clients advertise. `undefined` is a client without EDNS. */
const UDP_SIZES = [undefined, 512, 700, 1_232, 4_096];

test("Responder truncates to as many complete records as fit, for any type and length (RFC 2181, 9)", () => {
  const hostnames = Array.from({ length: 120 }, (_, i) => `pod-${"x".repeat(i % 37)}-${i}`);
  const ofFamily = (prefix: string) =>
    hostnames.map((hostname, i) => ({ address: `${prefix}${i}`, hostname }));
  const dns = InProcess.of([
    headless("shop/db", [{ cluster: "east", endpoints: [...ofFamily("10.0.0."), ...ofFamily("fd00::")] }]),
  ]);
  for (const type of ["A", "AAAA", "SRV"] as const) {
    const whole = ask(dns, `db.shop.svc.${ZONE}`, type).answers;
    assert.equal(whole.length, 120);
    for (const size of UDP_SIZES) {
      const options = size === undefined ? {} : { opt: opt({ size }) };
      const reply = dns.ask(query(`db.shop.svc.${ZONE}`, type, options))!;
      const { answers, additionals, truncated, hasOpt } = decode(reply);
      assert.deepEqual([truncated, additionals, hasOpt], [true, [], size !== undefined]);
      assert.equal(new Set(answers).size, answers.length);
      assert.ok(answers.every((answer) => whole.includes(answer)));
      const room = Math.min(size ?? 512, 1_232) - reply.length;
      const omitted = whole.filter((answer) => !answers.includes(answer));
      const smallestBytes = Math.min(...omitted.map((answer) => recordBytes(type, answer)));
      assert.ok(room >= 0 && room < smallestBytes, `${type} ${size}: ${room} bytes left of ${smallestBytes}`);
    }
  }
});

/** Size of a record with a compressed owner. SRV targets are not compressed. */
function recordBytes(type: "A" | "AAAA" | "SRV", answer: string): number {
  const target = answer.split(" ").at(-1)!;
  return 12 + { A: 4, AAAA: 16, SRV: 6 + target.length + 2 }[type];
}

test("Responder distributes the endpoints in truncated replies, with the preferred tier first", () => {
  const tier = (third: number, count: number) =>
    Array.from({ length: count }, (_, i) => ({ address: `10.0.${third}.${i}` }));
  const dns = InProcess.of([
    headless("shop/db", [
      { cluster: "own", tier: 0, endpoints: tier(0, 10) },
      { cluster: "far", tier: 2, endpoints: tier(2, 40) },
    ]),
  ]);
  const counts = new Map<string, number>();
  for (let i = 0; i < 2_000; i += 1) {
    const { answers } = ask(dns, `db.shop.svc.${ZONE}`, "A", "udp");
    const addresses = answers.map((answer) => answer.split(" ").at(-1)!);
    assert.ok(addresses.slice(0, 10).every((address) => address.startsWith("10.0.0.")));
    for (const address of addresses.slice(10)) counts.set(address, (counts.get(address) ?? 0) + 1);
  }
  assert.equal(counts.size, 40);
  const [least, most] = [Math.min(...counts.values()), Math.max(...counts.values())];
  assert.ok(most < 1.3 * least, `between ${least} and ${most} times`);
});

test("Responder omits the additional records before it truncates (RFC 2181, 9)", () => {
  const dns = new InProcess();
  const seen = new Set<string>();
  for (let count = 1; count < 40; count += 1) {
    const endpoints = Array.from({ length: count }, (_, i) => ({
      address: `10.0.0.${i}`,
      hostname: `db-${i}`,
    }));
    dns.update(headless("shop/db", [{ cluster: "east", endpoints }]));
    dns.table.markSynced();
    const reply = dns.ask(query(`db.shop.svc.${ZONE}`, "SRV", EDNS))!;
    const { answers, additionals, truncated, hasOpt } = decode(reply);
    assert.ok(reply.length <= 1_232 && hasOpt);
    seen.add(`${answers.length === count} ${additionals.length === count} ${truncated}`);
    if (truncated) assert.deepEqual(additionals, []);
    else assert.ok(additionals.length === count || additionals.length === 0);
    const overTcp = ask(dns, `db.shop.svc.${ZONE}`, "SRV");
    assert.deepEqual([overTcp.answers.length, overTcp.additionals.length], [count, count]);
  }
  assert.deepEqual([...seen], ["true true false", "true false false", "false false true"]);
});

test("Responder sends the addresses of at most 64 targets", () => {
  const endpoints = Array.from({ length: 65 }, (_, i) => ({ address: `10.0.0.${i}`, hostname: `db-${i}` }));
  const dns = InProcess.of([headless("shop/db", [{ cluster: "east", endpoints }])]);
  const { answers, additionals } = ask(dns, `db.shop.svc.${ZONE}`, "SRV");
  assert.deepEqual([answers.length, additionals.length], [65, 0]);
});

test("Responder omits an Extended DNS Error before it truncates", () => {
  // With 74 records of 16 bytes, a reply has exactly 1232 bytes without the error.
  const dns = new InProcess();
  const kinds = new Set<string>();
  for (let count = 60; count < 80; count += 1) {
    const endpoints = Array.from({ length: count }, (_, i) => ({ address: `10.0.0.${i}`, ports: [] }));
    for (const name of ["a", "ab", "abc", "abcd", "abcde", "abcdef", "abcdefg", "abcdefgh"]) {
      dns.update(headless(`shop/${name}`, [{ cluster: "w", verdict: "unreachable", endpoints }]));
      dns.table.markSynced();
      const reply = dns.ask(query(`${name}.shop.svc.${ZONE}`, "A", EDNS))!;
      assert.ok(reply.length <= 1_232);
      const hasEde = reply.subarray(-6).equals(bytes("000f 0002 0003"));
      const { truncated } = decode(reply);
      assert.ok(!(truncated && hasEde));
      kinds.add(truncated ? "truncated" : hasEde ? "with error" : "without error");
    }
  }
  assert.deepEqual([...kinds].sort(), ["truncated", "with error", "without error"]);
});

test("Responder limits the TTL of a stale answer to 5 s", () => {
  const endpoints = [{ address: "10.0.0.1" }];
  const services = [
    headless("shop/db", [{ cluster: "east", endpoints }]),
    headless("shop/old", [{ cluster: "west", verdict: "unreachable", endpoints }]),
  ];
  const dns = InProcess.of(services, { catalog: { ttlSeconds: 60 } });
  assert.deepEqual(ask(dns, `db.shop.svc.${ZONE}`, "A").answers, [`db.shop.svc.${ZONE} 60 A 10.0.0.1`]);
  assert.deepEqual(ask(dns, `old.shop.svc.${ZONE}`, "A").answers, [`old.shop.svc.${ZONE} 5 A 10.0.0.1`]);
});

test("Responder sends 1000 addresses over TCP, and at most 65535 bytes", () => {
  const endpoints = Array.from({ length: 1_000 }, (_, i) => ({
    address: `10.0.${i >> 8}.${i & 0xff}`,
    hostname: `a-rather-long-host-name-for-number-${i}`,
  }));
  const dns = InProcess.of([headless("shop/db", [{ cluster: "east", endpoints }])]);
  assert.equal(ask(dns, `db.shop.svc.${ZONE}`, "A").answers.length, 1_000);
  const srv = dns.ask(query(`db.shop.svc.${ZONE}`, "SRV", EDNS), "tcp")!;
  const { answers, truncated } = decode(srv);
  assert.ok(srv.length <= 65_535 && srv.length > 64_000 && !truncated);
  assert.equal(
    dns.catalog.omittedCount,
    2 * (1_000 - answers.length),
    "at the name of the service and at that of the port",
  );
});

test("Responder limits the amplification over UDP to a factor of 24", () => {
  const endpoints = Array.from({ length: 76 }, (_, i) => ({ address: `10.0.0.${i}`, ports: [] }));
  const names = Array.from({ length: 20 }, (_, i) => `${"x".repeat(i + 1)}/${"y".repeat(i + 1)}`);
  const services = names.flatMap((name) =>
    [10, 30, 60, 76].map((count) =>
      headless(`${name}${count}`, [{ cluster: "east", endpoints: endpoints.slice(0, count) }]),
    ),
  );
  const dns = InProcess.of(services);
  for (const { service } of services) {
    const [namespace, name] = service.split("/");
    for (const options of [{}, EDNS]) {
      for (const type of ["A", "ANY", "SRV"] as const) {
        const packet = query(`${name}.${namespace}.svc.${ZONE}`, type, options);
        assert.ok(dns.ask(packet)!.length / packet.length < 24);
      }
    }
  }
});

test("Responder counts its replies", () => {
  const dns = InProcess.of([clusterSetIp("shop/cart", ["10.1.2.3"])]);
  dns.ask(query(`cart.shop.svc.${ZONE}`, "A"));
  dns.ask(query(`cart.shop.svc.${ZONE}`, "TYPE1000"), "tcp");
  dns.ask(query(`no.shop.svc.${ZONE}`, "SRV"));
  dns.ask(query(ZONE, "SOA", { opt: opt({ version: 1 }) }));
  dns.ask(Buffer.alloc(3));
  const { queries, dropped, replyBytes } = dns.counts;
  assert.deepEqual(queries, [
    { transport: "udp", type: "A", rcode: "NOERROR", count: 1 },
    { transport: "udp", type: "SRV", rcode: "NXDOMAIN", count: 1 },
    { transport: "udp", type: "SOA", rcode: "BADVERS", count: 1 },
    { transport: "tcp", type: "other", rcode: "NOERROR", count: 1 },
  ]);
  assert.equal(dropped.malformed, 1);
  assert.ok(replyBytes.udp.sum > 100 && replyBytes.tcp.sum > 50);
  assert.deepEqual(replyBytes.udp.buckets, [2, 1, 0, 0, 0, 0, 0, 0]);
  assert.equal(replyBytes.tcp.buckets.length, replyBytes.tcp.bounds.length + 1);
});

const label = fc.stringMatching(/^[a-z]([-a-z0-9]{0,8}[a-z0-9])?$/);
const portSketch = fc.record({
  name: fc.constantFrom("http", "grpc", "dns", ""),
  protocol: fc.constantFrom("TCP", "UDP", "SCTP"),
  port: fc.integer({ min: 1, max: 65_535 }),
}) satisfies fc.Arbitrary<Port>;
const address = fc.oneof(
  fc.ipV4(),
  fc.ipV6().map((text) => new URL(`http://[${text}]`).hostname.slice(1, -1)),
);

test("Responder sends the records of KEP-1645 for any ClusterSetIP service", async () => {
  await fc.assert(
    fc.property(
      fc.record({
        namespace: label,
        name: label,
        ip: address,
        ports: fc.array(portSketch, { maxLength: 4 }),
      }),
      ({ namespace, name, ip, ports }) => {
        const dns = InProcess.of([clusterSetIp(`${namespace}/${name}`, [ip], ports)]);
        const base = `${name}.${namespace}.svc.${ZONE}`;
        const [has, lacks] = ip.includes(":") ? (["AAAA", "A"] as const) : (["A", "AAAA"] as const);
        assert.deepEqual(ask(dns, base, has).answers, [`${base} 5 ${has} ${ip}`]);
        assert.deepEqual([ask(dns, base, lacks).rcode, ask(dns, base, lacks).answers], ["NOERROR", []]);
        const named = ports.filter((port) => port.name !== "");
        const distinct = new Set(named.map(({ port }) => `${base} 5 SRV 0 1 ${port} ${base}`));
        assert.deepEqual(new Set(ask(dns, base, "SRV").answers), distinct);
        for (const { name: portName, protocol } of named) {
          const owner = `_${portName}._${protocol.toLowerCase()}.${base}`;
          assert.ok(ask(dns, owner, "SRV").answers.length > 0);
          assert.deepEqual(ask(dns, owner, "SRV").additionals, [`${base} 5 ${has} ${ip}`]);
        }
      },
    ),
    { numRuns: 100 },
  );
});

test("Responder resolves each SRV target of any headless service", async () => {
  const endpoint = fc.record({
    address,
    hostname: fc.option(label, { nil: undefined }),
    ports: fc.array(portSketch, { maxLength: 2 }),
    ready: fc.boolean(),
    listed: fc.boolean(),
  });
  const cluster = fc.record({
    cluster: fc.constantFrom("east", "west", "c1.reg2", "reg2"),
    tier: fc.constantFrom(0, 1, 2, 3),
    endpoints: fc.uniqueArray(endpoint, { maxLength: 4, selector: (one) => one.address }),
  });
  await fc.assert(
    fc.property(fc.uniqueArray(cluster, { maxLength: 3, selector: (one) => one.cluster }), (sketches) => {
      const clusters = sketches.map(({ endpoints, ...rest }) => ({
        ...rest,
        endpoints: endpoints.map(({ hostname, listed, ...one }) => ({
          ...one,
          listed: listed && one.ready,
          ...(hostname !== undefined && { hostname }),
        })),
      }));
      const dns = InProcess.of([headless("shop/db", clusters)]);
      const base = `db.shop.svc.${ZONE}`;
      const listed = clusters.flatMap(({ endpoints }) => endpoints.filter((one) => one.listed));
      const replies = (["A", "AAAA"] as const).map((type) => ask(dns, base, type));
      const isAnyReady = clusters.some(({ endpoints }) => endpoints.some(({ ready }) => ready));
      assert.equal(replies[0]!.rcode, isAnyReady ? "NOERROR" : "NXDOMAIN");
      assert.deepEqual(
        new Set(replies.flatMap(({ answers }) => answers.map((answer) => answer.split(" ").at(-1)))),
        new Set(listed.map((one) => one.address)),
      );
      for (const answer of ask(dns, base, "SRV").answers) {
        const target = answer.split(" ").at(-1)!;
        const found = (["A", "AAAA"] as const).flatMap((type) => ask(dns, target, type).answers);
        assert.ok(found.length > 0, `${target} resolves`);
      }
    }),
    { numRuns: 100 },
  );
});
