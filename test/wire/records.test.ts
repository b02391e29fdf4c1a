import assert from "node:assert/strict";
import { test } from "node:test";
import { fromBinary, toBinary as toBinaryMessage } from "@bufbuild/protobuf";
import ipaddr from "ipaddr.js";
import { DaemonError } from "../../src/model/errors.ts";
import type { MemberRecord } from "../../src/model/member.ts";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import { sortEndpoints } from "../../src/model/network/address.ts";
import type { Endpoint, ServiceRecord } from "../../src/model/record.ts";
import { type BinaryText, toBinary } from "../../src/wire/binary.ts";
import { type EndpointsPayload, EndpointsPayloadSchema } from "../../src/wire/gen/gossip_pb.js";
import { Interner } from "../../src/wire/interner.ts";
import { endpointsKey, memberKey, parseKey, serviceKey } from "../../src/wire/keys.ts";
import { decodeMember, encodeMember } from "../../src/wire/member-record.ts";
import { addressToText } from "../../src/wire/services/addresses.ts";
import { decodeEndpoints, encodeEndpoints } from "../../src/wire/services/endpoints-record.ts";
import { decodeService, encodeService } from "../../src/wire/services/service-record.ts";
import * as fc from "../support/fast-check.ts";
import { addressBytes, clusterId, endpoints, memberRecord, service, serviceRecord } from "./arbitraries.ts";

const CART = parseServiceName("shop/cart");
const EAST = parseClusterId("east");

function isRecordInvalid(field: string): (error: unknown) => boolean {
  return (error) => {
    assert.ok(error instanceof DaemonError && error.code === "RECORD_INVALID", String(error));
    assert.ok(error.message.includes(field), `"${error.message}" names ${field}`);
    return true;
  };
}

test("decodeService returns the record that encodeService encoded, and equal records have equal bytes", async () => {
  await fc.assert(
    fc.property(serviceRecord, (record) => {
      const payload = encodeService(record);
      assert.deepEqual(decodeService(payload, record.service), record);
      assert.deepEqual(encodeService(structuredClone(record)), payload);
    }),
  );
});

test("decodeMember returns the record that encodeMember encoded", async () => {
  await fc.assert(
    fc.property(memberRecord, (record) => {
      assert.deepEqual(decodeMember(encodeMember(record), record.cluster), record);
    }),
  );
});

test("decodeMember refuses the record of another cluster", () => {
  const payload = encodeMember({ ...MEMBER, cluster: parseClusterId("west") });
  assert.throws(() => decodeMember(payload, EAST), isRecordInvalid("cluster"));
});

test("addressToText writes an address as ipaddr.js does", async () => {
  await fc.assert(
    fc.property(addressBytes, (bytes) => {
      const parsed = ipaddr.fromByteArray([...bytes]);
      const isV6 = parsed.kind() === "ipv6";
      assert.equal(
        addressToText(bytes),
        isV6 ? (parsed as ipaddr.IPv6).toRFC5952String() : parsed.toString(),
      );
    }),
    { numRuns: 500 },
  );
});

function decodeAll(payloads: ReadonlyMap<string, Uint8Array>): Endpoint[] {
  const interner = new Interner();
  return [...payloads.values()].flatMap((payload) => decodeEndpoints(payload, CART, interner));
}

test("decodeEndpoints returns the endpoints that encodeEndpoints encoded", async () => {
  await fc.assert(
    fc.property(endpoints(80), (list) => {
      const decoded = decodeAll(encodeEndpoints(CART, list));
      assert.deepEqual(sortEndpoints(decoded), list);
    }),
  );
});

test("encodeEndpoints returns the same shards for the same endpoints in any order", async () => {
  const shuffled = endpoints(80).chain((list) =>
    fc.tuple(fc.constant(list), fc.shuffledSubarray(list, { minLength: list.length })),
  );
  await fc.assert(
    fc.property(shuffled, ([list, other]) => {
      assert.deepEqual(encodeEndpoints(CART, other), encodeEndpoints(CART, list));
    }),
  );
});

