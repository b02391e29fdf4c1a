import type { ImportedService, Nearness } from "../../src/model/imported-service.ts";
import { type ClusterSketch, clusterSetIp, headless } from "./services.ts";
import { bytes, name, opt, option, query, question, record, type TypeName, uint16 } from "./wire.ts";

/** Exact packets and their exact replies, for all backends and both transports. The TTL is 5 s, and the negative TTL is 1 s. */
export const ZONE = "clusterset.local";
export const SERIAL = 0x69_55_b9_01;
export const CART = "cart.shop.svc.clusterset.local";
const FAR = `_sql._tcp.far.shop.svc.${ZONE}`;
const LONG = `_sql._tcp.long.shop.svc.${ZONE}`;

const TIERS = [0, 1, 2, 3] as const;

export const SERVICES: readonly ImportedService[] = [
  clusterSetIp("shop/cart", ["10.1.2.3"]),
  clusterSetIp("web/shop", ["10.1.2.4"]),
  headless("shop/db", [
    {
      cluster: "east",
      endpoints: [
        { address: "10.0.0.1", hostname: "db-0", ports: [{ name: "sql", protocol: "TCP", port: 5_432 }] },
      ],
    },
  ]),
  headless("shop/mid", [{ cluster: "east", endpoints: addresses(40) }]),
  headless("shop/big", [{ cluster: "east", endpoints: addresses(100) }]),
  headless("shop/stale", [
    { cluster: "west", verdict: "unreachable", endpoints: [{ address: "10.0.9.9", hostname: "w-0" }] },
  ]),
  clusterSetIp("shop/dual", ["10.1.2.6", "fd00::6"]),
  clusterSetIp("shop/new", []),
  clusterSetIp("com/x", ["10.1.2.5"]),
  headless("shop/none", [{ cluster: "east", endpoints: [{ address: "10.0.0.7", ready: false }] }]),
  headless("shop/dotted", [{ cluster: "east.eu", endpoints: [{ address: "10.0.0.8", hostname: "pod-0" }] }]),
  headless(
    "shop/far",
    TIERS.map((tier) => tierCluster(tier, farHost(tier))),
  ),
  headless(
    "shop/long",
    TIERS.map((tier) => tierCluster(tier, longHost(tier))),
  ),
];

/** Returns a cluster with one endpoint. Each tier has only one endpoint, so that the order in a reply is fixed. */
function tierCluster(tier: Nearness, hostname: string): ClusterSketch {
  const ports = [{ name: "sql", protocol: "TCP" as const, port: 5_432 }];
  return { cluster: `c${tier}`, tier, endpoints: [{ address: `10.3.0.${tier}`, hostname, ports }] };
}

/** Returns a host name. Four SRV records with such names fit into 512 bytes, but not together with their addresses. */
function farHost(tier: number): string {
  return `far-${tier}-${"x".repeat(34)}`;
}

/** Returns a host name. Three SRV records with such names fit into 512 bytes, but four do not. */
function longHost(tier: number): string {
  return `long-${tier}-`.padEnd(63, "x");
}

function addresses(count: number): { address: string }[] {
  return Array.from({ length: count }, (_, i) => ({ address: `10.2.0.${i + 1}` }));
}

export interface WireCase {
  readonly name: string;
  readonly send: Uint8Array;
  /** If undefined, the server sends no reply. Over TCP, it also ends the connection. */
  readonly expect: Uint8Array | undefined;
  /** Set only for cases that depend on the maximum size of a transport. */
  readonly only?: "udp" | "tcp";
}

function wireCase(
  name: string,
  send: Uint8Array,
  expect: Uint8Array | undefined,
  only?: WireCase["only"],
): WireCase {
  return { name, send, expect, ...(only === undefined ? {} : { only }) };
}

const CART_A = record("A", 5, "0a01 0203");
const ONE_QUESTION = "1234 0000 0001 0000 0000 0000";
const FORMERR = headerOnly("8001");

function headerOnly(flags: string): Uint8Array {
  return bytes("1234", flags, "0000 0000 0000 0000");
}

function positive(questionBytes: Uint8Array, ...answers: readonly Uint8Array[]): Uint8Array {
  return bytes("1234 8400 0001", uint16(answers.length), "0000 0000", questionBytes, ...answers);
}

function noData(questionBytes: Uint8Array): Uint8Array {
  return bytes("1234 8400 0001 0000 0001 0000", questionBytes, soa(zoneAt(questionBytes)));
}

