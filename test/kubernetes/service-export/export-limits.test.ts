import assert from "node:assert/strict";
import { test } from "node:test";
import { STORE_LIMITS, Store } from "../../../src/store/store.ts";
import { text } from "../../../src/text/json.ts";
import { EAST } from "../../resolve/builders.ts";
import { headOver } from "../../store/builders.ts";
import { conditionOf, EXPORTS, World } from "../world.ts";

test("ServiceExportController reports on an export that it does not fit into the log, until it fits", async () => {
  await using world = await World.start();
  const store = new Store(EAST, { ...STORE_LIMITS, services: 2 });
  world.store = store;
  world.begin();
  let seq = 0n;
  const settle = async (): Promise<void> => {
    await world.settle();
    seq += 1n;
    store.flushOwn({ epoch: 1n, seq }, (tree) => headOver(tree, 1n, seq));
    world.flush();
    await world.settle();
  };
  const add = async (namespace: string, name: string): Promise<void> => {
    world.api.put("services", { metadata: { namespace, name }, spec: { ports: [{ port: 80 }] } });
    world.api.put(EXPORTS, { metadata: { namespace, name } });
    await settle();
  };
  const conditionsOf = (key: string): string =>
    ["Valid", "Ready"].map((type) => text(conditionOf(world.api.get(EXPORTS, key), type).reason)).join(" ");

  world.api.put("namespaces", { metadata: { name: "team" } });
  await add("team", "first");
  await add("team", "second");
  assert.equal(conditionsOf("team/second"), "Valid Exported");
  await add("shop", "cart");
  assert.deepEqual(["team/first", "team/second", "shop/cart"].map(conditionsOf), [
    "Valid Exported",
    "ExportLimitExceeded Failed",
    "Valid Exported",
  ]);
  const { message } = conditionOf(world.api.get(EXPORTS, "team/second"), "Ready");
  assert.match(text(message), /limit of 2 services. Namespace team uses most of it/);

  world.api.remove(EXPORTS, "team/first");
  await settle();
  assert.equal(conditionsOf("team/second"), "Valid Exported");
});
