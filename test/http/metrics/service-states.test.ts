import assert from "node:assert/strict";
import { test } from "node:test";
import { createMetrics } from "../../../src/http/metrics/metrics.ts";
import {
  chooseSamples,
  type ServiceSample,
  type ServiceState,
  sampleOf,
} from "../../../src/http/metrics/service-states.ts";
import type { ProbeRules } from "../../../src/model/failover.ts";
import { serviceName } from "../../../src/model/names.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import {
  atDefaultPort,
  CART,
  EAST,
  HTTP,
  makeEndpoint,
  makeFacts,
  makeState,
  resolve,
  type Setting,
  silentFor,
  WEST,
  wishes,
} from "../../resolve/builders.ts";
import { counters, gauges } from "../facts.ts";

const PREFIX = 'causeway_service_state{service_namespace="shop",service_name="cart",state=';
const DRAIN = { kind: "draining", reason: "", by: "itself" } as const;

async function render(facts: Partial<StatusFacts>): Promise<string> {
  return (await createMetrics(() => ({ facts: gauges(facts), counters: counters() })).render()).text;
}

async function scrape(facts: Partial<StatusFacts>): Promise<readonly string[]> {
  const text = await render(facts);
  return text.split("\n").flatMap((line) => (line.startsWith(PREFIX) ? line.slice(PREFIX.length) : []));
}

/** East prefers its own pods. @param ready how many of the two pods in east and west are ready */
function importWith(ready: readonly [number, number], setting: Setting): Partial<StatusFacts> {
  const states = [EAST, WEST].map((cluster, at) =>
    makeState(
      cluster,
      {},
      [1, 2].map((host) => makeEndpoint(`10.${at}.0.${host}`, { ready: host <= ready[at]! })),
    ),
  );
  return { imports: [{ imported: resolve(states, { failover: wishes({ rules: {} }), ...setting }) }] };
}

function statesWith(ready: readonly [number, number], setting: Setting = {}): Promise<readonly string[]> {
  return scrape(importWith(ready, setting));
}

test("causeway_service_state names a service only while it is not in its normal state", async () => {
  assert.deepEqual(await statesWith([2, 2]), []);
  assert.deepEqual(await statesWith([1, 2]), ['"moved"} 1']);
  assert.deepEqual(await statesWith([0, 2]), ['"failed_over"} 1']);
  assert.deepEqual(await statesWith([0, 0]), ['"nothing_ready"} 1']);
  assert.deepEqual(await statesWith([0, 0], { namespaceExists: false }), []);
  assert.deepEqual(await statesWith([0, 2], { facts: [silentFor(WEST, 60_000)] }), [
    '"critical",code="NoReachableEndpoint"} 1',
    '"last_resort"} 1',
  ]);
});

test("causeway_service_state keeps the state of the working ports while another port is unavailable", async () => {
  const back = { name: "back", protocol: "TCP", port: 81 } as const;
  const record = { ports: [HTTP, back] };
  const states = [
    makeState(EAST, record, [
      makeEndpoint("10.1.0.1", { ready: false, serving: false, ports: [HTTP, back] }),
    ]),
    makeState(WEST, record, [makeEndpoint("10.2.0.1")]),
  ];
  const statesIf = (...facts: NonNullable<Setting["facts"]>) =>
    scrape({ imports: [{ imported: resolve(states, { failover: wishes({ rules: {} }), facts }) }] });
  const warning = '"warning",code="PortUnavailable"} 1';
  assert.deepEqual(await statesIf(), [warning, '"failed_over"} 1']);
  assert.deepEqual(await statesIf(makeFacts(WEST, { restriction: DRAIN })), [warning, '"last_resort"} 1']);
});

test("causeway_service_state does not call a drain or a weight of 0 a failover", async () => {
  assert.deepEqual(await statesWith([0, 2], { facts: [makeFacts(EAST, { restriction: DRAIN })] }), [
    '"drained"} 1',
  ]);
  assert.deepEqual(await statesWith([2, 2], { facts: [makeFacts(EAST, { weight: 0 })] }), []);
});

test("causeway_service_state counts what the alerts subtract: endpoints that are left out, and problems", async () => {
  const probe = { failures: 3, maxLeftOutRatio: 0.5 } as ProbeRules;
  const failover = wishes({ rules: { probe }, unresponsiveEndpoints: () => atDefaultPort(["10.1.0.2"]) });
  assert.deepEqual(await statesWith([2, 2], { failover }), ['"endpoints_left_out",peer="west"} 1']);
  const warning = {
    reason: "AttachedServiceDown",
    object: `Service ${CART}`,
    message: "",
    service: CART,
  } as const;
  assert.deepEqual(await scrape({ clusterWarnings: [warning, warning] }), [
    '"critical",code="AttachedServiceDown"} 2',
  ]);
});

test("causeway_imports_failed_over counts the services in that state, but no drain", async () => {
  const count = async (setting: Setting) =>
    /^causeway_imports_failed_over (.*)/m.exec(await render(importWith([0, 2], setting)))?.[1];
  assert.equal(await count({}), "1");
  assert.equal(await count({ facts: [makeFacts(EAST, { restriction: DRAIN })] }), "0");
});

function many(namespace: string, count: number, state: ServiceState): readonly ServiceSample[] {
  return Array.from({ length: count }, (_, at) => sampleOf(serviceName(namespace, `s${at}`), state));
}

function countChosen(...lists: readonly (readonly ServiceSample[])[]): readonly string[] {
  const groups = Map.groupBy(
    chooseSamples(lists),
    ([labels]) => `${labels.service_namespace} ${labels.state}`,
  );
  return Array.from(groups, ([name, { length }]) => `${name} ${length}`).sort();
}

test("chooseSamples takes 500 series: equally many of each namespace, and its worst states first", () => {
  assert.deepEqual(
    countChosen(
      many("drained", 50, "drained"),
      many("huge", 9_000, "failed_over"),
      many("large", 400, "failed_over"),
      many("small", 2, "failed_over"),
      many("down", 98, "nothing_ready"),
      many("huge", 30, "nothing_ready"),
    ),
    [
      "down nothing_ready 98",
      "huge failed_over 170",
      "huge nothing_ready 30",
      "large failed_over 200",
      "small failed_over 2",
    ],
  );
});

test("chooseSamples keeps the series of one team, although another has 500 services in a worse state", () => {
  assert.deepEqual(countChosen(many("broken", 500, "nothing_ready"), many("shop", 1, "failed_over")), [
    "broken nothing_ready 499",
    "shop failed_over 1",
  ]);
});

test("chooseSamples prefers the worst states if more than 500 namespaces are affected", () => {
  const warned = Array.from({ length: 500 }, (_, at) => many(`team-${at}`, 1, "warning"));
  assert.ok(countChosen(...warned, many("shop", 1, "nothing_ready")).includes("shop nothing_ready 1"));
});
