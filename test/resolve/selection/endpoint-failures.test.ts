import assert from "node:assert/strict";
import { test } from "node:test";
import type { Finding } from "../../../src/model/health.ts";
import { partsOf, routesOf } from "../../../src/resolve/traffic/routes.ts";
import { HTTP, makeEndpoint, makeState, resolve, WEST, wishes } from "../builders.ts";

const PORTS = [
  HTTP,
  { ...HTTP, name: "admin", port: 81 },
  { name: "dns", port: 53, protocol: "UDP" } as const,
];

/** Four pods, of which the first ones have findings. @returns how many get the traffic of a port */
function countUsed(port: string, ...findings: readonly (readonly Finding[])[]): number {
  const pods = [0, 1, 2, 3].map((at) => makeEndpoint(`10.2.0.${at}`, { ports: PORTS }));
  const findingsOf = ({ address }: { readonly address: string }) => findings[Number(address.at(-1))] ?? [];
  const failover = wishes({ healthIn: () => ({ findingsOf }) });
  const routes = routesOf(resolve([makeState(WEST, { ports: PORTS }, pods)], { failover }));
  return partsOf(routes.find(({ ports }) => ports.includes(port))!)[0]!.chosen;
}

test("a pod leaves its UDP port if it is silent at all TCP ports, and not if one responds or refuses", () => {
  const silent = { cause: "silent", port: "http" } as const;
  assert.equal(countUsed("dns", [silent, { ...silent, port: "admin" }]), 3);
  assert.equal(countUsed("dns", [silent]), 4);
  assert.equal(countUsed("dns", [silent, { cause: "refuses", port: "admin" }]), 4);
});

test("the limit on silent pods covers silent nodes and pods in their hold, and not unreachable nodes", () => {
  const onThree = (finding: Finding) => countUsed("http", [finding], [finding], [finding]);
  assert.equal(onThree({ cause: "silent", node: "node" }), 2);
  assert.equal(onThree({ cause: "noRoute", node: "node", isRecovering: true }), 2);
  assert.equal(onThree({ cause: "noRoute", node: "node" }), 1);
});