function nxDomain(questionBytes: Uint8Array): Uint8Array {
  return bytes("1234 8403 0001 0000 0001 0000", questionBytes, soa(zoneAt(questionBytes)));
}

/** An error reply that contains the question, without the flag AA. */
function failure(rcode: number, questionBytes: Uint8Array): Uint8Array {
  return bytes("1234 80", Uint8Array.of(rcode), "0001 0000 0000 0000", questionBytes);
}

function withOpt(reply: Uint8Array, optRecord: Uint8Array): Uint8Array {
  const copy = bytes(reply, optRecord);
  copy.writeUInt16BE(copy.readUInt16BE(10) + 1, 10);
  return copy;
}

/** Returns the zone's SOA record. Its owner is the name at this offset of the message. */
function soa(at: number, ttl = 1): Buffer {
  const pointer = uint16(0xc000 | at);
  const serial = Buffer.alloc(4);
  serial.writeUInt32BE(SERIAL);
  const primary = bytes("02 6e73 03 646e73", pointer);
  const mailbox = bytes("0a 686f73746d6173746572", pointer);
  const data = bytes(primary, mailbox, serial, "00001c20 00000708 00015180 00000001");
  return bytes(pointer, "0006 0001 0000", uint16(ttl), uint16(data.length), data);
}

/** Returns the offset of the zone's name in a message with this question. */
function zoneAt(questionBytes: Uint8Array): number {
  return 12 + questionBytes.length - 4 - name(ZONE).length;
}

/** Returns a name in the zone that has exactly this many bytes, including the root label. */
function longName(totalBytes: number): string {
  const labels: string[] = [];
  for (let left = totalBytes - name(ZONE).length; left > 0;) {
    const size = left > 64 ? Math.min(64, left - 2) : left;
    labels.push("x".repeat(size - 1));
    left -= size;
  }
  return [...labels, ZONE].join(".");
}

function headerCases(): WireCase[] {
  const tooShort = Array.from({ length: 12 }, (_, length) => query(CART, "A").subarray(0, length));
  const opcodes = Array.from({ length: 15 }, (_, i) => i + 1);
  const update = bytes("1234 2800 0001 0000 0001 0000", question(ZONE, "SOA"), record("A", 5, "0a000001"));
  return [
    ...tooShort.map((send) =>
      wireCase(
        `drops a datagram of ${send.length} bytes: no header (RFC 1035, 4.1.1)`,
        send,
        undefined,
        "udp",
      ),
    ),
    wireCase(
      "drops a response: an answer to a response could cause a loop (RFC 1035, 4.1.1)",
      query(CART, "A", { flags: "8000" }),
      undefined,
    ),
    wireCase(
      "drops a response with an error (RFC 1035, 4.1.1)",
      query(CART, "A", { flags: "8001" }),
      undefined,
    ),
    ...opcodes.flatMap((opcode) => {
      const flags = (opcode << 11).toString(16).padStart(4, "0");
      const reply = headerOnly((0x8004 | (opcode << 11)).toString(16));
      return [
        wireCase(`answers NOTIMP to opcode ${opcode} (RFC 8906, 3.1.4)`, query(CART, "A", { flags }), reply),
        wireCase(
          `answers NOTIMP to opcode ${opcode} alone (RFC 8906, 3.1.4)`,
          bytes("1234", flags, "0000 0000 0000 0000"),
          reply,
        ),
      ];
    }),
    wireCase("answers NOTIMP to a well-formed UPDATE (RFC 2136)", update, headerOnly("a804")),
    ...[0, 3, 254, 255].flatMap((qclass) => [
      wireCase(
        `answers NOTIMP to UPDATE in class ${qclass} (RFC 8906, 3.1.4)`,
        query(ZONE, "SOA", { flags: "2800", class: qclass }),
        headerOnly("a804"),
      ),
      wireCase(
        `answers NOTIMP to NOTIFY in class ${qclass} (RFC 8906, 3.1.4)`,
        query(ZONE, "SOA", { flags: "2000", class: qclass }),
        headerOnly("a004"),
      ),
    ]),
    ...Object.entries({ AA: "0400", TC: "0200", RA: "0080", Z: "0040", AD: "0020", CD: "0010" }).map(
      ([flag, flags]) =>
        wireCase(
          `answers a query with flag ${flag}, and clears it (RFC 8906, 3.1.3)`,
          query(CART, "A", { flags }),
          positive(question(CART, "A"), CART_A),
        ),
    ),
    wireCase(
      "answers a query with all flags, and clears them (RFC 8906, 3.1.3)",
      query(CART, "A", { flags: "06f0" }),
      positive(question(CART, "A"), CART_A),
    ),
    wireCase(
      "copies RD, and does not set RA (RFC 1035, 4.1.1)",
      query(CART, "A", { flags: "0100" }),
      bytes("1234 8500 0001 0001 0000 0000", question(CART, "A"), CART_A),
    ),
    ...[0, 0xffff].map((id) =>
      wireCase(
        `copies id ${id} (RFC 1035, 4.1.1)`,
        query(CART, "A", { id }),
        bytes(uint16(id), "8400 0001 0001 0000 0000", question(CART, "A"), CART_A),
      ),
    ),
  ];
}

