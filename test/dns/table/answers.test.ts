import assert from "node:assert/strict";
import { test } from "node:test";
import { answersOf } from "../../../src/dns/table/answers.ts";
import { type NameAnswers, portsIn, type RecordSet } from "../../../src/dns/table/name-answers.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { clusterSetIp, headless } from "../services.ts";

const LIMITS = { maxAddresses: 1_000 };

/** Returns the records of each name, with one line per record set. */
function answers(service: ImportedService, limits = LIMITS): Record<string, string[]> {
  return Object.fromEntries(answersOf(service, limits).names.map(({ name, sets }) => [name, sets.map(line)]));
}

function line(set: RecordSet): string {
  switch (set.kind) {
    case "address":
      return `${set.family} ${set.tiers.map((tier) => tier.join(" ")).join(" | ")}`;
    case "srv":
      return `SRV ${set.tiers.map((tier) => tier.flatMap((target) => portsIn(set, target).map((port) => `${target.name}:${port}`)).join(" ")).join(" | ")}`;
    default:
      return set.kind;
  }
}

function byName(service: ImportedService, name: string): NameAnswers | undefined {
  return answersOf(service, LIMITS).names.find((answer) => answer.name === name);
}

const SQL = [{ name: "sql", protocol: "TCP", port: 5_432 }] as const;

interface Case {
  readonly name: string;
  readonly service: ImportedService;
  readonly expect: Record<string, string[]>;
}

