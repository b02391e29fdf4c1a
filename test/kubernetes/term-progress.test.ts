import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../src/model/failover.ts";
import { CART, EAST, WEST } from "../resolve/builders.ts";
import { TermScene } from "../sim/failover/terms/term-scene.ts";
import { seededRandom } from "../sim/world/random.ts";
import { status } from "./memory-api.ts";

test("a promotion counts as applied only when the derived Service cannot select the standby's pods", async () => {
  await using scene = new TermScene(CART, seededRandom("progress"));
  const [east, west] = [await scene.install(EAST, { rules: DEFAULT_RULES }), await scene.install(WEST)];
  await scene.settle();
  const { cluster } = east;
  const terms = () => east.daemon!.explain(CART)!.terms;
  cluster.onWrite = () => () => {}; // The scene's judge expects every write to succeed.
  cluster.api.fault = ({ resource, verb }) =>
    resource === "services" && verb !== "get" ? status(403, "Forbidden", "a webhook denies it") : undefined;

  await scene.promote(west, scene.sites);
  assert.partialDeepStrictEqual(terms(), { primary: WEST, applied: false });
  // Clients now use west, but a pod that starts in east would get traffic.
  east.setPods(0);
  await scene.clock.advance(5_000);
  assert.deepEqual(cluster.reached(CART, "http"), ["10.2.0.1", "10.2.0.2"]);
  assert.partialDeepStrictEqual(terms(), { applied: false });

  cluster.api.fault = () => undefined;
  await scene.clock.advance(120_000);
  assert.partialDeepStrictEqual(terms(), { primary: WEST, applied: true });
});
