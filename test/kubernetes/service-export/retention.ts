import assert from "node:assert/strict";
import type { ServiceRecord } from "../../../src/model/record.ts";
import { CART, EAST } from "../../resolve/builders.ts";
import type { Json } from "../memory-api.ts";
import { CRDS, EXPORTS, SLICES, World } from "../world.ts";

/** Starts east with the objects of `cart`. Its exports may declare addresses in 192.0.2.0/24. */
export async function startExporting(
  objects: Readonly<Record<"service" | "serviceExport" | "slice", Json>>,
): Promise<World> {
  const world = World.create();
  world.options = { externalAddresses: { nodes: "InternalIP", allowedRanges: ["192.0.2.0/24"] } };
  world.api.put("services", objects.service);
  world.api.put(SLICES, objects.slice);
  world.api.put(EXPORTS, objects.serviceExport);
  await world.restart();
  return world;
}

/** Deletes the CRD of ServiceExport with its objects, and restarts the daemon, which must publish `cart` again. */
export async function restartWithoutCrd(world: World): Promise<void> {
  world.api.remove(CRDS, EXPORTS);
  await world.settle();
  world.published.length = 0;
  await world.restart();
  assert.ok(world.published.includes(`publish ${CART}`));
}

export function ownRecord(world: World): ServiceRecord {
  return world.states.get(EAST)!.get(CART)!.record;
}