const ENDPOINT = manyEndpoints(1)[0]!;

/** Returns endpoints with different addresses 10.x.y.z. */
function manyEndpoints(count: number): Endpoint[] {
  const ports = [{ name: "http", protocol: "TCP" as const, port: 80 }];
  return Array.from({ length: count }, (_, index) => ({
    family: "IPv4" as const,
    address: `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`,
    node: `node-${index % 50}`,
    ready: true,
    serving: true,
    terminating: false,
    ports,
  }));
}

test("encodeEndpoints changes one shard if one of 5,000 endpoints changes", () => {
  const list = manyEndpoints(5_000);
  const before = encodeEndpoints(CART, list);
  const after = encodeEndpoints(CART, list.with(1_234, { ...list[1_234]!, ready: false }));
  const changed = [...after].filter(([shard, payload]) => Buffer.compare(payload, before.get(shard)!) !== 0);
  assert.equal(before.size, after.size);
  assert.equal(changed.length, 1);
  assert.ok(changed[0]![1].length < 1_024, `${changed[0]![1].length} bytes`);
});

test("encodeEndpoints puts each endpoint into one shard of at most 32", () => {
  const payloads = encodeEndpoints(CART, manyEndpoints(5_000));
  const interner = new Interner();
  const sizes = [...payloads.values()].map((payload) => decodeEndpoints(payload, CART, interner).length);
  assert.ok(Math.max(...sizes) <= 32);
  assert.equal(
    sizes.reduce((sum, size) => sum + size, 0),
    5_000,
  );
});

/** Returns endpoints that share the address of one node and have different ports. Only the last endpoint is ready. */
function sharingEndpoints(count: number): Endpoint[] {
  return Array.from({ length: count }, (_, at) => ({
    ...ENDPOINT,
    ready: at === count - 1,
    ports: [{ name: "http", protocol: "TCP" as const, port: 8_000 + at }],
  }));
}

test("encodeEndpoints puts the ready endpoint of an address first, because older versions read only one", () => {
  const [[shard, payload]] = [
    ...encodeEndpoints(CART, [...sharingEndpoints(3), ...manyEndpoints(40).slice(1)]),
  ].filter(([, bytes]) => fromBinary(EndpointsPayloadSchema, bytes).sharing.length > 0) as [
    [string, Uint8Array],
  ];
  const wire = fromBinary(EndpointsPayloadSchema, payload);
  assert.equal(wire.sharing.length, 2, `in shard ${shard}`);
  wire.sharing = [];
  const seen = decodeEndpoints(toBinaryMessage(EndpointsPayloadSchema, wire), CART, new Interner());
  const found = seen.filter(({ address }) => address === ENDPOINT.address);
  assert.deepEqual(found, sharingEndpoints(3).slice(2));
});

test("encodeEndpoints keeps all endpoints of one address in one shard of at most 32", () => {
  const list = [...sharingEndpoints(32), ...manyEndpoints(40).slice(1)];
  const payloads = encodeEndpoints(CART, list);
  const interner = new Interner();
  const shards = [...payloads.values()].map((payload) => decodeEndpoints(payload, CART, interner));
  assert.ok(shards.every(({ length }) => length <= 32));
  assert.equal(shards.flat().length, list.length);
  assert.equal(shards.filter((shard) => shard.some(({ address }) => address === ENDPOINT.address)).length, 1);
  assert.throws(
    () => encodeEndpoints(CART, sharingEndpoints(33)),
    isRecordInvalid("endpoints of one address"),
  );
});