const CASES: readonly Case[] = [
  {
    name: "a ClusterSet IP of each family, and SRV of named ports",
    service: clusterSetIp(
      "shop/cart",
      ["10.1.2.3", "fd00::3"],
      [
        { name: "http", protocol: "TCP", port: 80 },
        { name: "dns", protocol: "UDP", port: 53 },
      ],
    ),
    expect: {
      "cart.shop.svc": ["IPv4 10.1.2.3", "IPv6 fd00::3", "SRV cart.shop.svc:80 cart.shop.svc:53"],
      "_tcp.cart.shop.svc": [],
      "_http._tcp.cart.shop.svc": ["SRV cart.shop.svc:80"],
      "_udp.cart.shop.svc": [],
      "_dns._udp.cart.shop.svc": ["SRV cart.shop.svc:53"],
    },
  },
  {
    name: "one SRV at the bare name for one port of two protocols (kubernetes-sigs/mcs-api conformance)",
    service: clusterSetIp(
      "shop/cart",
      ["10.1.2.3"],
      [
        { name: "tcp", protocol: "TCP", port: 42 },
        { name: "udp", protocol: "UDP", port: 42 },
      ],
    ),
    expect: {
      "cart.shop.svc": ["IPv4 10.1.2.3", "SRV cart.shop.svc:42"],
      "_tcp.cart.shop.svc": [],
      "_tcp._tcp.cart.shop.svc": ["SRV cart.shop.svc:42"],
      "_udp.cart.shop.svc": [],
      "_udp._udp.cart.shop.svc": ["SRV cart.shop.svc:42"],
    },
  },
  {
    name: "no SRV of an unnamed port",
    service: clusterSetIp("shop/cart", ["10.1.2.3"], [{ name: "", protocol: "TCP", port: 80 }]),
    expect: { "cart.shop.svc": ["IPv4 10.1.2.3"] },
  },
  {
    name: "names without records while no ClusterSet IP is allocated",
    service: clusterSetIp("shop/cart", []),
    expect: { "cart.shop.svc": [], "_tcp.cart.shop.svc": [], "_http._tcp.cart.shop.svc": [] },
  },
  {
    name: "no name if the namespace does not exist",
    service: clusterSetIp("shop/cart", ["10.1.2.3"], [], { namespaceExists: false }),
    expect: {},
  },
  {
    name: "headless endpoints by hostname, and by address with dashes",
    service: headless("shop/db", [
      {
        cluster: "east",
        endpoints: [
          { address: "10.0.0.1", hostname: "db-0", ports: SQL },
          { address: "10.0.0.2", ports: SQL },
          { address: "fd00::", ports: SQL },
        ],
      },
    ]),
    expect: {
      "east.db.shop.svc": [],
      "db-0.east.db.shop.svc": ["IPv4 10.0.0.1"],
      "10-0-0-2.east.db.shop.svc": ["IPv4 10.0.0.2"],
      "fd00--0.east.db.shop.svc": ["IPv6 fd00::"],
      "db.shop.svc": [
        "IPv4 10.0.0.1 10.0.0.2",
        "IPv6 fd00::",
        "SRV db-0.east.db.shop.svc:5432 10-0-0-2.east.db.shop.svc:5432 fd00--0.east.db.shop.svc:5432",
      ],
      "_tcp.db.shop.svc": [],
      "_sql._tcp.db.shop.svc": [
        "SRV db-0.east.db.shop.svc:5432 10-0-0-2.east.db.shop.svc:5432 fd00--0.east.db.shop.svc:5432",
      ],
    },
  },
  {
    name: "one name for the addresses of one hostname, in both families",
    service: headless("shop/db", [
      {
        cluster: "east",
        endpoints: [
          { address: "10.0.0.1", hostname: "db-0", ports: [] },
          { address: "fd00::1", hostname: "db-0", ports: [] },
        ],
      },
    ]),
    expect: {
      "east.db.shop.svc": [],
      "db-0.east.db.shop.svc": ["IPv4 10.0.0.1", "IPv6 fd00::1"],
      "db.shop.svc": ["IPv4 10.0.0.1", "IPv6 fd00::1"],
    },
  },
  {
    name: "no SRV of an unnamed port of a headless service",
    service: headless("shop/db", [
      {
        cluster: "east",
        endpoints: [{ address: "10.0.0.1", hostname: "db-0", ports: [{ ...SQL[0], name: "" }] }],
      },
    ]),
    expect: {
      "east.db.shop.svc": [],
      "db-0.east.db.shop.svc": ["IPv4 10.0.0.1"],
      "db.shop.svc": ["IPv4 10.0.0.1"],
    },
  },
  {
    name: "both labels of a cluster id with two labels",
    service: headless("shop/db", [
      { cluster: "c1.reg2", endpoints: [{ address: "10.0.0.1", hostname: "db-0", ports: [] }] },
    ]),
    expect: {
      "c1.reg2.db.shop.svc": [],
      "reg2.db.shop.svc": [],
      "db-0.c1.reg2.db.shop.svc": ["IPv4 10.0.0.1"],
      "db.shop.svc": ["IPv4 10.0.0.1"],
    },
  },
  {
    name: "preferred tiers first, for any precedence",
    service: headless("shop/db", [
      { cluster: "far", tier: 3, endpoints: [{ address: "10.3.0.1", ports: [] }] },
      { cluster: "own", tier: 0, endpoints: [{ address: "10.0.0.1", ports: [] }] },
      {
        cluster: "near",
        tier: 2,
        endpoints: [
          { address: "10.2.0.1", ports: [] },
          { address: "10.2.0.2", ports: [] },
        ],
      },
    ]),
    expect: {
      "own.db.shop.svc": [],
      "10-0-0-1.own.db.shop.svc": ["IPv4 10.0.0.1"],
      "near.db.shop.svc": [],
      "10-2-0-1.near.db.shop.svc": ["IPv4 10.2.0.1"],
      "10-2-0-2.near.db.shop.svc": ["IPv4 10.2.0.2"],
      "far.db.shop.svc": [],
      "10-3-0-1.far.db.shop.svc": ["IPv4 10.3.0.1"],
      "db.shop.svc": ["IPv4 10.0.0.1 | 10.2.0.1 10.2.0.2 | 10.3.0.1"],
    },
  },
  {
    name: "an address that two clusters share once, with a name for each cluster",
    service: headless("shop/db", [
      { cluster: "east", tier: 0, endpoints: [{ address: "10.0.0.1", ports: [] }] },
      { cluster: "west", tier: 1, endpoints: [{ address: "10.0.0.1", ports: [] }] },
    ]),
    expect: {
      "east.db.shop.svc": [],
      "10-0-0-1.east.db.shop.svc": ["IPv4 10.0.0.1"],
      "west.db.shop.svc": [],
      "10-0-0-1.west.db.shop.svc": ["IPv4 10.0.0.1"],
      "db.shop.svc": ["IPv4 10.0.0.1"],
    },
  },
  {
    name: "a host name that is the parent of names of another cluster",
    service: headless("shop/db", [
      { cluster: "a", endpoints: [{ address: "10.0.0.1", hostname: "b", ports: [] }] },
      { cluster: "b.a", tier: 1, endpoints: [{ address: "10.0.0.2", hostname: "h", ports: [] }] },
    ]),
    expect: {
      "a.db.shop.svc": [],
      "b.a.db.shop.svc": ["IPv4 10.0.0.1"],
      "h.b.a.db.shop.svc": ["IPv4 10.0.0.2"],
      "db.shop.svc": ["IPv4 10.0.0.1 | 10.0.0.2"],
    },
  },
  {
    name: "no headless name without ready endpoints (KEP-1645: NXDOMAIN)",
    service: headless("shop/db", [{ cluster: "east", endpoints: [{ address: "10.0.0.1", ready: false }] }]),
    expect: {},
  },
  {
    name: "a name for each ready headless endpoint, even if the name of the service has others",
    service: headless("shop/db", [
      {
        cluster: "east",
        endpoints: [
          { address: "10.0.0.1", listed: false },
          { address: "10.0.0.2", ports: [] },
          { address: "10.0.0.3", ready: false },
        ],
      },
    ]),
    expect: {
      "east.db.shop.svc": [],
      "10-0-0-1.east.db.shop.svc": ["IPv4 10.0.0.1"],
      "10-0-0-2.east.db.shop.svc": ["IPv4 10.0.0.2"],
      "db.shop.svc": ["IPv4 10.0.0.2"],
    },
  },
  {
    name: "the names of pods in a cluster that has been unreachable for too long",
    service: headless("shop/db", [
      { cluster: "east", endpoints: [{ address: "10.0.0.1", ports: [] }] },
      {
        cluster: "west",
        verdict: "unreachable",
        demotions: [{ role: "idle", family: "IPv4" }],
        endpoints: [
          { address: "10.1.0.1", listed: false },
          { address: "fd00::1", listed: false },
        ],
      },
    ]),
    expect: {
      "east.db.shop.svc": [],
      "10-0-0-1.east.db.shop.svc": ["IPv4 10.0.0.1"],
      "west.db.shop.svc": [],
      "10-1-0-1.west.db.shop.svc": ["IPv4 10.1.0.1"],
      "fd00--1.west.db.shop.svc": ["IPv6 fd00::1"],
      "db.shop.svc": ["IPv4 10.0.0.1"],
    },
  },
];

