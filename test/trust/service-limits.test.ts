import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterId, parseServiceName, type ServiceName } from "../../src/model/names.ts";
import { countServiceAddresses } from "../../src/model/network/ranges.ts";
import { maxServicesFor, ServiceLimits } from "../../src/trust/service-limits.ts";
import { EAST, makeState, NORTH, WEST } from "../resolve/builders.ts";
import * as fc from "../support/fast-check.ts";

const NAMES = Array.from({ length: 12 }, (_, at) => parseServiceName(`shop/s${String(at).padStart(2, "0")}`));

/** Cluster east with its limits and the services that it has imported. */
class Importer {
  readonly imported: Set<ServiceName>;
  readonly reached: string[] = [];
  readonly exporters = new Map<ServiceName, readonly ClusterId[]>();
  readonly limits: ServiceLimits;
  hasNamespace = true;
  limit = 3;

  constructor(imported: Iterable<ServiceName> = []) {
    this.imported = new Set(imported);
    this.limits = new ServiceLimits({
      self: EAST,
      limitOf: () => this.limit,
      isImported: (service) => this.imported.has(service),
      namespaceExists: () => this.hasNamespace,
      onReached: (cluster, message) => this.reached.push(`${cluster}: ${message}`),
    });
  }

  /** @returns whether the service is imported with these exporters */
  exports(service: ServiceName, ...clusters: readonly ClusterId[]): boolean {
    this.exporters.set(service, clusters);
    const states = clusters.map((cluster) => makeState(cluster, { service }));
    const isIn = this.limits.admit(service, states).length > 0;
    if (isIn && this.hasNamespace) this.imported.add(service);
    return isIn;
  }

  /** Simulates that the derived Service is deleted. */
  drop(service: ServiceName): void {
    this.imported.delete(service);
  }

  /** Simulates the periodic call of `takeFreed`. */
  tick(): void {
    for (const service of this.limits.takeFreed())
      this.exports(service, ...(this.exporters.get(service) ?? []));
  }
}

test("ServiceLimits.admit refuses services above the limit of a cluster", () => {
  const east = new Importer();
  const admitted = NAMES.filter((service) => east.exports(service, WEST));
  assert.deepEqual(admitted, NAMES.slice(0, 3));
  assert.match(
    east.limits.withheldOf(WEST)[0]?.message ?? "",
    /^9 services are not imported, such as shop\/s03: the limit is 3 \(spec\.grants\.maxServices of ClusterSetMember west\)$/,
  );
  assert.equal(east.reached.length, 1);
  assert.deepEqual(
    east.limits.excludedFrom(NAMES[5]!).map(({ cluster }) => cluster),
    [WEST],
  );
  assert.ok(east.exports(NAMES[5]!, NORTH, WEST), "another cluster is below its limit");
  assert.deepEqual(east.limits.excludedFrom(NAMES[5]!), []);
});

test("ServiceLimits.admit does not count services that this cluster exports as well", () => {
  const east = new Importer();
  for (const service of NAMES) assert.ok(east.exports(service, EAST));
  for (const service of NAMES) assert.ok(east.exports(service, EAST, WEST));
  assert.deepEqual(east.limits.withheldOf(WEST), []);
});

test("ServiceLimits.noticesOf reports a cluster that is near its limit", () => {
  const east = new Importer();
  east.limit = 5;
  for (const service of NAMES.slice(0, 3)) east.exports(service, WEST);
  assert.deepEqual(east.limits.noticesOf(WEST), []);
  east.exports(NAMES[3]!, WEST);
  assert.equal(east.limits.noticesOf(WEST)[0]?.reason, "NearServiceLimit");
});

test("ServiceLimits.admit keeps the same imports after a restart", () => {
  const east = new Importer(NAMES.slice(4, 10));
  const admitted = NAMES.filter((service) => east.exports(service, WEST));
  assert.ok(NAMES.slice(4, 10).every((service) => admitted.includes(service)));
  const again = new Importer(east.imported);
  assert.deepEqual(
    NAMES.filter((service) => again.exports(service, WEST)),
    admitted,
  );
});