test("decodeEndpoints refuses duplicate endpoints, and further endpoints of a missing address", () => {
  const payload = [...encodeEndpoints(CART, sharingEndpoints(2)).values()][0]!;
  const refuses = (field: string, change: (wire: EndpointsPayload) => void) => {
    const wire = fromBinary(EndpointsPayloadSchema, payload);
    change(wire);
    const changed = toBinaryMessage(EndpointsPayloadSchema, wire);
    assert.throws(() => decodeEndpoints(changed, CART, new Interner()), isRecordInvalid(field));
  };
  refuses("sharing[0].address", (wire) => {
    wire.sharing[0]!.address = 1;
  });
  refuses("sharing[0].conditions", (wire) => {
    wire.sharing[0]!.conditions = 8;
  });
  refuses("sharing[0].ports[0].port", (wire) => {
    wire.sharing[0]!.ports[0]!.port = 0;
  });
  refuses("node", (wire) => {
    wire.sharing[0]!.node = "Node";
  });
  refuses("same ports", (wire) => {
    wire.sharing[0]!.ports = wire.portSets[0]!.ports;
  });
  refuses("its endpoints", (wire) => {
    wire.sharing = Array.from({ length: 32 }, () => wire.sharing[0]!);
  });
});

test("decodeEndpoints reuses the ports and zones of other records", () => {
  const interner = new Interner();
  const payloads = [...encodeEndpoints(CART, manyEndpoints(100)).values()];
  const [first, second] = payloads.map((payload) => decodeEndpoints(payload, CART, interner)[0]);
  assert.equal(first!.ports, second!.ports);
});

test("Interner.ports does not keep very long lists", () => {
  const interner = new Interner();
  const listOf = (count: number) =>
    Array.from({ length: count }, (_, port) => ({ name: "a".repeat(63), protocol: "TCP" as const, port }));
  const few = interner.ports(listOf(2));
  assert.equal(interner.ports(listOf(2)), few);
  const many = interner.ports(listOf(100));
  assert.notEqual(interner.ports(listOf(100)), many);
});

const SERVICE: ServiceRecord = {
  service: CART,
  type: "ClusterSetIP",
  exportedAtMs: 1_000,
  ports: [{ name: "http", protocol: "TCP", port: 80 }],
  sessionAffinity: "None",
  internalTrafficPolicy: "Cluster",
  ipFamilies: ["IPv4"],
  labels: [],
  annotations: [],
};

const BAD_SERVICES: readonly { readonly field: string; readonly change: Partial<ServiceRecord> }[] = [
  { field: "exportedAtMs", change: { exportedAtMs: -1 } },
  { field: "exportedAtMs", change: { exportedAtMs: 9e15 } },
  { field: "ports[0].port", change: { ports: [{ name: "a", protocol: "TCP", port: 0 }] } },
  { field: "ports[0].port", change: { ports: [{ name: "a", protocol: "TCP", port: 70_000 }] } },
  { field: "ports[0].name", change: { ports: [{ name: "Up.per", protocol: "TCP", port: 1 }] } },
  {
    field: "ports[0].appProtocol",
    change: { ports: [{ name: "a", protocol: "TCP", port: 1, appProtocol: "a b" }] },
  },
  {
    field: "ports[].name",
    change: {
      ports: [
        { name: "", protocol: "TCP", port: 1 },
        { name: "b", protocol: "TCP", port: 2 },
      ],
    },
  },
  {
    field: "ports[].port",
    change: {
      ports: [
        { name: "a", protocol: "TCP", port: 1 },
        { name: "b", protocol: "TCP", port: 1 },
      ],
    },
  },
  {
    field: "ports",
    change: {
      ports: Array.from({ length: 101 }, (_, index) => ({
        name: `p${index}`,
        protocol: "TCP",
        port: index + 1,
      })),
    },
  },
  { field: "sessionAffinityTimeoutSeconds", change: { sessionAffinityTimeoutSeconds: 10 } },
  {
    field: "sessionAffinityTimeoutSeconds",
    change: { sessionAffinity: "ClientIP", sessionAffinityTimeoutSeconds: 86_401 },
  },
  { field: "trafficDistribution", change: { trafficDistribution: "two words" } },
  { field: "ipFamilies", change: { ipFamilies: ["IPv4", "IPv4"] } },
  {
    field: "labels",
    change: {
      labels: [
        ["b", ""],
        ["a", ""],
      ],
    },
  },
  { field: "labels", change: { labels: [["a/b/c", ""]] } },
  { field: "labels[a]", change: { labels: [["a", "not a value"]] } },
  {
    field: "labels",
    change: { labels: Array.from({ length: 33 }, (_, index) => [`k${10 + index}`, ""] as const) },
  },
  { field: "annotations", change: { annotations: [["a", "x".repeat(9_000)]] } },
];

