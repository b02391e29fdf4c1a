import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../src/model/names.ts";
import { nextTurn } from "../../../src/runtime/event-loop.ts";
import { SLICES } from "../../kubernetes/world.ts";
import { WEST } from "../../resolve/builders.ts";
import { BusyCluster, type Write } from "./busy-cluster.ts";

const [LARGE, SMALL] = [parseServiceName("shop/large"), parseServiceName("shop/small")];

test("a changed pod of a large service is written for each Service in a turn of its own, after a small service", async () => {
  await using cluster = new BusyCluster();
  cluster.setPods(WEST, [LARGE], 1_200);
  cluster.setPods(WEST, [SMALL], 2);
  for (const name of ["old", "older"]) {
    const metadata = { namespace: "shop", name, annotations: { "causeway.dev/attach": "large" } };
    cluster.api.put("services", { metadata, spec: { ports: [{ name: "http", protocol: "TCP", port: 80 }] } });
  }
  await cluster.start();
  await cluster.settle();

  cluster.change(WEST, [LARGE, SMALL], (state) => ({ ...state, endpoints: state.endpoints.slice(1) }));
  const turns: (readonly Write[])[] = [];
  for (let turn = 0; turn < 50; turn += 1) {
    await nextTurn();
    turns.push(cluster.writes.splice(0).filter(({ resource }) => resource === SLICES));
  }
  const written = turns
    .filter(({ length }) => length > 0)
    .map((writes) => writes.map(({ sliceOf }) => sliceOf));
  assert.deepEqual(written, [["small"], ["old"], ["older"], ["large"]]);
});
