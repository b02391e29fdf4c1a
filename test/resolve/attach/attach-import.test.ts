import assert from "node:assert/strict";
import { test } from "node:test";
import type { AttachedService } from "../../../src/model/attached-service.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { planAttachedSlices } from "../../../src/resolve/attach/attached-slices.ts";
import { attachmentText } from "../../../src/resolve/report/attachment-report.ts";
import { explain } from "../../../src/resolve/report/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain-text.ts";
import { reportAttachment } from "../../../src/resolve/report/report-attachment.ts";
import { resolveService } from "../../../src/resolve/resolve.ts";
import { attachedConsequences } from "../../../src/resolve/what-if.ts";
import {
  CART,
  EAST,
  HTTP,
  makeEndpoint,
  makeFacts,
  makeInput,
  makeState,
  NORTH,
  presentOf,
  WEST,
  wishes,
} from "../builders.ts";

const OWN = makeEndpoint("10.1.0.1");
const west = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
const north = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);
const east = (...endpoints: readonly Endpoint[]) => makeState(EAST, {}, endpoints);

function cart(more: Partial<AttachedService> = {}): AttachedService {
  const request = { kind: "valid", import: CART } as const;
  const own = { ownEndpoints: [OWN], trafficDistribution: undefined };
  return { service: CART, request, ports: [HTTP], ipFamilies: ["IPv4"], ...own, ...more };
}

/** Where the traffic goes, and then the problems. */
function describe(attached: AttachedService, ...input: Parameters<typeof makeInput>): string {
  const imported = resolveService(makeInput(...input));
  const report = reportAttachment(CART, attached.request, imported, attachImport(attached, imported, EAST));
  return [
    attachmentText(report),
    ...report.problems.map(({ reason, message }) => `${reason}: ${message}`),
  ].join("\n");
}

test("attachImport moves no traffic in a drain of this cluster, and reports that", () => {
  const facts = [makeFacts(EAST, { restriction: { kind: "draining", reason: "", by: "itself" } })];
  for (const failover of [wishes(), wishes({ rules: {} })])
    assert.match(
      describe(cart(), [east(OWN), west], { facts, failover }),
      /^traffic goes to east, with west in reserve\nOwnPodsStay: .* although this cluster is draining/,
    );
});

test("attachImport leaves a drained cluster out of the reserve", () => {
  const facts = [makeFacts(WEST, { restriction: { kind: "draining", reason: "", by: "itself" } })];
  assert.equal(
    describe(cart(), [east(OWN), west, north], { facts }),
    "traffic goes to east, with north in reserve",
  );
});

test("attachImport adds the reserve to own pods that are all on a dead node, and reports that these stay", () => {
  assert.match(
    describe(cart(), [east({ ...OWN, isNodeDown: true }), west]),
    /^traffic goes to east 50 %, west 50 %\nFailedEndpointsInUse: The node of the Service's own pod 10.1.0.1 does not respond/,
  );
});

test("attachImport keeps the own pods first if an older export has taken the name of their port", () => {
  const older = makeState(WEST, { exportedAtMs: 1, ports: [{ ...HTTP, port: 81 }] }, west.endpoints);
  assert.equal(describe(cart(), [east(OWN), older]), "traffic goes to east, with west in reserve");
});

test("attachImport puts pods that are not exported before the tiers of the policy", () => {
  const failover = wishes({ rules: { tiers: [{ kind: "clusters", clusters: [NORTH] }] } });
  assert.equal(describe(cart(), [west, north], { failover }), "traffic goes to east, with north in reserve");
});

test("attachImport spills as the policy says when own pods fail", () => {
  const own = [OWN, ...[2, 3].map((at) => makeEndpoint(`10.1.0.${at}`, { ready: false, serving: false }))];
  const text = describe(cart({ ownEndpoints: own }), [east(...own), west], {
    failover: wishes({ rules: {} }),
  });
  assert.equal(text, "traffic goes to east 50 %, west 50 %");
});

test("attachImport gives a Service with a ClusterIP the pods of a headless import", () => {
  const headless = makeState(WEST, { type: "Headless" }, west.endpoints);
  assert.equal(describe(cart({ ownEndpoints: undefined }), [headless]), "traffic goes to west");
});

test("attachImport reports IP families that the import lacks", () => {
  assert.match(
    describe(cart({ ipFamilies: ["IPv6"] }), [west]),
    /^not attached\nNotAttached: .* does not have IPv6/,
  );
  assert.match(
    describe(cart({ ipFamilies: ["IPv4", "IPv6"] }), [west]),
    /west in reserve\nPartlyAttached: .* IPv6/,
  );
});

