import assert from "node:assert/strict";
import { test } from "node:test";
import { PortHandover, withKeptPorts } from "../../../src/kubernetes/endpoint-slice/port-handover.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Port, ServiceExportState } from "../../../src/model/record.ts";
import { SOURCE_CLUSTER_LABEL } from "../../../src/model/well-known-labels.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import {
  CART,
  EAST,
  HTTP,
  makeEndpoint,
  makeRecord,
  makeState,
  NORTH,
  WEST,
} from "../../resolve/builders.ts";
import { backendsIn } from "../cilium.ts";
import { type MemoryFault, status } from "../memory-api.ts";
import { DERIVED, labelsOf, SLICES, World } from "../world.ts";
import { planOf, portsOf, sliceOf } from "./slices.ts";

const DNS: Port = { name: "dns", protocol: "UDP", port: 53 };
const WEST_IP = "10.2.0.1";
const NORTH_IP = "10.3.0.1";
/** After this time, refused writes have been retried: it is longer than the back-off after a few refusals. */
const RETRIED_MS = 70_000;

/** Ready endpoints that listen on all ports of their Service. */
function offering(
  cluster: ClusterId,
  addresses: readonly string[],
  ports: readonly Port[],
): ServiceExportState {
  return makeState(
    cluster,
    { ports },
    addresses.map((address) => makeEndpoint(address, { ports })),
  );
}

/** The endpoints to which kube-proxy sends the traffic of a port: it finds them by the name of the port. */
function reached(world: World, number: number): readonly string[] {
  const port = items(fields(world.derived?.spec).ports)
    .map(fields)
    .find((each) => each.port === number);
  const addresses = world
    .slices()
    .filter(({ ports }) => items(ports).some((each) => text(fields(each).name) === text(port?.name)))
    .flatMap(({ endpoints }) => items(endpoints).map(fields))
    .filter(({ conditions }) => {
      const { ready, serving, terminating } = fields(conditions);
      return ready === true || (serving === true && terminating === true);
    })
    .map((endpoint) => text(items(endpoint.addresses)[0]));
  return [...new Set(addresses)].sort();
}

/** Makes the API server refuse to create or change the slices of a cluster. */
function refusingSlicesOf(cluster: ClusterId, code = 403): MemoryFault {
  return ({ verb, resource, body }) =>
    resource === SLICES && verb !== "delete" && labelsOf(body)[SOURCE_CLUSTER_LABEL] === cluster
      ? status(code, "Refused", "not now")
      : undefined;
}

/** Moves the port "dns" from the Service in west to the one in north, while the API server refuses the slices of north. */
async function movingDns(code?: number): Promise<World> {
  const world = await World.begun();
  world.setExport(offering(WEST, [WEST_IP], [HTTP, DNS]));
  world.setExport(offering(NORTH, [NORTH_IP], [HTTP]));
  await world.settle();
  world.api.fault = refusingSlicesOf(NORTH, code);
  world.setExport(offering(NORTH, [NORTH_IP], [HTTP, DNS]));
  world.setExport(offering(WEST, [WEST_IP], [HTTP]));
  await world.settle(3_000);
  return world;
}

for (const code of [403, 409, 422, 500, 503]) {
  test(`PortHandover keeps the endpoints of a port until their successors are written, while the API server answers ${code}`, async () => {
    await using world = await movingDns(code);
    assert.deepEqual(reached(world, DNS.port), [WEST_IP]);
    world.api.fault = () => undefined;
    await world.settle(RETRIED_MS);
    assert.deepEqual(reached(world, DNS.port), [NORTH_IP]);
    assert.deepEqual(reached(world, HTTP.port), [WEST_IP, NORTH_IP]);
  });
}

