import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../../src/model/failover.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { combineLoads } from "../../../src/resolve/forecast/combine-loads.ts";
import { compare } from "../../../src/resolve/forecast/consequence.ts";
import { type Forecast, forecastOf } from "../../../src/resolve/forecast/forecast.ts";
import { consequenceLine, forecastText } from "../../../src/resolve/forecast/forecast-text.ts";
import { consequenceOf } from "../../../src/resolve/forecast/loss-forecast.ts";
import {
  CART,
  EAST,
  makeEndpoint,
  makeFacts,
  makeInput,
  makeState,
  NORTH,
  presentOf,
  resolve,
  WEST,
  wishes,
} from "../builders.ts";

const OWN_THEN_WEST: Partial<FailoverRules> = {
  mode: "activePassive",
  tiers: [{ kind: "ownCluster" }, { kind: "clusters", clusters: [WEST] }],
};

function exportsWith(...counts: readonly number[]): readonly ServiceExportState[] {
  return counts.map((length, at) =>
    makeState(
      [EAST, WEST, NORTH][at]!,
      {},
      Array.from({ length }, (_, host) => makeEndpoint(`10.${at}.0.${host}`)),
    ),
  );
}

/** The first forecast, with the clients of all `importers`. */
function withoutEast(
  states: readonly ServiceExportState[],
  importers: readonly ClusterId[],
  rules?: Partial<FailoverRules>,
  isPlanned = false,
): Forecast {
  const forecasts = importers.map((self) => {
    const setting = { self, failover: wishes(rules && { rules }) };
    const consequence = consequenceOf(
      resolve(states, setting),
      presentOf(makeInput(states, setting)),
      [{ cluster: EAST, ...(isPlanned && { change: "drain" }) }],
      true,
    );
    return { without: ["east"], ...forecastOf(new Map([[CART, consequence]])) };
  });
  return combineLoads(forecasts)(forecasts[0]!);
}

test("a forecast gives the pods and the factor on the line of the service", () => {
  const forecast = withoutEast(exportsWith(30, 1), [NORTH]);
  assert.deepEqual(forecast.moved[0]?.load, { podsBefore: 31, podsAfter: 1, factor: 31 });
  assert.match(
    forecastText(forecast),
    /^moves +shop\/cart: .* -> west; 31 pods -> 1, 31 times the load on each pod$/m,
  );
  assert.equal(forecast.usage, undefined);
});

test("the pods of a passive cluster do not count as serving before", () => {
  assert.deepEqual(withoutEast(exportsWith(12, 1), [EAST], OWN_THEN_WEST).moved[0]?.load, {
    podsBefore: 12,
    podsAfter: 1,
    factor: 12,
  });
});

test("the clients of a cluster whose own traffic stays add to the load", () => {
  const loadFor = (...importers: readonly ClusterId[]) =>
    withoutEast(exportsWith(3, 3), importers, OWN_THEN_WEST).moved[0]?.load;
  assert.deepEqual(loadFor(EAST), { podsBefore: 3, podsAfter: 3, factor: 1 });
  assert.deepEqual(loadFor(EAST, WEST), { podsBefore: 6, podsAfter: 3, factor: 2 });
});

test("the factor is that of the busiest pod if the traffic moves to only some of the others", () => {
  const { moved } = withoutEast(exportsWith(4, 4, 4), [EAST, WEST, NORTH], OWN_THEN_WEST);
  assert.deepEqual(moved[0]?.load, { podsBefore: 12, podsAfter: 8, factor: 2 });
});

test("the load counts a pod with two addresses once, and no pod that is not ready", () => {
  const ipFamilies = ["IPv4", "IPv6"] as const;
  const states = exportsWith(3, 1).map(({ cluster, endpoints }, net) =>
    makeState(cluster, { ipFamilies }, [
      ...endpoints,
      ...endpoints.map((_, host) => makeEndpoint(`fd00:${net + 1}::${host + 1}`)),
      makeEndpoint(`10.${net}.9.9`, { ready: false, serving: false }),
    ]),
  );
  assert.deepEqual(withoutEast(states, [NORTH]).moved[0]?.load, { podsBefore: 4, podsAfter: 1, factor: 4 });
});

test("a service without endpoints has no factor", () => {
  assert.deepEqual(withoutEast(exportsWith(2), [WEST]).nothing[0]?.load, { podsBefore: 2, podsAfter: 0 });
});

test("a large cluster that takes no traffic over does not hide the load on a small one", () => {
  const { moved } = withoutEast(exportsWith(30, 1, 30), [EAST, WEST, NORTH], OWN_THEN_WEST);
  assert.deepEqual(moved[0]?.load, { podsBefore: 61, podsAfter: 31, factor: 31 });
});

test("the forecast of a planned loss equals the effect of a drain, which makes no tier spill", () => {
  const states = exportsWith(30, 1, 30);
  const rules: Partial<FailoverRules> = { tiers: [{ kind: "clusters", clusters: [EAST, WEST] }] };
  const setting = { self: NORTH, failover: wishes({ rules }) };
  const facts = [makeFacts(EAST, { restriction: { kind: "draining", by: "itself", reason: "" } })];
  const effect = compare(resolve(states, setting), resolve(states, { ...setting, facts }));
  assert.equal(effect.load?.factor, 31);
  assert.deepEqual(withoutEast(states, [NORTH], rules, true).moved, [{ service: CART, ...effect }]);
  assert.match(withoutEast(states, [NORTH], rules).moved[0]!.atFirst!, /north 95 %/);
});

test("a forecast says so if a service has no endpoints before the change", () => {
  const effect = compare(resolve(exportsWith(0)), resolve(exportsWith(0, 2)));
  assert.ok(effect.kind === "moved");
  assert.match(consequenceLine(CART, effect), /cart: no endpoints -> west; 0 pods -> 2$/);
});