for (const [index, { field, change }] of BAD_SERVICES.entries()) {
  test(`encodeService refuses an invalid ${field}, case ${index}`, () => {
    assert.throws(() => encodeService({ ...SERVICE, ...change }), isRecordInvalid(field));
  });
}

const MEMBER: MemberRecord = {
  cluster: EAST,
  instanceUid: "uid-1",
  addresses: ["east.example:7300"],
  region: "eu",
  zone: "",
  network: "",
  state: "alive",
  drainSeconds: 0,
  softwareVersion: "1.0",
};

const BAD_MEMBERS: readonly { readonly field: string; readonly change: Partial<MemberRecord> }[] = [
  { field: "mixedRegions", change: { mixedRegions: ["eu", "a b"] } },
  { field: "checkAddresses", change: { checkAddresses: ["10.1.0.7"] } },
  { field: "checkAddresses", change: { checkAddresses: ["10.1.0.7:7301", "10.1.0.7:7301"] } },
  { field: "instanceUid", change: { instanceUid: "" } },
  { field: "addresses", change: { addresses: ["no-port"] } },
  { field: "addresses", change: { addresses: ["host:70000"] } },
  { field: "addresses", change: { addresses: ["http://host:80"] } },
  { field: "addresses", change: { addresses: ["a:1", "a:1"] } },
  { field: "addresses", change: { addresses: Array.from({ length: 9 }, (_, index) => `a:${index + 1}`) } },
  { field: "region", change: { region: "a b" } },
  { field: "drainSeconds", change: { drainSeconds: 1e9 } },
  { field: "softwareVersion", change: { softwareVersion: "\u0000" } },
  { field: "weight", change: { weight: 1_001 } },
  { field: "duty.endsAtMs", change: { duty: { kind: "draining", endsAtMs: -1, reason: "" } } },
  { field: "duty.reason", change: { duty: { kind: "maintenance", reason: "r".repeat(257) } } },
];

for (const [index, { field, change }] of BAD_MEMBERS.entries()) {
  test(`encodeMember refuses an invalid ${field}, case ${index}`, () => {
    assert.throws(() => encodeMember({ ...MEMBER, ...change }), isRecordInvalid(field));
  });
}

const BAD_ENDPOINTS: readonly { readonly field: string; readonly list: readonly Endpoint[] }[] = [
  { field: "address", list: [{ ...ENDPOINT, address: "10.0.0.01" }] },
  { field: "address", list: [{ ...ENDPOINT, family: "IPv6" }] },
  { field: "address", list: [{ ...ENDPOINT, family: "IPv6", address: "fd00:0::1" }] },
  { field: "address", list: [ENDPOINT, ENDPOINT] },
  { field: "hostname", list: [{ ...ENDPOINT, hostname: "a.b" }] },
  { field: "zone", list: [{ ...ENDPOINT, zone: "\n" }] },
  { field: "node", list: [{ ...ENDPOINT, node: "Node" }] },
  { field: "ports[0].port", list: [{ ...ENDPOINT, ports: [{ name: "a", protocol: "TCP", port: 0 }] }] },
];

for (const [index, { field, list }] of BAD_ENDPOINTS.entries()) {
  test(`encodeEndpoints refuses an invalid ${field}, case ${index}`, () => {
    assert.throws(() => encodeEndpoints(CART, list), isRecordInvalid(field));
  });
}