for (const { name, service, expect } of CASES) {
  test(`answersOf returns ${name}`, () => assert.deepEqual(answers(service), expect));
}

test("answersOf uses the port number of each endpoint", () => {
  const service = headless("shop/db", [
    { cluster: "east", endpoints: [{ address: "10.0.0.1", hostname: "a", ports: SQL }] },
    {
      cluster: "west",
      endpoints: [{ address: "10.0.0.2", hostname: "b", ports: [{ ...SQL[0], port: 5_433 }] }],
    },
  ]);
  assert.deepEqual(answers(service)["_sql._tcp.db.shop.svc"], [
    "SRV a.east.db.shop.svc:5432 b.west.db.shop.svc:5433",
  ]);
});

test("answersOf limits the addresses of a service to the preferred ones, and keeps the name of each pod", () => {
  const endpoints = (third: number) =>
    Array.from({ length: 3 }, (_, i) => ({ address: `10.0.${third}.${i}`, ports: [] }));
  const service = headless("shop/db", [
    { cluster: "far", tier: 2, endpoints: endpoints(2) },
    { cluster: "own", tier: 0, endpoints: endpoints(0) },
  ]);
  const limits = { maxAddresses: 4 };
  assert.deepEqual(answers(service, limits)["db.shop.svc"], ["IPv4 10.0.0.0 10.0.0.1 10.0.0.2 | 10.0.2.1"]);
  assert.deepEqual(answers(service, limits)["10-0-2-2.far.db.shop.svc"], ["IPv4 10.0.2.2"]);
  assert.equal(answersOf(service, limits).omittedCount, 2);
});

