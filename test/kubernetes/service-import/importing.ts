import { fields, items, text } from "../../../src/text/json.ts";
import { type CART, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import type { Json, MemoryApi } from "../memory-api.ts";
import { IMPORTS, SLICES, World } from "../world.ts";

export const WEST_CART = makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")]);

export const NORTH_CART = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);

export const WEST_HEADLESS = makeState(WEST, { type: "Headless" }, [
  makeEndpoint("10.2.0.1", { hostname: "cart-0" }),
]);

export const KEY = "shop/cart";

export async function importing(prepare?: (api: MemoryApi) => void): Promise<World> {
  const world = await World.begun(prepare);
  world.setExport(WEST_CART);
  await world.settle();
  return world;
}

export function ipsOf(world: World): unknown {
  return fields(world.import?.spec).ips;
}

export const WEST_HEADLESS_DB = makeState(WEST, { service: "shop/db" as typeof CART, type: "Headless" }, [
  makeEndpoint("10.2.0.3"),
]);

/** The objects of Causeway, without the fields that change with each write. */
export function snapshot(world: World): unknown {
  return [IMPORTS, "services", SLICES].map((resource) =>
    world.api
      .keys(resource)
      .toSorted()
      .map((key) => {
        const { metadata, status: reported, ...rest } = world.api.get(resource, key) ?? {};
        const { labels, annotations, ownerReferences } = fields(metadata);
        const owners = items(ownerReferences).map((owner) => [fields(owner).kind, fields(owner).name]);
        const conditions = items(fields(reported).conditions).map((condition) => {
          const { observedGeneration: _generation, lastTransitionTime: _time, ...kept } = fields(condition);
          return kept;
        });
        return { key, labels, annotations, owners, clusters: fields(reported).clusters, conditions, ...rest };
      }),
  );
}

export function readiness(slices: readonly Json[]): unknown {
  return slices.flatMap(({ endpoints }) =>
    items(endpoints).map((endpoint) => fields(fields(endpoint).conditions).ready),
  );
}

export function sliceKey(world: World): string {
  return `shop/${text(fields(world.slices()[0]?.metadata).name)}`;
}

export function put(object: Json, field: string, value: Json[string]): void {
  object[field] = value;
}

export function meta(object: Json, changed: Json): void {
  object.metadata = { ...fields(object.metadata), ...changed };
}
