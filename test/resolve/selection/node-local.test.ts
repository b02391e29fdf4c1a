import assert from "node:assert/strict";
import { test } from "node:test";
import { routesOf } from "../../../src/resolve/traffic/routes.ts";
import { toEndpoints } from "../../daemon/resolver/return-fixture.ts";
import { EAST, makeState, resolve, type Setting, WEST } from "../builders.ts";
import { following, promotionOf } from "../term-builders.ts";

const LOCAL = { internalTrafficPolicy: "Local" } as const;

/** @param own the pods of east, or undefined if it has no export */
function routeWith(own: string | undefined, setting?: Setting) {
  const east = own === undefined ? [] : [makeState(EAST, LOCAL, toEndpoints(own, 1))];
  return routesOf(resolve([...east, makeState(WEST, LOCAL, toEndpoints("rr", 2))], setting))[0]!;
}

test("with internalTrafficPolicy: Local, all traffic goes to the own pods, even if their node is down", () => {
  const tier = { index: 0, title: "each pod's own node" };
  const own = {
    cluster: EAST,
    because: "preferred",
    weight: 100,
    total: 2,
    ready: 1,
    leftOut: 0,
    chosen: 1,
    reserve: 0,
    reachedRatio: 1,
  };
  for (const pods of ["rf", "nf"]) {
    const { active, tiers } = routeWith(pods);
    assert.deepEqual(active, { kind: "tier", ...tier });
    assert.partialDeepStrictEqual(tiers, [
      { ...tier, clusters: [own], loadRatio: 1, reachedRatio: 1, panic: false },
    ]);
  }
});

test("with internalTrafficPolicy: Local, no cluster takes over if the own one has no usable pod", () => {
  const standby = routeWith("r", { terms: following(promotionOf(WEST, 1)) });
  for (const { active, tiers } of [routeWith(undefined), routeWith(""), routeWith("f"), standby]) {
    assert.deepEqual(active, { kind: "none" });
    const clusters = [{ cluster: WEST, reachedRatio: 0, reserve: 0 }];
    assert.partialDeepStrictEqual(tiers, [{ loadRatio: 0, reachedRatio: 0, clusters }]);
  }
});