test("answersOf limits the SRV records of a service to the endpoints of its own name", () => {
  const endpoints = Array.from({ length: 3 }, (_, i) => ({
    address: `10.0.0.${i}`,
    hostname: `db-${i}`,
    ports: SQL,
  }));
  const service = headless("shop/db", [{ cluster: "east", endpoints }]);
  const { "_sql._tcp.db.shop.svc": srv, "db-2.east.db.shop.svc": pod } = answers(service, {
    maxAddresses: 2,
  });
  assert.deepEqual(srv, ["SRV db-0.east.db.shop.svc:5432 db-1.east.db.shop.svc:5432"]);
  assert.deepEqual(pod, ["IPv4 10.0.0.2"]);
});

test("answersOf limits the addresses of endpoints that share a hostname", () => {
  const endpoints = Array.from({ length: 10_000 }, (_, i) => ({
    address: `10.0.${i >> 8}.${i & 255}`,
    hostname: "same",
    ports: [],
  }));
  const service = headless("shop/db", [{ cluster: "east", endpoints }]);
  const { names, omittedCount } = answersOf(service, LIMITS);
  const [set] = names.find(({ name }) => name === "same.east.db.shop.svc")?.sets ?? [];
  assert.ok(set?.kind === "address" && set.tiers.flat().length === 1_000);
  assert.equal(omittedCount, 2 * 9_000);
});

test("answersOf omits and counts a port whose label would be too long", () => {
  const service = clusterSetIp(
    "shop/cart",
    ["10.1.2.3"],
    [{ name: "p".repeat(63), protocol: "TCP", port: 80 }],
  );
  const { names, omittedCount } = answersOf(service, LIMITS);
  assert.deepEqual(
    names.map(({ name }) => name),
    ["cart.shop.svc"],
  );
  assert.equal(omittedCount, 1);
});

test("answersOf ignores a hostname that is not a DNS label", () => {
  const service = headless("shop/db", [
    { cluster: "east", endpoints: [{ address: "10.0.0.1", hostname: "a.b", ports: [] }] },
  ]);
  assert.ok(byName(service, "10-0-0-1.east.db.shop.svc"));
});

test("answersOf marks a headless service as stale if all its clusters are unreachable", () => {
  const endpoints = [{ address: "10.0.0.1", hostname: "a" }];
  const dead = { cluster: "west", verdict: "unreachable", endpoints } as const;
  assert.equal(byName(headless("shop/db", [dead]), "db.shop.svc")?.stale, true);
  assert.equal(byName(headless("shop/db", [dead]), "a.west.db.shop.svc")?.stale, true);
  const mixed = headless("shop/db", [dead, { cluster: "east", endpoints }]);
  assert.equal(byName(mixed, "db.shop.svc")?.stale, false);
  assert.equal(byName(mixed, "a.west.db.shop.svc")?.stale, true);
  assert.equal(byName(mixed, "a.east.db.shop.svc")?.stale, false);
});

test("answersOf returns the targets of SRV records before the records", () => {
  const names = answersOf(CASES[5]!.service, LIMITS).names.map(({ name }) => name);
  assert.ok(names.indexOf("db-0.east.db.shop.svc") < names.indexOf("db.shop.svc"));
  assert.ok(names.indexOf("db.shop.svc") < names.indexOf("_sql._tcp.db.shop.svc"));
});
