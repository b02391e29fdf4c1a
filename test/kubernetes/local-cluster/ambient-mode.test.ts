import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Port } from "../../../src/model/record.ts";
import { fields, items, type JsonObject } from "../../../src/text/json.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { chooseAsZtunnel } from "../../sim/failover/judge/ztunnel.ts";
import { AMBIENT_NAMESPACE, CRDS, crd, DERIVED, POLICIES, SLICES, selectedPods, World } from "../world.ts";

const ADMIN = { name: "admin", protocol: "TCP", port: 81 } as const;
const QUIC = { name: "quic", protocol: "UDP", port: 80 } as const;
const [OWN, IN_WEST, IN_NORTH] = ["10.1.0.1", "10.2.0.1", "10.3.0.1"];
const MINUTE_MS = 60_000;
const metadata = { namespace: "shop", name: "cart" };

function begin(): Promise<World> {
  return World.begun((api) => {
    api.put("namespaces", AMBIENT_NAMESPACE);
    api.put(CRDS, crd(POLICIES));
  });
}

function exportPod(world: World, cluster: ClusterId, address: string, ports: readonly Port[] = [HTTP]): void {
  const ofPod = ports.map((each) => ({ ...each, port: each.port + 8_000 }));
  world.setExport(makeState(cluster, { ports }, [makeEndpoint(address, { ports: ofPod })]));
}

/** Creates or changes the Service cart, which selects one pod. */
function serve({ api }: World, spec: JsonObject, annotations: JsonObject = {}): void {
  api.put("services", {
    metadata: { ...metadata, annotations },
    spec: { selector: { app: "cart" }, ports: [{ ...HTTP, targetPort: 8080 }], ...spec },
  });
  api.put(SLICES, selectedPods("cart", [OWN]));
}

async function preferOwnPod(world: World, spec: JsonObject = {}): Promise<void> {
  serve(world, spec);
  world.api.put(POLICIES, { metadata, spec: { targetRef: { name: "cart" } } });
  await world.settle();
  exportPod(world, EAST, OWN);
}

function attach(mode: string): JsonObject {
  return { "causeway.dev/attach": "cart", "causeway.dev/attach-mode": mode };
}

function reached({ api }: World, service: string, port: number = HTTP.port): readonly string[] {
  const slices = api.keys(SLICES).map((key) => api.get(SLICES, key)!);
  return chooseAsZtunnel(api.get("services", service)!, slices, port)
    .map(({ address }) => address)
    .sort();
}

function warningsOf({ kubernetes }: World, code: string): readonly string[] {
  return kubernetes.reports
    .warnings()
    .flatMap(({ reason, object, message }) => (reason === code ? `${object}: ${message}` : []));
}

test("ambient mode begins with the first label, and ends ten minutes after the last", async () => {
  await using world = await World.begun();
  exportPod(world, WEST, IN_WEST);
  const stateAfter = async (mode: string, ms: number) => {
    world.api.put("namespaces", { metadata: { name: "mesh", labels: { "istio.io/dataplane-mode": mode } } });
    await world.settle(ms);
    const [port] = items(fields(world.derived?.spec).ports);
    return [world.kubernetes.local.dataPlane.status.ambient, typeof fields(port).targetPort];
  };
  assert.deepEqual(await stateAfter("none", MINUTE_MS), [undefined, "number"]);
  assert.deepEqual(await stateAfter("ambient", MINUTE_MS), [true, "string"]);
  const written = world.derived;
  for (const mode of ["none", "ambient", "none"]) await stateAfter(mode, 9 * MINUTE_MS);
  assert.deepEqual(world.derived, written);
  assert.deepEqual(await stateAfter("none", 2 * MINUTE_MS), [undefined, "number"]);
});

test("ztunnel uses the reserve of a derived Service with publishNotReadyAddresses only after a failover", async () => {
  await using world = await begin();
  await preferOwnPod(world, { publishNotReadyAddresses: true });
  exportPod(world, WEST, IN_WEST);
  await world.settle();
  assert.partialDeepStrictEqual(world.derived?.spec, {
    publishNotReadyAddresses: true,
    selector: { app: "cart" },
  });
  assert.deepEqual(reached(world, DERIVED), [OWN]);
  world.setExport(makeState(EAST, {}, []));
  await world.settle();
  assert.deepEqual(reached(world, DERIVED), [IN_WEST]);
});