test("decodeService, decodeMember and decodeEndpoints throw only DaemonError for any bytes", async () => {
  const interner = new Interner();
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      for (const decode of [
        () => decodeService(bytes, CART),
        () => decodeMember(bytes, EAST),
        () => decodeEndpoints(bytes, CART, interner),
      ]) {
        try {
          decode();
        } catch (error) {
          assert.ok(error instanceof DaemonError && error.code === "RECORD_INVALID", String(error));
        }
      }
    }),
    { numRuns: 500 },
  );
});

test("decodeEndpoints refuses a record with a changed byte, or returns valid endpoints", async () => {
  const payload = [...encodeEndpoints(CART, manyEndpoints(5)).values()][0]!;
  const interner = new Interner();
  await fc.assert(
    fc.property(fc.nat(payload.length - 1), fc.nat(255), (at, value) => {
      const bytes = Buffer.from(payload);
      bytes[at] = value;
      try {
        const read = decodeEndpoints(bytes, CART, interner);
        encodeEndpoints(CART, read);
      } catch (error) {
        assert.ok(error instanceof DaemonError && error.code === "RECORD_INVALID", String(error));
      }
    }),
    { numRuns: 500 },
  );
});

test("decodeService refuses a payload of more than 64 KiB without parsing it", () => {
  assert.throws(() => decodeService(new Uint8Array(65_537), CART), isRecordInvalid("at most 65536 bytes"));
});

test("parseKey returns the parts of a key", async () => {
  await fc.assert(
    fc.property(service, clusterId, fc.stringMatching(/^[01]{0,20}$/), (name, cluster, shard) => {
      assert.deepEqual(parseKey(serviceKey(name)), { kind: "service", service: name });
      assert.deepEqual(parseKey(memberKey(cluster)), { kind: "member", cluster });
      assert.deepEqual(parseKey(endpointsKey(name, shard)), { kind: "endpoints", service: name, shard });
    }),
  );
});

test("parseKey returns unknown for a key of an unknown kind", () => {
  assert.deepEqual(parseKey("\x09\x00\x00\x00\x01\xff\x00\x00" as BinaryText), {
    kind: "unknown",
    number: 9,
  });
});

const BAD_KEYS: readonly { readonly name: string; readonly key: string }[] = [
  { name: "nothing", key: "" },
  { name: "lengths that end too early", key: "\x02\x00\x01a\x00\x01b\x00\x00x" },
  { name: "lengths that go too far", key: "\x02\x00\x01a\x00\x09b\x00\x00" },
  { name: "a namespace with a dot", key: "\x02\x00\x03a.b\x00\x01b\x00\x00" },
  { name: "a name of path traversal", key: "\x02\x00\x01a\x00\x02..\x00\x00" },
  { name: "a name of 64 bytes", key: `\x02\x00\x01a\x00\x40${"b".repeat(64)}\x00\x00` },
  { name: "a name with NUL", key: "\x02\x00\x01a\x00\x01\x00\x00\x00" },
  { name: "an upper case name", key: "\x02\x00\x01a\x00\x01B\x00\x00" },
  { name: "a service with a shard", key: "\x02\x00\x01a\x00\x01b\x00\x011" },
  { name: "a shard of other digits", key: "\x03\x00\x01a\x00\x01b\x00\x012" },
  { name: "a member with a namespace", key: "\x01\x00\x01a\x00\x01b\x00\x00" },
  { name: "more than 512 bytes", key: `\x09\x02\x58${"a".repeat(600)}\x00\x00\x00\x00` },
];

for (const { name, key } of BAD_KEYS) {
  test(`parseKey refuses ${name}`, () => {
    assert.throws(() => parseKey(key as BinaryText), isRecordInvalid("Record key"));
  });
}

test("toBinary keeps every byte", () => {
  const all = Uint8Array.from({ length: 256 }, (_, index) => index);
  assert.deepEqual(
    Uint8Array.from(toBinary(all), (_, index) => index),
    all,
  );
  assert.equal(toBinary(all).length, 256);
});
