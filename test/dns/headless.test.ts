import assert from "node:assert/strict";
import { test } from "node:test";
import dnsPacket, { type RecordType } from "dns-packet";
import { DEFAULT_RULES, type FailoverRules } from "../../src/model/failover.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import { type ClusterId, parseServiceName } from "../../src/model/names.ts";
import type { Endpoint } from "../../src/model/record.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { routesOf } from "../../src/resolve/traffic/routes.ts";
import { sharesOf } from "../../src/resolve/traffic/shares.ts";
import {
  CART,
  EAST,
  MINUTE_MS,
  makeEndpoint,
  makeFacts,
  makeState,
  NORTH,
  resolve,
  type Setting,
  silentFor,
  WEST,
  wishes,
} from "../resolve/builders.ts";
import * as fc from "../support/fast-check.ts";
import { InProcess } from "./in-process.ts";

const NAME = "cart.shop.svc.clusterset.local";
const CLUSTERS = [EAST, WEST, NORTH];

/** Pod `m-N` of the cluster at index C has the address `10.C.0.N`. The first `ready` pods are ready. */
function pods(cluster: number, ready: number, total = ready): readonly Endpoint[] {
  return Array.from({ length: total }, (_, n) =>
    makeEndpoint(`10.${cluster}.0.${n}`, { hostname: `m-${n}`, ready: n < ready, serving: n < ready }),
  );
}

function headless(
  endpoints: readonly (readonly Endpoint[])[],
  rules?: Partial<FailoverRules>,
  setting: Setting = {},
): ImportedService {
  const states = endpoints.map((each, at) => makeState(CLUSTERS[at]!, { type: "Headless" }, each));
  return resolve(states, { failover: wishes(rules && { rules }), ...setting });
}

function inOrder(...clusters: readonly ClusterId[]): FailoverRules["tiers"] {
  return clusters.map((cluster) => ({ kind: "clusters", clusters: [cluster] }));
}

function reply(dns: InProcess, name: string, type: RecordType, transport: "udp" | "tcp" = "tcp") {
  const packet = dns.ask(dnsPacket.encode({ questions: [{ name, type }] }), transport)!;
  return { rcode: packet[3]! & 15, answers: dnsPacket.decode(packet).answers ?? [] };
}

/** The addresses or PTR targets of an answer, in its order. */
function values(
  dns: InProcess,
  name: string,
  type: "A" | "AAAA" | "PTR" = "A",
  transport?: "udp",
): readonly string[] {
  return reply(dns, name, type, transport).answers.flatMap((each) => (each.type === type ? each.data : []));
}

function srvRecords(dns: InProcess) {
  return reply(dns, NAME, "SRV").answers.flatMap((answer) => {
    if (answer.type !== "SRV") return [];
    const { priority = 0, weight = 0, target } = answer.data;
    return { priority, weight, target, cluster: target.split(".")[1]! };
  });
}

function clusterOf(address: string): ClusterId {
  return CLUSTERS[Number(address.split(".")[1])]!;
}

test("a headless name lists the tiers in the order of the policy, also when it is truncated", () => {
  const dns = InProcess.of([
    headless([pods(0, 40), pods(1, 40), pods(2, 40)], { mode: "activePassive", tiers: inOrder(NORTH, WEST) }),
  ]);
  assert.deepEqual([...new Set(values(dns, NAME).map(clusterOf))], [NORTH, WEST, EAST]);
  assert.deepEqual([...new Set(values(dns, NAME, "A", "udp").map(clusterOf))], [NORTH]);
});

test("without a policy, every pod of a headless name is the first address equally often", () => {
  const dns = InProcess.of([headless([pods(0, 1), pods(1, 3)])]);
  const firsts = Map.groupBy(
    Array.from({ length: 1_000 }, () => values(dns, NAME)[0]!),
    String,
  );
  assert.equal(firsts.size, 4);
  for (const { length } of firsts.values()) assert.ok(length > 200 && length < 300, `${length} of 1,000`);
});