for (const [kind, spec] of Object.entries({
  "with a ClusterIP": {},
  "without one": { clusterIP: "None", ipFamilies: ["IPv4"] },
}))
  test(`ztunnel uses no standby of an attached Service with publishNotReadyAddresses, ${kind}`, async () => {
    await using world = await begin();
    serve(world, { ...spec, publishNotReadyAddresses: true }, attach("local-first"));
    exportPod(world, WEST, IN_WEST);
    await world.settle();
    assert.deepEqual(reached(world, CART), [OWN]);
    world.api.put(SLICES, selectedPods("cart", []));
    await world.settle();
    assert.deepEqual(reached(world, CART), [IN_WEST]);
  });

test("ambient mode changes no slice of a Service with all-pods", async () => {
  await using world = await World.begun();
  serve(
    world,
    { clusterIP: "None", ipFamilies: ["IPv4"], publishNotReadyAddresses: true },
    attach("all-pods"),
  );
  const starting = makeEndpoint(IN_WEST, { ready: false, serving: false });
  world.setExport(makeState(WEST, { type: "Headless" }, [starting, makeEndpoint("10.2.0.2")]));
  await world.settle();
  const slices = () => world.api.keys(SLICES).map((key) => world.api.get(SLICES, key));
  const before = slices();
  world.api.put("namespaces", AMBIENT_NAMESPACE);
  await world.settle();
  assert.deepEqual(slices(), before);
  assert.deepEqual(reached(world, CART), [OWN, IN_WEST, "10.2.0.2"]);
});

test("ztunnel sends a port only to the cluster that exports it", async () => {
  await using world = await begin();
  exportPod(world, WEST, IN_WEST, [HTTP, ADMIN]);
  exportPod(world, NORTH, IN_NORTH);
  await world.settle();
  assert.deepEqual(reached(world, DERIVED), [IN_WEST, IN_NORTH]);
  assert.deepEqual(reached(world, DERIVED, ADMIN.port), [IN_WEST]);
  assert.deepEqual(warningsOf(world, "NumericTargetPort"), []);
});

test("ztunnel has endpoints for a TCP port that shares its number with a UDP port", async () => {
  await using world = await begin();
  exportPod(world, WEST, IN_WEST, [HTTP, QUIC]);
  await world.settle();
  assert.deepEqual(reached(world, DERIVED), [IN_WEST]);
});

test("a derived Service keeps its selector and warns until its targetPort is a name", async () => {
  await using world = await begin();
  await preferOwnPod(world);
  exportPod(world, WEST, IN_WEST);
  await world.settle();
  assert.deepEqual(warningsOf(world, "NumericTargetPort"), []);
  exportPod(world, WEST, IN_WEST, [HTTP, ADMIN]);
  await world.settle();
  assert.deepEqual(fields(world.derived?.spec).selector, { app: "cart" });
  assert.deepEqual(reached(world, DERIVED), [OWN, IN_WEST]);
  assert.match(
    warningsOf(world, "NumericTargetPort").join(),
    /^shop\/cart: .* port 80 also reach endpoints of west .* targetPort in Service shop\/cart$/,
  );
  serve(world, { ports: [{ ...HTTP, targetPort: "http" }] });
  await world.settle();
  exportPod(world, EAST, OWN);
  await world.settle();
  assert.deepEqual([reached(world, DERIVED), warningsOf(world, "NumericTargetPort")], [[OWN], []]);
});

test("an attached Service without a selector warns of a numeric targetPort, but only in ambient mode", async () => {
  await using world = await World.begun();
  const warningsWith = async (targetPort: number | string) => {
    const ports = [{ ...HTTP }, { ...ADMIN, targetPort }];
    world.api.put("services", {
      metadata: { ...metadata, annotations: attach("local-first") },
      spec: { ports },
    });
    await world.settle();
    return warningsOf(world, "NumericTargetPort").join();
  };
  exportPod(world, WEST, IN_WEST, [HTTP, ADMIN]);
  exportPod(world, NORTH, IN_NORTH);
  assert.equal(await warningsWith(81), "");
  world.api.put("namespaces", AMBIENT_NAMESPACE);
  assert.match(await warningsWith(81), /^Service shop\/cart: .* port 81 also reach endpoints of north /);
  assert.equal(await warningsWith("admin"), "");
  assert.deepEqual(reached(world, CART, ADMIN.port), [IN_WEST]);
});

test("ServiceEntries give a warning in ambient mode", async () => {
  await using world = World.create();
  world.options = { serviceEntryZone: "clusterset.local" };
  await world.opened();
  world.begin();
  assert.equal(warningsOf(world, "ServiceEntriesInAmbient").length, 0);
  world.api.put("namespaces", AMBIENT_NAMESPACE);
  await world.settle();
  assert.equal(warningsOf(world, "ServiceEntriesInAmbient").length, 1);
});
