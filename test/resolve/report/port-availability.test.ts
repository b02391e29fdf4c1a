import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Endpoint, Port, ServiceRecord } from "../../../src/model/record.ts";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { findPortProblems } from "../../../src/resolve/report/port-availability.ts";
import { withReachableEndpoints } from "../../../src/resolve/selection/cross-network.ts";
import { CART, EAST, makeEndpoint, makeState, resolve, WEST, wishes } from "../builders.ts";

const FRONT: Port = { name: "front", protocol: "TCP", port: 9_092 };
const BACK: Port = { name: "back", protocol: "TCP", port: 9_093 };
const PORTS = [FRONT, BACK];
const UNREADY = { ready: false, serving: false };

function pod(address: string, port: Port, fields: Partial<Endpoint> = {}): Endpoint {
  return makeEndpoint(address, { ports: [port], ...fields });
}

function exported(cluster: ClusterId, pods: readonly Endpoint[], record: Partial<ServiceRecord> = {}) {
  return makeState(cluster, { ports: PORTS, ...record }, pods);
}

function problemsOf(imported: ImportedService): string {
  return findPortProblems(imported)
    .map(({ reason, message }) => `${reason}: ${message}`)
    .join("\n");
}

test("findPortProblems judges a port in each IP family of a ClusterSet IP, and in both together for an SRV name", () => {
  const pods = [pod("10.1.0.1", FRONT), pod("fd00::1", FRONT), pod("10.1.0.2", BACK)];
  const ipFamilies = ["IPv4", "IPv6"] as const;
  assert.equal(
    problemsOf(resolve([exported(EAST, pods, { ipFamilies })], { clusterIps: ["10.96.0.7", "fd96::7"] })),
    "PortUnavailable: No endpoint can be used for port back over IPv6: east has no ready endpoint with IPv6",
  );
  assert.equal(problemsOf(resolve([exported(EAST, pods, { ipFamilies })])), "");
  assert.equal(problemsOf(resolve([exported(EAST, pods, { ipFamilies, type: "Headless" })])), "");
});

test("findPortProblems does not warn of the terminating pods of a scale to zero", () => {
  const pods = [pod("10.1.0.1", FRONT), pod("10.1.0.2", BACK, { ...UNREADY, terminating: true })];
  assert.equal(problemsOf(resolve([exported(EAST, pods)])), "PortWithoutPods: No pod has port back");
});

test("findPortProblems warns of a port whose pods the policy excludes", () => {
  const states = [exported(EAST, [pod("10.1.0.1", FRONT)]), exported(WEST, [pod("10.2.0.1", BACK)])];
  const failover = wishes({ rules: { tiers: [{ kind: "ownCluster" }], after: "nothing" } });
  assert.match(
    problemsOf(resolve(states, { failover })),
    /^PortUnavailable: .* back: .*has no tier for west$/,
  );
});

test("findPortProblems judges the pods behind a load balancer", () => {
  const addresses = [{ family: "IPv4", address: "192.0.2.1" }] as const;
  const externalAddresses = { kind: "LoadBalancer", addresses, ports: PORTS } as const;
  const behind = (...pods: readonly Endpoint[]) => {
    const state = exported(WEST, [pod("10.2.0.1", FRONT), ...pods], { externalAddresses });
    return problemsOf(resolve([withReachableEndpoints(state, { network: "a" }, { network: "b" })]));
  };
  assert.equal(behind(pod("10.2.0.2", BACK)), "");
  assert.match(behind(pod("10.2.0.2", BACK, UNREADY)), /^PortUnavailable: .* back: west has 0 of 1/);
  assert.equal(behind(), "PortWithoutPods: No pod has port back");
});

test("findPortProblems warns if an attached headless Service does not list the standby that has a port", () => {
  const own = [pod("10.1.0.1", FRONT)];
  const record = { type: "Headless" } as const;
  const imported = resolve([exported(EAST, own, record), exported(WEST, [pod("10.2.0.1", BACK)], record)]);
  const attachedIn = (mode: "local-first" | "all-pods") => {
    const request = { kind: "valid", import: CART, mode } as const;
    const service = { service: CART, request, ports: PORTS, ipFamilies: ["IPv4"], isHeadless: true } as const;
    return attachImport({ ...service, trafficDistribution: undefined, ownEndpoints: own }, imported, EAST)
      .view!;
  };
  assert.equal(problemsOf(imported), "");
  assert.equal(problemsOf(attachedIn("all-pods")), "");
  assert.match(problemsOf(attachedIn("local-first")), /^PortUnavailable: .* back: .*west is only a standby/);
});
