import assert from "node:assert/strict";
import { test } from "node:test";
import { facts, imported } from "../../http/facts.ts";
import { expectCommand } from "../common/expect-command.ts";
import { FORBIDDEN, NOT_FOUND } from "../common/fake-api.ts";
import { type FakeCluster, fakeCluster } from "../common/fake-cluster.ts";

const CART = { group: "multicluster.x-k8s.io", kind: "ServiceImport", name: "cart", port: 80 };
const DB = { ...CART, name: "db" };
const RECIPE = /annotation causeway\.dev\/attach: (cart|db)\. For the recipe, run: causeway docs gateways/;

function noEndpoints(backend: string): object {
  const message = `Failed to find endpoints: no ready endpoints for the related ${backend}.`;
  return { type: "BackendsAvailable", reason: "EndpointsNotFound", message };
}

function unresolved(reason: string, message: string): object {
  return { type: "ResolvedRefs", reason, message };
}

function routes(
  backendRefs: readonly object[],
  failure?: object,
  namespace = "shop",
  filters: readonly object[] = [],
): object {
  const conditions = failure ? [{ status: "False", observedGeneration: 2, ...failure }] : [];
  const metadata = { name: "web", namespace, generation: 2 };
  return {
    items: [{ metadata, spec: { rules: [{ backendRefs, filters }] }, status: { parents: [{ conditions }] } }],
  };
}

function slices(ready: boolean): object {
  return { items: [{ endpoints: [{ conditions: { ready } }] }] };
}

/** Returns a cluster with two imports: cart, which has a derived Service and a ready endpoint, and db, which is headless. */
async function clusterWithGatewayApi(): Promise<FakeCluster> {
  const status = () =>
    facts({
      imports: [imported("shop/cart"), imported("shop/db", { type: "Headless", ips: [] })].map((each) => ({
        imported: each,
      })),
      objectsOf: (service) => ({
        slices: [],
        conditions: [],
        ...(service === "shop/cart" && { derivedService: "derived-1" }),
      }),
    });
  const cluster = await fakeCluster({ leader: { status } });
  cluster.answer("gateway.networking.k8s.io/v1 ", { resources: [{ name: "httproutes" }] });
  cluster.answer(/shop\/endpointslices .*=kubernetes.io\/service-name=derived-1/, slices(true));
  return cluster;
}

function check(code: number, ...patterns: readonly RegExp[]): Promise<string> {
  return expectCommand("check --only services", code, ...patterns);
}

test("check informs of routes to a derived Service or a headless import, in every kind of route", async () => {
  await using cluster = await clusterWithGatewayApi();
  cluster.answer("/httproutes", routes([{ name: "derived-1", namespace: "shop" }], undefined, "edge"));
  cluster.answer("/grpcroutes", routes([CART, { name: "cart-all" }, { name: "derived-2" }]));
  cluster.answer("/v1/tcproutes", NOT_FOUND);
  cluster.answer("/v1alpha2/tcproutes", routes([DB, DB]));
  const output = await check(
    0,
    /- GatewayRoute: HTTPRoute edge\/web: its backend derived-1 is the derived Service of shop\/cart/,
    /- GatewayRoute: TCPRoute shop\/web: its backend shop\/db is a headless import/,
    RECIPE,
  );
  assert.equal(output.match(/GatewayRoute/g)?.length, 2);
});

test("check warns if a route reports an import as unusable, but only while it has ready endpoints", async () => {
  await using cluster = await clusterWithGatewayApi();
  for (const failure of [
    noEndpoints("ServiceImport shop/cart"),
    unresolved("InvalidKind", "The group must be empty \u001b[2J"),
    unresolved("BackendNotFound", "backend(cart.shop.svc.clusterset.local) not found"),
  ]) {
    cluster.answer("/httproutes", routes([CART, { name: "cart" }], failure));
    const output = await check(
      1,
      /! GatewayRoute: HTTPRoute shop\/web: its controller cannot use ServiceImport shop\/cart/,
      RECIPE,
      /next: +kubectl .*-n shop describe httproutes.gateway.networking.k8s.io web/,
    );
    assert.ok(!output.includes("\u001b"));
  }
  cluster.answer("/endpointslices", slices(false));
  assert.doesNotMatch(await check(0), /GatewayRoute/);
});

