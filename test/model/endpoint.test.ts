/** Endpoints are compared and packed field by field, because there are very many. These tests notice a field that was forgotten. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedEndpoint, ImportedService } from "../../src/model/imported-service.ts";
import type { Endpoint } from "../../src/model/record.ts";
import { Packer } from "../../src/resolve/table/compact-endpoints.ts";
import { isSameService } from "../../src/resolve/table/compare-services.ts";
import { reuseEqual } from "../../src/store/endpoint-lists.ts";
import { Store } from "../../src/store/store.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, resolve } from "../resolve/builders.ts";

const ENDPOINT = makeEndpoint("10.1.0.1");
const IMPORTED: ImportedEndpoint = { endpoint: ENDPOINT, ports: ENDPOINT.ports, listed: true };

/** For each field, a change that gives it another value. The compiler demands an entry for a new field. */
type Changes<T> = { readonly [Field in keyof Required<T>]: Partial<T> & Pick<Required<T>, Field> };

const ENDPOINT_CHANGES: Changes<Endpoint> = {
  family: { family: "IPv6", address: "fd00::1" },
  address: { address: "10.1.0.2" },
  hostname: { hostname: "cart-0" },
  zone: { zone: "eu-a" },
  node: { node: "node-1" },
  ready: { ready: false },
  serving: { serving: false },
  terminating: { terminating: true },
  isNodeDown: { isNodeDown: true },
  ports: { ports: [HTTP] },
};

const IMPORTED_CHANGES: Changes<Omit<ImportedEndpoint, "endpoint">> = {
  ports: { ports: [HTTP] },
  duplicates: { duplicates: [IMPORTED] },
  listed: { listed: false },
  failure: { failure: "silent" },
  failedPorts: { failedPorts: [{ port: 8080, protocol: "TCP", failure: "silent" }] },
  isHeld: { isHeld: true },
  mayBeIntended: { mayBeIntended: true },
  isCovered: { isCovered: true },
  demotions: { demotions: [{ role: "idle", family: "IPv4" }] },
  srv: { srv: { priority: 1, weight: 1 } },
};

function serviceWith(...endpoints: readonly ImportedEndpoint[]): ImportedService {
  const imported = resolve([makeState(EAST, {}, [ENDPOINT])]);
  return { ...imported, clusters: [{ ...imported.clusters[0]!, endpoints }] };
}

function assertKeptByTable(changed: ImportedEndpoint): void {
  const packer = new Packer();
  const both = [IMPORTED, changed];
  assert.deepEqual(packer.pack(serviceWith(...both)).clusters[0]!.endpoints, both);
  const [before, after] = [serviceWith(IMPORTED), serviceWith(changed)];
  assert.equal(isSameService(before, after), false);
  const packed = packer.pack(before);
  assert.equal(isSameService(packed, packer.pack(after, packed)), false);
}

for (const [field, change] of Object.entries(ENDPOINT_CHANGES)) {
  const endpoint = { ...ENDPOINT, ...change };

  test(`the store keeps a change of Endpoint.${field}`, () => {
    const store = new Store(EAST);
    store.publish(makeState(EAST, { ipFamilies: ["IPv4", "IPv6"] }, [endpoint]));
    assert.partialDeepStrictEqual(store.stateOf(EAST, CART)?.endpoints, [endpoint]);
    assert.deepEqual(reuseEqual([endpoint], [ENDPOINT]), [endpoint]);
  });

  test(`the table keeps a change of Endpoint.${field}`, () =>
    assertKeptByTable({ ...IMPORTED, endpoint, listed: endpoint.ready }));
}

for (const [field, change] of Object.entries(IMPORTED_CHANGES))
  test(`the table keeps a change of ImportedEndpoint.${field}`, () =>
    assertKeptByTable({ ...IMPORTED, ...change }));
