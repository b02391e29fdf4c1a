import assert from "node:assert/strict";
import { test } from "node:test";
import { answersOf } from "../../src/dns/table/answers.ts";
import type { Endpoint, ServiceType } from "../../src/model/record.ts";
import { attachImport } from "../../src/resolve/attach/attach-import.ts";
import { compare } from "../../src/resolve/forecast/consequence.ts";
import { planSlices } from "../../src/resolve/outputs/plan-slices.ts";
import { trafficOf } from "../../src/resolve/report/traffic.ts";
import { withReachableEndpoints } from "../../src/resolve/selection/cross-network.ts";
import { Packer } from "../../src/resolve/table/compact-endpoints.ts";
import { isSameService } from "../../src/resolve/table/compare-services.ts";
import { splitText } from "../../src/resolve/traffic/shares.ts";
import { CART, EAST, HTTP, makeContext, makeEndpoint, makeState, resolve, WEST, wishes } from "./builders.ts";

const NAMED = makeEndpoint("10.1.0.1", { hostname: "cart-0" });
const UNNAMED = makeEndpoint("10.1.0.1");
const TWICE = [UNNAMED, NAMED];
const METRICS = { name: "metrics", protocol: "TCP", port: 9090 } as const;

function resolveWith(east: readonly Endpoint[], type: ServiceType = "ClusterSetIP", failover = wishes()) {
  const states = [makeState(EAST, { type }, east), makeState(WEST, { type }, [makeEndpoint("10.2.0.1")])];
  return resolve(states, { failover });
}

function sharesWith(...input: Parameters<typeof resolveWith>): string {
  return splitText(trafficOf(resolveWith(...input)));
}

test("a pod that is listed with and without its host name counts once in shares, minReady and forecasts", () => {
  for (const type of ["ClusterSetIP", "Headless"] as const) {
    assert.equal(sharesWith(TWICE, type), "east 50 %, west 50 %");
    for (const mode of ["spill", "activePassive"] as const) {
      const failover = wishes({ rules: { mode, minReady: 2 } });
      assert.equal(sharesWith(TWICE, type, failover), sharesWith([NAMED], type, failover));
    }
    const withoutWest = (east: readonly Endpoint[]) =>
      compare(resolveWith(east, type), resolve([makeState(EAST, { type }, east)]));
    assert.deepEqual(withoutWest(TWICE), withoutWest([NAMED]));
  }
});

test("a duplicate counts once if it has another host name, fewer ports or worse conditions", () => {
  for (const east of [
    [NAMED, { ...NAMED, hostname: "primary" }],
    [{ ...NAMED, ports: [...NAMED.ports, METRICS] }, UNNAMED],
    [{ ...NAMED, ready: false, serving: false }, UNNAMED],
  ]) {
    const { endpoints } = resolveWith(east).clusters[0]!;
    assert.deepEqual(
      endpoints.map(({ endpoint }) => endpoint.ready),
      [true],
    );
  }
});

test("pods on the host network that share an address but not their ports count separately", () => {
  const other = { ...UNNAMED, ports: [{ ...UNNAMED.ports[0]!, port: 8081 }] };
  assert.equal(sharesWith([NAMED, other]), "east 67 %, west 33 %");
});

test("a duplicate keeps its DNS name and its entry in a headless slice, but gets no second SRV record", () => {
  const imported = new Packer().pack(resolveWith(TWICE, "Headless"));
  const { names, hosts } = answersOf(imported, { maxAddresses: 1_000 });
  const [named, unnamed, inWest] = ["cart-0.east", "10-1-0-1.east", "10-2-0-1.west"].map(
    (host) => `${host}.cart.shop.svc`,
  );
  assert.deepEqual(new Set(hosts?.keys()), new Set([named, unnamed, inWest]));
  const [srv] = names.find(({ name }) => name === "_http._tcp.cart.shop.svc")!.sets;
  assert.deepEqual(srv?.kind === "srv" && srv.tiers.flat().map(({ name }) => name), [named, inWest]);
  const [slice] = planSlices(imported, makeContext());
  assert.deepEqual(new Set(slice!.endpoints.map(({ hostname }) => hostname)), new Set(["cart-0", undefined]));
  assert.ok(!isSameService(imported, resolveWith([NAMED], "Headless")));
});

test("a duplicate counts once behind a load balancer, and among the own pods of an attached Service", () => {
  const addresses = [{ address: "192.0.2.1", family: "IPv4" }] as const;
  const state = makeState(
    EAST,
    { externalAddresses: { kind: "LoadBalancer", addresses, ports: [HTTP] } },
    TWICE,
  );
  assert.deepEqual(withReachableEndpoints(state, { network: "a" }, { network: "b" }).backingPods, {
    ready: 1,
    total: 1,
  });
  const request = { kind: "valid", import: CART } as const;
  const attached = {
    service: CART,
    request,
    ports: [HTTP],
    ipFamilies: ["IPv4"],
    trafficDistribution: undefined,
  } as const;
  const { view } = attachImport({ ...attached, ownEndpoints: TWICE }, resolveWith(TWICE), EAST);
  assert.equal(view?.clusters[0]?.endpoints.length, 1);
});
