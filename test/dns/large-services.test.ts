import assert from "node:assert/strict";
import { test } from "node:test";
import dnsPacket from "dns-packet";
import type { FailoverRules } from "../../src/model/failover.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { Endpoint } from "../../src/model/record.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { warningsForOptions } from "../../src/resolve/report/policy/policy-warnings.ts";
import { trafficOf } from "../../src/resolve/report/traffic.ts";
import {
  EAST,
  makeEndpoint,
  makeState,
  NORTH,
  resolve,
  type Setting,
  WEST,
  wishes,
} from "../resolve/builders.ts";
import { shiftBetween } from "../resolve/report/shifts.ts";
import { InProcess } from "./in-process.ts";

const NAME = "cart.shop.svc.clusterset.local";
const EAST_FIRST: Partial<FailoverRules> = {
  mode: "activePassive",
  tiers: [EAST, WEST].map((cluster) => ({ kind: "clusters", clusters: [cluster] })),
};

/** The pods of east have the network 1, and those of west 2. */
function pods(network: 1 | 2, length: number, fields: (at: number) => Partial<Endpoint> = () => ({})) {
  return Array.from({ length }, (_, at) => makeEndpoint(`10.${network}.${at >> 7}.${at % 128}`, fields(at)));
}

function headless(
  east: readonly Endpoint[],
  west: readonly Endpoint[],
  setting: Setting = {},
): ImportedService {
  const record = { type: "Headless" } as const;
  return resolve([makeState(EAST, record, east), makeState(WEST, record, west)], setting);
}

/** The addresses or SRV targets in the answer over TCP. */
function ask(dns: InProcess, type: "A" | "AAAA" | "SRV", name = NAME): readonly string[] {
  const { answers = [] } = dnsPacket.decode(
    dns.ask(dnsPacket.encode({ questions: [{ name, type }] }), "tcp")!,
  );
  return answers.flatMap((each) => {
    if (each.type === "SRV") return each.data.target;
    return each.type === "A" || each.type === "AAAA" ? each.data : [];
  });
}

function countByCluster(records: readonly string[]): readonly [east: number, west: number] {
  const east = records.filter((each) => /^10\.1\.|^fd00:1:|\.east\./.test(each)).length;
  return [east, records.length - east];
}

test("clusters share a full answer in proportion to their pods, and explain names the pods that it has", () => {
  const imported = headless(pods(1, 1_200), pods(2, 300));
  const dns = InProcess.of([imported]);
  assert.deepEqual(countByCluster(ask(dns, "A")), [800, 200]);
  assert.deepEqual(countByCluster(ask(dns, "SRV", `_http._tcp.${NAME}`)), [800, 200]);
  const chosen = explain(imported)
    .clusters.flatMap(({ endpoints }) => endpoints)
    .flatMap(({ address, decision }) => (decision === "chosen" ? address : []));
  assert.deepEqual(new Set(chosen), new Set(ask(dns, "A")));
  assert.deepEqual(
    dns.catalog.omissions.map(({ recordCount }) => recordCount),
    [500],
  );
});

test("a preferred tier fills an answer first, and reports give the shares of what is left", () => {
  for (const [east, counts, shares] of [
    [
      900,
      [900, 100],
      [
        { cluster: EAST, percent: 90 },
        { cluster: WEST, percent: 10 },
      ],
    ],
    [1_001, [1_000, 0], [{ cluster: EAST, percent: 100 }]],
  ] as const) {
    const imported = headless(pods(1, east), pods(2, 300), { failover: wishes({ rules: EAST_FIRST }) });
    assert.deepEqual(countByCluster(ask(InProcess.of([imported]), "A")), counts);
    assert.deepEqual(trafficOf(imported).shares, shares);
  }
});

