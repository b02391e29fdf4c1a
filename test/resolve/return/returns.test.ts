import assert from "node:assert/strict";
import { test } from "node:test";
import type { Finding } from "../../../src/model/health.ts";
import {
  countInUse,
  ReturningService,
  SHARED_TIER,
  toEndpoints,
  xdsPercents,
} from "../../daemon/resolver/return-fixture.ts";
import { CART, EAST, makeState, NORTH, resolve, WEST, wishes } from "../builders.ts";

const SIX = "rrrrrr";
const start: ReturningService["start"] = (...setting) => new ReturningService().start(...setting);

test("a return keeps no traffic on a standby whose silent pods are in use", () => {
  const size = {
    cluster: EAST,
    service: CART,
    view: "import",
    phase: "returning",
    pods: 6,
    counted: 6,
  } as const;
  const states = [makeState(EAST, {}, toEndpoints("r", 1)), makeState(WEST, {}, toEndpoints(SIX, 2))];
  const inUseWith = (silentCount: number) => {
    const silent = new Set(states[1]!.endpoints.slice(0, silentCount).map(({ address }) => address));
    const failover = wishes({
      rules: { tiers: [{ kind: "ownCluster" }] },
      sizes: { last: [], stored: new Map([[EAST, size]]), nowMs: 0, wallOffsetMs: 0 },
      healthIn: () => ({
        findingsOf: (each): Finding[] => (silent.has(each.address) ? [{ cause: "silent" }] : []),
      }),
    });
    return countInUse(resolve(states, { failover })).join(" + ");
  };
  // At most half of the silent pods are left out.
  assert.deepEqual([0, 3, 4].map(inUseWith), ["1 + 5", "1 + 3", "1 + 0"]);
});

test("a return ends with the pods of the heavy cluster, and not with those of the light one", async () => {
  const weights = [{ cluster: WEST, weight: 10 }];
  for (const [back, expected] of [
    [[SIX, ""], "east 100"],
    [["", SIX], "north 91, west 9"],
  ] as const) {
    const service = await start([SIX, SIX, SIX], { tiers: SHARED_TIER, weights });
    await service.setPods("", "");
    await service.setPods(...back);
    assert.equal(xdsPercents(service), expected);
  }
});

test("a return that has ended by weight does not begin again when pods fail later", async () => {
  const weights = [{ cluster: WEST, weight: 10 }];
  const service = await start([SIX, SIX, SIX], { tiers: SHARED_TIER, weights });
  await service.setPods("", "");
  await service.setPods(SIX, "");
  await service.setPods("rrrfff", "");
  assert.equal(xdsPercents(service), "east 64, north 36");
});

test("the weight of a standby does not bring a further tier into a return", async () => {
  const service = await start([SIX, "rrr", SIX], { weights: [{ cluster: WEST, weight: 10 }] });
  assert.equal(await service.play("", "r"), "0 + 3 + 0, 1 + 3 + 0");
});

test("a further tier fills the gap of a return if the standby spills into it", async () => {
  const service = await start([SIX, SIX, SIX], { weights: [{ cluster: NORTH, weight: 10 }] });
  await service.setPods("", "rrffff");
  assert.equal(await service.setPods("r"), "1 + 2 + 3");
});
