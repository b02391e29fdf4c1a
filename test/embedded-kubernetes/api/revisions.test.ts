import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "../../../src/embedded-kubernetes/api/objects.ts";
import { Revisions } from "../../../src/embedded-kubernetes/api/revisions.ts";
import { StatusError } from "../../../src/embedded-kubernetes/api/status-error.ts";
import * as fc from "../../support/fast-check.ts";

const LIMITS = { maxObjects: 1_000, maxBytes: 1_000_000, historyEvents: 1_000 };

function object(namespace: string, name: string, text = ""): KubeObject & { readonly text: string } {
  const metadata = {
    namespace,
    name,
    uid: name,
    resourceVersion: "",
    creationTimestamp: "2026-01-01T00:00:00Z",
  };
  return { apiVersion: "v1", kind: "Thing", metadata, text };
}

type Step =
  | { readonly kind: "put"; readonly name: string; readonly text: string }
  | { readonly kind: "remove"; readonly name: string };

const names = fc.constantFrom("a/x", "a/y", "a-b/x", "b/x");
const steps = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constant("put" as const), name: names, text: fc.string({ maxLength: 3 }) }),
    fc.record({ kind: fc.constant("remove" as const), name: names }),
  ),
  { maxLength: 40 },
);

function take(revisions: Revisions, step: Step): void {
  const [namespace = "", name = ""] = step.name.split("/");
  if (step.kind === "put") revisions.put("things", object(namespace, name, step.text));
  else revisions.remove("things", object(namespace, name));
}

const shown = (objects: Iterable<KubeObject>) =>
  [...objects].map(({ metadata }) => `${metadata.namespace}/${metadata.name}@${metadata.resourceVersion}`);

test("Revisions.snapshot returns the objects of each revision, sorted by key", async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      const revisions = new Revisions(LIMITS);
      const states = new Map<number, readonly string[]>();
      for (const step of all) {
        take(revisions, step);
        states.set(revisions.revision, shown(revisions.values("things")));
      }
      for (const [revision, state] of states) {
        assert.deepEqual(shown(revisions.snapshot("things", revision).objects), state);
        const keys = state.map((text) => text.split("@")[0] ?? "");
        assert.deepEqual(
          keys,
          keys.toSorted((a, b) => (a < b ? -1 : 1)),
        );
      }
    }),
  );
});

test("Revisions.since returns the changes from an older snapshot to the present state", async () => {
  await fc.assert(
    fc.property(steps, fc.nat(40), (all, at) => {
      const revisions = new Revisions(LIMITS);
      for (const step of all) take(revisions, step);
      const from = Math.min(1 + at, revisions.revision);
      const state = new Map(
        revisions
          .snapshot("things", from)
          .objects.map((one) => [`${one.metadata.namespace}/${one.metadata.name}`, one]),
      );
      for (const { type, object } of revisions.since("things", from)) {
        const key = `${object.metadata.namespace}/${object.metadata.name}`;
        if (type === "DELETED") state.delete(key);
        else state.set(key, object);
      }
      const played = [...state].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, one]) => one);
      assert.deepEqual(shown(played), shown(revisions.values("things")));
    }),
  );
});

test("Revisions.values and snapshot with a namespace return its part of all objects", async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      const revisions = new Revisions(LIMITS);
      for (const step of all) take(revisions, step);
      const whole = shown(revisions.values("things"));
      for (const namespace of ["a", "a-b", "b"]) {
        assert.deepEqual(
          shown(revisions.values("things", namespace)),
          whole.filter((text) => text.startsWith(`${namespace}/`)),
        );
      }
      assert.equal(revisions.count("things"), whole.length);
      assert.equal(revisions.objectCount, whole.length);
    }),
  );
});

test("Revisions.bytes is the size of the present objects", async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      const revisions = new Revisions(LIMITS);
      for (const step of all) take(revisions, step);
      const bytes = [...revisions.values("things")].reduce((sum, one) => sum + JSON.stringify(one).length, 0);
      assert.equal(revisions.bytes, bytes);
    }),
  );
});

test("Revisions.since throws Expired for a trimmed part of the history", () => {
  const revisions = new Revisions({ ...LIMITS, historyEvents: 16 });
  for (let index = 0; index < 100; index += 1) revisions.put("things", object("a", "x", String(index)));
  assert.throws(
    () => revisions.since("things", 1),
    (error) => error instanceof StatusError && error.reason === "Expired",
  );
  assert.equal(revisions.since("things", revisions.revision - 10).length, 10);
  assert.ok(revisions.revision - revisions.compactedRevision <= 16);
});

test("Revisions trims the history by size", () => {
  const revisions = new Revisions({ ...LIMITS, maxBytes: 10_000 });
  for (let index = 0; index < 20; index += 1) revisions.put("things", object("a", "x", "y".repeat(2_000)));
  assert.ok(revisions.revision - revisions.compactedRevision < 5);
});