function countCases(): WireCase[] {
  const questionBytes = question(CART, "A");
  return [
    wireCase("answers FORMERR to no question (RFC 9619)", bytes("1234 0000 0000 0000 0000 0000"), FORMERR),
    wireCase(
      "answers FORMERR to two questions (RFC 9619)",
      bytes("1234 0000 0002 0000 0000 0000", questionBytes, question(CART, "AAAA")),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to the same question twice (RFC 9619)",
      bytes("1234 0000 0002 0000 0000 0000", questionBytes, questionBytes),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a question count of 65535 (RFC 9619)",
      bytes("1234 0000 ffff 0000 0000 0000", questionBytes),
      FORMERR,
    ),
    ...["0001 0000 0000", "0000 0001 0000", "0000 0000 0001", "0000 0000 ffff", "ffff ffff ffff"].map(
      (counts) =>
        wireCase(
          `answers FORMERR to missing records: ${counts} (RFC 1035, 4.1)`,
          bytes("1234 0000 0001", counts, questionBytes),
          FORMERR,
        ),
    ),
    wireCase(
      "ignores a record in the answer section (as BIND and Knot do)",
      bytes("1234 0000 0001 0001 0000 0000", questionBytes, CART_A),
      positive(questionBytes, CART_A),
    ),
    wireCase(
      "answers FORMERR to two records in the answer section (as miekg/dns does)",
      bytes("1234 0000 0001 0002 0000 0000", questionBytes, CART_A, CART_A),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to two records in the authority section (as miekg/dns does)",
      bytes("1234 0000 0001 0000 0002 0000", questionBytes, CART_A, CART_A),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to three records in the additional section (as miekg/dns does)",
      bytes("1234 0000 0001 0000 0000 0003", questionBytes, CART_A, CART_A, CART_A),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a record whose data is longer than the packet (RFC 1035, 4.1.3)",
      bytes("1234 0000 0001 0001 0000 0000", questionBytes, CART_A.subarray(0, -1)),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a record that ends in its fixed part (RFC 1035, 4.1.3)",
      bytes("1234 0000 0001 0001 0000 0000", questionBytes, CART_A.subarray(0, 7)),
      FORMERR,
    ),
    wireCase(
      "ignores bytes after the last record, and does not copy them (as BIND and NSD do)",
      bytes(query(CART, "A"), "deadbeef"),
      positive(questionBytes, CART_A),
    ),
  ];
}

