import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Endpoint, ServiceExportState } from "../../../src/model/record.ts";
import { consequenceOf } from "../../../src/resolve/forecast/loss-forecast.ts";
import { forecastNamedPods } from "../../../src/resolve/forecast/names-forecast.ts";
import type { LostPart } from "../../../src/resolve/report/losses.ts";
import { resolveService } from "../../../src/resolve/resolve.ts";
import { ipv6Twin } from "../../sim/failover/cluster.ts";
import { EAST, makeEndpoint, makeInput, makeState, NORTH, presentOf, WEST } from "../builders.ts";

const UNREADY = { serving: false };

/** A dual-stack export with a named pod for each item. */
function members(cluster: ClusterId, ...pods: readonly Partial<Endpoint>[]): ServiceExportState {
  const endpoints = pods.map((fields, at) =>
    makeEndpoint(`10.${[EAST, WEST, NORTH].indexOf(cluster) + 1}.0.${at + 1}`, {
      hostname: `db-${at}`,
      ...fields,
    }),
  );
  const record = { type: "Headless", ipFamilies: ["IPv4", "IPv6"], publishesNotReady: true } as const;
  return makeState(cluster, record, [...endpoints, ...endpoints.map(ipv6Twin)]);
}

function forecast(states: readonly ServiceExportState[], loss: LostPart) {
  const input = makeInput(states);
  const args = [resolveService(input)!, presentOf(input), [loss]] as const;
  return {
    ...consequenceOf(...args),
    names: forecastNamedPods(...args)
      .map(({ message }) => message)
      .join(),
  };
}

test("a forecast counts a dual-stack pod once, and an unready pod neither for the majority nor for the load", () => {
  const { names, ...consequence } = forecast(
    [members(EAST, {}), members(WEST, {}), members(NORTH, UNREADY)],
    {
      cluster: WEST,
    },
  );
  assert.match(
    names,
    /^1 of 3 named pods \(db-0.west\) would be lost, .* 1 would be ready, which is no majority$/,
  );
  assert.deepEqual(consequence.load, { podsBefore: 2, podsAfter: 1, factor: 2 });
});

test("a forecast names the pods of a lost zone, and those of a cluster that leaves", () => {
  const states = [members(EAST, {}), members(WEST, { zone: "a" }, { zone: "b" })];
  assert.match(
    forecast(states, { cluster: WEST, zone: "b" }).names,
    /^1 of 3 .*\(db-1.west\) would be lost, .* 2 would be ready$/,
  );
  assert.match(
    forecast(states, { cluster: WEST, change: "removal" }).names,
    /^2 of 3 .* would lose their names, .*no majority$/,
  );
  assert.equal(forecast(states, { cluster: WEST, change: "undrain" }).names, "");
});

test("a loss that leaves only unready pods leaves no endpoints, even in a drained cluster", () => {
  const drain = { kind: "draining", reason: "" } as const;
  const standby = members(EAST, UNREADY);
  for (const record of [standby.record, { ...standby.record, drain }])
    assert.equal(
      forecast([{ ...standby, record }, members(WEST, {})], { cluster: WEST, change: "removal" }).kind,
      "nothing",
    );
});
