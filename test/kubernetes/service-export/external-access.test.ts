import assert from "node:assert/strict";
import { test } from "node:test";
import type { ChangeHandler } from "../../../src/kubernetes/informer/informer.ts";
import { decodeNode, decodeService } from "../../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../../src/kubernetes/objects/interners.ts";
import type { NodeObject, ServiceObject } from "../../../src/kubernetes/objects/types.ts";
import { ExternalAccess } from "../../../src/kubernetes/service-export/external-access.ts";
import { HTTP, makeEndpoint } from "../../resolve/builders.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

const CART = "shop/cart";
const SERVICE = decodeService(
  {
    metadata: { namespace: "shop", name: "cart" },
    spec: { type: "LoadBalancer", clusterIP: "10.96.0.7", ports: [{ port: 80 }] },
    status: { loadBalancer: { ingress: [{ hostname: "lb.example" }] } },
  },
  createStringInterner(),
)!;

/** The caches that ExternalAccess reads. */
class Caches {
  readonly nodes = new Map<string, NodeObject>();
  readonly changed: string[] = [];
  readonly clock = new VirtualClock();
  readonly #handlers: ChangeHandler<NodeObject>[] = [];

  access(
    service: ServiceObject,
    addresses: readonly string[],
    usesInternalAddresses = false,
  ): ExternalAccess {
    const services = new Map([[CART, service]]);
    return new ExternalAccess(
      {
        nodes: {
          get: (name) => this.nodes.get(name),
          values: () => this.nodes.values(),
          onChange: (handler) => this.#handlers.push(handler),
        },
        services: {
          state: "synced",
          size: services.size,
          get: (key) => services.get(key),
          values: () => services.values(),
        },
        usesInternalAddresses,
        exportedKeys: () => [CART],
        clock: this.clock,
        log: silentLog,
        lookUp: async () => addresses,
        onChange: (key) => this.changed.push(key),
      },
      [],
    );
  }

  putNode(node: NodeObject): void {
    const before = this.nodes.get(node.meta.name);
    this.nodes.set(node.meta.name, node);
    for (const handler of this.#handlers) handler(node.meta.name, node, before);
  }
}

test("ExternalAccess resolves the host name of a load balancer as long as its service is exported", async () => {
  const caches = new Caches();
  using access = caches.access(SERVICE, ["192.0.2.1"]);
  const externalAddresses = () =>
    access.finderFor(CART)(SERVICE.exposure!, [HTTP], [])?.addresses.length ?? 0;
  externalAddresses();
  await caches.clock.advance(0);
  assert.deepEqual([externalAddresses(), caches.changed], [1, [CART]]);
  await caches.clock.advance(120_000);
  assert.equal(externalAddresses(), 1);
});

test("ExternalAccess replaces a node that the cluster autoscaler is about to delete", () => {
  const intern = createStringInterner();
  const nodeOf = (name: string, host: number, taints: readonly object[]) => {
    const addresses = [{ type: "InternalIP", address: `172.18.0.${host}` }];
    return decodeNode({ metadata: { name }, spec: { taints }, status: { addresses } }, intern)!;
  };
  const spec = { type: "NodePort", clusterIP: "10.96.0.7", ports: [{ port: 80, nodePort: 30_080 }] };
  const service = decodeService({ metadata: { namespace: "shop", name: "cart" }, spec }, intern)!;
  const caches = new Caches();
  for (const node of [nodeOf("one", 1, []), nodeOf("two", 2, [])]) caches.putNode(node);
  using access = caches.access(service, []);
  assert.equal(access.finderFor(CART)(service.exposure!, [HTTP], [])?.addresses.length, 2);
  caches.putNode(nodeOf("one", 1, [{ key: "ToBeDeletedByClusterAutoscaler", effect: "NoSchedule" }]));
  assert.deepEqual(caches.changed, [CART]);
  assert.deepEqual(
    access
      .finderFor(CART)(service.exposure!, [HTTP], [])
      ?.addresses.map(({ address }) => address),
    ["172.18.0.2"],
  );
});

test("ExternalAccess can publish only internal addresses of nodes, and follows their changes", () => {
  const intern = createStringInterner();
  const nodeOf = (internal: string, ready = "True") => {
    const addresses = [
      { type: "ExternalIP", address: "203.0.113.1" },
      { type: "ExternalIP", address: "2001:db8::1" },
      { type: "InternalIP", address: internal },
    ];
    const status = { addresses, conditions: [{ type: "Ready", status: ready }] };
    return decodeNode({ metadata: { name: "one" }, status }, intern)!;
  };
  const spec = { type: "NodePort", clusterIP: "10.96.0.7", ports: [{ port: 80, nodePort: 30_080 }] };
  const service = decodeService({ metadata: { namespace: "shop", name: "cart" }, spec }, intern)!;
  const caches = new Caches();
  caches.putNode(nodeOf("172.18.0.1"));
  using access = caches.access(service, [], true);
  const published = () =>
    access
      .finderFor(CART)(service.exposure!, [HTTP], [])
      ?.addresses.map(({ address }) => address);
  assert.deepEqual(published(), ["172.18.0.1"]);
  caches.putNode(nodeOf("172.18.0.2"));
  assert.deepEqual([published(), caches.changed], [["172.18.0.2"], [CART]]);
  caches.putNode(nodeOf("172.18.0.2", "False"));
  assert.equal(published(), undefined);
});

test("ExternalAccess follows only the nodes of the pods if externalTrafficPolicy is Local", () => {
  const intern = createStringInterner();
  const spec = { type: "NodePort", externalTrafficPolicy: "Local", ports: [{ port: 80, nodePort: 30_080 }] };
  const service = decodeService({ metadata: { namespace: "shop", name: "cart" }, spec }, intern)!;
  const status = { addresses: [{ type: "InternalIP", address: "172.18.0.1" }] };
  const caches = new Caches();
  using access = caches.access(service, []);
  access.finderFor(CART)(service.exposure!, [HTTP], [{ ...makeEndpoint("10.1.0.1"), node: "used" }]);
  caches.putNode(decodeNode({ metadata: { name: "other" }, status }, intern)!);
  assert.equal(caches.changed.length, 0);
  caches.putNode(decodeNode({ metadata: { name: "used" }, status }, intern)!);
  assert.deepEqual(caches.changed, [CART]);
});
