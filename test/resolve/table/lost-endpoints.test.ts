import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { PeerState } from "../../../src/model/member.ts";
import { Packer } from "../../../src/resolve/table/compact-endpoints.ts";
import { hasLosses } from "../../../src/resolve/table/lost-endpoints.ts";
import * as fc from "../../support/fast-check.ts";
import {
  clusterFacts,
  EAST,
  exportStates,
  makeEndpoint,
  makeFacts,
  makeState,
  resolve,
  WEST,
} from "../builders.ts";

/** A service with one endpoint in east and two in west, of which `readyCount` are ready. */
function cart(readyCount: number, verdict: PeerState = "connected"): ImportedService {
  const endpoints = [1, 2].map((host) => makeEndpoint(`10.2.0.${host}`, { ready: host <= readyCount }));
  const states = [makeState(EAST, {}, [makeEndpoint("10.1.0.1")]), makeState(WEST, {}, endpoints)];
  return resolve(states, { facts: [makeFacts(WEST, { verdict })] });
}

test("hasLosses detects endpoints that are removed, not ready or demoted", () => {
  assert.ok(hasLosses(cart(2), cart(1)));
  assert.ok(hasLosses(cart(2), cart(2, "unreachable")));
  assert.ok(hasLosses(cart(2), undefined));
  assert.ok(hasLosses(cart(1), resolve([makeState(EAST, {}, [makeEndpoint("10.1.0.1")])])));
});

test("hasLosses ignores endpoints that are added or recover", () => {
  assert.ok(!hasLosses(cart(1), cart(2)));
  assert.ok(!hasLosses(cart(2, "unreachable"), cart(2)));
  assert.ok(!hasLosses(cart(2), cart(2)));
});

test("hasLosses is the same for packed services", async () => {
  const packer = new Packer();
  const changes = fc.record({ ready: fc.boolean(), zone: fc.constantFrom("eu-a", "eu-b") });
  const differing = fc.array(changes, { minLength: 1 });
  await fc.assert(
    fc.property(exportStates, differing, clusterFacts, (states, changed, facts) => {
      const later = states.map((state) => ({
        ...state,
        endpoints: state.endpoints.map((each, at) => ({ ...each, ...changed[at % changed.length] })),
      }));
      const [before, after] = [resolve(states, { facts }), resolve(later, { facts })];
      assert.equal(hasLosses(packer.pack(before), packer.pack(after)), hasLosses(before, after));
    }),
  );
});
