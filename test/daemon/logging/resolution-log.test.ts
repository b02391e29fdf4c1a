import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { ResolutionLog } from "../../../src/daemon/logging/resolution-log.ts";
import { GroupedLog } from "../../../src/kubernetes/reconcile/grouped-log.ts";
import type { ProbeRules } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import { type ClusterId, serviceName } from "../../../src/model/names.ts";
import { desiredImport } from "../../../src/resolve/outputs/desired-import-and-service.ts";
import { serviceText } from "../../../src/resolve/report/policy/policy-status.ts";
import { Table } from "../../../src/resolve/table/table.ts";
import {
  atDefaultPort,
  CART,
  EAST,
  makeEndpoint,
  makeState,
  resolve,
  WEST,
  wishes,
} from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

/** @param ready number of ready endpoints by cluster; each cluster has two endpoints */
function cart(ready: Readonly<Record<string, number>>, hasPolicy = true): ImportedService {
  const states = Object.entries(ready).map(([cluster, count], at) =>
    makeState(
      cluster as ClusterId,
      {},
      [1, 2].map((host) => makeEndpoint(`10.${at}.0.${host}`, { ready: host <= count })),
    ),
  );
  return resolve(states, { failover: wishes(hasPolicy ? { rules: {} } : {}) });
}

function open() {
  const lines: string[] = [];
  const written: string[] = [];
  const events: string[] = [];
  const shifts = new Map<string, number>();
  const clock = new VirtualClock();
  const write = (line: string) => {
    written.push(line);
    const { level, msg, peer, direction } = JSON.parse(line);
    lines.push([pino.levels.labels[level], msg, peer ?? direction].join(" "));
  };
  const { signal } = new AbortController();
  const log = new ResolutionLog({
    cutOffNodesOf: () => [],
    self: EAST,
    health: () => ({
      evidenceAgainst: () => undefined,
      hasLapsed: () => false,
      findLapsedAddresses: () => new Set(),
    }),
    groupedLog: new GroupedLog({ log: pino({ level: "info" }, { write }), clock, signal }),
    clock,
    shifts,
    whyAbsent: () => "deleted",
    limiter: { hasUrgentKeys: false },
    events: {
      warn: (_service, reason, message) => events.push(`Warning ${reason}: ${message}`),
      trafficMoved: (_service, type, message) => events.push(`${type} ${message}`),
    },
  });
  let table = Table.empty;
  const change = (state: ImportedService | undefined, service = CART) => {
    const changes = new Map([[service, state]]);
    log.record(changes, table);
    table = table.with(changes);
  };
  return { change, clock, lines, written, events, shifts };
}

/** Returns the log lines and Events of a service that changes to the next of these states every two seconds. */
async function record(...states: readonly (ImportedService | undefined)[]) {
  const { change, clock, ...output } = open();
  for (const state of states) {
    change(state);
    await clock.advance(2_000);
  }
  return output;
}

test("ResolutionLog logs an error when a service has no endpoint left, and its recovery as information", async () => {
  const { lines, events } = await record(
    cart({ west: 2 }, false),
    cart({ west: 0 }, false),
    cart({ west: 2 }, false),
  );
  assert.deepEqual(lines, ["error traffic moved nothing", "info traffic moved back"]);
  assert.deepEqual(events, [
    "Warning New connections moved from west to nothing: west has 0 of 2 endpoints ready",
    "Normal New connections moved from nothing to west: west has 2 of 2 endpoints ready",
  ]);
});

test("ResolutionLog reports and counts a failed cluster and its recovery without a policy", async () => {
  const { lines, events, shifts } = await record(
    cart({ east: 2, west: 2 }, false),
    cart({ east: 2, west: 0 }, false),
    cart({ east: 2, west: 2 }, false),
  );
  assert.deepEqual(lines, ["warn traffic moved away", "info traffic moved back"]);
  assert.deepEqual(events, [
    "Warning New connections moved from east, west to east: west has 0 of 2 endpoints ready",
    "Normal New connections moved from east to east, west: west has 2 of 2 endpoints ready",
  ]);
  assert.deepEqual(Object.fromEntries(shifts), { away: 1, back: 1 });
});

test("ResolutionLog does not report traffic of a namespace that is deleted or created again", async () => {
  const withoutNamespace = (ready: number) => ({ ...cart({ west: ready }, false), namespaceExists: false });
  const { lines } = await record(
    cart({ west: 2 }, false),
    withoutNamespace(2),
    withoutNamespace(0),
    cart({ west: 2 }, false),
  );
  assert.deepEqual(lines, []);
});

