import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeNode, decodeService } from "../../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../../src/kubernetes/objects/interners.ts";
import type { NodeObject } from "../../../src/kubernetes/objects/types.ts";
import {
  type ExternalAddressesInput,
  findExternalAddresses,
  someNodes,
} from "../../../src/kubernetes/service-export/external-addresses.ts";
import type { ExternalAddresses } from "../../../src/model/record.ts";
import { HTTP, makeEndpoint } from "../../resolve/builders.ts";

const intern = createStringInterner();
const PORTS = [{ name: "http", protocol: "TCP", port: 80, nodePort: 30_080 }];

interface GivenNode {
  readonly addresses?: readonly string[];
  readonly external?: readonly string[];
  readonly ready?: string;
  readonly labels?: object;
  readonly taint?: string;
}

function makeNode(
  name: string,
  { addresses = [], external = [], ready = "True", labels, taint }: GivenNode,
): NodeObject {
  const status = {
    conditions: [{ type: "Ready", status: ready }],
    addresses: [
      ...addresses.map((address) => ({ type: "InternalIP", address })),
      ...external.map((address) => ({ type: "ExternalIP", address })),
      { type: "Hostname", address: name },
    ],
  };
  const spec = taint === undefined ? {} : { taints: [{ key: taint, effect: "NoSchedule" }] };
  return decodeNode({ metadata: { name, labels }, spec, status }, intern)!;
}

function enter(
  spec: object,
  ingress: readonly object[] = [],
  given: Partial<ExternalAddressesInput> = {},
  nodes: readonly NodeObject[] = [],
): ExternalAddresses | undefined {
  const raw = {
    metadata: { name: "cart", namespace: "shop" },
    spec: { type: "NodePort", clusterIP: "10.96.0.7", ports: PORTS, ...spec },
    status: { loadBalancer: { ingress } },
  };
  const exposure = decodeService(raw, intern)?.exposure;
  assert(exposure !== undefined);
  return findExternalAddresses({
    exposure,
    ports: [HTTP],
    endpoints: [],
    nodes: someNodes(nodes),
    nodeOf: (name) => nodes.find(({ meta }) => meta.name === name),
    addressesOf: () => [],
    ...given,
  });
}

const addressesOf = (externalAddresses: ExternalAddresses | undefined) =>
  externalAddresses?.addresses.map(({ address }) => address);
const ONE = makeNode("one", { addresses: ["172.18.0.1", "fd00::1"] });
const TWO = makeNode("two", { addresses: ["172.18.0.2"], external: ["192.0.2.2"] });

test("findExternalAddresses returns the sorted addresses of the load balancer, with the ports of the Service", () => {
  const ingress = [{ ip: "192.0.2.9" }, { ip: "2001:db8::1" }, { ip: "192.0.2.1" }, { ip: "127.0.0.1" }];
  assert.deepEqual(enter({ type: "LoadBalancer" }, ingress, {}, [ONE]), {
    kind: "LoadBalancer",
    addresses: [
      { family: "IPv4", address: "192.0.2.1" },
      { family: "IPv4", address: "192.0.2.9" },
      { family: "IPv6", address: "2001:db8::1" },
    ],
    ports: [HTTP],
  });
});

test("findExternalAddresses returns node ports until the host name of a load balancer is resolved", () => {
  const ingress = [{ hostname: "lb.example" }];
  const given = { addressesOf: (host: string) => (host === "lb.example" ? ["192.0.2.7"] : []) };
  assert.deepEqual(addressesOf(enter({ type: "LoadBalancer" }, ingress, given)), ["192.0.2.7"]);
  assert.equal(enter({ type: "LoadBalancer" }, ingress, {}, [ONE])?.kind, "NodePort");
});

test("findExternalAddresses returns node ports without a load balancer, and prefers external addresses", () => {
  for (const type of ["NodePort", "LoadBalancer"]) {
    const found = enter({ type }, [], {}, [ONE, TWO]);
    assert.deepEqual(addressesOf(found), ["172.18.0.1", "192.0.2.2", "fd00::1"]);
    assert.deepEqual([found?.kind, found?.ports[0]?.port], ["NodePort", 30_080]);
  }
});

test("findExternalAddresses returns nothing for a pending load balancer without node ports", () => {
  const ports = [{ ...PORTS[0], nodePort: undefined }];
  assert.equal(enter({ type: "LoadBalancer", ports }, [], {}, [ONE]), undefined);
});

test("findExternalAddresses returns only nodes with a ready pod if externalTrafficPolicy is Local", () => {
  const endpoints = [
    makeEndpoint("10.1.0.1", { node: "one", ready: false }),
    makeEndpoint("10.1.0.2", { node: "two" }),
  ];
  const found = enter({ externalTrafficPolicy: "Local" }, [], { endpoints }, [ONE, TWO]);
  assert.deepEqual(addressesOf(found), ["192.0.2.2"]);
});

test("someNodes ignores excluded nodes, and keeps its selection when nodes are added", () => {
  const excluded = { "node.kubernetes.io/exclude-from-external-load-balancers": "" };
  const unused = [
    makeNode("down", { addresses: ["172.18.0.3"], ready: "Unknown" }),
    makeNode("kept-out", { addresses: ["172.18.0.4"], labels: excluded }),
  ];
  assert.deepEqual(someNodes([...unused, ONE]), [ONE]);
  const many = Array.from({ length: 50 }, (_, at) =>
    makeNode(`n${at}`, { addresses: [`172.18.1.${at + 1}`] }),
  );
  const chosen = someNodes(many);
  assert.equal(chosen.length, 8);
  const after = someNodes([...many, ONE]);
  assert.ok(chosen.filter((node) => after.includes(node)).length >= 7, "a new node replaces at most one");
});

test("someNodes selects a node that the cluster autoscaler is about to delete only if there is no other", () => {
  const taint = "ToBeDeletedByClusterAutoscaler";
  const leaving = makeNode("leaving", { addresses: ["172.18.0.3"], taint });
  assert.deepEqual(addressesOf(enter({}, [], {}, [leaving, ONE])), ["172.18.0.1", "fd00::1"]);
  assert.deepEqual(addressesOf(enter({}, [], {}, [leaving])), ["172.18.0.3"]);
  const local = { externalTrafficPolicy: "Local" };
  const endpoints = ["leaving", "two"].map((node, at) => makeEndpoint(`10.1.0.${at + 1}`, { node }));
  assert.deepEqual(addressesOf(enter(local, [], { endpoints }, [leaving, TWO])), ["192.0.2.2"]);
  assert.deepEqual(addressesOf(enter(local, [], { endpoints: endpoints.slice(0, 1) }, [leaving, TWO])), [
    "172.18.0.3",
  ]);
});

test("findExternalAddresses chooses between the external and the internal address for each IP family", () => {
  const node = makeNode("mixed", { addresses: ["172.18.0.3", "fd00::3"], external: ["2001:db8::3"] });
  assert.deepEqual(addressesOf(enter({}, [], {}, [node])), ["172.18.0.3", "2001:db8::3"]);
});

test("findExternalAddresses keeps both IP families of a load balancer with more than 16 addresses", () => {
  const ingress = Array.from({ length: 20 }, (_, at) => [
    { ip: `192.0.2.${at + 1}` },
    { ip: `2001:db8::${at + 1}` },
  ]);
  const families = enter({ type: "LoadBalancer" }, ingress.flat())?.addresses.map(({ family }) => family);
  assert.deepEqual(families, [...Array(8).fill("IPv4"), ...Array(8).fill("IPv6")]);
});
