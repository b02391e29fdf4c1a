import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, isSameJson, items, omit, text } from "../../../src/text/json.ts";
import { CART, EAST, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { OldCiliumBackends, SlicesByName } from "../cilium.ts";
import { status } from "../memory-api.ts";
import {
  annotationsOf,
  CRDS,
  crd,
  DERIVED,
  EXPORTS,
  labelsOf,
  POLICIES,
  SLICES,
  selectedPods,
  World,
} from "../world.ts";

const NAME = DERIVED.slice("shop/".length);
const METADATA = { namespace: "shop", name: "cart" };
const POLICY = { metadata: METADATA, spec: { targetRef: { name: "cart" }, mode: "ActivePassive" } };
const REASON = "causeway.dev/no-selector";

/** A dual-stack cluster east that exports cart over IPv4, with Kubernetes' EndpointSlice controller and the nodes' Cilium 1.17. */
class Scene implements AsyncDisposable {
  readonly world = World.create();
  readonly nodes = new SlicesByName(this.world.api);
  readonly #closed = new AbortController();
  /** Last part of the addresses of the ready pods. */
  pods: readonly number[] = [1, 2];
  /** Whether Kubernetes has stopped to update the slices of the derived Service. */
  isStuck = false;

  static async start(west = makeState(WEST, {}, [makeEndpoint("10.2.0.1")])): Promise<Scene> {
    const scene = new Scene();
    const { world } = scene;
    const { api } = world;
    api.families = ["IPv4", "IPv6"];
    api.put(CRDS, crd(POLICIES));
    const path = "/apis/discovery.k8s.io/v1/endpointslices";
    void api
      .watch({ path, query: {}, signal: scene.#closed.signal }, () => scene.nodes.update())
      .catch(() => {});
    await world.opened();
    world.begin();
    world.setExport(west);
    await scene.settle();
    const ports = [{ name: "http", protocol: "TCP", port: 80, targetPort: 8080 }];
    api.put("services", { metadata: METADATA, spec: { selector: { app: "cart" }, ports } });
    api.put(EXPORTS, { metadata: METADATA, spec: {} });
    await scene.settle();
    return scene;
  }

  get hasSelector(): boolean {
    return fields(this.world.derived?.spec).selector !== undefined;
  }

  /** The addresses that get new connections to the ClusterSet IPs. */
  get used(): readonly string[] {
    const families = this.world.table.get(CART)?.ipFamilies ?? [];
    const addresses = this.nodes.readyOf(NAME).map((backend) => backend.replace(":8080/TCP", ""));
    return addresses.filter((address) => families.includes(address.includes(":") ? "IPv6" : "IPv4"));
  }

  async prefer(): Promise<void> {
    this.world.api.put(POLICIES, POLICY);
    await this.settle();
  }

  /** Lists an endpoint beside the pods. */
  async listMachine(ready: boolean): Promise<void> {
    this.world.api.put(SLICES, {
      ...selectedPods("cart", []),
      metadata: { namespace: "shop", name: "cart-vm", labels: { "kubernetes.io/service-name": "cart" } },
      endpoints: [{ addresses: ["10.1.9.1"], conditions: { ready } }],
    });
    await this.settle();
  }

  async settle(ms = 5_000): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= 250) {
      for (const name of this.isStuck ? ["cart"] : ["cart", NAME]) this.#listPods(name);
      await this.world.settle(250);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    await this.world.stop();
  }

  #listPods(name: string): void {
    const { api } = this.world;
    const service = api.get("services", `shop/${name}`);
    const { selector, ipFamilies } = fields(service?.spec);
    for (const family of selector === undefined ? [] : items(ipFamilies).map(text)) {
      const addresses = this.pods.map((pod) => (family === "IPv4" ? `10.1.0.${pod}` : `fd00:1::${pod}`));
      const sliceName = `${name}-${family.toLowerCase()}`;
      const slice = selectedPods(name, addresses, labelsOf(service));
      const found = api.get(SLICES, `shop/${sliceName}`);
      if (isSameJson(found?.endpoints, slice.endpoints) && isSameJson(labelsOf(found), labelsOf(slice)))
        continue;
      api.put(SLICES, {
        ...slice,
        addressType: family,
        metadata: { ...fields(slice.metadata), name: sliceName },
      });
    }
  }
}

test("an endpoint beside the selected pods gets traffic while the policy prefers this cluster", async () => {
  await using scene = await Scene.start();
  await scene.prefer();
  assert.ok(scene.hasSelector);
  scene.pods = [];
  await scene.listMachine(true);
  assert.deepEqual([scene.used, scene.hasSelector], [["10.1.9.1"], false]);
  assert.equal(
    annotationsOf(scene.world.derived)[REASON],
    "EndpointSlice cart-vm has endpoints that do not come from the selector",
  );
  scene.pods = [3];
  scene.world.api.remove(SLICES, "shop/cart-vm");
  await scene.settle();
  assert.deepEqual([scene.used, scene.hasSelector], [["10.1.0.3"], true]);
  assert.equal(annotationsOf(scene.world.derived)[REASON], undefined);
});

test("an endpoint beside the selected pods returns after it was not ready", async () => {
  await using scene = await Scene.start();
  await scene.listMachine(true);
  await scene.prefer();
  await scene.listMachine(false);
  assert.deepEqual(scene.used, ["10.1.0.1", "10.1.0.2"]);
  await scene.listMachine(true);
  assert.deepEqual(scene.used, ["10.1.0.1", "10.1.0.2", "10.1.9.1"]);
});

test("pods get no traffic over an IP family that this cluster does not export", async () => {
  const endpoints = [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")];
  await using scene = await Scene.start(
    makeState(WEST, { exportedAtMs: 1, ipFamilies: ["IPv4", "IPv6"] }, endpoints),
  );
  await scene.prefer();
  assert.deepEqual(scene.used, ["10.1.0.1", "10.1.0.2", "fd00:2::1"]);
  assert.equal(
    annotationsOf(scene.world.derived)[REASON],
    "The import has IPv6, which this cluster does not export",
  );
});

test("the selector is removed for five minutes if the slices of Kubernetes stay different from the export", async () => {
  await using scene = await Scene.start();
  await scene.prefer();
  scene.isStuck = true;
  scene.pods = [2, 3];
  await scene.settle(9_000);
  assert.ok(scene.hasSelector, "a short difference is normal");
  await scene.settle(3_000);
  assert.deepEqual([scene.used, scene.hasSelector], [["10.1.0.2", "10.1.0.3"], false]);
  scene.isStuck = false;
  await scene.settle(300_000);
  assert.deepEqual([scene.used, scene.hasSelector], [["10.1.0.2", "10.1.0.3"], true]);
});

test("the selector stays during a rollout in which the slices of Kubernetes always lag a little", async () => {
  await using scene = await Scene.start();
  await scene.prefer();
  for (let pod = 3; pod < 13; pod += 1) {
    scene.isStuck = false;
    await scene.settle(250);
    scene.isStuck = true;
    scene.pods = [pod - 1, pod];
    await scene.settle(2_000);
    assert.ok(scene.hasSelector);
  }
});

test("no slice changes its Service label, so Cilium 1.17 forgets the pods that a rollout replaces", async () => {
  await using scene = await Scene.start();
  await scene.prefer();
  scene.pods = [3, 4];
  await scene.settle();
  assert.deepEqual(scene.used, ["10.1.0.3", "10.1.0.4"]);
  scene.world.api.remove(POLICIES, "shop/cart");
  await scene.settle();
  assert.deepEqual(scene.used, ["10.1.0.3", "10.1.0.4", "10.2.0.1"]);
  assert.deepEqual([...scene.nodes.relabelled], []);
});

test("no slice changes its Service label when an import becomes headless, and back", async () => {
  await using scene = await Scene.start();
  const west = (type: "Headless" | "ClusterSetIP", address: string) =>
    makeState(WEST, { type, exportedAtMs: 1 }, [makeEndpoint(address)]);
  scene.world.setExport(west("Headless", "10.2.0.1"));
  await scene.settle();
  assert.deepEqual(scene.used, []);
  scene.world.setExport(west("ClusterSetIP", "10.2.0.2"));
  await scene.settle();
  assert.deepEqual(scene.used, ["10.1.0.1", "10.1.0.2", "10.2.0.2"]);
  assert.deepEqual([...scene.nodes.relabelled], []);
});

test("no outdated slice stays in use if a quota refuses the slice that replaces it", async () => {
  await using scene = await Scene.start();
  scene.world.api.fault = ({ verb, resource }) =>
    verb === "create" && resource === SLICES ? status(403, "Forbidden", "exceeded quota") : undefined;
  await scene.prefer();
  scene.pods = [3];
  await scene.settle();
  assert.deepEqual(scene.used, ["10.1.0.3"]);
});

test("Cilium 1.17 uses this cluster's pods again when they stop being the reserve and get the selector", async () => {
  await using scene = await Scene.start();
  const { api } = scene.world;
  const labels = { "io.cilium.k8s.crd.schema.version": "1.30.8" };
  api.put(CRDS, { metadata: { name: "ciliumnodes.cilium.io", labels } });
  const closed = new AbortController();
  const cilium = new OldCiliumBackends(api, NAME, closed.signal);
  const tiers = [{ type: "Clusters", clusters: [WEST] }, { type: "OwnCluster" }];
  api.put(POLICIES, { ...POLICY, spec: { ...POLICY.spec, tiers } });
  await scene.settle();
  assert.deepEqual(cilium.used, ["10.2.0.1:8080/TCP"]);
  // The daemon's slices are written later than those of Kubernetes.
  api.fault = ({ resource }) =>
    resource === SLICES ? scene.world.clock.sleep(300).then(() => undefined) : undefined;
  await scene.prefer();
  await scene.settle();
  closed.abort();
  assert.ok(scene.hasSelector);
  assert.deepEqual(
    cilium.used.filter((backend) => backend.startsWith("10.")),
    ["10.1.0.1:8080/TCP", "10.1.0.2:8080/TCP"],
  );
});

/** Stops the daemon, and leaves what Causeway 0.1 left for a policy that prefers this cluster: slices that it relabelled. */
async function relabelAsReleased(scene: Scene): Promise<void> {
  const { world } = scene;
  const plain = world.slicesFrom(EAST);
  await scene.prefer();
  await world.stop();
  for (const { metadata } of world.slicesFrom(EAST))
    world.api.remove(SLICES, `shop/${text(fields(metadata).name)}`);
  for (const slice of plain) {
    const metadata = omit(fields(slice.metadata), ["uid", "resourceVersion"]);
    world.api.put(SLICES, { ...slice, metadata });
    scene.nodes.update();
    const labels = {
      ...omit(labelsOf(slice), ["kubernetes.io/service-name"]),
      "service.kubernetes.io/headless": "",
    };
    world.api.put(SLICES, { ...slice, metadata: { ...metadata, labels } });
    scene.nodes.update();
  }
  scene.nodes.relabelled.clear();
}

for (const hasMachine of [false, true]) {
  test(`an upgrade clears the dead backends of relabelled slices, ${hasMachine ? "without" : "with"} a selector afterwards`, async () => {
    await using scene = await Scene.start();
    const { world } = scene;
    await relabelAsReleased(scene);
    const { clusterIPs } = fields(world.derived?.spec);
    scene.pods = [3];
    await (hasMachine ? scene.listMachine(true) : scene.settle());
    assert.deepEqual(scene.nodes.readyOf(NAME).slice(0, 2), ["10.1.0.1:8080/TCP", "10.1.0.2:8080/TCP"]);
    await world.restart();
    await scene.settle();
    assert.deepEqual(scene.used, hasMachine ? ["10.1.0.3", "10.1.9.1"] : ["10.1.0.3"]);
    assert.equal(scene.hasSelector, !hasMachine);
    assert.deepEqual(fields(world.derived?.spec).clusterIPs, clusterIPs);
    assert.deepEqual([...scene.nodes.relabelled], []);
    assert.equal(world.slicesFrom(EAST).length, 1);
  });
}