test("planAttachedSlices keeps the names of existing slices while a large service shrinks", () => {
  const plan = (count: number, existing: readonly string[]) => {
    const endpoints = Array.from({ length: count }, (_, at) => makeEndpoint(`10.2.0.${at + 1}`));
    const { view } = attachImport(cart(), resolveService(makeInput([makeState(WEST, {}, endpoints)])), EAST);
    return planAttachedSlices(view!, true, { existing: new Set(existing) }).map(({ name }) => name);
  };
  const names = plan(101, []);
  assert.ok(names.length > 1);
  assert.deepEqual(plan(99, names), names);
});

test("attachedConsequences predicts the loss of own pods that are not exported, and omits Services that do not change", () => {
  const input = makeInput([west]);
  const without = (name: typeof EAST) =>
    attachedConsequences([cart()], resolveService(input)!, presentOf(input), [{ cluster: name }]);
  assert.deepEqual(without(EAST), [
    {
      service: CART,
      import: CART,
      kind: "moved",
      before: EAST,
      after: WEST,
      shares: [{ cluster: WEST, percent: 100 }],
      losesOwnPods: true,
      load: { podsBefore: 1, podsAfter: 1, factor: 1 },
    },
  ]);
  assert.deepEqual(without(WEST), []);
});

test("attachImport gives a Service with another name this cluster's export, except the pods that it has itself", () => {
  const imported = resolveService(makeInput([east(OWN, makeEndpoint("10.1.0.2")), west]));
  const request = { kind: "valid", import: CART, clusters: [EAST] } as const;
  const added = (ownEndpoints: readonly Endpoint[]) => {
    const attached = cart({ service: parseServiceName("shop/front"), request, ownEndpoints });
    const { view, keepsOwn, problems } = attachImport(attached, imported, EAST);
    assert.deepEqual(problems, []);
    return planAttachedSlices(view!, keepsOwn, { existing: new Set() })
      .flatMap(({ endpoints }) => endpoints)
      .map(({ endpoint, ready }) => `${endpoint.address} ${ready ? "ready" : "reserve"}`);
  };
  assert.deepEqual(added([]), ["10.1.0.1 ready", "10.1.0.2 ready"]);
  assert.deepEqual(added([OWN]), ["10.1.0.2 reserve"]);
});

test("attachImport reports a port whose number and name point to different ports of the import", () => {
  const ports = [HTTP, { ...HTTP, name: "admin", port: 8080 }];
  const attached = cart({ ports: [{ ...HTTP, port: 8080 }], ownEndpoints: undefined });
  assert.match(
    describe(attached, [makeState(WEST, { ports }, [makeEndpoint("10.2.0.1", { ports })])]),
    /\nPartlyAttached: Port http 8080\/TCP goes to port admin 8080\/TCP of import cart, .* not to http 80\/TCP/,
  );
});

test("explain names ports that are matched only because neither has a name", () => {
  const ports = [{ ...HTTP, name: "", port: 5432 }];
  const imported = resolveService(
    makeInput([makeState(WEST, { ports }, [makeEndpoint("10.2.0.1", { ports })])]),
  )!;
  const attached = cart({ ports: [{ ...HTTP, name: "", port: 9187 }], ownEndpoints: undefined });
  const report = reportAttachment(CART, attached.request, imported, attachImport(attached, imported, EAST));
  assert.deepEqual([report.attached, report.problems], [true, []]);
  assert.match(
    explanationText(explain(imported, { attached: [report] })),
    /Port 9187\/TCP goes to port 5432\/TCP of import cart, because neither has a name/,
  );
});

test("attachImport keeps a load balancer beside a returning pod, and reports that the pod gets too much", () => {
  const size = {
    cluster: EAST,
    service: CART,
    view: "attached",
    phase: "returning",
    pods: 6,
    counted: 6,
  } as const;
  const attached = cart({ sizes: { last: [], stored: new Map([[EAST, size]]), nowMs: 0, wallOffsetMs: 0 } });
  const direct = resolveService(makeInput([west]))!;
  const clusters = direct.clusters.map((each) => ({ ...each, backingPods: { ready: 6, total: 6 } }));
  const imported = { ...direct, clusters };
  const report = reportAttachment(CART, attached.request, imported, attachImport(attached, imported, EAST));
  assert.match(
    attachmentText(report),
    /east 50 %.*west 50 %, because east is returning: 1 of 6 pods, and gets/,
  );
  assert.match(report.problems[0]!.message, /still receive traffic although too few have returned/);
});
