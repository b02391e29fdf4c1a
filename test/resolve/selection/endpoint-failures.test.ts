import assert from "node:assert/strict";
import { test } from "node:test";
import type { Finding } from "../../../src/model/health.ts";
import { failureAt, failuresOf } from "../../../src/resolve/selection/endpoint-failures.ts";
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

function markPod(findings: readonly Finding[], ports = PORTS, isUnreachable = false) {
  const pod = { endpoint: makeEndpoint("10.2.0.1"), ports, listed: true };
  return { ...pod, ...failuresOf(pod, findings, isUnreachable) };
}

test("failuresOf names the surest failure, also for a pod without ports", () => {
  const recovering = { cause: "noRoute", isRecovering: true } as const;
  const causes = ["noRoute", "refuses", "silent", "probeFailed"] as const;
  for (const ports of [PORTS.slice(0, 1), []]) {
    for (const [at, cause] of causes.entries()) {
      const findings = [recovering, ...causes.slice(at).map((each) => ({ cause: each }))];
      assert.equal(markPod(findings, ports).failure, cause);
    }
    assert.equal(markPod([recovering], ports).failure, "recovering");
    assert.equal(markPod([recovering], ports, true).failure, "stale");
  }
});

test("failureAt gives each port its own failure, and the whole pod one only if all ports have failed", () => {
  const failures = (...findings: readonly Finding[]) =>
    ["http", "admin", "dns", "unknown", undefined]
      .map((name) => failureAt(markPod(findings), name) ?? "-")
      .join(" ");
  const refuses = { cause: "refuses", port: "http" } as const;
  assert.equal(failures(refuses), "refuses - - - -");
  assert.equal(failures(refuses, { cause: "silent" }), "refuses silent silent - refuses");
  assert.equal(
    failures(refuses, { cause: "silent", isRecovering: true }),
    "refuses recovering recovering - recovering",
  );
  assert.equal(failures({ cause: "silent" }), "silent silent silent silent silent");
  assert.deepEqual(markPod([refuses]).failedPorts, [{ port: 80, protocol: "TCP", failure: "refuses" }]);
});

test("failureAt tells TCP from UDP at the same port number", () => {
  const ports = [HTTP, { name: "quic", port: 80, protocol: "UDP" } as const];
  const pod = markPod([{ cause: "refuses", port: "http" }], ports);
  assert.deepEqual([failureAt(pod, "http"), failureAt(pod, "quic")], ["refuses", undefined]);
});
