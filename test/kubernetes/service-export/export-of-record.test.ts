import assert from "node:assert/strict";
import { test } from "node:test";
import type { StringMap } from "../../../src/text/json.ts";
import { SAMPLE_OBJECTS } from "../../model/sample-record.ts";
import type { Json } from "../memory-api.ts";
import type { World } from "../world.ts";
import { ownRecord, restartWithoutCrd, startExporting } from "./retention.ts";

const { metadata } = SAMPLE_OBJECTS.service;
const DECLARED = { "causeway.dev/external-addresses": "192.0.2.1" };

function exportWith(annotations: StringMap, service: Json = SAMPLE_OBJECTS.service): Promise<World> {
  return startExporting({
    ...SAMPLE_OBJECTS,
    service,
    serviceExport: { metadata: { ...metadata, annotations } },
  });
}

function balancedAt(ip: string): Json {
  const spec = { type: "LoadBalancer", ports: [{ protocol: "TCP", port: 80 }] };
  return { metadata, spec, status: { loadBalancer: { ingress: [{ ip }] } } };
}

function externalOf(world: World): string | undefined {
  const external = ownRecord(world).externalAddresses;
  return external && `${external.addresses[0]!.address}:${external.ports[0]!.port}`;
}

test("a retained export keeps its consent after a restart", async () => {
  await using world = await exportWith({ "causeway.dev/term": "0" });
  await restartWithoutCrd(world);
  assert.deepEqual(ownRecord(world).claim, { term: 0 });
});

test("a retained export keeps a declared address beside its load balancer, and a declared port at it", async () => {
  for (const [annotations, ip, expected] of [
    [DECLARED, "192.0.2.7", "192.0.2.1:80"],
    [{ ...DECLARED, "causeway.dev/external-ports": "80=8443" }, "192.0.2.1", "192.0.2.1:8443"],
  ] as const) {
    await using world = await exportWith(annotations, balancedAt(ip));
    await restartWithoutCrd(world);
    assert.equal(externalOf(world), expected);
  }
});

test("a retained export without declared addresses follows its load balancer", async () => {
  await using world = await exportWith({}, balancedAt("192.0.2.7"));
  await restartWithoutCrd(world);
  world.api.put("services", balancedAt("192.0.2.8"));
  await world.settle();
  assert.equal(externalOf(world), "192.0.2.8:80");
});

test("a retained export loses a stored address that the settings do not allow", async () => {
  await using world = await exportWith(DECLARED);
  assert.equal(externalOf(world), "192.0.2.1:80");
  world.options = {};
  await restartWithoutCrd(world);
  assert.equal(externalOf(world), undefined);
});

test("a retained export keeps its drain and its ban on handshakes after a restart", async () => {
  await using world = await exportWith({ "causeway.dev/handshakes": "off", "causeway.dev/drain": "true" });
  await restartWithoutCrd(world);
  const { forbidsHandshakes, drain } = ownRecord(world);
  assert.deepEqual([forbidsHandshakes, drain?.kind], [true, "draining"]);
});

test("a retained export keeps a declared port beside one that has the Service's own number", async () => {
  const ports = [
    { name: "http", protocol: "TCP", port: 80 },
    { name: "https", protocol: "TCP", port: 443 },
  ];
  const annotations = { ...DECLARED, "causeway.dev/external-ports": "http=80,https=8443" };
  await using world = await exportWith(annotations, { metadata, spec: { ports } });
  await restartWithoutCrd(world);
  assert.deepEqual(
    ownRecord(world).externalAddresses?.ports.map(({ port }) => port),
    [80, 8443],
  );
});