test("check finds the routes that Traefik and Cilium cannot serve", async () => {
  await using cluster = await clusterWithGatewayApi();
  const middleware = { extensionRef: { group: "traefik.io", kind: "Middleware", name: "auth" } };
  const ofTraefik = unresolved(
    "InvalidKind",
    "Cannot load HTTPBackendRef multicluster.x-k8s.io/ServiceImport/shop/cart: unsupported",
  );
  const ofCilium = unresolved(
    "BackendNotFound",
    "Attempt to reference a ServiceImport backend while the CRD is missing",
  );
  for (const route of [
    routes([CART], ofTraefik, "shop", [middleware]),
    routes([CART, { name: "orders" }], ofCilium),
    routes([CART], unresolved("BackendNotFound", "A sentence that names nothing")),
  ]) {
    cluster.answer("/httproutes", route);
    await check(1, /! GatewayRoute: HTTPRoute shop\/web: its controller cannot use ServiceImport shop\/cart/);
  }
  cluster.answer("/httproutes", routes([{ group: "core", kind: "Service", name: "derived-1" }]));
  await check(0, /- GatewayRoute: .* derived-1 is the derived Service of shop\/cart/);
});

test("check does not blame the only backend for a wrong port, a filter or a mirror", async () => {
  await using cluster = await clusterWithGatewayApi();
  const filter = { extensionRef: { group: "example.com", kind: "Filter", name: "auth" } };
  const mirror = { requestMirror: { backendRef: { name: "shadow", port: 80 } } };
  const notFound = unresolved("BackendNotFound", "Not found");
  for (const route of [
    routes([{ ...CART, port: 81 }], notFound),
    routes([{ ...CART, port: undefined }], unresolved("InvalidKind", "Must have port")),
    routes(
      [{ ...CART, filters: [filter] }],
      unresolved("InvalidKind", "Unsupported ExtensionRef kind Filter"),
    ),
    routes([CART], notFound, "shop", [mirror]),
  ]) {
    cluster.answer("/httproutes", route);
    assert.doesNotMatch(await check(0), /GatewayRoute/, JSON.stringify(route));
  }
});

test("check does not blame an import for another backend, a mistake in the route, or an outdated status", async () => {
  await using cluster = await clusterWithGatewayApi();
  for (const [other, failure] of [
    [{ name: "cart" }, noEndpoints("Service shop/cart")],
    [{ ...CART, name: "cart-2" }, noEndpoints("ServiceImport shop/cart-2")],
    [{ ...CART, name: "cart-2" }, unresolved("BackendNotFound", 'ServiceImport "cart-2" not found')],
    [{ group: "example.com", kind: "Bucket", name: "cart" }, unresolved("InvalidKind", "Unknown kind")],
    [CART, unresolved("RefNotPermitted", "Backend ref to ServiceImport shop/cart not permitted")],
    [CART, { ...noEndpoints("ServiceImport shop/cart"), observedGeneration: 1 }],
  ] as const) {
    cluster.answer("/httproutes", routes([CART, other], failure));
    assert.doesNotMatch(await check(0), /GatewayRoute/, JSON.stringify(failure));
  }
});

test("check keeps its result without the CRDs of Gateway API, or without the right to list routes", async () => {
  await using cluster = await clusterWithGatewayApi();
  const before = await check(0);
  cluster.answer(/\/\w+routes /, FORBIDDEN);
  const notice = /^- east: you may not list httproutes, so the routes of gateways are not checked\n/m;
  assert.equal((await check(0, notice)).replace(notice, ""), before);
  cluster.answer("gateway.networking.k8s.io/v1 ", NOT_FOUND);
  assert.equal(await check(0), before);
});