function nameCases(): WireCase[] {
  const dotted = bytes("09 636172742e73686f70", name(`svc.${ZONE}`), "0001 0001");
  const nul = bytes("05 6361727400", name(`shop.svc.${ZONE}`), "0001 0001");
  const high = bytes("04 ff617274", name(`shop.svc.${ZONE}`), "0001 0001");
  // This label is U+212A KELVIN SIGN. In Unicode, its lower case begins with "k", and that of U+0130 begins with "i". DNS changes
  // the case of ASCII letters only.
  const kelvin = bytes("03 e284aa", name(`shop.svc.${ZONE}`), "0001 0001");
  const apex = question(ZONE, "A");
  // The last label consists of "a" and the encoded name of the zone. The question therefore seems to end with the zone.
  const mimic = bytes("01 78 12 61", name(ZONE), "0001 0001");
  return [
    wireCase(
      "answers REFUSED to a label that looks like the zone (RFC 1035, 3.1)",
      bytes(ONE_QUESTION, mimic),
      failure(5, mimic),
    ),
    wireCase(
      "answers FORMERR to a question that ends in its class (RFC 1035, 4.1.2)",
      query(CART, "A").subarray(0, -1),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a question that ends in its type (RFC 1035, 4.1.2)",
      query(CART, "A").subarray(0, -3),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a name without its root label (RFC 1035, 3.1)",
      bytes(ONE_QUESTION, name(CART).subarray(0, -1)),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a label longer than the packet (RFC 1035, 3.1)",
      bytes(ONE_QUESTION, "3f 61 62"),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a header without a question (RFC 1035, 4.1.2)",
      bytes(ONE_QUESTION),
      FORMERR,
    ),
    ...["40", "41", "80", "bf"].map((type) =>
      wireCase(
        `answers FORMERR to label type 0x${type} (RFC 6891, 5)`,
        bytes(ONE_QUESTION, type, name(CART), "0001 0001"),
        FORMERR,
      ),
    ),
    ...[
      ["to itself", "c00c 0001 0001"],
      ["forward", "c012 0001 0001 00 0001 0001"],
      ["into the header", "c000 0001 0001"],
      ["back to a label before it", "01 61 c00c 0001 0001"],
    ].map(([where, rest]) =>
      wireCase(
        `answers FORMERR to a name that points ${where} (RFC 1035, 4.1.4)`,
        bytes(ONE_QUESTION, rest!),
        FORMERR,
      ),
    ),
    wireCase(
      "answers FORMERR to a record whose owner points to itself (RFC 1035, 4.1.4)",
      bytes(
        "1234 0000 0001 0001 0000 0000",
        apex,
        uint16(0xc000 | (12 + apex.length)),
        "0001 0001 00000005 0000",
      ),
      FORMERR,
    ),
    wireCase(
      "ignores a record whose owner points back to the question (RFC 1035, 4.1.4)",
      bytes("1234 0000 0001 0001 0000 0000", question(CART, "A"), "c00c 0001 0001 00000005 0000"),
      positive(question(CART, "A"), CART_A),
    ),
    wireCase("answers FORMERR to a name of 256 bytes (RFC 1035, 2.3.4)", query(longName(256), "A"), FORMERR),
    wireCase(
      "answers NXDOMAIN to a name of 255 bytes (RFC 1035, 2.3.4)",
      query(longName(255), "A"),
      nxDomain(question(longName(255), "A")),
    ),
    ...[
      ["a dot", dotted],
      ["a NUL", nul],
      ["0xFF", high],
      ["a letter that is not ASCII", kelvin],
    ].map(([what, questionBytes]) =>
      wireCase(
        `answers NXDOMAIN to a label with ${String(what)} in it (RFC 2181, 11)`,
        bytes(ONE_QUESTION, questionBytes as Uint8Array),
        nxDomain(questionBytes as Uint8Array),
      ),
    ),
    wireCase(
      "repeats the case of the question (RFC 4343)",
      query("CaRt.sHOP.svc.ClusterSet.LOCAL", "A"),
      positive(question("CaRt.sHOP.svc.ClusterSet.LOCAL", "A"), CART_A),
    ),
  ];
}

function classCases(): WireCase[] {
  const chaos = ["version.bind", "version.server", "hostname.bind", "id.server"];
  return [
    ...[0, 3, 4, 254, 255, 1_000].map((qclass) =>
      wireCase(
        `answers REFUSED to class ${qclass} (RFC 1035, 3.2.4)`,
        query(CART, "A", { class: qclass }),
        failure(5, question(CART, "A", qclass)),
      ),
    ),
    ...chaos.map((text) =>
      wireCase(
        `does not reveal its software: ${text} (RFC 4892)`,
        query(text, "TXT", { class: 3 }),
        failure(5, question(text, "TXT", 3)),
      ),
    ),
  ];
}

