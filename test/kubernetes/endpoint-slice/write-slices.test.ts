import assert from "node:assert/strict";
import { test } from "node:test";
import { MovedSlices, Pauses } from "../../../src/kubernetes/endpoint-slice/endpoint-moves.ts";
import { writeSlices } from "../../../src/kubernetes/endpoint-slice/write-slices.ts";
import { SliceIndex } from "../../../src/kubernetes/informer/slice-index.ts";
import { AlteredContents } from "../../../src/kubernetes/objects/slice-content.ts";
import { NameWaiters } from "../../../src/kubernetes/reconcile/name-waiters.ts";
import type { ObjectWriter } from "../../../src/kubernetes/reconcile/object-writer.ts";
import { ReconcileOutcome } from "../../../src/kubernetes/reconcile/reconcile-result.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import {
  CART,
  EAST,
  MINUTE_MS,
  makeContext,
  makeEndpoint,
  makeState,
  NORTH,
  resolve,
  silentFor,
  WEST,
} from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

const OWNER = { apiVersion: "v1", kind: "Service", name: "derived", uid: "u1" };

test("writeSlices waits until the cache shows its last write of a slice", async () => {
  const states = [
    makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]),
    makeState(WEST, {}, [makeEndpoint("10.2.0.1")]),
  ];
  const imported = resolve(states, { facts: [silentFor(WEST, MINUTE_MS)] });
  const plans = planSlices(imported, makeContext());
  const nameOf = (cluster: string) => plans.find((plan) => plan.cluster === cluster)?.name;
  const written: string[] = [];
  let stale: string | undefined = `shop/${nameOf(NORTH)}`;
  const writer = {
    cacheHasOwnWrites: (_kind, key) => key !== stale,
    save: async (_kind, { metadata }) => {
      written.push(metadata.name);
      return { kind: "written", object: undefined };
    },
  } satisfies Partial<ObjectWriter> as unknown as ObjectWriter;
  const view = { state: "synced", get: () => undefined, values: () => [].values(), size: 0 } as const;
  const deps = {
    cluster: EAST,
    waiters: new NameWaiters({ onChange: () => {} }, { add: () => {} }),
    informers: { slices: view, sliceIndex: new SliceIndex(view) },
    writer,
    syncedClusters: { hasSynced: () => true },
    moved: new MovedSlices(new Pauses(new VirtualClock(), { add: () => {} })),
    altered: new AlteredContents(),
  };
  const planned = { ports: imported.ports, plans };
  const write = () =>
    writeSlices(CART, planned, OWNER, deps, new ReconcileOutcome(), new AbortController().signal);
  assert.deepEqual([...(await write()).incomplete], [NORTH, WEST]);
  assert.deepEqual(written, []);
  stale = undefined;
  assert.deepEqual([...(await write()).incomplete], []);
  assert.deepEqual(written, [nameOf(NORTH), nameOf(WEST)]);
});
