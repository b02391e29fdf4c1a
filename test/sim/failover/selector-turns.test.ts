/** Many derived Services need their selectors at once, and kube-controller-manager writes at its default rate. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import { parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import { NO_SELECTOR_ANNOTATION, OWN_ENDPOINTS_LABEL } from "../../../src/model/well-known-labels.ts";
import { fields, text } from "../../../src/text/json.ts";
import { CiliumBackends } from "../../kubernetes/cilium.ts";
import { type Json, status } from "../../kubernetes/memory-api.ts";
import { annotationsOf, labelsOf, SLICES } from "../../kubernetes/world.ts";
import { HTTP, makeEndpoint } from "../../resolve/builders.ts";
import type { SimulatedPlane } from "./judge/data-planes.ts";
import { LinkerdScene } from "./linkerd-scene.ts";
import { SECOND_MS } from "./scene.ts";

const TICK_MS = 100;
/** The defaults of `--kube-api-qps` and `--kube-api-burst`. */
const [WRITES_PER_SECOND, BURST] = [20, 30];
const WRITE_MS = 20;
const CILIUM_BATCH_MS = 500;

class ManyServices extends LinkerdScene {
  isControllerStalled = false;
  /** For how long the clients of each service have lacked its local pod. */
  readonly #gapsMs = new Map<ServiceName, number>();
  readonly #derivedNames = new Map<ServiceName, string>();
  /** The slices that Kubernetes has yet to write, by name. */
  readonly #backlog = new Map<unknown, Json>();
  readonly #control = this.cluster.control.bind(this.cluster);
  #hasChanges = false;
  #tokens = BURST;

  constructor(dataPlane?: SimulatedPlane) {
    super(dataPlane);
    this.cluster.control = () => {
      this.#hasChanges = true;
    };
  }

