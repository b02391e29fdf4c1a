import assert from "node:assert/strict";
import { test } from "node:test";
import { EndpointSet } from "../../src/model/endpoint-set.ts";
import { MAX_ENDPOINTS_PER_ADDRESS } from "../../src/model/limits.ts";
import { sortEndpoints } from "../../src/model/network/address.ts";
import type { Endpoint, EndpointPort } from "../../src/model/record.ts";
import { makeEndpoint } from "../resolve/builders.ts";
import * as fc from "../support/fast-check.ts";

function collect(endpoints: readonly Endpoint[]): EndpointSet {
  const set = new EndpointSet();
  for (const endpoint of endpoints) set.add(endpoint);
  return set;
}

function port(number: number, name = "http"): EndpointPort {
  return { name, protocol: "TCP", port: number };
}

/** Counts how often a field of an endpoint or port is read. Unlike a duration, the count does not depend on the machine. */
function countReads(count: number, make: (at: number) => Endpoint): number {
  let reads = 0;
  const counted = <T extends object>(target: T): T =>
    new Proxy(target, {
      get: (object, key) => {
        reads += 1;
        return Reflect.get(object, key) as unknown;
      },
    });
  const endpoints = Array.from({ length: count }, (_, at) => make((at * 7_919) % count));
  collect(endpoints.map((each) => counted({ ...each, ports: each.ports.map(counted) }))).sorted();
  return reads;
}

for (const [shape, make] of Object.entries({
  "host names": (at: number) => makeEndpoint("10.1.0.1", { hostname: `pod-${at}` }),
  ports: (at: number) => makeEndpoint("10.1.0.1", { ports: [port(at + 1)] }),
  "lists of ports that overlap": (at: number) =>
    makeEndpoint("10.1.0.1", { ports: [port(80, "admin"), port(at + 1)] }),
})) {
  test(`EndpointSet takes about linear time for endpoints at one address with different ${shape}`, () => {
    const growth = countReads(2_000, make) / countReads(250, make);
    assert.ok(growth < 16, `8 times the endpoints take ${growth} times the work`);
  });
}

test("EndpointSet keeps a limited number of endpoints at one address, the ready ones first", () => {
  const endpoints = Array.from({ length: 100 }, (_, at) =>
    makeEndpoint("10.1.0.1", { hostname: `pod-${at}`, ready: at >= 90 }),
  );
  const kept = collect([...endpoints, ...endpoints]).sorted();
  assert.equal(kept.length, MAX_ENDPOINTS_PER_ADDRESS);
  assert.equal(kept.filter(({ ready }) => ready).length, 10);
});

test("EndpointSet returns the same sorted list for any order of the endpoints", async () => {
  const endpoint = fc
    .tuple(
      fc.nat(1),
      fc.nat(20),
      fc.shuffledSubarray([port(1, "a"), port(2, "b"), port(3, "c")]),
      fc.boolean(),
    )
    .map(([host, name, ports, ready]) =>
      makeEndpoint(`10.1.0.${host + 1}`, { hostname: `pod-${name}`, ports, ready }),
    );
  const describe = (endpoints: readonly Endpoint[]) =>
    endpoints.map((each) => ({ ...each, ports: each.ports.map(({ name }) => name).sort() }));
  await fc.assert(
    fc.property(fc.array(endpoint, { maxLength: 200, size: "max" }), (endpoints) => {
      const sorted = collect(endpoints).sorted();
      assert.deepEqual(sorted, sortEndpoints(sorted));
      assert.deepEqual(describe(collect(endpoints.toReversed()).sorted()), describe(sorted));
    }),
  );
});