test("tiered SRV records give the best priority to the tier with traffic, not to a skipped one", () => {
  const imported = headless([pods(0, 1, 3), pods(1, 3)], {
    minReady: 2,
    dns: { headless: "nearest", srv: "tiered" },
  });
  const priorities = srvRecords(InProcess.of([imported])).map(
    ({ cluster, priority }) => `${cluster} ${priority}`,
  );
  assert.deepEqual(priorities, ["west 0", "west 0", "west 0", "east 1"]);
});

test("tiered SRV records keep the weights of clusters for a client that divides them by 256, as HAProxy does", () => {
  const imported = headless([pods(0, 1), pods(1, 1)], {
    tiers: [{ kind: "clusters", clusters: [EAST, WEST] }],
    weights: [
      { cluster: EAST, weight: 95 },
      { cluster: WEST, weight: 5 },
    ],
    dns: { headless: "all", srv: "tiered" },
  });
  const weights = srvRecords(InProcess.of([imported])).map(({ weight }) => Math.ceil(weight / 256));
  const share = Math.min(...weights) / (weights[0]! + weights[1]!);
  assert.ok(Math.abs(share - 0.05) < 0.005, `the weights are ${weights.join()}`);
});

const situations = fc.record({
  counts: fc.array(fc.tuple(fc.nat(5), fc.nat(3)), { minLength: 3, maxLength: 3 }),
  silentMinutes: fc.constantFrom(0, 1, 60),
  rules: fc.option(
    fc.record({
      tiers: fc.shuffledSubarray(CLUSTERS).map((clusters) => inOrder(...clusters)),
      after: fc.constantFrom("rest", "nothing"),
      mode: fc.constantFrom("spill", "activePassive"),
      minReady: fc.integer({ min: 1, max: 3 }),
      weights: fc.subarray([
        { cluster: WEST, weight: 30 },
        { cluster: NORTH, weight: 0 },
      ]),
      dns: fc.record({
        headless: fc.constantFrom("all", "nearest"),
        srv: fc.constantFrom("equal", "tiered"),
      }),
    }),
    { nil: undefined },
  ),
});

test("A and SRV answers, the policy's status and the explanation agree", async () => {
  const dns = InProcess.of([]);
  const isClose = (a: number, b: number) => Math.abs(a - b) < 0.005;
  await fc.assert(
    fc.property(situations, ({ counts, silentMinutes, rules }) => {
      const endpoints = counts.map(([ready, unready], at) => pods(at, ready, ready + unready));
      const facts = [silentMinutes === 0 ? makeFacts(WEST) : silentFor(WEST, silentMinutes * MINUTE_MS)];
      const imported = headless(endpoints, rules, { facts });
      dns.update(imported);
      const addresses = values(dns, NAME);
      const explained = explain(imported).clusters.flatMap((cluster) => cluster.endpoints);
      const chosen = explained.filter(({ decision }) => decision === "chosen");
      const listed = chosen.filter(({ because }) => !because.endsWith("only SRV records name it"));
      assert.deepEqual(addresses.toSorted(), listed.map(({ address }) => address).sort());
      for (const { cluster, reachedRatio } of sharesOf(routesOf(imported))) {
        const count = addresses.filter((address) => clusterOf(address) === cluster).length;
        assert.ok(isClose(count / addresses.length, reachedRatio), `share of ${cluster}`);
      }
      const records = srvRecords(dns);
      assert.ok(records.every(({ weight }) => weight > 0));
      const best = records.filter(({ priority }) => priority === 0);
      const targets = best.flatMap(({ target }) => values(dns, target));
      assert.deepEqual(new Set([...addresses, ...targets]), new Set(chosen.map(({ address }) => address)));
      if (rules?.dns.srv !== "tiered") assert.deepEqual(targets.toSorted(), addresses.toSorted());
      const sum = (some: typeof best) => some.reduce((total, { weight }) => total + weight, 0);
      for (const { clusters, reachedRatio } of addresses.length > 0
        ? (imported.failover?.routes[0]?.tiers ?? [])
        : []) {
        const isInTier = (cluster: string) => clusters.some((each) => each.cluster === cluster);
        if (isInTier(clusterOf(addresses[0]!)))
          assert.ok(reachedRatio > 0, "the first address is in a tier with traffic");
        const share = sum(best.filter(({ cluster }) => isInTier(cluster))) / sum(best);
        if (rules?.dns.srv === "tiered") assert.ok(isClose(share, reachedRatio), "share of a tier in SRV");
      }
      for (const [at, all] of endpoints.entries())
        for (const { address, hostname, ready } of all)
          assert.deepEqual(values(dns, `${hostname}.${CLUSTERS[at]}.${NAME}`), ready ? [address] : []);
    }),
    { numRuns: 500 },
  );
});

