import assert from "node:assert/strict";
import { test } from "node:test";
import { answersOf } from "../../src/dns/table/answers.ts";
import { portsIn } from "../../src/dns/table/name-answers.ts";
import type { ProbeRules } from "../../src/model/failover.ts";
import type { Endpoint } from "../../src/model/record.ts";
import { planSlices } from "../../src/resolve/outputs/plan-slices.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { Packer } from "../../src/resolve/table/compact-endpoints.ts";
import { hasLosses } from "../../src/resolve/table/lost-endpoints.ts";
import { makeContext, makeEndpoint, makeState, resolve, WEST, wishes } from "./builders.ts";

/** Creates the endpoints of two pods that use the network of their node, and so share its address. */
function agents(isFirstReady = true, isSecondReady = true): readonly Endpoint[] {
  return [
    { port: 8080, ready: isFirstReady },
    { port: 9090, ready: isSecondReady },
  ].map(({ port, ready }) =>
    makeEndpoint("172.18.1.9", { ready, serving: ready, ports: [{ name: "http", protocol: "TCP", port }] }),
  );
}

function plansOf(endpoints: readonly Endpoint[]) {
  const plans = planSlices(resolve([makeState(WEST, {}, endpoints)]), makeContext());
  return new Map(
    plans.map(({ ports, endpoints: planned }) => [ports[0]?.port, planned.map(({ ready }) => ready)]),
  );
}

test("planSlices separates endpoints that share an address by their ports", () => {
  assert.deepEqual(
    plansOf(agents()),
    new Map([
      [8080, [true]],
      [9090, [true]],
    ]),
  );
  assert.deepEqual(
    plansOf(agents(false)),
    new Map([
      [8080, [false]],
      [9090, [true]],
    ]),
  );
});

test("hasLosses detects the loss of one of two endpoints that share an address", () => {
  const packer = new Packer();
  const other = makeEndpoint("10.2.0.1");
  const cart = (...endpoints: readonly Endpoint[]) => packer.pack(resolve([makeState(WEST, {}, endpoints)]));
  const both = cart(...agents());
  assert.ok(hasLosses(both, cart(agents()[1]!)));
  assert.ok(hasLosses(both, cart(...agents(false))));
  assert.ok(hasLosses(both, cart(...agents(false), other)));
  assert.ok(!hasLosses(cart(agents()[1]!), cart(...agents(), other)));
  const [web0, web1] = ["web-0", "web-1"].map((hostname) => makeEndpoint("172.18.1.9", { hostname }));
  assert.ok(hasLosses(cart(web0!, web1!), cart(web0!)));
});

test("resolveService distinguishes unresponsive endpoints that share an address", () => {
  const probe = { kind: "TCP", maxLeftOutRatio: 0.5 } as ProbeRules;
  const unresponsiveEndpoints = () => new Set(["172.18.1.9:9090"]);
  const { clusters } = resolve([makeState(WEST, {}, agents())], {
    failover: wishes({ rules: { probe }, unresponsiveEndpoints }),
  });
  assert.deepEqual(
    clusters[0]?.endpoints.map(({ failure }) => (failure === "probeFailed" ? true : undefined)),
    [undefined, true],
  );
});

test("explain has the ports of endpoints that share an address", () => {
  const imported = resolve([makeState(WEST, {}, [...agents(false), makeEndpoint("10.2.0.1")])]);
  assert.deepEqual(
    explain(imported).clusters[0]?.endpoints.map(({ address, ports }) => [address, ports]),
    [
      ["10.2.0.1", undefined],
      ["172.18.1.9", [8080]],
      ["172.18.1.9", [9090]],
    ],
  );
});

test("answersOf has a shared address once, and each port in SRV records", () => {
  const headless = resolve([makeState(WEST, { type: "Headless" }, agents())]);
  const { names } = answersOf(headless, { maxAddresses: 10 });
  const setsOf = (name: string) => names.find((each) => each.name === name)?.sets ?? [];
  for (const name of ["cart.shop.svc", "172-18-1-9.west.cart.shop.svc"]) {
    const addresses = setsOf(name).flatMap((set) => (set.kind === "address" ? set.tiers.flat() : []));
    assert.deepEqual(addresses, ["172.18.1.9"], name);
  }
  const ports = setsOf("_http._tcp.cart.shop.svc").flatMap((set) =>
    set.kind === "srv" ? set.tiers.flat().flatMap((target) => portsIn(set, target)) : [],
  );
  assert.deepEqual(ports, [8080, 9090]);
});