function ednsCases(): WireCase[] {
  const questionBytes = question(CART, "A");
  const answer = positive(questionBytes, CART_A);
  const ask = (record: Uint8Array) => query(CART, "A", { opt: record });
  const badVersion = withOpt(failure(0, questionBytes), opt({ rcode: 1 }));
  const options = bytes(
    option(3),
    option(8, bytes("0001 0000")),
    option(9),
    option(10, bytes("0102030405060708")),
  );
  const twice = bytes("1234 0000 0001 0000 0000 0002", questionBytes, opt(), opt());
  return [
    wireCase(
      "answers a query with OPT with an OPT record, with its own payload size (RFC 6891, 6.1.1)",
      ask(opt({ size: 4_096 })),
      withOpt(answer, opt()),
    ),
    wireCase("answers BADVERS to version 1 (RFC 6891, 6.1.3)", ask(opt({ version: 1 })), badVersion),
    wireCase("answers BADVERS to version 255 (RFC 6891, 6.1.3)", ask(opt({ version: 255 })), badVersion),
    wireCase(
      "answers BADVERS before REFUSED (RFC 6891, 6.1.3)",
      query("www.example.com", "A", { opt: opt({ version: 1 }) }),
      withOpt(failure(0, question("www.example.com", "A")), opt({ rcode: 1 })),
    ),
    wireCase(
      "answers BADVERS with DO copied and other flags clear (RFC 3225)",
      ask(opt({ version: 1, flags: "8080" })),
      withOpt(failure(0, questionBytes), opt({ rcode: 1, flags: "8000" })),
    ),
    wireCase(
      "ignores an unknown option, and does not copy it (RFC 6891, 6.1.2)",
      ask(opt({ options: option(100) })),
      withOpt(answer, opt()),
    ),
    wireCase(
      "ignores NSID, Client Subnet, EXPIRE and COOKIE (RFC 5001, 7871, 7314, 7873)",
      ask(opt({ options })),
      withOpt(answer, opt()),
    ),
    ...[1, 7, 9, 41].map((length) =>
      wireCase(
        `ignores a COOKIE of ${length} bytes (RFC 7873, 5.2)`,
        ask(opt({ options: option(10, new Uint8Array(length)) })),
        withOpt(answer, opt()),
      ),
    ),
    wireCase(
      "ignores padding and keepalive (RFC 7830, RFC 7828)",
      ask(opt({ options: bytes(option(12, new Uint8Array(64)), option(11)) })),
      withOpt(answer, opt()),
    ),
    wireCase("clears unknown flags (RFC 6891, 6.1.4)", ask(opt({ flags: "0080" })), withOpt(answer, opt())),
    wireCase("copies DO (RFC 3225)", ask(opt({ flags: "8000" })), withOpt(answer, opt({ flags: "8000" }))),
    wireCase(
      "ignores the upper bits of an RCODE in a query (RFC 6891, 6.1.3)",
      ask(opt({ rcode: 0xff })),
      withOpt(answer, opt()),
    ),
    wireCase("answers FORMERR to two OPT records (RFC 6891, 6.1.1)", twice, withOpt(FORMERR, opt())),
    wireCase(
      "answers FORMERR to an OPT record in the answer section (RFC 6891, 6.1.1)",
      bytes("1234 0000 0001 0001 0000 0000", questionBytes, opt()),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to an OPT record in the authority section (RFC 6891, 6.1.1)",
      bytes("1234 0000 0001 0000 0001 0000", questionBytes, opt()),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to an OPT record whose owner is not the root (RFC 6891, 6.1.2)",
      ask(bytes("01 61", opt())),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to an OPT record longer than the packet (RFC 6891, 6.1.2)",
      ask(opt({ options: option(3) }).subarray(0, -1)),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to an option longer than its record (RFC 6891, 6.1.2)",
      ask(opt({ options: bytes("0003 0001") })),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to an option that ends in its header (RFC 6891, 6.1.2)",
      ask(opt({ options: bytes("0003 00") })),
      FORMERR,
    ),
    wireCase(
      "sends OPT with NXDOMAIN (RFC 6891, 6.1.1)",
      query(`no.shop.svc.${ZONE}`, "A", { opt: opt() }),
      withOpt(nxDomain(question(`no.shop.svc.${ZONE}`, "A")), opt()),
    ),
    wireCase(
      "answers NOTIMP with an OPT record if the query has a valid one (RFC 6891, 6.1.1)",
      query(CART, "A", { flags: "2000", opt: opt() }),
      withOpt(headerOnly("a004"), opt()),
    ),
    wireCase(
      "answers REFUSED with Not Authoritative outside its zones (RFC 8914, 4.21)",
      query("www.example.com", "A", { opt: opt() }),
      withOpt(failure(5, question("www.example.com", "A")), opt({ options: option(15, bytes("0014")) })),
    ),
    wireCase(
      "answers with Stale Answer if only unreachable clusters export the service (RFC 8914, 4.4)",
      query(`stale.shop.svc.${ZONE}`, "A", { opt: opt() }),
      withOpt(
        positive(question(`stale.shop.svc.${ZONE}`, "A"), record("A", 5, "0a000909")),
        opt({ options: option(15, bytes("0003")) }),
      ),
    ),
    wireCase(
      "answers without Stale Answer to a client without EDNS (RFC 6891, 7)",
      query(`stale.shop.svc.${ZONE}`, "A"),
      positive(question(`stale.shop.svc.${ZONE}`, "A"), record("A", 5, "0a000909")),
    ),
  ];
}

