import assert from "node:assert/strict";
import { test } from "node:test";
import { COUNTERS, GAUGES, HISTOGRAMS } from "../../../src/http/metrics/metric-list.ts";
import { createMetrics } from "../../../src/http/metrics/metrics.ts";
import {
  type ActiveTier,
  DEFAULT_RULES,
  type Failover,
  type ProbeRules,
  type TierState,
} from "../../../src/model/failover.ts";
import {
  atDefaultPort,
  EAST,
  makeEndpoint,
  makeState,
  resolve,
  silentFor,
  WEST,
  wishes,
} from "../../resolve/builders.ts";
import { memberRecord } from "../../sim/failover/gossip.ts";
import { counters, exporter, gauges, imported, member } from "../facts.ts";

test("metric names follow the rules of Prometheus: one prefix, base units, _total for counters", async () => {
  const names = [...GAUGES, ...COUNTERS, ...HISTOGRAMS].map(({ name }) => name);
  const { text } = await createMetrics(() => ({ facts: gauges(), counters: counters() })).render();
  assert.equal(new Set(names).size, names.length);
  for (const name of names) {
    assert.match(name, /^causeway_[a-z]+(_[a-z]+)*$/);
    assert(!/_(ms|milliseconds|minutes|kb|count)(_total)?$/.test(name), `${name} must use base units`);
    const type = new RegExp(`^# TYPE ${name} (\\w+)$`, "m").exec(text)?.[1];
    const isHistogram = /_(duration_seconds|size_bytes)$/.test(name);
    assert.equal(type, name.endsWith("_total") ? "counter" : isHistogram ? "histogram" : "gauge", name);
  }
});

const FAILOVER: Omit<Failover, "routes"> = {
  source: { kind: "policy", name: "cart" },
  rules: DEFAULT_RULES,
  passedOver: [],
  importer: EAST,
  keepsOwn: false,
};

test("createMetrics renders histograms with cumulative buckets", async () => {
  const { text } = await createMetrics(() => ({ facts: gauges(), counters: counters() })).render();
  const lines = text.split("\n").filter((line) => line.startsWith("causeway_dns_request_duration_seconds"));
  assert.deepEqual(lines, [
    'causeway_dns_request_duration_seconds_bucket{le="0.001"} 7',
    'causeway_dns_request_duration_seconds_bucket{le="0.01"} 9',
    'causeway_dns_request_duration_seconds_bucket{le="+Inf"} 10',
    "causeway_dns_request_duration_seconds_sum 0.05",
    "causeway_dns_request_duration_seconds_count 10",
  ]);
  assert.match(text, /^causeway_dns_response_size_bytes_bucket\{proto="udp",le="\+Inf"\} 7$/m);
  assert.match(text, /^causeway_dns_programming_duration_seconds_count\{kind="Headless"\} 5$/m);
  assert.match(text, /^causeway_dns_self_checks_total\{result="failed"\} 1$/m);
});

test("createMetrics escapes the labels that a peer reports", async () => {
  const record = { ...memberRecord(WEST), softwareVersion: 'a\\"} 1\nb' };
  const facts = gauges({ members: [member("west", { record })] });
  const { text } = await createMetrics(() => ({ facts, counters: counters() })).render();
  assert(text.includes(String.raw`causeway_peer_info{peer="west",version="a\\\"} 1\nb",`));
});

test("createMetrics renders present values and no series of deleted peers", async () => {
  let members = [member("east", { self: true }), member("west", { refusals: new Map([["BadHead", 2]]) })];
  const metrics = createMetrics(() => ({
    facts: gauges({ members, imports: [{ imported: imported("a/b") }, { imported: imported("a/c") }] }),
    counters: counters({ dnsRequests: [{ proto: "udp", type: "A", rcode: "NOERROR", value: 41 }] }),
  }));
  const first = (await metrics.render()).text;
  assert.match(first, /^causeway_peer_state\{peer="west",state="connected"\} 1$/m);
  assert.match(first, /^causeway_peer_rtt_seconds\{peer="west"\} 0.0125$/m);
  assert.match(first, /^causeway_gossip_refused_total\{peer="west",reason="BadHead"\} 2$/m);
  assert.match(first, /^causeway_imports\{type="ClusterSetIP",state="ready"\} 2$/m);
  assert.match(first, /^causeway_dns_requests_total\{proto="udp",type="A",rcode="NOERROR"\} 41$/m);
  assert.match(first, /^process_resident_memory_bytes \d+$/m);
  members = [member("east", { self: true })];
  const second = (await metrics.render()).text;
  assert(!second.includes('peer="west"'), "a forgotten peer leaves no series behind");
  assert.match(second, /rcode="NOERROR"\} 41$/m, "a counter is read, not added up twice");
});

