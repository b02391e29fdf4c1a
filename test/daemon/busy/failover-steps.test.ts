import assert from "node:assert/strict";
import { test } from "node:test";
import { sourceOf } from "../../../src/kubernetes/endpoint-slice/write-slices.ts";
import { reachedIn } from "../../../src/kubernetes/objects/reached-endpoints.ts";
import { hasSelector } from "../../../src/kubernetes/service-import/derived-object.ts";
import { derivedKey } from "../../../src/kubernetes/service-import/derived-service.ts";
import { nameOf, parseServiceName, type ServiceName } from "../../../src/model/names.ts";
import { TERM_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { EXPORTS, MEMBERS, SLICES, selectedPods } from "../../kubernetes/world.ts";
import { EAST, NORTH } from "../../resolve/builders.ts";
import { BusyCluster, servicesNamed } from "./busy-cluster.ts";

const CHURNING = servicesNamed("churning-", 100);

/** Exports services from north and east, and prefers east, so that Kubernetes lists its pods for the derived Services. */
async function startWithSelectors(cluster: BusyCluster, services: readonly ServiceName[]): Promise<void> {
  const { api } = cluster;
  const podOf = (at: number) => [`10.1.0.${at + 1}`];
  for (const [at, name] of services.map(nameOf).entries()) {
    const metadata = { namespace: "shop", name };
    const ports = [{ name: "http", protocol: "TCP", port: 80, targetPort: 8080 }];
    api.put("services", { metadata, spec: { selector: { app: name }, ports } });
    api.put(SLICES, selectedPods(name, podOf(at)));
    api.put(EXPORTS, { metadata: { ...metadata, annotations: { [TERM_ANNOTATION]: "0" } } });
    cluster.setPolicy(name, { targetRef: { name }, tiers: [{ type: "OwnCluster" }] });
  }
  cluster.setPods(NORTH, services, 1, { claim: { term: 0 } });
  const { kubernetes } = await cluster.start();
  await cluster.pass(3_000, 500);
  for (const [at, key] of services.map(derivedKey).entries()) {
    assert.ok(hasSelector(kubernetes.informers.services.get(key)!), "the derived Service has a selector");
    api.put(SLICES, selectedPods(nameOf(parseServiceName(key)), podOf(at)));
  }
  await cluster.settle();
}

/** Whether the slices of the selector are gone, and only the pod of north is ready. */
function hasMoved({ daemons: [daemon] }: BusyCluster, service: ServiceName): boolean {
  const { sliceIndex } = daemon!.kubernetes.informers;
  const slices = [...sliceIndex.ofService(derivedKey(service)), ...sliceIndex.ofImport(service)];
  const ready = slices.filter((slice) => [...reachedIn(slice).values()].includes(true));
  return ready.length === 1 && sourceOf(ready[0]!) === NORTH;
}

function promoteNorth(cluster: BusyCluster, services: readonly ServiceName[]): void {
  cluster.change(NORTH, services, (state) => ({
    ...state,
    record: { ...state.record, claim: { term: 1 }, followed: { term: 1, cluster: NORTH } },
  }));
}

const FAILOVERS: Readonly<Record<string, typeof promoteNorth>> = {
  "a drain": ({ api }) => api.put(MEMBERS, { metadata: { name: EAST }, spec: { drain: {} } }),
  "a first promotion": promoteNorth,
};

for (const [cause, fail] of Object.entries(FAILOVERS))
  test(`no step of removing a selector after ${cause} waits for the pods that are being replaced`, async () => {
    await using cluster = new BusyCluster();
    const moving = servicesNamed("moving-", 10);
    cluster.setPods(NORTH, CHURNING);
    for (const service of CHURNING) cluster.queried.add(service);
    await startWithSelectors(cluster, moving);
    await cluster.churn(CHURNING, 400);
    fail(cluster, moving);
    await cluster.churn(CHURNING, 600);
    assert.deepEqual(
      moving.filter((service) => !hasMoved(cluster, service)),
      [],
    );
  });

test("the last step of a first promotion does not put a service in use behind the others", async () => {
  await using cluster = new BusyCluster();
  const services = servicesNamed("moving-", 40);
  const used = services.at(-1)!;
  cluster.queried.add(used);
  await startWithSelectors(cluster, services);
  promoteNorth(cluster, services);
  const endMs = cluster.clock.now() + 2_000;
  while (!hasMoved(cluster, used) && cluster.clock.now() < endMs) await cluster.pass(20);
  console.log(
    2_000 - endMs + cluster.clock.now(),
    cluster.writes.length,
    services.filter((service) => hasMoved(cluster, service)).length,
  );
  assert.deepEqual(
    services.filter((service) => hasMoved(cluster, service)),
    [used],
  );
});