test("PortHandover updates the endpoints of a slice that keeps a port, also after a restart", async () => {
  await using world = await movingDns();
  await world.restart();
  assert.deepEqual(reached(world, DNS.port), [WEST_IP]);
  world.syncCluster(NORTH, [offering(NORTH, [NORTH_IP], [HTTP, DNS])]);
  world.syncCluster(WEST, [offering(WEST, ["10.2.0.2", "10.2.0.3"], [HTTP])]);
  await world.settle();
  assert.deepEqual(reached(world, DNS.port), ["10.2.0.2", "10.2.0.3"]);
  world.syncCluster(WEST, [makeState(WEST, {}, [makeEndpoint(WEST_IP, { ready: false, serving: false })])]);
  await world.settle();
  assert.deepEqual(reached(world, DNS.port), [], "an endpoint that is not ready is removed");
});

test("writeSlices removes an endpoint that is not ready at once if there are others", async () => {
  await using world = await World.begun();
  world.setExport(offering(WEST, [WEST_IP, "10.2.0.2"], [HTTP]));
  world.setExport(offering(EAST, ["10.1.0.1"], [HTTP]));
  world.setExport(offering(NORTH, [NORTH_IP], [HTTP]));
  await world.settle();
  world.api.fault = refusingSlicesOf(NORTH, 500);
  world.setExport(offering(NORTH, [NORTH_IP, "10.3.0.2"], [HTTP]));
  world.setExport(makeState(WEST, {}, [makeEndpoint(WEST_IP, { ready: false, serving: false })]));
  await world.settle();
  assert.deepEqual(reached(world, HTTP.port), ["10.1.0.1", NORTH_IP]);
});

test("writeSlices removes the endpoints of a revoked cluster while the API server refuses their successors", async () => {
  await using world = await movingDns();
  assert.deepEqual(reached(world, DNS.port), [WEST_IP]);
  world.setPeerState(WEST, "revoked");
  await world.settle();
  assert.deepEqual(world.slicesFrom(WEST), []);
  assert.deepEqual(reached(world, HTTP.port), [NORTH_IP]);
});

test("writeSlices demotes no endpoints while the API server refuses their successors", async () => {
  await using world = await World.begun();
  world.setExport(offering(WEST, [WEST_IP], [DNS]));
  await world.settle();
  world.api.fault = refusingSlicesOf(NORTH);
  world.setExport(offering(NORTH, [NORTH_IP], [DNS]));
  world.setPeerState(WEST, "unreachable");
  await world.settle();
  assert.deepEqual(reached(world, DNS.port), [WEST_IP]);
  world.api.fault = () => undefined;
  await world.settle(RETRIED_MS);
  assert.deepEqual(reached(world, DNS.port), [NORTH_IP]);
});

for (const code of [403, 500]) {
  test(`writeSlices keeps endpoints that move to one slice for each port, while the API server answers ${code}`, async () => {
    await using world = await World.begun();
    const ports = [HTTP, DNS];
    const starting = makeEndpoint("10.2.0.2", { ports, ready: false, serving: false });
    const pod = makeEndpoint(WEST_IP, { ports });
    world.setExport(makeState(WEST, { ports }, [pod, starting]));
    world.setExport(offering(NORTH, [NORTH_IP], [HTTP]));
    await world.settle();
    world.api.fault = ({ verb }) => (verb === "create" ? status(code, "Refused", "not now") : undefined);
    // The pod loses the port http to north, and remains the last endpoint of the port dns.
    world.setExport(makeState(WEST, { ports }, [{ ...pod, isNodeDown: true }, starting]));
    await world.settle(3_000);
    assert.deepEqual(reached(world, DNS.port), [WEST_IP]);
    world.api.fault = () => undefined;
    await world.settle(RETRIED_MS);
    assert.deepEqual(reached(world, DNS.port), [WEST_IP]);
    assert.equal(world.slicesFrom(WEST).length, 3, "one for each port, and one for the starting pod");
  });
}

