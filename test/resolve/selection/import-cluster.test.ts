import assert from "node:assert/strict";
import { test } from "node:test";
import type { Finding } from "../../../src/model/health.ts";
import { MAX_PORT_LISTS_PER_SERVICE } from "../../../src/model/limits.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { importCluster } from "../../../src/resolve/selection/import-cluster.ts";
import { toEndpoints } from "../../daemon/resolver/return-fixture.ts";
import { EAST, HTTP, makeEndpoint, makeFacts, makeState, silentFor, WEST } from "../builders.ts";

function importWest(
  state: ServiceExportState,
  findings: readonly Finding[] = [],
  isCovered = false,
  facts = makeFacts(WEST),
) {
  return importCluster(state, facts, makeFacts(EAST), [HTTP], { findingsOf: () => findings, isCovered });
}

test("importCluster refuses invalid addresses and too many lists of ports, and names the first", () => {
  const withPort = (at: number) => makeEndpoint(`10.2.0.${at + 1}`, { ports: [{ ...HTTP, port: at + 1 }] });
  const many = Array.from({ length: MAX_PORT_LISTS_PER_SERVICE + 2 }, (_, at) => withPort(at));
  const { endpoints, refused } = importWest(
    makeState(WEST, {}, [...many, { ...many[0]!, address: "10.3.0.1" }]),
  );
  assert.equal(endpoints.length, MAX_PORT_LISTS_PER_SERVICE + 1);
  assert.deepEqual(refused, {
    count: 2,
    example: `${many.at(-2)!.address}: more than ${MAX_PORT_LISTS_PER_SERVICE} lists of ports`,
  });
  assert.deepEqual(importWest(makeState(WEST, {}, [makeEndpoint("0.0.0.0")])).refused, {
    count: 1,
    example: "0.0.0.0: nothing can be sent to such an address",
  });
});

test("importCluster marks only ready pods as failed, and a recovering one as stale while its cluster is unreachable", () => {
  const state = makeState(WEST, {}, toEndpoints("rfn", 2));
  const failuresIn = (facts = makeFacts(WEST)) =>
    importWest(state, [{ cause: "noRoute", isRecovering: true }], false, facts).endpoints.map(
      ({ failure }) => failure,
    );
  assert.deepEqual(failuresIn(), ["recovering", undefined, "nodeDown"]);
  assert.deepEqual(failuresIn(silentFor(WEST, 1)), ["stale", undefined, "nodeDown"]);
});

test("importCluster lets Freeze cover only pods whose failures all began during the outage", () => {
  const state = makeState(WEST, {}, toEndpoints("rn", 2));
  const recent = { cause: "noRoute", isSinceOutage: true } as const;
  const covered = (findings: readonly Finding[], isCovered: boolean) =>
    importWest(state, findings, isCovered).endpoints.map((each) => each.isCovered === true);
  assert.deepEqual(covered([recent], true), [true, false]);
  assert.deepEqual(covered([recent], false), [false, false]);
  assert.deepEqual(covered([recent, { cause: "refuses" }], true), [false, false]);
});