const ENDING = { ready: false, serving: true, terminating: true };

test("createMetrics counts imports by state and distance, and problems by code", async () => {
  const silent = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
  const near = { kind: "tier", index: 0, title: "own cluster" } as const;
  const going = (active: ActiveTier, tiers: readonly TierState[] = []) => {
    const clusters = [{ ...exporter("east"), policyTier: near }];
    const place = { family: "IPv4", ports: ["http"], tiers, active } as const;
    return { imported: imported("a/b", { clusters, failover: { ...FAILOVER, routes: [place] } }) };
  };
  const imports = [
    { imported: imported("a/a", { clusters: [exporter("west")] }) },
    going(near),
    going(
      near,
      [0.71, 0.29].map((ratio, index) => {
        return { index, title: "", clusters: [], loadRatio: ratio, reachedRatio: ratio, panic: false };
      }),
    ),
    going({ kind: "tier", index: 2, title: "same region" }),
    going({ kind: "lastResort", title: "clusters that drain" }),
    going({ kind: "none" }),
    { imported: imported("a/l", { clusters: [exporter("west")], internalTrafficPolicy: "Local" }) },
    { imported: imported("a/m", { namespaceExists: false }) },
    { imported: resolve([silent], { facts: [silentFor(WEST, 60_000)] }) },
    { imported: resolve([makeState(WEST, {}, [makeEndpoint("10.2.0.1", ENDING)])]) },
  ];
  const policies = { inEffect: 3, idle: 1 };
  const metrics = createMetrics(() => ({ facts: gauges({ imports, policies }), counters: counters() }));
  const { text } = await metrics.render();
  const found = text
    .split("\n")
    .filter((line) => /^causeway_(problems|imports|import_traffic|failover_pol)/.test(line));
  assert.deepEqual(found, [
    'causeway_problems{code="NothingReady",severity="critical"} 2',
    'causeway_problems{code="LastResort",severity="warning"} 1',
    'causeway_problems{code="NodeLocalElsewhere",severity="info"} 1',
    'causeway_problems{code="NamespaceMissing",severity="info"} 1',
    'causeway_problems{code="NoReachableEndpoint",severity="critical"} 1',
    'causeway_problems{code="OnlyTerminating",severity="warning"} 1',
    'causeway_imports{type="ClusterSetIP",state="nothing_ready"} 2',
    'causeway_imports{type="ClusterSetIP",state="ready"} 5',
    'causeway_imports{type="ClusterSetIP",state="node_local"} 1',
    'causeway_imports{type="ClusterSetIP",state="missing_namespace"} 1',
    'causeway_imports{type="ClusterSetIP",state="terminating"} 1',
    'causeway_import_traffic{to="nothing"} 3',
    'causeway_import_traffic{to="nearest"} 1',
    'causeway_import_traffic{to="shared"} 1',
    'causeway_import_traffic{to="further"} 1',
    'causeway_import_traffic{to="last_resort"} 3',
    "causeway_imports_failed_over 0",
    'causeway_failover_policies{in_effect="true"} 3',
    'causeway_failover_policies{in_effect="false"} 1',
  ]);
});

test("createMetrics sums endpoints that are left out by cluster", async () => {
  const probe = { failures: 3, maxLeftOutRatio: 0.5 } as ProbeRules;
  const west = makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")]);
  const failover = wishes({ rules: { probe }, unresponsiveEndpoints: () => atDefaultPort(["10.2.0.2"]) });
  const imports = [1, 2].map(() => ({ imported: resolve([makeState(EAST), west], { failover }) }));
  const { text } = await createMetrics(() => ({ facts: gauges({ imports }), counters: counters() })).render();
  const found = text.split("\n").filter((line) => line.startsWith("causeway_import_endpoints_left_out"));
  assert.deepEqual(found, ['causeway_import_endpoints_left_out{peer="west"} 2']);
});