/** A reply that is too long contains as many complete records as fit, and the flag TC (RFC 2181, section 9). */
function truncationCases(): WireCase[] {
  const long = question(LONG, "SRV");
  const longAnswers = TIERS.map((tier) => srvAnswer(`${longHost(tier)}.c${tier}.long.shop.svc.${ZONE}`));
  const truncated = bytes("1234 8600 0001 0003 0000 0000", long, ...longAnswers.slice(0, 3));
  const ask = (size: number) => query(LONG, "SRV", { opt: opt({ size }) });
  const wholeBytes = bytes("1234 8400 0001 0004 0000 0000", long, ...longAnswers, opt()).length;
  const farQuestion = question(FAR, "SRV");
  const farAnswers = TIERS.map((tier) => srvAnswer(`${farHost(tier)}.c${tier}.far.shop.svc.${ZONE}`));
  const farGlue = TIERS.map((tier) =>
    // The labels of the host and its cluster, and a pointer to the service's name in the question.
    bytes(
      name(`${farHost(tier)}.c${tier}`).subarray(0, -1),
      "c016 0001 0001 00000005 0004",
      Uint8Array.of(10, 3, 0, tier),
    ),
  );
  return [
    wireCase("truncates over 512 bytes without EDNS (RFC 1035, 4.2.1)", query(LONG, "SRV"), truncated, "udp"),
    wireCase(
      "treats a payload size below 512 as 512 (RFC 6891, 6.2.3)",
      ask(100),
      withOpt(truncated, opt()),
      "udp",
    ),
    wireCase(
      "treats payload size 0 as 512 (RFC 6891, 6.2.3)",
      query(CART, "A", { opt: opt({ size: 0 }) }),
      withOpt(positive(question(CART, "A"), CART_A), opt()),
      "udp",
    ),
    wireCase(
      "truncates a reply that is one byte above the payload size (RFC 6891, 6.2.3)",
      ask(wholeBytes - 1),
      withOpt(truncated, opt()),
      "udp",
    ),
    wireCase(
      "sends a reply of exactly the payload size (RFC 6891, 6.2.3)",
      ask(wholeBytes),
      withOpt(positive(long, ...longAnswers), opt()),
      "udp",
    ),
    wireCase(
      "sends the additional records if all of them fit (RFC 2782)",
      query(FAR, "SRV", { opt: opt() }),
      withOpt(bytes("1234 8400 0001 0004 0000 0004", farQuestion, ...farAnswers, ...farGlue), opt()),
    ),
    wireCase(
      "omits the additional records before it truncates (RFC 2181, 9)",
      query(FAR, "SRV"),
      positive(farQuestion, ...farAnswers),
      "udp",
    ),
  ];
}

function srvAnswer(target: string): Uint8Array {
  return record("SRV", 5, bytes("0000 0001 1538", name(target)));
}

