import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Port } from "../../../src/model/record.ts";
import { endpointsCondition } from "../../../src/resolve/report/endpoints-condition.ts";
import { hasMoved, trafficOf } from "../../../src/resolve/report/traffic.ts";
import { splitText } from "../../../src/resolve/traffic/shares.ts";
import { compare, consequenceLine } from "../../../src/resolve/what-if.ts";
import {
  EAST,
  HTTP,
  MINUTE_MS,
  makeEndpoint,
  makeState,
  resolve,
  silentFor,
  WEST,
  wishes,
} from "../builders.ts";

const GRPC = { name: "grpc", protocol: "TCP", port: 81 } as const;
const ADMIN = { name: "admin", protocol: "TCP", port: 82 } as const;
const EAST_STATE = exporting(EAST, "10.1.0.1", [HTTP, GRPC, ADMIN]);
const WEST_STATE = exporting(WEST, "10.2.0.1", [HTTP, GRPC]);

function exporting(cluster: ClusterId, address: string, ports: readonly Port[]) {
  return makeState(cluster, { ports }, [makeEndpoint(address, { ports })]);
}

function preferring(cluster: ClusterId) {
  return wishes({ rules: { mode: "activePassive", tiers: [{ kind: "clusters", clusters: [cluster] }] } });
}

test("reports name the ports if their shares differ, and summarise each port as one", () => {
  const imported = resolve([EAST_STATE, WEST_STATE], { failover: preferring(WEST) });
  const traffic = trafficOf(imported);
  assert.equal(splitText(traffic), "west for grpc, http; east for admin");
  assert.deepEqual(traffic.shares, [
    { cluster: WEST, percent: 67 },
    { cluster: EAST, percent: 33 },
  ]);
  assert.match(
    endpointsCondition(imported).message,
    /^Traffic goes to cluster west for grpc, http; east .*for admin/,
  );
  const forecast = compare(imported, resolve([EAST_STATE], { failover: preferring(WEST) }));
  assert.equal(forecast.kind, "moved");
  assert.equal(forecast.before, "east 33 %, west 67 %");
  assert.match(consequenceLine("shop/cart", forecast), /: \(west for grpc, http; east for admin\) -> east;/);
});

test("reports name the IP families of a headless service if their shares differ", () => {
  const imported = resolve([
    makeState(EAST, { type: "Headless" }, [makeEndpoint("10.1.0.1"), makeEndpoint("fd00:1::1")]),
    makeState(WEST, { type: "Headless" }, [makeEndpoint("10.2.0.1")]),
  ]);
  assert.equal(splitText(trafficOf(imported)), "east 50 %, west 50 % over IPv4; east over IPv6");
});

test("hasMoved is true if traffic has left a dead cluster, and false if only a standby is dead", () => {
  const facts = [silentFor(WEST, MINUTE_MS)];
  const states = [EAST_STATE, WEST_STATE];
  assert.equal(hasMoved(resolve(states)), false);
  assert.equal(hasMoved(resolve(states, { facts })), true);
  assert.equal(hasMoved(resolve(states, { facts, failover: preferring(WEST) })), true);
  assert.equal(hasMoved(resolve(states, { facts, failover: preferring(EAST) })), false);
});
