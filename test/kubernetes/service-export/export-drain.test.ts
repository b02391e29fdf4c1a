import assert from "node:assert/strict";
import { test } from "node:test";
import { parseDrain } from "../../../src/kubernetes/objects/drain-annotation.ts";
import { fields } from "../../../src/text/json.ts";
import { CART, EAST, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { EXPORTS, World } from "../world.ts";

function exporting(): Promise<World> {
  return World.begun((api) => {
    const metadata = { namespace: "shop", name: "cart" };
    api.put("services", { metadata, spec: { ports: [{ name: "http", protocol: "TCP", port: 80 }] } });
    api.put(EXPORTS, { metadata });
  });
}

async function annotate(world: World, value: string): Promise<void> {
  world.api.edit(EXPORTS, CART, (object) => {
    object.metadata = { ...fields(object.metadata), annotations: { "causeway.dev/drain": value } };
  });
  await world.settle();
}

const drainIn = (world: World, cluster = EAST) => world.states.get(cluster)!.get(CART)!.record.drain;

test("parseDrain reads a switch or an end time, and a reason that the protocol can carry", () => {
  assert.deepEqual(parseDrain("True"), { kind: "draining", reason: "" });
  assert.deepEqual(parseDrain("1970-01-01T01:00:07+01:00 ; a; b\u001b"), {
    kind: "draining",
    endsAtMs: 7_000,
    reason: "a; b\\u001b",
  });
  assert.deepEqual(parseDrain(`on;${"x".repeat(999)}`), { kind: "draining", reason: "x".repeat(256) });
  assert.deepEqual(parseDrain(`on;${"ü".repeat(99)}`), { kind: "draining", reason: "\\u00fc".repeat(42) });
  assert.equal(parseDrain("false; done"), false);
  for (const value of [
    "",
    "2h",
    "west",
    "2030-01-31T18:00:00",
    "2030-13-01T18:00:00Z",
    "2030-02-31T18:00:00Z",
  ])
    assert.equal(parseDrain(value), undefined, value);
});

test("an export is drained until its end time, also after a restart", async () => {
  await using world = await exporting();
  const endsAtMs = world.clock.wall() + 600_000;
  await annotate(world, `${new Date(endsAtMs).toISOString()}; migration`);
  await world.restart();
  await world.settle(endsAtMs - world.clock.wall() - 1_000);
  assert.deepEqual(drainIn(world), { kind: "draining", endsAtMs, reason: "migration" });
  await world.settle(2_000);
  assert.equal(drainIn(world), undefined);
});

test("an invalid drain annotation is reported, and drains nothing", async () => {
  await using world = await exporting();
  await annotate(world, "2h");
  assert.equal(drainIn(world), undefined);
  assert.match(JSON.stringify(world.api.get(EXPORTS, CART)?.status), /drain is ignored: it must be/);
});

test("a restarted importer knows that an export is drained before its cluster connects", async () => {
  await using world = await exporting();
  const drain = { kind: "draining", endsAtMs: world.clock.wall() + 600_000, reason: "migration" } as const;
  for (const record of [{}, { drain }]) {
    world.setExport(makeState(WEST, record, [makeEndpoint("10.2.0.1")]));
    await world.settle();
  }
  world.states.clear();
  await world.restart();
  assert.deepEqual(drainIn(world, WEST), drain);
});
