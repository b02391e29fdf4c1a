import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemoryApi } from "../memory-api.ts";
import { World } from "../world.ts";

function putNode(api: MemoryApi, name: string, region: string, zone: string): void {
  const labels = { "topology.kubernetes.io/region": region, "topology.kubernetes.io/zone": zone };
  api.put("nodes", { metadata: { name, labels } });
}

test("LocalLocation follows the labels of the nodes, and ignores nodes without valid ones", async () => {
  await using world = await World.start((api) => {
    putNode(api, "a", "eu", "1");
    putNode(api, "invalid", "e u", "-");
    api.put("nodes", { metadata: { name: "new" } });
  });
  const { location } = world.kubernetes;
  assert.deepEqual(location.current, { region: "", nodeRegion: "eu", zone: "1" });
  putNode(world.api, "b", "eu", "2");
  await world.settle();
  assert.equal(location.current.zone, "");
  assert.equal(location.description, "region eu (node labels), zones 1, 2 (node labels)");
  for (const name of ["a", "b"]) world.api.remove("nodes", name);
  await world.settle();
  assert.match(location.description, /^no region \(no node has the label topology.kubernetes.io\/region\)/);
});

test("LocalLocation keeps the last region while the nodes disagree, or there are none", async () => {
  await using world = await World.start((api) => putNode(api, "a", "us", "1"));
  const { location } = world.kubernetes;
  putNode(world.api, "b", "eu", "1");
  await world.settle();
  assert.match(location.description, /^region us \(last known; the nodes disagree: eu, us\)/);
  for (const name of ["a", "b"]) {
    world.api.remove("nodes", name);
    await world.settle();
    assert.equal(location.current.nodeRegion, "eu");
  }
});

test("LocalLocation takes the stored region, and not the first node's, if the nodes disagree at the start", async () => {
  for (const nodeRegion of ["us", undefined]) {
    await using world = await World.start((api) => {
      putNode(api, "a", "eu", "1");
      putNode(api, "b", "us", "1");
      if (nodeRegion)
        api.put("clustersetmembers.causeway.dev", { metadata: { name: "east" }, status: { nodeRegion } });
    });
    assert.equal(world.kubernetes.location.current.nodeRegion, nodeRegion);
  }
});

test("LocalLocation reports no more mixed regions than the protocol permits", async () => {
  await using world = await World.start((api) => {
    for (const name of "abcdefghij") putNode(api, name, name, "1");
  });
  assert.equal(world.kubernetes.location.current.mixedRegions?.join(""), "abcdefgh");
});
