import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, text } from "../../../src/text/json.ts";
import { CART } from "../../resolve/builders.ts";
import type { Json } from "../memory-api.ts";
import { conditionOf, EXPORTS, labelsOf, SLICES, selectedPods, World } from "../world.ts";

const NAME = { namespace: "shop", name: "cart" };
const PORTS = [{ name: "http", protocol: "TCP", port: 80 }];
const PODS = ["10.1.0.1", "10.1.0.2"];
const VM = "10.9.9.9";
const DELETE_SLICES =
  "kubectl --context CONTEXT_OF_east -n shop delete endpointslices -l kubernetes.io/service-name=cart,endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io";

/** The slice that Kubernetes writes for the Endpoints object of a Service without a selector. */
function mirrored(addresses: readonly string[]): Json {
  const slice = selectedPods("cart", addresses);
  const labels = {
    ...labelsOf(slice),
    "endpointslice.kubernetes.io/managed-by": "endpointslicemirroring-controller.k8s.io",
  };
  return { ...slice, metadata: { ...fields(slice.metadata), name: "cart-mirror", labels } };
}

function reportsOf(world: World): readonly string[] {
  return world.kubernetes.reports
    .warnings()
    .flatMap(({ reason, message }) => (reason === "LeftoverEndpoints" ? message : []));
}

for (const [endpoints, addresses, advice] of [
  [
    "is unchanged",
    PODS,
    `delete both: kubectl --context CONTEXT_OF_east -n shop delete endpoints cart && ${DELETE_SLICES}`,
  ],
  ["leads to a VM", [VM], `receive traffic. To delete them: ${DELETE_SLICES}`],
  [
    "has a VM and the pods",
    [VM, ...PODS],
    `the Endpoints object too. To delete the slices: ${DELETE_SLICES}`,
  ],
] as const)
  test(`an export reports the slices of a former selector, and what to delete if its Endpoints object ${endpoints}`, async () => {
    await using world = await World.begun((api) => {
      api.put("services", { metadata: NAME, spec: { selector: { app: "cart" }, ports: PORTS } });
      api.put(SLICES, selectedPods("cart", PODS));
      api.put(EXPORTS, { metadata: NAME });
    });
    assert.deepEqual(reportsOf(world), []);

    world.api.put("services", { metadata: NAME, spec: { ports: PORTS } });
    world.api.put(SLICES, mirrored(addresses));
    await world.settle();
    const [message = ""] = reportsOf(world);
    assert.ok(message.endsWith(advice), message);
    assert.ok(text(conditionOf(world.api.get(EXPORTS, CART), "Valid").message).includes(message));

    world.api.remove(SLICES, "shop/cart-ipv4");
    await world.settle();
    assert.deepEqual(reportsOf(world), []);
  });