function semanticCases(): WireCase[] {
  const outside = ["www.example.com", "local", "", "clusterset.local.example.com", "xclusterset.local"];
  const exists = [
    "HTTPS",
    "SVCB",
    "MX",
    "CAA",
    "RRSIG",
    "DS",
    "TXT",
    "PTR",
    "TYPE1000",
    "OPT",
    "TKEY",
    "TSIG",
    "MAILB",
  ] as const;
  const absent = [
    `no.shop.svc.${ZONE}`,
    `*.shop.svc.${ZONE}`,
    `no.svc.${ZONE}`,
    `a.cart.shop.svc.${ZONE}`,
    `x.${ZONE}`,
  ];
  const empty = ["svc", "shop.svc", "dns", "east.db.shop.svc", "_tcp.cart.shop.svc", "_tcp.db.shop.svc"];
  const db = `db-0.east.db.shop.svc.${ZONE}`;
  const dbA = record("A", 5, "0a000001");
  const apex = question(ZONE, "SOA");
  return [
    wireCase(
      "answers A with the ClusterSet IP (KEP-1645)",
      query(CART, "A"),
      positive(question(CART, "A"), CART_A),
    ),
    wireCase(
      "answers NODATA to AAAA of an IPv4 name (RFC 2308, 2.2)",
      query(CART, "AAAA"),
      noData(question(CART, "AAAA")),
    ),
    ...outside.map((text) =>
      wireCase(
        `answers REFUSED to "${text}": no referral, no records (RFC 1035, 4.1.1)`,
        query(text, "A"),
        failure(5, question(text, "A")),
      ),
    ),
    ...[0, ...exists].map((type) =>
      wireCase(
        `answers NODATA to type ${type} of a name that exists (RFC 8906, 3.1.2)`,
        query(CART, type),
        noData(question(CART, type)),
      ),
    ),
    ...absent.map((text) =>
      wireCase(
        `answers NXDOMAIN to ${text} (RFC 2308, 2.1)`,
        query(text, "A"),
        nxDomain(question(text, "A")),
      ),
    ),
    ...empty.map((text) =>
      wireCase(
        `answers NODATA to ${text}: names exist below (RFC 8020)`,
        query(`${text}.${ZONE}`, "A"),
        noData(question(`${text}.${ZONE}`, "A")),
      ),
    ),
    ...["A", "AAAA", "DS", "DNSKEY", "TXT"].map((type) =>
      wireCase(
        `answers NODATA to ${type} at the apex (RFC 2308, 2.2)`,
        query(ZONE, type as TypeName),
        noData(question(ZONE, type as TypeName)),
      ),
    ),
    wireCase(
      "answers AAAA with the ClusterSet IP of that family (KEP-1645)",
      query(`dual.shop.svc.${ZONE}`, "AAAA"),
      positive(
        question(`dual.shop.svc.${ZONE}`, "AAAA"),
        record("AAAA", 5, "fd000000000000000000000000000006"),
      ),
    ),
    wireCase(
      "answers NODATA to a service that has no ClusterSet IP yet (RFC 2308, 2.2)",
      query(`new.shop.svc.${ZONE}`, "A"),
      noData(question(`new.shop.svc.${ZONE}`, "A")),
    ),
    ...(["A", "AAAA", "SRV"] as const).map((type) =>
      wireCase(
        `answers NXDOMAIN to ${type} of a headless service without ready endpoints (KEP-1645)`,
        query(`none.shop.svc.${ZONE}`, type),
        nxDomain(question(`none.shop.svc.${ZONE}`, type)),
      ),
    ),
    wireCase(
      "answers the name of an endpoint in a cluster whose id has two labels (KEP-1645)",
      query(`pod-0.east.eu.dotted.shop.svc.${ZONE}`, "A"),
      positive(question(`pod-0.east.eu.dotted.shop.svc.${ZONE}`, "A"), record("A", 5, "0a000008")),
    ),
    ...["east.eu", "eu"].map((text) =>
      wireCase(
        `answers NODATA to ${text} of a headless service: names exist below (RFC 8020)`,
        query(`${text}.dotted.shop.svc.${ZONE}`, "A"),
        noData(question(`${text}.dotted.shop.svc.${ZONE}`, "A")),
      ),
    ),
    wireCase(
      "answers a service in a namespace with the name of a public zone (CVE-2022-2837)",
      query(`x.com.svc.${ZONE}`, "A"),
      positive(question(`x.com.svc.${ZONE}`, "A"), record("A", 5, "0a010205")),
    ),
    wireCase(
      "answers REFUSED to the public name that resembles it (CVE-2022-2837)",
      query("x.com", "A"),
      failure(5, question("x.com", "A")),
    ),
    wireCase("answers SOA at the apex (RFC 1034, 4.2.1)", query(ZONE, "SOA"), positive(apex, soa(12, 5))),
    wireCase(
      "answers ANY with one set (RFC 8482)",
      query(CART, "ANY"),
      positive(question(CART, "ANY"), CART_A),
    ),
    wireCase(
      "answers ANY at the apex with one set (RFC 8482)",
      query(ZONE, "ANY"),
      positive(question(ZONE, "ANY"), soa(12, 5)),
    ),
    wireCase(
      "answers NXDOMAIN to ANY of an unknown name (RFC 8482)",
      query(`no.svc.${ZONE}`, "ANY"),
      nxDomain(question(`no.svc.${ZONE}`, "ANY")),
    ),
    ...(["AXFR", "IXFR"] as const).map((type) =>
      wireCase(`answers REFUSED to ${type} (RFC 5936)`, query(ZONE, type), failure(5, question(ZONE, type))),
    ),
    wireCase("answers A of a headless endpoint (KEP-1645)", query(db, "A"), positive(question(db, "A"), dbA)),
    wireCase(
      "answers TXT of the schema version (KEP-1645)",
      query(`dns-version.${ZONE}`, "TXT"),
      bytes(
        "1234 8400 0001 0001 0000 0000",
        question(`dns-version.${ZONE}`, "TXT"),
        "c00c 0010 0001 00007080 0006 05 312e302e30",
      ),
    ),
    ...srvCases(),
  ];
}

