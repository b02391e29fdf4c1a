/** Runs the page's scripts without a browser. Their components render no elements here. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { buildOverview, type Overview } from "../../../src/http/page/overview.ts";
import { facts, member } from "../facts.ts";

Object.assign(globalThis, { document: { hidden: false } });
// The types of Preact would add those of the DOM to all tests.
const { h, render } = await import(import.meta.resolve("preact"));
const load = (name: string) => import(`../../../src/http/page/browser/${name}.js`);
const { useRequest } = await load("requests");
const { forecastLines } = await load("forecast");
const { WhatIf } = await load("what-if");

/** Calls a function that uses hooks. */
function mount(body: () => void): Disposable {
  const container = {};
  const Component = (): null => {
    body();
    return null;
  };
  render(h(Component, null), container);
  return { [Symbol.dispose]: () => render(null, container) };
}

async function countRequestsIn20Seconds(t: TestContext, status: number): Promise<number> {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const fetch = t.mock.method(globalThis, "fetch", async () => new Response("failed", { status }));
  using _ = mount(() => useRequest("whatif", { intervalMs: 30_000 }));
  for (let second = 0; second < 20; second++) {
    t.mock.timers.tick(1_000);
    await nextTurn();
  }
  return fetch.mock.callCount();
}

test("useRequest waits for its interval after a request that has timed out", async (t) => {
  assert.equal(await countRequestsIn20Seconds(t, 502), 1);
});

test("useRequest soon repeats a request for which the daemon was busy", async (t) => {
  assert.ok((await countRequestsIn20Seconds(t, 503)) > 5);
});

test("WhatIf restarts a forecast when a cluster fails, but not when only the headline's text changes", async () => {
  const keyOf = (overview: Overview): string => {
    let key = "";
    using _ = mount(() => {
      key = WhatIf({ base: "", overview, views: [], without: ["west"] }).props.children[1][0].key;
    });
    return key;
  };
  const overview = await buildOverview(facts({ members: [member("west")] }), {
    search: "",
    offset: 0,
    limit: 0,
  });
  const headline = { ...overview.headline, title: "Healthy: 7 services" };
  assert.equal(keyOf({ ...overview, headline, serviceCount: 7 }), keyOf(overview));
  const peers = overview.peers.map((peer) => ({ ...peer, verdict: "unreachable" as const }));
  assert.notEqual(keyOf({ ...overview, peers }), keyOf(overview));
});

test("forecastLines shows the named pods and the clusters without a forecast after a long list", () => {
  const many = (label: string): string[] =>
    Array.from({ length: 40 }, (_, at) => `${label}  shop/${label}-${at}`);
  const lines = ["Without west", ...many("moves"), ...many("NAMES"), "No forecast for the clients in north."];
  const shown = JSON.stringify(forecastLines(lines.join("\n")));
  assert.match(shown, /moves-24.*and 15 more.*NAMES-24.*and 15 more.*No forecast for the clients in north/);
  assert.doesNotMatch(shown, /-25/);
});