test("writeSlices makes an endpoint ready for no other port while the slice for its port is refused", async () => {
  await using world = await World.begun();
  const ports = [HTTP, { ...DNS, protocol: "TCP" } as const];
  const onDownNode = makeEndpoint(WEST_IP, { ports, isNodeDown: true });
  const other = makeEndpoint("10.2.0.2", { ports });
  world.setExport(makeState(WEST, { ports }, [onDownNode, other]));
  world.setExport(offering(NORTH, [NORTH_IP], [HTTP]));
  await world.settle();
  world.api.fault = ({ verb }) => (verb === "create" ? status(403, "Refused", "not now") : undefined);
  world.setExport(makeState(WEST, { ports }, [onDownNode, { ...other, ready: false, serving: false }]));
  await world.settle(3_000);
  assert.deepEqual(reached(world, DNS.port), [WEST_IP]);
  assert.deepEqual([...backendsIn(world.api, DERIVED.slice("shop/".length), true)], [`${NORTH_IP}:80/TCP`]);
});

for (const code of [403, 503]) {
  test(`an endpoint that loses a port keeps the others while its new slice gets ${code}, if no endpoint needs the old slice`, async () => {
    await using world = await World.begun();
    const ports = [HTTP, DNS];
    const unready = makeEndpoint("10.2.0.2", { ports, ready: false, serving: false });
    world.setExport(makeState(WEST, { ports }, [makeEndpoint(WEST_IP, { ports }), unready]));
    world.setExport(offering(NORTH, [NORTH_IP], ports));
    await world.settle();
    world.api.fault = ({ verb }) => (verb === "create" ? status(code, "Refused", "not now") : undefined);
    world.setExport(makeState(WEST, { ports }, [makeEndpoint(WEST_IP, { ports: [HTTP] }), unready]));
    const expected = [[WEST_IP, NORTH_IP], [NORTH_IP]];
    await world.settle(3_000);
    assert.deepEqual([reached(world, HTTP.port), reached(world, DNS.port)], expected);
    world.api.fault = () => undefined;
    await world.settle(RETRIED_MS);
    assert.deepEqual([reached(world, HTTP.port), reached(world, DNS.port)], expected);
  });
}

test("withKeptPorts uses the endpoints of a demoted cluster only for the port that has no successor yet", async () => {
  await using world = await World.begun();
  const ports = [HTTP, DNS];
  world.setExport(offering(WEST, [WEST_IP], ports));
  world.setExport(offering(EAST, ["10.1.0.1"], [HTTP]));
  await world.settle();
  world.api.fault = refusingSlicesOf(NORTH);
  world.setExport(offering(NORTH, [NORTH_IP], [DNS]));
  world.setPeerState(WEST, "unreachable");
  await world.settle();
  assert.deepEqual([reached(world, HTTP.port), reached(world, DNS.port)], [["10.1.0.1"], [WEST_IP]]);
});

test("PortHandover removes a port at once if no other slice gets it", async () => {
  await using world = await World.begun();
  world.setExport(offering(WEST, [WEST_IP], [HTTP, DNS]));
  world.setExport(offering(NORTH, [NORTH_IP], [HTTP, DNS]));
  await world.settle();
  world.api.fault = refusingSlicesOf(NORTH);
  world.setExport(offering(NORTH, [NORTH_IP, "10.3.0.2"], [HTTP, DNS]));
  world.setExport(offering(WEST, [WEST_IP], [HTTP]));
  await world.settle();
  assert.deepEqual(reached(world, DNS.port), [NORTH_IP]);
});

test("PortHandover lets two clusters exchange ports without an interruption", async () => {
  await using world = await World.begun();
  const west = Array.from({ length: 150 }, (_, at) => `10.2.0.${at}`).sort();
  const north = Array.from({ length: 150 }, (_, at) => `10.3.0.${at}`).sort();
  world.setExport(offering(WEST, west, [DNS]));
  world.setExport(offering(NORTH, north, [HTTP]));
  await world.settle();
  const least: number[] = [];
  world.api.fault = () => {
    least.push(reached(world, HTTP.port).length, reached(world, DNS.port).length);
    return undefined;
  };
  world.states.get(WEST)?.set(CART, offering(WEST, west, [HTTP])); // The next line resolves both changes together.
  world.setExport(offering(NORTH, north, [DNS]));
  await world.settle();
  assert.ok(Math.min(...least) > 0, "no interruption");
  assert.deepEqual(reached(world, HTTP.port), west);
  assert.deepEqual(reached(world, DNS.port), north);
});

