import assert from "node:assert/strict";
import { test } from "node:test";
import { EndpointMoves, MovedSlices, Pauses } from "../../../src/kubernetes/endpoint-slice/endpoint-moves.ts";
import {
  repeatMoved,
  type SliceContext,
  sourceOf,
  writeSlices,
} from "../../../src/kubernetes/endpoint-slice/write-slices.ts";
import { SliceIndex } from "../../../src/kubernetes/informer/slice-index.ts";
import { AlteredContents } from "../../../src/kubernetes/objects/slice-content.ts";
import type { EndpointSliceObject } from "../../../src/kubernetes/objects/types.ts";
import type { WritableObject } from "../../../src/kubernetes/reconcile/object-writer.ts";
import { ReconcileOutcome } from "../../../src/kubernetes/reconcile/reconcile-result.ts";
import {
  ATTACHED_CLUSTER_LABEL,
  MOVED_ANNOTATION,
  SERVICE_NAME_LABEL,
  SLICE_MANAGED_BY_LABEL,
  SOURCE_CLUSTER_LABEL,
} from "../../../src/model/well-known-labels.ts";
import type { SlicePlan } from "../../../src/resolve/outputs/plan-slices.ts";
import { stringMap } from "../../../src/text/json.ts";
import { CART, EAST, NORTH, WEST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { IGNORED, OWNER, planOf, sliceOf, textOf } from "./slices.ts";

const [OF_EAST, OF_NORTH] = [{ cluster: EAST }, { cluster: NORTH }];
/** A slice that Kubernetes wrote for the selector of the derived Service. */
const BUILT_IN = sliceOf("k p ready1 down2", {}, { labels: { [SERVICE_NAME_LABEL]: OWNER.name } });

interface Situation {
  /** The result of each write that fails, by the name of the slice. With `stale`, the cache lacks its last write. */
  readonly faults?: Readonly<Record<string, string>>;
  readonly isSynced?: boolean;
  readonly isFinal?: boolean;
  readonly leftBehind?: readonly EndpointSliceObject[];
}

/** Reconciles the slices once. `writes` has those that succeeded, with the step of their move. */
async function reconcile(
  observed: readonly EndpointSliceObject[],
  plans: readonly SlicePlan[],
  { faults = {}, isSynced = true, ...more }: Situation = {},
) {
  const seen = {
    writes: [] as string[],
    sent: [] as WritableObject[],
    final: [] as string[],
    awaited: [] as string[],
  };
  const results = new Map(Object.entries(faults).map(([name, kind]) => [`shop/${name}`, kind]));
  const write = async (key: string, text: string, object?: WritableObject) => {
    const kind = results.get(key) ?? "stale";
    if (kind !== "stale") return { kind, message: kind };
    results.set(key, "stale");
    seen.writes.push(text);
    return { kind: "written", object };
  };
  const save = (_: unknown, object: WritableObject) => {
    seen.sent.push(object);
    const step = stringMap(object.metadata.annotations)[MOVED_ANNOTATION];
    return write(`shop/${object.metadata.name}`, textOf(object) + (step ? ` (${step})` : ""), object);
  };
  const slices = new Map(observed.map((slice) => [`shop/${slice.meta.name}`, slice]));
  const sliceIndex = new SliceIndex(Object.assign(slices, { state: "synced" } as const));
  for (const slice of observed) sliceIndex.change(slice, undefined);
  const context = {
    cluster: EAST,
    informers: { slices, sliceIndex },
    writer: {
      save,
      replace: save,
      remove: (_: unknown, key: string) => write(key, `delete ${key}`),
      cacheHasOwnWrites: (_: unknown, key: string) => results.get(key) !== "stale",
      generated: { isAppliedTo: () => true },
    },
    waiters: { add: (key: string) => seen.awaited.push(key) },
    finalWrites: { add: ({ meta }: EndpointSliceObject) => seen.final.push(meta.name) },
    deletionGuard: { mayDeleteFrom: () => isSynced },
    moved: new MovedSlices(new Pauses(new VirtualClock(), { add: () => {} })),
    altered: new AlteredContents(),
  } as unknown as SliceContext;
  const planned = { ports: [], plans, ...more };
  const outcome = new ReconcileOutcome((object) => assert.match(object, /^EndpointSlice shop\/\w$/));
  const { signal } = new AbortController();
  const written = await writeSlices(
    CART,
    planned,
    plans.length > 0 ? OWNER : undefined,
    context,
    outcome,
    signal,
  );
  await repeatMoved(CART, planned, written, context, outcome, signal);
  return { ...seen, ...written, context, result: JSON.stringify(outcome.toResult()) };
}

async function writesOf(...args: Parameters<typeof reconcile>): Promise<readonly string[]> {
  return (await reconcile(...args)).writes;
}

test("writeSlices waits until the cache shows its last write of a slice", async () => {
  const plans = [planOf("n p ready2", OF_NORTH), planOf("w p idle1")];
  const faults = { n: "stale" };
  const { writes, incomplete, missingPorts, result } = await reconcile([], plans, { faults });
  assert.deepEqual([writes, [...incomplete], [...missingPorts]], [[], [NORTH, WEST], ["TCP/p"]]);
  for (const each of [result, (await reconcile([sliceOf("n")], [], { faults })).result])
    assert.match(each, /cache of EndpointSlice shop\/n is older/);
  const next = await reconcile([], plans);
  assert.deepEqual([next.writes, next.incomplete.size], [["n p ready2", "w p idle1"], 0]);
});

test("writeSlices postpones only the worse slices that would take endpoints out of use after a failed write", async () => {
  const plans = ["a p ready1", "b q ready2 idle3", "c q reserve4", "d q down5", "e p down6"].map((text) =>
    planOf(text),
  );
  assert.deepEqual(await writesOf([sliceOf("e p ready6")], plans, { faults: { a: "conflict" } }), [
    "b q ready2 idle3",
    "d q idle5",
  ]);
});

test("writeSlices repairs the owner and the label of its slices, and leaves those of others", async () => {
  const run = (metadata: object) => reconcile([sliceOf("a p ready1", {}, metadata)], [planOf("a p ready1")]);
  const unchanged = await run({});
  assert.deepEqual([unchanged.writes, unchanged.awaited, unchanged.foreign], [[], [], []]);
  const owners = [
    [],
    [OWNER, OWNER],
    ...["kind", "name", "uid"].map((field) => [{ ...OWNER, [field]: "other" }]),
  ];
  for (const metadata of [{ labels: {} }, ...owners.map((ownerReferences) => ({ ownerReferences }))])
    assert.deepEqual((await run(metadata)).sent[0]?.metadata.ownerReferences, [
      { ...OWNER, controller: false, blockOwnerDeletion: false },
    ]);
  const { writes, foreign, awaited } = await run({ labels: {}, ownerReferences: [] });
  assert.deepEqual([writes, foreign, awaited], [[], ["a"], ["shop/a"]]);
});

test("writeSlices keeps the slice of an ended export only for a port whose write is repeated soon", async () => {
  for (const n of ["refused", "editConflict", "conflict"])
    assert.deepEqual(
      await writesOf([sliceOf("a p ready1"), sliceOf("b q ready2")], [planOf("n p ready3", OF_NORTH)], {
        faults: { n },
      }),
      n === "conflict" ? ["delete shop/b"] : ["delete shop/a", "delete shop/b"],
    );
});

test("writeSlices keeps the slices of a cluster that has not synced, unless they name none", async () => {
  const observed = [sliceOf("a"), sliceOf("b", { labels: { [SOURCE_CLUSTER_LABEL]: "?" } })];
  const { writes, foreign, isSettled } = await reconcile(observed, [], { isSynced: false });
  assert.deepEqual([writes, foreign, isSettled], [["delete shop/b"], [], true]);
  assert.equal(sourceOf(sliceOf("a", {}, { labels: { [ATTACHED_CLUSTER_LABEL]: NORTH } })), NORTH);
});

test("writeSlices keeps a former slice while a usable successor is missing, except after a refused change of the selector", async () => {
  const isDeleted = async (plan: SlicePlan, b = "refused") =>
    (await writesOf([sliceOf("a p ready1", { cluster: plan.cluster })], [plan], { faults: { b } })).length >
    0;
  assert.equal(await isDeleted(planOf("b q ready2", OF_EAST)), false);
  assert.equal(await isDeleted(planOf("b q down2")), true);
  assert.equal(await isDeleted(planOf("b p ready1", IGNORED)), false);
  const selected = planOf("b p ready1", { ...OF_EAST, ...IGNORED });
  assert.deepEqual([await isDeleted(selected), await isDeleted(selected, "conflict")], [true, false]);
});

test("writeSlices lets a new slice inherit a port from the former slices of the same endpoints, until its successor is written", async () => {
  const north = planOf("n pq ready3", OF_NORTH);
  const faults = { n: "refused" };
  const run = (observed: readonly EndpointSliceObject[], plan = planOf("b pq idle1")) =>
    writesOf(observed, [north, plan], { faults, leftBehind: [BUILT_IN] });
  assert.deepEqual(await run([sliceOf("a p ready1")]), ["b p ready1"]);
  assert.deepEqual(await run([sliceOf("a pq ready1"), sliceOf("b p ready1")]), ["b pq ready1"]);
  assert.deepEqual(await run([], planOf("b pq idle1", OF_EAST)), ["b p ready1"]);
  for (const other of [OF_NORTH, IGNORED])
    assert.deepEqual(await run([sliceOf("a p ready1", other)]), ["b pq idle1"]);
  const { incomplete } = await reconcile([sliceOf("a p ready1")], [north, planOf("b p idle1")], {
    faults: { ...faults, b: "refused" },
  });
  assert.deepEqual([...incomplete], [NORTH, WEST]);
});

test("repeatMoved writes a slice again once the former slices have lost its endpoints", async () => {
  const [former, plans] = [sliceOf("a p ready1"), [planOf("b p ready1")]];
  const [leaving, left] = ["b p ready1 (leaving-1)", "b p ready1 (left)"];
  assert.deepEqual(await writesOf([former], [planOf("a p"), ...plans]), [leaving, "a p", left]);
  assert.deepEqual(await writesOf([former], plans, { faults: { a: "refused" } }), [leaving]);
  assert.deepEqual(
    await writesOf([sliceOf("b p ready1", {}, { annotations: { [MOVED_ANNOTATION]: "leaving" } })], plans),
    [left],
  );
  const leftBehind = [BUILT_IN];
  assert.deepEqual(await writesOf(leftBehind, plans, { leftBehind }), [leaving]);
  assert.deepEqual(await writesOf(leftBehind, plans, { leftBehind, faults: { k: "stale" } }), [
    leaving,
    left,
  ]);
  assert.deepEqual(await writesOf([], plans, { leftBehind }), [leaving, left]);
});

test("repeatMoved does not wait for a second former slice whose deletion is refused", async () => {
  const former = [sliceOf("a p ready1"), sliceOf("c p ready2")];
  assert.deepEqual(await writesOf(former, [planOf("b p ready1 ready2")], { faults: { c: "refused" } }), [
    "b p ready1 ready2 (leaving-2)",
    "delete shop/a",
    "b p ready1 ready2 (left)",
  ]);
});

test("writeSlices remembers a move that it could not announce", async () => {
  const plans = [planOf("b p ready1"), planOf("c p ready2")];
  const { context } = await reconcile([sliceOf("a p ready1")], plans, {
    faults: { b: "refused", c: "refused" },
  });
  assert.deepEqual([...context.moved.plan(CART, plans, [], new EndpointMoves([], []))], [["b", "leaving-1"]]);
});

test("writeSlices records a write as final only if no step follows it", async () => {
  const finalOf = async (other: string, situation: Situation) =>
    (await reconcile([sliceOf("a pq ready1")], [planOf("a p ready2"), planOf(other, OF_NORTH)], situation))
      .final;
  assert.deepEqual(await finalOf("n q ready3", { isFinal: true }), ["a"]);
  assert.deepEqual(await finalOf("n q ready3", {}), []);
  assert.deepEqual(await finalOf("n q ready1", { isFinal: true }), []);
  assert.deepEqual(await finalOf("n q ready3", { isFinal: true, faults: { n: "refused" } }), []);
});

test("writeSlices empties a slice that a finalizer holds, and leaves it in its Service", async () => {
  const labels = { team: "a", [SERVICE_NAME_LABEL]: OWNER.name };
  const { sent } = await reconcile([sliceOf("a p reserve1", { labels }, { deletionTimestamp: "now" })], []);
  const metadata = {
    namespace: "shop",
    name: "a",
    labels: { ...labels, [SLICE_MANAGED_BY_LABEL]: "causeway.dev" },
    annotations: {},
  };
  assert.deepEqual(sent, [{ metadata, addressType: "IPv4", ports: [], endpoints: [] }]);
});
