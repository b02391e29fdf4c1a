import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { IMPORT_LABEL, noObjects, type Objects, viewAnswer, viewObjects } from "./views.ts";

const metadata = { name: "cart" };
const ports = [{ name: "http", port: 80 }];

function setSlice({ slices }: Objects, service: string, addresses: readonly string[], ready = true): void {
  const labels = {
    "kubernetes.io/service-name": service,
    ...(service === "derived" && { [IMPORT_LABEL]: "cart" }),
  };
  const endpoints = addresses.map((address) => ({ addresses: [address], conditions: { ready } }));
  slices.set(service, { metadata: { name: service, labels }, addressType: "IPv4", ports, endpoints });
}

/** Both clusters export `cart`, and east has imported it. */
function openClusterset(clusterIP = "10.96.0.1") {
  const [east, west] = [noObjects(), noObjects()];
  const clusterset = new Map(Object.entries({ east, west }));
  for (const [id, objects] of clusterset) {
    objects.services.set("cart", { metadata, spec: { clusterIP, ports } });
    objects.exports.set("cart", { metadata });
    setSlice(objects, "cart", [`${id}-pod`]);
  }
  const annotations = { "multicluster.kubernetes.io/derived-service": "derived" };
  east.imports.set("cart", {
    metadata: { ...metadata, annotations },
    spec: { type: "ClusterSetIP", ips: ["10.96.0.2"], ports },
  });
  east.services.set("derived", { metadata: { name: "derived" }, spec: { clusterIP: "10.96.0.2", ports } });
  setSlice(east, "derived", ["west-pod", "east-pod"]);
  return {
    east,
    west,
    expectedAnswer: () => viewAnswer(clusterset, "east", "cart", []).expected,
    wrongViews: () =>
      viewObjects(clusterset, "east", "cart")
        .filter(({ found, expected }) => !isDeepStrictEqual(found, expected))
        .map(({ what }) => what),
  };
}

test("viewObjects compares the slices with the exporters' pods", () => {
  const { west, wrongViews } = openClusterset();
  assert.deepEqual(wrongViews(), []);
  setSlice(west, "cart", ["new-pod"]);
  assert.deepEqual(wrongViews(), ["endpoints"]);
});

test("viewObjects expects the first tier of a policy that has a ready pod", () => {
  const { east, west, wrongViews } = openClusterset();
  east.policies.set("cart", { metadata, spec: { tiers: [{ clusters: ["west"] }, {}] } });
  setSlice(east, "derived", ["east-pod"]);
  assert.deepEqual(wrongViews(), ["endpoints"]);
  setSlice(west, "cart", ["west-pod"], false);
  assert.deepEqual(wrongViews(), []);
});

test("viewObjects finds an attached Service without endpoints, and an IP without a Service", () => {
  const { east, wrongViews } = openClusterset();
  east.services.set("cart-attached", { metadata: { name: "cart-attached" }, spec: { ports } });
  assert.deepEqual(wrongViews(), ["attached endpoints"]);
  east.services.delete("derived");
  assert.ok(wrongViews().includes("ClusterSet IP"));
});

test("viewObjects and viewAnswer expect nothing after the last export has gone", () => {
  const { east, west, wrongViews, expectedAnswer } = openClusterset();
  east.exports.clear();
  west.services.clear();
  assert.deepEqual(wrongViews(), ["import", "ports", "ClusterSet IP", "derived Service", "endpoints"]);
  assert.deepEqual(expectedAnswer(), []);
});

test("viewAnswer expects the derived Service's IP, or the pods of a headless service", () => {
  assert.deepEqual(openClusterset().expectedAnswer(), ["10.96.0.2"]);
  assert.deepEqual(openClusterset("None").expectedAnswer(), ["east-pod", "west-pod"]);
});
