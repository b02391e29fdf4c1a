import assert from "node:assert/strict";
import { test } from "node:test";
import { inNamespaces } from "../../../src/cli/install/loss-forecast.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { ATTACH_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { MemoryCluster } from "./memory-cluster.ts";

test("forecastLoss limits the daemon's forecast to the imports that lose a cluster", async (t) => {
  const east = new MemoryCluster(t);
  east.put("ClusterSetMember/e1", { status: { sequencer: "one" } });
  east.addImport("cart", "e1", "west");
  east.addImport("other", "west");
  const forecastOf = (...services: readonly string[]) => {
    const rows = (kind: string) => services.map((service) => ({ kind, service, import: service }));
    const changes = Object.fromEntries(
      ["nothing", "lastResort", "moved", "reduced"].map((kind) => [kind, rows(kind)]),
    );
    return {
      without: ["e1"],
      services: services.length,
      ...changes,
      already: rows("nothing"),
      attached: rows("moved"),
      names: rows("removed").map((row) => ({ ...row, message: "loses its names" })),
      ports: rows("nothing").map((row) => ({ ...row, ports: ["back"], clusters: ["e1"] })),
    };
  };
  const restricted = async (response: object) => {
    east.responses.set("/whatif?without=e1&planned=true", response);
    return (await east.json("uninstall --dry-run", "… east: Without e1, of 1 service…", "…")).forecast;
  };
  const all = forecastOf("shop/cart", "shop/other");
  assert.deepEqual(
    await restricted({ ...all, already: [...all.already, { ...all.already[0], isAttached: true }] }),
    forecastOf("shop/cart"),
  );
  const ofOldDaemon = { without: ["e1"], services: 1, nothing: [], lastResort: [], moved: [] };
  const emptyLists = { reduced: [], already: [], names: [] };
  assert.deepEqual(await restricted(ofOldDaemon), { ...ofOldDaemon, ...emptyLists });
  await east.expect("uninstall --dry-run", 0, "✓ east: Without e1…", "! Clients …", "…");
});

test("attachedLossLines separates the attached Services that have local pods from the others", async (t) => {
  const east = new MemoryCluster(t);
  const metadata = { namespace: "shop", annotations: { [ATTACH_ANNOTATION]: "cart" } };
  east.put("Service/a", { metadata, spec: { selector: { app: "a" } } });
  east.put("Service/b", { metadata });
  east.put("Service/derived", {
    metadata: { ...metadata, labels: { "causeway.dev/managed-by": "causeway" } },
  });
  east.put("Service/plain");
  await east.expect(
    "uninstall --dry-run",
    0,
    "! … keep only their local pods: shop/a",
    "! … lose all imported endpoints: shop/b",
    "1. …",
    "…",
  );
});

test("inNamespaces selects imports by their namespace", () => {
  const imports = ["shop/a", "db/shop"].map((name) => ({ service: parseServiceName(name), clusters: [] }));
  assert.deepEqual(
    inNamespaces(imports, (namespace) => namespace === "shop"),
    [imports[0]],
  );
});
