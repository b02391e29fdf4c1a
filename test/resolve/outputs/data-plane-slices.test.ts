import assert from "node:assert/strict";
import { test } from "node:test";
import { traitsOf } from "../../../src/model/data-plane.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import { HTTP, makeContext, makeEndpoint, makeState, NORTH, resolve, WEST } from "../builders.ts";

const ADMIN = { ...HTTP, name: "admin", port: 81 };
const TERMINATING = makeEndpoint("10.2.0.1", { ports: [ADMIN, HTTP], ready: false, terminating: true });
const IN_NORTH = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);

for (const dataPlane of ["ovn-kubernetes", "kube-router"] as const)
  for (const [outcome, others, expected] of [
    ["serves only the port that has no ready pod", [], ["admin"]],
    [
      "takes no traffic from another cluster, although its own serves a second port",
      [makeEndpoint("10.2.0.2", { ports: [ADMIN] })],
      [],
    ],
  ] as const)
    test(`on ${dataPlane}, a terminating pod ${outcome}`, () => {
      const west = makeState(WEST, { ports: [ADMIN, HTTP] }, [TERMINATING, ...others]);
      const served = planSlices(
        resolve([west, IN_NORTH]),
        makeContext({ dataPlane: traitsOf({ name: dataPlane, basis: "configured" }) }),
      )
        .filter(({ endpoints }) => endpoints.some(({ endpoint, serving }) => serving && endpoint.terminating))
        .flatMap(({ ports }) => ports.map(({ name }) => name));
      assert.deepEqual(served, expected);
    });