test("ServiceLimits.takeFreed stops counting a service when its derived Service is deleted", () => {
  const east = new Importer();
  for (const service of NAMES) east.exports(service, WEST);
  east.exports(NAMES[0]!);
  for (let at = 0; at < 3; at += 1) east.tick();
  assert.equal(east.imported.size, 3);
  east.drop(NAMES[0]!);
  east.tick();
  assert.deepEqual([...east.imported].sort(), NAMES.slice(1, 4));
});

test("ServiceLimits.admit does not count services without a namespace", () => {
  const east = new Importer();
  east.hasNamespace = false;
  for (const service of NAMES) assert.ok(east.exports(service, WEST));
  east.hasNamespace = true;
  assert.equal(NAMES.filter((service) => east.exports(service, WEST)).length, 3);
});

test("ServiceLimits never imports more services than the limit after any sequence of changes", async () => {
  const step = fc.record({
    service: fc.constantFrom(...NAMES),
    isExported: fc.boolean(),
    isDropped: fc.boolean(),
    isTick: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const east = new Importer();
      for (const { service, isExported, isDropped, isTick } of steps) {
        east.exports(service, ...(isExported ? [WEST] : []));
        const isUnused = east.exporters.get(service)?.length === 0;
        if (isDropped && isUnused) east.drop(service);
        if (isTick) east.tick();
        assert.ok(east.imported.size <= east.limit, [...east.imported].join());
      }
    }),
  );
});

test("maxServicesFor returns a quarter of the addresses", () => {
  assert.equal(maxServicesFor(countServiceAddresses(["10.96.0.0/20"])), 1_024);
  assert.equal(maxServicesFor(countServiceAddresses(["10.96.0.0/20", "10.97.0.0/20"])), 2_048);
  assert.equal(maxServicesFor(countServiceAddresses(["10.96.0.0/16", "fd00::/120"])), 64);
  assert.equal(maxServicesFor(countServiceAddresses(["10.96.0.0/28"])), 10);
  assert.equal(maxServicesFor(countServiceAddresses(["nonsense"])), 1_000);
});

test("ServiceLimits keeps the account of a service while that cluster exports it, and then moves it even beyond a limit", () => {
  const east = new Importer();
  east.limit = 1;
  const counts = () =>
    [WEST, NORTH].map((cluster) => east.limits.noticesOf(cluster)[0]?.message.split(" ")[0]);
  east.exports(NAMES[0]!, WEST);
  east.exports(NAMES[0]!, NORTH, WEST);
  assert.deepEqual(counts(), ["1", undefined]);
  east.exports(NAMES[1]!, WEST, NORTH);
  east.drop(NAMES[0]!);
  assert.ok(east.exports(NAMES[0]!, NORTH));
  assert.deepEqual(counts(), [undefined, "2"]);
  east.exports(NAMES[0]!, NORTH, EAST);
  east.limit = 0;
  assert.deepEqual(counts(), [undefined, "1"]);
});

test("ServiceLimits reports a reached limit once, until no refused service is left", () => {
  const east = new Importer();
  for (const at of [0, 1, 2, 3, 3, 4]) east.exports(NAMES[at]!, WEST);
  assert.deepEqual([east.reached.length, east.limits.noticesOf(WEST)], [1, []]);
  east.exports(NAMES[3]!);
  assert.partialDeepStrictEqual(east.limits.withheldOf(WEST), [{ reason: "TooManyServices", count: 1 }]);
  east.exports(NAMES[4]!);
  assert.equal(east.limits.refused.size, 0);
});

test("ServiceLimits.takeFreed frees a service that was unused at two calls, and returns the first names that fit", () => {
  const east = new Importer();
  for (const at of [0, 1, 2, 5, 4, 3]) east.exports(NAMES[at]!, WEST);
  for (const service of NAMES.slice(0, 2)) east.exports(service);
  east.imported.clear();
  assert.deepEqual(east.limits.takeFreed(), []);
  east.exports(NAMES[1]!, WEST);
  east.imported.clear();
  assert.deepEqual(east.limits.takeFreed(), [NAMES[3]]);
  east.limit = 1;
  assert.deepEqual(east.limits.takeFreed(), []);
});
