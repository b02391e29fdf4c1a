import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { addressesOf, annotationsOf, conditionOf, eventsOf, IMPORTS, labelsOf, World } from "../world.ts";
import { importing, ipsOf, KEY, put } from "./importing.ts";

test("importObject adds exported labels and annotations, and removes them again", async () => {
  await using world = await World.begun();
  world.setExport(
    makeState(WEST, {
      labels: [
        ["tier", "web"],
        ["old", "1"],
      ],
      annotations: [["doc", "x"]],
    }),
  );
  await world.settle();
  assert.deepEqual([labelsOf(world.import).tier, labelsOf(world.import).old], ["web", "1"]);
  assert.equal(annotationsOf(world.import).doc, "x");
  world.setExport(makeState(WEST, { labels: [["tier", "api"]] }));
  await world.settle();
  assert.deepEqual(labelsOf(world.import), { "causeway.dev/managed-by": "causeway", tier: "api" });
  assert.equal(annotationsOf(world.import).doc, undefined);
});

test("importObject has the addresses and IP families in the order of the Service", async () => {
  await using world = await World.begun((api) => {
    api.families = ["IPv6", "IPv4"];
  });
  world.setExport(makeState(WEST, { ipFamilies: ["IPv4", "IPv6"] }));
  await world.settle();
  assert.deepEqual(ipsOf(world), ["fd00:96::2", "10.96.0.3"]);
  assert.deepEqual(fields(world.import?.spec).ipFamilies, ["IPv6", "IPv4"]);
  const first = world.api.writes.find(({ resource, verb }) => resource === IMPORTS && verb === "create");
  assert.deepEqual(fields(first?.body.spec).ips, ["fd00:96::2", "10.96.0.3"]);
});

test("importObject has only the IP families of the exporters", async () => {
  await using world = await World.begun((api) => {
    api.families = ["IPv4", "IPv6"];
  });
  world.setExport(makeState(WEST, { ipFamilies: ["IPv6"] }));
  await world.settle();
  assert.deepEqual([ipsOf(world), fields(world.import?.spec).ipFamilies], [["fd00:96::3"], ["IPv6"]]);
  assert.deepEqual(fields(world.derived?.spec).clusterIPs, ["10.96.0.2", "fd00:96::3"]);
});

test("ServiceImportController reports IPFamilyNotSupported if this cluster lacks the IP family of the exporters", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, { ipFamilies: ["IPv6"] }));
  await world.settle();
  const { status: ready, reason } = conditionOf(world.import, "Ready");
  assert.deepEqual([ready, reason], ["False", "IPFamilyNotSupported"]);
  assert.deepEqual(ipsOf(world), []);
});

test("ServiceImportWriter keeps conditions of other controllers", async () => {
  await using world = await importing();
  world.api.edit(IMPORTS, KEY, (o) => {
    const conditions = [
      ...items(fields(o.status).conditions).map(fields),
      { type: "Audited", status: "True" },
    ];
    put(o, "status", { ...fields(o.status), conditions });
  });
  world.setExport(makeState(WEST, { ports: [{ ...HTTP, port: 81 }] }));
  await world.settle();
  assert.equal(conditionOf(world.import, "Audited").status, "True");
  assert.equal(conditionOf(world.import, "Ready").observedGeneration, 2);
});

test("ServiceImportWriter reports endpoints that were left out", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("127.0.0.1")]));
  await world.settle();
  const { status: ready, message } = conditionOf(world.import, "Ready");
  assert.equal(ready, "True");
  assert.match(text(message), /^Endpoints of cluster "west" left out: 1, such as 127\.0\.0\.1: /);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.1"]);
});

test("ServiceEvents.warn records the Event on the ServiceImport and the ServiceExport", async () => {
  await using world = await importing((api) => {
    api.put("serviceexports.multicluster.x-k8s.io", { metadata: { namespace: "shop", name: "cart" } });
  });
  world.kubernetes.events.warn(CART, "TakenOver", "west displaced north");
  await world.settle(10);
  assert.deepEqual(
    eventsOf(world).filter((event) => event.includes("TakenOver")),
    ["Warning TakenOver ServiceExport/cart", "Warning TakenOver ServiceImport/cart"],
  );
});
