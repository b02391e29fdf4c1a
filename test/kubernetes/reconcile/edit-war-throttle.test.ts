import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import { SERVICE_IMPORTS } from "../../../src/kubernetes/objects/resources.ts";
import type { EventTarget } from "../../../src/kubernetes/reconcile/event-recorder.ts";
import { ObjectWriter } from "../../../src/kubernetes/reconcile/object-writer.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { ModelApi } from "../model-api.ts";

const NAME = { namespace: "shop", name: "cart" };
const MINUTE_MS = 60_000;

/** Creates a writer for a server on which another controller reverts each write immediately. */
function createWriterInEditWar() {
  const clock = new VirtualClock();
  const sent: ApiRequest[] = [];
  const reports: { readonly target: EventTarget; readonly message: string }[] = [];
  const client = Object.assign(new ModelApi(), {
    request: async (request: ApiRequest) => {
      sent.push(request);
      return { status: 200, body: { metadata: { uid: "u1", resourceVersion: String(2 * sent.length) } } };
    },
  });
  const writer = new ObjectWriter({
    client,
    clock,
    onEditConflict: (target, message) => reports.push({ target, message }),
  });
  const replace = (spec: unknown, lastTransitionTime = "") =>
    writer.replace(
      SERVICE_IMPORTS,
      { metadata: NAME, spec, status: { conditions: [{ lastTransitionTime }] } },
      { uid: "u1", resourceVersion: String(2 * sent.length + 1) },
    );
  return { replace, clock, sent, reports, writer };
}

test("EditWarThrottle allows ten repeated writes at once, then one in 30 s", async () => {
  const { replace, clock, sent, reports } = createWriterInEditWar();
  for (let edit = 0; edit <= 10; edit += 1) assert.equal((await replace({ port: 80 })).kind, "written");
  assert.equal(reports.length, 0);
  const before = sent.length;
  for (let second = 0; second < 600; second += 1) {
    await clock.advance(1_000);
    await replace({ port: 80 }, new Date(clock.wall()).toISOString());
  }
  assert.equal(sent.length - before, 10 * (MINUTE_MS / 30_000), "one write in 30 s");
  assert.equal(reports.length, 1, "reported once");
  assert.deepEqual(reports[0]?.target, {
    apiVersion: "multicluster.x-k8s.io/v1beta1",
    kind: "ServiceImport",
    ...NAME,
    uid: "u1",
  });
  assert.match(
    reports[0]?.message ?? "",
    /kubectl get serviceimports\.multicluster\.x-k8s\.io cart -n shop -o yaml --show-managed-fields/,
  );
});

test("EditWarThrottle never delays new content", async () => {
  const { replace } = createWriterInEditWar();
  for (let edit = 0; edit < 20; edit += 1) await replace({ port: 80 });
  assert.equal((await replace({ port: 80 })).kind, "editConflict");
  for (let port = 81; port < 181; port += 1) assert.equal((await replace({ port })).kind, "written");
});

test("EditWarThrottle allows repeated writes again after an edit war has ended", async () => {
  const { replace, clock, reports } = createWriterInEditWar();
  for (let edit = 0; edit < 20; edit += 1) await replace({ port: 80 });
  await clock.advance(10 * MINUTE_MS);
  for (let edit = 0; edit < 10; edit += 1) assert.equal((await replace({ port: 80 })).kind, "written");
  assert.equal((await replace({ port: 80 })).kind, "editConflict");
  assert.equal(reports.length, 2, "a second edit war is reported as well");
});

test("EditConflicts reports an object for as long as its writes are undone, and at most 20 objects", async () => {
  const { replace, clock, writer } = createWriterInEditWar();
  const reported = () => writer.editConflicts.warnings().map(({ object, service }) => [object, service]);
  for (let minute = 0; minute < 10; minute += 1) {
    while ((await replace({ port: 80 })).kind === "written");
    await clock.advance(MINUTE_MS);
    assert.deepEqual(reported(), [["ServiceImport shop/cart", "shop/cart"]]);
  }
  await clock.advance(MINUTE_MS);
  assert.deepEqual(reported(), []);
  for (let at = 0; at < 100; at += 1) writer.editConflicts.record(SERVICE_IMPORTS, `shop/a${at}`, "");
  assert.equal(reported().length, 20);
});