/** The target of an SRV record is not compressed (RFC 2782). The owner of its address record is compressed with a pointer. */
function srvCases(): WireCase[] {
  const target = name(CART);
  const data = bytes("0000 0001 0050", target);
  const dbTarget = name(`db-0.east.db.shop.svc.${ZONE}`);
  const dbData = bytes("0000 0001 1538", dbTarget);
  const withGlue = (questionBytes: Uint8Array, answer: Uint8Array, glue: Uint8Array) =>
    bytes("1234 8400 0001 0001 0000 0001", questionBytes, answer, glue);
  const bare = question(CART, "SRV");
  const named = question(`_http._tcp.${CART}`, "SRV");
  const dbNamed = question(`_sql._tcp.db.shop.svc.${ZONE}`, "SRV");
  return [
    wireCase(
      "answers SRV at the service's own name (as CoreDNS does)",
      query(CART, "SRV"),
      withGlue(bare, record("SRV", 5, data), bytes("c00c 0001 0001 00000005 0004 0a010203")),
    ),
    wireCase(
      "answers SRV of a port (KEP-1645)",
      query(`_http._tcp.${CART}`, "SRV"),
      withGlue(named, record("SRV", 5, data), bytes("c017 0001 0001 00000005 0004 0a010203")),
    ),
    wireCase(
      "answers SRV of a headless port with the endpoint's port (KEP-1645)",
      query(`_sql._tcp.db.shop.svc.${ZONE}`, "SRV"),
      withGlue(
        dbNamed,
        record("SRV", 5, dbData),
        bytes("04 64622d30 04 65617374 c016 0001 0001 00000005 0004 0a000001"),
      ),
    ),
    wireCase(
      "answers NODATA to A of a port's name (KEP-1645)",
      query(`_http._tcp.${CART}`, "A"),
      noData(question(`_http._tcp.${CART}`, "A")),
    ),
    wireCase(
      "answers NXDOMAIN to an unknown port (RFC 2308, 2.1)",
      query(`_no._tcp.${CART}`, "SRV"),
      nxDomain(question(`_no._tcp.${CART}`, "SRV")),
    ),
  ];
}

function signatureCases(): WireCase[] {
  const questionBytes = question(CART, "A");
  const algorithm = name("hmac-sha256");
  const time = "000069550000 012c";
  const tsig = (owner: Uint8Array, data: Uint8Array) =>
    bytes(owner, "00fa 00ff 00000000", uint16(data.length), data);
  const request = tsig(name("key.example"), bytes(algorithm, time, "0004 deadbeef 1234 0000 0000"));
  const reply = tsig(name("key.example"), bytes(algorithm, time, "0000 1234 0011 0000"));
  const send = (...records: Uint8Array[]) =>
    bytes("1234 0000 0001 0000 0000", uint16(records.length), questionBytes, ...records);
  const notAuth = (...records: Uint8Array[]) =>
    bytes("1234 8009 0001 0000 0000", uint16(records.length), questionBytes, ...records);
  const pointing = tsig(bytes("c00c"), bytes(algorithm, time, "0004 deadbeef 1234 0000 0000"));
  return [
    wireCase(
      "answers NOTAUTH with BADKEY to a signed query (RFC 8945, 5.2.1)",
      send(request),
      notAuth(reply),
    ),
    wireCase(
      "writes OPT before the TSIG record with BADKEY (RFC 8945, 5.1)",
      send(opt(), request),
      notAuth(opt(), reply),
    ),
    wireCase(
      "answers FORMERR to a TSIG record that is not the last (RFC 8945, 5.2)",
      send(request, opt()),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a TSIG record whose MAC is longer than its data (RFC 8945, 4.2)",
      send(tsig(name("key.example"), bytes(algorithm, time, "ffff deadbeef 1234 0000 0000"))),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a TSIG record with a compressed owner (RFC 8945, 4.2)",
      send(pointing),
      FORMERR,
    ),
    wireCase(
      "answers FORMERR to a TSIG record without data (RFC 8945, 4.2)",
      send(tsig(name("key.example"), new Uint8Array(0))),
      FORMERR,
    ),
  ];
}

export const WIRE_CASES: readonly WireCase[] = [
  ...headerCases(),
  ...countCases(),
  ...nameCases(),
  ...classCases(),
  ...ednsCases(),
  ...truncationCases(),
  ...semanticCases(),
  ...signatureCases(),
];
