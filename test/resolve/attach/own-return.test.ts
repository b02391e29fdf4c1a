import assert from "node:assert/strict";
import { test } from "node:test";
import type { AttachedService } from "../../../src/model/attached-service.ts";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { planAttachedSlices } from "../../../src/resolve/attach/attached-slices.ts";
import { findSizedOwnPods } from "../../../src/resolve/attach/local-first.ts";
import { attachmentText } from "../../../src/resolve/report/attachment-report.ts";
import { reportAttachment } from "../../../src/resolve/report/report-attachment.ts";
import { resolveService } from "../../../src/resolve/resolve.ts";
import { CART, EAST, makeInput, makeState, WEST, wishes } from "../builders.ts";
import { following, promotionOf } from "../term-builders.ts";
import { attach, cart, OWN, only, SIX_IN_WEST, west } from "./fixture.ts";

const SIZE = {
  cluster: EAST,
  service: CART,
  view: "attached",
  phase: "returning",
  pods: 6,
  counted: 6,
} as const;
const RETURNING_TO_SIX = { last: [], stored: new Map([[EAST, SIZE]]), nowMs: 0, wallOffsetMs: 0 };

test("attachImport keeps a load balancer beside a returning pod, and reports that the pod gets too much", () => {
  const attached = cart({ sizes: RETURNING_TO_SIX });
  const direct = resolveService(makeInput([west]))!;
  const clusters = direct.clusters.map((each) => ({ ...each, backingPods: { ready: 6, total: 6 } }));
  const imported = { ...direct, clusters };
  const report = reportAttachment(CART, attached.request, imported, attachImport(attached, imported, EAST));
  assert.match(
    attachmentText(report),
    /east 50 %.*west 50 %, because east is in failback: 1 of 6 pods, and gets/,
  );
  assert.match(report.problems[0]!.message, /still receive traffic although too few have returned/);
});

test("attachImport drops the hints of a Service during a return, because they would send all traffic to its own pod", () => {
  const remote = makeState(
    WEST,
    {},
    SIX_IN_WEST.endpoints.map((pod) => ({ ...pod, zone: "b" })),
  );
  const hintsOf = (more: Partial<AttachedService>) => {
    const attached = cart({
      ownEndpoints: [{ ...OWN, zone: "a" }],
      trafficDistribution: "PreferClose",
      ...more,
    });
    const { view } = attachImport(attached, resolveService(makeInput([remote])), EAST);
    const planned = planAttachedSlices(view!, true, { existing: new Set() }).flatMap(
      ({ endpoints }) => endpoints,
    );
    return [
      view!.trafficDistribution,
      planned.filter(({ ready }) => ready).map(({ forZones }) => forZones.length),
    ];
  };
  assert.deepEqual(hintsOf({}), ["PreferClose", []]);
  assert.deepEqual(hintsOf({ sizes: RETURNING_TO_SIX }), [undefined, [0, 0, 0, 0, 0]]);
});

test("attachImport returns to own pods gradually, unless the policy is ActivePassive or they are no primary", () => {
  const added = (more: Partial<AttachedService>, setting: Parameters<typeof makeInput>[1]) => {
    const { view } = attach(cart({ sizes: RETURNING_TO_SIX, ...more }), [SIX_IN_WEST], setting);
    return planAttachedSlices(view!, true, { existing: new Set() }).flatMap(({ endpoints }) =>
      endpoints.filter(({ ready }) => ready),
    ).length;
  };
  for (const more of [{}, only(WEST)]) {
    const settings = [
      {},
      { failover: wishes({ rules: {} }) },
      { failover: wishes({ rules: { mode: "activePassive" } }) },
      { terms: following(promotionOf(WEST, 1)) },
    ];
    assert.deepEqual(
      settings.map((setting) => added(more, setting)),
      [5, 5, 0, 0],
    );
  }
});

test("findSizedOwnPods has no own pods while another cluster is the primary, so that they start without a history", () => {
  const find = (setting: Parameters<typeof makeInput>[1]) =>
    findSizedOwnPods(attach(cart({ sizes: RETURNING_TO_SIX }), [SIX_IN_WEST], setting).view!)?.cluster;
  assert.equal(find({}), EAST);
  assert.equal(find({ terms: following(promotionOf(WEST, 1)) }), undefined);
});
