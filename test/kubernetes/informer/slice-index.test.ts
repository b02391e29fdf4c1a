import assert from "node:assert/strict";
import { test } from "node:test";
import type { Lister } from "../../../src/kubernetes/informer/lister.ts";
import { SliceIndex } from "../../../src/kubernetes/informer/slice-index.ts";
import { ownerOf } from "../../../src/kubernetes/informer/slice-owner.ts";
import type { EndpointSliceObject } from "../../../src/kubernetes/objects/types.ts";
import * as fc from "../../support/fast-check.ts";

const SERVICE = "kubernetes.io/service-name";
const SOURCE = "multicluster.kubernetes.io/service-name";
const MANAGER = "endpointslice.kubernetes.io/managed-by";
const BUILT_IN = "endpointslice-controller.k8s.io";
const CLUSTER = "multicluster.kubernetes.io/source-cluster";

function slice(
  name: string,
  isManaged: boolean,
  labels: Readonly<Record<string, string>>,
): EndpointSliceObject {
  const meta = {
    uid: name,
    resourceVersion: "1",
    generation: 0,
    deleting: false,
    annotations: {},
    owners: [],
  };
  return {
    meta: { namespace: "shop", name, labels, ...meta },
    isManaged,
    addressType: "IPv4",
    ports: [],
    endpoints: [],
  };
}

test("ownerOf never assigns an imported slice to a Service", () => {
  const cases: readonly {
    readonly isManaged: boolean;
    readonly labels: Readonly<Record<string, string>>;
    readonly of: string;
  }[] = [
    { isManaged: false, labels: { [SERVICE]: "cart" }, of: "service shop/cart" },
    { isManaged: false, labels: {}, of: "neither " },
    { isManaged: false, labels: { [SERVICE]: "cart", [SOURCE]: "cart" }, of: "neither " },
    { isManaged: false, labels: { [SERVICE]: "cart", [CLUSTER]: "west" }, of: "neither " },
    {
      isManaged: false,
      labels: { [SERVICE]: "cart", [SOURCE]: "cart", [MANAGER]: BUILT_IN },
      of: "service shop/cart",
    },
    { isManaged: true, labels: { [SERVICE]: "derived-x", [SOURCE]: "cart" }, of: "import shop/cart" },
    { isManaged: true, labels: { [SERVICE]: "cart" }, of: "neither " },
  ];
  for (const { isManaged, labels, of } of cases) {
    const found = ownerOf(slice("s", isManaged, labels));
    assert.equal(
      `${found.kind} ${found.kind === "neither" ? "" : found.key}`,
      of,
      JSON.stringify({ isManaged, labels }),
    );
  }
});

test("SliceIndex finds the same slices as a search through all of them", async () => {
  const change = fc.record({
    name: fc.constantFrom("a", "b", "c", "d"),
    service: fc.constantFrom("cart", "orders"),
    kind: fc.constantFrom("service", "import", "neither", "gone"),
  });
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const all = new Map<string, EndpointSliceObject>();
      const view: Lister<EndpointSliceObject> = {
        state: "synced",
        get size() {
          return all.size;
        },
        get: (key) => all.get(key),
        values: () => all.values(),
      };
      const index = new SliceIndex(view);
      for (const { name, service, kind } of changes) {
        const key = `shop/${name}`;
        const label = kind === "service" ? SERVICE : SOURCE;
        const labels = kind === "neither" ? {} : { [label]: service };
        const next = kind === "gone" ? undefined : slice(name, kind === "import", labels);
        index.change(next, all.get(key));
        if (next === undefined) all.delete(key);
        else all.set(key, next);
      }
      for (const key of ["shop/cart", "shop/orders"]) {
        const of = (kind: string) =>
          new Set(
            [...all.values()].filter((found) => {
              const owner = ownerOf(found);
              return owner.kind === kind && owner.kind !== "neither" && owner.key === key;
            }),
          );
        assert.deepEqual(new Set(index.ofService(key)), of("service"));
        assert.deepEqual(new Set(index.ofImport(key)), of("import"));
        assert.equal([...index.imports()].includes(key), of("import").size > 0);
      }
    }),
  );
});