for (const refused of [undefined, "services", SLICES]) {
  test(`withFormerNames keeps a renamed port reachable, with ${refused ?? "nothing"} refused`, async () => {
    await using world = await World.begun();
    world.setExport(offering(WEST, [WEST_IP], [{ ...HTTP, name: "" }]));
    await world.settle();
    const emptied: string[] = [];
    world.api.fault = ({ verb, resource }) => {
      if (reached(world, HTTP.port).length === 0) emptied.push(`before ${verb} ${resource}`);
      return resource === refused ? status(403, "Forbidden", "denied by policy") : undefined;
    };
    world.setExport(offering(WEST, [WEST_IP], [HTTP, DNS])); // Each port needs a name if the Service has several.
    await world.settle();
    assert.deepEqual(reached(world, HTTP.port), [WEST_IP]);
    assert.deepEqual(emptied, []);
    world.api.fault = () => undefined;
    await world.settle(RETRIED_MS);
    assert.deepEqual(
      [HTTP, DNS].flatMap(({ port }) => reached(world, port)),
      [WEST_IP, WEST_IP],
    );
    const names = world.slices().flatMap(({ ports }) => items(ports).map((port) => fields(port).name));
    assert.deepEqual(names, ["http", "dns"], "the former name is gone");
  });
}

test("withFormerNames makes a new port reachable beside a renamed one, while slices of one cluster are refused", async () => {
  await using world = await World.begun();
  const unnamed = { ...HTTP, name: "" };
  world.setExport(offering(WEST, [WEST_IP], [unnamed]));
  world.setExport(offering(NORTH, [NORTH_IP], [unnamed]));
  await world.settle();
  world.api.fault = refusingSlicesOf(NORTH);
  world.setExport(offering(NORTH, [NORTH_IP], [HTTP, DNS]));
  world.setExport(offering(WEST, [WEST_IP], [HTTP, DNS]));
  await world.settle();
  assert.deepEqual(
    [HTTP, DNS].flatMap(({ port }) => reached(world, port)),
    [WEST_IP, WEST_IP],
  );
});

test("PortHandover misses a port until one slice with an endpoint in use has it", () => {
  const plans = [planOf("a pq ready1 down2"), planOf("b p ready3"), planOf("c r idle4")];
  const handover = new PortHandover(plans, [sliceOf("b p ready3")]);
  const former = sliceOf("d pqr ready5");
  assert.deepEqual(
    [handover.portsToKeep(former), handover.missingPorts(plans[0]!)],
    [portsOf("q"), portsOf("q")],
  );
  assert.deepEqual(handover.portsToKeep(sliceOf("d q down5", {}, { labels: {} })), []);
  handover.written(plans[0]!);
  assert.deepEqual(handover.portsToKeep(former), []);
});

test("withKeptPorts adds a port to the slice and its record, and makes only those endpoints ready that were", () => {
  const kept = { ports: portsOf("qr"), from: [sliceOf("a qr ready1 reserve2"), sliceOf("b")] };
  const keep = (...plan: Parameters<typeof planOf>) => withKeptPorts(planOf(...plan), kept, portsOf("pqrs"));
  const exporting = (names: string) => ({
    record: { record: makeRecord({ ports: portsOf(names) }), countsFromMs: 1 },
  });
  assert.deepEqual(
    keep("a pq idle1 ready2", exporting("pq")),
    planOf("a pqr idle1 ready2", exporting("pqr")),
  );
  assert.deepEqual(
    keep("a pq idle1 idle2 down3"),
    planOf("a qr ready1 reserve2 down3", { originPorts: portsOf("pqr") }),
  );
  assert.deepEqual(keep("a p down1"), planOf("a p down1"));
});