  get longestGapMs(): number {
    return Math.max(...this.#gapsMs.values());
  }

  /** Exports services with one local pod each. */
  addServices(namespace: string, count: number): readonly ServiceName[] {
    this.cluster.api.put("namespaces", { metadata: { name: namespace } });
    return Array.from({ length: count }, (_, at) => {
      const service = parseServiceName(`${namespace}/${namespace}-${at}`);
      this.#gapsMs.set(service, 0);
      this.cluster.serve(service, false);
      this.cluster.setPods(service, [makeEndpoint(`10.1.1.${this.#gapsMs.size}`, { node: "node-0" })]);
      return service;
    });
  }

  override async begin(): Promise<void> {
    this.#control();
    await super.begin();
    for (const service of this.#gapsMs.keys())
      this.#derivedNames.set(service, text(fields(this.cluster.derivedOf(service)?.metadata).name));
    this.cluster.api.fault = ({ verb }) =>
      ["get", "list", "watch"].includes(verb) ? undefined : this.clock.sleep(WRITE_MS).then(() => undefined);
  }

  preferLocalPods(services: readonly ServiceName[]): void {
    for (const service of services) this.cluster.setRules(service, DEFAULT_RULES);
  }

  countSelectors(services: readonly ServiceName[]): number {
    return services.filter((each) => fields(this.cluster.derivedOf(each)?.spec).selector).length;
  }

  countHandedOver(services: readonly ServiceName[]): number {
    const labels = services.map((each) => labelsOf(this.cluster.derivedOf(each))[OWN_ENDPOINTS_LABEL]);
    return labels.filter((label) => label === "kubernetes").length;
  }

  async run(seconds: number): Promise<void> {
    for (let ms = 0; ms < seconds * SECOND_MS; ms += TICK_MS) {
      await this.clock.advance(TICK_MS);
      this.#runController();
      for (const [service, gapMs] of this.#gapsMs)
        if (this.#lacksPod(service)) this.#gapsMs.set(service, gapMs + TICK_MS);
    }
  }

  #lacksPod(service: ServiceName): boolean {
    const name = this.#derivedNames.get(service)!;
    if (this.cluster.linkerd !== undefined) return this.reachedByLinkerd(name).length === 0;
    if (this.dataPlane === "cilium") return this.cluster.missingInCilium(service).length > 0;
    return this.cluster.reachedAt(name, HTTP.name).length === 0;
  }

  #runController(): void {
    const { api } = this.cluster;
    if (this.#hasChanges) {
      const put = api.put.bind(api);
      api.put = (_resource, slice) => {
        this.#backlog.set(fields(slice.metadata).name, slice);
        return slice;
      };
      this.#control();
      api.put = put;
      this.#hasChanges = false;
    }
    this.#tokens = Math.min(BURST, this.#tokens + (WRITES_PER_SECOND * TICK_MS) / SECOND_MS);
    for (const [name, slice] of this.#backlog) {
      if (this.#tokens < 1 || this.isControllerStalled) return;
      this.#tokens -= 1;
      this.#backlog.delete(name);
      api.put(SLICES, slice);
    }
  }
}

test("beside Linkerd, a policy for 100 services leaves no client without its local pod for a second", async (t) => {
  await using scene = new ManyServices();
  const services = scene.addServices("shop", 100);
  await scene.begin();
  scene.preferLocalPods(services);
  await scene.run(55);
  t.diagnostic(`longest gap: ${scene.longestGapMs} ms`);
  assert.ok(scene.longestGapMs < SECOND_MS, `a gap of ${scene.longestGapMs} ms`);
  assert.equal(scene.countHandedOver(services), 100);
});

test("beside Linkerd, selectors do not pile up while the controller manager stalls", async () => {
  await using scene = new ManyServices();
  const services = scene.addServices("shop", 60);
  await scene.begin();
  scene.isControllerStalled = true;
  scene.preferLocalPods(services);
  await scene.run(40);
  scene.isControllerStalled = false;
  await scene.run(30);
  assert.ok(scene.longestGapMs < SECOND_MS, `a gap of ${scene.longestGapMs} ms`);
  assert.equal(scene.countHandedOver(services), 60);
});

test("on Cilium, two Services a second get their selectors, and the others say why they have none", async () => {
  await using scene = new ManyServices("cilium");
  const services = scene.addServices("shop", 10);
  await scene.begin();
  scene.preferLocalPods(services);
  await scene.run(1.9);
  assert.equal(scene.countSelectors(services), 4);
  const reasons = services.flatMap(
    (each) => annotationsOf(scene.cluster.derivedOf(each))[NO_SELECTOR_ANNOTATION] ?? [],
  );
  assert.equal(reasons.filter((reason) => /waits for its turn/.test(text(reason))).length, 6);
  await scene.run(8);
  assert.equal(scene.countHandedOver(services), 10);
});

test("on Cilium, no node lacks the local pod when a Service loses its selector, whenever its batches end", async () => {
  await using scene = new ManyServices("cilium");
  const [service] = scene.addServices("shop", 1) as [ServiceName];
  await scene.begin();
  const { clock, cluster } = scene;
  const closed = new AbortController();
  using _ = { [Symbol.dispose]: () => closed.abort() };
  const nodes: CiliumBackends[] = [];
  for (let ms = 0; ms < CILIUM_BATCH_MS; ms += WRITE_MS / 2) {
    nodes.push(new CiliumBackends(cluster.api, clock, CILIUM_BATCH_MS, closed.signal));
    await clock.advance(WRITE_MS / 2);
  }
  scene.preferLocalPods([service]);
  await scene.run(5);
  const derived = cluster.derivedOf(service);
  assert.equal(labelsOf(derived)["endpointslice.kubernetes.io/skip-mirror"], "true");

  // A webhook delays the removal of the selector, so that the slices are written long before it.
  cluster.api.fault = ({ resource }) =>
    clock.sleep(resource === "services" ? SECOND_MS : WRITE_MS).then(() => undefined);
  cluster.setRules(service, undefined);
  const name = text(fields(derived?.metadata).name);
  for (let ms = 0; ms < 5 * SECOND_MS; ms += TICK_MS) {
    await clock.advance(TICK_MS);
    assert.equal(nodes.filter((node) => node.backendsOf(name).size === 0).length, 0, `after ${ms} ms`);
  }
  assert.equal(cluster.api.get(SLICES, `shop/${name}-ipv4`), undefined);
});

test("with kube-proxy alone, all Services get their selectors at once", async () => {
  await using scene = new ManyServices("kube-proxy");
  const services = scene.addServices("shop", 10);
  await scene.begin();
  scene.preferLocalPods(services);
  await scene.run(1);
  assert.deepEqual([scene.countSelectors(services), scene.longestGapMs], [10, 0]);
});

test("a namespace with many waiting services does not delay the selector of another", async () => {
  await using scene = new ManyServices("cilium");
  const [many, other] = [scene.addServices("shop", 12), scene.addServices("blog", 1)];
  await scene.begin();
  scene.preferLocalPods(many);
  await scene.run(0.5);
  scene.preferLocalPods(other);
  await scene.run(1.5);
  assert.equal(scene.countSelectors(other), 1);
});

test("services whose policy was deleted do not delay the next selector", async () => {
  await using scene = new ManyServices();
  const [last, ...others] = scene.addServices("shop", 12);
  await scene.begin();
  scene.preferLocalPods(others);
  await scene.run(0.5);
  for (const service of others) scene.cluster.setRules(service, undefined);
  await scene.run(0.5);
  scene.preferLocalPods([last!]);
  await scene.run(1);
  assert.equal(scene.countSelectors([last!]), 1);
});

test("Services whose selectors are refused do not keep the others from getting theirs", async () => {
  await using scene = new ManyServices("cilium");
  const [refused, others] = [scene.addServices("blog", 5), scene.addServices("shop", 5)];
  await scene.begin();
  const names = refused.map((each) => fields(scene.cluster.derivedOf(each)?.metadata).name);
  scene.cluster.api.fault = ({ name }) =>
    names.includes(name) ? status(403, "Forbidden", "denied by policy") : undefined;
  scene.preferLocalPods(refused);
  await scene.run(5);
  scene.preferLocalPods(others);
  await scene.run(30);
  assert.deepEqual([scene.countSelectors(refused), scene.countSelectors(others)], [0, 5]);
});