test("ResolutionLog reports endpoints that stop answering probes, and their recovery", async () => {
  const withUnresponsive = (...addresses: readonly string[]) => {
    const probe = { failures: 3, maxLeftOutRatio: 0.5 } as ProbeRules;
    const west = [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")];
    const failover = wishes({
      rules: { probe, mode: "activePassive" },
      unresponsiveEndpoints: () => atDefaultPort(addresses),
    });
    return resolve([makeState(WEST, {}, west)], { failover });
  };
  const { lines } = await record(withUnresponsive(), withUnresponsive("10.2.0.2"), withUnresponsive());
  assert.deepEqual(lines, [
    "warn endpoints or their nodes do not respond west",
    "info endpoints respond again west",
  ]);
  assert.match(
    serviceText(withUnresponsive("10.2.0.2")),
    /; 1 of 2 ready endpoints of west is not used, because it fails its probes$/,
  );
});

test("ResolutionLog reports that tiers share traffic after 30 s, and when that ends", async () => {
  const [full, half] = [2, 1].map((ready) => cart({ [EAST]: ready, [WEST]: 2 }));
  const { change, clock, lines, events } = open();
  change(full);
  change(half);
  await clock.advance(29_000);
  change(full);
  await clock.advance(60_000);
  assert.deepEqual(events, [], "a rollout is not reported");
  change(half);
  await clock.advance(31_000);
  const shared = "own cluster 50 %, west (other clusters, distance not measured) 50 %";
  const begun = `Warning New connections moved from own cluster to ${shared}: east has 1 of 2 endpoints ready`;
  assert.deepEqual(events, [begun]);
  change(full);
  assert.deepEqual(events.slice(1), [
    `Normal New connections moved from ${shared} to own cluster: east has 2 of 2 endpoints ready`,
  ]);
  await clock.advance(1_000);
  assert.deepEqual(lines, ["warn traffic moved away", "info traffic moved back"]);
  assert.equal(clock.sleeperCount, 0);
});

test("ResolutionLog reports only the end if tiers shared traffic before the daemon started", async () => {
  const { change, clock, events } = open();
  change(cart({ [EAST]: 1, [WEST]: 2 }));
  await clock.advance(60_000);
  assert.deepEqual(events, []);
  change(cart({ [EAST]: 2, [WEST]: 2 }));
  assert.match(events.join(), /^Normal New connections moved from .* to own cluster:/);
});

test("ResolutionLog reports that tiers stop sharing traffic only if it reported the start", async () => {
  const [full, half, none] = [2, 1, 0].map((ready) => cart({ [EAST]: ready, [WEST]: 2 }));
  assert.deepEqual((await record(full, half, full)).events, []);
  const { events } = await record(full, none, half, full);
  assert.match(events.at(-1) ?? "", /^Normal New connections moved from .* to own cluster:/);
});

test("ResolutionLog reports an exporter that removes an IP family from the import", async () => {
  const dual = makeState(EAST, { ipFamilies: ["IPv4", "IPv6"] }, [makeEndpoint("10.1.0.1")]);
  const single = makeState(WEST, { ipFamilies: ["IPv4"] }, [makeEndpoint("10.2.0.1")]);
  const clusterIps = ["10.96.0.7", "fd96::7"];
  const states = [[dual], [dual, single], [dual]].map((exported) => resolve(exported, { clusterIps }));
  assert.deepEqual((await record(...states)).events, [
    "Warning IPFamilyLost: IPv6 is left out, because cluster west exports the service without it",
    "Warning New connections moved from east, west to east: west no longer exports it",
  ]);
  const { ready } = desiredImport(states[1]!).status;
  assert.deepEqual([ready.status, ready.message.slice(0, 16)], ["True", "IPv6 is left out"]);
});

test("ResolutionLog names each of 1,000 services that fail over, with from, to and why, in short lines", async () => {
  const { change, clock, written } = open();
  const services = Array.from({ length: 1_000 }, (_, at) => serviceName("shop", `service-${at}`));
  for (const state of [cart({ east: 2, west: 2 }), cart({ east: 0, west: 2 })])
    for (const service of services) change({ ...state, service }, service);
  await clock.advance(2_000);
  for (const service of services) {
    const found = written.filter((line) => line.includes(`"${service}"`));
    assert.equal(found.length, 1, service);
    assert.match(
      found[0]!,
      /"from":"own cluster","to":"west.*"cause":".*0 of 2 endpoints ready","count":20,/,
    );
  }
});
