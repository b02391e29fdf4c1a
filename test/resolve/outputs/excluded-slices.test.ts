import assert from "node:assert/strict";
import { test } from "node:test";
import { originText, readOrigin } from "../../../src/kubernetes/endpoint-slice/origin-annotation.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { planAttachedSlices } from "../../../src/resolve/attach/attached-slices.ts";
import { withWorkarounds } from "../../../src/resolve/outputs/data-plane-slices.ts";
import { planSlices, type SlicePlan } from "../../../src/resolve/outputs/plan-slices.ts";
import { cart, NO_SELECTOR, OWN, preferring } from "../attach/fixture.ts";
import {
  EAST,
  HTTP,
  makeContext,
  makeEndpoint,
  makeState,
  resolve,
  type Setting,
  WEST,
  wishes,
} from "../builders.ts";
import { following, promotionOf } from "../term-builders.ts";

const REMOTE = makeEndpoint("10.2.0.1");
const STATES = [makeState(EAST, {}, [OWN]), makeState(WEST, {}, [REMOTE])];

const PLANNERS: Readonly<Record<string, (imported: ImportedService) => readonly SlicePlan[]>> = {
  "a derived Service": (imported) => planSlices(imported),
  "an attached Service with a selector": (imported) => planAttached(imported),
  "an attached Service without a selector": (imported) => planAttached(imported, NO_SELECTOR),
};

function planAttached(imported: ImportedService, more?: typeof NO_SELECTOR): readonly SlicePlan[] {
  const ownEndpoints = imported.clusters.find(({ own }) => own)!.endpoints.map(({ endpoint }) => endpoint);
  const { view, keepsOwn } = attachImport(cart({ ownEndpoints, ...more }), imported, EAST);
  return planAttachedSlices(view!, keepsOwn, makeContext());
}

function slicesOfWest(plans: readonly SlicePlan[]): readonly SlicePlan[] {
  return plans
    .filter((plan) => plan.cluster === WEST && hasEndpoints(plan))
    .map((plan) => withWorkarounds(plan, {}));
}

function hasEndpoints({ endpoints }: SlicePlan): boolean {
  return endpoints.length > 0;
}

function primary(cluster: ClusterId): Setting {
  return { terms: following(promotionOf(cluster, 1)) };
}

const NO_TIER = { failover: wishes({ rules: { ...preferring(EAST), after: "nothing" } }) };
const NEXT_TIER = { failover: wishes({ rules: preferring(EAST) }) };

for (const [service, plan] of Object.entries(PLANNERS)) {
  const portsOfWest = (setting: Setting) =>
    slicesOfWest(plan(resolve(STATES, setting))).flatMap(({ ports }) => ports);

  test(`in ${service}, a standby and a cluster without a tier have no ports`, () => {
    assert.deepEqual(portsOfWest(primary(EAST)), []);
    assert.deepEqual(portsOfWest(NO_TIER), []);
  });

  test(`in ${service}, a primary and a reserve keep their ports`, () => {
    assert.deepEqual(portsOfWest(primary(WEST)), REMOTE.ports);
    assert.deepEqual(portsOfWest(NEXT_TIER), REMOTE.ports);
  });

  test(`in ${service}, a promotion creates and deletes no slice with endpoints`, () => {
    const names = (cluster: ClusterId) =>
      plan(resolve(STATES, primary(cluster)))
        .filter(hasEndpoints)
        .map(({ name }) => name);
    assert.deepEqual(names(WEST), names(EAST));
  });

  test(`in ${service}, an empty slice lists the port while the local primary has no pod`, () => {
    const plans = plan(resolve([makeState(EAST, {}, []), STATES[1]!], primary(EAST)));
    const listing = plans.map((each) => withWorkarounds(each, {})).filter(({ ports }) => ports.length > 0);
    assert.deepEqual(listing.map(hasEndpoints), [false]);
  });
}

test("a slice lists the port if neither the primary nor a standby before it has a pod", () => {
  const plans = planSlices(resolve([makeState(EAST, {}, []), makeState(WEST, {}, [])], primary(WEST)));
  const ports = plans.flatMap((plan) => withWorkarounds(plan, {}).ports);
  assert.deepEqual(ports, [HTTP]);
});

test("the slice of a standby keeps its endpoints, and stores their ports and conditions for a restart", () => {
  const [slice] = slicesOfWest(planSlices(resolve(STATES, primary(EAST))));
  assert.deepEqual(
    slice!.endpoints.map(({ endpoint }) => endpoint.address),
    [REMOTE.address],
  );
  assert.deepEqual(readOrigin(originText(slice!), [REMOTE]).origin, {
    ports: REMOTE.ports,
    conditions: [{ ready: true, serving: true, terminating: false }],
  });
});
