import assert from "node:assert/strict";
import { test } from "node:test";
import { AddressChanges } from "../../../src/daemon/pipeline/address-changes.ts";
import { pickControlPods } from "../../../src/daemon/pipeline/control-pods.ts";
import { followCheckedNodes, listCheckedNodes } from "../../../src/daemon/pipeline/node-checks.ts";
import { pickReferences } from "../../../src/health/node-choice.ts";
import { Translations } from "../../../src/model/network/translation.ts";
import { hashText } from "../../../src/resolve/selection/hash.ts";
import type { Json } from "../../kubernetes/memory-api.ts";
import { SLICES, World } from "../../kubernetes/world.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

function node(at: number, ready = "True", zone = at % 3): Json {
  return {
    metadata: { name: `node-${at}`, labels: { "topology.kubernetes.io/zone": `zone-${zone}` } },
    spec: { podCIDRs: [`10.244.${at}.0/24`, `fd00:${at + 1}::/64`] },
    status: {
      addresses: [{ type: "InternalIP", address: `172.18.${at}.1` }],
      conditions: [{ type: "Ready", status: ready }],
    },
  };
}

/** A slice with one pod on the first node. */
function slice(namespace: string, service: string, address: string, name = service): Json {
  const labels = {
    "kubernetes.io/service-name": service,
    "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
  };
  return {
    metadata: { namespace, name, labels },
    addressType: "IPv4",
    ports: [{ port: 9153 }],
    endpoints: [{ addresses: [address], nodeName: "node-0" }],
  };
}

test("events of Nodes, Namespaces, Services and slices read no whole cache", async (t) => {
  await using world = await World.begun();
  const { api } = world;
  for (const at of [0, 1, 2]) api.put("nodes", node(at));
  api.put(SLICES, slice("kube-system", "dns", "10.244.0.2"));
  await world.settle();
  const scans = (["nodes", "namespaces", "services", "slices", "imports"] as const).map((kind) =>
    t.mock.method(world.kubernetes.informers[kind], "values"),
  );
  api.put("nodes", node(1, "Unknown"));
  api.put("nodes", node(3));
  api.remove("nodes", "node-2");
  api.put("namespaces", { metadata: { name: "new" } });
  api.put("services", { metadata: { namespace: "new", name: "web" }, spec: { ports: [{ port: 80 }] } });
  api.put(SLICES, slice("new", "web", "10.244.0.3"));
  api.remove(SLICES, "kube-system/dns");
  await world.settle();
  assert.equal(world.kubernetes.local.ownerOf({ family: "IPv4", address: "10.244.3.9" }), "pods");
  assert.deepEqual(
    scans.map(({ mock }) => mock.callCount()),
    [0, 0, 0, 0, 0],
  );
});

test("pickControlPods finds a pod of the platform behind many slices of tenants and of a DaemonSet", async () => {
  await using world = World.create();
  world.api.put("nodes", node(0));
  for (let at = 0; at < 200; at += 1) {
    world.api.put(SLICES, slice(`app-${at}`, "web", `10.244.0.${at + 10}`));
    world.api.put(SLICES, slice("kube-system", "agent", "172.18.0.1", `agent-${at}`));
  }
  world.api.put(SLICES, slice("kube-system", "dns", "10.244.0.2"));
  await world.opened();
  const pods = pickControlPods(world.kubernetes.informers, "causeway-system", ["IPv4"]);
  assert.deepEqual([pods[0]?.host, pods.length], ["10.244.0.2", 8]);
});

test("followCheckedNodes has the nodes in use, and the references that all nodes would give", async () => {
  await using world = World.create();
  await world.opened();
  const { nodes } = world.kubernetes.informers;
  const exportNodes = { names: new Set<string>() };
  const followed = followCheckedNodes(nodes, exportNodes, ["IPv4"]);
  for (let step = 0; step < 400; step += 1) {
    const choose = (count: number) => hashText(`${step} ${count}`) % count;
    const at = choose(60);
    if (step % 100 === 0) exportNodes.names = new Set([`node-${at}`, `node-${at + 1}`]);
    else if (choose(6) === 0 && nodes.get(`node-${at}`)) world.api.remove("nodes", `node-${at}`);
    else world.api.put("nodes", node(at, choose(5) === 0 ? "False" : "True", choose(4)));
    await world.settle(10);
    const all = listCheckedNodes(nodes.values(), ["IPv4"]);
    assert.deepEqual(pickReferences(followed().values()), pickReferences(all.values()));
    for (const name of exportNodes.names) assert.deepEqual(followed().get(name), all.get(name));
  }
  assert.ok(followed().size < nodes.size / 2);
});

test("AddressChanges searches once for all changes that follow a slow search", async (t) => {
  const clock = new VirtualClock();
  const addresses = ["10.0.1.0", "10.0.2.0", "10.0.3.0"];
  const searches: string[][] = [];
  t.mock.method(clock, "now", () => 50 * searches.length);
  using changes = new AddressChanges(
    { enqueueWithAddress: (changed) => searches.push(addresses.filter((each) => changed.has(each))) },
    clock,
  );
  for (const address of addresses) changes.add([`${address}/24`]);
  await clock.advance(5_000);
  assert.deepEqual(searches, [["10.0.1.0"], ["10.0.2.0", "10.0.3.0"]]);
});

test("Translations.dependsOn is true only for the target of an entry, also of a refused one", () => {
  const members = new Map([["west", [{ from: "10.42.0.0/16", to: "10.101.0.0/16" }]]]);
  for (const ranges of [[], ["10.101.0.1"]]) {
    const translations = new Translations(members, [{ owner: "nodes", ranges }]);
    assert.ok(translations.dependsOn(["10.101.0.1/32"]));
    assert.ok(!translations.dependsOn(["10.42.0.1/32"]));
  }
});