test("a move of traffic at the cap names the cap, and counts all pods", () => {
  const [open, full] = [999, 1_200].map((east) =>
    headless(pods(1, east), pods(2, 300), { failover: wishes({ rules: EAST_FIRST }) }),
  );
  assert.equal(
    shiftBetween(open!, full!)!.cause,
    "east has 1200 of 1200 endpoints ready; the name is limited to 1000 addresses, and has no room for those of west",
  );
  assert.equal(
    shiftBetween(full!, open!)!.cause,
    "east has 999 of 999 endpoints ready; the name is limited to 1000 addresses, and has room for some of west again",
  );
});

test("clusters share an SRV answer that exceeds a message with fewer than 1,000 pods", () => {
  const named = (at: number) => ({ hostname: `a-rather-long-name-of-a-stateful-set-${1_000 + at}` });
  const dns = InProcess.of([headless(pods(1, 750, named), pods(2, 250, named))]);
  assert.deepEqual(countByCluster(ask(dns, "A")), [750, 250]);
  for (const name of [NAME, `_http._tcp.${NAME}`]) {
    const [east, west] = countByCluster(ask(dns, "SRV", name));
    assert.ok(east + west > 650 && east < 750 && Math.abs(east / 3 - west) <= 1, `${east} and ${west}`);
  }
});

test("pods that have only SRV records take no room from the addresses", () => {
  const weights = [
    { cluster: EAST, weight: 1 },
    { cluster: WEST, weight: 10 },
  ];
  const rules = {
    tiers: [{ kind: "clusters", clusters: [EAST, WEST] }],
    weights,
    dns: { headless: "nearest", srv: "tiered" },
  } as const;
  const dns = InProcess.of([headless(pods(1, 1_000), pods(2, 300), { failover: wishes({ rules }) })]);
  assert.deepEqual(countByCluster(ask(dns, "A")), [100, 300]);
});

test("each IP family has its own cap", () => {
  const ipv6 = [makeEndpoint("fd00:2::1")];
  const dns = InProcess.of([
    headless([...pods(1, 1_100), makeEndpoint("fd00:1::1")], [...pods(2, 1), ...ipv6]),
  ]);
  assert.deepEqual(countByCluster(ask(dns, "A")), [999, 1]);
  assert.deepEqual(countByCluster(ask(dns, "AAAA")), [1, 1]);
});

test("the loss of one pod changes at most two addresses of a full answer, and another importer gets other pods", () => {
  const [east, west] = [pods(1, 900), pods(2, 300)];
  const dns = InProcess.of([headless(east, west)]);
  const before = new Set(ask(dns, "A"));
  const countReplaced = (imported: ImportedService) => {
    dns.update(imported);
    return before.difference(new Set(ask(dns, "A"))).size;
  };
  const gone = west.find(({ address }) => before.has(address));
  assert.ok(
    [1, 2].includes(
      countReplaced(
        headless(
          east,
          west.filter((each) => each !== gone),
        ),
      ),
    ),
  );
  assert.ok(countReplaced(headless(east, west, { self: NORTH })) > 100);
});

test("the name of a client's zone has all its pods, however many pods and zones the service has", () => {
  const failover = wishes({ rules: { dns: { headless: "all", srv: "equal", topology: "zone" } } });
  const east = pods(1, 1_100, (at) => ({ zone: `z${at % 70}` }));
  const west = pods(2, 50, () => ({ zone: "here" }));
  const dns = InProcess.of([headless(east, west, { failover, nodeZones: ["here"] })]);
  assert.deepEqual(countByCluster(ask(dns, "A", `here.prefer._zone.${NAME}`)), [0, 50]);
});

test("the warning about a headless name promises all tiers only if the name has room for them", () => {
  const warningFor = (eastCount: number) => {
    const imported = headless(pods(1, eastCount), pods(2, 300), { failover: wishes({ rules: EAST_FIRST }) });
    const hasWest = ask(InProcess.of([imported]), "A").some((address) => address.startsWith("10.2."));
    const warnings = warningsForOptions(imported.failover!.rules, [imported], [], EAST);
    return [hasWest, warnings.some(({ message }) => message.includes("all tiers")), warnings.length];
  };
  assert.deepEqual(warningFor(700), [true, true, 1]);
  assert.deepEqual(warningFor(1_500), [false, false, 1]);
});