test("the address of a ready headless endpoint has a PTR record for each of its names (KEP-1645, 2.4.3)", () => {
  const endpoints = [
    makeEndpoint("10.1.2.3", { hostname: "m-0" }),
    makeEndpoint("fd00::ab", { hostname: "m-0" }),
  ];
  const cart = headless([[], endpoints]);
  const dns = InProcess.of([cart, { ...cart, service: parseServiceName("shop/all") }], {
    zones: ["a.mesh.example", "clusterset.local"],
  });
  const [ipv4, ipv6] = ["3.2.1.10.in-addr.arpa", `b.a.${"0.".repeat(28)}d.f.ip6.arpa`];
  const other = "m-0.west.all.shop.svc.clusterset.local";
  for (const name of [ipv4, ipv6]) assert.deepEqual(values(dns, name, "PTR"), [other, `m-0.west.${NAME}`]);
  dns.remove(CART);
  assert.deepEqual(values(dns, ipv4, "PTR"), [other]);
  assert.deepEqual(
    reply(dns, "2.1.10.in-addr.arpa", "PTR"),
    { rcode: 0, answers: [] },
    "a range is not denied",
  );
  dns.remove(parseServiceName("shop/all"));
  for (const name of [ipv4, ipv6]) assert.equal(reply(dns, name, "PTR").rcode, 3);
  assert.equal(reply(new InProcess(), ipv4, "PTR").rcode, 2, "SERVFAIL before the first sync");
});

test("an address has at most 32 PTR records, and later services displace none", () => {
  const cart = headless([pods(0, 1)]);
  const others = Array.from({ length: 100 }, (_, n) => ({ ...cart, service: parseServiceName(`a/s${n}`) }));
  const names = values(InProcess.of([cart, ...others]), "0.0.0.10.in-addr.arpa", "PTR");
  assert.deepEqual([names.length, names.includes(`m-0.east.${NAME}`)], [32, true]);
});

test("the name for a zone has the selected addresses of that zone, or all if it has none", () => {
  const inZone = (address: string, zone: string) => makeEndpoint(address, { zone });
  const endpoints = [
    [inZone("10.0.0.1", "EU-a"), inZone("10.0.0.2", "eu.b"), inZone("fd00::1", "eu.b")],
    [inZone("10.1.0.1", "eu-c")],
  ];
  const ask = (imported: ImportedService, zone: string, type?: "AAAA") =>
    values(InProcess.of([imported]), `${zone}.prefer._zone.${NAME}`, type).toSorted();
  const byService = { ...headless(endpoints), trafficDistribution: "PreferSameZone" };
  assert.deepEqual(ask(byService, "eu-a"), ["10.0.0.1"]);
  assert.deepEqual(ask(byService, "eu.b"), ["10.0.0.2"]);
  assert.deepEqual(ask(byService, "eu-a", "AAAA"), ["fd00::1"]);
  assert.deepEqual(ask(byService, "no.such-zone"), ["10.0.0.1", "10.0.0.2", "10.1.0.1"]);
  const byPolicy = headless(endpoints, {
    dns: { ...DEFAULT_RULES.dns, headless: "nearest", topology: "zone" },
  });
  assert.deepEqual(ask(byPolicy, "eu-c"), ["10.0.0.1", "10.0.0.2"], "the policy comes before the zone");
  assert.deepEqual(ask(headless(endpoints), "eu-a"), [], "without a request, there is no such name");
});
